//! Tests that a partial outage fails, and that slow recovery and bad luck do not.

use std::collections::BTreeMap;

use rehearsal_experiments::authoring::*;
use rehearsal_experiments::prop::FailureKind;
use rehearsal_experiments::sim::assessment::Assessment;
use rehearsal_experiments::sim::record::RunSummary;
use rehearsal_experiments::try_check;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

static STORE: &[Entry] = &[Entry::of::<Store>()];

/// Selects the operations that the server rejects after a restart.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Config {
    odd_keys: bool,
    kind: Option<usize>,
    client: Option<u32>,
    /// For how long it rejects them. By default, it never stops.
    seconds: Option<u64>,
    /// Whether it also rejects them before the first restart.
    from_the_start: bool,
    /// Whether clients retry until they get a response.
    retries: bool,
    /// Whether the protocol declares that writes may fail.
    may_reject_writes: bool,
}
impl protocol::Config for Config {}

type Op = <KeyValueService as Service>::Operation;
type Reply = <KeyValueService as Service>::Reply;
type Value = <<KeyValueService as Service>::Model as Sequential>::State;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Packet {
    Request(CallId, Op),
    Response(CallId, Outcome<Reply>),
}
message!(Packet { Request, Response });

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Timer {
    Timeout(CallId),
    Recovered,
}
kinds!(Timer { Timeout, Recovered });

/// A durable store on `n1`, whose clients try each operation once by default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Store {
    values: BTreeMap<u64, Value>,
    replies: BTreeMap<CallId, Reply>,
    is_degraded: bool,
    calls: BTreeMap<CallId, Op>,
}

impl Store {
    fn apply(&mut self, id: CallId, op: &Op) -> Reply {
        let value = self.values.entry(op.object()).or_default();
        let apply = || {
            let (next, reply) = KeyValueService::apply(value, op);
            *value = next;
            reply
        };
        self.replies.entry(id).or_insert_with(apply).clone()
    }
}

impl Protocol for Store {
    declare!(
        "store",
        Config = Config,
        Role = ClientServer,
        Service = KeyValueService,
        Message = Packet,
        Timer = Timer,
        Record = (CallId, Op)
    );

    fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        let is_degraded = fx.incarnation() > 0 || fx.config().from_the_start;
        let mut store = Store { is_degraded, ..Store::default() };
        for (id, op) in recover(boot.disk, fx) {
            store.apply(id, &op);
        }
        if let Some(seconds) = fx.config().seconds {
            fx.arm(Timer::Recovered, Span::millis(1 + 1000 * seconds));
        }
        store
    }

    fn assess(config: &Config, run: &mut Assessment) {
        if config.may_reject_writes {
            run.explain_failures(Some("put"), "the store is read-only");
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match input {
            Input::Call { id, operation } => {
                self.calls.insert(id, operation);
                fx.send(NodeId(0), Packet::Request(id, operation));
                fx.arm(Timer::Timeout(id), Span::millis(300));
            }
            Input::Message { from, body: Packet::Request(id, op) } => {
                let config = fx.config();
                let is_selected = (!config.odd_keys || op.object() % 2 == 1)
                    && config.kind.is_none_or(|kind| kind == op.kind())
                    && config.client.is_none_or(|client| client == from.0);
                if !(self.is_degraded && is_selected) {
                    let reply = self.apply(id, &op);
                    fx.append((id, op));
                    fx.send_synced(from, Packet::Response(id, Outcome::Ok(reply)));
                }
            }
            Input::Message { body: Packet::Response(id, outcome), .. } => {
                fx.disarm(Timer::Timeout(id));
                fx.reply(id, outcome);
            }
            Input::Timer(Timer::Timeout(id)) if !fx.config().retries => {
                fx.reply(id, Outcome::Unknown);
            }
            Input::Timer(Timer::Timeout(id)) => {
                fx.send(NodeId(0), Packet::Request(id, self.calls[&id]));
                fx.arm(Timer::Timeout(id), Span::secs(2));
            }
            Input::Timer(Timer::Recovered) => self.is_degraded = false,
            _ => {}
        }
    }
}

fn scenario(settings: &str, rest: &str) -> String {
    format!(
        "protocol = 'store'\nduration = '14s'\ncluster = {{ servers = 1, clients = 3 }}\n\
         workload.rate = '30/s'\nworkload.keys = 4\nworkload.mix = {{ get = 0.5, put = 0.5 }}\n\
         fault = [{{ at = '2s', crash = 'n1', restart_after = '200ms' }}]\n\
         store = {{ {settings} }}\n{rest}"
    )
}

fn run(text: &str, seed: u64) -> RunSummary {
    let loaded = load_text(text.as_bytes(), &Request::of("store"), STORE)
        .unwrap_or_else(|report| panic!("{report}"));
    (STORE[0].run)(&loaded.plan, seed, &RunOptions::QUIET).head
}

const CORRECT: &str = "seconds = 0";
const PARTS: [(&str, &str); 5] = [
    ("odd_keys = true", " operations on key "),
    ("kind = 1", "`put` operations"),
    ("client = 2", " operations of client2"),
    ("kind = 0, odd_keys = true", "`get` operations on key "),
    ("client = 2, odd_keys = true", "operations of client2 on key "),
];

