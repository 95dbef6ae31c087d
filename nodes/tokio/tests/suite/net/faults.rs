//! What loopback cannot show: names, latency, loss, partitions and crashes. Packets take 1 ms.

use std::io::{self, ErrorKind};
use std::time::Duration;

use rehearsal_tokio::net::{TcpListener, TcpStream, UdpSocket, lookup_host};
use rehearsal_tokio::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout};

/// Defines a test in which a client must finish under a scenario, for several seeds.
macro_rules! case {
    ($name:ident, $scenario:expr, server: $server:expr, client: $client:expr) => {
        #[test]
        fn $name() {
            struct Case;
            impl App for Case {
                const NAME: &str = "case";
                const SERVERS: u32 = 1;
                const CLIENTS: u32 = 1;
                type Service = NoService;
                type Config = NoConfig;

                async fn server(_: Node) -> io::Result<()> {
                    $server.await
                }

                async fn client(node: Node, _: Calls<NoService>) -> io::Result<()> {
                    let result: io::Result<()> = $client.await;
                    node.count("finished", 1);
                    result
                }
            }
            for seed in 1..=3 {
                let head = run::<Case>(
                    &format!("protocol = 'case'\nduration = '1000s'\n{}", $scenario),
                    seed,
                )
                .head;
                assert!(head.violations.is_empty(), "{:?}", head.violations);
                assert_eq!(head.metrics.get("finished"), Some(&1));
            }
        }
    };
}

async fn echo(address: &str) -> io::Result<()> {
    let listener = TcpListener::bind(address).await?;
    loop {
        let (mut reader, mut writer) = listener.accept().await?.0.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }
}

async fn ping(stream: &mut TcpStream) -> io::Result<u8> {
    stream.write_u8(1).await?;
    stream.read_u8().await
}

async fn millis(count: u64) {
    sleep(Duration::from_millis(count)).await;
}

#[track_caller]
fn kind<T: std::fmt::Debug>(result: io::Result<T>) -> ErrorKind {
    result.unwrap_err().kind()
}

case!(nodes_have_names_and_addresses, "", server: echo("[::]:80"), client: async {
    for (name, address) in [("n1:80", "10.0.0.1:80"), ("Client1:1", "10.0.0.2:1")] {
        assert_eq!(Vec::from_iter(lookup_host(name).await?), [address.parse().unwrap()]);
    }
    for name in ["n0:1", "n2:1", "n01:1", "n+1:1", "client2:1", "server:1"] {
        let error = TcpStream::connect(name).await.unwrap_err();
        assert!(error.kind() == ErrorKind::NotFound && error.to_string().contains("client1"));
    }
    assert_eq!(kind(TcpStream::connect("10.0.0.3:80").await), ErrorKind::NetworkUnreachable);
    assert_eq!(kind(TcpListener::bind("n1:80").await), ErrorKind::AddrNotAvailable);
    assert_eq!(kind(TcpStream::connect("localhost:80").await), ErrorKind::ConnectionRefused);
    ping(&mut TcpStream::connect("n1:80").await?).await.map(drop)
});

case!(other_nodes_cannot_reach_loopback, "", server: echo("127.0.0.1:80"), client: async {
    assert_eq!(kind(TcpStream::connect("n1:80").await), ErrorKind::ConnectionRefused);
    Ok(())
});

case!(connecting_and_being_refused_take_one_round_trip, "", server: echo("0.0.0.0:80"), client: async {
    for (address, is_open) in [("n1:80", true), ("n1:81", false), ("n1:80", true)] {
        let start = Instant::now();
        assert_eq!(TcpStream::connect(address).await.is_ok(), is_open);
        assert_eq!(start.elapsed(), Duration::from_millis(2));
    }
    Ok(())
});

case!(
    a_crash_ends_the_stream_and_frees_the_port,
    "[[fault]]\nat = '10ms'\ncrash = 'n1'\nrestart_after = '100ms'",
    server: echo("0.0.0.0:80"),
    client: async {
        let mut stream = TcpStream::connect("n1:80").await?;
        assert_eq!(stream.read(&mut [0]).await?, 0);
        assert_eq!(stream.write(b"lost").await?, 4);
        assert_eq!(kind(stream.write(b"lost").await), ErrorKind::BrokenPipe);
        assert_eq!(kind(TcpStream::connect("n1:80").await), ErrorKind::ConnectionRefused);
        millis(200).await;
        ping(&mut TcpStream::connect("n1:80").await?).await.map(drop)
    }
);

case!(
    a_power_failure_is_silent_until_the_next_write,
    "[[fault]]\nat = '10ms'\npower_off = 'n1'\nrestart_after = '100ms'",
    server: echo("0.0.0.0:80"),
    client: async {
        let mut stream = TcpStream::connect("n1:80").await?;
        assert!(timeout(Duration::from_secs(500), stream.read_u8()).await.is_err());
        assert_eq!(kind(ping(&mut stream).await), ErrorKind::ConnectionReset);
        Ok(())
    }
);

