//! What operators do with records: the same code for tasks and for the oracle that judges them.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use rehearsal_sim::time::{LocalTime, Span};

use super::graph::{Action, spread};
use super::keyed::{Silences, Table};
use super::record::{Record, print_of};
use super::source::Reading;
use crate::windowing::{EventTime, Fired, Fold, Paced, Window, Windowing};

/// Sums of values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Total {}
impl Fold for Total {
    type Value = i64;
    type State = i64;
    fn add(state: &mut i64, value: &i64) {
        *state = state.wrapping_add(*value);
    }
    fn merge(state: &mut i64, other: i64) {
        *state = state.wrapping_add(other);
    }
}

/// The values of two streams.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Pairs {}
impl Fold for Pairs {
    type Value = (usize, i64);
    type State = [Vec<i64>; 2];
    fn add(state: &mut [Vec<i64>; 2], (port, value): &(usize, i64)) {
        state[*port].push(*value);
    }
    fn merge(state: &mut [Vec<i64>; 2], other: [Vec<i64>; 2]) {
        state.iter_mut().zip(other).for_each(|(all, more)| all.extend(more));
    }
}

/// What an operator remembers from one record to the next; what checkpoints save.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum State {
    /// Nothing.
    Nothing,
    /// How far the parts of a log were read.
    Read(Vec<Reading>),
    /// Sums by key, and those that this batch has changed.
    Sums(BTreeMap<u64, i64>, BTreeSet<u64>),
    /// Sums by key and window, and the worth of all records that were too late for them.
    Windows(Paced<u64, Total>, i64),
    /// What two streams have in each window.
    Join(Windowing<u64, Pairs>),
    /// What keys are worth, and records that wait for that.
    Table(Table),
    /// Sums by key, with a timer each.
    Silences(Silences),
}

/// What came of some records.
#[derive(Debug, Default)]
pub struct Out {
    /// Results.
    pub results: Vec<Record>,
    /// What was too late.
    pub late: Vec<Record>,
}

type Sums = Fired<u64, i64>;

impl Out {
    fn tell(&mut self, fired: &mut Vec<Sums>) {
        let result = |Fired { key, window, state, .. }: Sums| Record {
            key,
            value: state,
            time: last_of(window),
        };
        self.results.extend(fired.drain(..).map(result));
    }

    fn tell_pairs(&mut self, fired: Vec<Fired<u64, [Vec<i64>; 2]>>) {
        for Fired { key, window, state: [left, right], .. } in fired {
            for value in &left {
                let of = |other: &i64| value.wrapping_mul(*other);
                let time = last_of(window);
                self.results.extend(right.iter().map(|other| Record {
                    key,
                    value: of(other),
                    time,
                }));
            }
        }
    }
}

/// The last moment of a window, at which its results happen, so that the next windows count them in the
/// same stretch (Flink, `TimeWindow.maxTimestamp`).
fn last_of(window: Window) -> EventTime {
    window.end.minus(Span::millis(1))
}

impl State {
    /// Of an operator that has seen nothing.
    #[doc(hidden)]
    pub fn new(action: &Action) -> State {
        match action {
            Action::Source(_) => State::Read(Vec::new()),
            Action::Sum => State::Sums(BTreeMap::new(), BTreeSet::new()),
            Action::Window(_) => State::Windows(Paced::default(), 0),
            Action::Join(_) => State::Join(Windowing::default()),
            Action::JoinTable => State::Table(Table::default()),
            Action::Silence(_) => State::Silences(Silences::default()),
            Action::Split(_)
            | Action::Filter(_)
            | Action::Spread(_)
            | Action::Gather(_)
            | Action::Sink(_) => State::Nothing,
        }
    }