#[test]
fn a_client_kind_or_key_that_never_recovers_violates_progress() {
    for (settings, part) in PARTS {
        let head = run(&scenario(settings, ""), 1);
        let [violation] = &head.violations[..] else { panic!("{settings}: {}", head.headline()) };
        assert!(
            violation.property == "progress" && violation.message.contains(part),
            "{violation:?}"
        );
    }
}

#[test]
fn a_protocol_can_explain_the_failures_of_one_kind() {
    let head = |kind| run(&scenario(&format!("kind = {kind}, may_reject_writes = true"), ""), 1);
    assert!(head(1).legally_stuck.unwrap().ends_with(": the store is read-only"));
    assert_eq!([head(0).verdict, head(1).verdict], [RunVerdict::Fail, RunVerdict::Pass]);
}

#[test]
fn a_dead_shard_is_found_among_rare_keys() {
    let text = |settings| scenario(settings, "").replace("keys = 4", "keys = 200");
    assert!(run(&text("odd_keys = true"), 1).violations[0].message.contains("other keys"));
    assert_eq!(run(&text(CORRECT), 1).verdict, RunVerdict::Pass);
}

#[test]
fn recovery_lasts_until_every_part_has_recovered() {
    let bounds = "expect = [{ recovered_within = '1s' }, { recovered_within = '4s' }]";
    // These operations are too few to raise the overall failure rate much.
    let part = "client = 2, kind = 1";
    for (lasts, expected) in
        [(", seconds = 0", [true, true]), (", seconds = 3", [false, true]), ("", [false, false])]
    {
        let text =
            scenario(&format!("{part}{lasts}"), bounds).replace("clients = 3", "clients = 8");
        let found = run(&text, 1).expectations;
        assert_eq!([found[0].holds, found[1].holds], expected.map(Some), "{found:?}");
        assert!(expected[0] || found[0].measured.contains("of client2"), "{found:?}");
    }
}

#[test]
fn random_loss_is_no_outage() {
    for (seed, keys) in (0..12).zip(["keys = 4", "keys = 40", "keys = 400"].iter().cycle()) {
        let text = scenario(CORRECT, "network.loss = 0.3\nexpect = [{ progress = true }]");
        let text = text.replace("true }]", "true }, { recovered_within = '5s' }]");
        let head = run(&text.replace("keys = 4", keys), seed);
        assert_eq!(head.verdict, RunVerdict::Pass, "{:?}", head.expectations);
    }
}

#[test]
fn keys_that_never_work_are_inconclusive() {
    let head = run(&scenario("odd_keys = true, from_the_start = true", ""), 1);
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
    assert!(head.expectations[0].measured.contains("operations on key"));
}

#[test]
fn a_test_continues_a_stalled_run_up_to_its_bound() {
    for part in ["", ", odd_keys = true", ", retries = true"] {
        let text =
            |seconds| scenario(&format!("seconds = {seconds}{part}"), "").replace("30/s", "10/s");
        assert_eq!(run(&text(75), 1).verdict, RunVerdict::Fail);
        assert_eq!(try_check(&text(75), [1], STORE), Ok(()));
        assert!(try_check(&text(90), [1], STORE).unwrap_err().contains("violated: progress"));
    }
}

#[test]
fn durability_is_examined_only_by_a_read_after_the_restart() {
    let text = |settings| scenario(settings, "expect = [{ linearizable = true }]\n");
    let is_untested = |text: &str| run(text, 1).headline().contains("durability is untested");
    assert!(is_untested(&(text(CORRECT) + "workload.stop = '1s'")));
    assert!(!is_untested(&text(CORRECT)));
    // This run is too short for a verdict on `progress`.
    let unreadable = run(&text("kind = 0").replace("14s", "5s"), 1);
    assert_eq!(unreadable.verdict, RunVerdict::Inconclusive);
}

fn generated(settings: &str) -> Scenarios {
    let tables = format!("[store]\n{}", settings.replace(", ", "\n"));
    Scenarios::new(STORE[0]).role("servers", 1..=1).tables(&tables).regressions(None).cases(8)
}

#[test]
#[ignore = "full tier"]
fn generated_scenarios_distinguish_dead_shards_from_slow_ones() {
    let failure = generated("odd_keys = true").run().unwrap_err();
    assert_eq!(failure.property.as_deref(), Some("progress"), "{failure}");
    assert!(try_check(&failure.scenario.unwrap(), failure.seed, STORE).is_err());
    let failure = generated("odd_keys = true, from_the_start = true").run().unwrap_err();
    assert_eq!(failure.kind, FailureKind::Inconclusive, "{failure}");
    generated("odd_keys = true, seconds = 12").run().unwrap();
}

#[test]
#[ignore = "full tier"]
fn generated_scenarios_find_a_shard_that_hangs() {
    let failure = generated("odd_keys = true, retries = true").run().unwrap_err();
    assert_eq!(failure.property.as_deref(), Some("progress"), "{failure}");
    generated("odd_keys = true, retries = true, seconds = 12").run().unwrap();
}

#[test]
fn only_work_under_faults_is_useful() {
    let coverage = |at: &str| {
        let fault = format!("{CORRECT}\n[[fault]]\nat = '1us'\nfor = '1s'\n{at}");
        generated(&fault).max_faults(0).cases(1).run().unwrap()
    };
    assert_eq!(coverage("loss = 1.0").useful_runs, 0);
    let mild = coverage("loss = 0.01");
    assert_eq!(mild.useful_runs, mild.runs);
}
