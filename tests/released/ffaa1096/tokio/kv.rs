//! A key-value server with a write-ahead log, and its client.
//!
//! A request is the line `KEY` to read or `KEY VALUE` to write. The response is a line with the
//! key's value, which is empty if there is none.

use std::collections::HashMap;
use std::io;

use rehearsal_tokio::{fs, net};

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::sync::{mpsc, oneshot};

type Request = (String, oneshot::Sender<String>);

/// Serves requests until the disk fails. Without `fsync`, a power loss can lose acknowledged writes.
pub async fn serve(address: &str, log: &str, fsync: bool) -> io::Result<()> {
    let mut store = Store::open(log, fsync).await?;
    let listener = net::TcpListener::bind(address).await?;
    let (requests, mut inbox) = mpsc::channel::<Request>(64);
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                tokio::spawn(connection(accepted?.0, requests.clone()));
            }
            Some((request, response)) = inbox.recv() => {
                _ = response.send(store.execute(&request).await?);
            }
        }
    }
}

async fn connection(stream: net::TcpStream, requests: mpsc::Sender<Request>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let (request, (sender, response)) = (read_line(&mut stream).await?, oneshot::channel());
        requests.send((request, sender)).await.map_err(io::Error::other)?;
        let response = response.await.map_err(io::Error::other)?;
        stream.write_all(format!("{response}\n").as_bytes()).await?;
    }
}

async fn read_line(stream: &mut BufReader<net::TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    stream.read_line(&mut line).await?;
    match line.pop() {
        Some('\n') => Ok(line),
        _ => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

struct Store {
    values: HashMap<String, String>,
    log: fs::File,
    fsync: bool,
}

impl Store {
    async fn open(path: &str, fsync: bool) -> io::Result<Store> {
        let mut log = fs::File::options().read(true).append(true).create(true).open(path).await?;
        let mut text = String::new();
        log.read_to_string(&mut text).await?;
        // A crash can leave an incomplete last line.
        text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
        log.set_len(text.len() as u64).await?;
        let entries = text.lines().filter_map(|line| line.split_once(' '));
        let values: HashMap<_, _> =
            entries.map(|(key, value)| (key.into(), value.into())).collect();
        tracing::info!(keys = values.len(), "recovered");
        Ok(Store { values, log, fsync })
    }

    async fn execute(&mut self, request: &str) -> io::Result<String> {
        let Some((key, value)) = request.split_once(' ') else {
            return Ok(self.values.get(request).cloned().unwrap_or_default());
        };
        self.log.write_all(format!("{request}\n").as_bytes()).await?;
        self.log.flush().await?;
        if self.fsync {
            self.log.sync_all().await?;
        }
        self.values.insert(key.to_owned(), value.to_owned());
        Ok(value.to_owned())
    }
}

/// A connection to the server.
pub struct Client(BufReader<net::TcpStream>);

impl Client {
    /// Connects to a server.
    pub async fn connect(address: &str) -> io::Result<Client> {
        Ok(Client(BufReader::new(net::TcpStream::connect(address).await?)))
    }

    /// Reads a key.
    pub async fn get(&mut self, key: u64) -> io::Result<Option<u64>> {
        self.0.write_all(format!("{key}\n").as_bytes()).await?;
        Ok(read_line(&mut self.0).await?.parse().ok())
    }

    /// Writes a key.
    pub async fn put(&mut self, key: u64, value: u64) -> io::Result<()> {
        self.0.write_all(format!("{key} {value}\n").as_bytes()).await?;
        read_line(&mut self.0).await.map(drop)
    }
}
