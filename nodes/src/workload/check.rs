//! Records the clients' history, and passes it to the workload's checker when the run ends.

use std::collections::BTreeSet;

use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::check::model::{Counter, CounterOp, CounterReply, Set, SetOp, SetReply};
use rehearsal_sim::check::{Bar, Explanation, Verdict, counter_bounds, final_set, unique_ids};
use rehearsal_sim::history::{Call, CallId, History};
use rehearsal_sim::invariant::{Evidence, InvariantViolation, Monitor, ObservedEvent};
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::record::readable;
use rehearsal_sim::service::Outcome;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::time::SimTime;

use super::{figures, kafka, transactions};
use crate::config::Workload;
use crate::event::Event;
use crate::failure::excerpt;
use crate::request::{Reply, Request};
use crate::session::{FINAL_READS, Session};

pub(crate) const VALID_HISTORY: &str = "valid_history";

pub(super) type Calls = [Call<Request, Reply>];

#[derive(Default)]
pub(crate) struct Checker {
    history: History<Request, Reply>,
    /// The server of each call in the history.
    servers: Vec<NodeId>,
    /// Maps the engine's call IDs to those of the history.
    open: SortedMap<u64, u64>,
    final_reads: Vec<(NodeId, SimTime, Reply)>,
}

impl Monitor<Event> for Checker {
    fn read(&mut self, note: &ObservedEvent<'_, Event>) -> Result<(), InvariantViolation> {
        match note.event {
            Event::Invoked(call, server, request) => {
                self.servers.push(*server);
                let client = note.node.0 + 1 - Session::current().servers;
                self.open.insert(call.0, self.history.call(client, request.clone(), note.at).0);
            }
            Event::Completed(call, outcome) => {
                self.history.end(CallId(self.open[&call.0]), outcome.clone(), note.at);
            }
            Event::FinalRead(server, poll @ Request::Poll(_), reply) => {
                self.servers.push(*server);
                // Final polls overlap with the first client's calls, so they count as another client's.
                let client = Session::current().clients + 1 + server.0;
                let id = self.history.call(client, poll.clone(), note.at);
                self.history.end(id, Outcome::Ok(reply.clone()), note.at);
            }
            Event::FinalRead(server, _, reply) => {
                self.final_reads.retain(|(other, ..)| other != server);
                self.final_reads.push((*server, note.at, reply.clone()));
            }
            Event::Failed(..) | Event::Log(_) => {}
        }
        Ok(())
    }

    fn examined(&self) -> Option<Evidence> {
        let workload = Session::current().workload;
        let weight = |call: &Call<Request, Reply>| match &call.outcome {
            Outcome::Ok(Reply::Records(batches)) => {
                batches.iter().map(|batch| batch.records.len() as u64).sum()
            }
            Outcome::Ok(_) => {
                u64::from(workload != Workload::Kafka && call.operation != Request::Read)
            }
            _ => 0,
        };
        let unit = match workload {
            Workload::Kafka => "polled records",
            _ if workload.converges() => "acknowledged updates",
            _ => "replies",
        };
        Some(Evidence::new(self.history.calls.iter().map(weight).sum(), unit))
    }

    fn finish(&mut self, run: &mut Assessment) -> Result<(), InvariantViolation> {
        let session = Session::current();
        let final_reads = self.final_reads.iter().map(|(_, at, reply)| (*at, reply));
        figures::report(&self.history.calls, &Vec::from_iter(final_reads), &session, run);
        let reason = if session.failure.get().is_some() {
            "a program failed"
        } else if session.workload.converges() && !self.has_all_final_reads(&session) {
            "a server returned no value for the final read"
        } else {
            match self.verdict(&session) {
                (Verdict::Pass, _) if self.lacks_a_request_type() => {
                    let reason = "all requests of one type failed or timed out";
                    run.unchecked(&["linearizable"], reason);
                    reason
                }
                (Verdict::Pass, _)
                    if session.workload == Workload::Kafka
                        && self.final_polls(&session) != Ok(true) =>
                {
                    "the final polls of a server did not reach the end of every log"
                }
                (Verdict::Pass, _) => return Ok(()),
                (Verdict::Inconclusive(_), _) => {
                    run.set_metric("undecided_histories", 1);
                    "the checker could not decide; try fewer operations"
                }
                (Verdict::Fail(found), server) => {
                    let message = session.counterexample.get_or_init(|| found).sentence.clone();
                    return Err(InvariantViolation { message, nodes: Vec::from_iter(server) });
                }
            }
        };
        run.unchecked(&[VALID_HISTORY], reason);
        Ok(())
    }
}

