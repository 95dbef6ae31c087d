//! Evaluates a scenario's expectations. An expectation that examined nothing is inconclusive.

use std::collections::BTreeMap;

use super::engine::Engine;
use super::metrics::NO_LEADER;
use super::operation_log::{ALL_TIME, Status, nearest_rank_index};
use super::progress::{FAILURES, Progress, Stall, UNANSWERED};
use super::verdict::LINEARIZABLE;
use super::work::MeasuredOutput;
use crate::assessment::{Assessment, JobStatus};
use crate::catalog::ENGINE_METRICS;
use crate::check::Verdict;
use crate::invariant::Evidence;
use crate::metrics::time_unit;
use crate::plan::{Expect, Expectation, Load};
use crate::protocol::NodeId;
use crate::random::Probability;
use crate::record::{Measured, Violation};
use crate::time::{SimTime, Span};

/// The properties that the engine checks at every event.
const BUILT_IN: [&str; 4] = ["panicked", "livelock", "message_storm", "queue_growth"];
pub(super) const NO_SERVER: &str = "all servers were down from the start";
const NO_SUCCESS: &str = "no operation succeeded";
const NO_SUCCESS_IN_WINDOW: &str =
    "nothing succeeded in the window, which is too short to exceed the bound";

type Window = (SimTime, SimTime);

/// The results of a run on which its expectations are evaluated.
pub(super) struct Results {
    pub(super) history: Option<Verdict>,
    pub(super) progress: Progress,
    pub(super) stall: Option<Stall>,
    /// Whether data was read back after the last restart, if there was data to lose.
    pub(super) is_read_back: Option<bool>,
    pub(super) violations: Vec<Violation>,
    pub(super) invariants: Vec<(&'static str, Evidence)>,
    pub(super) assessment: Assessment,
    pub(super) output: Option<MeasuredOutput>,
}

/// The result of one expectation.
pub(super) struct Finding {
    pub(super) measured: String,
    /// `None` if the result is inconclusive.
    pub(super) holds: Option<bool>,
    pub(super) evidence: Evidence,
}

impl Finding {
    /// Creates a result, which is inconclusive if the evidence is empty.
    pub(super) fn new(measured: &str, holds: bool, evidence: Evidence) -> Finding {
        match evidence.count {
            0 => Finding::undecided(&format!("no {} to examine", evidence.unit), evidence),
            _ => Finding { measured: measured.to_owned(), holds: Some(holds), evidence },
        }
    }

    pub(super) fn undecided(reason: &str, evidence: Evidence) -> Finding {
        Finding { measured: reason.to_owned(), holds: None, evidence }
    }

    pub(super) fn unexamined(reason: &str, unit: &'static str) -> Finding {
        Finding::undecided(reason, Evidence::new(0, unit))
    }
}

pub(super) fn operations(count: u64) -> Evidence {
    Evidence::new(count, "operations")
}

impl<'a> dyn Engine<'a> + '_ {
    pub(super) fn measure(&self, expectation: &Expectation, results: &Results) -> Finding {
        let finding = self.judge_work(expectation, results);
        let finding = finding.unwrap_or_else(|| self.evaluate(expectation, results));
        let is_about_results = match &expectation.expect {
            Expect::Violates(_) | Expect::LeadersAtMost(0) => false,
            Expect::Metric { name, min, .. } => {
                let counts_faults = ENGINE_METRICS.contains(&name.as_str())
                    && !matches!(name.as_str(), "unavailable_ns" | "operations_abandoned");
                !counts_faults && min.is_none_or(|min| min <= 0)
            }
            _ => true,
        };
        if finding.holds == Some(true) && is_about_results && self.no_server_ran() {
            return Finding::unexamined(NO_SERVER, "events");
        }
        finding
    }

    /// Whether the servers were down from the start, so that only client nodes can have produced
    /// results.
    pub(super) fn no_server_ran(&self) -> bool {
        let env = self.env();
        let is_server = |id: &NodeId| env.compiled.clients[id.index()] == 0;
        let mut later = env.status_changes.iter().filter(|change| change.at_ns > 0);
        env.messages.delivered == 0
            && env.compiled.clients.contains(&0)
            && self.all().into_iter().filter(is_server).all(|id| !self.node(id).is_up())
            && !later.any(|change| is_server(&NodeId(change.node)))
    }

