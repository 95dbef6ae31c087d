//! Tests that valid scenarios resolve to the expected plans.

use rehearsal_sim::distribution::{Distribution, KeyDistribution, Part, Quantile};
use rehearsal_sim::plan::{
    Clock, Damage, DiskFault, Expect, Fault, LinkRule, Load, Occurrence, Order, Processor,
    StopCondition, Target, When,
};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::random::Probability;
use rehearsal_sim::skew::{Drift, Offset, Skew};
use rehearsal_sim::time::{SimTime, Span};

use crate::catalog::{RaftConfig, SMALL, errors, valid};

fn nodes(ids: &[u32]) -> Target {
    Target::Nodes(ids.iter().copied().map(NodeId).collect())
}

fn probability(p: f64) -> Probability {
    Probability::from_f64(p).unwrap()
}

fn with(text: &str) -> String {
    format!("{SMALL}{text}")
}

fn fault(text: &str) -> Fault {
    let loaded = valid(&with(&format!("[[fault]]\nat = \"5s\"\n{text}\n")));
    loaded.plan.faults[0].fault.clone()
}

#[test]
fn a_small_scenario_gets_every_default() {
    let loaded = valid(SMALL);
    let plan = &loaded.plan;
    assert_eq!((plan.title.as_str(), plan.scenario.as_str()), ("test.toml", "test.toml"));
    assert_eq!((plan.seed, plan.duration), (1, Span::secs(20)));
    let names: Vec<&str> = plan.nodes.iter().map(|node| node.name.as_str()).collect();
    let expected = ["n1", "n2", "n3", "n4", "n5", "client1", "client2", "client3", "client4"];
    assert_eq!(names, expected);
    assert_eq!(plan.nodes[5].role, 1);
    assert_eq!(plan.network.latency, Distribution::Constant(Span::millis(1)));
    assert_eq!(
        (plan.network.loss, plan.network.duplicate),
        (Probability::NEVER, Probability::NEVER)
    );
    assert_eq!(plan.network.order, Order::Reordering);
    assert_eq!(plan.disk.sync_latency, Distribution::Constant(Span::micros(200)));
    assert_eq!((plan.disk.survives, plan.disk.torn), (Probability::NEVER, Probability::NEVER));
    assert_eq!((plan.disk.capacity, plan.supervisor.restart_after), (None, None));
    assert_eq!(plan.workload, None);
    assert!(plan.faults.is_empty() && plan.expectations.is_empty() && plan.bugs.is_empty());
    assert_eq!(plan.config.0.downcast_ref::<RaftConfig>(), Some(&RaftConfig::default()));
    assert!(loaded.remarks.is_empty());
    assert_eq!(loaded.text, SMALL);
}

#[test]
fn node_overrides_apply_per_key() {
    let loaded = valid(&with(
        r#"
        [processor]
        step = "50us"
        queue = 100
        [clock]
        offset = "-5ms..5ms"
        drift = "200ppm"
        [disk]
        sync_latency = "1ms"
        [node.n3.processor]
        step = { exponential = { mean = "2ms" } }
        cold_start = "200ms"
        [node.client1]
        clock = { drift = "-200ppm..100ppm" }
        disk = { sync_latency = "9ms" }
        "#,
    ));
    let plan = &loaded.plan;
    let step = |law| Processor { step: Some(law), queue: Some(100), cold_start: None };
    let all = step(Distribution::Constant(Span::micros(50)));
    assert_eq!(plan.processor, all);
    let offset = Skew { lo: Offset(-5_000_000), hi: Offset(5_000_000) };
    assert_eq!(plan.clock, Clock { offset, drift: Skew::fixed(Drift(200)) });
    let (n2, n3, client) = (&plan.nodes[1], &plan.nodes[2], &plan.nodes[5]);
    assert_eq!((&n2.processor, n2.clock, &n2.disk), (&None, None, &None));
    let own = Processor {
        cold_start: Some(Distribution::Constant(Span::millis(200))),
        ..step(Distribution::Exponential { mean: Span::millis(2) })
    };
    assert_eq!((n3.processor.as_ref(), n3.clock), (Some(&own), None));
    let drift = Skew { lo: Drift(-200), hi: Drift(100) };
    assert_eq!((client.name.as_str(), client.clock), ("client1", Some(Clock { offset, drift })));
    let disk = client.disk.as_ref().map(|disk| &disk.sync_latency);
    assert_eq!(disk, Some(&Distribution::Constant(Span::millis(9))));
}