impl Checker {
    fn has_all_final_reads(&self, session: &Session) -> bool {
        let was_read = |server: &NodeId| self.final_reads.iter().any(|read| read.0 == *server);
        if session.config.survivors_only {
            !self.final_reads.is_empty() && session.survivors().iter().all(was_read)
        } else {
            self.final_reads.len() == session.servers as usize
        }
    }

    /// Whether polls of every surviving server reached, for each key, the last record acknowledged
    /// before the middle of the recovery period. The error holds the violation and the server that
    /// lacks a record.
    fn final_polls(&self, session: &Session) -> Result<bool, (Verdict, NodeId)> {
        let calls = &self.history.calls;
        let deadline = SimTime((session.duration - FINAL_READS).0 - session.config.recovery.0 / 2);
        let survivors = session.survivors();
        let mut are_complete = !survivors.is_empty();
        for server in survivors {
            let own = calls.iter().zip(&self.servers).filter(|(_, to)| **to == server);
            let own = Vec::from_iter(own.map(|(call, _)| call));
            are_complete &= kafka::reaches_the_end(calls, &own, deadline)
                .map_err(|verdict| (verdict, server))?;
        }
        Ok(are_complete)
    }

    /// Whether some type of request was tried at least five times and never succeeded. The history
    /// is then valid but proves little, as with a program that rejects every write.
    fn lacks_a_request_type(&self) -> bool {
        let mut counts = SortedMap::<&str, [u64; 2]>::new();
        for call in &self.history.calls {
            let is_ok = matches!(call.outcome, Outcome::Ok(_));
            // Skip additions of zero, which succeed even on a counter that never changes.
            if matches!(call.operation, Request::Add(0)) {
                continue;
            }
            counts.entry(call.operation.name()).or_default()[usize::from(is_ok)] += 1;
            // Count the reads and the writes inside transactions as two separate request types.
            let Request::Txn(micros) = &call.operation else { continue };
            for micro in micros {
                let kind = if micro.written().is_some() { "txn write" } else { "txn read" };
                counts.entry(kind).or_default()[usize::from(is_ok)] += 1;
            }
        }
        counts.values().any(|[failed, ok]| *failed >= 5 && *ok == 0)
    }

    /// Runs the workload's checker. If one server's final read is wrong, also returns that server.
    fn verdict(&self, session: &Session) -> (Verdict, Option<NodeId>) {
        let calls = &self.history.calls;
        let verdict = match session.workload {
            Workload::Broadcast | Workload::GSet => return self.converged(session, set),
            Workload::GCounter | Workload::PnCounter => return self.converged(session, counter),
            Workload::Echo => calls.iter().find_map(wrong_echo).unwrap_or(Verdict::Pass),
            Workload::UniqueIds => {
                let id = |_: &Request, reply: &Reply| match reply {
                    Reply::Json(id) => Some(id.clone()),
                    _ => None,
                };
                unique_ids(&self.history, |_| true, id).verdict
            }
            Workload::Kafka => match (kafka::check(calls), self.final_polls(session)) {
                (Verdict::Pass, Err((unseen, server))) => return (unseen, Some(server)),
                (verdict, _) => verdict,
            },
            Workload::TxnRwRegister | Workload::TxnListAppend => {
                transactions::check(calls, &self.servers, session)
            }
            Workload::LinKv => Verdict::Pass,
        };
        (verdict, None)
    }

    /// Checks each server's final read against all updates. Earlier reads may be stale.
    fn converged(
        &self,
        session: &Session,
        check: fn(&Calls) -> Verdict,
    ) -> (Verdict, Option<NodeId>) {
        let mut calls = self.history.calls.clone();
        let id = CallId(calls.len() as u64);
        if session.config.survivors_only {
            let survivors = session.survivors();
            let orphans = calls.iter_mut().zip(&self.servers);
            for (call, _) in orphans.filter(|(_, server)| !survivors.contains(server)) {
                call.outcome = Outcome::Unknown;
            }
        }
        calls.retain(|call| call.operation != Request::Read);
        for (server, at, reply) in &self.final_reads {
            let called = SimTime((session.duration - FINAL_READS).0).min(*at);
            let outcome = Outcome::Ok(reply.clone());
            calls.push(Call {
                id,
                client: 1,
                operation: Request::Read,
                called,
                ended: Some(*at),
                outcome,
            });
            let mut verdict = check(&calls);
            if let Verdict::Fail(found) = &mut verdict {
                let name = session.server_id(*server);
                found.sentence = format!("{name} did not converge: {}", found.sentence);
                // Shorten the explanation to the first lost update and the final read.
                if found.bars.len() > 2 && found.details.len() > 2 {
                    found.bars.drain(1..found.bars.len() - 1);
                    found.details.drain(1..found.details.len() - 1);
                }
            }
            if verdict != Verdict::Pass {
                return (verdict, Some(*server));
            }
            calls.pop();
        }
        // Compare the final reads only if the nemesis caused all faults, because a crash may leave
        // an unacknowledged update on only some servers.
        let disagreement = self.disagreement(session).filter(|_| !session.has_other_faults);
        disagreement.map_or((Verdict::Pass, None), |(verdict, server)| (verdict, Some(server)))
    }

