//! Reads witness files. A *witness* is a stored scenario with overrides, whose run shows that a
//! setting has an effect or that a headline metric (a "key figure") detects a problem.
//!
//! The files are `witnesses/GUARD/PROTOCOL.txt`, where a *guard* is one of this crate's
//! catalog-wide tests, such as `settings`. Each line is `PROTOCOL.SUBJECT KIND: DETAIL`, for
//! example `raft.check_quorum changes: raft/leader-steps-down | raft.check_quorum=false`.

use std::collections::BTreeMap;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};

use rayon::prelude::*;
use rehearsal::scenarios::{Loaded, Report};

use crate::guards::support;

/// The `KIND` of a line that explains why its subject has no witness.
pub(crate) const EXCEPTION: &str = "exception";

/// A scenario with overrides, written as `NAME | KEY=VALUE | ...`. See [`support::load`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Case {
    pub(crate) scenario: String,
    pub(crate) set: Vec<String>,
}

impl Case {
    pub(crate) fn parse(text: &str) -> Case {
        let mut parts = text.split(" | ").map(str::to_owned);
        Case { scenario: parts.next().unwrap_or_default(), set: parts.collect() }
    }

    pub(crate) fn with(&self, set: &str) -> Case {
        let mut case = self.clone();
        case.set.push(set.to_owned());
        case
    }

    pub(crate) fn load(&self) -> Result<Loaded, Report> {
        support::load(&self.scenario, &self.set)
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.scenario)?;
        self.set.iter().try_for_each(|set| write!(f, " | {set}"))
    }
}

/// The lines of one folder in `witnesses/`, merged from the files of all protocols.
pub(crate) struct WitnessFile {
    path: PathBuf,
    /// Maps each line's subject and kind to its detail.
    pub(crate) lines: BTreeMap<(String, String), String>,
}

impl WitnessFile {
    /// Reads a folder in `tests/guards/witnesses`.
    pub(crate) fn read(name: &str) -> WitnessFile {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/guards/witnesses").join(name);
        let files = fs::read_dir(&path).unwrap().map(|file| file.unwrap().path());
        let files = files.filter(|file| file.extension().is_some_and(|suffix| suffix == "txt"));
        let text: String = files.map(|file| fs::read_to_string(file).unwrap() + "\n").collect();
        let mut file = WitnessFile { path, lines: BTreeMap::new() };
        for line in text.lines().filter(|line| !line.is_empty()) {
            let parts = line.split_once(": ").and_then(|(head, detail)| {
                head.split_once(' ').map(|(subject, kind)| (subject, kind, detail))
            });
            let (subject, kind, detail) = parts.unwrap_or_else(|| panic!("{name}: `{line}`"));
            let old = file.lines.insert((subject.into(), kind.into()), detail.into());
            assert!(old.is_none(), "{name} has two `{subject} {kind}` lines");
        }
        file
    }

    pub(crate) fn write(&self) {
        let mut files = BTreeMap::<_, String>::new();
        for ((subject, kind), detail) in &self.lines {
            let protocol = subject.split('.').next().unwrap();
            files.entry(protocol).or_default().push_str(&format!("{subject} {kind}: {detail}\n"));
        }
        for (protocol, text) in files {
            fs::write(self.path.join(format!("{protocol}.txt")), text).unwrap();
        }
    }

    pub(crate) fn get(&self, subject: &str, kind: &str) -> Option<&String> {
        self.lines.get(&(subject.to_owned(), kind.to_owned()))
    }

    /// Asserts that exactly one line of `kinds` exists for each subject, and none for any other.
    pub(crate) fn assert_covers(&self, subjects: &[String], kinds: &[&str], hint: &str) {
        let count = |subject| kinds.iter().filter(|kind| self.get(subject, kind).is_some()).count();
        let missing: Vec<_> = subjects.iter().filter(|subject| count(subject) != 1).collect();
        assert!(missing.is_empty(), "each needs one line of {kinds:?}: {missing:#?}\n{hint}");
        let stale: Vec<_> = self.lines.keys().filter(|(one, _)| !subjects.contains(one)).collect();
        assert!(stale.is_empty(), "remove from {}: {stale:#?}", self.path.display());
    }

    /// Asserts that `check` accepts the subject, kind and detail of every line but the exceptions.
    pub(crate) fn replay(&self, check: impl Fn(&str, &str, &str) -> Result<(), String> + Sync) {
        let lines: Vec<_> = self.lines.iter().filter(|((_, kind), _)| kind != EXCEPTION).collect();
        let failure = |((subject, kind), detail): (&(String, String), &String)| {
            let error = check(subject, kind, detail).err()?;
            Some(format!("{subject} {kind}: {detail}\n    {error}"))
        };
        let pool = rayon::ThreadPoolBuilder::new().stack_size(64 << 20).build().unwrap();
        let failures: Vec<_> = pool.install(|| lines.into_par_iter().filter_map(failure).collect());
        assert!(failures.is_empty(), "in {}:\n{}", self.path.display(), failures.join("\n"));
    }
}