#[test]
fn the_readme_scenario_resolves_correctly() {
    let loaded = valid(
        r#"
        title = "Raft: the leader crashes and comes back"
        protocol = "raft"
        duration = "20s"
        seed = 18446744073709551615
        bug = ["bug:E4", "commit-old-term"]
        [cluster]
        servers = 3
        clients = 2
        [raft]
        election_timeout = "150ms..400ms"
        [network]
        latency = { lognormal = { median = "1ms", p99 = "8ms" } }
        loss = 0.001
        order = "fifo"
        [workload]
        rate = "500/s"
        keys = { zipf = { count = 100, exponent = 0.99 } }
        mix = { get = 0.5, put = 0.4, cas = 0.1 }
        stop = "18s"
        [[fault]]
        at = "5s"
        crash = "leader"
        restart_after = "3s"
        [[expect]]
        linearizable = true
        "#,
    );
    let plan = &loaded.plan;
    assert_eq!((plan.seed, plan.bugs.as_slice()), (u64::MAX, [0, 1].as_slice()));
    assert_eq!(plan.network.order, Order::Fifo);
    assert_eq!(plan.network.loss, probability(0.001));
    let config = plan.config.0.downcast_ref::<RaftConfig>().unwrap();
    assert_eq!(config.election_timeout.hi, Span::millis(400));
    let workload = plan.workload.as_ref().unwrap();
    let gap = Distribution::Exponential { mean: Span::millis(2) };
    assert_eq!(workload.load, Load::Open { gap });
    assert_eq!(workload.keys, KeyDistribution::Zipf { count: 100, exponent: 0.99 });
    assert_eq!(workload.mix, [(0, 5), (1, 4), (2, 1)]);
    let end = SimTime(Span::secs(18).0);
    assert_eq!((workload.start, workload.stop), (SimTime::ZERO, Some(end)));
    let fault = &plan.faults[0];
    assert_eq!(fault.fault, Fault::Crash(Target::Leader));
    assert_eq!(
        (fault.when.clone(), fault.lasts),
        (When::At(SimTime(5_000_000_000)), Some(Span::secs(3)))
    );
}

#[test]
fn faults_of_processors_clocks_and_timers() {
    let step = Distribution::Constant(Span::millis(5));
    let leader = || Target::Leader;
    let slow = fault("slow = { nodes = \"leader\", step = \"5ms\" }");
    assert_eq!(slow, Fault::Slow { nodes: leader(), step: step.clone() });
    let turns = fault(
        "crash_loop = { nodes = [\"n1\"], up = { exponential = { mean = \"1s\" } }, down = \"5ms\" }",
    );
    let up = Distribution::Exponential { mean: Span::secs(1) };
    assert_eq!(turns, Fault::CrashLoop { nodes: nodes(&[0]), up, down: step });
    let jump = fault("clock_jump = { nodes = \"servers\", by = \"-5s\" }");
    let by = Offset(-5_000_000_000);
    assert_eq!(jump, Fault::ClockJump { nodes: nodes(&[0, 1, 2, 3, 4]), by });
    let shift = fault("clock_offset = { nodes = \"leader\", by = \"-5s\" }\nfor = \"1s\"");
    assert_eq!(shift, Fault::ClockOffset { nodes: leader(), by });
    let drift = fault("clock_drift = { nodes = \"leader\", by = \"-500ppm\" }");
    assert_eq!(drift, Fault::ClockDrift { nodes: leader(), by: Drift(-500) });
    assert_eq!(fault("clock_freeze = \"any\""), Fault::ClockFreeze(Target::Any));
    let fire = fault("fire = { nodes = \"followers\", timer = \"Election\" }");
    assert_eq!(fire, Fault::Fire { nodes: Target::Followers, timer: 0 });
}

