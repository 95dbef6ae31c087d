//! The register survives network faults, but not a crash, because it is only in memory.

use std::io;

use example_grpc::{RegisterClient, RegisterServer, Store, Value};
use rehearsal_tokio::net::{Connector, TcpListener};
use rehearsal_tokio::prelude::*;
use tonic::transport::{Endpoint, Server};

struct Register;

impl App for Register {
    const NAME: &str = "register";
    const SERVERS: u32 = 1;
    type Service = RegisterService;
    type Config = NoConfig;

    async fn server(_: Node) -> io::Result<()> {
        let listener = TcpListener::bind("0.0.0.0:50051").await?;
        let service = RegisterServer::new(Store::default());
        Server::builder().serve_with_incoming(service, listener).await.map_err(io::Error::other)
    }

    async fn client(_: Node, calls: Calls<RegisterService>) -> io::Result<()> {
        let endpoint = Endpoint::from_static("http://n1:50051");
        let mut client =
            RegisterClient::new(endpoint.connect_with_connector_lazy(Connector::new()));
        let perform = async |operation| {
            let reply = match operation {
                ReadWrite::Read => {
                    let response = client.read(Value::default()).await;
                    response.map(|response| RegisterReply::Value(response.into_inner().number))
                }
                ReadWrite::Write(number) => {
                    client.write(Value { number: Some(number) }).await.map(|_| RegisterReply::Done)
                }
            };
            reply.map_err(io::Error::other)
        };
        calls.serve(perform).await
    }
}

fn scenario(fault: &str) -> String {
    format!(
        r#"
        protocol = "register"
        duration = "5s"
        network = {{ latency = {{ uniform = {{ from = "1ms", to = "5ms" }} }}, loss = 0.01 }}
        workload = {{ rate = "30/s", stop = "4s" }}
        fault = [{{ at = "1s", {fault} }}]
        expect = [{{ linearizable = true }}]
        "#
    )
}

#[test]
fn survives_a_partition() {
    check(
        &scenario("partition = [['n1'], ['client1', 'client2']], for = '1500ms'"),
        0..10,
        &[entry::<Register>()],
    );
}

#[test]
fn loses_its_value_in_a_crash() {
    let crash = scenario("crash = 'n1', restart_after = '100ms'");
    let failure = try_check(&crash, 0..10, &[entry::<Register>()]).unwrap_err();
    assert!(failure.contains("violated: linearizable"), "{failure}");
}
