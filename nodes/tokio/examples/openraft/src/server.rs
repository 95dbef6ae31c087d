//! A server: starts openraft, and passes requests to it.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use openraft::async_runtime::WatchReceiver;
use openraft::{BasicNode, Raft, ReadPolicy, ServerState, SnapshotPolicy};
use rehearsal_tokio::Node;
use rehearsal_tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::log::Log;
use crate::machine::Machine;
use crate::network::{Connection, Network, PORT, Request, Response};
use crate::{Mistake, Settings, Types};

#[derive(Clone)]
struct Server {
    raft: Raft<Types, Machine>,
    machine: Machine,
    mistake: Option<Mistake>,
}

/// Runs until openraft stops, which it does after a storage error.
pub(crate) async fn run(node: Node<Settings>) -> io::Result<()> {
    // The log is so short that a follower needs a snapshot after any outage.
    let config = openraft::Config {
        snapshot_policy: SnapshotPolicy::LogsSinceLast(8),
        max_in_snapshot_log_to_keep: 2,
        // The commit index is not saved, so a leader that kept its role across a restart could serve
        // reads from an old state.
        enable_leader_restore: Some(false),
        // A heartbeat must outlast a round trip, and the default of 50 ms is too short for some
        // generated networks.
        heartbeat_interval: 100,
        election_timeout_min: 300,
        election_timeout_max: 600,
        ..openraft::Config::default()
    };
    let mistake = node.config().mistake;
    let (log, machine) = (Log::open(mistake).await?, Machine::open(node.clone()).await?);
    let (id, network) = (node.index() as u64, Network::default());
    let raft = Raft::new(id, Arc::new(config), network, log, machine.clone());
    let raft = raft.await.map_err(io::Error::other)?;
    let members: BTreeMap<u64, _> = (0..).zip(node.servers().iter().map(BasicNode::new)).collect();
    if !raft.is_initialized().await.map_err(io::Error::other)? {
        raft.initialize(members).await.map_err(io::Error::other)?;
    }
    let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
    let mut metrics = raft.server_metrics();
    let server = Server { raft, machine, mistake };
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                tokio::spawn(server.clone().serve(Connection::new(accepted?.0)));
            }
            changed = metrics.changed() => {
                changed.map_err(|_| io::Error::other("openraft has stopped"))?;
                let metrics = metrics.borrow_watched();
                node.set_status(role(metrics.state), metrics.vote.leader_id.term);
            }
        }
    }
}

fn role(state: ServerState) -> &'static str {
    match state {
        ServerState::Leader => "leader",
        ServerState::Candidate => "candidate",
        _ => "follower",
    }
}

impl Server {
    /// Handles a connection's requests concurrently, so that a snapshot does not delay heartbeats.
    async fn serve(self, mut connection: Connection) -> io::Result<()> {
        let mut handlers = JoinSet::new();
        loop {
            tokio::select! {
                received = connection.receive() => {
                    let ((id, request), server) = (received?, self.clone());
                    handlers.spawn(async move { (id, server.handle(request).await) });
                }
                Some(handled) = handlers.join_next() => {
                    let (id, response) = handled?;
                    connection.send(id, &response.unwrap_or(Response::Error)).await?;
                }
            }
        }
    }

    async fn handle(&self, request: Request) -> Option<Response> {
        let raft = &self.raft;
        let is_leader = raft.server_metrics().borrow_watched().state.is_leader();
        Some(match request {
            Request::Append(request) => Response::Append(raft.append_entries(request).await.ok()?),
            Request::Vote(request) => Response::Vote(raft.vote(request).await.ok()?),
            Request::Snapshot(vote, state) => {
                Response::Snapshot(raft.install_full_snapshot(vote, state.into()).await.ok()?)
            }
            Request::Write(_) | Request::Read(_) if !is_leader => Response::Rejected,
            Request::Write(command) => {
                Response::Written(raft.client_write(command).await.ok()?.data)
            }
            Request::Read(key) => {
                if self.mistake != Some(Mistake::StaleRead) {
                    raft.ensure_linearizable(ReadPolicy::ReadIndex).await.ok()?;
                }
                Response::Value(self.machine.get(key).await)
            }
        })
    }
}
