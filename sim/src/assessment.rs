//! Lets a protocol add metrics and warnings to the verdict when a run ends.

use crate::metrics::{MetricDefinitions, Metrics};
use crate::record::{EvidenceWriter, Warning, WarningKind};
use crate::time::{SimTime, Span};
use crate::vocabulary::Aliases;

/// The results of a finished run, which [`Protocol::assess`](crate::protocol::Protocol::assess) can
/// read and annotate.
#[derive(Debug)]
pub struct Assessment {
    pub(crate) metrics: Metrics,
    pub(crate) warnings: Vec<Warning>,
    pub(crate) job: Option<JobStatus>,
    pub(crate) key_figures: &'static [(&'static str, &'static str)],
    /// The protocol's [`define_metrics`](crate::protocol::Protocol::define_metrics).
    pub(crate) define_metrics: fn(&mut MetricDefinitions),
    duration: Span,
    elapsed: Span,
    pub(crate) unchecked: Vec<(&'static str, &'static str)>,
    pub(crate) weaker: Vec<(&'static str, &'static str)>,
    /// The arguments of [`Assessment::explain_failures`].
    pub(crate) failure_causes: Vec<(Option<&'static str>, &'static str)>,
    /// The names of the metrics passed to [`Assessment::set_metric`].
    pub(crate) computed: Vec<&'static str>,
    /// The metrics whose true value may be higher, each with the reason.
    pub(crate) lower_bounds: Vec<(&'static str, &'static str)>,
    pub(crate) output: Option<Output>,
    pub(crate) needed_roles: Vec<&'static str>,
}

/// What a protocol knows about the records that it should have output. Its `latency_ns` samples are
/// the records that it did output. Not a stable API.
#[doc(hidden)]
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Output {
    /// The role that reads what clients send. Without one, the output is a job's, and client
    /// operations are incidental.
    pub reader: Option<&'static str>,
    /// The periods in which records waited for a partition and it output none, if the protocol
    /// follows each record. Otherwise they are derived from the samples.
    pub stalls: Option<Vec<(SimTime, SimTime)>>,
    /// How long each record that was never output had waited.
    pub undelivered: Vec<Span>,
    /// The partitions from which more output is due.
    pub open_partitions: Vec<u32>,
    /// The age of the oldest input that still waits at the end.
    pub unread: Span,
    /// The number of records that were output, without duplicates.
    pub distinct: u64,
    /// Whether some results are lost for good.
    pub has_loss: bool,
    /// How long output may be held back until a commit.
    pub commit_interval: Span,
}

/// The final status of a job: work that the protocol performs without client operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum JobStatus {
    /// The job ran to completion.
    Finished,
    /// The run ended before the job did.
    Unfinished,
    /// The job stopped and will not be restarted.
    Failed,
}

impl JobStatus {
    /// Returns a short description, such as `the job failed`.
    pub fn describe(self) -> &'static str {
        match self {
            JobStatus::Finished => "the job finished",
            JobStatus::Unfinished => "the job did not finish",
            JobStatus::Failed => "the job failed",
        }
    }
}

impl Assessment {
    pub(crate) fn new(metrics: Metrics, duration: Span, elapsed: Span) -> Assessment {
        let (warnings, unchecked, weaker) = Default::default();
        Assessment {
            metrics,
            warnings,
            job: None,
            duration,
            elapsed,
            key_figures: &[],
            define_metrics: |_| {},
            unchecked,
            weaker,
            computed: Vec::new(),
            failure_causes: Vec::new(),
            lower_bounds: Vec::new(),
            output: None,
            needed_roles: Vec::new(),
        }
    }

    /// The final value of a metric; 0 if it was never counted.
    pub fn metric(&self, name: &str) -> i64 {
        self.metrics.get(name).copied().unwrap_or(0)
    }

    /// The scenario's duration. A run may end earlier.
    pub fn duration(&self) -> Span {
        self.duration
    }

    /// The simulated time at which the run ended.
    pub fn elapsed(&self) -> Span {
        self.elapsed
    }

    /// Sets a metric that is computed when the run ends.
    pub fn set_metric(&mut self, name: &'static str, value: u64) {
        self.computed.push(name);
        self.metrics.insert(name.into(), i64::try_from(value).unwrap_or(i64::MAX));
    }

    /// Adds a warning to the run's one-line summary.
    pub fn warn(&mut self, text: &str) {
        self.warnings.push(Warning::new(text, None, WarningKind::Outcome));
    }

