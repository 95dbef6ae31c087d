//! Tests of the simulated files.

mod crashes;
mod differential;
mod faults;

/// Runs a block when a single server first starts, and returns the record and the listings of the
/// root directory at each restart.
macro_rules! restarts {
    ($scenario:expr, $seed:expr, $body:block) => {{
        use rehearsal_tokio::prelude::*;
        static LISTINGS: std::sync::Mutex<Vec<String>> = std::sync::Mutex::new(Vec::new());
        struct Program;
        impl App for Program {
            const NAME: &str = "program";
            const SERVERS: u32 = 1;
            const CLIENTS: u32 = 0;
            type Service = NoService;
            type Config = NoConfig;

            async fn server(node: Node) -> std::io::Result<()> {
                if node.incarnation() == 0 {
                    let body = async { std::io::Result::Ok($body) };
                    body.await.unwrap();
                } else {
                    let listing = $crate::fs::differential::simulated::list("/".into()).await;
                    LISTINGS.lock().unwrap().push(listing);
                }
                std::future::pending().await
            }
        }
        let record = run::<Program>(&$scenario, $seed);
        assert_eq!(record.head.violations, []);
        (record, std::mem::take(&mut *LISTINGS.lock().unwrap()))
    }};
}
use restarts;

/// Returns the distinct listings after the first restart, over many seeds.
macro_rules! outcomes {
    ($scenario:expr, $body:block) => {{
        let listings =
            (0..64).map(|seed| $crate::fs::restarts!($scenario, seed, $body).1.remove(0));
        Vec::from_iter(listings.collect::<std::collections::BTreeSet<String>>())
    }};
}
use outcomes;

/// A fault that ends the process for a millisecond.
fn restart(fault: &str, at: &str) -> String {
    format!("[[fault]]\nat = '{at}'\n{fault} = 'n1'\nrestart_after = '1ms'\n")
}

/// A scenario in which a sync takes 10 ms.
fn scenario(disk: &str, faults: &str) -> String {
    format!(
        "protocol = 'program'\nduration = '60s'\n[disk]\nsync_latency = '10ms'\n{disk}\n{faults}"
    )
}

async fn sync(path: &str) -> std::io::Result<()> {
    rehearsal_tokio::fs::File::open(path).await?.sync_all().await
}

async fn write_synced(path: &str, text: &str) -> std::io::Result<()> {
    rehearsal_tokio::fs::write(path, text).await?;
    sync(path).await
}
