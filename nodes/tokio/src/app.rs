//! The interface between a program and the simulator.

use std::hash::Hash;
use std::sync::Arc;
use std::{fmt, io};

use rehearsal_sim::log_facts::{Fact, LogEntry};
use rehearsal_sim::protocol::{Config, NoConfig, NodeStatus};
use rehearsal_sim::service::Service;

use crate::calls::Calls;
use crate::host::Host;

/// A program under test: what its servers run, and how its clients perform operations.
#[allow(async_fn_in_trait, reason = "the futures stay on one thread")]
pub trait App: 'static {
    /// The name in scenario files, in kebab-case. It also names the table of [`App::Config`].
    const NAME: &'static str;
    /// The default number of servers.
    const SERVERS: u32 = 3;
    /// The default number of clients.
    const CLIENTS: u32 = 3;
    /// The roles that servers report with [`Node::set_status`], such as `leader` and `follower`.
    const ROLES: &'static [&'static str] = &[];
    /// Whether the servers replicate a log. They then get the consensus invariants, which read
    /// [`Node::set_status`], [`Node::applied`], [`Node::committed`] and [`Node::leader_log`].
    const REPLICATES_LOG: bool = false;
    /// The counters of [`Node::count`] that scenarios may use in `[[expect]]`.
    const METRICS: &'static [&'static str] = &[];
    /// One line per counter, `name | label | meaning`, for reports and `list metrics`.
    const METRIC_DEFINITIONS: &'static str = "";
    /// Whether tasks sometimes yield at an `.await` that is ready, which varies their order by seed.
    const PREEMPT: bool = true;
    /// How many polls and ready `.await`s a node may have in a row. More are a violation.
    const SPIN_LIMIT: u64 = 250_000;

    /// The operations that the workload generates, and the model that their history must match.
    /// Use `NoService` for a program without a workload.
    type Service: Service;
    /// The program's settings in a scenario file, or [`NoConfig`].
    type Config: Config;

    /// Runs each time a server starts. When it returns, the process exits.
    ///
    /// Returning is a violation, unless the scenario has a `[supervisor]` or the disk is faulty.
    /// `Ok` is also allowed after SIGTERM, and in a program without a workload.
    async fn server(node: Node<Self::Config>) -> io::Result<()>;

    /// Runs each time a client starts, and performs the workload's operations.
    ///
    /// After an error, it runs again for the next operation, so it can reconnect. Without a
    /// workload, an error is a violation.
    async fn client(node: Node<Self::Config>, calls: Calls<Self::Service>) -> io::Result<()> {
        calls.next().await;
        panic!("{} received an operation, but `App::client` is not implemented", node.name())
    }
}

/// A handle to the simulated node on which a program runs.
#[derive(Clone)]
pub struct Node<C = NoConfig> {
    pub(crate) host: Host,
    pub(crate) config: Arc<C>,
    pub(crate) roles: &'static [&'static str],
    pub(crate) replicates_log: bool,
    pub(crate) name: String,
    pub(crate) index: usize,
    pub(crate) servers: u32,
    pub(crate) incarnation: u64,
}

impl<C> Node<C> {
    /// The node's host name, such as `n1` or `client2`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The node's position among the servers or among the clients, starting at 0.
    pub fn index(&self) -> usize {
        self.index
    }

    /// The host names of all servers, in order.
    pub fn servers(&self) -> Vec<String> {
        (1..=self.servers).map(|number| format!("n{number}")).collect()
    }

    /// The number of times this node has started before.
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    /// The settings from the scenario's table named [`App::NAME`].
    pub fn config(&self) -> &C {
        &self.config
    }

    /// Reports the node's current role and term. Reports plot them, and the fault target `leader`
    /// selects the node with that role and the highest term.
    ///
    /// # Panics
    /// If [`App::ROLES`] does not list the role.
    #[track_caller]
    pub fn set_status(&self, role: &'static str, term: u64) {
        assert!(self.roles.contains(&role), "add the role {role:?} to `App::ROLES`");
        self.host.report(|output| output.status = Some(NodeStatus { rank: role, epoch: term }));
        if self.replicates_log && role == "leader" {
            self.report(Fact::Elected(term));
        }
    }

    /// Reports that the server has applied a log entry. `term` is 0 if entries have none, and `command`
    /// is `None` for a no-op or a configuration.
    ///
    /// # Panics
    /// Without [`App::REPLICATES_LOG`], like the other reports about the log.
    #[track_caller]
    pub fn applied<T>(&self, index: u64, term: u64, command: Option<T>)
    where
        T: fmt::Debug + Hash + Send + Sync + 'static,
    {
        self.report(Fact::Applied(index, LogEntry::new((term > 0).then_some(term), command)));
    }

    /// Reports that the server has replaced its state with a snapshot that ends at `index`.
    #[track_caller]
    pub fn restored(&self, index: u64) {
        self.report(Fact::Restored(index));
    }

    /// Reports the server's commit index.
    #[track_caller]
    pub fn committed(&self, index: u64) {
        self.report(Fact::Committed(index));
    }

    /// Reports the log of the leader of `term`: the terms of its entries from index `first` to the end.
    #[track_caller]
    pub fn leader_log(&self, term: u64, first: u64, terms: impl IntoIterator<Item = u64>) {
        self.report(Fact::LeaderLog { term, first, terms: terms.into_iter().map(Some).collect() });
    }

    #[track_caller]
    fn report(&self, fact: Fact) {
        assert!(self.replicates_log, "set `App::REPLICATES_LOG` to report {fact:?}");
        self.host.report(|output| output.facts.push(fact));
    }

    /// Adds to a counter, which is summed over all nodes and appears in the run's metrics.
    pub fn count(&self, name: &'static str, by: u64) {
        self.host.report(|output| output.counts.push((name, by)));
    }

    /// Completes when the process receives SIGTERM from a `stop` fault or a rolling restart. The
    /// program should then shut down and return. A process that has never called this method exits
    /// at once.
    pub fn terminated(&self) -> impl Future<Output = ()> + Send + use<C> {
        let mut signal = self.host.sigterm().get_or_init(Default::default).subscribe();
        async move { drop(signal.wait_for(|is_sent| *is_sent).await) }
    }
}

impl<C> fmt::Debug for Node<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}