    /// Adds a warning of a given kind. Not a stable API.
    #[doc(hidden)]
    pub fn warn_as(&mut self, kind: WarningKind, text: &str) {
        self.warnings.push(Warning::new(text, None, kind));
    }

    /// Like [`Assessment::warn_metric`], for a [`WarningKind::Fault`]. Not a stable API.
    #[doc(hidden)]
    pub fn warn_fault_metric(&mut self, metric: &str, text: &str) {
        self.warn_fault_count(text, self.metric(metric).unsigned_abs());
    }

    pub(crate) fn warn_fault_count(&mut self, text: &str, count: u64) {
        self.warnings
            .extend((count > 0).then(|| Warning::new(text, Some(count), WarningKind::Fault)));
    }

    pub(crate) fn label_properties(&mut self, aliases: Aliases) {
        let mut writer = EvidenceWriter(&mut self.metrics);
        for (name, label) in aliases {
            writer.label(name, label);
        }
    }

    /// Adds a warning that includes the value of `metric`, unless that value is 0.
    pub fn warn_metric(&mut self, metric: &str, text: &str) {
        self.warn_count(text, self.metric(metric).unsigned_abs());
    }

    /// Warns if any of `times` is at or after the end of the scenario. `steps` is a plural noun for
    /// what was scheduled, such as `membership changes`.
    pub fn scheduled(&mut self, steps: &str, times: impl Iterator<Item = Span>) {
        let late = times.filter(|at| *at >= self.duration).count() as u64;
        self.warn_count(&format!("{steps} scheduled after the end"), late);
    }

    pub(crate) fn warn_count(&mut self, text: &str, count: u64) {
        if count > 0 {
            self.warnings.push(Warning::new(text, Some(count), WarningKind::Outcome));
        }
    }

    /// Reports the job's final status. The expectation `progress = true` holds only if the job
    /// finished.
    pub fn job(&mut self, status: JobStatus) {
        self.job = Some(status);
        if status != JobStatus::Finished {
            self.warn(status.describe());
        }
    }

    /// Declares that limits on outage and recovery judge the run's output. Not a stable API.
    #[doc(hidden)]
    pub fn output(&mut self) -> &mut Output {
        self.output.get_or_insert_default()
    }

    /// Declares that the system is unavailable while all nodes of a role are down, even if
    /// operations succeed. `role` is its singular name. Not a stable API.
    #[doc(hidden)]
    pub fn needs_role(&mut self, role: &'static str) {
        self.needed_roles.push(role);
    }

    /// Gives a reason why operations of a `kind`, or of any kind, may keep failing by design while
    /// others succeed. Such a partial outage is reported as stalled, and does not violate `progress`.
    pub fn explain_failures(&mut self, kind: Option<&'static str>, reason: &'static str) {
        self.failure_causes.push((kind, reason));
    }

    /// Marks invariants or metrics as not evaluated. Expectations about them are inconclusive.
    pub fn unchecked(&mut self, names: &[&'static str], reason: &'static str) {
        self.unchecked.extend(names.iter().map(|name| (*name, reason)));
    }

    /// Marks metrics as lower bounds of their true values. An expectation with a maximum for such a
    /// metric can fail, but is otherwise inconclusive.
    pub fn lower_bound(&mut self, names: &[&'static str], reason: &'static str) {
        self.lower_bounds.extend(names.iter().map(|name| (*name, reason)));
    }

    /// Records that this run checked only the weaker `guarantee` in place of `property`.
    pub fn checked_as(&mut self, property: &'static str, guarantee: &'static str) {
        self.weaker.push((property, guarantee));
    }

    /// Reports that the service's model accepts any reply. Every history is then linearizable, so
    /// the result lists that check as `reply delivery`.
    pub fn accepts_any_reply(&mut self) {
        self.checked_as("linearizable", "reply delivery");
    }

    /// Names the module that exports `replay_file`, and the Rust expression for the catalog entry,
    /// if they are not the usual ones. A failed test prints them. Unstable.
    #[doc(hidden)]
    pub fn harness(&mut self, module: &str, entry: &str) {
        EvidenceWriter(&mut self.metrics).harness(module, entry);
    }

    pub(crate) fn why_unchecked(&self, name: &str) -> Option<&'static str> {
        self.unchecked.iter().find(|(of, _)| *of == name).map(|(_, reason)| *reason)
    }
}