    /// Finds a final read that differs from the first. An update with an unknown outcome must take
    /// effect on all servers or on none.
    fn disagreement(&self, session: &Session) -> Option<(Verdict, NodeId)> {
        let ((first, _, expected), others) = self.final_reads.split_first()?;
        others.iter().find_map(|(server, at, reply)| {
            let (one, other) = (session.server_id(*first), session.server_id(*server));
            let difference = match (expected, reply) {
                (Reply::Total(a), Reply::Total(b)) if a != b => {
                    format!("{one} returned {a} and {other} returned {b}")
                }
                (Reply::Elements(a), Reply::Elements(b)) => {
                    let [a, b] = [a, b].map(BTreeSet::from_iter);
                    let element = a.symmetric_difference(&b).next()?;
                    let (has, lacks) =
                        if a.contains(element) { (one, other) } else { (other, one) };
                    format!("{has} returned {element} and {lacks} did not")
                }
                _ => return None,
            };
            let sentence =
                format!("the servers did not converge: in the final reads, {difference}");
            let found = Explanation { sentence, at_ns: at.0, ..Explanation::default() };
            Some((Verdict::Fail(found), *server))
        })
    }
}

fn wrong_echo(call: &Call<Request, Reply>) -> Option<Verdict> {
    let Outcome::Ok(Reply::Json(echoed)) = &call.outcome else { return None };
    let sent = call.operation.encode()["echo"].to_string();
    (sent != *echoed).then(|| blame(call, format!("the echo of {sent} was {}", excerpt(echoed))))
}

fn set(calls: &Calls) -> Verdict {
    let operation = |request: &Request| match *request {
        Request::Broadcast(element) | Request::Insert(element) => Some(SetOp::Put(element)),
        _ => Some(SetOp::Read),
    };
    let reply = |_: &Request, reply: &Reply| {
        let Reply::Elements(mut elements) = reply.clone() else { return Some(SetReply::Done) };
        elements.sort_unstable();
        elements.dedup();
        Some(SetReply::Elements(elements))
    };
    final_set::<Set>(&convert(calls, &operation, &reply)).verdict
}

fn counter(calls: &Calls) -> Verdict {
    let operation = |request: &Request| match *request {
        Request::Add(delta) => Some(CounterOp::Add(delta)),
        _ => Some(CounterOp::Read),
    };
    let reply = |_: &Request, reply: &Reply| match *reply {
        Reply::Total(total) => Some(CounterReply::Value(total)),
        _ => Some(CounterReply::Done),
    };
    counter_bounds::<Counter>(&convert(calls, &operation, &reply)).verdict
}

/// Translates calls into a checker's types, omitting those without a translation.
pub(super) fn convert<O, R>(
    calls: &Calls,
    operation: &dyn Fn(&Request) -> Option<O>,
    reply: &dyn Fn(&Request, &Reply) -> Option<R>,
) -> History<O, R> {
    let calls = calls.iter().filter_map(|call| {
        let outcome = match &call.outcome {
            Outcome::Ok(result) => Outcome::Ok(reply(&call.operation, result)?),
            Outcome::Failed => Outcome::Failed,
            Outcome::Unknown => Outcome::Unknown,
        };
        let Call { id, client, called, ended, .. } = *call;
        Some(Call { id, client, operation: operation(&call.operation)?, called, ended, outcome })
    });
    History { calls: calls.collect() }
}

/// Builds a failing verdict that blames a single call.
pub(super) fn blame(call: &Call<Request, Reply>, sentence: String) -> Verdict {
    let at_ns = call.ended.unwrap_or(call.called).0;
    let bar = Bar {
        client: call.client,
        text: readable(&format!("{:?}", call.operation)).into_owned(),
        called_ns: call.called.0,
        ended_ns: Some(at_ns),
        is_blamed: true,
        ..Bar::default()
    };
    Verdict::Fail(Explanation { sentence, at_ns, bars: vec![bar], ..Explanation::default() })
}
