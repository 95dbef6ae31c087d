//! Finds outages that affect only some clients, kinds of operation or keys.
//!
//! Among many keys on a lossy network, some have a streak of failures by chance. A streak therefore
//! counts only if independent failures at the observed rate are unlikely to produce it.

use std::collections::BTreeMap;

use super::engine::Engine;
use super::operation_log::{ALL_TIME, OperationLog, Row, Status};
use super::progress::{FAILURES, UNANSWERED};
use crate::protocol::NodeId;
use crate::time::{SimTime, Span};

/// A streak that is less likely than this is reported.
const SUSPICIOUS: f64 = 1e-3;
/// A streak that is less likely than this can violate `progress`.
const CONCLUSIVE: f64 = 1e-6;
/// The lowest failure rate that `progress` assumes, because failures come in bursts.
const MIN_FAILURE_RATE: f64 = 0.25;
/// Only the groups of this many of the latest failures are examined, which bounds the cost.
const LATEST_FAILURES: usize = 64;

/// The operations that share a client, a kind or a key, or two of these.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Group {
    pub(super) client: Option<NodeId>,
    pub(super) kind: Option<u16>,
    pub(super) key: Option<u64>,
}

impl Group {
    /// The groups of an operation, the largest first.
    fn all_of(row: &Row) -> [Group; 6] {
        let (client, kind, key) = (Some(row.client), Some(row.kind), Some(row.key));
        let any = Group::default();
        [
            Group { client, ..any },
            Group { kind, ..any },
            Group { key, ..any },
            Group { kind, key, ..any },
            Group { client, key, ..any },
            Group { client, kind, ..any },
        ]
    }

    fn contains(&self, row: &Row) -> bool {
        self.key.is_none_or(|key| key == row.key)
            && self.client.is_none_or(|client| client == row.client)
            && self.kind.is_none_or(|kind| kind == row.kind)
    }
}

/// Counts how many of some operations went wrong.
#[derive(Clone, Copy, Default)]
struct Rate {
    bad: u64,
    all: u64,
}

impl Rate {
    fn add(&mut self, is_bad: bool) {
        self.bad += u64::from(is_bad);
        self.all += 1;
    }

    /// Estimates the probability that an operation goes wrong. It is never 0.
    fn estimate(self) -> f64 {
        (self.bad + 1) as f64 / (self.all + 1).max(4) as f64
    }
}

/// The probability of `count` independent failures in a row.
fn streak_probability(rate: f64, count: u64) -> f64 {
    (0..count.min(10_000)).fold(1.0, |probability, _| probability * rate)
}

/// Operations that kept failing until the end of the run, while others succeeded.
pub(super) struct PartialOutage {
    pub(super) group: Group,
    /// How many keys besides the group's own provide the evidence.
    pub(super) other_keys: u64,
    pub(super) failures: u64,
    /// The first and the last failed call since the last fault.
    pub(super) period: (SimTime, SimTime),
    pub(super) last_success: Option<SimTime>,
    /// Whether chance is ruled out.
    pub(super) is_conclusive: bool,
}

/// A group that was still unavailable some time after the last fault.
pub(super) struct LateRecovery {
    pub(super) group: Group,
    /// The latest time at which an operation showed that.
    pub(super) until: SimTime,
    /// Whether it was being tried without success until the end of the run.
    pub(super) is_ongoing: bool,
}

/// Whether a client, kind or key has not succeeded since `healed`, although one of its operations has
/// failed or gone unanswered since then.
pub(super) fn awaits_recovery(log: &OperationLog, healed: SimTime, now: SimTime) -> bool {
    let failed = log.called_since(healed).iter().rev().filter(|row| row.has_failed());
    let unanswered = log.open().take_while(|row| row.called.max(healed).after(UNANSWERED) <= now);
    let lost = failed.chain(unanswered).take(LATEST_FAILURES);
    lost.flat_map(|row| Group::all_of(row).into_iter().take(3)).any(|group| {
        let members = || log.rows.iter().rev().filter(|row| group.contains(row));
        match members().find(|row| row.status == Status::Ok) {
            Some(success) => success.ended < healed,
            // A kind may be unsupported, and a rare key may never be tried again.
            None => group.kind.is_none() && members().nth(1).is_some(),
        }
    })
}

