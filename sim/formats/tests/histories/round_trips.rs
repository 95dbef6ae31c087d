//! Tests that a history keeps its verdict when it is written and parsed again.

use rehearsal_check::{Budget, Verdict, linearizable};
use rehearsal_core::history::{CallId, ExportedHistory, History};
use rehearsal_core::kv::{KeyValueModel, KeyValueService, Operation as Kv, Reply, Value};
use rehearsal_core::service::{Operation as _, Outcome, Sequential as _};
use rehearsal_core::time::SimTime;
use rehearsal_formats::checker::{CheckOptions, check};
use rehearsal_formats::{self as formats, EventList};

use super::{Rng, samples};

/// How many random histories are written and read.
const TRIALS: usize = 4_000;

/// The name of a verdict, without its explanation.
fn verdict_name(verdict: &Verdict) -> &'static str {
    match verdict {
        Verdict::Pass => "pass",
        Verdict::Fail(_) => "fail",
        Verdict::Inconclusive(_) => "inconclusive",
    }
}

/// Parses a history, checks it with its declared or inferred model, and returns the verdict's name.
fn verdict(text: &str) -> &'static str {
    let parsed = formats::read(text, None).unwrap_or_else(|error| panic!("{error}:\n{text}"));
    let finding = check(text, &parsed, &CheckOptions::default());
    verdict_name(&finding.unwrap_or_else(|error| panic!("{error}:\n{text}")).verdict)
}

/// Serializes a history in every output format.
fn texts(written: &EventList) -> [String; 3] {
    [written.edn(), written.json(), written.json_lines()]
}

/// Generates a random key-value history over two keys. In about half of the histories, some reads
/// return a random value, which usually violates linearizability.
fn random(rng: &mut Rng) -> History<Kv, Reply> {
    let mut history = History::default();
    let mut open: Vec<(CallId, Kv)> = Vec::new();
    let mut values = [Value::default(), Value::default()];
    let wrong = [0, 6][rng.below(2)];
    let mut now = 0;
    for number in 0..(4 + rng.below(20)) as u64 {
        now += rng.below(3) as u64;
        if open.len() < 4 && rng.below(2) == 0 {
            let key = rng.below(2) as u64;
            let token = number + 1;
            let expected =
                [None, Some(token.saturating_sub(1 + rng.below(3) as u64))][rng.below(2)];
            let kv = match rng.below(4) {
                0 => Kv::Put { key, token },
                1 => Kv::Cas { key, expected: expected.filter(|token| *token > 0), token },
                2 => Kv::Append { key, token },
                _ => Kv::Get { key },
            };
            open.push((history.call([0, 1, 2][rng.below(3)], kv, SimTime(now)), kv));
        } else if !open.is_empty() {
            let (id, kv) = open.swap_remove(rng.below(open.len()));
            let value = &mut values[usize::from(kv.object() == 1)];
            let (next, mut reply) = KeyValueModel::apply(value, &kv);
            let outcome = match rng.below(12) {
                0 => continue,
                1 => Outcome::Unknown,
                2 => Outcome::Failed,
                roll => {
                    if roll < wrong && matches!(reply, Reply::Value(_)) {
                        reply = Reply::Value(Value::of(&[1 + rng.below(8) as u64]));
                    }
                    Outcome::Ok(reply)
                }
            };
            if outcome != Outcome::Failed {
                *value = next;
            }
            history.end(id, outcome, SimTime(now));
        }
    }
    history
}

#[test]
#[ignore = "full tier"]
fn histories_keep_their_verdict_in_every_format() {
    let mut rng = Rng(11);
    let mut seen = std::collections::BTreeMap::new();
    for _ in 0..TRIALS {
        let history = random(&mut rng);
        let ours = verdict_name(&linearizable::<KeyValueService>(&history, Budget::default()));
        let observes = |kv: &Kv| matches!(kv, Kv::Get { .. } | Kv::Cas { .. });
        let is_write_only = !history.calls.iter().any(|call| observes(&call.operation));
        let is_observed = history.calls.iter().any(|call| {
            matches!(call.outcome, Outcome::Ok(_)) && (is_write_only || observes(&call.operation))
        });
        let ours = if is_observed { ours } else { "inconclusive" };
        let written = EventList::of_run(&ExportedHistory::of::<KeyValueService>(&history));
        for text in texts(&written) {
            assert_eq!(verdict(&text), ours, "{history:?} as\n{text}");
        }
        *seen.entry(ours).or_insert(0) += 1;
    }
    assert!(seen["pass"] > TRIALS / 10 && seen["fail"] > TRIALS / 10, "{seen:?}");
}

#[test]
fn samples_keep_their_verdict_when_they_are_written_again() {
    let mut count = 0;
    for (name, text) in samples() {
        let Ok(first) = formats::read(&text, None) else { continue };
        let Ok(found) = check(&text, &first, &CheckOptions::default()) else { continue };
        for again in texts(&EventList::of(&first)) {
            assert_eq!(verdict(&again), verdict_name(&found.verdict), "{name} as\n{again}");
            let second = formats::read(&again, None).unwrap();
            let once_more = EventList::of(&second);
            assert_eq!(verdict(&once_more.edn()), verdict_name(&found.verdict), "{name}, twice");
        }
        count += 1;
    }
    assert!(count >= 20, "{count} samples were written again");
}

#[test]
fn every_reader_skips_a_byte_order_mark() {
    for (name, text) in samples() {
        let operations = |text: &str| formats::read(text, None).unwrap().operations;
        assert_eq!(operations(&format!("\u{feff}{text}")), operations(&text), "{name}");
    }
}
