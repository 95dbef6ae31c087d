//! Compatibility with rows that exist only as text: the records and scripts of version 0.1.0, and
//! [`TraceRow`](super::TraceRow).
//!
//! Old text is first translated to the current wording. Its detail is then the first candidate that
//! renders to that text. When you change the wording in `render.rs`, add a rule to [`REWORDED`].

use super::RowKind;
use super::detail::{
    CallOutcome, CloseReason, ConnectionChange, Detail, DropReason, FaultScope, FaultType,
    NodeFault, UnsyncedWrites, Wait,
};
use crate::node_id::with_names;
use crate::record::notation::readable;

/// An old phrase and its current wording. `{}` matches any text, which is copied unchanged.
type Rewording = (&'static str, &'static str);

/// The translation rules for each kind of row, applied in order.
#[rustfmt::skip]
const REWORDED: &[(&[RowKind], &[Rewording])] = &[
    (&[RowKind::Timer], &[("timer {} rings", "timer {} fires")]),
    (&[RowKind::Boot], &[
        ("boots again, with", "restarts with"),
        ("a clock that is wrong: by", "a clock error of"),
    ]),
    (&[RowKind::Deliver, RowKind::SelfMessage, RowKind::Call, RowKind::Refused], &[
        ("(waits until the node goes on)", "(waits until the node resumes)"),
    ]),
    (&[RowKind::Reply], &[
        ("call {} ends, and nobody knows how", "call {} has an unknown outcome"),
        ("call {} failed, without effect", "call {} failed with no effect"),
        ("call {} ends: ", "call {} returns "),
    ]),
    (&[RowKind::Sync], &[("refuses {} write", "fails to sync {} write")]),
    (&[RowKind::Drop], &[("the copy: ", "duplicate: ")]),
    (&[RowKind::Duplicate], &[
        ("the network makes a copy", "is duplicated"),
        ("gets a second copy", "is duplicated"),
    ]),
    (&[RowKind::Fault], &[
        ("the clock of {} is wrong: stands still", "clock freeze: {}"),
        ("the clock of {} is wrong: by {}ppm", "clock drift: {} by {}ppm"),
        ("the clock of {} is wrong: by", "clock offset: {} by"),
        ("clock-{} of {} ends", "clock {} ends: {}"),
        ("the processor of {} is slow:", "processor slowdown: {} by"),
        ("slow of {} ends", "processor slowdown ends: {}"),
        ("{} crashes again and again from here on", "crash loop: {}"),
        ("crash-loop of {} ends", "crash loop ends: {}"),
        ("the network is cut", "partition"),
        ("the network heals", "partition heals"),
        ("the network changes: {} ", "network {}: "),
        ("the network changes: clog", "network clog"),
        ("the network is as before: no more {} ", "network {} ends: "),
        ("the network is as before: no more clog", "network clog ends"),
        ("network loss", "message loss"),
        ("network burst", "burst loss"),
        ("network duplicate", "message duplication"),
        ("network corrupt", "message corruption"),
        ("network bandwidth", "bandwidth limit"),
        ("disks stall", "disk stall"),
        ("disks go on", "disk stall ends"),
        ("disks become slow", "disk slowdown"),
        ("disks are as fast as before", "disk slowdown ends"),
        ("disks are full", "disk full"),
        ("disks have room again", "disk full ends"),
        ("disks refuse every write", "disk write failure"),
        ("disks write again", "disk write failure ends"),
        ("disks read with errors", "disk read failure"),
        ("disks read well again", "disk read failure ends"),
        ("stands still", "is paused"),
        ("goes on", "resumes"),
        ("ends itself", "exits"),
        ("is clogged no more", "is unclogged"),
        ("can not read {} of its disk", "cannot read {} of its disk"),
        ("lost one is half-written", "lost one is torn"),
        ("will write its next record to the place of another", "will misdirect its next write"),
        ("a fault finds nobody to hit", "fault has no target"),
    ]),
];

