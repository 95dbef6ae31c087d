//! openraft's state machine: a map in memory, and its latest snapshot in a file.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use futures_util::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::type_config::alias::{LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf};
use openraft::{EntryPayload, RaftSnapshotBuilder};
use rehearsal_tokio::Node;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::{Settings, Types, disk};

const PATH: &str = "snapshot";

/// The tokens that each key holds.
pub(crate) type Values = BTreeMap<u64, Vec<u64>>;

/// A write in the log. Its result is whether it took effect.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Put { key: u64, token: u64 },
    Append { key: u64, token: u64 },
    Cas { key: u64, expected: Option<u64>, token: u64 },
}

impl std::fmt::Display for Command {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{self:?}")
    }
}

impl Command {
    fn apply(&self, values: &mut Values) -> bool {
        match *self {
            Command::Cas { key, expected, .. }
                if values.entry(key).or_default() != expected.as_slice() =>
            {
                return false;
            }
            Command::Put { key, token } | Command::Cas { key, token, .. } => {
                values.insert(key, vec![token]);
            }
            Command::Append { key, token } => values.entry(key).or_default().push(token),
        }
        true
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct State {
    pub(crate) meta: SnapshotMetaOf<Types>,
    pub(crate) values: Values,
}

impl From<State> for SnapshotOf<Types, Values> {
    fn from(state: State) -> Self {
        Self { meta: state.meta, snapshot: state.values }
    }
}

#[derive(Clone)]
pub(crate) struct Machine {
    node: Node<Settings>,
    applied: Arc<Mutex<State>>,
    /// The contents of the file. Its lock orders the writes to the file.
    saved: Arc<Mutex<Option<State>>>,
}

impl Machine {
    pub(crate) async fn open(node: Node<Settings>) -> io::Result<Machine> {
        let saved: Option<State> =
            disk::read(PATH).await?.map(|data| disk::decode(&data)).transpose()?;
        let applied = Arc::new(Mutex::new(saved.clone().unwrap_or_default()));
        Ok(Machine { node, applied, saved: Arc::new(Mutex::new(saved)) })
    }

    pub(crate) async fn get(&self, key: u64) -> Vec<u64> {
        self.applied.lock().await.values.get(&key).cloned().unwrap_or_default()
    }

    /// Saves a snapshot, unless a newer one was installed while it was being built.
    async fn save(&self, state: &State) -> io::Result<()> {
        let mut saved = self.saved.lock().await;
        if saved.as_ref().is_none_or(|saved| saved.meta.last_log_id < state.meta.last_log_id) {
            disk::replace(PATH, &disk::encode(state), self.node.config().mistake).await?;
            *saved = Some(state.clone());
        }
        Ok(())
    }
}

impl RaftSnapshotBuilder<Types> for Machine {
    type SnapshotData = Values;

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, Values>> {
        let state = self.applied.lock().await.clone();
        self.save(&state).await?;
        self.node.count("snapshots_built", 1);
        Ok(state.into())
    }
}

impl RaftStateMachine<Types> for Machine {
    type SnapshotData = Values;
    type SnapshotBuilder = Machine;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let meta = self.applied.lock().await.meta.clone();
        Ok((meta.last_log_id, meta.last_membership))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + Send,
    {
        while let Some((entry, responder)) = entries.next().await.transpose()? {
            let State { meta, values } = &mut *self.applied.lock().await;
            meta.last_log_id = Some(entry.log_id);
            let mut took_effect = true;
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(command) => took_effect = command.apply(values),
                EntryPayload::Membership(members) => {
                    meta.last_membership =
                        StoredMembershipOf::<Types>::new(meta.last_log_id, members);
                }
            }
            if let Some(responder) = responder {
                responder.send(took_effect);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Machine {
        self.clone()
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMetaOf<Types>,
        values: Values,
    ) -> io::Result<()> {
        let state = State { meta: meta.clone(), values };
        self.save(&state).await?;
        *self.applied.lock().await = state;
        self.node.count("snapshots_installed", 1);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, Values>>> {
        Ok(self.saved.lock().await.clone().map(Into::into))
    }
}
