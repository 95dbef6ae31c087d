//! Describes a trace row in an English sentence.

use rehearsal_sim::record::{Record, Row, RowKind};

use super::{contents, message, name, one_line};

/// Describes a row, without a full stop: `n3 receives RequestVote#1 from n4: term=2 last=8@1`.
pub fn sentence(record: &Record, row: &Row<'_>) -> String {
    let of = |node: Option<u32>| node.map_or("the network", |node| name(record, node));
    let (node, peer, text, message) = (of(row.node), of(row.peer), row.display(), message(row));
    let payload = || match contents(row).as_str() {
        "" => String::new(),
        contents => format!(": {contents}"),
    };
    let sentence = match row.kind {
        RowKind::Send => format!("{node} sends {message} to {peer}{}", payload()),
        RowKind::Deliver => format!("{node} receives {message} from {peer}{}", payload()),
        RowKind::Drop => format!("{message} from {node} to {peer} is dropped: {text}"),
        RowKind::Duplicate => format!("the network duplicates {message} from {node} to {peer}"),
        RowKind::Refused => format!("{peer} refused {message} from {node}"),
        RowKind::Call | RowKind::Reply | RowKind::Sync => format!("{node}: {text}"),
        RowKind::Note => format!("{node} reports: {text}"),
        RowKind::View => format!("{node} updates {text}"),
        RowKind::Violation => format!("violation: {text}"),
        RowKind::Timer | RowKind::Fault | RowKind::Boot | RowKind::SelfMessage => match row.node {
            Some(_) => format!("{node} {text}"),
            None => text.into_owned(),
        },
    };
    one_line(&record.labelled(&sentence))
}
