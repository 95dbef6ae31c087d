//! Classifies every path argument of the command line as an input or an output.

use std::path::{Path, PathBuf};

use clap::ArgMatches;
use rehearsal_scenarios::text;
use rehearsal_store::files::{check_not_input, probe_output};
use rehearsal_store::overwrite::{Kind, check_distinct, is_same_file, resolve};
use toml::de::DeTable;

use crate::cli::{Failure, hunt};

/// Maximum size of a scenario whose references are followed, in bytes.
const MAX_SCENARIO: u64 = 16 << 20;

enum Role {
    Input,
    /// An input that may refer to further inputs.
    Scenario,
    File(Kind),
    /// An output folder, with the files in it whose names are fixed.
    Folder(&'static [(&'static str, Kind)]),
}

/// Every path argument, as its subcommand, its clap id and its role.
const PATHS: &[(&str, &str, Role)] = &[
    ("run", "source", Role::Scenario),
    ("run", "export", Role::Folder(&[])),
    ("run", "out", Role::Folder(&[])),
    ("sweep", "source", Role::Scenario),
    ("sweep", "against", Role::Input),
    ("sweep", "junit", Role::File(Kind::JUnit)),
    ("sweep", "export", Role::Folder(&[])),
    ("sweep", "out", Role::Folder(&[])),
    ("merge", "folders", Role::Input),
    ("merge", "against", Role::Input),
    ("merge", "junit", Role::File(Kind::JUnit)),
    ("merge", "export", Role::Folder(&[])),
    ("merge", "out", Role::Folder(&[])),
    ("explore", "source", Role::Scenario),
    ("explore", "out", Role::Folder(&[])),
    ("shrink", "source", Role::Scenario),
    ("shrink", "out", Role::File(Kind::Counterexample)),
    ("compare", "a", Role::Scenario),
    ("compare", "b", Role::Scenario),
    ("compare", "export", Role::Folder(&[])),
    ("compare", "out", Role::Folder(&[])),
    ("curve", "source", Role::Scenario),
    ("curve", "export", Role::Folder(&[])),
    ("curve", "out", Role::Folder(&[])),
    ("search", "source", Role::Scenario),
    ("hunt", "scenario", Role::Scenario),
    ("hunt", "out", Role::Folder(&[(hunt::PAGE, Kind::HuntTable), (hunt::DATA, Kind::HuntData)])),
    ("validate", "topics", Role::Input),
    ("validate", "out", Role::Folder(&[("validation.md", Kind::Document)])),
    ("gallery", "from", Role::Input),
    ("gallery", "out", Role::Folder(&[])),
    ("exercise", "exercise", Role::Input),
    ("exercise", "out", Role::Folder(&[])),
    ("grade", "exercise", Role::Input),
    ("grade", "submissions", Role::Input),
    ("grade", "csv", Role::File(Kind::GradeTable)),
    ("grade", "junit", Role::File(Kind::JUnit)),
    ("grade", "gradescope", Role::File(Kind::Gradescope)),
    ("grade", "out", Role::Folder(&[])),
    ("check", "files", Role::Input),
    ("check", "html", Role::File(Kind::Page)),
    ("script", "file", Role::Input),
    ("trace", "source", Role::Scenario),
    ("trace", "out", Role::File(Kind::Trace)),
    ("replay", "source", Role::Scenario),
    ("report", "folder", Role::Input),
    ("report", "export", Role::Folder(&[])),
    ("report", "out", Role::File(Kind::Page)),
    ("new", "from", Role::Input),
    ("new", "out", Role::File(Kind::Starter)),
    ("man", "out", Role::Folder(&[])),
    ("run", "bin", Role::Input),
    ("sweep", "bin", Role::Input),
    ("merge", "bin", Role::Input),
    ("explore", "bin", Role::Input),
    ("shrink", "bin", Role::Input),
    ("compare", "bin", Role::Input),
    ("search", "bin", Role::Input),
    ("curve", "bin", Role::Input),
    ("trace", "bin", Role::Input),
    ("replay", "bin", Role::Input),
];

/// Checks, before any work is done, that each output file may be written and is neither an input
/// nor another output.
pub(crate) fn check_arguments(matches: &ArgMatches) -> Result<(), Failure> {
    let Some((subcommand, matches)) = matches.subcommand() else { return Ok(()) };
    let (mut inputs, mut files, mut folders) = (Vec::new(), Vec::new(), Vec::new());
    for (_, id, role) in PATHS.iter().filter(|(name, ..)| *name == subcommand) {
        for path in matches.get_raw(id).into_iter().flatten().map(PathBuf::from) {
            match role {
                Role::Input => inputs.push(path),
                Role::Scenario => add_scenario(path, &mut inputs),
                Role::File(kind) => files.push((path, *kind)),
                Role::Folder(names) => {
                    // A path such as `missing/..` refers to an existing folder once `missing` has
                    // been created.
                    let folder = if path.exists() { path.clone() } else { resolve(&path) };
                    if folder.exists() {
                        files.extend(names.iter().map(|(name, kind)| (folder.join(name), *kind)));
                    }
                    folders.push(path);
                }
            }
        }
    }
    let inputs: Vec<&Path> = inputs.iter().map(PathBuf::as_path).collect();
    for (index, (file, kind)) in files.iter().enumerate() {
        check_not_input(file, &inputs)?;
        probe_output(file, *kind)?;
        for other in files[..index].iter().map(|(file, _)| file).chain(&folders) {
            check_distinct(file, other)?;
        }
    }
    Ok(())
}

/// Adds a scenario file and the files that it refers to. The loader reports invalid scenarios.
fn add_scenario(path: PathBuf, inputs: &mut Vec<PathBuf>) {
    let mut next = Some(path);
    // Follow only regular files, because reading a pipe would consume its content.
    while let Some(path) = next.take().filter(|path| path.is_file()) {
        if inputs.iter().any(|input| is_same_file(input, &path)) {
            return;
        }
        let text = text::read_file(&path, MAX_SCENARIO).unwrap_or_default();
        if let Ok(table) = DeTable::parse(&text) {
            let table = table.get_ref();
            let recorded = table.get("workload").and_then(|value| value.get_ref().get("recorded"));
            let [base, recorded] = [table.get("extends"), recorded]
                .map(|name| Some(path.with_file_name(name?.get_ref().as_str()?)));
            inputs.extend(recorded);
            next = base;
        }
        inputs.push(path);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::{Arg, ValueHint};

    use super::*;

    /// Whether an argument is a path. clap gives every `PathBuf` argument a value hint; paths of
    /// type `String` are recognized by their value name.
    fn is_path(arg: &Arg) -> bool {
        let mut names = arg.get_value_names().into_iter().flatten();
        matches!(
            arg.get_value_hint(),
            ValueHint::AnyPath | ValueHint::FilePath | ValueHint::DirPath
        ) || names.any(|name| ["FILE", "DIR", "PATH", "SCENARIO"].contains(&name.as_str()))
    }

    #[test]
    fn every_path_argument_is_classified() {
        let mut command = crate::cli::command();
        command.build();
        let mut found = BTreeSet::new();
        for subcommand in command.get_subcommands() {
            let paths = subcommand.get_arguments().filter(|arg| is_path(arg));
            found.extend(paths.map(|arg| (subcommand.get_name(), arg.get_id().as_str())));
        }
        assert_eq!(found, PATHS.iter().map(|(name, id, _)| (*name, *id)).collect());
    }
}
