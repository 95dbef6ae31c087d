// A server and a client that record the result of every socket operation. `conformance.rs` includes
// this file twice, with `net` as tokio's module and as ours.

use std::fmt::Debug;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};

struct Party {
    is_server: bool,
    /// Synchronizes the parties and carries port numbers.
    control: TcpStream,
    my_ip: IpAddr,
    peer_ip: IpAddr,
    observed: Vec<String>,
}

pub(super) async fn on_loopback() -> io::Result<Vec<String>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?.to_string();
    let (server, client) = tokio::try_join!(server(listener), client(&address))?;
    Ok([server, client].concat())
}

pub(super) async fn server(listener: TcpListener) -> io::Result<Vec<String>> {
    play(true, listener.accept().await?.0).await
}

pub(super) async fn client(address: &str) -> io::Result<Vec<String>> {
    play(false, TcpStream::connect(address).await?).await
}

async fn play(is_server: bool, control: TcpStream) -> io::Result<Vec<String>> {
    control.set_nodelay(true)?;
    let (my_ip, peer_ip) = (control.local_addr()?.ip(), control.peer_addr()?.ip());
    let party = &mut Party { is_server, control, my_ip, peer_ip, observed: Vec::new() };
    half_close(party).await?;
    close(party).await?;
    for (has_unread, writes_first) in [(true, false), (true, true), (false, false), (false, true)] {
        reset(party, has_unread, writes_first).await?;
    }
    backpressure(party).await?;
    reset_while_blocked(party).await?;
    reads(party).await?;
    halves(party).await?;
    listeners(party).await?;
    datagrams(party).await?;
    connected_datagrams(party).await?;
    addresses(party).await?;
    Ok(std::mem::take(&mut party.observed))
}

impl Party {
    #[track_caller]
    fn see<T: Debug>(&mut self, result: io::Result<T>) {
        let name = if self.is_server { "server" } else { "client" };
        let (line, result) = (std::panic::Location::caller().line(), result.map_err(|e| e.kind()));
        self.observed.push(format!("{name}, line {line}: {result:?}"));
    }

    /// Sends a port number, and returns the other party's address with the port that it sent.
    async fn exchange(&mut self, port: u16) -> io::Result<SocketAddr> {
        self.control.write_u16(port).await?;
        Ok((self.peer_ip, self.control.read_u16().await?).into())
    }

    /// Waits for the other party, and for the packets that either has caused so far.
    async fn settle(&mut self) -> io::Result<()> {
        self.exchange(0).await?;
        self.exchange(0).await?;
        tokio::time::sleep(Duration::from_millis(5)).await;
        Ok(())
    }

    async fn listen(&mut self) -> io::Result<(TcpListener, SocketAddr)> {
        let listener = TcpListener::bind((self.my_ip, 0)).await?;
        let peer = self.exchange(listener.local_addr()?.port()).await?;
        Ok((listener, peer))
    }

    async fn connection(&mut self) -> io::Result<TcpStream> {
        let (listener, peer) = self.listen().await?;
        if self.is_server { Ok(listener.accept().await?.0) } else { TcpStream::connect(peer).await }
    }

    async fn udp(&mut self) -> io::Result<(UdpSocket, SocketAddr)> {
        let socket = UdpSocket::bind((self.my_ip, 0)).await?;
        let peer = self.exchange(socket.local_addr()?.port()).await?;
        Ok((socket, peer))
    }
}

async fn read(stream: &mut (impl AsyncReadExt + Unpin)) -> io::Result<String> {
    let mut buffer = [0; 100];
    let count = stream.read(&mut buffer).await?;
    Ok(buffer[..count].escape_ascii().to_string())
}

async fn half_close(p: &mut Party) -> io::Result<()> {
    let mut stream = p.connection().await?;
    let peer = p.exchange(stream.local_addr()?.port()).await?;
    p.see(stream.peer_addr().map(|address| address == peer));
    if !p.is_server {
        p.see(stream.write(b"").await);
        p.see(stream.write(b"request").await);
        p.see(stream.shutdown().await);
        p.see(stream.shutdown().await);
        p.see(stream.write(b"more").await);
    }
    let mut text = String::new();
    p.see(stream.read_to_string(&mut text).await.map(|_| &text));
    p.see(read(&mut stream).await);
    p.see(stream.ready(Interest::READABLE).await);
    if p.is_server {
        p.see(stream.write(b"response").await);
        p.see(stream.shutdown().await);
    }
    p.settle().await?;
    p.see(stream.peer_addr().map(drop));
    Ok(())
}