#[test]
fn every_kind_of_fault() {
    assert_eq!(fault("crash = \"n3\""), Fault::Crash(nodes(&[2])));
    assert_eq!(fault("crash = [\"n3\", \"n1\"]"), Fault::Crash(nodes(&[2, 0])));
    assert_eq!(fault("crash = \"servers\""), Fault::Crash(nodes(&[0, 1, 2, 3, 4])));
    assert_eq!(fault("restart = \"servers\""), Fault::Restart(nodes(&[0, 1, 2, 3, 4])));
    assert_eq!(fault("pause = \"followers\""), Fault::Pause(Target::Followers));
    assert_eq!(fault("pause = [\"leader\"]"), Fault::Pause(Target::Leader));
    assert_eq!(
        fault("partition = [[\"n1\", \"leader\"], [\"n2\", \"clients\"]]"),
        Fault::Partition(vec![vec![nodes(&[0]), Target::Leader], vec![nodes(&[1, 5, 6, 7, 8])],])
    );
    assert_eq!(
        fault("one_way = { from = \"leader\", to = [\"n1\", \"n2\"] }"),
        Fault::OneWay { from: Target::Leader, to: nodes(&[0, 1]) }
    );
    let cut = |a, b| Fault::Partition(vec![vec![a], vec![b]]);
    assert_eq!(fault("isolate = \"n2\""), cut(nodes(&[1]), nodes(&[0, 2, 3, 4])));
    assert_eq!(fault("isolate = \"client1\""), cut(nodes(&[5]), nodes(&[0, 1, 2, 3, 4])));
    assert_eq!(fault("isolate = \"leader\""), cut(Target::Leader, Target::Followers));
    assert_eq!(fault("loss = 0.2"), Fault::Loss(probability(0.2)));
    assert_eq!(
        fault("latency = \"80ms\""),
        Fault::Latency(Distribution::Constant(Span::millis(80)))
    );
}

#[test]
fn every_kind_of_disk_fault() {
    let of = |text: &str, target: Target, meaning: DiskFault| {
        assert_eq!(fault(text), Fault::Disk { target, fault: meaning }, "{text}");
    };
    let n1 = || nodes(&[0]);
    of("disk_stall = \"n1\"", n1(), DiskFault::Stall);
    let slow = DiskFault::Slow(Distribution::Constant(Span::millis(50)));
    of("disk_slow = { nodes = \"leader\", sync_latency = \"50ms\" }", Target::Leader, slow);
    of("disk_full = \"any\"", Target::Any, DiskFault::Full);
    of("write_error = [\"n1\", \"n2\"]", nodes(&[0, 1]), DiskFault::WriteError);
    of("read_error = \"n1\"", n1(), DiskFault::ReadError);
    of("bit_rot = { nodes = \"n1\" }", n1(), DiskFault::BitRot { records: 1 });
    let two = DiskFault::BitRot { records: 2 };
    of("bit_rot = { nodes = \"minority\", records = 2 }", Target::Minority, two);
    of("misdirected_write = \"n1\"", n1(), DiskFault::MisdirectedWrite);
    of("wipe = \"n1\"", n1(), DiskFault::Wipe);
    let loaded = valid(&with("[disk]\ndamage = \"beyond_budget\"\n"));
    assert_eq!(loaded.plan.disk.damage, Damage::BeyondBudget);
    let loaded = valid(&with("[[fault]]\nat = \"1s\"\nwipe = \"n1\"\nrestart_after = \"2s\"\n"));
    assert_eq!(loaded.plan.faults[0].lasts, Some(Span::secs(2)));
}

