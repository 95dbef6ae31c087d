//! The text of messages and operator state in traces and the replay.

use std::fmt;

use rehearsal_sim::protocol::Kinds;

use super::large_state::StateMessage;
use super::message::{Message, StoreAck, StoreRequest};
use super::operator::State;
use super::record::{Buffer, Mark};

/// Sums of up to this many keys are listed.
const LISTED: usize = 3;

/// Summarizes an operator's state, unless it has none.
pub(super) fn state(state: &State) -> Option<String> {
    Some(match state {
        State::Nothing => return None,
        State::Read(partitions) => {
            format!("read {}", partitions.iter().map(|partition| partition.next).sum::<u64>())
        }
        State::Sums(sums, _) if sums.is_empty() => "sum 0".to_owned(),
        State::Sums(sums, _) if sums.len() <= LISTED => {
            format!("sum {}", Vec::from_iter(sums.values().map(i64::to_string)).join(" and "))
        }
        State::Sums(sums, _) => format!("{} sums", sums.len()),
        other => format!("{} entries", other.entries()),
    })
}

fn write_buffer(buffer: &Buffer, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match &buffer.records[..] {
        [] => Ok(()),
        [record] => write!(f, " k{} = {}", record.key, record.value),
        records => write!(f, " {} records", records.len()),
    }?;
    match buffer.mark {
        None => Ok(()),
        Some(Mark::Barrier(barrier)) => write!(f, " barrier {}", barrier.checkpoint),
        Some(Mark::Watermark(time)) => write!(f, " watermark {}", time.0),
        Some(Mark::Idle) => f.write_str(" idle"),
        Some(Mark::Resume(None)) => f.write_str(" start"),
        Some(Mark::Resume(Some(checkpoint))) => write!(f, " resume from checkpoint {checkpoint}"),
        Some(Mark::Commit(checkpoint)) => write!(f, " commit checkpoint {checkpoint}"),
        Some(Mark::End(_)) => f.write_str(" end of stream"),
    }
}

pub(super) fn write_message(message: &Message, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let kind = Message::KINDS[message.kind()];
    if let Some(message) = StateMessage::of(message) {
        return write!(f, "{kind} {message}");
    }
    match message {
        Message::Records { way, number, buffer } => {
            f.write_str(kind)?;
            write_buffer(buffer, f)?;
            write!(f, " | buffer {number} of channel {}", way.channel)
        }
        Message::Credit { way, heard, limit } => {
            write!(f, "{kind} up to buffer {limit} of channel {}, {heard} received", way.channel)
        }
        Message::Deploy(of) => match of.restore {
            Some((from, _)) => write!(f, "{kind} attempt {} from checkpoint {from}", of.attempt),
            None => write!(f, "{kind} attempt {}", of.attempt),
        },
        Message::Trigger(cut) | Message::Complete(cut) => {
            let name = if cut.is_savepoint { "savepoint" } else { "checkpoint" };
            write!(f, "{kind} {name} {}", cut.checkpoint)
        }
        Message::Put(StoreRequest::Snapshot { checkpoint, task, snapshot, .. })
        | Message::Got { checkpoint, task, snapshot } => {
            write!(f, "{kind} checkpoint {checkpoint} of task {task}")?;
            state(&snapshot.state).map_or(Ok(()), |state| write!(f, ": {state}"))
        }
        Message::Saved { checkpoint, task, .. }
        | Message::Kept(StoreAck::Snapshot { checkpoint, task })
        | Message::Incomplete { checkpoint, task }
        | Message::Get { checkpoint, task } => {
            write!(f, "{kind} checkpoint {checkpoint} of task {task}")
        }
        other => write!(f, "{other:?}"),
    }
}
