//! Tests Raft's optional features, under faults and with scripted message schedules.

use rehearsal_protocols_consensus::raft::Bug;
use rehearsal_protocols_testing::{leader_faults, plan};
use rehearsal_sim::bug::PlantedBug;
use rehearsal_sim::plan::{Fault, Plan, PlannedFault, Target};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::RunVerdict;
use rehearsal_sim::time::SimTime;
use serde_json::{Value, json};

use super::{raft, run, run_script};

fn with(options: &Value, servers: u32) -> Plan {
    let mut plan = plan(raft(), &[servers, 4], leader_faults());
    plan.config = (raft().configure)(options).unwrap();
    plan
}

/// Runs each option alone and all of them together. The `plan` option transfers leadership twice
/// during the run.
#[test]
#[ignore = "full tier"]
fn every_option_is_safe_and_live_under_leader_faults() {
    let all = json!({
        "pre_vote": true, "leader_stickiness": true, "check_quorum": true, "conflict_hints": true,
        "max_in_flight": 8, "max_batch": 2, "reads": "read-index",
        "plan": [{ "at": "5s", "transfer": "n2" }, { "at": "12s", "transfer": "n3" }],
    });
    let mut configs = vec![all.clone()];
    for (key, value) in all.as_object().unwrap() {
        let mut alone = json!({});
        alone[key] = value.clone();
        configs.push(alone);
    }
    let mut hits = std::collections::BTreeMap::new();
    for options in &configs {
        for seed in 0..6 {
            let servers = if seed % 2 == 0 { 3 } else { 5 };
            let head = run(&with(options, servers), seed).head;
            assert_eq!(head.verdict, RunVerdict::Pass, "{options}, seed {seed}: {head:#?}");
            assert_eq!(head.operations.ok, head.operations.called, "{options}, seed {seed}");
            for (name, value) in &head.metrics {
                *hits.entry(name.to_string()).or_insert(0) += value;
            }
        }
    }
    for probe in [
        "pre_vote_refused",
        "vote_request_ignored",
        "leader_deserted",
        "read_by_round",
        "leadership_transferred",
    ] {
        assert!(hits[probe] > 0, "{probe} never happened: {hits:?}");
    }
}

/// A server with the longest log but the lowest term must learn the current term from pre-vote
/// rejections (etcd issue 8501).
#[test]
fn a_pre_vote_rejection_carries_the_current_term() {
    let script = "
        boot
        advance 1s
        fire n1 Election
        settle
        call client1 put k1
        deliver client1->n1
        drop n1->*
        sync n1
        drop all
        crash n1
        advance 1s
        fire n2 Election
        deliver n2->n3
        deliver n3->n2
        sync n2
        deliver n2->n3
        sync n3
        deliver n3->n2
        drop all
        crash n2
        restart n1
        advance 1s
        fire n1 Election
        deliver n1->n3
        drop n1->n2";
    let again = "
        deliver n3->n1
        sync n1
        fire n1 Election
        drop n1->n2
        deliver n1->n3
        deliver n3->n1
        sync n1";
    let mut plan = plan(raft(), &[3, 1], Vec::new());
    let options = json!({ "pre_vote": true, "noop_at_term_start": false });
    plan.config = (raft().configure)(&options).unwrap();
    let lines = run_script(&plan, &format!("{script}\n{again}"));
    let campaigns =
        |lines: &[String]| lines.iter().any(|line| line.contains("n1 * candidate in epoch 3"));
    assert!(campaigns(&lines), "{lines:#?}");
    let bugs = (raft().bugs)();
    let ignored = bugs.iter().position(|bug| bug.slug == "old-pre-vote-ignored").unwrap();
    plan.bugs = vec![ignored];
    let lines = run_script(&plan, &format!("{script}\nin-flight"));
    assert_eq!(lines.last().unwrap(), "nothing is in flight", "{lines:#?}");
}

/// With `leader_stickiness`, a follower with an active leader votes only for the target of a
/// leadership transfer.
#[test]
fn sticky_followers_vote_only_for_a_transfer_target() {
    let mut plan = plan(raft(), &[3, 1], Vec::new());
    let sticky = json!({ "leader_stickiness": true, "plan": [{ "transfer": "n2" }] });
    plan.config = (raft().configure)(&sticky).unwrap();
    let elect = "
        boot
        advance 1s
        fire n1 Election
        settle
        advance 100ms";
    let early = run_script(&plan, &format!("{elect}\nfire n3 Election\nin-flight"));
    assert_eq!(early.last().unwrap(), "nothing is in flight", "{early:#?}");
    let sent = run_script(&plan, &format!("{elect}\nfire client1 Plan\nsettle\nshow n2"));
    assert!(sent.iter().any(|line| line.contains("n2 * leader in epoch 2")), "{sent:#?}");
    // Without a transfer, the followers ignore a candidate even though its election timeout has
    // expired.
    let unsolicited = run_script(
        &plan,
        &format!(
            "{elect}\ncrash n3\nrestart n3\nadvance 140ms\nfire n1 Heartbeat\ndeliver n1->n2
        drop n1->n3\nadvance 20ms\nfire n3 Election\nsync n3\ndeliver n3->*\nin-flight"
        ),
    );
    assert!(
        unsolicited.iter().any(|line| line.contains("n3->n2 RequestVote#1 arrives")),
        "{unsolicited:#?}"
    );
    assert!(
        !unsolicited.iter().any(|line| line.contains("VoteReply#1 sent: term=2")),
        "{unsolicited:#?}"
    );
}

