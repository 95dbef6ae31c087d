//! A channel as the paper has it: what is sent comes, once, and in order (section 2.1).
//!
//! Networks lose, double and reorder. So messages are numbered, the receiver puts aside what comes early and
//! says how far it has heard everything, and the sender sends the rest again: TCP, without its speed.

use std::collections::VecDeque;

use rehearsal_sim::sorted::SortedMap;

use super::Message;

/// Both directions between a process and another one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Channel {
    /// How many messages were sent.
    sent: u64,
    /// Those that the other one may not have heard, oldest first.
    unheard: VecDeque<(u64, Message)>,
    /// How many had been sent when it was last looked whether to send again.
    overdue: u64,
    /// Up to which number everything has come.
    heard: u64,
    /// What came before its turn.
    early: SortedMap<u64, Message>,
}

impl Channel {
    /// Numbers a message and keeps it until it is heard.
    pub(super) fn send(&mut self, message: impl FnOnce(u64) -> Message) -> Message {
        self.sent += 1;
        let message = message(self.sent);
        self.unheard.push_back((self.sent, message));
        message
    }

    /// Hears that everything up to this number has come.
    pub(super) fn confirm(&mut self, heard: u64) {
        while self.unheard.front().is_some_and(|(place, _)| *place <= heard) {
            self.unheard.pop_front();
        }
    }

    /// What nobody has heard since it was last looked; with `all`, what nobody has heard.
    pub(super) fn again(&mut self, all: bool) -> Vec<Message> {
        let upto = if all { self.sent } else { self.overdue };
        self.overdue = self.sent;
        let unheard = self.unheard.iter().take_while(|(place, _)| *place <= upto);
        unheard.map(|(_, message)| *message).collect()
    }

    /// Takes a message that came with a number; gives back those whose turn it is, and up to which number
    /// everything has come.
    pub(super) fn take(&mut self, place: u64, message: Message) -> (Vec<Message>, u64) {
        if place > self.heard {
            self.early.insert(place, message);
        }
        let mut ready = Vec::new();
        while let Some(next) = self.early.remove(&(self.heard + 1)) {
            self.heard += 1;
            ready.push(next);
        }
        (ready, self.heard)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chandy_lamport::Money;

    #[test]
    fn what_is_sent_comes_once_and_in_order() {
        let (mut ours, mut theirs) = (Channel::default(), Channel::default());
        let money = |number| Money { number, amount: 5 };
        let sent: Vec<Message> = (1..=3)
            .map(|number| ours.send(|place| Message::Payment(place, money(number))))
            .collect();
        assert_eq!(theirs.take(2, sent[1]), (vec![], 0));
        assert_eq!(theirs.take(1, sent[0]), (vec![sent[0], sent[1]], 2));
        assert_eq!(theirs.take(1, sent[0]), (vec![], 2), "it came before");
        ours.confirm(2);
        assert_eq!(ours.again(false), [], "it may be under way");
        assert_eq!(ours.again(false), sent[2..]);
        assert_eq!(ours.again(true), sent[2..]);
    }
}
