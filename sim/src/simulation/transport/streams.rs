//! Streams: connections that a protocol opens and closes itself, to ports on which peers listen.

use super::socket::{Socket, SocketId};
use crate::effects::StreamEffect;
use crate::protocol::{ConnectionEvent, NodeId};
use crate::record::ConnectionChange;
use crate::simulation::engine::Engine;

impl<'a> dyn Engine<'a> + '_ {
    pub(in crate::simulation) fn apply_stream_effect(
        &mut self,
        node: NodeId,
        effect: StreamEffect,
    ) {
        let has_streams = self.env().transport.as_ref().is_some_and(|it| it.has_streams);
        assert!(has_streams, "a protocol that uses streams must declare `Uses::streams`");
        let (peer, stream, event) = match effect {
            StreamEffect::Listen(port) => {
                self.transport().listening.insert((node, port));
                return;
            }
            StreamEffect::StopListening(port) => {
                self.transport().listening.remove(&(node, port));
                return;
            }
            StreamEffect::Open(peer, stream) => {
                self.open(node, peer, Some(stream));
                return;
            }
            StreamEffect::Close(peer, stream) => (peer, stream, ConnectionEvent::Closed),
            StreamEffect::Reset(peer, stream) => (peer, stream, ConnectionEvent::Reset),
        };
        if let Some(id) = self.current_socket(node, peer, Some(stream)) {
            self.trace_socket(id, ConnectionChange::Closed, None);
            self.shut_down(id, event);
        }
    }

    /// Whether the peer of a connecting socket listens for it. Only a stream needs an open port.
    pub(super) fn has_listener(&mut self, id: SocketId) -> bool {
        let Some(&mut Socket { peer, stream, .. }) = self.try_socket(id) else { return false };
        stream.is_none_or(|stream| self.transport().listening.contains(&(peer, stream.port)))
    }
}
