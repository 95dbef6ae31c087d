//! The text of messages in traces and the replay. A message that concerns only the first partition
//! does not name it.

use std::fmt::{self, Display, Formatter};
use std::sync::Arc;

use rehearsal_protocols_consensus::raft;
use rehearsal_sim::protocol::{Kinds, Message as _, NodeId};

use super::TopicPartition;
use super::api::{Data, Error, Fetched, Request, Response};
use super::config::Acks;
use super::message::RaftMessage;
use super::metadata::Metadata;
use super::record::{Batch, Body};

/// Up to this many records are listed by their keys.
const LISTED: u64 = 3;

/// Displays a list of brokers, separated by spaces.
pub(super) struct Brokers<'a>(pub(super) &'a [NodeId]);

impl Display for Brokers<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut sorted = self.0.to_vec();
        sorted.sort_unstable();
        f.write_str(&Vec::from_iter(sorted.iter().map(|node| format!("{node:?}"))).join(" "))
    }
}

/// Starts the part of a message that concerns one of its `count` partitions.
fn begin_part(
    index: usize,
    count: usize,
    id: TopicPartition,
    f: &mut Formatter<'_>,
) -> fmt::Result {
    f.write_str(if index > 0 { "; " } else { " " })?;
    if count == 1 && id == TopicPartition::FIRST { Ok(()) } else { write!(f, "{id:?} ") }
}

fn write_records(batch: &Batch, f: &mut Formatter<'_>) -> fmt::Result {
    if !matches!(batch.body, Body::Records(_) | Body::Compacted(_)) {
        return write!(f, "{batch:?}");
    }
    let keys = batch.records().map(|(_, record)| Some(format!("k{}", record.key?)));
    match (batch.count() <= LISTED).then(|| keys.collect::<Option<Vec<_>>>()).flatten() {
        Some(keys) => f.write_str(&keys.join(" ")),
        None => write!(f, "records={}", batch.count()),
    }
}

pub(super) fn write_metadata(metadata: &Metadata, f: &mut Formatter<'_>) -> fmt::Result {
    write!(f, "version {}", metadata.version)?;
    let Some(state) = metadata.partitions.get(&TopicPartition::FIRST) else { return Ok(()) };
    match state.leader {
        Some(leader) => write!(f, ": {leader:?} leads {:?}", TopicPartition::FIRST),
        None => write!(f, ": {:?} has no leader", TopicPartition::FIRST),
    }?;
    write!(f, ", in sync: {}", Brokers(&state.isr))
}

/// The active controller is a client of its own Raft group.
pub(super) fn write_raft(message: &RaftMessage, f: &mut Formatter<'_>) -> fmt::Result {
    match message {
        raft::Message::Request { operation, .. } => {
            write!(f, "Request to commit metadata version {}", operation.0.version)
        }
        raft::Message::Response { reply, .. } => {
            write!(f, "Response metadata version {} is committed", reply.version)
        }
        other => other.fmt_message(f),
    }
}

pub(super) fn write_request(request: &Request, f: &mut Formatter<'_>) -> fmt::Result {
    let kind = Request::KINDS[request.kind()];
    match request {
        Request::BrokerHeartbeat { .. } => f.write_str(kind),
        Request::FetchMetadata { known_version } => {
            write!(f, "{kind} after version {known_version}")
        }
        Request::AlterPartition(proposals) => {
            f.write_str(kind)?;
            proposals.iter().enumerate().try_for_each(|(index, (id, proposal))| {
                begin_part(index, proposals.len(), *id, f)?;
                write!(f, "in sync: {}", Brokers(&proposal.isr))
            })
        }
        Request::Produce { acks, batches, transactional_id, .. } => {
            f.write_str(kind)?;
            for (index, (id, batch)) in batches.iter().enumerate() {
                begin_part(index, batches.len(), *id, f)?;
                write_records(batch, f)?;
                batch.sequence.map_or(Ok(()), |sequence| write!(f, " seq={sequence}"))?;
            }
            f.write_str(match acks {
                Acks::None => ", acks=0",
                Acks::Leader => ", acks=1",
                Acks::All => ", acks=all",
            })?;
            transactional_id.map_or(Ok(()), |id| write!(f, ", transaction {id}"))
        }
        Request::Fetch(fetch) => {
            f.write_str(kind)?;
            fetch.positions.iter().enumerate().try_for_each(|(index, at)| {
                begin_part(index, fetch.positions.len(), at.partition, f)?;
                match at.offset {
                    Some(offset) => write!(f, "from offset {offset}"),
                    None => f.write_str("log bounds"),
                }
            })
        }
        other => write!(f, "{other:?}"),
    }
}

fn write_results<'a, T: 'a>(
    results: impl Iterator<Item = &'a Result<T, Error>>,
    write: fn(&T, &mut Formatter<'_>) -> fmt::Result,
    f: &mut Formatter<'_>,
) -> fmt::Result {
    results.enumerate().try_for_each(|(index, result)| {
        f.write_str(if index > 0 { "; " } else { " " })?;
        match result {
            Ok(value) => write(value, f),
            Err(error) => write!(f, "{error:?}"),
        }
    })
}

fn write_batches(batches: &[Arc<Batch>], f: &mut Formatter<'_>) -> fmt::Result {
    match batches {
        [] => f.write_str("no records"),
        [one] if matches!(&one.body, Body::Records(records) if records.len() == 1) => {
            write_records(one, f)?;
            write!(f, " at offset {}", one.extent.start)
        }
        [first, .., last] | [first @ last] => {
            write!(f, "offsets {}..{}", first.extent.start, last.extent.end)
        }
    }
}

fn write_fetched(fetched: &Fetched, f: &mut Formatter<'_>) -> fmt::Result {
    match &fetched.data {
        Data::Batches(batches) => write_batches(batches, f),
        Data::Diverging { end, .. } => write!(f, "truncate to offset {end}"),
        Data::OutOfRange => f.write_str("offset out of range"),
    }?;
    write!(f, " | high watermark {}", fetched.high_watermark)
}

pub(super) fn write_response(response: &Response, f: &mut Formatter<'_>) -> fmt::Result {
    let kind = Response::KINDS[response.kind()];
    match response {
        Response::Failed(error) => write!(f, "{kind} {error:?}"),
        Response::Cluster(metadata) => {
            write!(f, "{kind} ")?;
            write_metadata(metadata, f)
        }
        Response::Produced(results) => {
            f.write_str(kind)?;
            write_results(results.iter(), |offset, f| write!(f, "ok, offset {offset}"), f)
        }
        Response::Fetched(results) => {
            f.write_str(kind)?;
            // Most partitions of a fetch have nothing new.
            let is_empty = |fetched: &Fetched| fetched.data == Data::Batches(Vec::new());
            let mut news =
                results.iter().filter(|one| !one.as_ref().is_ok_and(is_empty)).peekable();
            let first = results.first().filter(|_| news.peek().is_none());
            write_results(first.into_iter().chain(news), write_fetched, f)
        }
        other => write!(f, "{other:?}"),
    }
}
