//! Runs one program on Linux's sockets and on ours, and compares what it observes.

use std::io;
use std::sync::Mutex;

use rehearsal_tokio::prelude::*;

macro_rules! with_sockets {
    ($name:ident, $net:path) => {
        mod $name {
            use $net as net;
            include!("program.rs");
        }
    };
}
with_sockets!(real, tokio::net);
with_sockets!(simulated, rehearsal_tokio::net);

static OBSERVED: Mutex<Vec<Vec<String>>> = Mutex::new(Vec::new());

/// Runs both parties on one node if the cluster has one, or else on two.
struct Parties;

impl App for Parties {
    const NAME: &str = "parties";
    const CLIENTS: u32 = 1;
    type Service = NoService;
    type Config = NoConfig;

    async fn server(node: Node) -> io::Result<()> {
        let listener = rehearsal_tokio::net::TcpListener::bind("0.0.0.0:1").await?;
        let observed = match (node.servers().len(), node.index()) {
            (1, _) => simulated::on_loopback().await,
            (_, 0) => simulated::server(listener).await,
            _ => simulated::client("n1:1").await,
        };
        OBSERVED.lock().unwrap().push(observed.expect("the program ends"));
        std::future::pending().await
    }

    async fn client(_: Node, _: Calls<NoService>) -> io::Result<()> {
        Ok(())
    }
}

/// Groups the observations by party, and keeps the order within each.
fn by_party(mut lines: Vec<String>) -> Vec<String> {
    lines.sort_by_key(|line| line.starts_with("server"));
    lines
}

#[test]
fn results_and_error_kinds_match_those_of_linux() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let expected = by_party(runtime.block_on(real::on_loopback()).unwrap());
    println!("{}", expected.join("\n"));
    for error in ["ConnectionReset", "BrokenPipe", "ConnectionRefused", "WouldBlock", "AddrInUse"] {
        assert!(expected.iter().any(|line| line.contains(error)), "no case causes {error}");
    }
    for (servers, seed) in [(1, 1), (1, 2), (2, 1), (2, 2), (2, 3)] {
        let record = run::<Parties>(
            &format!("protocol = 'parties'\nduration = '60s'\ncluster.servers = {servers}"),
            seed,
        );
        assert!(record.head.violations.is_empty(), "{:?}", record.head.violations);
        let observed = by_party(std::mem::take(&mut *OBSERVED.lock().unwrap()).concat());
        let differences: Vec<_> = expected.iter().zip(&observed).filter(|(a, b)| a != b).collect();
        assert!(differences.is_empty(), "Linux, then {servers} node(s): {differences:#?}");
        assert_eq!(observed.len(), expected.len());
    }
}
