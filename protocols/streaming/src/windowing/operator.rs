//! The window operator: assigns records to windows, and fires the windows as the watermark or the
//! clock advances.

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::Bound;

use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::panes::Pane;
use super::{Early, EventTime, Fired, Fold, OnTime, Profile, Timing, Trigger, Window, Windows};
use crate::compat::debug_as;

/// Settings of a window operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rules {
    /// Window type and size.
    pub windows: Windows,
    /// Time domain of the windows. Default `event`.
    #[serde(default)]
    pub time: Time,
    /// Conditions under which a window fires and emits a result.
    #[serde(default)]
    pub trigger: Trigger,
    /// Allowed lateness: a window accepts records until the watermark is this far past its end.
    /// Default 0s.
    #[serde(default)]
    pub lateness: Span,
    /// Product whose handling of late records is emulated. Default `flink-2.3`.
    #[serde(default)]
    pub profile: Profile,
    /// Input records per micro-batch of this operator, for `spark-4.0` only. Default: the job's own
    /// batches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1))]
    pub batch: Option<u32>,
    /// Merge session windows that are adjacent but do not overlap. Flink merges them; Beam does
    /// not. Default `true`.
    #[serde(default = "yes")]
    pub touching_sessions_join: bool,
}

/// The time domain in which records are assigned to windows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Time {
    /// Event time: windows use record timestamps, and the watermark closes them.
    #[default]
    Event,
    /// Processing time: windows use the operator's clock, so no record is late (Flink 2.3,
    /// `TumblingProcessingTimeWindows`). A record's window can differ between runs and after
    /// recovery.
    Processing,
}

fn yes() -> bool {
    true
}

impl Rules {
    /// Returns the default settings for the given window type.
    #[must_use]
    pub fn of(windows: Windows) -> Rules {
        let (trigger, lateness) = (Trigger::default(), Span::ZERO);
        let (time, profile, batch) = (Time::Event, Profile::Flink, None);
        Rules { windows, time, trigger, lateness, profile, batch, touching_sessions_join: true }
    }

    /// Whether the windows use processing time instead of event time.
    #[must_use]
    pub fn uses_processing_time(&self) -> bool {
        self.time == Time::Processing
    }
}

/// The state of a window operator: one accumulator per window and key, and the pending timers.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct WindowOperator<K, F: Fold> {
    panes: SortedMap<Window, SortedMap<K, Pane<F::State>>>,
    /// The open session windows of each key. Empty for other window types.
    sessions: SortedMap<K, SortedSet<Window>>,
    /// Processing-time timers. They trigger early firings, or close processing-time windows.
    due: SortedSet<(LocalTime, Window, K)>,
    watermark: EventTime,
    /// The number of times that a window rejected a record as late.
    missed: u64,
}

debug_as!("Windowing" for WindowOperator<K, F> {
    panes, sessions, due, watermark, missed
} where K: Debug, F: Fold + Debug);

impl<K, F: Fold> Default for WindowOperator<K, F> {
    fn default() -> WindowOperator<K, F> {
        WindowOperator {
            panes: SortedMap::new(),
            sessions: SortedMap::new(),
            due: SortedSet::new(),
            watermark: EventTime::MIN,
            missed: 0,
        }
    }
}

impl<K: Clone + Debug + Ord + Hash, F: Fold> WindowOperator<K, F> {
    /// Adds a record with event time `time` that arrives at `now`, and appends any results that it
    /// triggers to `fired`. Processing-time windows ignore `time`.
    ///
    /// Returns `false` if the record was too late for all of its windows.
    pub fn process(
        &mut self,
        rules: &Rules,
        (key, value): (&K, &F::Value),
        time: EventTime,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) -> bool {
        let mut is_accepted = false;
        let time =
            if rules.uses_processing_time() { EventTime::from_local_time(now) } else { time };
        for window in rules.windows.of(time) {
            let window = if rules.windows.are_sessions() {
                self.merge_sessions(key, window, rules.touching_sessions_join)
            } else {
                window
            };
            if window.end.plus(rules.allowed_lateness()) <= self.watermark {
                self.missed += 1;
                continue;
            }
            is_accepted = true;
            if rules.windows.are_sessions() {
                self.sessions.entry(key.clone()).or_default().insert(window);
            }
            let pane = self.panes.entry(window).or_default().entry(key.clone()).or_default();
            F::add(&mut pane.state, value);
            pane.new += 1;
            self.evaluate_trigger(rules, key, window, now, fired);
        }
        is_accepted
    }

