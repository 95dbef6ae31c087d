//! Reads and validates an exercise file.

use std::collections::BTreeMap;
use std::path::Path as FilePath;

use rehearsal_sim::catalog::Entry;
use serde::Deserialize;
use serde_json::Value;

use super::{Allowed, Exercise, FILES, Kind, Task, names};
use crate::load::{Loaded, Request, load, load_text};
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::{Finding, Report};
use crate::source::Sources;
use crate::text::{self, MAX_SOURCE_BYTES};
use crate::tree::Tree;
use crate::{library, suggest, toml_text, validation};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    title: String,
    starter: Option<String>,
    task: Vec<TaskTable>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct TaskTable {
    id: String,
    question: String,
    hint: Option<String>,
    points: Option<u16>,
    scenario: Value,
    #[serde(default)]
    set: Vec<String>,
    point: Option<u32>,
    seeds: Option<u16>,
    predict: Option<String>,
    tolerance: Option<f64>,
    #[serde(rename = "break")]
    property: Option<String>,
    faults: Option<Vec<String>>,
    max_faults: Option<u16>,
    tune: Option<BTreeMap<String, Value>>,
    #[serde(default)]
    program: bool,
}

/// An error in a task table: the offending key and the message.
type Invalid = (&'static str, String);

/// The error for a name that is neither a bundled exercise nor a readable file.
fn unknown(source: &str, error: &str) -> String {
    let similar = suggest::did_you_mean(&suggest::similar(source, names()), '`');
    let similar = similar.map_or(String::new(), |hint| format!("help: {hint}\n"));
    format!("error: {error}\n{similar}help: the bundled exercises are {}", suggest::list(names()))
}

impl Exercise {
    /// Loads a bundled exercise or a file, with all its scenarios.
    ///
    /// # Errors
    /// Returns rendered diagnostics.
    pub fn load(source: &str, catalog: &[Entry]) -> Result<Exercise, String> {
        let is_bundled = names().any(|name| name == source);
        let beside = |name: &str| FilePath::new(source).with_file_name(name);
        let read = |path: &FilePath| match FILES
            .iter()
            .find(|(name, _)| is_bundled && path == FilePath::new(name))
        {
            Some((_, text)) => Ok((*text).to_owned()),
            None => text::read_file(path, MAX_SOURCE_BYTES)
                .map_err(|error| format!("cannot read {path:?}: {error}")),
        };
        let path = if is_bundled { format!("{source}.toml") } else { source.to_owned() };
        let text = read(path.as_ref()).map_err(|error| unknown(source, &error))?;
        let (mut sources, mut findings) = (Sources::default(), Vec::new());
        let index = sources.add(path, text.as_str());
        let Some(tree) = Tree::parse(&sources, index, &mut findings) else {
            return Err(Report::new(sources, findings).render(true));
        };
        let mut ctx = LoadContext::new(&tree);
        let Some(file) = ctx.read::<File>(&Path::default()).filter(|_| ctx.findings.is_empty())
        else {
            return Err(Report::new(sources, ctx.findings).render(true));
        };
        let error = |path: &Path, message: &str| {
            Report::new(sources.clone(), vec![Finding::error(tree.site(path), message)])
                .render(true)
        };
        if file.task.is_empty() {
            return Err(error(&Path::of("task"), "an exercise needs at least one task"));
        }
        let mut tasks: Vec<Task> = Vec::new();
        for (index, table) in file.task.into_iter().enumerate() {
            let invalid =
                |(key, message): Invalid| error(&Path::of("task").item(index).key(key), &message);
            if tasks.iter().any(|task| task.id == table.id) {
                return Err(invalid(("id", "another task has this id".into())));
            }
            let request = Request { set: &table.set, point: table.point, ..Request::of(&table.id) };
            let scenario = match &table.scenario {
                Value::Object(inline) => {
                    load_text(toml_text::document(inline).as_bytes(), &request, catalog)
                }
                Value::String(name) if library::find(name).is_none() && name.ends_with(".toml") => {
                    load(&Request { source: &beside(name).to_string_lossy(), ..request }, catalog)
                }
                Value::String(source) => load(&Request { source, ..request }, catalog),
                _ => {
                    return Err(invalid(("scenario", "expected a name, a file or a table".into())));
                }
            };
            let scenario = scenario.map_err(|report| {
                invalid(("scenario", "cannot load this scenario".into()))
                    + "\n"
                    + &report.render(true)
            })?;
            tasks.push(table.resolve(scenario).map_err(invalid)?);
        }
        let starter = file.starter.map(|name| {
            let file = FilePath::new("node")
                .with_extension(FilePath::new(&name).extension().unwrap_or_default());
            read(&beside(&name)).map(|text| (file.display().to_string(), text))
        });
        let starter =
            starter.transpose().map_err(|message| error(&Path::of("starter"), &message))?;
        let name = FilePath::new(source).file_stem().unwrap_or_default().to_string_lossy().into();
        Ok(Exercise { name, title: file.title, starter, tasks })
    }
}

impl TaskTable {
    fn resolve(self, scenario: Loaded) -> Result<Task, Invalid> {
        let kinds =
            [self.predict.is_some(), self.property.is_some(), self.tune.is_some(), self.program];
        let [predicts, breaks, ..] = kinds;
        let is_one_run = predicts || breaks;
        let is_plain = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_');
        let mistakes = [
            (
                "id",
                !(1..=64).contains(&self.id.len()) || !self.id.chars().all(is_plain),
                "an id has 1 to 64 lowercase letters, digits, `-` and `_`",
            ),
            (
                "id",
                kinds.iter().filter(|is| **is).count() != 1,
                "a task needs exactly one of `predict`, `break`, `tune` and `program`",
            ),
            ("seeds", self.seeds == Some(0), "a task needs at least one seed"),
            ("tolerance", self.tolerance.is_some() && !predicts, "`tolerance` needs `predict`"),
            (
                "tolerance",
                self.tolerance.is_some_and(|share| !(0.0..1.0).contains(&share)),
                "`tolerance` is a fraction from 0 to below 1",
            ),
            ("faults", self.faults.is_some() && !breaks, "`faults` needs `break`"),
            (
                "faults",
                self.faults.as_ref().is_some_and(Vec::is_empty),
                "list at least one fault type",
            ),
            ("max_faults", self.max_faults.is_some() && !breaks, "`max_faults` needs `break`"),
            ("max_faults", self.max_faults == Some(0), "`max_faults` must be at least 1"),
            (
                "scenario",
                scenario.swarm.is_some() && !predicts && !self.program,
                "`break` and `tune` need a scenario without `[swarm]`",
            ),
            (
                "scenario",
                !is_one_run && scenario.plan.expectations.is_empty(),
                "this scenario has no `[[expect]]` to grade with",
            ),
        ];
        if let Some((key, _, message)) = mistakes.into_iter().find(|(_, is_wrong, _)| *is_wrong) {
            return Err((key, message.to_owned()));
        }
        let kind = self.kind(&scenario)?;
        let runs = self.seeds.or((!is_one_run).then_some(5)).map(u32::from);
        let points = self.points.unwrap_or(1).into();
        let task = Task {
            id: self.id,
            question: self.question,
            hint: self.hint,
            points,
            kind,
            scenario,
            runs,
        };
        task.check_settings().map_err(|message| ("tune", message))?;
        Ok(task)
    }

    fn kind(&self, scenario: &Loaded) -> Result<Kind, Invalid> {
        if let Some(measure) = &self.predict {
            let measures = validation::measure_names(scenario);
            let known =
                ["leader", "verdict"].into_iter().chain(measures.iter().map(String::as_str));
            check_name("predict", "measure", measure, &known.collect::<Vec<_>>())?;
            return Ok(Kind::Predict(measure.clone(), self.tolerance.unwrap_or(0.0)));
        }
        if let Some(property) = &self.property {
            let mut known: Vec<&str> =
                (scenario.entry.invariants)().iter().map(|one| one.name).collect();
            known.push("progress");
            known.extend(
                scenario.plan.expectations.iter().filter_map(|one| one.text.split(' ').next()),
            );
            check_name("break", "property", property, &known)?;
            let faults = self
                .faults
                .clone()
                .unwrap_or_else(|| ["crash", "pause", "partition"].map(String::from).into());
            faults
                .iter()
                .try_for_each(|fault| check_name("faults", "fault type", fault, FAULTS))?;
            let max_faults = self.max_faults.unwrap_or(5).into();
            return Ok(Kind::Break { property: property.clone(), faults, max_faults });
        }
        let Some(settings) = &self.tune else { return Ok(Kind::Program) };
        let mut allowed = BTreeMap::new();
        for (key, values) in settings {
            let help = || {
                format!("`{key}` needs a list of values, or `min` and `max`; quote a dotted key")
            };
            allowed.insert(key.clone(), Allowed::of(values).ok_or_else(|| ("tune", help()))?);
        }
        Ok(Kind::Tune(allowed))
    }
}

/// The fault types that a task can permit. It excludes those that would let an answer make a run
/// much more expensive.
const FAULTS: &[&str] = &[
    "crash",
    "power_off",
    "kill",
    "stop",
    "freeze",
    "restart",
    "wipe",
    "pause",
    "partition",
    "isolate",
    "one_way",
    "bridge",
    "clog",
    "loss",
    "fire",
    "clock_jump",
    "clock_offset",
    "disk_stall",
    "disk_full",
    "write_error",
];

fn check_name(key: &'static str, noun: &str, name: &str, known: &[&str]) -> Result<(), Invalid> {
    if known.contains(&name) {
        return Ok(());
    }
    let hint = match suggest::nearest(name, known.iter().copied()) {
        Some(near) => format!("did you mean \"{near}\"?"),
        None => format!("choose from {}", suggest::list(known.iter().copied().take(20))),
    };
    Err((key, format!("{noun} \"{name}\" is not available here; {hint}")))
}