    /// Takes records that come from one of the operator's origins. In batches sums wait for the end.
    #[doc(hidden)]
    pub fn take(
        &mut self,
        action: &Action,
        (port, records): (usize, &[Record]),
        (now, in_batches): (LocalTime, bool),
        out: &mut Out,
    ) {
        let results = &mut out.results;
        match (action, self) {
            (Action::Split(parts), _) => {
                for record in records {
                    // A part's key follows from the whole's: the same line has the same words.
                    let first = record.key.wrapping_mul(*parts);
                    let keys = (0..*parts).map(|part| first.wrapping_add(part));
                    results.extend(keys.map(|key| Record { key, ..*record }));
                }
            }
            (Action::Filter(of), _) => {
                results.extend(records.iter().filter(|record| record.key.is_multiple_of(*of)));
            }
            (Action::Spread(keys), _) => results.extend(records.iter().map(|record| {
                // By the time, so that a record that is read again gets the same.
                let one = spread(record.time.0.cast_unsigned()) % keys;
                Record { key: record.key.wrapping_mul(*keys).wrapping_add(one), ..*record }
            })),
            (Action::Gather(keys), _) => {
                let gathered = |record: &Record| Record { key: record.key / keys, ..*record };
                results.extend(records.iter().map(gathered));
            }
            (Action::Sum, State::Sums(sums, changed)) => {
                for record in records {
                    let sum = sums.entry(record.key).or_default();
                    *sum = sum.wrapping_add(record.value);
                    if in_batches {
                        changed.insert(record.key);
                    } else {
                        results.push(Record { value: *sum, time: EventTime::MIN, ..*record });
                    }
                }
            }
            (Action::Window(rules), State::Windows(paced, lost)) => {
                let mut fired = Vec::new();
                for record in records {
                    let (key, value) = (&record.key, &record.value);
                    let before = paced.windows.missed();
                    if !paced.take(rules, (key, value), record.time, now, &mut fired) {
                        out.late.push(*record);
                    }
                    let missed = (paced.windows.missed() - before).cast_signed();
                    *lost = lost.saturating_add(record.value.saturating_mul(missed));
                }
                out.tell(&mut fired);
            }
            (Action::Join(rules), State::Join(windows)) => {
                let mut fired = Vec::new();
                for Record { key, value, time } in records {
                    windows.take(rules, (key, &(port, *value)), *time, now, &mut fired);
                }
                out.tell_pairs(fired);
            }
            (_, State::Table(table)) => table.take(port, records),
            (_, State::Silences(silences)) => silences.take(records, &mut out.late),
            _ => results.extend(records),
        }
    }

    /// Hears how far the stream is complete.
    #[doc(hidden)]
    pub fn pass(&mut self, action: &Action, watermark: EventTime, out: &mut Out) {
        match (action, self) {
            (Action::Window(rules), State::Windows(paced, _)) => {
                let mut fired = Vec::new();
                match watermark {
                    EventTime::MAX => paced.end(rules, &mut fired),
                    _ => paced.pass(rules, watermark, &mut fired),
                }
                out.tell(&mut fired);
            }
            (Action::Join(rules), State::Join(windows)) => {
                let mut fired = Vec::new();
                windows.pass(rules, watermark, &mut fired);
                out.tell_pairs(fired);
            }
            (_, State::Table(table)) => table.pass(watermark, &mut out.results),
            (Action::Silence(gap), State::Silences(silences)) => {
                silences.pass(*gap, watermark, &mut out.results);
            }
            _ => {}
        }
    }

    /// A batch is over, in which `latest` was the latest event time anywhere.
    #[doc(hidden)]
    pub fn end_batch(&mut self, action: &Action, latest: EventTime, out: &mut Out) {
        match (action, self) {
            (_, State::Sums(sums, changed)) => {
                let sum = |key| Record { key, value: sums[&key], time: EventTime::MIN };
                out.results.extend(std::mem::take(changed).into_iter().map(sum));
            }
            (Action::Window(rules), State::Windows(paced, _)) if rules.batch.is_none() => {
                let mut fired = Vec::new();
                paced.end_batch(rules, latest, &mut fired);
                out.tell(&mut fired);
            }
            _ => {}
        }
    }

    /// When [`State::ring`] has to be called, by the worker's clock.
    pub(super) fn next_ring(&self) -> Option<LocalTime> {
        match self {
            State::Windows(paced, _) => paced.windows.next_ring(),
            _ => None,
        }
    }

    /// Tells the results that are due by the clock.
    pub(super) fn ring(&mut self, action: &Action, now: LocalTime, out: &mut Out) {
        if let (Action::Window(rules), State::Windows(paced, _)) = (action, self) {
            let mut fired = Vec::new();
            paced.windows.ring(rules, now, &mut fired);
            out.tell(&mut fired);
        }
    }

    /// What results may lack because records were too late: their worth, or anything where they were to be joined.
    pub(super) fn lost(&self) -> i64 {
        let anything = |missed: bool| if missed { i64::MAX } else { 0 };
        match self {
            State::Windows(_, lost) => *lost,
            State::Silences(silences) => silences.lost,
            State::Join(windows) => anything(windows.missed() > 0),
            State::Table(table) => anything(table.is_late),
            _ => 0,
        }
    }

