//! The operator: records and watermarks in, results out.

use std::fmt::Debug;
use std::hash::Hash;
use std::ops::Bound;

use rehearsal_sim::sorted::{SortedMap, SortedSet};
use rehearsal_sim::time::{LocalTime, Span};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::panes::Pane;
use super::{Early, EventTime, Fired, Fold, OnTime, Profile, Timing, Trigger, Window, Windows};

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
    /// These windows; everything else as it is by default.
    #[must_use]
    pub fn of(windows: Windows) -> Rules {
        let (trigger, lateness) = (Trigger::default(), Span::ZERO);
        let (time, profile, batch) = (Time::Event, Profile::Flink, None);
        Rules { windows, time, trigger, lateness, profile, batch, touching_sessions_join: true }
    }

    /// Whether a clock closes the windows.
    #[must_use]
    pub fn has_clock(&self) -> bool {
        self.time == Time::Processing
    }
}

/// The state of a windowed operator: what its windows hold, by window and key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Windowing<K, F: Fold> {
    panes: SortedMap<Window, SortedMap<K, Pane<F::State>>>,
    /// The windows of each key, where they can grow together.
    sessions: SortedMap<K, SortedSet<Window>>,
    /// When early results are due, by the worker's clock; or all of them, where it closes windows.
    due: SortedSet<(LocalTime, Window, K)>,
    watermark: EventTime,
    /// How often a record was too late for one of its windows.
    missed: u64,
}

impl<K, F: Fold> Default for Windowing<K, F> {
    fn default() -> Windowing<K, F> {
        Windowing {
            panes: SortedMap::new(),
            sessions: SortedMap::new(),
            due: SortedSet::new(),
            watermark: EventTime::MIN,
            missed: 0,
        }
    }
}

impl<K: Clone + Debug + Ord + Hash, F: Fold> Windowing<K, F> {
    /// Takes a record that happened at `time` and is heard at `now`. Gives back whether a window took it:
    /// where none did, it was late. By processing time nobody asks when it happened.
    pub fn take(
        &mut self,
        rules: &Rules,
        (key, value): (&K, &F::Value),
        time: EventTime,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) -> bool {
        let mut is_taken = false;
        let time = if rules.has_clock() { EventTime::by_clock(now) } else { time };
        for window in rules.windows.of(time) {
            let window = match rules.windows.are_sessions() {
                true => self.joined(key, window, rules.touching_sessions_join),
                false => window,
            };
            if window.end.plus(rules.keeps()) <= self.watermark {
                self.missed += 1;
                continue;
            }
            is_taken = true;
            if rules.windows.are_sessions() {
                self.sessions.entry(key.clone()).or_default().insert(window);
            }
            let pane = self.panes.entry(window).or_default().entry(key.clone()).or_default();
            F::add(&mut pane.state, value);
            pane.new += 1;
            self.tell(rules, key, window, now, fired);
        }
        is_taken
    }

