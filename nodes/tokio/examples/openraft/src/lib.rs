//! A key-value store on unmodified openraft, with a durable log and snapshots.

mod client;
mod disk;
mod log;
mod machine;
mod network;
mod server;

use std::io;

use rehearsal_tokio::experiments::explore::{Exploration, Guided};
use rehearsal_tokio::experiments::scenarios::{Request, load_text};
use rehearsal_tokio::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

openraft::declare_raft_types!(pub(crate) Types: D = machine::Command, R = bool);

/// A mistake in the code around openraft.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Mistake {
    /// Reports log entries as flushed while their sync is still in progress.
    AckBeforeSync,
    /// Answers a read if the server believes that it is the leader, without asking a quorum.
    StaleRead,
    /// Renames a new log or snapshot into place without syncing its data.
    RenameBeforeSync,
    /// Does not sync the directory after that rename.
    DirectoryNotSynced,
    /// Does not sync a vote.
    VoteNotSynced,
}

/// The `[openraft]` table of a scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The mistake to plant, if any.
    pub mistake: Option<Mistake>,
}

impl protocol::Config for Settings {}

/// The servers and clients.
pub struct Store;

impl App for Store {
    const NAME: &str = "openraft";
    const ROLES: &[&str] = &["leader", "candidate", "follower"];
    const METRICS: &[&str] = &["snapshots_built", "snapshots_installed"];
    type Service = KeyValueService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        server::run(node).await
    }

    async fn client(node: Node<Settings>, calls: Calls<KeyValueService>) -> io::Result<()> {
        let mut servers = node.servers().into_iter().map(network::Peer::new).collect();
        loop {
            let call = calls.next().await;
            let outcome = client::perform(&mut servers, call.operation()).await;
            call.reply(outcome);
        }
    }
}

/// Runs guided search on one thread, with the named [`Mistake`] planted.
///
/// # Errors
/// If there is no such mistake, or a violation does not reproduce.
pub fn search(
    scenario: &str,
    mistake: Option<&str>,
    runs: u64,
    seed: u64,
) -> Result<Exploration, String> {
    let table = mistake.map(|name| format!("[openraft]\nmistake = {name:?}")).unwrap_or_default();
    let text = format!("{scenario}\n{table}");
    let scenario = load_text(text.as_bytes(), &Request::of("the scenario"), &[entry::<Store>()]);
    let scenario = scenario.map_err(|report| report.to_string())?;
    let search = Guided::default().runs(runs).seed(seed).jobs(1);
    search.search(&scenario).map_err(|error| error.to_string())
}
