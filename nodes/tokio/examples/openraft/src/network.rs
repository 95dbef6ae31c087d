//! Requests and responses as JSON lines over TCP, for clients and for openraft.

use std::io;
use std::time::Duration;

use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse};
use openraft::raft::{VoteRequest, VoteResponse};
use openraft::type_config::alias::{SnapshotOf, VoteOf};
use openraft::{BasicNode, RaftNetworkFactory, RaftNetworkV2};
use rehearsal_tokio::net::TcpStream;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

use crate::Types;
use crate::machine::{Command, State, Values};

pub(crate) const PORT: u16 = 7000;
const TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, State),
    Write(Command),
    Read(u64),
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Response {
    Append(AppendEntriesResponse<Types>),
    Vote(VoteResponse<Types>),
    Snapshot(SnapshotResponse<Types>),
    Written(bool),
    Value(Vec<u64>),
    /// The request had no effect.
    NotLeader,
    /// The request may have had an effect.
    Error,
}

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(crate) fn new(stream: TcpStream) -> Connection {
        Connection(BufReader::new(stream))
    }

    pub(crate) async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        self.0.write_all((serde_json::to_string(message)? + "\n").as_bytes()).await
    }

    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut line = String::new();
        self.0.read_line(&mut line).await?;
        Ok(serde_json::from_str(&line)?)
    }
}

/// A client of one server. A request that fails or is cancelled drops its connection.
pub(crate) struct Peer {
    host: String,
    idle: Option<Connection>,
}

impl Peer {
    pub(crate) fn new(host: String) -> Peer {
        Peer { host, idle: None }
    }

    /// Opens a connection, unless one is idle.
    pub(crate) async fn connect(&mut self) -> io::Result<()> {
        if self.idle.is_none() {
            let stream = timeout(TIMEOUT, TcpStream::connect((self.host.as_str(), PORT))).await??;
            self.idle = Some(Connection::new(stream));
        }
        Ok(())
    }

    pub(crate) async fn call(&mut self, request: &Request) -> io::Result<Response> {
        self.connect().await?;
        let mut connection = self.idle.take().expect("it has just connected");
        let exchange = async {
            connection.send(request).await?;
            connection.receive().await
        };
        let response = timeout(TIMEOUT, exchange).await??;
        self.idle = Some(connection);
        Ok(response)
    }

    fn unreachable<E: From<Unreachable<Types>>>(&self) -> E {
        Unreachable::from_string(format!("no response from {}", self.host)).into()
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Values;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        match self.call(&Request::Append(request)).await {
            Ok(Response::Append(response)) => Ok(response),
            _ => Err(self.unreachable()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.call(&Request::Vote(request)).await {
            Ok(Response::Vote(response)) => Ok(response),
            _ => Err(self.unreachable()),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, Values>,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let state = State { meta: snapshot.meta, values: snapshot.snapshot };
        match self.call(&Request::Snapshot(vote, state)).await {
            Ok(Response::Snapshot(response)) => Ok(response),
            _ => Err(self.unreachable()),
        }
    }
}

pub(crate) struct Network;

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, _: u64, node: &BasicNode) -> Peer {
        Peer::new(node.addr.clone())
    }
}