case!(
    a_partition_causes_timeouts,
    "network = { connect_timeout = '2s', user_timeout = '5s' }\n[[fault]]\nat = '10ms'\npartition = [['n1'], ['client1']]",
    server: echo("0.0.0.0:80"),
    client: async {
        let mut stream = TcpStream::connect("n1:80").await?;
        millis(20).await;
        let start = Instant::now();
        assert_eq!(kind(ping(&mut stream).await), ErrorKind::TimedOut);
        assert_eq!(kind(TcpStream::connect("n1:80").await), ErrorKind::TimedOut);
        assert_eq!(start.elapsed(), Duration::from_secs(7));
        Ok(())
    }
);

case!(
    a_new_connection_overtakes_an_old_one,
    "[[fault]]\nat = '10ms'\npartition = [['n1'], ['client1']]\nfor = '20ms'",
    server: echo("0.0.0.0:80"),
    client: async {
        let mut old = TcpStream::connect("n1:80").await?;
        millis(15).await;
        old.write_u8(7).await?;
        millis(30).await;
        ping(&mut TcpStream::connect("n1:80").await?).await?;
        assert_eq!(kind(old.try_read(&mut [0])), ErrorKind::WouldBlock);
        assert_eq!(old.read_u8().await?, 7);
        Ok(())
    }
);

const BAD_NETWORK: &str =
    "[network]\nloss = 0.05\nduplicate = 0.05\nlatency = { exponential = { mean = '2ms' } }";

case!(bytes_arrive_intact_in_pieces_over_a_bad_network, BAD_NETWORK, server: echo("0.0.0.0:80"), client: async {
    let (mut reader, mut writer) = TcpStream::connect("n1:80").await?.into_split();
    let sent: Vec<u8> = (0..251).cycle().take(600_000).collect();
    let copy = sent.clone();
    tokio::spawn(async move { writer.write_all(&copy).await });
    let mut received = vec![0; 10_000];
    let first = reader.read(&mut received).await?;
    assert!(first < 10_000);
    received.truncate(first);
    reader.read_to_end(&mut received).await?;
    assert!(received == sent);
    Ok(())
});

/// Writes 100 single bytes at once.
async fn write_bytes() -> io::Result<()> {
    let (mut stream, _) = TcpListener::bind("0.0.0.0:80").await?.accept().await?;
    for byte in 0..100 {
        stream.write_u8(byte).await?;
    }
    std::future::pending().await
}

case!(some_writes_are_merged, "", server: write_bytes(), client: async {
    let (mut stream, mut sizes) = (TcpStream::connect("n1:80").await?, Vec::new());
    while sizes.iter().sum::<usize>() < 100 {
        sizes.push(stream.read(&mut [0; 100]).await?);
    }
    assert!((20..80).contains(&sizes.len()), "{sizes:?}");
    Ok(())
});

async fn udp_echo() -> io::Result<()> {
    let (socket, mut buffer) = (UdpSocket::bind("0.0.0.0:53").await?, [0]);
    loop {
        let (_, from) = socket.recv_from(&mut buffer).await?;
        socket.send_to(&buffer, from).await?;
    }
}

case!(datagrams_are_lost_duplicated_and_reordered, BAD_NETWORK, server: udp_echo(), client: async {
    let (socket, mut buffer) = (UdpSocket::bind("0.0.0.0:0").await?, [0]);
    for number in 0..200 {
        socket.send_to(&[number], "n1:53").await?;
    }
    let mut received = Vec::new();
    while timeout(Duration::from_secs(1), socket.recv(&mut buffer)).await.is_ok() {
        received.push(buffer[0]);
    }
    assert!(!received.is_sorted());
    let distinct = std::collections::BTreeSet::from_iter(&received).len();
    assert!((150..200).contains(&distinct) && distinct < received.len());
    Ok(())
});

case!(
    a_killed_process_refuses_connected_datagrams,
    "[[fault]]\nat = '1ms'\nkill = 'n1'",
    server: udp_echo(),
    client: async {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        socket.connect("n1:53").await?;
        millis(10).await;
        socket.send(b"?").await?;
        assert_eq!(kind(socket.recv(&mut [0]).await), ErrorKind::ConnectionRefused);
        Ok(())
    }
);

case!(closed_connections_free_their_ports, "", server: echo("0.0.0.0:80"), client: async {
    let socket = rehearsal_tokio::net::TcpSocket::new_v4;
    for _ in 0..3 {
        let socket = socket()?;
        socket.bind("0.0.0.0:5000".parse().unwrap())?;
        ping(&mut socket.connect("10.0.0.1:80".parse().unwrap()).await?).await?;
    }
    Ok(())
});

#[test]
fn a_socket_outside_a_simulation_is_an_error() {
    let error = rehearsal_tokio::net::TcpSocket::new_v4().unwrap_err();
    assert!(error.to_string().contains("simulated node"), "{error}");
}
