//! The bundled scenarios: every `<topic>/<name>.toml` in this package, embedded at build time.

/// A bundled file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bundled {
    /// Its name, such as `raft/leader-crash`.
    pub name: &'static str,
    /// The file's contents.
    pub text: &'static str,
}

impl Bundled {
    /// Returns the `title` in the scenario's own file, or an empty string if it has none.
    pub fn title(&self) -> &'static str {
        let line = self.text.lines().find_map(|line| line.strip_prefix("title = \""));
        line.and_then(|rest| rest.split('"').next()).unwrap_or_default()
    }
}

// `build.rs` generates the lists of bundled files, such as `ALL`, `BASES` and `CHECKS`.
include!(concat!(env!("OUT_DIR"), "/library.rs"));

/// Finds a bundled scenario or base file by name.
pub(crate) fn find(name: &str) -> Option<&'static Bundled> {
    ALL.iter()
        .chain(COURSE)
        .chain(PROGRAMS)
        .chain(CHALLENGES)
        .chain(BASES)
        .chain(CHECK_SCENARIOS)
        .find(|bundled| bundled.name == name)
}

/// Finds a bundled data file by name, such as `workload/recorded.csv`.
pub(crate) fn data(name: &str) -> Option<&'static Bundled> {
    DATA.iter().find(|bundled| bundled.name == name)
}

// A name from earlier releases, kept for compatibility.
#[doc(hidden)]
pub use self::CHECK_SCENARIOS as CHECKED;