    /// Merges the key's sessions that `window` intersects, and returns the resulting session
    /// window.
    fn merge_sessions(&mut self, key: &K, window: Window, touching: bool) -> Window {
        let known = self.sessions.get(key).into_iter().flatten();
        let overlapping: Vec<Window> =
            known.filter(|known| known.intersects(window, touching)).copied().collect();
        let merged =
            overlapping.iter().fold(window, |merged, overlapping| merged.cover(*overlapping));
        if overlapping.is_empty() || overlapping == [merged] {
            return merged;
        }
        let mut whole = Pane::<F::State>::default();
        for part in overlapping {
            let Some(pane) = self.remove(part, key) else { continue };
            F::merge(&mut whole.state, pane.state);
            whole.new += pane.new;
            whole.due = whole.due.into_iter().chain(pane.due).min();
        }
        self.due.extend(whole.due.map(|due| (due, merged, key.clone())));
        self.panes.entry(merged).or_default().insert(key.clone(), whole);
        merged
    }

    fn remove(&mut self, window: Window, key: &K) -> Option<Pane<F::State>> {
        let keys = self.panes.get_mut(&window)?;
        let pane = keys.remove(key)?;
        if keys.is_empty() {
            self.panes.remove(&window);
        }
        if let Some(due) = pane.due {
            self.due.remove(&(due, window, key.clone()));
        }
        if let Some(known) = self.sessions.get_mut(key) {
            known.remove(&window);
            if known.is_empty() {
                self.sessions.remove(key);
            }
        }
        Some(pane)
    }

    /// Evaluates a window's trigger after a record was added: fires the window, sets a timer, or
    /// does nothing.
    fn evaluate_trigger(
        &mut self,
        rules: &Rules,
        key: &K,
        window: Window,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        let pane = self.panes.get_mut(&window).and_then(|keys| keys.get_mut(key));
        let pane = pane.expect("the caller has added a record to this pane");
        if let Windows::Count(records) = rules.windows {
            if pane.new >= records {
                fired.push(pane.fire(key.clone(), window, Timing::OnTime, true));
            }
            return;
        }
        if rules.uses_processing_time() {
            let due = window.end.to_local_time();
            // If a session was extended, replace its timer with one for the new end.
            if let Some(known) = pane.due.replace(due).filter(|known| *known != due) {
                self.due.remove(&(known, window, key.clone()));
            }
            self.due.insert((due, window, key.clone()));
            return;
        }
        let discarding = rules.trigger.discarding;
        if window.end <= self.watermark {
            if rules.trigger.late {
                fired.push(pane.fire(key.clone(), window, Timing::Late, discarding));
            }
            return;
        }
        let due = match rules.trigger.early {
            None => return,
            Some(Early::Records(records)) => {
                if pane.new >= records {
                    fired.push(pane.fire(key.clone(), window, Timing::Early, discarding));
                }
                return;
            }
            Some(Early::After(span)) => now + span,
            Some(Early::Every(span)) => LocalTime((now.0 / span.0 + 1) * span.0),
        };
        if pane.due.is_none() {
            pane.due = Some(due);
            self.due.insert((due, window, key.clone()));
        }
    }

