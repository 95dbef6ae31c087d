//! Shows that retrying a `PUT` is unsafe, although it is idempotent. Both attempts can take
//! effect, in either order, and the later one overwrites what another client wrote in between.

use std::io;
use std::time::Duration;

use example_http::{Client, router};
use rehearsal_tokio::net::{Connector, TcpListener};
use rehearsal_tokio::prelude::*;
use tokio::time::timeout;

struct Register<const RETRIES: bool>;

impl<const RETRIES: bool> App for Register<RETRIES> {
    const NAME: &str = "register";
    const SERVERS: u32 = 1;
    type Service = RegisterService;
    type Config = NoConfig;

    async fn server(_: Node) -> io::Result<()> {
        axum::serve(TcpListener::bind("0.0.0.0:80").await?, router()).await
    }

    async fn client(_: Node, calls: Calls<RegisterService>) -> io::Result<()> {
        let client = Client::new(Connector::new(), "n1:80");
        let perform = async |operation| match operation {
            ReadWrite::Read => client.get().await.map(RegisterReply::Value),
            ReadWrite::Write(value) => {
                match timeout(Duration::from_millis(50), client.put(value)).await {
                    Err(_) if RETRIES => client.put(value).await?,
                    result => result??,
                }
                Ok(RegisterReply::Done)
            }
        };
        calls.serve(perform).await
    }
}

const PACKET_LOSS: &str = r#"
protocol = "register"
duration = "3s"
network = { latency = { uniform = { from = "1ms", to = "5ms" } }, loss = 0.03 }
workload = { rate = "60/s", stop = "2s" }

[[expect]]
linearizable = true
"#;

#[test]
fn is_linearizable_without_retries() {
    check(PACKET_LOSS, 0..10, &[entry::<Register<false>>()]);
}

#[test]
fn a_retried_write_overwrites_a_newer_value() {
    let failure = try_check(PACKET_LOSS, 0..10, &[entry::<Register<true>>()]).unwrap_err();
    assert!(failure.contains("violated: linearizable"), "{failure}");
}