    fn evaluate(&self, expectation: &Expectation, results: &Results) -> Finding {
        let window = expectation.during.unwrap_or(ALL_TIME);
        let operation_log = &self.env().operation_log;
        let of_operations = match &expectation.expect {
            Expect::Linearizable => return self.property(LINEARIZABLE, results),
            Expect::Holds(name) => return self.property(name, results),
            Expect::Violates(name) => return self.expected_violation(name, results),
            _ if self.is_cut_short() => {
                return Finding::unexamined("not measured: a violation ended the run", "events");
            }
            Expect::Progress => return self.check_progress(results),
            Expect::LeadersAtMost(most) => return self.leaders_at_most(window, *most),
            Expect::Metric { name, min, max } => {
                let as_duration = Measured::has_duration_bound(&expectation.text);
                return self.metric(name, [*min, *max], as_duration, &results.assessment);
            }
            Expect::LatencyAtMost { one_in, bound } => {
                let found = self.latency_at_most(window, *one_in, *bound);
                match self.closed_loop_stall(window, *one_in, results) {
                    Some(stall) if stall > *bound && found.holds == Some(true) => {
                        let reason =
                            format!("{}, but the users were stalled for {stall}", found.measured);
                        Finding::undecided(&reason, found.evidence)
                    }
                    _ => found,
                }
            }
            Expect::LatencyAtLeast { one_in, bound } => {
                self.latency_at_least(window, *one_in, *bound)
            }
            Expect::ThroughputAtLeast { operations, per } => self.throughput(
                expectation.during.unwrap_or_else(|| self.active_period()),
                *operations,
                *per,
            ),
            Expect::ErrorRateAtMost(most) => self.error_rate(window, *most),
            Expect::UnavailableAtMost(most) => self.unavailable_at_most(window, *most, results),
            Expect::RecoveredWithin(most) => self.recovered(*most, results.stall.as_ref()),
        };
        match of_operations.holds {
            Some(true) if operation_log.counts().ok == 0 => {
                Finding::unexamined(NO_SUCCESS, "replies")
            }
            _ => of_operations,
        }
    }

    fn events(&self) -> Evidence {
        Evidence::new(self.env().events, "events")
    }

    /// Checks whether a named property holds.
    fn property(&self, name: &str, results: &Results) -> Finding {
        let counts = self.env().operation_log.counts();
        let mut evidence = match results.invariants.iter().find(|(of, _)| *of == name) {
            Some((_, evidence)) => evidence.clone(),
            None if name == LINEARIZABLE => Evidence::new(counts.ok, "successful operations"),
            None if name == "progress" => operations(counts.called),
            None if BUILT_IN.contains(&name) => self.events(),
            None => return Finding::unexamined(&format!("there is no property {name}"), "events"),
        };
        if let Some(violation) = results.violations.iter().find(|v| v.property == name) {
            evidence.count = evidence.count.max(1);
            let at = Measured::violated_at(violation.at_ns);
            let measured = if name == LINEARIZABLE { &violation.message } else { &at };
            return Finding::new(measured, false, evidence);
        }
        if let Some(reason) = results.assessment.why_unchecked(name) {
            return Finding::undecided(reason, evidence);
        }
        let weaker = results.assessment.weaker.iter().find(|(of, _)| *of == name);
        match (name, &results.history, weaker) {
            (LINEARIZABLE, Some(Verdict::Inconclusive(why)), _) => {
                Finding::undecided(why, evidence)
            }
            (.., Some((_, guarantee))) => {
                Finding::new(&format!("only {guarantee}"), true, evidence)
            }
            (LINEARIZABLE, ..) => Finding::new(LINEARIZABLE, true, evidence),
            _ => Finding::new("it held", true, evidence),
        }
    }

    fn expected_violation(&self, name: &str, results: &Results) -> Finding {
        let property = self.property(name, results);
        if let Some(violation) = results.violations.iter().find(|v| v.property == name) {
            let measured =
                format!("{}: {}", Measured::violated_at(violation.at_ns), violation.message);
            Finding::new(&measured, true, property.evidence)
        } else if self.checker().bugs().has_unreached() {
            let reason = "not violated, and the planted bug was never reached";
            Finding::undecided(reason, property.evidence)
        } else if property.holds.is_none() {
            property
        } else {
            Finding::new("it held", false, property.evidence)
        }
    }