    /// The session that `window` becomes part of; those that it connects are one from now on.
    fn joined(&mut self, key: &K, window: Window, touching: bool) -> Window {
        let known = self.sessions.get(key).into_iter().flatten();
        let met: Vec<Window> =
            known.filter(|known| known.meets(window, touching)).copied().collect();
        let joined = met.iter().fold(window, |joined, met| joined.joined(*met));
        if met.is_empty() || met == [joined] {
            return joined;
        }
        let mut whole = Pane::<F::State>::default();
        for part in met {
            let Some(pane) = self.remove(part, key) else { continue };
            F::merge(&mut whole.state, pane.state);
            whole.new += pane.new;
            whole.due = whole.due.into_iter().chain(pane.due).min();
        }
        self.due.extend(whole.due.map(|due| (due, joined, key.clone())));
        self.panes.entry(joined).or_default().insert(key.clone(), whole);
        joined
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

    /// Tells a result if the record that just came asks for one, or sets the time for it.
    fn tell(
        &mut self,
        rules: &Rules,
        key: &K,
        window: Window,
        now: LocalTime,
        fired: &mut Vec<Fired<K, F::State>>,
    ) {
        let pane = self.panes.get_mut(&window).and_then(|keys| keys.get_mut(key));
        let pane = pane.expect("a record was put into it");
        if let Windows::Count(records) = rules.windows {
            if pane.new >= records {
                fired.push(pane.fire(key.clone(), window, Timing::OnTime, true));
            }
            return;
        }
        if rules.has_clock() {
            let due = window.end.on_clock();
            // A session that has grown is over later.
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

    /// Hears that no record from before `watermark` is expected any more: windows that end by then tell
    /// their results, and those that take no late record any more are forgotten.
    pub fn pass(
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
                let is_told = match rules.trigger.on_time {
                    OnTime::New => pane.new > 0,
                    OnTime::Always => true,
                    OnTime::Never => false,
                };
                if let Some(due) = pane.due.take() {
                    self.due.remove(&(due, *window, key.clone()));
                }
                if is_told {
                    let discarding = rules.trigger.discarding;
                    fired.push(pane.fire(key.clone(), *window, Timing::OnTime, discarding));
                }
            }
        }
        while let Some(first) = self.panes.first_entry() {
            if first.key().end.plus(rules.keeps()) > watermark {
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

    /// When [`Windowing::ring`] has to be called, by the worker's clock.
    #[must_use]
    pub fn next_ring(&self) -> Option<LocalTime> {
        self.due.first().map(|(due, ..)| *due)
    }

    /// Tells the early results that are due, and closes windows whose time is over by the clock.
    pub fn ring(&mut self, rules: &Rules, now: LocalTime, fired: &mut Vec<Fired<K, F::State>>) {
        while self.next_ring().is_some_and(|due| due <= now) {
            let (_, window, key) = self.due.pop_first().expect("there is one");
            if rules.has_clock() {
                let mut pane = self.remove(window, &key).expect("what is due is there");
                fired.push(pane.fire(key, window, Timing::OnTime, true));
                continue;
            }
            let pane = self.panes.get_mut(&window).and_then(|keys| keys.get_mut(&key));
            let pane = pane.expect("what is due is there");
            fired.push(pane.fire(key, window, Timing::Early, rules.trigger.discarding));
        }
    }

    /// How often a record was too late for one of its windows; of sliding ones others may have taken it.
    #[must_use]
    pub fn missed(&self) -> u64 {
        self.missed
    }

    /// How far the stream is complete.
    #[must_use]
    pub fn watermark(&self) -> EventTime {
        self.watermark
    }

    /// Takes what another operator had: other keys. The stream is complete as far as it was for both.
    pub fn absorb(&mut self, other: Windowing<K, F>) {
        for (window, keys) in other.panes {
            self.panes.entry(window).or_default().extend(keys);
        }
        self.sessions.extend(other.sessions);
        self.due.extend(other.due);
        self.missed += other.missed;
        self.watermark = self.watermark.min(other.watermark);
    }

    /// Forgets all other keys.
    pub fn retain(&mut self, is_kept: impl Fn(&K) -> bool) {
        self.panes.values_mut().for_each(|keys| keys.retain(|key, _| is_kept(key)));
        self.panes.retain(|_, keys| !keys.is_empty());
        self.sessions.retain(|key, _| is_kept(key));
        self.due.retain(|(_, _, key)| is_kept(key));
    }

    /// Everything that is held, piece by piece: a window, a key, and what has come of its records.
    pub fn entries(&self) -> impl Iterator<Item = impl Hash> {
        let of = |(window, keys)| std::iter::repeat(window).zip(keys);
        self.panes.iter().flat_map(of)
    }

    /// The timers that are set.
    pub fn timers(&self) -> impl Iterator<Item = impl Hash> {
        self.due.iter()
    }

    /// Forgets the timers, which is a mistake.
    pub fn forget_timers(&mut self) {
        self.due.clear();
    }

    /// Believes in another watermark than it has.
    pub fn believe(&mut self, watermark: EventTime) {
        self.watermark = watermark;
    }

    /// How many results are still to come or to be corrected: pairs of a key and a window.
    #[must_use]
    pub fn len(&self) -> usize {
        self.panes.values().map(SortedMap::len).sum()
    }

    /// Whether nothing is held.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.panes.is_empty()
    }
}