    /// How far the operator believes the stream to be complete.
    pub(super) fn watermark(&self) -> EventTime {
        match self {
            State::Windows(paced, _) => paced.windows.watermark(),
            State::Join(windows) => windows.watermark(),
            State::Table(table) => table.watermark,
            State::Silences(silences) => silences.watermark,
            _ => EventTime::MIN,
        }
    }

    /// Makes it believe something else.
    #[doc(hidden)]
    pub fn believe(&mut self, watermark: EventTime) {
        match self {
            State::Windows(paced, _) => paced.windows.believe(watermark),
            State::Join(windows) => windows.believe(watermark),
            State::Table(table) => table.watermark = watermark,
            State::Silences(silences) => silences.watermark = watermark,
            _ => {}
        }
    }

    /// Forgets its timers, which is a mistake.
    pub(super) fn forget_timers(&mut self) {
        match self {
            State::Windows(paced, _) => paced.windows.forget_timers(),
            State::Silences(silences) => silences.forget_timers(),
            _ => {}
        }
    }

    /// How much there is of it, for the time that saving takes.
    #[doc(hidden)]
    pub fn entries(&self) -> usize {
        match self {
            State::Nothing => 0,
            State::Read(parts) => parts.len(),
            State::Sums(sums, _) => sums.len(),
            State::Windows(paced, _) => paced.windows.len(),
            State::Join(windows) => windows.len(),
            State::Table(table) => table.len(),
            State::Silences(silences) => silences.len(),
        }
    }

    /// A number that says what is in it, piece by piece: those of several states add up to that of all their
    /// pieces, however these are spread over tasks.
    pub(super) fn print(&self) -> u64 {
        fn sum<T: Hash>(pieces: impl Iterator<Item = T>) -> u64 {
            pieces.fold(0, |sum, piece| sum.wrapping_add(print_of(&piece)))
        }
        match self {
            State::Nothing => 0,
            State::Read(parts) => sum(parts.iter()),
            State::Sums(sums, _) => sum(sums.iter()),
            State::Windows(paced, _) => {
                sum(paced.windows.entries()).wrapping_add(sum(paced.windows.timers()))
            }
            State::Join(windows) => sum(windows.entries()),
            State::Table(table) => table.print(),
            State::Silences(silences) => silences.print(),
        }
    }

    /// What has changed since an earlier state; `None` where only the whole will do.
    pub(super) fn since(&self, earlier: &State) -> Option<State> {
        let (State::Sums(sums, _), State::Sums(known, _)) = (self, earlier) else { return None };
        let is_new = |(key, sum): &(&u64, &i64)| known.get(key) != Some(sum);
        let changed = sums.iter().filter(is_new).map(|(key, sum)| (*key, *sum)).collect();
        Some(State::Sums(changed, BTreeSet::new()))
    }

    /// The whole, made of an earlier state and what has changed since.
    pub(super) fn onto(&self, earlier: &State) -> State {
        match (self, earlier) {
            (State::Sums(changed, _), State::Sums(known, _)) => {
                let all = known.iter().chain(changed).map(|(key, sum)| (*key, *sum)).collect();
                State::Sums(all, BTreeSet::new())
            }
            _ => self.clone(),
        }
    }

    /// Takes what another task of the operator had.
    pub(super) fn absorb(&mut self, other: State) {
        match (self, other) {
            (State::Read(parts), State::Read(more)) => parts.extend(more),
            (State::Sums(sums, _), State::Sums(more, _)) => sums.extend(more),
            (State::Windows(paced, lost), State::Windows(more, lost_there)) => {
                paced.absorb(more);
                *lost = lost.saturating_add(lost_there);
            }
            (State::Join(windows), State::Join(more)) => windows.absorb(more),
            (State::Table(table), State::Table(more)) => table.absorb(more),
            (State::Silences(silences), State::Silences(more)) => silences.absorb(more),
            _ => {}
        }
    }

    /// Keeps what one of several tasks needs: its keys, and its parts of a log. What was lost is counted by the
    /// first.
    pub(super) fn retain(&mut self, is_first: bool, has_key: impl Fn(u64) -> bool) {
        match self {
            State::Nothing => {}
            State::Read(parts) => parts.retain(|part| has_key(part.partition)),
            State::Sums(sums, _) => sums.retain(|key, _| has_key(*key)),
            State::Windows(paced, lost) => {
                paced.windows.retain(|key| has_key(*key));
                *lost = if is_first { *lost } else { 0 };
            }
            State::Join(windows) => windows.retain(|key| has_key(*key)),
            State::Table(table) => table.retain(has_key),
            State::Silences(silences) => {
                silences.retain(has_key);
                silences.lost = if is_first { silences.lost } else { 0 };
            }
        }
    }
}