/// Translates the text of a row of this kind, or of any kind, to the current wording.
fn reword(kind: Option<RowKind>, text: &str) -> String {
    let tables = REWORDED.iter().filter(|(kinds, _)| kind.is_none_or(|kind| kinds.contains(&kind)));
    let replace = |text: &str, old: &str, new: &str| {
        let (mut result, mut rest) = (String::new(), text);
        for (old, new) in old.split("{}").zip(new.split("{}")) {
            let (kept, after) = rest.split_once(old)?;
            result.extend([kept, new]);
            rest = after;
        }
        Some(result + rest)
    };
    let rules = tables.flat_map(|(_, rules)| *rules);
    rules.fold(text.to_owned(), |text, (old, new)| replace(&text, old, new).unwrap_or(text))
}

/// The detail and the payload of a row's text. Unknown text becomes the payload of a plain row.
pub(super) fn parse(kind: RowKind, original: &str) -> (Detail, String) {
    let text = reword(Some(kind), original);
    for detail in candidates(kind, &text) {
        let template = detail.text("\0");
        let payload = match template.split_once('\0') {
            _ if detail.text("") == text => Some(""),
            Some((start, end)) => text.strip_prefix(start).and_then(|rest| rest.strip_suffix(end)),
            None => None,
        };
        if let Some(payload) = payload {
            return (with_targets(detail.clone(), payload), payload.to_owned());
        }
    }
    (Detail::Plain, original.to_owned())
}

/// Sets a fault's targets to the words of its label that could be node names.
fn with_targets(mut detail: Detail, label: &str) -> Detail {
    if let Detail::FaultBegins(scope) | Detail::FaultEnds(scope) = &mut detail {
        let names = label.split([' ', ',']).filter(|word| word.starts_with(char::is_alphabetic));
        scope.targets = names.map(str::to_owned).collect();
    }
    detail
}

/// The details that a text of this kind can have, the more specific ones first.
fn candidates(kind: RowKind, text: &str) -> Vec<Detail> {
    let digits = text.split(|c: char| !c.is_ascii_digit());
    let numbers: Vec<u64> = digits.filter_map(|digits| digits.parse().ok()).collect();
    let first = numbers.first().copied().unwrap_or(0);
    let waits = [Some(Wait::Paused), Some(Wait::Busy), None];
    let word = |word: Option<&str>| word.unwrap_or_default().trim_end_matches(')').to_owned();
    match kind {
        RowKind::Boot => vec![Detail::Boot, Detail::Restart { records: first }],
        RowKind::Timer => vec![Detail::Timer],
        RowKind::Deliver | RowKind::SelfMessage => {
            waits.into_iter().flatten().map(Detail::Queued).collect()
        }
        RowKind::Drop => {
            let drop =
                |reason| [false, true].map(|is_duplicate| Detail::Drop { reason, is_duplicate });
            drop_reasons().flat_map(drop).collect()
        }
        RowKind::Duplicate => vec![Detail::Duplicate],
        RowKind::Refused => waits.map(Detail::Refused).into(),
        RowKind::Call => waits.map(|wait| Detail::Call { id: first, wait }).into(),
        RowKind::Reply => [CallOutcome::Ok, CallOutcome::Failed, CallOutcome::Unknown]
            .map(|outcome| Detail::Reply { id: first, outcome })
            .into(),
        RowKind::Sync => {
            vec![Detail::Synced { writes: first }, Detail::SyncFailed { writes: first }]
        }
        RowKind::Note if text.starts_with("connection #") => {
            use ConnectionChange::{
                Closed, Connecting, Established, Merged, OutOfOrder, Retransmitted,
            };
            let merged = Merged(numbers.get(1).copied().unwrap_or(0));
            let peer = word(text.rsplit(' ').next());
            [Connecting, Established, merged, Closed, Retransmitted, OutOfOrder]
                .into_iter()
                .chain(CLOSE_REASONS.map(ConnectionChange::Ended))
                .chain(drop_reasons().map(ConnectionChange::Dropped))
                .map(|change| Detail::Connection { number: first, peer: peer.clone(), change })
                .collect()
        }
        RowKind::Fault => faults(text, &numbers),
        RowKind::Violation => vec![Detail::Violation { property: word(text.split(' ').next()) }],
        RowKind::Send | RowKind::Note | RowKind::View => Vec::new(),
    }
}

