//! The workload of `echo.toml` on madsim: closed-loop clients of one UDP echo server. Prints the
//! number of messages.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use madsim::net::Endpoint;
use madsim::runtime::Runtime;

/// madsim takes 2 ms to receive and send, so more clients would overload the server.
const CLIENTS: u8 = 3;
const REQUESTS_PER_CLIENT: u64 = 333_333;
const TIMEOUT: Duration = Duration::from_millis(100);
const TAG: u64 = 1;

fn address(host: u8) -> SocketAddr {
    (Ipv4Addr::new(10, 0, 0, host), 1).into()
}

async fn serve() {
    let socket = Endpoint::bind(address(1)).await.expect("the address is free");
    let mut request = [0; 8];
    loop {
        let (_, client) = socket.recv_from(TAG, &mut request).await.expect("the socket is open");
        socket.send_to(client, TAG, &request).await.expect("the socket is open");
    }
}

async fn call(host: u8) -> u64 {
    let socket = Endpoint::bind(address(host)).await.expect("the address is free");
    // Let the server start.
    madsim::time::sleep(TIMEOUT).await;
    let mut reply = [0; 8];
    for number in 0..REQUESTS_PER_CLIENT {
        socket.send_to(address(1), TAG, &number.to_le_bytes()).await.expect("the socket is open");
        let received = madsim::time::timeout(TIMEOUT, socket.recv_from(TAG, &mut reply)).await;
        received.expect("no message is lost").expect("the socket is open");
        assert_eq!(reply, number.to_le_bytes());
    }
    2 * REQUESTS_PER_CLIENT
}

fn main() {
    // The default latency is uniform between 1 and 10 ms.
    let runtime = Runtime::with_seed_and_config(1, madsim::Config::default());
    let node = |host| runtime.create_node().ip(address(host).ip()).build();
    node(1).spawn(serve());
    let clients: Vec<_> = (2..2 + CLIENTS).map(|host| node(host).spawn(call(host))).collect();
    let messages = runtime.block_on(async {
        let mut messages = 0;
        for client in clients {
            messages += client.await.expect("the client does not panic");
        }
        messages
    });
    println!("{messages}");
}
