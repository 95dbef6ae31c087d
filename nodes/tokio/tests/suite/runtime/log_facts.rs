//! A program that reports its replicated log gets the consensus invariants.

use std::io;

use rehearsal_tokio::prelude::*;

use super::Settings;

/// Each server reports a correct history, except that the second makes the selected mistake.
struct Reporter;

impl App for Reporter {
    const NAME: &str = "reporter";
    const SERVERS: u32 = 2;
    const CLIENTS: u32 = 0;
    const ROLES: &[&str] = &["leader", "follower"];
    const REPLICATES_LOG: bool = true;
    type Service = NoService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        let is_wrong = |mistake| node.index() == 1 && node.config().program == mistake;
        let term = if is_wrong(1) { 1 } else { node.index() as u64 + 1 };
        node.set_status("leader", term);
        node.leader_log(term, 1, [1].repeat(if is_wrong(2) { 1 } else { 2 }));
        node.applied(1, 1, Some(if is_wrong(3) { "b" } else { "a" }));
        node.applied(if is_wrong(4) { 1 } else { 2 }, 1, Some("a"));
        node.committed(2);
        node.committed(if is_wrong(5) { 1 } else { 2 });
        Ok(())
    }
}

#[test]
fn each_wrong_report_violates_its_invariant() {
    let violated = |mistake: usize| {
        let record = run::<Reporter>(&format!("duration = '1s'\nreporter.program = {mistake}"), 1);
        record.head.violations.first().map_or(String::new(), |first| first.property.clone())
    };
    let safety = ["", "election_safety", "leader_completeness", "state_machine_safety"];
    assert_eq!([0, 1, 2, 3].map(violated), safety);
    assert_eq!([4, 5].map(violated), ["applied_in_order", "monotonic_commit"]);
}
