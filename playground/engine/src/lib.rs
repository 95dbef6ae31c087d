//! Serves the playground's requests. `playground/src/messages.ts` describes the messages.

mod describe;
mod host;

use rehearsal_reports::{Reproduce, report};
use rehearsal_scenarios::{self as scenarios, Loaded, Report, library};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::time::SimTime;
use serde::Deserialize;
use serde_json::{Value, json};

/// The number of protocols in each WebAssembly module, which bounds its download size.
const PROTOCOLS_PER_MODULE: usize = 1;
/// The number of seeds that one search tries.
const SEARCH_SEEDS: u64 = 1_000;

/// The module that runs the protocol with this index in the catalog.
pub const fn module_of(index: usize) -> usize {
    index / PROTOCOLS_PER_MODULE
}

#[derive(Deserialize)]
struct Request {
    command: Command,
    name: String,
    text: String,
    point: usize,
}

#[derive(Clone, Copy, Deserialize, PartialEq)]
#[serde(rename_all = "lowercase")]
enum Command {
    Digest,
    Report,
    Search,
}

/// Reads one request from the host and sends the replies. `module` is the number of this module.
pub fn serve(catalog: &[Entry], module: usize) {
    report_panics();
    let request: Request = serde_json::from_slice(&host::request()).expect("a valid request");
    let reply = simulate(&request, catalog, module);
    host::send(&reply.unwrap_or_else(
        |report| json!({ "type": "invalid", "problems": describe::problems(&report, &request) }),
    ));
}

fn module_for(loaded: &Loaded, catalog: &[Entry]) -> usize {
    module_of(catalog.iter().take_while(|entry| entry.name != loaded.entry.name).count())
}

/// Sends the bundled scenarios and the number of modules.
pub fn list(catalog: &[Entry]) {
    report_panics();
    let all = Value::from_iter(library::ALL.iter().chain(library::COURSE).map(|bundled| {
        let variants = scenarios::load_all(&scenarios::Request::of(bundled.name), catalog);
        let variants = variants.expect("bundled scenarios are valid");
        json!({
            "name": bundled.name,
            "title": variants.title,
            "text": bundled.text,
            "protocol": variants.points[0].entry.name,
            "module": module_for(&variants.points[0], catalog),
        })
    }));
    let modules = catalog.len().div_ceil(PROTOCOLS_PER_MODULE);
    host::send(&json!({ "type": "library", "scenarios": all, "modules": modules }));
}

/// Installs a panic hook that sends the panic message to the host. On WebAssembly a panic aborts,
/// and the trap that the host catches has no message.
fn report_panics() {
    std::panic::set_hook(Box::new(|panic| {
        host::send(&json!({ "type": "failed", "message": format!("The simulation {panic}.") }));
    }));
}

fn simulate(request: &Request, catalog: &[Entry], module: usize) -> Result<Value, Report> {
    let source = scenarios::Request::of(&request.name);
    let variants = scenarios::load_edited(request.text.as_bytes(), &source, catalog)?;
    // Fall back to the first point of the scenario's matrix if an edit has removed the selected
    // one.
    let loaded = variants.points.get(request.point.wrapping_sub(1)).unwrap_or(&variants.points[0]);
    let needed = module_for(loaded, catalog);
    if needed != module {
        return Ok(json!({ "type": "redirect", "module": needed }));
    }
    host::send(&describe::scenario(&variants, loaded, request)?);
    match request.command {
        Command::Search => search(loaded),
        command => run(loaded, command == Command::Report),
    }
}

fn run(loaded: &Loaded, has_report: bool) -> Result<Value, Report> {
    let seed = loaded.plan.seed;
    let mut watch = if has_report { RunOptions::TRACED } else { RunOptions::QUIET };
    watch.progress = Some(|now: SimTime| host::send(&json!({ "type": "running", "now": now.0 })));
    let mut record = (loaded.entry.run)(&*loaded.plan_for(seed)?, seed, &watch);
    let warnings = loaded.narrate(&mut record);
    let run = format!("rehearsal run {}.toml", loaded.name.replace('/', "-"));
    let reproduce = Reproduce { run, ..Reproduce::default() };
    Ok(json!({
        "type": "finished",
        "digest": record.head.digest,
        "warnings": warnings,
        "html": if has_report { report(&record, &reproduce) } else { String::new() },
    }))
}

/// Finds the first failing seed after the scenario's own.
fn search(loaded: &Loaded) -> Result<Value, Report> {
    for tried in 1..=SEARCH_SEEDS {
        host::send(&json!({ "type": "searching", "tried": tried, "total": SEARCH_SEEDS }));
        let seed = loaded.plan.seed.wrapping_add(tried);
        let record = (loaded.entry.run)(&*loaded.plan_for(seed)?, seed, &RunOptions::QUIET);
        if record.head.verdict == RunVerdict::Fail {
            return Ok(json!({ "type": "searched", "tried": tried, "seed": seed.to_string() }));
        }
    }
    Ok(json!({ "type": "searched", "tried": SEARCH_SEEDS, "seed": null }))
}