/// The first write to a closed peer succeeds, and causes a reset.
async fn close(p: &mut Party) -> io::Result<()> {
    let mut stream = p.connection().await?;
    if p.is_server {
        stream.write_all(b"last words").await?;
        drop(stream);
        p.settle().await?;
        return p.settle().await;
    }
    p.settle().await?;
    p.see(stream.write(b"anyone?").await);
    p.settle().await?;
    p.see(read(&mut stream).await);
    p.see(read(&mut stream).await);
    p.see(stream.write(b"again").await);
    p.see(stream.write(b"again").await);
    p.see(stream.shutdown().await);
    Ok(())
}

/// The server resets, by closing with unread data or with a zero linger time.
async fn reset(p: &mut Party, has_unread: bool, writes_first: bool) -> io::Result<()> {
    let mut stream = p.connection().await?;
    if p.is_server || has_unread {
        stream.write_all(b"data").await?;
    }
    p.settle().await?;
    if p.is_server {
        if !has_unread {
            stream.set_zero_linger()?;
        }
        drop(stream);
        return p.settle().await;
    }
    p.settle().await?;
    p.see(stream.ready(Interest::READABLE | Interest::WRITABLE).await);
    p.see(stream.peer_addr().map(drop));
    if writes_first {
        p.see(stream.write(b"x").await);
    }
    for _ in 0..3 {
        p.see(read(&mut stream).await);
    }
    p.see(stream.write(b"x").await);
    p.see(stream.take_error().map(|error| error.is_some()));
    p.see(stream.shutdown().await);
    Ok(())
}

/// Writes a pattern until the stream is full. Returns the number of bytes and the last result.
async fn fill(stream: &TcpStream) -> (usize, io::Result<usize>) {
    let pattern: Vec<u8> = (0..251).cycle().take(251 * 100).collect();
    let (mut written, _) = (0, stream.writable().await);
    loop {
        match stream.try_write(&pattern[written % 251..]) {
            Ok(count) if written < 1 << 26 => written += count,
            last => return (written, last),
        }
    }
}

async fn backpressure(p: &mut Party) -> io::Result<()> {
    let mut stream = p.connection().await?;
    if p.is_server {
        p.settle().await?;
        let mut data = Vec::new();
        stream.read_to_end(&mut data).await?;
        p.see(Ok(data.iter().copied().eq((0..251).cycle().take(data.len()))));
        return stream.write_u64(data.len() as u64).await;
    }
    let (written, last) = fill(&stream).await;
    p.see(last);
    p.settle().await?;
    let rest: Vec<u8> = (0..251).cycle().skip(written % 251).take(600_000).collect();
    p.see(stream.write_all(&rest).await);
    stream.shutdown().await?;
    p.see(stream.read_u64().await.map(|received| received - written as u64));
    Ok(())
}

async fn reset_while_blocked(p: &mut Party) -> io::Result<()> {
    let mut stream = p.connection().await?;
    if p.is_server {
        return p.settle().await;
    }
    fill(&stream).await.1.ok();
    let data = vec![0; 1 << 24];
    let (written, settled) = tokio::join!(stream.write_all(&data), p.settle());
    p.see(written);
    settled
}

async fn reads(p: &mut Party) -> io::Result<()> {
    let mut stream = p.connection().await?;
    p.see(stream.try_read(&mut [0; 4]));
    p.see(stream.nodelay());
    p.see(stream.set_nodelay(true).and_then(|()| stream.nodelay()));
    p.settle().await?;
    p.see(stream.write_vectored(&[IoSlice::new(b"abc"), IoSlice::new(b"def")]).await);
    p.see(stream.write(b"ghijkl").await);
    p.settle().await?;
    let (mut first, mut second, mut rest) = ([0; 2], [0; 3], Vec::with_capacity(100));
    p.see(stream.peek(&mut second).await.map(|count| (count, second)));
    p.see(stream.read(&mut []).await);
    let buffers = &mut [IoSliceMut::new(&mut first), IoSliceMut::new(&mut second)];
    p.see(stream.try_read_vectored(buffers).map(|count| (count, first, second)));
    p.see(stream.try_read_buf(&mut rest).map(|_| rest));
    p.see(stream.try_read(&mut first));
    p.settle().await
}

async fn halves(p: &mut Party) -> io::Result<()> {
    let (reader, writer) = p.connection().await?.into_split();
    let (other_reader, other_writer) = p.connection().await?.into_split();
    let net::tcp::ReuniteError(reader, other_writer) = reader.reunite(other_writer).unwrap_err();
    let mut stream = reader.reunite(writer).unwrap();
    let (mut reader, mut writer) = stream.split();
    p.see(writer.write(b"borrowed").await);
    p.see(read(&mut reader).await);
    // Dropping an owned write half ends the stream, unless it is forgotten.
    let (mut reader, writer) = stream.into_split();
    drop(writer);
    other_writer.forget();
    p.settle().await?;
    p.see(read(&mut reader).await);
    p.see(other_reader.try_read(&mut [0]));
    p.settle().await
}