    pub(super) fn check_progress(&self, results: &Results) -> Finding {
        let counts = self.env().operation_log.counts();
        let (called, job) = (operations(counts.called), Evidence::new(1, "jobs"));
        match (&results.progress, results.assessment.job) {
            _ if self.is_cut_short() => Finding::unexamined("the run ended early", "operations"),
            (Progress::Excused(why), _) if self.awaits_healing(results.stall.as_ref()) => {
                Finding::undecided(why, called)
            }
            (Progress::Excused(why) | Progress::Stuck(why), _) => Finding::new(why, false, called),
            (_, Some(status @ JobStatus::Failed)) => Finding::new(status.describe(), false, job),
            (_, Some(status @ JobStatus::Unfinished)) => {
                Finding::unexamined(status.describe(), "jobs")
            }
            (Progress::TooEarly(why) | Progress::Unserved(why), _) => {
                Finding::undecided(why, called)
            }
            (_, Some(status)) => Finding::new(status.describe(), true, job),
            _ if counts.called > 0 && counts.ok == 0 => Finding::unexamined(NO_SUCCESS, "replies"),
            _ if self.fault_after_operations(results).is_some()
                && self.missing_quorum(&[]).is_some() =>
            {
                Finding::undecided(
                    "nothing was called after a fault that stopped the service",
                    called,
                )
            }
            _ => match results.assessment.why_unchecked("progress") {
                Some(reason) => Finding::unexamined(reason, "operations"),
                None => Finding::new("no operation is stalled", true, called),
            },
        }
    }

    fn metric(
        &self,
        name: &str,
        [min, max]: [Option<i64>; 2],
        as_duration: bool,
        run: &Assessment,
    ) -> Finding {
        let Some(value) = run.metrics.get(name).copied() else {
            if let Some(name) = crate::metrics::MetricDefinitions::default().with_alias(name) {
                return self.metric(name, [min, max], as_duration, run);
            }
            let names: Vec<&str> = run.metrics.keys().map(AsRef::as_ref).collect();
            let reason = format!("no such metric; there are {}", names.join(", "));
            return Finding::undecided(&reason, self.events());
        };
        if crate::metrics::places::lacks_data(name, &run.metrics) {
            return Finding::unexamined("no operation succeeded in this place", "operations");
        }
        let holds = min.is_none_or(|min| value >= min) && max.is_none_or(|max| value <= max);
        let trivial = || self.why_trivial(name, value, max, run).filter(|_| holds);
        let understated = || self.why_understated(name, run).filter(|_| holds && max.is_some());
        match run.why_unchecked(name).or_else(understated).or_else(trivial) {
            Some(reason) => Finding::unexamined(reason, "events"),
            // Count at least one event as examined, because a node can increment a counter while it
            // boots, before any event.
            None => {
                let evidence = Evidence::new(self.env().events.max(1), "events");
                let span = as_duration.then(|| metric_duration(name, value, [min, max])).flatten();
                Finding::new(&span.unwrap_or_else(|| value.to_string()), holds, evidence)
            }
        }
    }