fn faults(text: &str, numbers: &[u64]) -> Vec<Detail> {
    use NodeFault::{
        BitRot, Clog, ColdStart, MisdirectedWrite, Pause, ReadError, Resume, Unclog, Wipe,
    };
    let from_end = |nth| numbers.iter().rev().nth(nth).copied().unwrap_or(0);
    let last = from_end(0);
    let mut faults = vec![ColdStart, Pause, Resume, Clog, Unclog, MisdirectedWrite];
    faults.extend([BitRot(last), Wipe(last), ReadError(last)]);
    faults.extend([NodeFault::Kill, NodeFault::Terminate, NodeFault::Stop, NodeFault::Freeze]);
    for is_torn in [true, false] {
        for (lost, kept) in [(from_end(1), last), (last, 0), (0, last), (0, 0)] {
            let writes = UnsyncedWrites { lost, kept, is_torn };
            faults.extend([NodeFault::Crash(writes), NodeFault::Exit(writes)]);
        }
    }
    let mut details: Vec<Detail> = faults.into_iter().map(Detail::NodeFault).collect();
    details.extend([Detail::NoTarget, Detail::DuplicateDiscarded]);
    let amount = text.split_once(" by ").map(|(_, amount)| amount.to_owned());
    for kind in FAULT_TYPES {
        let scope = FaultScope::new(kind, Vec::new(), amount.clone());
        details.extend([Detail::FaultBegins(scope.clone()), Detail::FaultEnds(scope)]);
    }
    details
}

#[rustfmt::skip]
const FAULT_TYPES: [FaultType; 20] = {
    use FaultType::*;
    [
        Partition, Loss, BurstLoss, Duplication, Corruption, Latency, Bandwidth, Clog, Swizzle,
        DiskStall, DiskSlow, DiskFull, WriteErrors, ReadErrors, SlowProcessor, CrashLoop,
        ClockOffset, ClockDrift, ClockFreeze, RollingRestart,
    ]
};

const CLOSE_REASONS: [CloseReason; 8] = {
    use CloseReason::*;
    [ClosedByPeer, PeerDied, Reset, Refused, Replaced, HandshakeTimeout, DataTimeout, IdleTimeout]
};

#[rustfmt::skip]
fn drop_reasons() -> impl Iterator<Item = DropReason> {
    use DropReason::*;
    let simple = [
        Lost, Partition, Severed, LinkCut, NoRoute, QueueFull, InboxFull, Corrupt, ReceiverDown,
        HostDown, ProcessDown, Refused, NoConnection, ReceiverClosed, PowerLoss,
        HandshakeAbandoned, ConnectionClosed,
    ];
    simple.into_iter().chain(CLOSE_REASONS.map(ConnectionEnded))
}