/// After sending `TimeoutNow`, a leader stops using its lease, and reads wait for a heartbeat
/// round.
#[test]
fn a_leadership_transfer_ends_the_lease() {
    let mut plan = plan(raft(), &[3, 1], Vec::new());
    let options = json!({
        "reads": "lease", "leader_stickiness": true, "plan": [{ "transfer": "n2" }],
    });
    plan.config = (raft().configure)(&options).unwrap();
    let elect = "
        boot
        advance 1s
        fire n1 Election
        settle
        fire n1 Heartbeat
        settle";
    let read = "
        call client1 get k1
        deliver client1->n1
        in-flight";
    let leased = run_script(&plan, &format!("{elect}\n{read}"));
    assert!(leased.last().unwrap().contains("n1->client1 Response#1"), "{leased:#?}");
    let late = run_script(&plan, &format!("{elect}\nadvance 149ms\n{read}"));
    assert!(!late.last().unwrap().contains("Response"), "the lease is over: {late:#?}");
    // Drop `TimeoutNow`, so that the leader aborts the transfer after an election timeout.
    let transfer = "
        fire client1 Plan
        deliver client1->n1
        drop all
        advance 300ms
        fire n1 Heartbeat
        settle
        fire n1 Heartbeat
        settle";
    let after = run_script(&plan, &format!("{elect}\n{transfer}\n{read}"));
    assert!(!after.last().unwrap().contains("Response"), "{after:#?}");
}

/// A candidate needs three of five votes, and n5 is down. Too few voters have logs as short as
/// those of n1 and n2, so only n3 or n4 can win.
#[test]
#[ignore = "full tier"]
fn only_sufficiently_up_to_date_logs_win_elections() {
    let logs = json!({ "initial_logs": {
        "n1": [1], "n2": [1, 1], "n3": [1, 1, 1], "n4": [1, 1, 1, 1], "n5": [1, 1, 1, 1, 1]
    } });
    let mut plan = with(&logs, 5);
    let n5 = Fault::Crash(Target::Nodes(vec![NodeId(4)]));
    plan.faults = vec![PlannedFault::once(SimTime::ZERO, None, n5)];
    let mut leaders = std::collections::BTreeSet::new();
    for seed in 0..40 {
        let record = run(&plan, seed);
        assert_eq!(record.head.verdict, RunVerdict::Pass, "seed {seed}: {:#?}", record.head);
        let first = record.standings.iter().find(|change| change.rank == "leader").unwrap();
        assert!(first.epoch > 1, "terms continue from the initial logs");
        leaders.insert(first.node);
    }
    assert_eq!(leaders.into_iter().collect::<Vec<u32>>(), [2, 3]);
}

/// Initial logs are written only to an empty disk. Reloading them after a crash would lose the
/// entries committed since.
#[test]
#[ignore = "full tier"]
fn initial_logs_are_read_once() {
    let plan = with(&json!({ "initial_logs": { "n1": [1, 1, 1], "n2": [1], "n3": [1, 2] } }), 3);
    for seed in 0..6 {
        let head = run(&plan, seed).head;
        assert_eq!(head.verdict, RunVerdict::Pass, "seed {seed}: {head:#?}");
        assert_eq!(head.operations.ok, head.operations.called, "seed {seed}");
    }
}

/// `timeout-drawn-once` and `vote-keeps-timer` affect only failover time. Two of three servers are
/// up and the timeout range is narrow, so two fixed timeouts can split the vote repeatedly.
#[test]
#[ignore = "full tier"]
fn timer_bugs_affect_failover_time_but_not_safety() {
    let mut plan = with(&json!({ "election_timeout": "150ms..170ms" }), 3);
    plan.workload = None;
    plan.expectations.clear();
    let n3 = Fault::Crash(Target::Nodes(vec![NodeId(2)]));
    plan.faults = vec![PlannedFault::once(SimTime::ZERO, None, n3)];
    let mut mean = |bug: Option<Bug>| {
        let place = bug.map(|bug| Bug::ALL.iter().position(|known| *known == bug).unwrap());
        plan.bugs = place.into_iter().collect();
        let runs = (0..200).map(|seed| run(&plan, seed).head);
        let times = runs.map(|head| {
            assert_eq!(head.verdict, RunVerdict::Pass, "{head:#?}");
            head.metrics["leaderless_ns"]
        });
        times.sum::<i64>() / 200
    };
    let right = mean(None);
    assert!(mean(Some(Bug::TimeoutDrawnOnce)) > right * 11 / 10);
    assert_ne!(mean(Some(Bug::VoteKeepsTimer)), right);
}
