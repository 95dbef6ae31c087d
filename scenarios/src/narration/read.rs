//! Reads and validates `[[step]]` and `[stage]`.

use std::collections::BTreeSet;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::record::{NarratedStep, RowKind, StageOptions};
use serde_json::{Map, Value};

use super::condition::Condition;
use super::search::{PROCESS, PROCESS_STATES, WORKLOAD, WORKLOAD_FIELDS};
use super::{Event, KEYS, Script, Step};
use crate::language::{EventTable, StageTable, StepTable, VIEWS};
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::resolve::{items, with_paths};
use crate::suggest::nearest;
use crate::values::Names;

/// The longest caption or question that fits the stage in large type, in characters.
const MAX_CAPTION: usize = 400;
const MAX_VIEWS: usize = 3;

struct Reader<'a, 't> {
    ctx: &'a mut LoadContext<'t>,
    entry: &'a Entry,
    nodes: Vec<&'a str>,
}

/// Returns the valid steps, and reports the others.
pub(crate) fn read(ctx: &mut LoadContext<'_>, plan: &Plan, entry: &Entry) -> Script {
    let tables =
        KEYS.iter().filter_map(|key| Some(((*key).to_owned(), ctx.tree.get(key)?.to_json())));
    let tables: Map<String, Value> = tables.collect();
    if tables.is_empty() {
        return Script::default();
    }
    if let Some(step) = ctx.tree.get("step").filter(|step| step.list().is_none()) {
        let message = "`step` must be a list of narrated steps, each written as [[step]]";
        let help = "the time that a node takes for each input is `step` in [processor]";
        ctx.report(Finding::error(step.key.clone(), message).help(help));
        return Script::default();
    }
    let paths = items(ctx, &Path::of("step")).unwrap_or_default();
    let nodes = plan.nodes.iter().map(|node| node.name.as_str()).collect();
    let mut reader = Reader { ctx, entry, nodes };
    let steps = paths.iter().filter_map(|path| reader.step(path)).collect();
    Script { steps, stage: reader.stage(), tables }
}

impl Reader<'_, '_> {
    fn error(&mut self, path: &Path, message: &str, help: &str) {
        self.ctx.report(Finding::error(self.ctx.site(path), message).help(help));
    }

    /// Reports an error unless `name` is one of `known`.
    fn require_known(&mut self, path: &Path, what: &str, name: &str, known: &[&str]) {
        if !known.contains(&name) {
            let help = format!("choose one of: {}", known.join(", "));
            self.error(path, &format!("unknown {what} {name:?}"), &help);
        }
    }

    fn known_names(
        &mut self,
        path: &Path,
        what: &str,
        names: Option<&Names>,
        known: &[&str],
    ) -> Option<Vec<String>> {
        for (name, at) in with_paths(names?, path) {
            self.require_known(&at, what, name, known);
        }
        names.map(|names| names.names.clone())
    }

    /// An unknown node is only a warning, so that a narrated scenario runs with a smaller cluster.
    fn check_node(&mut self, path: &Path, name: &str) {
        if !self.nodes.contains(&name) {
            let near = nearest(name, self.nodes.iter().copied());
            let warning =
                Finding::warning(self.ctx.site(path), format!("no node is named {name:?}"));
            self.ctx.report(warning.help_if(near.map(|near| format!("did you mean {near}?"))));
        }
    }

    fn node_names(&mut self, path: &Path, names: Option<&Names>) -> Option<Vec<String>> {
        for (name, at) in with_paths(names?, path) {
            self.check_node(&at, name);
        }
        names.map(|names| names.names.clone())
    }

    fn stage(&mut self) -> StageOptions {
        let (path, entry) = (Path::of("stage"), self.entry);
        let table = self.ctx.read::<StageTable>(&path).unwrap_or_default();
        let views = self.known_names(&path.key("views"), "view", table.views.as_ref(), &VIEWS);
        if views.as_ref().is_some_and(|views| !(1..=MAX_VIEWS).contains(&views.len())) {
            self.error(
                &path.key("views"),
                "the stage has room for 1 to 3 views",
                "change the list",
            );
        }
        let (messages, timers) = (table.messages.as_ref(), table.timers.as_ref());
        StageOptions {
            views,
            nodes: self.node_names(&path.key("nodes"), table.nodes.as_ref()),
            messages: self.known_names(&path.key("messages"), "message", messages, entry.messages),
            timers: self.known_names(&path.key("timers"), "timer", timers, entry.timers),
            fields: table.fields.map(|fields| fields.names).unwrap_or_default(),
        }
    }

