//! Nodes open, use and abandon connections at random, under every kind of network and process
//! fault. Each connection must deliver a prefix of its own bytes, and the engine's counts must hold.

use std::io;
use std::time::Duration;

use rehearsal_tokio::experiments::scenarios::{Request, load_text};
use rehearsal_tokio::net::{TcpListener, TcpStream};
use rehearsal_tokio::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

struct Mesh;

impl App for Mesh {
    const NAME: &str = "mesh";
    const CLIENTS: u32 = 0;
    type Service = NoService;
    type Config = NoConfig;

    async fn server(node: Node) -> io::Result<()> {
        let mut listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            if let Ok(accepted) = timeout(random_time(), listener.accept()).await {
                tokio::spawn(timeout(random_time() * 20, talk(accepted?.0, node.clone())));
                continue;
            }
            let (peer, node) = (format!("n{}:80", rand::random_range(1..=3)), node.clone());
            let client = async move { talk(TcpStream::connect(peer).await?, node).await };
            tokio::spawn(timeout(random_time() * 20, client));
            if rand::random_ratio(1, 20) {
                drop(listener);
                sleep(random_time()).await;
                listener = TcpListener::bind("0.0.0.0:80").await?;
            }
        }
    }
}

fn random_time() -> Duration {
    Duration::from_millis(rand::random_range(0..60))
}

/// The bytes of the end that has this port.
fn bytes_of(port: u16) -> impl Iterator<Item = u8> {
    (0..251).cycle().skip(usize::from(port % 251))
}

async fn talk(mut stream: TcpStream, node: Node) -> io::Result<()> {
    let (mut sent, mut expected) =
        (bytes_of(stream.local_addr()?.port()), bytes_of(stream.peer_addr()?.port()));
    let mut buffer = [0; 4096];
    loop {
        match rand::random_range(0..20) {
            0 => return Ok(()),
            1 => return stream.set_zero_linger(),
            2 => stream.shutdown().await?,
            3..6 => sleep(random_time()).await,
            6..13 => {
                let data = Vec::from_iter(sent.by_ref().take(rand::random_range(0..3000)));
                stream.write_all(&data).await?;
            }
            _ => {
                let count = stream.read(&mut buffer).await?;
                assert!(buffer[..count].iter().copied().eq(expected.by_ref().take(count)));
                node.count("bytes_checked", count as u64);
            }
        }
    }
}

const SCENARIO: &str = r#"
protocol = "mesh"
duration = "4s"
processor = { step = "50us", cores = 2 }
fault = [
    { every = { exponential = { mean = "1s" } }, crash = "any", restart_after = "5ms" },
    { every = { exponential = { mean = "1s" } }, power_off = "any", restart_after = "5ms" },
    { every = { exponential = { mean = "1s" } }, kill = "any", restart_after = "100ms" },
    { every = { exponential = { mean = "1s" } }, pause = "any", for = "200ms" },
    { every = { exponential = { mean = "1s" } }, isolate = "any", for = "300ms" },
    { every = { exponential = { mean = "1s" } }, clog = "any", for = "100ms" },
]

[network]
latency = { exponential = { mean = "3ms" } }
loss = 0.05
connect_timeout = "200ms"
user_timeout = "400ms"
idle_timeout = "300ms"
keepalive = "100ms"
"#;

#[test]
fn connections_never_mix_or_reorder_their_bytes() {
    let runs = Vec::from_iter((0..30).map(|seed| run::<Mesh>(SCENARIO, seed).head));
    for head in &runs {
        assert!(head.violations.is_empty(), "seed {}: {:?}", head.seed, head.violations);
        assert!(head.metrics["bytes_checked"] > 0);
    }
    for end in ["reset", "refused", "closed", "timed_out"] {
        assert!(runs.iter().any(|head| head.metrics[&*format!("connections_{end}")] > 0), "{end}");
    }
}

#[test]
fn turning_connections_off_causes_a_warning() {
    let warnings = |key: &str| {
        let text = format!("protocol = 'mesh'\nduration = '1s'\n{key}");
        let loaded = load_text(text.as_bytes(), &Request::of("test"), &[entry::<Mesh>()]);
        loaded.unwrap_or_else(|report| panic!("{report}")).remarks.to_string()
    };
    assert!(warnings("network.connections = false").contains("opens its own connections"));
    assert_eq!(warnings("network.keepalive = '1s'"), "");
}
