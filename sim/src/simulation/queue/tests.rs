//! Compares the wheel and the heap with a `BTreeMap`, under ties, bursts, cancellations and distant
//! times.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;

#[derive(Clone, Debug)]
enum Move {
    /// Schedules an event this long after the last popped one.
    Push(u64),
    /// Schedules `count` events, `apart` nanoseconds from each other.
    Burst { after: u64, apart: u64, count: u8 },
    /// Cancels one of the events scheduled so far, whether or not it is still pending.
    Cancel(prop::sample::Index),
    /// Pops the next event if it is due within this time.
    Pop(u64),
}

/// Generates delays of all magnitudes, with many ties.
fn spans() -> impl Strategy<Value = u64> {
    prop_oneof![
        4 => 0u64..4,
        4 => prop::sample::select(vec![63u64, 64, 65, 4_095, 4_096, 4_097, 1_000_000, 5_000_000]),
        4 => 0u64..300,
        2 => 0u64..20_000_000,
        1 => (0u32..63).prop_map(|bits| 1u64 << bits),
        1 => 0u64..1 << 62,
    ]
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let step = prop_oneof![
        6 => spans().prop_map(Move::Push),
        1 => (spans(), 0u64..3, 1u8..20)
            .prop_map(|(after, apart, count)| Move::Burst { after, apart, count }),
        3 => any::<prop::sample::Index>().prop_map(Move::Cancel),
        6 => spans().prop_map(Move::Pop),
    ];
    proptest::collection::vec(step, 0..300)
}

/// Applies each operation to the wheel, the heap and a `BTreeMap`, and compares the results.
#[derive(Default)]
struct Queues {
    wheel: Wheel<usize>,
    heap: HeapQueue<usize>,
    model: BTreeMap<(SimTime, usize), usize>,
    handles: Vec<(Handle, Handle, SimTime)>,
    now: SimTime,
}

impl Queues {
    fn push(&mut self, after: u64) {
        let at = SimTime(self.now.0.saturating_add(after));
        let n = self.handles.len();
        self.handles.push((self.wheel.push(at, n), self.heap.push(at, n), at));
        self.model.insert((at, n), n);
    }

    fn cancel(&mut self, n: usize) {
        let (wheel, heap, at) = self.handles[n];
        let expected = self.model.remove(&(at, n));
        assert_eq!(self.wheel.cancel(wheel), expected);
        assert_eq!(self.heap.cancel(heap), expected);
    }

    fn pop(&mut self, limit: SimTime) -> bool {
        let first = self.model.first_key_value().map(|((at, _), n)| (*at, *n));
        let expected = first.filter(|(at, _)| *at <= limit);
        if let Some((at, n)) = expected {
            self.model.remove(&(at, n));
            self.now = at;
        }
        assert_eq!(self.wheel.pop_until(limit), expected, "the wheel");
        assert_eq!(self.heap.pop_until(limit), expected, "the heap");
        expected.is_some()
    }

    fn take(&mut self, step: &Move) {
        match step {
            Move::Push(after) => self.push(*after),
            Move::Burst { after, apart, count } => {
                (0..u64::from(*count)).for_each(|n| self.push(after + n * apart));
            }
            Move::Cancel(_) if self.handles.is_empty() => {}
            Move::Cancel(index) => self.cancel(index.index(self.handles.len())),
            Move::Pop(within) => {
                self.pop(SimTime(self.now.0.saturating_add(*within)));
            }
        }
        assert_eq!(self.wheel.len(), self.model.len());
        assert_eq!(self.heap.len(), self.model.len());
        assert_eq!(self.wheel.iter().count(), self.model.len());
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1024))]

    #[test]
    #[ignore = "full tier"]
    fn wheel_and_heap_match_a_sorted_map(moves in moves()) {
        let mut queues = Queues::default();
        for step in moves.iter() { queues.take(step); }
        while queues.pop(SimTime(u64::MAX)) {}
        prop_assert_eq!((queues.wheel.len(), queues.heap.len()), (0, 0));
    }
}

/// Runs 100,000 events with ties, re-armed timers and timeouts like those of a real cluster.
#[test]
#[ignore = "full tier"]
fn wheel_and_heap_agree_on_a_long_schedule() {
    let mut queues = Queues::default();
    let mut state = 1u64;
    let mut draw = |n: u64| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) % n
    };
    (0..50).for_each(|_| queues.push(draw(10_000_000)));
    for round in 0..100_000 {
        assert!(queues.pop(SimTime(u64::MAX)), "something is pending");
        match draw(4) {
            0 => queues.push(draw(5) * 1_000_000),
            1 => queues.push(draw(8_000_000)),
            2 => queues.push(150_000_000 + draw(150_000_000)),
            _ => queues.push(0),
        }
        if round % 3 == 0 {
            let n = queues.handles.len();
            queues.cancel(n - 1 - usize::try_from(draw(40.min(n as u64))).unwrap());
            queues.push(50_000_000);
        }
    }
    while queues.pop(SimTime(u64::MAX)) {}
}

/// Repeatedly re-arming a distant timer does not grow either queue.
#[test]
fn cancelled_events_use_no_memory() {
    let mut queues = Queues::default();
    (0..10).for_each(|n| queues.push(n));
    let mut kept = queues.handles.clone();
    for _ in 0..100_000 {
        queues.push(1 << 40);
        queues.cancel(queues.handles.len() - 1);
        queues.cancel(queues.handles.len() - 1);
        let (entries, slots) = queues.heap.capacity();
        assert!(entries <= 2 * queues.heap.len() + 65 && slots == 11);
        assert_eq!(queues.wheel.capacity(), 11);
    }
    kept.truncate(4);
    queues.cancel(3);
    while queues.pop(SimTime(100)) {}
    assert_eq!(queues.wheel.len(), 0);
}

#[test]
fn a_pop_that_reaches_its_limit_does_not_advance_time() {
    let mut wheel = Wheel::default();
    // These two events share a higher-level slot whose time range includes the limit.
    wheel.push(SimTime(5_000), "late");
    wheel.push(SimTime(5_001), "later");
    assert_eq!(wheel.pop_until(SimTime(4_999)), None);
    // Earlier events can still be scheduled, both on a lower level and in the same slot.
    wheel.push(SimTime(3), "now");
    wheel.push(SimTime(4_990), "soon");
    let popped: Vec<_> = std::iter::from_fn(|| wheel.pop_until(SimTime(u64::MAX))).collect();
    let expected = [(3, "now"), (4_990, "soon"), (5_000, "late"), (5_001, "later")];
    assert_eq!(popped, expected.map(|(at, what)| (SimTime(at), what)));
}

#[test]
fn extreme_times_are_ordered_correctly() {
    let mut queues = Queues::default();
    for after in [u64::MAX, 0, u64::MAX - 1, u64::MAX, 1 << 63, (1 << 60) - 1, 1 << 60] {
        queues.push(after);
    }
    while queues.pop(SimTime(u64::MAX)) {}
    queues.push(0);
    assert!(queues.pop(SimTime(u64::MAX)));
}

#[test]
#[should_panic(expected = "an event at 0.000004s is scheduled into the past")]
fn scheduling_into_the_past_panics() {
    let mut wheel = Wheel::default();
    wheel.push(SimTime(5_000), ());
    wheel.pop_until(SimTime(u64::MAX));
    wheel.push(SimTime(4_999), ());
}
