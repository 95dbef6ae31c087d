//! A cluster on unmodified chitchat, the gossip and membership library of Quickwit.
//!
//! Each server replaces its one key every second for 20 s. At 50 s it asserts that all servers are
//! live, and that it has only the last key of each.

mod transport;

use std::io;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use chitchat::{Chitchat, ChitchatConfig, ChitchatId, FailureDetectorConfig};
use rehearsal_tokio::net::lookup_host;
use rehearsal_tokio::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const PORT: u16 = 7280;
const LAST_WRITE: u64 = 20;
const CHECK_AT: u64 = 50;
/// The Unix time at which every run starts.
const START: u64 = 1_000_000_000;

/// The `[chitchat]` table of a scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Plants a mistake: a server keeps its generation ID when it restarts.
    pub reuse_generation: bool,
}

impl protocol::Config for Settings {}

/// The servers.
pub struct Cluster;

impl App for Cluster {
    const NAME: &str = "chitchat";
    const SERVERS: u32 = 5;
    const CLIENTS: u32 = 0;
    const METRICS: &[&str] = &["converged", "departures"];
    type Service = NoService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        let handle = chitchat::spawn_chitchat(config(&node).await?, Vec::new(), &transport::Udp);
        let handle = handle.await.map_err(io::Error::other)?;
        let (chitchat, mut live) = (handle.chitchat(), 0);
        let mut ticks = tokio::time::interval(Duration::from_secs(1));
        loop {
            ticks.tick().await;
            let chitchat = &mut *chitchat.lock().await;
            let second =
                SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?.as_secs() - START;
            replace_key(chitchat, &format!("second-{}", second.min(LAST_WRITE)));
            let before = std::mem::replace(&mut live, chitchat.live_nodes().count());
            node.count("departures", before.saturating_sub(live) as u64);
            if second >= CHECK_AT {
                assert_converged(chitchat, &node);
                return std::future::pending().await;
            }
        }
    }
}

async fn address(host: &str) -> io::Result<SocketAddr> {
    Ok(lookup_host((host, PORT)).await?.next().ok_or(io::ErrorKind::NotFound)?)
}

async fn config(node: &Node<Settings>) -> io::Result<ChitchatConfig> {
    let generation = if node.config().reuse_generation { 0 } else { node.incarnation() };
    let listen_addr = address(node.name()).await?;
    Ok(ChitchatConfig {
        chitchat_id: ChitchatId::new(node.name(), generation, listen_addr),
        cluster_id: "example".to_owned(),
        gossip_interval: Duration::from_millis(500),
        listen_addr,
        // chitchat would resolve a host name with the real `tokio::net`, so pass an address.
        seed_nodes: vec![address("n1").await?.to_string()],
        failure_detector_config: FailureDetectorConfig {
            initial_interval: Duration::from_millis(500),
            ..FailureDetectorConfig::default()
        },
        // Shorter than some outages, so that a server can miss a deletion altogether.
        marked_for_deletion_grace_period: Duration::from_secs(3),
        catchup_callback: None,
        extra_liveness_predicate: None,
    })
}

fn replace_key(chitchat: &mut Chitchat, key: &str) {
    let state = chitchat.self_node_state();
    let keys: Vec<String> = state.key_values().map(|(key, _)| key.to_owned()).collect();
    keys.iter().filter(|old| *old != key).for_each(|old| state.delete(old));
    state.set(key, "");
}

fn assert_converged(chitchat: &Chitchat, node: &Node<Settings>) {
    let keys = |id| chitchat.node_state(id).into_iter().flat_map(|state| state.key_values());
    let describe = |id| (String::from_iter(keys(id).map(|(key, _)| key)), id);
    let live = chitchat.live_nodes().map(describe);
    let mut seen = Vec::from_iter(live.map(|(keys, id)| format!("{}: {keys}", id.node_id)));
    let mut expected =
        Vec::from_iter(node.servers().iter().map(|name| format!("{name}: second-{LAST_WRITE}")));
    seen.sort();
    expected.sort();
    assert_eq!(seen, expected, "the live servers and their keys, as {} sees them", node.name());
    node.count("converged", 1);
}