async fn listeners(p: &mut Party) -> io::Result<()> {
    let (listener, peer) = p.listen().await?;
    let address = listener.local_addr()?;
    p.see(TcpListener::bind(address).await.map(drop));
    // The host completes handshakes before `accept`, which returns them in order.
    let (mut first, mut second) =
        (TcpStream::connect(peer).await?, TcpStream::connect(peer).await?);
    first.write_all(b"early").await?;
    p.settle().await?;
    let (mut accepted, from) = listener.accept().await?;
    p.see(Ok((from == accepted.peer_addr()?, accepted.local_addr()? == address)));
    p.see(read(&mut accepted).await);
    drop(listener);
    p.see(read(&mut second).await);
    // A socket that is only bound keeps other programs off its port, and refuses connections.
    let socket = TcpSocket::new_v4()?;
    socket.bind((p.my_ip, 0).into())?;
    p.see(socket.bind((p.my_ip, 0).into()));
    let peer = p.exchange(socket.local_addr()?.port()).await?;
    p.see(TcpStream::connect(peer).await.map(drop));
    let (_listener, open) = p.listen().await?;
    p.see(TcpStream::connect(&[peer, open][..]).await?.peer_addr().map(|it| it == open));
    p.settle().await
}

async fn datagrams(p: &mut Party) -> io::Result<()> {
    let (socket, peer) = p.udp().await?;
    let mut buffer = [0; 4];
    p.see(UdpSocket::bind(socket.local_addr()?).await.map(drop));
    p.see(socket.peer_addr());
    p.see(socket.try_recv_from(&mut buffer));
    p.see(Ok(socket.send(b"nowhere").await.is_err()));
    p.see(Ok(socket.send_to(&vec![0; 65_508], peer).await.is_err()));
    p.see(socket.send_to(b"x", (p.peer_ip, 0)).await);
    p.settle().await?;
    for data in [&b"truncated"[..], b"", b"ab", &vec![7; 65_507]] {
        p.see(socket.send_to(data, peer).await);
    }
    p.see(socket.peek_sender().await.map(|from| from == peer));
    p.see(socket.peek_from(&mut buffer).await.map(|(count, _)| count));
    for _ in 0..3 {
        let received = socket.recv_from(&mut buffer).await;
        p.see(received.map(|(count, from)| (buffer[..count].to_vec(), from == peer)));
    }
    p.see(socket.recv_buf(&mut Vec::with_capacity(70_000)).await);
    p.settle().await?;
    // The receive buffer overflows.
    for _ in 0..5_000 {
        socket.send_to(b"x", peer).await?;
    }
    p.settle().await?;
    socket.readable().await?;
    let received = std::iter::from_fn(|| socket.try_recv(&mut buffer).ok()).count();
    p.see(Ok((100..5_000).contains(&received)));
    p.settle().await
}

async fn connected_datagrams(p: &mut Party) -> io::Result<()> {
    let ((socket, peer), (stranger, _)) = (p.udp().await?, p.udp().await?);
    socket.connect(peer).await?;
    p.see(socket.peer_addr().map(|address| address == peer));
    p.settle().await?;
    // The peer ignores other senders. Only a connected sender learns of that.
    p.see(stranger.send_to(b"ignored", peer).await);
    p.see(socket.send(b"ab").await);
    p.see(socket.recv(&mut [0; 10]).await);
    p.settle().await?;
    p.see(stranger.take_error().map(|error| error.is_some()));
    stranger.connect(peer).await?;
    p.see(stranger.send(b"refused").await);
    p.see(stranger.recv(&mut [0; 10]).await);
    p.see(stranger.send(b"refused").await);
    p.settle().await?;
    p.see(stranger.send(b"reports the error").await);
    p.settle().await
}

/// None of these needs a name server or sends a packet.
async fn addresses(p: &mut Party) -> io::Result<()> {
    for text in ["127.0.0.1:80", "[::1]:80", "127.0.0.1", "localhost:port", "localhost:65536", ""] {
        p.see(net::lookup_host(text).await.map(Vec::from_iter));
    }
    let localhost = SocketAddr::from(([127, 0, 0, 1], 80));
    p.see(net::lookup_host(("localhost", 80)).await.map(|mut all| all.any(|it| it == localhost)));
    p.see(TcpStream::connect(&[][..]).await.map(drop));
    p.see(TcpListener::bind(&[][..]).await.map(drop));
    // An address that is reserved for documentation.
    p.see(TcpListener::bind("203.0.113.77:0").await.map(drop));
    p.see(UdpSocket::bind("203.0.113.77:0").await.map(drop));
    Ok(())
}
