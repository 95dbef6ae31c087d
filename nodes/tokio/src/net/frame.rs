//! The messages that sockets exchange through the engine.

use std::fmt;
use std::net::SocketAddr;

use rehearsal_sim::kinds;
use rehearsal_sim::protocol::{Message, StreamId};
use rehearsal_sim::simulation::Digest;

/// The number of characters of a payload that a trace shows.
const PREVIEW: usize = 80;

#[derive(Clone)]
pub(crate) enum Frame {
    Data(StreamId, Vec<u8>),
    /// The sender will write no more, but may still read.
    Fin(StreamId),
    /// The sender has read this many bytes, so the receiver may write as many more.
    Window(StreamId, usize),
    Datagram(Datagram),
    /// ICMP's "port unreachable", for the connected UDP socket on this port.
    Unreachable(u16),
}
kinds!(Frame { Data, Fin, Window, Datagram, Unreachable });

#[derive(Clone)]
pub(crate) struct Datagram {
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    /// Only a connected socket is told that nothing received its datagram.
    pub(super) is_connected: bool,
    pub(super) data: Vec<u8>,
}

impl Frame {
    fn payload(&self) -> &[u8] {
        match self {
            Frame::Data(_, data) | Frame::Datagram(Datagram { data, .. }) => data,
            _ => &[],
        }
    }
}

impl Message for Frame {
    fn size(&self) -> u32 {
        let headers = if self.stream().is_some() { 40 } else { 28 };
        u32::try_from(headers + self.payload().len()).expect("a frame has at most 64 KiB")
    }

    fn stream(&self) -> Option<StreamId> {
        match self {
            Frame::Data(stream, _) | Frame::Fin(stream) | Frame::Window(stream, _) => Some(*stream),
            Frame::Datagram(_) | Frame::Unreachable(_) => None,
        }
    }

    /// The port of a connected UDP socket, or zero.
    fn quote(&self) -> u64 {
        match self {
            Frame::Datagram(datagram) if datagram.is_connected => datagram.from.port().into(),
            _ => 0,
        }
    }

    fn digest(&self, digest: &mut Digest) {
        digest.bytes(self.payload());
    }
}

impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (length, mut text) = (self.payload().len(), String::new());
        for byte in self.payload() {
            if text.len() >= PREVIEW {
                text += "...";
                break;
            }
            text.extend(byte.escape_ascii().map(char::from));
        }
        match self {
            Frame::Data(..) => write!(f, "Data \"{text}\" | {length} B,")?,
            Frame::Fin(_) => f.write_str("Fin |")?,
            Frame::Window(_, bytes) => write!(f, "Window +{bytes} B |")?,
            Frame::Unreachable(port) => write!(f, "Unreachable | for port {port}")?,
            Frame::Datagram(Datagram { from, to, .. }) => {
                let (from, to) = (from.port(), to.port());
                write!(f, "Datagram \"{text}\" | {length} B, port {from} to {to}")?;
            }
        }
        let Some(stream) = self.stream() else { return Ok(()) };
        write!(f, " connection from port {} to {}", client_port(stream), stream.port)
    }
}

/// A stream's number ends with the client's port, which tells the server its peer's address.
pub(super) fn stream_number(serial: u64, client_port: u16) -> u64 {
    serial << 16 | u64::from(client_port)
}

pub(super) fn client_port(stream: StreamId) -> u16 {
    (stream.number & 0xffff) as u16
}
