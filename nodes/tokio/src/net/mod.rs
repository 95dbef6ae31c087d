//! Sockets.
#![allow(unused)]
use crate::host::Engine;
use rehearsal_sim::{
    effects::Effects,
    protocol::{ConnectionEvent, NodeId},
};
#[derive(Clone, Debug)]
pub(crate) struct Frame;
rehearsal_sim::message!(Frame);
pub(crate) struct Net;
impl Net {
    pub(crate) fn boot<P: Engine>(servers: u32, clients: u32, fx: &mut Effects<'_, P>) -> Net {
        Net
    }
    pub(crate) fn receive<P: Engine>(
        &mut self,
        from: NodeId,
        frame: Frame,
        fx: &mut Effects<'_, P>,
    ) {
    }
    pub(crate) fn refused<P: Engine>(
        &mut self,
        to: NodeId,
        kind: usize,
        quote: u64,
        fx: &mut Effects<'_, P>,
    ) {
    }
    pub(crate) fn connection<P: Engine>(
        &mut self,
        peer: NodeId,
        event: ConnectionEvent,
        fx: &mut Effects<'_, P>,
    ) {
    }
    pub(crate) fn timer<P: Engine>(&mut self, id: u64, fx: &mut Effects<'_, P>) {}
    pub(crate) fn flush<P: Engine>(&mut self, fx: &mut Effects<'_, P>) {}
}