    /// Advances the watermark. Fires the windows that end at or before it, and frees those whose
    /// allowed lateness has expired.
    pub fn advance_watermark(
        &mut self,
        rules: &Rules,
        watermark: EventTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        let watermark = rules.closed_by(watermark);
        if watermark <= self.watermark {
            return;
        }
        let last = |end| Window { end, start: EventTime::MAX };
        let ending = (Bound::Excluded(last(self.watermark)), Bound::Included(last(watermark)));
        self.watermark = watermark;
        let counts = matches!(rules.windows, Windows::Count(_));
        for (window, keys) in self.panes.range_mut(ending).filter(|_| !counts) {
            for (key, pane) in keys {
                let fires = match rules.trigger.on_time {
                    OnTime::New => pane.new > 0,
                    OnTime::Always => true,
                    OnTime::Never => false,
                };
                if let Some(due) = pane.due.take() {
                    self.due.remove(&(due, *window, key.clone()));
                }
                if fires {
                    let discarding = rules.trigger.discarding;
                    fired.push(pane.fire(key.clone(), *window, Timing::OnTime, discarding));
                }
            }
        }
        while let Some(first) = self.panes.first_entry() {
            if first.key().end.plus(rules.allowed_lateness()) > watermark {
                break;
            }
            let (window, keys) = first.remove_entry();
            for key in keys.keys().filter(|_| rules.windows.are_sessions()) {
                if let Some(known) = self.sessions.get_mut(key) {
                    known.remove(&window);
                    if known.is_empty() {
                        self.sessions.remove(key);
                    }
                }
            }
        }
    }

    /// Returns the processing time at which [`WindowOperator::fire_due_timers`] must next be
    /// called.
    #[must_use]
    pub fn next_timer(&self) -> Option<LocalTime> {
        self.due.first().map(|(due, ..)| *due)
    }

    /// Emits the early results that are due at `now`, and closes the processing-time windows that
    /// have ended.
    pub fn fire_due_timers(
        &mut self,
        rules: &Rules,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        while self.next_timer().is_some_and(|due| due <= now) {
            let (_, window, key) = self.due.pop_first().expect("a timer is due");
            if rules.uses_processing_time() {
                let mut pane = self.remove(window, &key).expect("every timer has a pane");
                fired.push(pane.fire(key, window, Timing::OnTime, true));
                continue;
            }
            let pane = self.panes.get_mut(&window).and_then(|keys| keys.get_mut(&key));
            let pane = pane.expect("every timer has a pane");
            fired.push(pane.fire(key, window, Timing::Early, rules.trigger.discarding));
        }
    }

    /// Returns the number of times that a window rejected a record as late. With sliding windows,
    /// one record can count several times, and other windows may have accepted it.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.missed
    }

    /// Returns the operator's current watermark.
    #[must_use]
    pub fn watermark(&self) -> EventTime {
        self.watermark
    }

    /// Merges in the state of another operator instance, whose keys must be disjoint from this
    /// one's. The result has the lower of the two watermarks.
    pub fn absorb(&mut self, other: WindowOperator<K, F>) {
        for (window, keys) in other.panes {
            self.panes.entry(window).or_default().extend(keys);
        }
        self.sessions.extend(other.sessions);
        self.due.extend(other.due);
        self.missed += other.missed;
        self.watermark = self.watermark.min(other.watermark);
    }

    /// Discards the state of every key for which `is_kept` returns `false`.
    pub fn retain(&mut self, is_kept: impl Fn(&K) -> bool) {
        self.panes.values_mut().for_each(|keys| keys.retain(|key, _| is_kept(key)));
        self.panes.retain(|_, keys| !keys.is_empty());
        self.sessions.retain(|key, _| is_kept(key));
        self.due.retain(|(_, _, key)| is_kept(key));
    }

    /// Iterates over the accumulators with their windows and keys, for fingerprinting the state.
    pub fn entries(&self) -> impl Iterator<Item = impl Hash> {
        let of = |(window, keys)| std::iter::repeat(window).zip(keys);
        self.panes.iter().flat_map(of)
    }

    /// Iterates over the pending timers, for fingerprinting the state.
    pub fn timers(&self) -> impl Iterator<Item = impl Hash> {
        self.due.iter()
    }

    /// Discards all timers. This exists to simulate a checkpoint that omits them.
    pub fn forget_timers(&mut self) {
        self.due.clear();
    }

    /// Overwrites the watermark without firing or freeing any window.
    pub fn set_watermark(&mut self, watermark: EventTime) {
        self.watermark = watermark;
    }

    /// Returns the number of open accumulators, one per key and window.
    #[must_use]
    pub fn len(&self) -> usize {
        self.panes.values().map(SortedMap::len).sum()
    }

    /// Whether no window is open.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.panes.is_empty()
    }
}
