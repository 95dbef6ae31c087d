//! Node IDs, and their replacement with names in `Debug` output.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt::{self, Debug, Write as _};

const ID: &str = "NodeId(";
/// Takes the place of `ID` while a value is formatted for a trace. Libraries have types named
/// `NodeId` too, whose numbers mean other nodes.
const OWN_ID: &str = "NodeId\u{1}";

thread_local! {
    #[allow(clippy::disallowed_types, reason = "`Debug` has no context, and this is set during one call")]
    static MARKS_IDS: Cell<bool> = const { Cell::new(false) };
}

/// Identifies a node. IDs start at 0 and are assigned in the order of [`Role::ALL`](crate::protocol::Role::ALL).
///
/// Traces and scripts replace the `Debug` form, such as `NodeId(3)`, with the node's name in
/// messages, events and views. In the messages and events of a trace, another type of the same name
/// keeps its form.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u32);

impl Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if MARKS_IDS.get() {
            return write!(f, "{OWN_ID}{})", self.0);
        }
        f.debug_tuple("NodeId").field(&self.0).finish()
    }
}

impl NodeId {
    /// Returns the ID as an index into a list of nodes.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// Formats a value into the empty string `text`, with a name for each of our own node IDs. An ID
/// inside a quoted string was formatted earlier, and is taken to be ours.
pub(crate) fn write_with_names(text: &mut String, value: &dyn Debug, names: &[String]) {
    /// Also ends the marking if the value's `Debug` panics.
    struct Marking;
    impl Drop for Marking {
        fn drop(&mut self) {
            MARKS_IDS.set(false);
        }
    }
    MARKS_IDS.set(true);
    let marking = Marking;
    write!(text, "{value:?}").expect("writing to a string succeeds");
    drop(marking);
    if text.as_bytes().contains(&1) {
        *text = replace_ids(text, OWN_ID, names);
    }
    if text.as_bytes().contains(&b'"') && text.contains(ID) {
        let parts = text.split('"').enumerate();
        let named = parts.map(|(nth, part)| match nth % 2 {
            0 => Cow::Borrowed(part),
            _ => with_names(part, names),
        });
        *text = Vec::from_iter(named).join("\"");
    }
}

/// Replaces `NodeId(3)` with the name of that node.
pub(crate) fn with_names<'t>(text: &'t str, names: &[String]) -> Cow<'t, str> {
    if !text.as_bytes().contains(&b'(') || !text.contains(ID) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(replace_ids(text, ID, names))
}

fn replace_ids(text: &str, start: &str, names: &[String]) -> String {
    let mut parts = text.split(start);
    let mut named = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let node = part.split_once(')').and_then(|(number, rest)| {
            Some((names.get(number.parse::<usize>().ok()?)?.as_str(), rest))
        });
        let (name, rest) = node.unwrap_or((ID, part));
        named.extend([name, rest]);
    }
    named
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_existing_nodes_are_named() {
        let names = ["n1".to_owned(), "client1".to_owned()];
        let named = |text| with_names(text, &names);
        assert_eq!(named("vote for NodeId(0)"), "vote for n1");
        assert_eq!(named("{NodeId(1): 3, NodeId(0)}"), "{client1: 3, n1}");
        assert_eq!(named("NodeId(2) NodeId(x) NodeId("), "NodeId(2) NodeId(x) NodeId(");
    }

    #[test]
    fn another_type_named_node_id_is_not_renamed() {
        #[derive(Debug)]
        struct NodeId(#[allow(dead_code)] u64);
        let ours = super::NodeId;
        let (names, mut text) = (["n1".to_owned(), "n2".to_owned()], String::new());
        write_with_names(
            &mut text,
            &(ours(1), NodeId(1), ours(2), format!("{:?}", ours(0))),
            &names,
        );
        assert_eq!(text, "(n2, NodeId(1), NodeId(2), \"n1\")");
        assert_eq!(format!("{:?} {:#?}", ours(1), ours(1)), "NodeId(1) NodeId(\n    1,\n)");
    }
}
