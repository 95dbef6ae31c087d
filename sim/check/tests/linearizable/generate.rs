//! Generates and corrupts small random register histories.

use rehearsal_core::service::Outcome;

use crate::linearizable::model::{
    Action, Log, Reply, Rng, Value, add_call, apply, sort_and_renumber,
};

/// Generates a linearizable history by choosing a linearization point for each operation.
pub(crate) fn linearizable_history(
    rng: &mut Rng,
    (clients, count): (u64, u64),
    unique: bool,
) -> Log {
    let width = 1 + rng.below(8);
    let weights = [1 + rng.below(4), 1 + rng.below(3), rng.below(4), rng.below(3)];
    let pending_percent = 1 + rng.below(4);
    let mut clocks = [0; 16];
    let mut drafts = Vec::new();
    for serial in 1..=count {
        let client = usize::try_from(rng.below(clients)).unwrap();
        let called = clocks[client] + rng.below(3);
        let ended = called + rng.below(width);
        clocks[client] = ended + rng.below(2);
        let value = |rng: &mut Rng| if unique { 1 + rng.below(serial) } else { rng.below(2) };
        let new = if unique { serial } else { rng.below(2) };
        let mut kind = rng.below(weights.iter().sum());
        let operation = match weights.iter().position(|weight| {
            let is_it = kind < *weight;
            kind = kind.saturating_sub(*weight);
            is_it
        }) {
            Some(0) => Action::Get,
            Some(1) => Action::Put(new),
            Some(2) => Action::Cas(value(rng), new),
            _ => Action::Append(new),
        };
        let fate = rng.below(40) / pending_percent;
        let effect = match fate {
            0..2 => called + rng.below(30),
            _ => called + rng.below(ended - called + 1),
        };
        let client = u32::try_from(client).unwrap();
        drafts.push((effect, rng.next(), client, operation, called, ended, fate));
    }
    drafts.sort();
    let mut log = Log::default();
    let mut state: Value = None;
    for (_, roll, client, operation, called, ended, fate) in drafts {
        let (after, reply) = apply(&state, operation);
        let (took, outcome, ended) = match fate {
            0 => (roll % 3 > 0, Outcome::Unknown, None),
            1 => (roll % 3 > 0, Outcome::Unknown, Some(ended)),
            2 if roll % 2 == 0 => (false, Outcome::Failed, Some(ended)),
            _ => (true, Outcome::Ok(reply), Some(ended)),
        };
        if took {
            state = after;
        }
        add_call(&mut log, client, operation, (called, ended), outcome);
    }
    sort_and_renumber(&mut log);
    log
}

/// Randomly changes a few replies, response times and outcomes.
pub(crate) fn corrupt(rng: &mut Rng, log: &mut Log) {
    let replies: Vec<Reply> = log
        .calls
        .iter()
        .filter_map(|call| match &call.outcome {
            Outcome::Ok(reply) => Some(reply.clone()),
            _ => None,
        })
        .collect();
    for _ in 0..3 + rng.below(6) {
        let index = usize::try_from(rng.below(log.calls.len() as u64)).unwrap();
        let other = usize::try_from(rng.next() % replies.len().max(1) as u64).unwrap();
        let call = &mut log.calls[index];
        match (rng.below(6), &call.outcome, call.operation.1) {
            (0..3, Outcome::Ok(_), Action::Get) => {
                let found = replies.get(other).filter(|reply| matches!(reply, Reply::Is(_)));
                let made = apply(&None, Action::Put(rng.below(6))).0;
                call.outcome = Outcome::Ok(found.cloned().unwrap_or(Reply::Is(made)));
            }
            (0..3, Outcome::Ok(_), Action::Cas(..)) => {
                call.outcome = Outcome::Ok(Reply::Swapped(rng.chance(50)));
            }
            (3..5, Outcome::Ok(_), _) => call.ended = Some(call.called),
            (_, Outcome::Unknown, _) if rng.chance(50) => call.outcome = Outcome::Failed,
            _ => {}
        }
    }
    sort_and_renumber(log);
}
