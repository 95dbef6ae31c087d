//! Tests the window operator against the running example of the book *Streaming Systems*, and
//! against the results of Flink, Spark and Kafka Streams on one shared input.

use rehearsal_sim::time::{LocalTime, Span};

use super::*;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Sum {}
impl Fold for Sum {
    type Value = i64;
    type State = i64;
    fn add(state: &mut i64, value: &i64) {
        *state += value;
    }
    fn merge(state: &mut i64, other: i64) {
        *state += other;
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Collect {}
impl Fold for Collect {
    type Value = u64;
    type State = Vec<u64>;
    fn add(state: &mut Vec<u64>, value: &u64) {
        state.push(*value);
    }
    fn merge(state: &mut Vec<u64>, other: Vec<u64>) {
        state.extend(other);
        state.sort_unstable();
    }
}

/// Parses a time of day into milliseconds since 12:00:00.
fn clock(text: &str) -> i64 {
    let parts = text.split(':').map(|part| part.parse::<i64>().expect("a number"));
    (parts.fold(0, |all, part| all * 60 + part) - 12 * 3600) * 1000
}

fn format_time(time: EventTime) -> String {
    let seconds = time.0 / 1000;
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

/// The arrival time, value and event time of each score in Figure 2-2 of *Streaming Systems*. As in
/// the book's own code, two event times are shifted by a second or two so that sessions merge.
const SCORES: [(&str, i64, &str); 9] = [
    ("12:04:59", 5, "12:00:26"),
    ("12:05:39", 7, "12:02:24"),
    ("12:06:13", 3, "12:03:39"),
    ("12:06:39", 4, "12:04:19"),
    ("12:07:06", 8, "12:03:06"),
    ("12:07:19", 3, "12:06:39"),
    ("12:08:19", 9, "12:01:25"),
    ("12:08:39", 8, "12:07:26"),
    ("12:09:00", 1, "12:07:46"),
];
/// The arrival time and value of each perfect watermark in Figure 2-10 of *Streaming Systems*.
const PERFECT: &[(&str, &str)] = &[
    ("12:08:39", "12:02:00"),
    ("12:09:00", "12:04:00"),
    ("12:09:10", "12:06:00"),
    ("12:09:20", "12:08:00"),
];
const HEURISTIC: &[(&str, &str)] = &[
    ("12:06:00", "12:02:00"),
    ("12:07:30", "12:04:00"),
    ("12:07:40", "12:06:00"),
    ("12:09:30", "12:08:00"),
];

/// Runs the book's example with `more` scores added. Returns one line per result in firing order,
/// such as `0:00-2:00 5 early 0` (window, sum, timing and pane index).
fn play(rules: &Rules, watermarks: &[(&str, &str)], more: &[(&str, i64, &str)]) -> Vec<String> {
    enum Event {
        Score(i64, EventTime),
        Watermark(EventTime),
    }
    let at = |text: &str| LocalTime(clock(text).unsigned_abs() * 1_000_000);
    let scores = SCORES.iter().chain(more);
    let mut events: Vec<(LocalTime, Event)> = scores
        .map(|(arrival, score, event_time)| {
            (at(arrival), Event::Score(*score, EventTime(clock(event_time))))
        })
        .collect();
    let passed = |passed: &str| Event::Watermark(EventTime(clock(passed)));
    events.extend(watermarks.iter().map(|(arrival, time)| (at(arrival), passed(time))));
    events.push((at("12:10:00"), Event::Watermark(EventTime::MAX)));
    events.sort_by_key(|(arrival, _)| *arrival);
    let (mut windowing, mut fired) = (WindowOperator::<&str, Sum>::default(), Vec::new());
    for (arrival, event) in events {
        windowing.fire_due_timers(rules, arrival, &mut fired);
        match event {
            Event::Score(score, event_time) => {
                windowing.process(rules, (&"team", &score), event_time, arrival, &mut fired);
            }
            Event::Watermark(passed) => windowing.advance_watermark(rules, passed, &mut fired),
        }
    }
    assert!(windowing.is_empty() && windowing.next_timer().is_none(), "no state or timer remains");
    let describe = |fired: &Fired<&str, i64>| {
        let Window { start, end } = fired.window;
        let timing = format!("{:?}", fired.timing).to_lowercase();
        format!(
            "{}-{} {} {timing} {}",
            format_time(start),
            format_time(end),
            fired.state,
            fired.index
        )
    };
    fired.iter().map(describe).collect()
}

fn two_minutes() -> Rules {
    Rules::of(Windows::Tumbling(Span::secs(120)))
}

/// Sets a trigger with three firings: early, one minute after the first new record; on time, even
/// without new records; and late, for every late record.
fn early_on_time_late(rules: Rules) -> Rules {
    let early = Some(Early::After(Span::secs(60)));
    let trigger = Trigger { early, on_time: OnTime::Always, late: true, discarding: false };
    Rules { trigger, lateness: Span::secs(86_400), touching_sessions_join: false, ..rules }
}

#[test]
fn a_count_trigger_fires_for_every_record() {
    let trigger =
        Trigger { early: Some(Early::Records(1)), on_time: OnTime::Never, ..Trigger::default() };
    let results = [
        "0:00-2:00 5 early 0",
        "2:00-4:00 7 early 0",
        "2:00-4:00 10 early 1",
        "4:00-6:00 4 early 0",
        "2:00-4:00 18 early 2",
        "6:00-8:00 3 early 0",
        "0:00-2:00 14 early 1",
        "6:00-8:00 11 early 1",
        "6:00-8:00 12 early 2",
    ];
    assert_eq!(play(&Rules { trigger, ..two_minutes() }, &[], &[]), results);
}

#[test]
fn a_delay_trigger_fires_after_the_first_new_record() {
    let early = Some(Early::After(Span::secs(120)));
    let trigger = Trigger { early, on_time: OnTime::Always, ..Trigger::default() };
    let results = [
        "0:00-2:00 5 early 0",
        "2:00-4:00 18 early 0",
        "4:00-6:00 4 early 0",
        "6:00-8:00 12 early 0",
        "0:00-2:00 14 ontime 1",
        "2:00-4:00 18 ontime 1",
        "4:00-6:00 4 ontime 1",
        "6:00-8:00 12 ontime 1",
    ];
    assert_eq!(play(&Rules { trigger, ..two_minutes() }, &[], &[]), results);
}

#[test]
fn a_heuristic_watermark_drops_a_late_record() {
    let results = |first| {
        let others = ["2:00-4:00 18 ontime 0", "4:00-6:00 4 ontime 0", "6:00-8:00 12 ontime 0"];
        [[first].as_slice(), &others].concat()
    };
    assert_eq!(play(&two_minutes(), PERFECT, &[]), results("0:00-2:00 14 ontime 0"));
    assert_eq!(play(&two_minutes(), HEURISTIC, &[]), results("0:00-2:00 5 ontime 0"));
}

#[test]
fn windows_fire_early_on_time_and_late() {
    let perfect = [
        "0:00-2:00 5 early 0",
        "2:00-4:00 10 early 0",
        "4:00-6:00 4 early 0",
        "2:00-4:00 18 early 1",
        "6:00-8:00 3 early 0",
        "0:00-2:00 14 ontime 1",
        "2:00-4:00 18 ontime 2",
        "4:00-6:00 4 ontime 1",
        "6:00-8:00 12 ontime 1",
    ];
    assert_eq!(play(&early_on_time_late(two_minutes()), PERFECT, &[]), perfect);
    let heuristic = [
        "0:00-2:00 5 early 0",
        "0:00-2:00 5 ontime 1",
        "2:00-4:00 10 early 0",
        "2:00-4:00 18 ontime 1",
        "4:00-6:00 4 early 0",
        "4:00-6:00 4 ontime 1",
        "6:00-8:00 3 early 0",
        "0:00-2:00 14 late 2",
        "6:00-8:00 12 ontime 1",
    ];
    assert_eq!(play(&early_on_time_late(two_minutes()), HEURISTIC, &[]), heuristic);
}

#[test]
fn allowed_lateness_limits_late_firings() {
    let rules = Rules { lateness: Span::secs(120), ..early_on_time_late(two_minutes()) };
    let results = play(&rules, HEURISTIC, &[("12:06:39", 6, "12:00:53")]);
    let first: Vec<&String> = results.iter().filter(|line| line.starts_with("0:00")).collect();
    assert_eq!(first, ["0:00-2:00 5 early 0", "0:00-2:00 5 ontime 1", "0:00-2:00 11 late 2"]);
}

#[test]
fn discarding_mode_emits_only_new_records() {
    let mut rules = early_on_time_late(two_minutes());
    rules.trigger.discarding = true;
    let results = [
        "0:00-2:00 5 early 0",
        "0:00-2:00 0 ontime 1",
        "2:00-4:00 10 early 0",
        "2:00-4:00 8 ontime 1",
        "4:00-6:00 4 early 0",
        "4:00-6:00 0 ontime 1",
        "6:00-8:00 3 early 0",
        "0:00-2:00 9 late 2",
        "6:00-8:00 9 ontime 1",
    ];
    assert_eq!(play(&rules, HEURISTIC, &[]), results);
}

#[test]
fn overlapping_sessions_merge() {
    let rules = early_on_time_late(Rules::of(Windows::Session(Span::secs(60))));
    let results = [
        "0:26-1:26 5 early 0",
        "0:26-1:26 5 ontime 1",
        "2:24-3:24 7 early 0",
        "2:24-5:19 22 early 0",
        "2:24-5:19 22 ontime 1",
        "6:39-7:39 3 early 0",
        "0:26-5:19 36 late 0",
        "6:39-8:46 12 early 0",
        "6:39-8:46 12 ontime 1",
    ];
    assert_eq!(play(&rules, HEURISTIC, &[]), results);
}

/// Processes all scores as one batch, and returns the final sum of each window.
fn batch(windows: Windows, touching_sessions_join: bool) -> Vec<i64> {
    let rules = Rules { touching_sessions_join, ..Rules::of(windows) };
    let (mut windowing, mut fired) = (WindowOperator::<(), Sum>::default(), Vec::new());
    for (_, score, event_time) in SCORES {
        // Undo the shifts in `SCORES` to get the exact event times of the book's figure.
        let event_time = event_time.replace("02:24", "02:26").replace("01:25", "01:26");
        let event_time = EventTime(clock(&event_time));
        windowing.process(&rules, (&(), &score), event_time, LocalTime(0), &mut fired);
    }
    windowing.advance_watermark(&rules, EventTime::MAX, &mut fired);
    fired.iter().map(|fired| fired.state).collect()
}

#[test]
fn each_window_type_groups_the_same_scores() {
    let sliding = Windows::Sliding { size: Span::secs(120), every: Span::secs(60) };
    assert_eq!(batch(sliding, true), [5, 14, 16, 18, 15, 4, 3, 12, 9]);
    assert_eq!(batch(Windows::Tumbling(Span::secs(60)), true), [5, 9, 7, 11, 4, 3, 9]);
    assert_eq!(batch(Windows::Global, true), [48]);
    assert_eq!(batch(Windows::Count(3), true), [15, 15, 18]);
    assert_eq!(batch(Windows::Session(Span::secs(60)), false), [5, 9, 22, 12]);
    assert_eq!(batch(Windows::Session(Span::secs(60)), true), [36, 12]);
}

/// The event times of 19 records, in arrival order. The expected results for Flink and Spark come
/// from running this input through PyFlink 2.3 and PySpark 4.0.1.
const RECORDS: [i64; 19] = [
    1000, 4000, 9999, 3000, 10_000, 11_999, 12_000, 9000, 15_000, 14_000, 16_999, 17_000, 8000,
    9999, 19_000, 23_000, 25_000, 18_000, 5000,
];
const BOUND: Span = Span::secs(2);

type Results = Vec<(Window, Vec<u64>)>;

fn results(fired: Vec<Fired<(), Vec<u64>>>) -> Results {
    fired.into_iter().map(|fired| (fired.window, fired.state)).collect()
}

fn window(start: i64, end: i64) -> Window {
    Window { start: EventTime(start), end: EventTime(end) }
}

/// Processes `RECORDS` as Flink does with a watermark after every record. Returns the results and
/// the IDs of the late records.
fn flink(rules: &Rules) -> (Results, Vec<u64>) {
    let (mut windowing, mut generator) =
        (WindowOperator::<(), Collect>::default(), BoundedOutOfOrderness::default());
    let (mut fired, mut late) = (Vec::new(), Vec::new());
    for (id, time) in (1..).zip(RECORDS.map(EventTime)) {
        if !windowing.process(rules, (&(), &id), time, LocalTime(0), &mut fired) {
            late.push(id);
        }
        generator.observe(time);
        windowing.advance_watermark(rules, generator.watermark(BOUND), &mut fired);
    }
    windowing.advance_watermark(rules, EventTime::MAX, &mut fired);
    (results(fired), late)
}

#[test]
fn results_match_flink() {
    let tumbling = Rules::of(Windows::Tumbling(Span::secs(10)));
    let first = (window(0, 10_000), vec![1, 2, 3, 4]);
    let second = (window(10_000, 20_000), vec![5, 6, 7, 9, 10, 11, 12, 15]);
    let third = (window(20_000, 30_000), vec![16, 17]);
    let emitted = vec![first.clone(), second.clone(), third.clone()];
    assert_eq!(flink(&tumbling), (emitted, vec![8, 13, 14, 18, 19]));

    let with_lateness = Rules { lateness: Span::secs(3), ..tumbling };
    let again = (first.0, vec![1, 2, 3, 4, 8]);
    assert_eq!(flink(&with_lateness), (vec![first, again, second, third], vec![13, 14, 18, 19]));

    let every = Span::secs(5);
    let (emitted, late) = flink(&Rules::of(Windows::Sliding { size: Span::secs(10), every }));
    assert_eq!(emitted[0], (window(-5000, 5000), vec![1, 2]));
    assert_eq!(emitted[1], (window(0, 10_000), vec![1, 2, 3, 4]));
    assert_eq!(emitted[2], (window(5000, 15_000), vec![3, 5, 6, 7, 8, 10]));
    assert_eq!(late, [13, 14, 19]);

    let (emitted, late) = flink(&Rules::of(Windows::Session(Span::secs(3))));
    let session = [&[3], (5..=15).collect::<Vec<u64>>().as_slice()].concat();
    assert_eq!(emitted[..2], [(window(1000, 7000), vec![1, 2]), (window(8000, 22_000), session)]);
    assert_eq!(late, [4, 18, 19]);
}

/// Processes `RECORDS` as Spark does, in batches of `size`. Windows that are still open at the end
/// do not fire.
fn spark(size: usize) -> (Results, Vec<u64>) {
    let rules = Rules::of(Windows::Tumbling(Span::secs(10)));
    let (mut windowing, mut batches) =
        (WindowOperator::<(), Collect>::default(), MicroBatchWatermark::default());
    let (mut fired, mut late) = (Vec::new(), Vec::new());
    let records: Vec<(u64, i64)> = (1..).zip(RECORDS).collect();
    for batch in records.chunks(size) {
        for (id, time) in batch {
            let time = EventTime(*time);
            if !windowing.process(&rules, (&(), id), time, LocalTime(0), &mut fired) {
                late.push(*id);
            }
            batches.observe(time);
        }
        windowing.advance_watermark(&rules, batches.end(BOUND), &mut fired);
    }
    (results(fired), late)
}

#[test]
fn spark_lateness_depends_on_the_batch_size() {
    let (emitted, late) = spark(1);
    assert_eq!(emitted[0], (window(0, 10_000), vec![1, 2, 3, 4, 8]));
    assert_eq!(late, [13, 14, 18, 19]);
    let (emitted, late) = spark(5);
    assert_eq!(emitted[0], (window(0, 10_000), vec![1, 2, 3, 4, 8, 13, 14]));
    assert_eq!(late, [19]);
}

/// The expected result is derived from the source of Kafka Streams 3.9 (`KStreamWindowAggregate`),
/// not from running it.
#[test]
fn kafka_streams_lateness_follows_stream_time() {
    let rules = Rules { lateness: BOUND, ..Rules::of(Windows::Tumbling(Span::secs(10))) };
    let (mut windowing, mut stream_time) =
        (WindowOperator::<(), Collect>::default(), StreamTime::default());
    let mut late = Vec::new();
    for (id, time) in (1..).zip(RECORDS.map(EventTime)) {
        stream_time.observe(time);
        windowing.advance_watermark(&rules, stream_time.watermark(Span::ZERO), &mut Vec::new());
        if !windowing.process(&rules, (&(), &id), time, LocalTime(0), &mut Vec::new()) {
            late.push(id);
        }
    }
    assert_eq!(late, [8, 13, 14, 18, 19]);
}

#[test]
fn the_combined_watermark_ignores_idle_inputs_and_never_decreases() {
    let mut watermarks = Watermarks::new(3);
    let at = |time| Some(EventTime(time));
    assert_eq!(watermarks.advance_input(0, EventTime(10)), None, "two inputs have no watermark");
    assert_eq!(watermarks.advance_input(1, EventTime(20)), None);
    assert_eq!(watermarks.mark_idle(2), at(10));
    assert_eq!(watermarks.advance_input(0, EventTime(30)), at(20));
    assert_eq!(watermarks.advance_input(2, EventTime(5)), None, "input 2 lags and is ignored");
    assert_eq!(watermarks.advance_input(1, EventTime(25)), at(25));
    assert_eq!(watermarks.advance_input(2, EventTime(26)), None, "input 2 has caught up");
    assert_eq!(watermarks.advance_input(1, EventTime(40)), at(26));
    assert_eq!((watermarks.mark_idle(0), watermarks.mark_idle(2)), (None, at(40)));
    assert_eq!(watermarks.mark_idle(1), None);
    assert!(watermarks.are_idle());
}

/// Processes `RECORDS` with the profile in `rules`. Returns the results and the IDs of the late
/// records.
fn run_profile(rules: &Rules) -> (Results, Vec<u64>) {
    let rules = rules.clone().with_profile_defaults();
    let (mut operator, mut generator) =
        (ProfiledWindowOperator::<(), Collect>::default(), BoundedOutOfOrderness::default());
    let (mut fired, mut late) = (Vec::new(), Vec::new());
    for (id, time) in (1..).zip(RECORDS.map(EventTime)) {
        if !operator.process(&rules, (&(), &id), time, LocalTime(0), &mut fired) {
            late.push(id);
        }
        generator.observe(time);
        operator.advance_watermark(&rules, generator.watermark(BOUND), &mut fired);
    }
    operator.end(&rules, &mut fired);
    (results(fired), late)
}

#[test]
fn profiles_match_their_engines() {
    let of = |profile, lateness, batch| {
        let tumbling = Rules::of(Windows::Tumbling(Span::secs(10)));
        run_profile(&Rules { profile, lateness, batch, ..tumbling })
    };
    let (emitted, late) = of(Profile::Flink, Span::ZERO, None);
    assert_eq!((emitted.len(), late), (3, vec![8, 13, 14, 18, 19]));
    assert_eq!(of(Profile::Flink, Span::secs(3), None).1, [13, 14, 18, 19]);
    let (emitted, late) = of(Profile::Spark, BOUND, Some(1));
    assert_eq!(
        (&emitted[0].1[..], emitted.len()),
        (&[1, 2, 3, 4, 8][..], 2),
        "the third stays open"
    );
    assert_eq!(late, [13, 14, 18, 19]);
    let (emitted, late) = of(Profile::Spark, BOUND, Some(5));
    assert_eq!(emitted[0].1, [1, 2, 3, 4, 8, 13, 14]);
    assert!(emitted[1].1.contains(&18));
    assert_eq!(late, [19]);
    let (emitted, late) = of(Profile::KafkaStreams, BOUND, None);
    assert_eq!((emitted.len(), late), (14, vec![8, 13, 14, 18, 19]), "an update for each record");
}

/// Fires the timers that are due at `at` milliseconds, and returns each result as `(start, end,
/// sum)`.
fn fire_timers(
    windows: &mut ProfiledWindowOperator<(), Sum>,
    rules: &Rules,
    at: u64,
) -> Vec<(i64, i64, i64)> {
    let mut fired = Vec::new();
    windows.windows.fire_due_timers(rules, LocalTime(at * 1_000_000), &mut fired);
    fired.into_iter().map(|one| (one.window.start.0, one.window.end.0, one.state)).collect()
}

#[test]
fn processing_time_windows_close_by_the_clock_and_drop_nothing() {
    let size = Span::secs(10);
    let of = |windows| Rules { time: Time::Processing, ..Rules::of(windows) };
    let take =
        |operator: &mut ProfiledWindowOperator<(), Sum>, rules: &Rules, at: u64, value: i64| {
            let (now, mut fired) = (LocalTime(at * 1_000_000), Vec::new());
            // The watermark is far past the record's event time, but processing-time windows ignore
            // both.
            operator.advance_watermark(rules, EventTime(1_000_000), &mut fired);
            assert!(
                operator.process(rules, (&(), &value), EventTime(5), now, &mut fired)
                    && fired.is_empty()
            );
        };
    let (rules, mut operator) = (of(Windows::Tumbling(size)), ProfiledWindowOperator::default());
    take(&mut operator, &rules, 9_999, 1);
    take(&mut operator, &rules, 10_000, 2);
    assert_eq!(fire_timers(&mut operator, &rules, 9_999), []);
    assert_eq!(fire_timers(&mut operator, &rules, 10_000), [(0, 10_000, 1)]);
    // A timer that is overdue fires at the next opportunity.
    take(&mut operator, &rules, 31_000, 4);
    let both = [(10_000, 20_000, 2), (30_000, 40_000, 4)];
    assert_eq!(fire_timers(&mut operator, &rules, 50_000), both);
    assert!(operator.windows.is_empty() && operator.windows.next_timer().is_none());

    let (rules, mut operator) = (of(Windows::Session(size)), ProfiledWindowOperator::default());
    for at in [1_000, 5_000, 14_999] {
        take(&mut operator, &rules, at, 1);
    }
    assert_eq!(fire_timers(&mut operator, &rules, 24_998), [], "the session was extended");
    take(&mut operator, &rules, 30_000, 1);
    assert_eq!(fire_timers(&mut operator, &rules, 24_999), [(1_000, 24_999, 3)]);
    let mut fired = Vec::new();
    operator.end(&rules, &mut fired);
    assert_eq!(fired.len(), 1, "the end of the stream fires the open session");
}
