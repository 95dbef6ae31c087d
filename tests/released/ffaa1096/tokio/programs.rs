//! Programs whose digests are pinned: a store on TCP and files, and gossip on UDP and timers.

#[path = "kv.rs"]
mod kv;

use rehearsal_tokio::net::UdpSocket;
use rehearsal_tokio::prelude::*;
use std::io;
use std::time::Duration;

pub struct Store<const FSYNC: bool>;

impl<const FSYNC: bool> App for Store<FSYNC> {
    const NAME: &str = "store";
    const SERVERS: u32 = 1;
    type Service = MapService;
    type Config = NoConfig;

    async fn server(_: Node) -> io::Result<()> {
        kv::serve("0.0.0.0:7000", "store.log", FSYNC).await
    }

    async fn client(_: Node, calls: Calls<MapService>) -> io::Result<()> {
        let mut client = kv::Client::connect("n1:7000").await?;
        let perform = async |operation| match operation {
            MapOp::Get(key) => client.get(key).await.map(RegisterReply::Value),
            MapOp::Put(key, value) => client.put(key, value).await.map(|()| RegisterReply::Done),
        };
        calls.serve(perform).await
    }
}

pub struct Gossip;

impl App for Gossip {
    const NAME: &str = "gossip";
    const CLIENTS: u32 = 0;
    type Service = NoService;
    type Config = NoConfig;

    async fn server(node: Node) -> io::Result<()> {
        let (socket, peers) = (UdpSocket::bind("0.0.0.0:7000").await?, node.servers());
        let mut ticks = tokio::time::interval(Duration::from_millis(40));
        let (mut round, mut received) = (0_u8, [0]);
        loop {
            tokio::select! {
                _ = ticks.tick() => {
                    round = round.wrapping_add(1);
                    let peer = &peers[usize::from(round) % peers.len()];
                    socket.send_to(&[round], format!("{peer}:7000")).await?;
                }
                _ = socket.recv_from(&mut received) => round = round.max(received[0]),
            }
        }
    }
}

pub const FAULTS: &str = r#"
duration = "3s"
network = { latency = { uniform = { from = "1ms", to = "5ms" } }, loss = 0.02 }
fault = [
    { at = "1s", crash = "n1", restart_after = "200ms" },
    { at = "2s", pause = "n1", for = "300ms" },
]
"#;

pub const WORKLOAD: &str = "workload = { rate = '50/s', keys = 3 }";