#[test]
fn every_kind_of_expectation() {
    let expect = |text: &str| {
        let loaded = valid(&with(&format!("[[expect]]\n{text}\n")));
        let expectation = loaded.plan.expectations[0].clone();
        (expectation.expect, expectation.text)
    };
    let written = |text: &str, meaning: Expect| assert_eq!(expect(text), (meaning, text.into()));
    written("linearizable = true", Expect::Linearizable);
    written("progress = true", Expect::Progress);
    written("election_safety = true", Expect::Holds("election_safety".into()));
    written("violates = \"log_matching\"", Expect::Violates("log_matching".into()));
    written("violates = \"panicked\"", Expect::Violates("panicked".into()));
    let latency = |one_in| Expect::LatencyAtMost { one_in, bound: Span::millis(20) };
    written("p50_at_most = \"20ms\"", latency(2));
    written("p90_at_most = \"20ms\"", latency(10));
    written("p95_at_most = \"20ms\"", latency(20));
    written("p99_at_most = \"20ms\"", latency(100));
    written("p999_at_most = \"20ms\"", latency(1000));
    let slow = |one_in| Expect::LatencyAtLeast { one_in, bound: Span::millis(20) };
    written("p50_at_least = \"20ms\"", slow(2));
    written("p95_at_least = \"20ms\"", slow(20));
    written("p99_at_least = \"20ms\"", slow(100));
    let throughput = Expect::ThroughputAtLeast { operations: 450, per: Span::secs(1) };
    written("throughput_at_least = \"450/s\"", throughput);
    written("error_rate_at_most = 0.01", Expect::ErrorRateAtMost(probability(0.01)));
    written("unavailable_at_most = \"1s\"", Expect::UnavailableAtMost(Span::secs(1)));
    written("recovered_within = \"2s\"", Expect::RecoveredWithin(Span::secs(2)));
    written("leaders_at_most = 1", Expect::LeadersAtMost(1));
    let metric = Expect::Metric { name: "elections".into(), min: Some(2), max: None };
    written("metric.elections = { min = 2 }", metric);
}

#[test]
fn during_restricts_an_expectation_to_a_window() {
    let loaded = valid(&with("[[expect]]\nleaders_at_most  =  1\nduring = '5s..10s'\n"));
    let expectation = &loaded.plan.expectations[0];
    assert_eq!(expectation.text, "leaders_at_most = 1, during = \"5s..10s\"");
    let (from, to) = (SimTime(5_000_000_000), SimTime(10_000_000_000));
    assert_eq!(expectation.during, Some((from, to)));
}

#[test]
fn expectations_with_an_unmatched_where_are_skipped() {
    let texts = |condition: &str| {
        let loaded = valid(&with(&format!(
            "[cluster]\nservers = 5\n[[expect]]\nprogress = true\nwhere = {condition}\n"
        )));
        loaded.plan.expectations.iter().map(|one| one.text.clone()).collect::<Vec<_>>()
    };
    assert_eq!(
        texts("{ duration = \"20s\" }"),
        ["progress = true, where = { duration = \"20s\" }"]
    );
    assert_eq!(texts("{ \"cluster.servers\" = [3, 5] }").len(), 1);
    assert!(texts("{ duration = \"20s\", \"cluster.servers\" = 3 }").is_empty());
}

#[test]
fn links_can_differ_in_one_or_both_directions() {
    let loaded = valid(&with(
        "[[network.link]]\nfrom = \"n1\"\nto = [\"n2\", \"clients\"]\nloss = 0.5\n\
         [[network.link]]\nbetween = [\"n1\", \"n2\"]\nlatency = \"5ms\"\norder = \"fifo\"\n\
         [[network.link]]\nbetween = [\"servers\", \"servers\"]\nduplicate = 1\n",
    ));
    let ids = |ids: &[u32]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
    let plain = LinkRule {
        from: ids(&[0]),
        to: ids(&[1, 5, 6, 7, 8]),
        loss: Some(probability(0.5)),
        ..LinkRule::default()
    };
    let both = LinkRule {
        to: ids(&[1]),
        latency: Some(Distribution::Constant(Span::millis(5))),
        loss: None,
        order: Some(Order::Fifo),
        ..plain.clone()
    };
    let back = LinkRule { from: ids(&[1]), to: ids(&[0]), ..both.clone() };
    let links = &loaded.plan.network.links;
    assert_eq!(links[..3], [plain, both, back]);
    assert_eq!(links.len(), 4, "within a role both directions are the same links");
}