    /// If a metric would have met its bounds whatever the protocol did, returns the reason.
    fn why_trivial(
        &self,
        name: &str,
        value: i64,
        max: Option<i64>,
        run: &Assessment,
    ) -> Option<&'static str> {
        let env = self.env();
        let no_success = env.operation_log.counts().ok == 0;
        if name == "unavailable_ns" {
            return (no_success && max.is_some()).then_some(NO_SUCCESS);
        }
        // `max = 0` asserts that something never happens, which needs no sample.
        let needs_sample = max.is_some_and(|max| max > 0);
        let is_unset = |gauge| env.gauges.get(gauge).is_none();
        let is_server_up =
            |id: NodeId| self.plan().nodes[id.index()].role == 0 && self.node(id).is_up();
        if value != 0 {
            None
        } else if ENGINE_METRICS.contains(&name) {
            let no_failover = name == "failover_ns" && (needs_sample || self.no_process_died());
            no_failover.then_some("no failover followed a crash").or_else(|| self.why_idle(name))
        } else if needs_sample && name.strip_suffix("_max").is_some_and(is_unset) {
            Some("the gauge was never set")
        } else if self.lacks_sample(name, needs_sample, run) {
            Some("it was never measured")
        } else if no_success && !self.all().into_iter().any(is_server_up) {
            Some("all servers are down and no operation succeeded")
        } else {
            (env.events == 0).then_some("nothing happened in the run")
        }
    }

    fn leaders_at_most(&self, window: Window, most: u32) -> Finding {
        if self.env().leader_roles().is_empty() {
            return Finding::unexamined(NO_LEADER, "leaders");
        }
        let leaders = self.leaders(window);
        let measured = format!("{} in a term", Evidence::new(leaders.into(), "concurrent leaders"));
        if most == 0 || leaders > most {
            return Finding::new(&measured, leaders <= most, self.events());
        }
        // Count the periods of leadership that overlap the window and are longer than an instant.
        let overlaps = |from: u64, to: u64| from.max(window.0.0) < to.min(window.1.0);
        let (mut since, mut count) = (BTreeMap::new(), 0);
        for change in &self.env().status_changes {
            let ended = since.remove(&change.node);
            count += u64::from(ended.is_some_and(|from| overlaps(from, change.at_ns)));
            if self.env().leads(change) {
                since.insert(change.node, change.at_ns);
            }
        }
        count +=
            since.values().filter(|from| overlaps(**from, self.now().0.saturating_add(1))).count()
                as u64;
        Finding::new(&measured, true, Evidence::new(count, "leaders"))
    }

    /// The largest number of live nodes that were leaders of the same epoch at the same time in a
    /// window.
    pub(super) fn leaders(&self, (from, to): Window) -> u32 {
        let mut leads: BTreeMap<u32, u64> = BTreeMap::new();
        let mut in_epoch: BTreeMap<u64, u32> = BTreeMap::new();
        let mut most = 0;
        for change in self.env().status_changes.iter().take_while(|change| change.at_ns < to.0) {
            let together = || in_epoch.values().max().copied().unwrap_or(0);
            if change.at_ns >= from.0 {
                most = most.max(together());
            }
            if let Some(epoch) = leads.remove(&change.node) {
                *in_epoch
                    .get_mut(&epoch)
                    .expect("the epoch was counted when the node became leader") -= 1;
                in_epoch.retain(|_, count| *count > 0);
            }
            if self.env().leads(change) {
                leads.insert(change.node, change.epoch);
                *in_epoch.entry(change.epoch).or_insert(0) += 1;
            }
        }
        most.max(in_epoch.values().max().copied().unwrap_or(0))
    }

    /// The latencies of the successes in a window, plus the ages of pending operations older than
    /// `bound`.
    fn latencies(&self, window: Window, bound: Span) -> Vec<u64> {
        let mut all = self.env().operation_log.latencies(window);
        all.extend(self.env().operation_log.waiting(window, self.now(), bound));
        all
    }

    fn no_latency(&self, window: Window) -> Finding {
        Finding::new(NO_SUCCESS, false, operations(self.env().operation_log.active(window)))
    }

    fn latency_at_least(&self, window: Window, one_in: u64, bound: Span) -> Finding {
        let mut all = self.latencies(window, bound);
        let Some(span) = percentile(&mut all, one_in) else { return self.no_latency(window) };
        Finding::new(&format_against(span, bound), span >= bound, operations(all.len() as u64))
    }

    /// Checks an upper bound on a latency percentile. An operation without a result counts as too
    /// slow once it has waited longer than the bound. An operation that timed out sooner has an
    /// unknown latency. If there are enough such timeouts, the result is inconclusive.
    fn latency_at_most(&self, window: Window, one_in: u64, bound: Span) -> Finding {
        let mut all = self.latencies(window, bound);
        // A failure that is as fast as a usual success is a rejection, not a timeout.
        let [median, p99] = [2, 100].map(|one_in| percentile(&mut all, one_in).unwrap_or_default());
        let slow = p99.min(Span(median.0.saturating_mul(2)));
        let (mut failed, mut gave_up) = (0, 0);
        for (row, waited) in self.env().operation_log.unserved(window) {
            if waited > bound {
                all.push(waited.0);
                failed += usize::from(row.status != Status::Ok);
            } else if row.ended < window.1 && (row.status == Status::Unknown || waited > slow) {
                gave_up += 1;
            }
        }
        let Some(span) = percentile(&mut all, one_in) else { return self.no_latency(window) };
        let evidence = operations(all.len() as u64);
        if span > bound && failed > 0 {
            let span = format_against(span, bound);
            let measured = format!("{span}, counting {failed} that failed or timed out");
            return Finding::new(&measured, false, evidence);
        }
        let within = all.iter().filter(|latency| **latency <= bound.0).count();
        let is_censored =
            nearest_rank_index(all.len() + gave_up, one_in).is_some_and(|at| at >= within);
        if span <= bound && is_censored && !self.bounds_errors(window) {
            let reason = format!(
                "{span} without {gave_up} slow operations that failed or timed out; to accept those, \
                 add `error_rate_at_most`"
            );
            return Finding::undecided(&reason, evidence);
        }
        Finding::new(&format_against(span, bound), span <= bound, evidence)
    }

    /// The length of a final stall that took more than one in `one_in` of a window. Closed-loop users
    /// make no calls meanwhile, so the percentile omits it (coordinated omission).
    fn closed_loop_stall(&self, window: Window, one_in: u64, results: &Results) -> Option<Span> {
        let Load::Closed { .. } = self.plan().workload.as_ref()?.load else { return None };
        let since = results.stall.as_ref().filter(|stall| !stall.is_partial)?.since;
        let until_end = |from: SimTime| window.1.min(self.now()).0.saturating_sub(from.0);
        let stall = until_end(since.max(window.0));
        (stall > until_end(window.0) / one_in).then_some(Span(stall))
    }

    /// Whether the scenario has an error rate expectation that covers the whole window.
    fn bounds_errors(&self, window: Window) -> bool {
        self.plan().expectations.iter().any(|other| {
            let (from, to) = other.during.unwrap_or(ALL_TIME);
            matches!(other.expect, Expect::ErrorRateAtMost(_))
                && from <= window.0
                && window.1.min(self.now()) <= to
        })
    }

    fn throughput(&self, window: Window, least: u64, per: Span) -> Finding {
        let operation_log = &self.env().operation_log;
        let length = window.1.min(self.now()).0.saturating_sub(window.0.0);
        let ok = operation_log.successes(window).count() as u64;
        rate_at_least((ok, Span(length)), (least, per), operations(operation_log.active(window)))
    }

    fn unavailable_at_most(&self, window: Window, most: Span, results: &Results) -> Finding {
        let (log, now) = (&self.env().operation_log, self.env().now);
        let longest = log.unavailable(window, now);
        let (measured, evidence) = (format_against(longest, most), operations(log.active(window)));
        let could_exceed = |start: SimTime| start.max(window.0).after(most) < window.1.min(now);
        let since_success = log.called_since(log.last_successes().0);
        let is_failing = since_success.iter().filter(|row| row.has_failed()).count() >= FAILURES;
        let reason = if longest > most || evidence.count == 0 || log.counts().ok == 0 {
            None
        } else if !could_exceed(window.0) && log.successes(window).next().is_none() {
            Some(NO_SUCCESS_IN_WINDOW.to_owned())
        } else if is_failing && could_exceed(since_success[0].called) {
            Some(format!("at least {measured}: the workload stopped during an outage"))
        } else {
            let unseen = self.fault_after_operations(results).filter(|at| could_exceed(*at));
            unseen.map(|at| format!("nothing was called after the fault at {}", Span(at.0)))
        };
        match reason {
            Some(reason) => Finding::undecided(&reason, evidence),
            None => Finding::new(&measured, longest <= most, evidence),
        }
    }

    fn error_rate(&self, window: Window, most: Probability) -> Finding {
        let (operation_log, now) = (&self.env().operation_log, self.env().now);
        let (called, ok) = operation_log.called(window);
        // Exclude operations that were called too close to the end to have been answered.
        let young = operation_log.open_in(window).filter(|row| now.since(row.called) < UNANSWERED);
        let young = young.count();
        let all = called - young as u64;
        let errors = all - ok;
        let rate = errors as f64 / all.max(1) as f64;
        let measured = match operation_log.open_in(window).count() - young {
            0 => format!("{rate:.5} ({errors} of {all})"),
            open => format!("{rate:.5} ({errors} of {all}, counting {open} still pending)"),
        };
        Finding::new(&measured, rate <= most.to_f64(), operations(all))
    }
}

