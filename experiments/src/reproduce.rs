//! The part of a failure message that explains how to repeat the run.

use std::path::Path;

use rehearsal_sim::record::{RunSummary, ViolationKind};

use crate::text::path_argument;

const FILE: &str = "FILE";
const COMMAND: &str = "cargo run -- run";
const TEXT_FOLLOWS: &str = "where FILE has this text";

/// How a test received its scenario.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    File(&'a str),
    Text(&'a str),
}

impl Source<'_> {
    /// Replaces the `FILE` placeholder in the [instructions](Source::reproduce) with the path at
    /// which the scenario was saved.
    #[cfg(feature = "prop")]
    pub(crate) fn name_file(message: &str, path: &str) -> String {
        let command = |file: &str| format!("{COMMAND} {}", path_argument(file));
        let call = |file: &str| format!("::replay_file({file:?}");
        let message = message.replacen(&command(FILE), &command(path), 1);
        let message = message.replacen(&call(FILE), &call(path), 1);
        message.replacen(TEXT_FOLLOWS, "The file has this scenario", 1)
    }

    /// The Rust expression that replays a run, at a matrix point if there is one.
    pub(crate) fn call(self, head: &RunSummary, point: Option<u32>) -> String {
        let (file, seed) = (self.file(), head.seed);
        let (module, catalog) = match head.harness() {
            Some((module, entry)) => (module, format!("&[{entry}]")),
            None => ("rehearsal", "catalog".to_owned()),
        };
        match point {
            None => format!("{module}::replay_file({file:?}, {seed}, {catalog})"),
            Some(point) => format!("{module}::replay_point({file:?}, {point}, {seed}, {catalog})"),
        }
    }

    /// The instructions to repeat a run. They include a shell command only if the crate under test
    /// has a `src/main.rs`.
    pub(crate) fn reproduce(self, head: &RunSummary, point: Option<u32>) -> String {
        let is_random = head.violations.iter().any(|one| one.kind == ViolationKind::Nondeterminism);
        let mut text = "\nreproduce: ".to_owned();
        // Cargo runs a test in its package's folder.
        let is_protocol = head.harness().is_none();
        if cfg!(feature = "full") && is_protocol && Path::new("src/main.rs").is_file() {
            let twice = if is_random { " --twice" } else { "" };
            let point = point.map(|number| format!(" --point {number}")).unwrap_or_default();
            let file = path_argument(self.file());
            text += &format!("{COMMAND} {file} --seed {}{point}{twice}\n       or: ", head.seed);
        }
        text += &self.call(head, point);
        text += "\n";
        if is_protocol {
            text += "           with a catalog such as &[CatalogEntry::of::<YourProtocol>()]\n";
        }
        if is_random {
            text += "           Call it twice and compare the runs.\n";
        }
        match self {
            Source::File(_) => text,
            Source::Text(scenario) => {
                format!("{text}{TEXT_FOLLOWS}:\n\n{}\n", without_chain(scenario).trim_end())
            }
        }
    }

    fn file(&self) -> &str {
        match self {
            Source::File(path) => path,
            Source::Text(_) => FILE,
        }
    }
}

/// Removes the causal chain from the comments of a minimized scenario, because the failure message
/// already shows it.
fn without_chain(scenario: &str) -> String {
    let (mut kept, mut is_minimized, mut is_in_step) = (String::new(), false, false);
    for line in scenario.lines() {
        is_minimized =
            line.starts_with("# A counterexample:") || is_minimized && line.starts_with('#');
        if is_minimized && (is_in_step || line.starts_with("# At ")) {
            is_in_step = !line.ends_with('.');
        } else if !(is_minimized && line == "#") {
            kept.extend([line, "\n"]);
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::without_chain;

    #[test]
    fn only_the_shrinkers_chain_is_removed() {
        let (first, chain) = ("# A counterexample: x.\n", "#\n# At 1s n1\n# boots.\n# At 2s x.\n");
        let rest = "# Another comment.\nseed = 1\n# At 3s, a comment of the user.\n";
        assert_eq!(without_chain(&[first, chain, rest].concat()), [first, rest].concat());
        assert_eq!(without_chain(chain), chain);
    }
}
