//! A global state and its encoding.

/// A kind of action that may occur only a limited number of times, as an index into
/// [`State::used`].
#[derive(Clone, Copy)]
pub(super) enum Budget {
    Crashes,
    Timers,
    Duplicates,
    Drops,
}

/// The state of the correctness checks, as interned IDs: the monitors, the invariants declared with
/// `Checks`, and the operation history.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Observers {
    pub(super) monitors: u32,
    pub(super) checks: u32,
    pub(super) history: u32,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) observers: Observers,
    pub(super) used: [u8; 4],
    pub(super) nodes: Vec<u32>,
    /// The messages in flight, sorted by channel and then in the order they were sent.
    pub(super) messages: Vec<u32>,
}

impl State {
    pub(super) fn copy_from(&mut self, other: &State) {
        (self.observers, self.used) = (other.observers, other.used);
        self.nodes.clone_from(&other.nodes);
        self.messages.clone_from(&other.messages);
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let Observers { monitors, checks, history } = self.observers;
        let head = [monitors, checks, history, u32::from_le_bytes(self.used)];
        for ids in [&head[..], &self.nodes, &self.messages] {
            for id in ids {
                write_varint(*id, out);
            }
        }
    }

    pub(super) fn decode(&mut self, mut bytes: &[u8], nodes: usize) {
        let [monitors, checks, history, used] = [(); 4].map(|()| read_varint(&mut bytes));
        (self.observers, self.used) = (Observers { monitors, checks, history }, used.to_le_bytes());
        self.nodes.clear();
        self.nodes.extend((0..nodes).map(|_| read_varint(&mut bytes)));
        self.messages.clear();
        while !bytes.is_empty() {
            self.messages.push(read_varint(&mut bytes));
        }
    }
}

/// Appends a number in LEB128.
#[inline]
pub(super) fn write_varint(mut number: u32, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
}

/// Consumes a number that [`write_varint`] wrote.
#[inline]
pub(super) fn read_varint(bytes: &mut &[u8]) -> u32 {
    let (mut number, mut shift) = (0, 0);
    loop {
        let byte = *bytes.split_off_first().expect("the number is complete");
        number |= u32::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return number;
        }
        shift += 7;
    }
}
