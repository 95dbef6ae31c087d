//! chitchat's transport trait over the simulated UDP socket.

use std::net::SocketAddr;

use anyhow::Result;
use async_trait::async_trait;
use chitchat::transport::{Socket, Transport};
use chitchat::{ChitchatMessage, Deserializable, Serializable};
use rehearsal_tokio::net::UdpSocket;

const MAX_DATAGRAM: usize = 65_507;

pub(crate) struct Udp;

#[async_trait]
impl Transport for Udp {
    async fn open(&self, address: SocketAddr) -> Result<Box<dyn Socket>> {
        let socket = UdpSocket::bind(address).await?;
        Ok(Box::new(Bound { socket, buffer: vec![0; MAX_DATAGRAM] }))
    }
}

struct Bound {
    socket: UdpSocket,
    buffer: Vec<u8>,
}

#[async_trait]
impl Socket for Bound {
    async fn send(&mut self, to: SocketAddr, message: ChitchatMessage) -> Result<()> {
        self.socket.send_to(&message.serialize_to_vec(), to).await?;
        Ok(())
    }

    async fn recv(&mut self) -> Result<(SocketAddr, ChitchatMessage)> {
        let (length, from) = self.socket.recv_from(&mut self.buffer).await?;
        Ok((from, ChitchatMessage::deserialize(&mut &self.buffer[..length])?))
    }
}
