//! Requests and responses as JSON lines over TCP, for clients and for openraft.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::iter::{from_fn, once};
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
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

use crate::Types;
use crate::machine::{Command, State, Values};

pub(crate) const PORT: u16 = 7000;
const TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Serialize, Deserialize)]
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
    /// The request had no effect: it was not sent, or the server is not the leader.
    Rejected,
    /// The request may have had an effect.
    Error,
}

/// Carries one message per line. A response has the ID of its request.
pub(crate) struct Connection(Lines<BufReader<TcpStream>>);

impl Connection {
    pub(crate) fn new(stream: TcpStream) -> Connection {
        Connection(BufReader::new(stream).lines())
    }

    pub(crate) async fn send(&mut self, id: u64, message: &impl Serialize) -> io::Result<()> {
        let line = serde_json::to_string(&(id, message))? + "\n";
        timeout(TIMEOUT, self.0.get_mut().write_all(line.as_bytes())).await?
    }

    /// Waits for the next message. It is cancel safe.
    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<(u64, T)> {
        let line = self.0.next_line().await?.ok_or(ErrorKind::UnexpectedEof)?;
        Ok(serde_json::from_str(&line)?)
    }
}

type Call = (Request, oneshot::Sender<Response>);

/// A client of one server. A task owns the connection, so that it outlives a cancelled call.
#[derive(Clone)]
pub(crate) struct Peer {
    host: String,
    calls: UnboundedSender<Call>,
}

/// Connects whenever there is a call and no connection.
async fn maintain(host: String, mut calls: UnboundedReceiver<Call>) {
    while let Some(first) = calls.recv().await {
        match timeout(TIMEOUT, TcpStream::connect((host.as_str(), PORT))).await {
            Ok(Ok(stream)) => _ = exchange(Connection::new(stream), first, &mut calls).await,
            _ => {
                for (_, caller) in once(first).chain(from_fn(|| calls.try_recv().ok())) {
                    _ = caller.send(Response::Rejected);
                }
            }
        }
    }
}

/// Sends requests and routes their responses, until the connection fails or a response is overdue.
async fn exchange(
    mut connection: Connection,
    first: Call,
    calls: &mut UnboundedReceiver<Call>,
) -> io::Result<()> {
    let (mut next, mut id, mut pending) = (Some(first), 0, BTreeMap::new());
    loop {
        if let Some((request, caller)) = next.take().filter(|(_, caller)| !caller.is_closed()) {
            id += 1;
            pending.insert(id, (Instant::now() + TIMEOUT, caller));
            connection.send(id, &request).await?;
        }
        let deadline = pending.values().next().map(|(deadline, _)| *deadline);
        tokio::select! {
            call = calls.recv() => next = Some(call.ok_or(ErrorKind::BrokenPipe)?),
            received = connection.receive() => {
                let (id, response) = received?;
                let (_, caller) = pending.remove(&id).ok_or(ErrorKind::InvalidData)?;
                _ = caller.send(response);
            }
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {
                return Err(ErrorKind::TimedOut.into());
            }
        }
    }
}

impl Peer {
    pub(crate) fn new(host: String) -> Peer {
        let (calls, queue) = unbounded_channel();
        tokio::spawn(maintain(host.clone(), queue));
        Peer { host, calls }
    }

    pub(crate) async fn call(&self, request: Request) -> Response {
        let (caller, response) = oneshot::channel();
        _ = self.calls.send((request, caller));
        response.await.unwrap_or(Response::Error)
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
        match self.call(Request::Append(request)).await {
            Response::Append(response) => Ok(response),
            _ => Err(self.unreachable()),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        match self.call(Request::Vote(request)).await {
            Response::Vote(response) => Ok(response),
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
        match self.call(Request::Snapshot(vote, state)).await {
            Response::Snapshot(response) => Ok(response),
            _ => Err(self.unreachable()),
        }
    }
}

/// openraft asks for a new client for each election and replication stream. They share a connection.
#[derive(Default)]
pub(crate) struct Network(BTreeMap<u64, Peer>);

impl RaftNetworkFactory<Types> for Network {
    type Network = Peer;

    async fn new_client(&mut self, id: u64, node: &BasicNode) -> Peer {
        self.0.entry(id).or_insert_with(|| Peer::new(node.addr.clone())).clone()
    }
}
