//! The ways in which a program can fail as a process.

pub(crate) const MAX_STEP_LINES: usize = 50_000;

/// A failure of a server's program. Each text continues a sentence whose subject is the node.
#[derive(Clone, Debug)]
pub(crate) enum Failure {
    Exited(String),
    /// A step did not end.
    Hung(String),
    /// Steps end, but requests get no reply.
    Silent(String),
    Flooded(String),
    Invalid(String),
    NeedsRealTime(String),
}

/// Text in the violation message of a program that needs the real clock in a run that forbids it.
#[doc(hidden)]
pub const NOT_REPEATABLE: &str = "is not repeatable";

pub(crate) const ALIVE: &str = "node_alive";
pub(crate) const RESPONSIVE: &str = "node_responsive";
pub(crate) const PROTOCOL: &str = "node_protocol";

impl Failure {
    pub(crate) fn not_started(cause: impl std::fmt::Display) -> Failure {
        Failure::Exited(format!("could not be started: {cause}"))
    }

    pub(crate) fn forced_real_time() -> Failure {
        Failure::NeedsRealTime("runs with maelstrom.real_time".to_owned())
    }

    pub(crate) fn not_negotiated() -> Failure {
        let text = r#"ended a step, but did not start with an init_ok that has "lockstep": true"#;
        Failure::Invalid(text.to_owned())
    }

    pub(crate) fn too_many_lines() -> Failure {
        Failure::Flooded(format!("printed over {MAX_STEP_LINES} lines in one step"))
    }

    pub(crate) fn property(&self) -> &'static str {
        match self {
            Failure::Exited(_) => ALIVE,
            Failure::Hung(_) | Failure::Silent(_) => RESPONSIVE,
            _ => PROTOCOL,
        }
    }

    /// Whether the failure is a missed deadline or an exceeded limit. A simulation that lags behind
    /// the real clock can cause these in a correct program.
    pub(crate) fn depends_on_timing(&self) -> bool {
        matches!(self, Failure::Hung(_) | Failure::Silent(_) | Failure::Flooded(_))
    }

    pub(crate) fn describe(&self, node: &str) -> String {
        match self {
            Failure::Exited(text) | Failure::Invalid(text) => format!("{node} {text}"),
            Failure::Hung(text) | Failure::Silent(text) => format!("{node} hung: it {text}"),
            Failure::Flooded(text) => format!("{node} flooded the simulator: it {text}"),
            Failure::NeedsRealTime(text) => format!("{node} {NOT_REPEATABLE}: it {text}"),
        }
    }
}

/// Truncates a program's output to 200 characters, for quoting in a message.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(200) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
