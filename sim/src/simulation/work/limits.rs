//! Judges limits on throughput, latency, outage and recovery by a run's output.

use super::output::MeasuredOutput;
use super::{Period, length, longest};
use crate::assessment::JobStatus;
use crate::invariant::Evidence;
use crate::plan::{Expect, Expectation};
use crate::simulation::engine::Engine;
use crate::simulation::expectations::{Finding, Results, format_against, rate_at_least};
use crate::simulation::operation_log::ALL_TIME;
use crate::simulation::progress::{DEADLINE, UNANSWERED};
use crate::time::Span;

const NO_OUTPUT: &str = "no record was output";
/// The number of ages by which a backlog is approximated.
const BACKLOG_STEPS: u64 = 1000;

fn records(count: u64) -> Evidence {
    Evidence::new(count, "output records")
}

fn violated(measured: &str) -> Finding {
    Finding::new(measured, false, Evidence::new(1, "runs"))
}

impl<'a> dyn Engine<'a> + '_ {
    /// Judges a limit, or returns `None` if client operations decide it.
    pub(in crate::simulation) fn judge_work(
        &self,
        limit: &Expectation,
        results: &Results,
    ) -> Option<Finding> {
        if self.is_cut_short() {
            return None;
        }
        let Some(output) = results.output.as_ref().filter(|output| output.is_main) else {
            return self.judge_hidden(limit, results);
        };
        let (log, window) = (&self.env().output_log, limit.during.unwrap_or(ALL_TIME));
        let all = || records(log.count(ALL_TIME));
        let mut finding = match limit.expect {
            Expect::LatencyAtMost { one_in, bound } => {
                let (span, count) = self.output_latency(output, window, one_in, bound);
                let metric = if one_in == 2 { "latency_p50_ns" } else { "latency_p99_ns" };
                match self.why_understated(metric, &results.assessment) {
                    Some(reason) if span <= bound => Finding::undecided(reason, records(count)),
                    _ => Finding::new(&format_against(span, bound), span <= bound, records(count)),
                }
            }
            Expect::LatencyAtLeast { one_in, bound } => {
                let (span, count) = self.output_latency(output, window, one_in, bound);
                Finding::new(&format_against(span, bound), span >= bound, records(count))
            }
            Expect::ThroughputAtLeast { operations, per } => {
                let (from, to) = limit.during.unwrap_or(output.period);
                let period = (from, to.min(self.now()));
                let count = log.count(period).min(output.distinct);
                rate_at_least((count, length(period)), (operations, per), all())
            }
            Expect::UnavailableAtMost(most) => match longest(&output.stalls, window) {
                span if span > most => Finding::new(&format_against(span, most), false, all()),
                span => Finding::new(&format_against(span, most), true, records(log.count(window))),
            },
            Expect::RecoveredWithin(most) => return Some(self.output_recovered(output, most)),
            Expect::Progress if output.job.is_none() => self.output_progress(output),
            _ => return None,
        };
        if log.batches.is_empty() && output.is_behind(log) {
            finding = violated(NO_OUTPUT);
        }
        Some(finding)
    }

    /// Judges an outage that client operations do not show, such as consumers that have stopped.
    fn judge_hidden(&self, limit: &Expectation, results: &Results) -> Option<Finding> {
        match limit.expect {
            Expect::UnavailableAtMost(most) => {
                let window = limit.during.unwrap_or(ALL_TIME);
                let span = longest(&self.hidden_outages(results), window);
                let log = &self.env().operation_log;
                let is_decided = span > most || log.successes(window).next().is_some();
                let measured = format!("{}, unseen by callers", format_against(span, most));
                (span > Span::ZERO && is_decided && span > log.unavailable(window, self.now()))
                    .then(|| Finding::new(&measured, span <= most, Evidence::new(1, "outages")))
            }
            Expect::RecoveredWithin(most) if !self.env().bands.is_empty() => {
                let run = &results.assessment;
                if self.role_outages(run).iter().any(|outage| outage.1 == self.now()) {
                    return Some(violated("never: the nodes that do the work stayed down"));
                } else if run.job == Some(JobStatus::Failed) {
                    return Some(violated("never: the job failed"));
                }
                let finding = self.output_recovered(results.output.as_ref()?, most);
                let calls = self.recovered(most, results.stall.as_ref());
                let measured =
                    format!("{} for consumers; {} for callers", finding.measured, calls.measured);
                (!finding.holds? || calls.holds?).then_some(Finding { measured, ..finding })
            }
            Expect::Progress => Some(self.output_progress(results.output.as_ref()?))
                .filter(|one| one.holds == Some(false)),
            _ => None,
        }
    }

    /// A latency percentile of the output in a window, and its number of samples. A record that is
    /// still waiting when the window ends counts once it is older than `bound`.
    fn output_latency(
        &self,
        output: &MeasuredOutput,
        window: Period,
        one_in: u64,
        bound: Span,
    ) -> (Span, u64) {
        let (log, end) = (&self.env().output_log, self.now());
        let mut waiting = output.undelivered.clone();
        if let Some(age) = output.backlog.filter(|_| waiting.is_empty()) {
            // The missing results were never computed, so assume that their rate was as before.
            let worked = length(output.period).0.saturating_sub(age.0).max(age.0 / BACKLOG_STEPS);
            let missing = u128::from(log.count(ALL_TIME)) * u128::from(age.0) / u128::from(worked);
            let up_to =
                |step: u64| u64::try_from(missing * u128::from(step)).unwrap_or(0) / BACKLOG_STEPS;
            let step =
                |step| (age.0 / BACKLOG_STEPS * step, up_to(step).saturating_sub(up_to(step - 1)));
            waiting.extend((1..=BACKLOG_STEPS).map(step));
        }
        let later = log.within((window.1, ALL_TIME.1)).iter();
        waiting.extend(later.map(|batch| (length((batch.created(), end)).0, batch.count.into())));
        waiting.retain_mut(|(age, _)| {
            *age = age.saturating_sub(length((window.1, end)).0);
            *age > bound.0
        });
        let (_, percentile) = log.distribution(window, &waiting);
        let span = percentile(one_in.max(1));
        (Span(span), waiting.iter().fold(log.count(window), |all, one| all.saturating_add(one.1)))
    }

    fn output_progress(&self, output: &MeasuredOutput) -> Finding {
        let evidence = records(self.env().output_log.count(ALL_TIME));
        let open =
            output.stalls.iter().filter(|stall| stall.1 == self.now()).map(|stall| length(*stall));
        let Some(stall) =
            open.max().filter(|stall| output.backlog.is_some() && *stall >= UNANSWERED)
        else {
            return Finding::new("the output is not stalled", true, evidence);
        };
        let measured = format!("the output was stalled for the last {stall}");
        if stall < DEADLINE { Finding::undecided(&measured, evidence) } else { violated(&measured) }
    }

    fn output_recovered(&self, output: &MeasuredOutput, most: Span) -> Finding {
        let (env, log) = (self.env(), &self.env().output_log);
        // A task's exception is a failure without a fault.
        let healed = match (env.bands.is_empty(), log.restarts.last()) {
            (true, None) => return Finding::unexamined("no fault was injected", "faults"),
            (true, Some((detected, _))) => *detected,
            (false, _) => env.last_fault_end,
        };
        if output.job == Some(JobStatus::Failed) {
            return violated("never: the job failed");
        } else if output.has_loss {
            return violated("never: results were lost");
        } else if output.is_behind(log) {
            let state = match output.backlog {
                Some(age) => format!("the output was {age} behind at the end"),
                None => "the job was restarting at the end".to_owned(),
            };
            return match length((healed, env.now)) {
                seen if seen > most => violated(&format!("never: {state}")),
                seen => {
                    Finding::undecided(&format!("{state}, only {seen} after the fault"), records(0))
                }
            };
        }
        let since = log.restarts.last().and_then(|last| last.1).map_or(healed, |at| at.max(healed));
        let Some(at) = output.caught_up(log, since) else {
            return Finding::undecided(&format!("{NO_OUTPUT} after the last fault"), records(0));
        };
        let span = at.since(healed);
        let has_ended = env.bands.iter().any(|band| band.to_ns == Some(healed.0));
        let verb = if has_ended { "ended" } else { "began" };
        let measured = format!("{} after the last fault {verb}", format_against(span, most));
        Finding::new(&measured, span <= most, records(log.count((healed, ALL_TIME.1))))
    }
}