/// Compares two rates, each a count per duration.
pub(super) fn rate_at_least(
    (count, length): (u64, Span),
    (least, per): (u64, Span),
    evidence: Evidence,
) -> Finding {
    if length == Span::ZERO {
        return Finding::undecided(
            "the run ended before the window",
            Evidence { count: 0, ..evidence },
        );
    }
    let holds = u128::from(count) * u128::from(per.0) >= u128::from(least) * u128::from(length.0);
    Finding::new(&format!("{:.1}/s", count as f64 * 1e9 / length.0 as f64), holds, evidence)
}

fn percentile(values: &mut [u64], one_in: u64) -> Option<Span> {
    nearest_rank_index(values.len(), one_in).map(|index| Span(*values.select_nth_unstable(index).1))
}

/// Formats the value of a metric whose name has a unit of time.
fn metric_duration(name: &str, value: i64, bounds: [Option<i64>; 2]) -> Option<String> {
    let unit = Span::parse(&format!("1{}", time_unit(name)?)).ok()?;
    let span = |count: i64| Some(Span(u64::try_from(count).ok()?.checked_mul(unit.0)?));
    let nearest = bounds.into_iter().flatten().min_by_key(|bound| bound.abs_diff(value))?;
    Some(format_against(span(value)?, span(nearest)?))
}

/// Formats a duration, in nanoseconds if rounding would make it look equal to its bound.
pub(super) fn format_against(span: Span, bound: Span) -> String {
    if span != bound && span.to_string() == bound.to_string() {
        format!("{} ns", span.0)
    } else {
        span.to_string()
    }
}
