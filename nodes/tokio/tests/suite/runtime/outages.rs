//! A store of which only a part recovers fails, and one that recovers slowly passes.

use std::collections::BTreeMap;
use std::future::pending;
use std::io;

use rehearsal_tokio::prelude::*;
use rehearsal_tokio::{fs, net};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::sleep;

use super::{Settings, millis};

const WORKS: usize = 0;
const SHARD_NEVER_STARTS: usize = 1;
const SHARD_STAYS_DEAD: usize = 2;
const BECOMES_READ_ONLY: usize = 3;
const BECOMES_WRITE_ONLY: usize = 4;
const NEVER_RECONNECTS: usize = 5;
const BACKS_OFF: usize = 6;

/// Even keys are on `n1` and odd keys on `n2`. A request is a key and a value, which is 0 in a read.
struct Shards;

async fn session(mut stream: net::TcpStream, mistake: usize) -> io::Result<()> {
    loop {
        let (file, value) = (stream.read_u64().await?.to_string(), stream.read_u64().await?);
        if mistake == if value == 0 { BECOMES_WRITE_ONLY } else { BECOMES_READ_ONLY } {
            return Ok(());
        }
        if value > 0 {
            let new = format!("new-{value}");
            fs::write(&new, value.to_string()).await?;
            fs::File::open(&new).await?.sync_all().await?;
            fs::rename(&new, &file).await?;
        }
        let stored = fs::read_to_string(&file).await.map_or(0, |text| text.parse().unwrap());
        fs::File::open(".").await?.sync_all().await?;
        stream.write_u64(stored).await?;
    }
}

async fn connect(shard: u64, backs_off: bool) -> io::Result<net::TcpStream> {
    let mut delay = 100;
    loop {
        match net::TcpStream::connect(format!("n{}:80", shard + 1)).await {
            Err(_) if backs_off => sleep(millis(delay)).await,
            result => return result,
        }
        delay = (4 * delay).min(30_000);
    }
}

impl App for Shards {
    const NAME: &str = "shards";
    const SERVERS: u32 = 2;
    type Service = MapService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        let program = node.config().program;
        let mistake = if node.incarnation() > 0 { program } else { WORKS };
        if node.index() == 1 && (program == SHARD_NEVER_STARTS || mistake == SHARD_STAYS_DEAD) {
            return pending().await;
        }
        let listener = net::TcpListener::bind("0.0.0.0:80").await?;
        loop {
            tokio::spawn(session(listener.accept().await?.0, mistake));
        }
    }

    async fn client(node: Node<Settings>, calls: Calls<MapService>) -> io::Result<()> {
        let (program, mut streams) = (node.config().program, BTreeMap::new());
        if program == BACKS_OFF {
            streams.insert(1, connect(1, true).await?);
        }
        let mut perform = async |operation| {
            let (key, value) = match operation {
                MapOp::Get(key) => (key, 0),
                MapOp::Put(key, value) => (key, value),
            };
            let stream = match streams.remove(&(key % 2)) {
                Some(stream) => stream,
                None => connect(key % 2, false).await?,
            };
            let stream = streams.entry(key % 2).or_insert(stream);
            stream.write_all(&[key.to_be_bytes(), value.to_be_bytes()].concat()).await?;
            let stored = Some(stream.read_u64().await?).filter(|stored| *stored > 0);
            Ok(if value == 0 { RegisterReply::Value(stored) } else { RegisterReply::Done })
        };
        loop {
            let result = calls.serve(&mut perform).await;
            if program != NEVER_RECONNECTS {
                return result;
            }
        }
    }
}

const RESTART: &str = "fault = [{ at = '2s', crash = 'servers', restart_after = '200ms' }]";

fn scenario(program: usize, fault: &str) -> String {
    format!(
        "protocol = 'shards'\nduration = '13s'\nshards.program = {program}\n{fault}\n\
         workload = {{ rate = '10/s', keys = 4 }}"
    )
}

fn test(program: usize, fault: &str) -> Result<(), String> {
    try_check(&scenario(program, fault), [1], &[entry::<Shards>()])
}

#[test]
fn a_part_that_never_recovers_violates_progress() {
    test(WORKS, RESTART).unwrap();
    for (program, fault, part) in [
        (SHARD_STAYS_DEAD, RESTART, "operations on key"),
        (BECOMES_READ_ONLY, RESTART, "`put` operations"),
        (BECOMES_WRITE_ONLY, RESTART, "`get` operations"),
        (NEVER_RECONNECTS, &RESTART.replace("servers", "n2"), "operations on key"),
    ] {
        let failure = test(program, fault).unwrap_err();
        assert!(failure.contains("violated: progress") && failure.contains(part), "{failure}");
    }
}

#[test]
fn a_shard_that_never_starts_is_inconclusive() {
    let failure = test(SHARD_NEVER_STARTS, "").unwrap_err();
    assert!(failure.starts_with("inconclusive") && failure.contains("on key"), "{failure}");
}

#[test]
fn a_test_waits_for_a_long_backoff() {
    let outage = "fault = [{ at = '500ms', crash = 'n2', restart_after = '11s' }]";
    let text = scenario(BACKS_OFF, outage).replace("13s", "18s");
    assert_eq!(run::<Shards>(&text, 1).head.violations[0].property, "progress");
    try_check(&text, [1], &[entry::<Shards>()]).unwrap();
}