#[test]
fn closed_loops_have_a_user_for_each_client() {
    let load = |text: &str| {
        valid(&with(&format!("[workload]\nthink = \"10ms\"\n{text}"))).plan.workload.unwrap().load
    };
    let think = Distribution::Constant(Span::millis(10));
    assert_eq!(load(""), Load::Closed { users: 4, think: think.clone() });
    assert_eq!(load("users = 50"), Load::Closed { users: 50, think });
    let even = valid(&with("[workload]\nrate = \"30/m\"\narrivals = \"constant\"\n"));
    let gap = Distribution::Constant(Span::secs(2));
    let workload = even.plan.workload.unwrap();
    assert_eq!((workload.load, workload.mix), (Load::Open { gap }, vec![(0, 1), (1, 1), (2, 1)]));
}

/// Returns every form of distribution in scenario syntax, with its parsed value.
fn distributions() -> Vec<(&'static str, Distribution)> {
    let ms = Span::millis;
    let part = |share, law| Part { share: probability(share), law };
    let row = |up_to, span| Quantile { up_to: probability(up_to), span };
    vec![
        ("'2ms'", Distribution::Constant(ms(2))),
        ("{ constant = '2ms' }", Distribution::Constant(ms(2))),
        ("'1ms..9ms'", Distribution::Uniform { from: ms(1), to: ms(9) }),
        (
            "{ uniform = { from = '1ms', to = '9ms' } }",
            Distribution::Uniform { from: ms(1), to: ms(9) },
        ),
        ("{ exponential = { mean = '5ms' } }", Distribution::Exponential { mean: ms(5) }),
        (
            "{ lognormal = { median = '1ms', p99 = '8ms' } }",
            Distribution::Lognormal { median: ms(1), p99: ms(8) },
        ),
        (
            "{ normal = { mean = '5ms', sd = '1ms' } }",
            Distribution::Normal { mean: ms(5), sd: ms(1) },
        ),
        (
            "{ pareto = { shortest = '1ms', exponent = 1.5 } }",
            Distribution::Pareto { shortest: ms(1), exponent: 1.5 },
        ),
        (
            "{ weibull = { scale = '5ms', shape = 1 } }",
            Distribution::Weibull { scale: ms(5), shape: 1.0 },
        ),
        (
            "{ mixture = [{ share = 0.9, law = '1ms' }, { share = 0.1, law = '2ms..9ms' }] }",
            Distribution::Mixture(vec![
                part(0.9, Distribution::Constant(ms(1))),
                part(0.1, Distribution::Uniform { from: ms(2), to: ms(9) }),
            ]),
        ),
        (
            "{ empirical = [[0.5, '1ms'], [1, '40ms']] }",
            Distribution::Empirical(vec![row(0.5, ms(1)), row(1.0, ms(40))]),
        ),
        ("{ samples = ['7ms', '1ms'] }", Distribution::Samples(vec![ms(7), ms(1)])),
    ]
}

