//! Parses the command arguments that select nodes and messages in flight.

use crate::protocol::NodeId;
use crate::simulation::engine::Engine;
use crate::simulation::environment::ProtocolMetadata;
use crate::simulation::network::MessageId;
use crate::vocabulary::alias;

/// One end of a link, or `*`.
type End = Option<NodeId>;

/// A pattern for messages in flight: `n1->n2 AppendEntries#3`, `n1->n2 AppendEntries`, `n1->*` or
/// `all`.
struct Selector {
    from: End,
    to: End,
    kind: Option<usize>,
    nth: Option<u32>,
    text: String,
}

impl Selector {
    fn matches(&self, msg_id: MessageId) -> bool {
        self.from.is_none_or(|from| from == msg_id.from())
            && self.to.is_none_or(|to| to == msg_id.to())
            && self.kind.is_none_or(|kind| kind == msg_id.kind())
            && self.nth.is_none_or(|nth| nth == msg_id.nth())
    }
}

impl<'a> dyn Engine<'a> + '_ {
    /// Returns the messages that a command selects, in the order of its patterns and then in send
    /// order.
    pub(super) fn select(&self, words: &[&str]) -> Result<Vec<u32>, String> {
        let mut found: Vec<u32> = Vec::new();
        let parked = self.parked();
        for selector in self.selectors(words)? {
            let named = |(_, msg_id): &&(u32, MessageId)| selector.matches(*msg_id);
            // A message and its duplicate have the same sequence number. A selector with a number
            // matches only the first of the two.
            let most = if selector.nth.is_some() { 1 } else { usize::MAX };
            let chosen = parked.iter().filter(named).take(most);
            let numbers: Vec<u32> = chosen.map(|(number, _)| *number).collect();
            if numbers.is_empty() && selector.text != "all" {
                let in_flight = self.list_in_flight();
                return Err(format!("\"{}\" is not in flight; {in_flight}", selector.text));
            }
            for number in numbers {
                if !found.contains(&number) {
                    found.push(number);
                }
            }
        }
        Ok(found)
    }

    /// Parses a list of patterns. Each is `all`, or a link that may be followed by a message.
    fn selectors(&self, words: &[&str]) -> Result<Vec<Selector>, String> {
        let mut selectors: Vec<Selector> = Vec::new();
        for word in words {
            if *word == "all" {
                let text = (*word).to_owned();
                selectors.push(Selector { from: None, to: None, kind: None, nth: None, text });
            } else if let Some((from, to)) = word.split_once("->") {
                let (from, to) = (self.end(from)?, self.end(to)?);
                let text = (*word).to_owned();
                selectors.push(Selector { from, to, kind: None, nth: None, text });
            } else {
                let last = selectors.last_mut().filter(|s| s.kind.is_none() && s.text != "all");
                let Some(selector) = last else {
                    return Err(format!("\"{word}\" is no link; write n1->n2, n1->* or *->n2"));
                };
                let (kind, nth) = parse_message(&self.env().metadata, word)?;
                (selector.kind, selector.nth) = (Some(kind), nth);
                selector.text = format!("{} {word}", selector.text);
            }
        }
        Ok(selectors)
    }

    fn end(&self, name: &str) -> Result<End, String> {
        if name == "*" { Ok(None) } else { self.node_by_name(name).map(Some) }
    }

    fn list_in_flight(&self) -> String {
        let text = |(_, msg_id): &(u32, MessageId)| self.env().format_message_id(*msg_id);
        let all: Vec<String> = self.parked().iter().map(text).collect();
        if all.is_empty() {
            "nothing is".to_owned()
        } else {
            format!("in flight: {}", all.join(", "))
        }
    }

    pub(super) fn node_by_name(&self, name: &str) -> Result<NodeId, String> {
        let found = self.plan().nodes.iter().position(|node| node.name == name);
        found.map(|i| NodeId(u32::try_from(i).expect("few nodes"))).ok_or_else(|| {
            let names: Vec<&str> =
                self.plan().nodes.iter().map(|node| node.name.as_str()).collect();
            format!("no node \"{name}\"; there are {}", names.join(", "))
        })
    }

    /// Resolves node names. The single word `all` selects every node.
    pub(super) fn nodes_by_name(&self, names: &[&str]) -> Result<Vec<NodeId>, String> {
        if names == ["all"] {
            return Ok(self.all());
        }
        let mut ids: Vec<NodeId> = Vec::new();
        for name in names {
            let id = self.node_by_name(name)?;
            if ids.contains(&id) {
                return Err(format!("{name} is named twice"));
            }
            ids.push(id);
        }
        Ok(ids)
    }
}

/// Parses `AppendEntries#3`, or `AppendEntries` for all messages of that kind.
fn parse_message(protocol: &ProtocolMetadata, text: &str) -> Result<(usize, Option<u32>), String> {
    let (kinds, aliases) = (protocol.messages, protocol.vocabulary.messages);
    let (name, nth) = match text.split_once('#') {
        Some((name, nth)) => (name, Some(nth)),
        None => (text, None),
    };
    let kind = kinds
        .iter()
        .position(|kind| *kind == name || alias(aliases, kind) == Some(name))
        .ok_or_else(|| format!("no kind of message \"{name}\"; there are {}", kinds.join(", ")))?;
    let nth = nth.map(|nth| nth.parse().map_err(|_| format!("\"#{nth}\" is no number")));
    Ok((kind, nth.transpose()?))
}
