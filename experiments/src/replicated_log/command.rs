//! The commands that a library replicates.

use std::fmt;

use rehearsal_sim::authoring::kv::Operation;
use rehearsal_sim::protocol::NodeId;
use serde::{Deserialize, Serialize};

/// A client's operation, which the library treats as opaque. Store it in a log entry as it is,
/// with serde, or as bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Command {
    /// The server whose client issued the command, and that server's incarnation.
    pub(super) client: (u32, u64),
    pub(super) serial: u64,
    /// The client's commands before this serial number have completed.
    pub(super) oldest_pending: u64,
    /// The kind of operation, its key, its token and the token that it expects.
    operation: [u64; 4],
}

impl Command {
    pub(super) fn new(
        (node, incarnation): (NodeId, u64),
        [serial, oldest_pending]: [u64; 2],
        operation: Operation,
    ) -> Command {
        let operation = match operation {
            Operation::Get { key } => [0, key, 0, 0],
            Operation::Put { key, token } => [1, key, token, 0],
            Operation::Append { key, token } => [2, key, token, 0],
            Operation::Cas { key, expected: None, token } => [3, key, token, 0],
            Operation::Cas { key, expected: Some(expected), token } => [4, key, token, expected],
        };
        Command { client: (node.0, incarnation), serial, oldest_pending, operation }
    }

    pub(super) fn operation(self) -> Operation {
        let [kind, key, token, expected] = self.operation;
        match kind {
            0 => Operation::Get { key },
            1 => Operation::Put { key, token },
            2 => Operation::Append { key, token },
            _ => Operation::Cas { key, expected: (kind > 3).then_some(expected), token },
        }
    }

    pub(super) fn origin(self) -> NodeId {
        NodeId(self.client.0)
    }

    pub(super) fn is_read(self) -> bool {
        matches!(self.operation(), Operation::Get { .. })
    }

    /// Encodes the command in 64 bytes.
    pub fn to_bytes(self) -> Vec<u8> {
        let head = [self.client.0.into(), self.client.1, self.serial, self.oldest_pending];
        [head, self.operation].as_flattened().iter().flat_map(|word| word.to_le_bytes()).collect()
    }

    /// Decodes a command. Returns `None` for other bytes, such as those of an empty entry.
    pub fn from_bytes(bytes: &[u8]) -> Option<Command> {
        let (words, []) = bytes.as_chunks() else { return None };
        let [node, incarnation, serial, oldest_pending, operation @ ..] =
            <[_; 8]>::try_from(words).ok()?.map(u64::from_le_bytes);
        let client = (node.try_into().ok()?, incarnation);
        Some(Command { client, serial, oldest_pending, operation })
    }
}

/// The operation and its ID, such as `put(k1, 7) n2.0#5`.
impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (node, incarnation) = (u64::from(self.client.0) + 1, self.client.1);
        write!(f, "{:?} n{node}.{incarnation}#{}", self.operation(), self.serial)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_survive_encoding() {
        for operation in [
            Operation::Get { key: 1 },
            Operation::Put { key: 1 << 40, token: u64::MAX },
            Operation::Cas { key: 0, expected: None, token: 9 },
            Operation::Cas { key: 0, expected: Some(0), token: 9 },
            Operation::Append { key: 5, token: 6 },
        ] {
            let command = Command::new((NodeId(7), 3), [300, 298], operation);
            assert_eq!(command.operation(), operation);
            assert_eq!(Command::from_bytes(&command.to_bytes()), Some(command));
        }
        for length in [0, 8, 63, 65, 72] {
            assert_eq!(Command::from_bytes(&vec![0; length]), None);
        }
    }
}