/// Every key that takes a distribution accepts all of its forms.
#[test]
fn every_distribution_is_accepted_by_every_key() {
    for (written, law) in distributions() {
        let plan = valid(&with(&format!(
            "[network]\nlatency = {written}\n\
             [[network.link]]\nbetween = ['n1', 'n2']\nlatency = {written}\n\
             [disk]\nsync_latency = {written}\n\
             [workload]\nthink = {written}\n\
             [[fault]]\nat = '1s'\nfor = '1s'\nlatency = {written}\n\
             [[fault]]\nevery = {written}\ncrash = 'n1'\n\
             [[fault]]\non = {{ rank = 'leader' }}\nafter = {written}\ncrash = 'leader'\n"
        )))
        .plan;
        let found = |what, found: Option<&Distribution>| assert_eq!(found, Some(&law), "{what}");
        found("network", Some(&plan.network.latency));
        found("link", plan.network.links[0].latency.as_ref());
        found("disk", Some(&plan.disk.sync_latency));
        match &plan.workload.unwrap().load {
            Load::Closed { think, .. } => found("think", Some(think)),
            load => panic!("a closed loop, not {load:?}"),
        }
        assert_eq!(plan.faults[0].fault, Fault::Latency(law.clone()));
        match &plan.faults[1].when {
            When::Every { gap, .. } => found("every", Some(gap)),
            when => panic!("{when:?}"),
        }
        match &plan.faults[2].when {
            When::On(trigger) => found("after", Some(&trigger.after)),
            when => panic!("{when:?}"),
        }
    }
}

#[test]
fn ends_on_sets_a_stop_condition() {
    let ends = |written: &str| valid(&format!("{written}\n{}", with(""))).plan.ends_on;
    assert_eq!(ends(""), None);
    let occurrence = Occurrence::Rank { rank: "leader".to_owned(), on: vec![NodeId(1)] };
    let ending = StopCondition { occurrence, nth: 3 };
    assert_eq!(ends("ends_on = { rank = 'leader', node = 'n2', nth = 3 }"), Some(ending));
}

/// Faults that select nodes by role or by dynamic target never count as contradictory.
#[test]
fn only_definite_fault_conflicts_are_errors() {
    let fine = [
        "at='1s'\ncrash='leader'|at='2s'\nrestart='n3'",
        "at='1s'\ncrash='n1'|at='2s'\ncrash='servers'",
        "at='1s'\ncrash='n1'\nrestart_after='1s'|at='2s'\ncrash='n1'",
        "at='9s'\nrestart='n1'|at='1s'\ncrash='n1'",
        "at='1s'\ncrash='n1'|at='2s'\nrestart='servers'|at='3s'\ncrash='n1'",
        "at='1s'\ncrash='n1'|at='2s'\npause='servers'",
        "every='1s'\nwipe='n1'|at='5s'\nrestart='n1'",
    ];
    let text =
        |faults: &str| with(&format!("[[fault]]\n{}\n", faults.replace('|', "\n[[fault]]\n")));
    for faults in fine {
        assert!(valid(&text(faults)).remarks.is_empty(), "{faults}");
    }
    let down = errors(&text("at='1s'\ncrash='servers'|at='2s'\ncrash='n4'"));
    assert!(down.contains("`n4` is already down at 2s"), "{down}");
}

#[test]
fn a_swarm_budget_is_positive_and_needs_faults() {
    let swarm = |keys: &str| with(&format!("[swarm]\n{keys}\n"));
    assert!(errors(&swarm("budget = 0")).contains("expected a positive integer"));
    assert!(valid(&swarm("budget = 1")).remarks.is_empty());
    let calm = valid(&swarm("budget = 1\nprofiles = { calm = 1 }")).remarks.to_string();
    assert!(calm.contains("`budget` has no effect"), "{calm}");
}

#[test]
fn duration_is_limited_to_ten_years() {
    valid("protocol = \"raft\"\nduration = \"365d\"\n");
    assert!(errors("protocol = \"raft\"\nduration = \"3651d\"\n").contains("10 years"));
}

#[test]
fn a_protocol_without_calls_needs_no_workload() {
    let loaded = valid("protocol = \"gossip\"\nduration = \"1m\"\n[cluster]\npeers = 1000\n");
    assert_eq!(loaded.plan.nodes[999].name, "n1000");
}