    fn step(&mut self, path: &Path) -> Option<Step> {
        let mut table = self.ctx.read::<StepTable>(path)?;
        self.check_texts(path, &table);
        let window = self.window(path, &table);
        let state = self.state(&path.key("state"), &table);
        if table.event.is_none() && table.state.iter().flatten().all(|(_, of)| of.is_empty()) {
            let help = "add `event` or `state`, so that the caption is checked against the run";
            self.error(path, "this step is not tied to anything in the run", help);
        }
        let event = match table.event.take() {
            Some(event) => Some(self.event(&path.key("event"), event)?),
            None => None,
        };
        let mut named: Vec<String> = state.iter().map(|one| one.node.clone()).collect();
        named.extend(event.iter().flat_map(|one| one.node.iter().chain(&one.peer)).cloned());
        named.retain(|name| name != WORKLOAD);
        let highlight = self.node_names(&path.key("highlight"), table.highlight.as_ref());
        let (messages, known) = (table.messages.as_ref(), self.entry.messages);
        let shown = NarratedStep {
            highlight: highlight.unwrap_or(named),
            messages: self.known_names(&path.key("messages"), "message", messages, known),
            say: table.say,
            ask: table.ask,
            choices: table.choices.unwrap_or_default(),
            answer: table.answer,
            ..NarratedStep::default()
        };
        Some(Step { shown, event, state, window })
    }

    fn check_texts(&mut self, path: &Path, table: &StepTable) {
        for (key, text) in [("say", Some(&table.say)), ("ask", table.ask.as_ref())] {
            let length = text.map_or(1, |text| text.trim().chars().count());
            if !(1..=MAX_CAPTION).contains(&length) {
                let message = format!("`{key}` needs 1 to {MAX_CAPTION} characters, not {length}");
                self.error(&path.key(key), &message, "write one or two sentences");
            }
        }
        match (&table.ask, &table.choices, &table.answer) {
            (None, None, None) => {}
            (Some(_), Some(choices), Some(answer)) => {
                let distinct: BTreeSet<&str> = choices.iter().map(|choice| choice.trim()).collect();
                if !(2..=4).contains(&choices.len())
                    || distinct.len() < choices.len()
                    || distinct.contains("")
                {
                    self.error(
                        &path.key("choices"),
                        "a question has 2 to 4 different choices, none of them empty",
                        "change the list",
                    );
                }
                let choices: Vec<&str> = choices.iter().map(String::as_str).collect();
                self.require_known(&path.key("answer"), "answer", answer, &choices);
            }
            _ => self.error(
                path,
                "incomplete question",
                "set `ask`, `choices` and `answer` together",
            ),
        }
    }

    fn window(&mut self, path: &Path, table: &StepTable) -> (u64, u64) {
        if let Some(at) = table.at {
            if table.event.is_some() || table.after.is_some() || table.before.is_some() {
                let help = "use `after` and `before` to limit the time of an event";
                self.error(&path.key("at"), "`at` can be combined only with `state`", help);
            }
            return (at.0, at.0);
        }
        let window = (table.after.map_or(0, |at| at.0), table.before.map_or(u64::MAX, |at| at.0));
        if window.0 > window.1 {
            self.error(&path.key("before"), "`before` is earlier than `after`", "swap them");
        }
        window
    }

    fn event(&mut self, path: &Path, table: EventTable) -> Option<Event> {
        let kinds = RowKind::ALL.map(RowKind::name);
        self.require_known(&path.key("kind"), "kind of row", &table.kind, &kinds);
        for (key, name) in [("node", &table.node), ("peer", &table.peer)] {
            if let Some(name) = name {
                self.check_node(&path.key(key), name);
            }
        }
        let kind = RowKind::ALL.into_iter().find(|kind| kind.name() == table.kind)?;
        if kind == RowKind::Violation && (table.node.is_some() || table.peer.is_some()) {
            self.error(path, "a violation has no `node` or `peer`", "name them in `has`");
        }
        if table.has.as_ref().is_some_and(|words| words.trim().is_empty()) {
            self.error(&path.key("has"), "`has` is empty", "give words of the row, or remove it");
        }
        Some(Event {
            kind,
            node: table.node,
            peer: table.peer,
            words: table.has.unwrap_or_default(),
        })
    }

    fn state(&mut self, path: &Path, table: &StepTable) -> Vec<Condition> {
        let mut conditions = Vec::new();
        for (node, fields) in table.state.iter().flatten() {
            if node != WORKLOAD {
                self.check_node(&path.key(node), node);
            }
            for (field, value) in fields {
                let at = path.key(node).key(field);
                if node == WORKLOAD {
                    self.require_known(&at, "workload figure", field, &WORKLOAD_FIELDS);
                }
                if let (PROCESS, Some(state)) = (field.as_str(), value.as_str()) {
                    self.require_known(&at, "process state", state, &PROCESS_STATES);
                }
                let condition = match value {
                    Value::String(text) => Condition::parse(node, field, text),
                    Value::Number(_) | Value::Bool(_) => {
                        Condition::parse(node, field, &value.to_string())
                    }
                    _ => None,
                };
                if condition.is_none() {
                    let help = "write the exact text, \">= 10\", \"<= 10\" or \"has PHRASE\"";
                    self.error(&at, "invalid condition", help);
                }
                conditions.extend(condition);
            }
        }
        conditions
    }
}
