//! The read of one block, as in `DFSInputStream`.

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::Outcome;

use super::sockets::Sockets;
use super::{Next, Operation, Signal};
use crate::hadoop::config::millis;
use crate::hadoop::hdfs::{Block, Request, Response};
use crate::hadoop::{Event, Fx, Message, Timer, plot_transfer};

/// `dfs.client.cached.conn.retry`: the cached sockets that a reader tries for one replica.
const MAX_CACHED_SOCKETS: u32 = 3;

#[derive(Debug, Default)]
pub(super) struct Reader {
    op: u64,
    block: Option<Block>,
    offset: u32,
    /// The replicas that have not failed since the last request for locations. The first is read.
    nodes: Vec<NodeId>,
    acquire_failures: u32,
    cached_sockets: u32,
    is_cached: bool,
    /// Whether the DataNode has responded on this socket.
    is_streaming: bool,
    /// Whether the reader has reconnected since the last data.
    has_resumed: bool,
    has_namenode_failed: bool,
}

impl Operation for Reader {
    fn peer(&self) -> Option<NodeId> {
        self.nodes.first().copied()
    }

    fn step(&mut self, signal: Signal<'_>, sockets: &mut Sockets, fx: &mut Fx<'_>) -> Next {
        match (signal, self.block) {
            (Signal::Response(Response::Located { epoch, block, nodes }), _) => {
                fx.emit(Event::BlockLocated { op: self.op, epoch, last: block });
                (self.block, self.nodes) = (self.block.or(block), nodes);
                self.connect(sockets, fx)
            }
            // Once the file is open, the stream retries one NameNode error of any kind.
            (Signal::Response(_), Some(_)) if !self.has_namenode_failed => {
                self.has_namenode_failed = true;
                self.back_off(fx)
            }
            (Signal::Response(_), _) | (_, None) => Next::End(Outcome::Failed),
            (Signal::Timer(_), Some(block)) => match self.peer() {
                Some(peer) => {
                    sockets.close(peer, fx);
                    self.retry(sockets, fx)
                }
                None => Next::Call(Request::LocateBlock(block.id)),
            },
            (Signal::Broken, _) => self.retry(sockets, fx),
            (Signal::Message(Message::BlockData { replica: None, .. }), _) => {
                self.next_replica(sockets, fx)
            }
            (Signal::Message(message), Some(block)) => {
                if let Message::BlockData { replica: Some(replica), end, bytes, .. } = *message {
                    plot_transfer("reads", bytes.into(), fx);
                    (self.offset, self.has_resumed) = (self.offset.max(end), false);
                    if end == block.bytes {
                        fx.emit(Event::BlockRead { block, replica });
                        fx.count("blocks_read", 1);
                        sockets.cache(self.nodes[0], fx);
                        return Next::End(Outcome::Ok(()));
                    }
                }
                self.is_streaming = true;
                fx.arm(Timer::Operation(self.op), millis(fx.config().socket_timeout_ms));
                Next::Wait
            }
        }
    }
}

impl Reader {
    pub(super) fn new(op: u64) -> Reader {
        Reader { op, ..Reader::default() }
    }

    fn connect(&mut self, sockets: &mut Sockets, fx: &mut Fx<'_>) -> Next {
        let Some(block) = self.block else { return Next::End(Outcome::Ok(())) };
        let Some(node) = self.peer() else { return self.back_off(fx) };
        self.is_cached = self.cached_sockets < MAX_CACHED_SOCKETS && sockets.take_cached(node, fx);
        self.cached_sockets += u32::from(self.is_cached);
        self.is_streaming = false;
        fx.send(node, Message::ReadBlock { op: self.op, block, offset: self.offset });
        fx.arm(Timer::Operation(self.op), millis(fx.config().socket_timeout_ms));
        Next::Wait
    }

    /// Handles a failed read. Reconnects to the same DataNode if a cached socket failed or a
    /// transfer broke off for the first time, and otherwise tries the next replica.
    fn retry(&mut self, sockets: &mut Sockets, fx: &mut Fx<'_>) -> Next {
        let stays = if self.is_streaming {
            !std::mem::replace(&mut self.has_resumed, true)
        } else {
            self.is_cached
        };
        if stays { self.connect(sockets, fx) } else { self.next_replica(sockets, fx) }
    }

    fn next_replica(&mut self, sockets: &mut Sockets, fx: &mut Fx<'_>) -> Next {
        fx.count("read_retries", 1);
        self.nodes.remove(0);
        self.cached_sockets = 0;
        self.connect(sockets, fx)
    }

    /// Waits for a growing, random time before the next request for locations.
    fn back_off(&mut self, fx: &mut Fx<'_>) -> Next {
        if self.acquire_failures >= fx.config().acquire_failures {
            return Next::End(Outcome::Failed);
        }
        let (window, n) = (millis(fx.config().retry_window_ms), u64::from(self.acquire_failures));
        fx.arm(Timer::Operation(self.op), window * n..window * (2 * n + 1));
        self.acquire_failures += 1;
        Next::Wait
    }
}
