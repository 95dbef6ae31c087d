// The program of every node. It is included twice, with `net` as turmoil's module and as ours.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use turmoil_benchmark::{RECEIVED, Traffic};

const PORT: u16 = 9000;
/// Lets every node bind its socket before the first message.
const STARTUP: Duration = Duration::from_millis(1);

pub(crate) async fn node(traffic: Traffic, me: usize, nodes: Vec<IpAddr>) -> io::Result<()> {
    match traffic {
        Traffic::Udp(in_flight) => udp(in_flight, me, &nodes).await,
        Traffic::Tcp => tcp(nodes[(me + 1) % nodes.len()]).await,
        Traffic::Idle => loop {
            tokio::time::sleep(Duration::from_secs(59 * 60)).await;
            RECEIVED.fetch_add(1, Relaxed);
        },
    }
}

/// Sends some datagrams, and then one for each that arrives, to pseudorandom peers.
async fn udp(in_flight: usize, me: usize, nodes: &[IpAddr]) -> io::Result<()> {
    let socket = net::UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)).await?;
    tokio::time::sleep(STARTUP).await;
    let (mut state, mut message) = (me as u64, [0; 64]);
    for sent in 1.. {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let peer = (me + 1 + (state >> 33) as usize % (nodes.len() - 1)) % nodes.len();
        socket.send_to(&message, (nodes[peer], PORT)).await?;
        if sent >= in_flight {
            socket.recv_from(&mut message).await?;
            RECEIVED.fetch_add(1, Relaxed);
        }
    }
    Ok(())
}

/// Sends requests to the next node, one at a time, and answers those of the previous node.
async fn tcp(next: IpAddr) -> io::Result<()> {
    let listener = net::TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT)).await?;
    tokio::spawn(async move { echo(listener.accept().await?.0).await });
    tokio::time::sleep(STARTUP).await;
    let mut stream = net::TcpStream::connect((next, PORT)).await?;
    stream.write_all(&[0; 64]).await?;
    echo(stream).await
}

async fn echo(mut stream: net::TcpStream) -> io::Result<()> {
    let mut message = [0; 64];
    loop {
        stream.read_exact(&mut message).await?;
        RECEIVED.fetch_add(1, Relaxed);
        stream.write_all(&message).await?;
    }
}
