//! `rehearsal new`: writes a starter scenario for a protocol, or imports one from traces or from a
//! load balancer's configuration.

use std::path::PathBuf;

use indicatif::ProgressBar;
use rehearsal_import::{Import, PROTOCOL, Progress, balancer};
use rehearsal_sim::catalog::Entry;

use super::overwrite::Kind;
use super::print::{counted, grouped, rounded};
use super::results::{display_path, is_stdout, probe_output, put_file};
use super::{Exit, Failure, console, options};

/// Without a terminal, progress is one line for this many spans.
const SPANS_PER_LINE: u64 = 200_000;

/// Arguments of `new`.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Protocol name (see `list protocols`)
    protocol: String,
    /// Build a `services` scenario from OTLP, Jaeger or Zipkin JSON, or a `load-balancing` scenario
    /// from haproxy.cfg or nginx.conf: files, folders, or `-` for stdin
    #[arg(long, value_name = "PATH", num_args = 1.., value_hint = clap::ValueHint::AnyPath)]
    from: Vec<PathBuf>,
    /// The HAProxy backend or nginx upstream to import, if there are several
    #[arg(long, alias = "upstream", value_name = "NAME", requires = "from")]
    backend: Option<String>,
    /// Output file, or `-` for stdout; never overwrites a file [default: PROTOCOL.toml]
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    out: Option<PathBuf>,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let Some(entry) = Entry::find(catalog, &args.protocol) else {
        let names: Vec<&str> = catalog.iter().map(|entry| entry.name).collect();
        return Err(Failure::new(
            format!("unknown protocol `{}`", console::escape_controls(&args.protocol)),
            format!("the protocols are {}", names.join(", ")),
        ));
    };
    let is_balancer = entry.name == balancer::PROTOCOL;
    if !is_balancer && args.backend.is_some() {
        let what = format!("`--backend` applies only to `{}`", balancer::PROTOCOL);
        return Err(Failure::new(what, "remove it"));
    }
    if !args.from.is_empty() && entry.name != PROTOCOL && !is_balancer {
        return Err(Failure::new(
            format!("`--from` cannot build a scenario for `{}`", entry.name),
            format!(
                "use `{} new {PROTOCOL} --from TRACES` or `new {} --from CONFIG`",
                options::program(),
                balancer::PROTOCOL
            ),
        ));
    }
    let path = args.out.clone().unwrap_or_else(|| PathBuf::from(format!("{}.toml", args.protocol)));
    probe_output(&path, Kind::Starter)?;
    let text = match &args.from[..] {
        [] => rehearsal_scenarios::starter(entry),
        files if is_balancer => import_balancer(files, args.backend.as_deref(), catalog)?,
        traces => import(traces, catalog)?,
    };
    put_file(&path, text)?;
    if is_stdout(&path) {
        return Ok(Exit::Held);
    }
    let word = options::file(&path.to_string_lossy());
    let bin = if entry.name == rehearsal_nodes::ENTRY.name { " --bin PROGRAM" } else { "" };
    console::out(&format!(
        "wrote {}; try: {} run {word}{bin}\n",
        display_path(&path),
        options::program()
    ))?;
    Ok(Exit::Held)
}

/// Imports a load balancer's configuration, prints a summary to stderr and returns the scenario.
fn import_balancer(
    files: &[PathBuf],
    backend: Option<&str>,
    catalog: &[Entry],
) -> Result<String, Failure> {
    let import = balancer::import(files, backend, catalog)?;
    import.warnings.iter().for_each(|warning| console::warn(warning));
    console::err(&format!(
        "imported {}; the service time, request rate and fault are placeholders\n",
        counted(import.servers, "server")
    ));
    Ok(import.scenario)
}

/// Imports traces, prints a summary to stderr and returns the scenario.
fn import(traces: &[PathBuf], catalog: &[Entry]) -> Result<String, Failure> {
    let bar = ProgressBar::new_spinner();
    let result = rehearsal_import::import(traces, catalog, &|progress| match progress {
        Progress::Reading { spans, percent } => {
            let percent = percent.map_or_else(String::new, |percent| format!(" ({percent}%)"));
            let message = format!("read {} spans{percent}", grouped(spans));
            if bar.is_hidden() && spans.is_multiple_of(SPANS_PER_LINE) {
                console::err(&format!("{message}\n"));
            }
            bar.set_message(message);
        }
        _ => bar.set_message("building the model"),
    });
    bar.finish_and_clear();
    let Import { scenario, spans, traces, services, observed, simulated, warnings, .. } = result?;
    for warning in &warnings {
        console::warn(warning);
    }
    let row = |label: &str, [p50, p90, p99]: [String; 3]| {
        format!("  {label:<9} {p50:>8} {p90:>8} {p99:>8}\n")
    };
    console::err(&format!(
        "imported {} of {} from {}\n{}{}{}",
        counted(traces, "trace"),
        counted(services, "service"),
        counted(spans, "span"),
        row("latency", ["p50", "p90", "p99"].map(str::to_owned)),
        row("observed", observed.map(rounded)),
        row("simulated", [simulated.p50, simulated.p90, simulated.p99].map(rounded)),
    ));
    Ok(scenario)
}