impl<'a> dyn Engine<'a> + '_ {
    /// Names a group, as in `` `put` operations on key 3``.
    pub(super) fn describe_group(&self, group: Group) -> String {
        let env = self.env();
        let kind = group.kind.and_then(|kind| env.metadata.operations.get(usize::from(kind)));
        let parts = [
            kind.map(|kind| format!("`{kind}` ")),
            Some("operations".to_owned()),
            group.client.map(|client| format!(" of {}", env.name(client))),
            group.key.map(|key| format!(" on key {key}")),
        ];
        parts.into_iter().flatten().collect()
    }

    /// Whether an operation's client is running at the end. Other clients are no longer trying.
    pub(super) fn has_running_client(&self, row: &Row) -> bool {
        let client = self.node(row.client);
        client.is_up() && client.paused().is_none()
    }

    /// Whether a group that failed during `period` was in use until the workload ended.
    fn is_still_tried(&self, (from, to): (SimTime, SimTime)) -> bool {
        let last_call = self.env().operation_log.rows.last().map_or(to, |row| row.called);
        last_call.0.saturating_sub(to.0) <= to.0.saturating_sub(from.0)
    }

    /// The outages that last until the end of the run, those of larger groups first.
    pub(super) fn partial_outages(&self, deadline: Span) -> Vec<PartialOutage> {
        let log = &self.env().operation_log;
        let calm = log.called_since(self.env().last_fault_end);
        let failed = calm.iter().rev().filter(|it| it.has_failed() && self.has_running_client(it));
        let latest: Vec<[Group; 6]> = failed.take(LATEST_FAILURES).map(Group::all_of).collect();
        if latest.len() < FAILURES || log.counts().ok == 0 {
            return Vec::new();
        }
        let mut groups = Vec::new();
        for group in (0..6).flat_map(|index| latest.iter().map(move |all| all[index])) {
            if !groups.contains(&group) {
                groups.push(group);
            }
        }
        // Groups of rare keys are left to `failing_keys`, which needs one pass for all of them.
        groups.retain(|group| latest.iter().filter(|all| all.contains(group)).count() > 1);
        let outages = groups.into_iter().filter_map(|group| self.failing_group(group, calm));
        outages.chain(self.failing_keys(calm, deadline)).collect()
    }

    /// Tests the failures of a group since its last success.
    fn failing_group(&self, group: Group, calm: &[Row]) -> Option<PartialOutage> {
        let env = self.env();
        let is_member = |row: &&Row| group.contains(row) && self.has_running_client(row);
        let recent = calm.iter().rev().filter(is_member).take_while(|it| it.status != Status::Ok);
        recent.filter(|row| row.has_failed()).nth(FAILURES - 1)?;
        let members = || env.operation_log.rows.iter().filter(|row| group.contains(row));
        let success = members().filter(|row| row.status == Status::Ok).map(|row| row.ended).max();
        let start = success.unwrap_or(SimTime::ZERO).max(env.last_fault_end);
        let streak = env.operation_log.called_since(start).iter().filter(is_member);
        let failed: Vec<&Row> = streak.filter(|row| row.has_failed()).collect();
        let (first, last) = (failed.first()?, failed.last()?);
        let is_pending = members().next_back().is_some_and(|row| row.status == Status::Open);
        if last.called.since(first.called) < UNANSWERED
            || !(is_pending || self.is_still_tried((first.called, last.ended)))
        {
            return None;
        }
        // Compare with the other operations during the streak, and with the group's own before it.
        let (mut others, mut own) = (Rate::default(), Rate::default());
        for row in env.operation_log.rows.iter().filter(|row| row.status != Status::Open) {
            match (group.contains(row), row.called < first.called) {
                (false, false) if self.has_running_client(row) => others.add(row.has_failed()),
                (true, true) if success.is_some() && self.is_calm(row) => own.add(row.has_failed()),
                _ => {}
            }
        }
        let failures = failed.len() as u64;
        let rates = [others, own, self.sibling_rate(group, first.called)].map(Rate::estimate);
        let rate = rates.into_iter().fold(MIN_FAILURE_RATE, f64::max);
        // Any of this many groups of the same size could have had the streak.
        let peers = (others.all + failures) as f64 / failures as f64;
        let probability = streak_probability(rate, failures) * peers;
        (others.bad < others.all && probability < SUSPICIOUS).then_some(PartialOutage {
            group,
            other_keys: 0,
            failures,
            period: (first.called, last.called),
            last_success: success,
            is_conclusive: probability < CONCLUSIVE,
        })
    }

    /// The failure rate since `from` of a group's kind of operation outside the group. Some kinds
    /// often fail by design, such as transactions under contention.
    fn sibling_rate(&self, group: Group, from: SimTime) -> Rate {
        let mut rate = Rate::default();
        for row in self.env().operation_log.called_since(from) {
            if group.kind == Some(row.kind) && !group.contains(row) && row.status != Status::Open {
                rate.add(row.has_failed());
            }
        }
        rate
    }

    /// Whether an operation ran before the first fault or after the last.
    fn is_calm(&self, row: &Row) -> bool {
        let env = self.env();
        let is_early = env.bands.first().is_some_and(|first| row.ended.0 < first.from_ns);
        row.called >= env.last_fault_end || (is_early && row.status != Status::Open)
    }

    /// Tests keys that are too rare for a streak each. If a shard is down, no key that has failed
    /// succeeds again, and many fail again much later.
    fn failing_keys(&self, calm: &[Row], deadline: Span) -> Option<PartialOutage> {
        // For each key, its failures and their period, or `None` if its latest operation succeeded.
        let mut keys: BTreeMap<u64, Option<(u64, SimTime, SimTime)>> = BTreeMap::new();
        let mut rate = Rate::default();
        let ended = calm.iter().rev().filter(|row| row.status != Status::Open);
        for row in ended.filter(|row| self.has_running_client(row)) {
            let streak = row.has_failed().then_some((0, row.called, row.called));
            match (keys.entry(row.key).or_insert(streak), row.has_failed()) {
                (Some((failures, first, _)), true) => {
                    (*failures, *first) = (*failures + 1, row.called);
                }
                (None, false) => {}
                _ => break,
            }
            rate.add(row.has_failed());
        }
        keys.retain(|_, streak| streak.is_some_and(|(_, from, to)| to.since(from) >= deadline));
        let streaks = keys.iter().filter_map(|(key, streak)| Some((*key, (*streak)?)));
        let (key, (_, from, to)) = streaks.max_by_key(|(_, (.., to))| *to)?;
        let count = keys.len() as u64;
        let probability = streak_probability(rate.estimate().max(MIN_FAILURE_RATE), count);
        let successes = self.env().operation_log.successes(ALL_TIME);
        (probability < SUSPICIOUS && self.is_still_tried((from, to))).then(|| PartialOutage {
            group: Group { key: Some(key), ..Group::default() },
            other_keys: count - 1,
            failures: keys.values().flatten().map(|(failures, ..)| failures).sum(),
            period: (from, to),
            last_success: successes
                .filter(|it| keys.contains_key(&it.key))
                .map(|it| it.ended)
                .max(),
            is_conclusive: probability < CONCLUSIVE,
        })
    }

    /// The group that recovered last. A group is unavailable from the last fault to its first
    /// success, for as long as its operations fail or wait longer than `slow`. Calls until
    /// `general` belong to the recovery of the whole service, and single out no group.
    pub(super) fn latest_recovery(&self, slow: Span, general: SimTime) -> Option<LateRecovery> {
        let env = self.env();
        let (log, healed) = (&env.operation_log, env.last_fault_end);
        let end = |row: &Row| if row.status == Status::Open { env.now } else { row.ended };
        // A short wait after a longer idle time does not show that the group was unavailable so long.
        let is_slow = |row: &Row| {
            let start = row.called.max(healed);
            end(row) > start.after(slow.max(start.since(healed).min(UNANSWERED)))
        };
        let is_bad = |row: &Row| row.has_failed() || is_slow(row);
        let rows = || log.rows.iter().filter(|row| self.has_running_client(row));
        // An operation that a fault interrupted shows nothing about its key, but blocks its client.
        let groups_of = |row: &Row| {
            let count = if row.called >= healed { 6 } else { usize::from(is_slow(row)) };
            Group::all_of(row).into_iter().take(count)
        };
        let mut groups: BTreeMap<Group, Recovering> = BTreeMap::new();
        for group in rows().filter(|row| is_bad(row)).flat_map(groups_of) {
            groups.entry(group).or_default();
        }
        let mut usual = Rate::default();
        for row in rows().filter(|row| self.is_calm(row) || is_slow(row)) {
            let mut is_in_streak = false;
            for (index, group) in Group::all_of(row).into_iter().enumerate() {
                let Some(state) = groups.get_mut(&group) else { continue };
                if is_bad(row) && index < groups_of(row).len() && !state.is_served(row.called) {
                    is_in_streak |= state.streak > 0;
                    state.streak += 1;
                    state.is_apart |= row.called > general || row.status == Status::Open;
                    state.has_unserved |= row.status != Status::Ok;
                    state.is_blocked |= row.called < healed;
                    state.until = state.until.max(if is_slow(row) { end(row) } else { row.called });
                } else if self.is_calm(row) {
                    state.usual.add(is_bad(row));
                }
                if row.status == Status::Ok && row.called >= healed && !state.is_served(row.ended) {
                    state.success = Some(row.ended);
                }
            }
            if !is_in_streak {
                usual.add(is_bad(row));
            }
        }
        let is_unlikely = |state: &Recovering| {
            let rate = usual.estimate().max(state.usual.bad as f64 / state.usual.all.max(1) as f64);
            let probability = streak_probability(rate, state.streak) * groups.len() as f64;
            state.is_apart && state.streak > 1 && probability < SUSPICIOUS
        };
        let late = groups.iter().filter(|(_, state)| state.is_blocked || is_unlikely(state));
        let (group, state) =
            late.max_by_key(|(_, state)| (state.unavailable_until(), state.streak))?;
        let is_ongoing = state.success.is_none()
            && state.has_unserved
            && self.is_still_tried((healed, state.until));
        Some(LateRecovery { group: *group, until: state.unavailable_until(), is_ongoing })
    }
}

/// A group's operations from the last fault to its first success.
#[derive(Default)]
struct Recovering {
    success: Option<SimTime>,
    /// The number of those that failed or were slow, and the time until which they did.
    streak: u64,
    until: SimTime,
    /// Whether one of them was already pending when the fault ended.
    is_blocked: bool,
    /// Whether one of them failed or is still pending.
    has_unserved: bool,
    /// Whether one of them is pending, or was called after the service as a whole had recovered.
    is_apart: bool,
    /// The group's operations at other times without a fault.
    usual: Rate,
}

impl Recovering {
    fn is_served(&self, at: SimTime) -> bool {
        self.success.is_some_and(|success| success <= at)
    }

    fn unavailable_until(&self) -> SimTime {
        self.success.map_or(self.until, |success| success.min(self.until))
    }
}