/// Whether `recorded` is how version 0.1.0 printed the script output `actual`. `names` are the
/// names of the nodes.
///
/// The old debug notation differs from the current notation in punctuation and width, so only the
/// words are compared. Returns `false` if `recorded` contains no outdated wording or notation.
pub fn is_outdated_output(recorded: &[&str], actual: &[&str], names: &[String]) -> bool {
    let update = |line: &str| readable(&with_names(&reword(None, line), names)).into_owned();
    let words = |lines: &[&str]| {
        let text = lines.iter().map(|line| update(line)).collect::<Vec<_>>().join(" ");
        let words = text.split([' ', '(', ')', '{', '}', ',', ':', '=']);
        words.filter(|word| !word.is_empty()).map(str::to_owned).collect::<Vec<_>>()
    };
    // Version 0.1.0 printed a message's fields without its type: `sent: { term: 1 }`.
    let is_old = recorded.iter().any(|line| update(line) != *line || line.contains(": { "));
    // Until version 0.1.2, any text `NodeId(N)` in a message was replaced with a node's name.
    let has_other_ids = actual.iter().any(|line| with_names(line, names) != *line);
    (is_old || has_other_ids) && words(recorded) == words(actual)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_text_becomes_a_typed_row() {
        use RowKind::{Boot, Call, Drop, Fault, Note, Reply, Sync, Timer};
        #[rustfmt::skip]
        let cases = [
            (Timer, "timer Retry(3) rings", "timer Retry(3) fires"),
            (Boot, "boots again, with 1 record on disk", "restarts with 1 record on disk"),
            (Boot, "boots with a clock that is wrong: by 2ms", "boots with a clock error of 2ms"),
            (Call, "call 7: get(k1) (waits until the node goes on)", "call 7: get(k1) (waits until the node resumes)"),
            (Reply, "call 7 ends: [1]", "call 7 returns [1]"),
            (Reply, "call 7 ends, and nobody knows how", "call 7 has an unknown outcome"),
            (Sync, "refuses 2 writes, which are lost", "fails to sync 2 writes, which are lost"),
            (Drop, "the copy: connection reset", "duplicate: connection reset"),
            (Note, "connection #2: SYN dropped in transit: lost (peer n2)", "connection #2: SYN dropped in transit: lost (peer n2)"),
            (Fault, "the clock of n1 n2 is wrong: by 20ppm", "clock drift: n1 n2 by 20ppm"),
            (Fault, "the clock of n1 is wrong: stands still", "clock freeze: n1"),
            (Fault, "clock-offset of n1 ends", "clock offset ends: n1"),
            (Fault, "n1 crashes again and again from here on", "crash loop: n1"),
            (Fault, "the network changes: corrupt 5 %, n1", "message corruption: 5 %, n1"),
            (Fault, "the network is as before: no more loss 5 %", "message loss ends: 5 %"),
            (Fault, "the network changes: clog", "network clog"),
            (Fault, "the network heals", "partition heals"),
            (Fault, "disks write again: n3", "disk write failure ends: n3"),
        ];
        for (kind, old, new) in cases {
            let (detail, payload) = parse(kind, old);
            assert_ne!(detail, Detail::Plain, "{old}");
            assert_eq!(detail.text(&payload), new);
            assert_eq!(parse(kind, new), (detail, payload), "the current wording parses too");
        }
        let writes = UnsyncedWrites { lost: 2, kept: 0, is_torn: true };
        let exit = "ends itself: error 5, losing 2 writes that were not durable; \
                    the first lost one is half-written";
        assert_eq!(
            parse(Fault, exit),
            (Detail::NodeFault(NodeFault::Exit(writes)), "error 5".into())
        );
        assert_eq!(parse(Fault, "a bell goes on"), (Detail::Plain, "a bell goes on".into()));
    }

    #[test]
    fn old_script_output_matches_only_the_same_events() {
        let names = ["n1".to_owned()];
        let matches = |old, new| is_outdated_output(&[old], &[new], &names);
        assert!(matches("n1 timer Election rings", "n1 timer Election fires"));
        assert!(matches("n1 timers: Ping(NodeId(0))", "n1 timers: Ping(n1)"));
        assert!(matches("n1->n2 Put#1 sent: by=n1", "n1->n2 Put#1 sent: by=NodeId(0)"));
        assert!(!matches("n1->n2 Put#1 sent: by=n1", "n1->n2 Put#1 sent: by=NodeId(1)"));
        assert!(matches("n1->n2 Put#1 sent: { a: Some(1), b: 2 }", "n1->n2 Put#1 sent: a=1 b=2"));
        assert!(!matches("n1->n2 Put#1 sent: { a: Some(1), b: 2 }", "n1->n2 Put#1 sent: a=1 b=3"));
        assert!(!matches("n1 timer Election rings", "n1 timer Heartbeat fires"));
        assert!(!matches("n1 * Kept a=1", "n1 * Kept a 1"));
    }
}
