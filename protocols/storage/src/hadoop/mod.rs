//! Apache Hadoop: the HDFS file system, and a MapReduce word count that runs on its DataNodes.

mod bugs;
mod checks;
mod config;
mod hdfs;
mod mapreduce;
mod message;
mod service;
mod unmodelled;

use rehearsal_sim::assessment::{Assessment, JobStatus};
use rehearsal_sim::authoring::{Checks, recover};
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use self::hdfs::Request;
use self::hdfs::client::Client;
use self::hdfs::datanode::DataNode;
use self::hdfs::journalnode::JournalNode;
use self::hdfs::namenode::NameNode;
use self::hdfs::placement::Layout;
use self::mapreduce::master::Master;
use self::mapreduce::worker::Worker;
use self::message::{Event, Message, Record, Timer};
use self::service::FileOp;

type Fx<'a> = Effects<'a, Hadoop>;

fn plot_transfer(lane: &str, bytes: u64, fx: &mut Fx<'_>) {
    fx.series_add(&lane.into(), "Data transfer (kB)", bytes.div_ceil(1000));
}

/// Whether a connection broke. A refusal is handled through its `Input::Refused`.
fn is_failure(event: ConnectionEvent) -> bool {
    use ConnectionEvent::{ConnectTimeout, Reset, TimedOut};
    matches!(event, Reset | ConnectTimeout | TimedOut)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    DataNode,
    NameNode,
    JournalNode,
    Master,
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::DataNode, RoleInfo::new("datanode", "datanodes", 6)),
        (Role::NameNode, RoleInfo::new("namenode", "namenodes", 2)),
        (Role::JournalNode, RoleInfo::new("journalnode", "journalnodes", 3)),
        (Role::Master, RoleInfo::new("master", "masters", 1)),
        (Role::Client, RoleInfo::new("client", "clients", 1).called()),
    ];
}

#[derive(Debug)]
pub(crate) enum Hadoop {
    DataNode(Box<DataNode>, Option<Box<Worker>>),
    NameNode(Box<NameNode>),
    JournalNode(JournalNode),
    Master(Box<Master>),
    Client(Box<Client>),
}

impl Protocol for Hadoop {
    declare!(
        "hadoop",
        "HDFS with rack-aware replicas and a standby NameNode, and a MapReduce word count on top.",
        Config = config::Config,
        Role = Role,
        Service = FileOp,
        Message = Message,
        Timer = Timer,
        Record = Record,
        Event = Event,
        Bug = bugs::Bug,
    );
    const CHECKS: Option<fn(&mut Checks<Self>)> = Some(checks::register);
    const IS_CONNECTED: bool = true;
    const USES_CONNECTIONS: bool = true;
    const RANKS: &'static [&'static str] = &["active", "standby", "safe-mode"];
    const METRICS: &'static [&'static str] = &[
        "blocks_read",
        "blocks_written",
        "files_opened",
        "empty_files_opened",
        "leases_granted",
        "copysets_max",
        "dead_after_ms_max",
        "missing_blocks_max",
        "under_replicated_blocks_max",
        "re_replication_ms_max",
        "block_map_current_at_ms_max",
        "under_replicated_at_ms_max",
        "re_replicated_at_ms_max",
        "jobs_submitted",
        "jobs_failed",
        "volume_failures",
        "job_ns",
        "dead_after_ns",
        "re_replication_ns",
        "data_local_maps",
        "rack_local_maps",
        "off_rack_maps",
        "speculative_attempts",
        "failed_attempts",
        "shuffle_bytes",
        "words_max",
        "job_ms_max",
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "dead_datanodes", sentence: "the active NameNode declared a DataNode dead" },
        Probe { name: "blocks_replicated", sentence: "a DataNode stored a re-replicated block" },
        Probe { name: "replicas_deleted", sentence: "an excess or stale replica was deleted" },
        Probe { name: "read_retries", sentence: "a reader could not read a replica" },
        Probe { name: "pipeline_recoveries", sentence: "a writer dropped a failed DataNode" },
        Probe { name: "lease_conflicts", sentence: "an append found the file leased" },
        Probe { name: "lease_recoveries", sentence: "a NameNode closed an abandoned file" },
        Probe { name: "namenode_failovers", sentence: "a NameNode took over the edit log" },
        Probe { name: "namenodes_fenced", sentence: "a JournalNode rejected an active NameNode" },
        Probe { name: "stale_reads", sentence: "a deposed NameNode returned an outdated block" },
        Probe { name: "jobs_succeeded", sentence: "the job finished" },
        Probe { name: "speculative_wins", sentence: "a speculative attempt finished first" },
        Probe { name: "maps_reexecuted", sentence: "the output of a finished map was lost" },
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("job_ns", "job time"),
        ("words_max", "words counted"),
        ("speculative_attempts", "speculative attempts"),
        ("dead_after_ns", "DataNode declared dead after"),
        ("missing_blocks_max", "missing blocks"),
        ("under_replicated_blocks_max", "under-replicated blocks"),
        ("re_replication_ns", "re-replication time"),
        ("pipeline_recoveries", "pipeline recoveries"),
        ("namenode_failovers", "NameNode failovers"),
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::DataNode, Role::JournalNode, Role::Master])
                .with(Feature::Keys)
                .with(Feature::RequestSize)
                .leader(&["active"])
                .linux_tcp(),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        let namenodes = Vec::from_iter(fx.all(Role::NameNode));
        // DataNodes have the IDs below the first NameNode.
        let layout = Layout::new(fx.config(), namenodes[0].0);
        match boot.role {
            Role::DataNode => {
                let datanode = DataNode::new(boot.disk, layout, namenodes.clone(), fx);
                let master = fx.all(Role::Master).next();
                let worker =
                    master.map(|master| Worker::new(master, Client::new(namenodes, fx), fx));
                Self::DataNode(datanode.into(), worker.map(Box::new))
            }
            Role::NameNode => Self::NameNode(NameNode::new(layout, fx).into()),
            Role::JournalNode => Self::JournalNode(JournalNode::new(&recover(boot.disk, fx), fx)),
            Role::Master => Self::Master(Master::new(recover(boot.disk, fx), layout, fx).into()),
            Role::Client => Self::Client(Client::new(namenodes, fx).into()),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match (self, &input) {
            (_, Input::WriteFailed { .. }) => fx.exit("cannot write to the disk"),
            (Self::DataNode(datanode, worker), _) => {
                datanode.step(&input, fx);
                if let Some(worker) = worker {
                    worker.step(&input, &mut datanode.disk, fx);
                }
            }
            (Self::NameNode(namenode), _) => namenode.step(&input, fx),
            (Self::JournalNode(journalnode), _) => journalnode.step(&input, fx),
            (Self::Master(master), _) => master.step(&input, fx),
            (Self::Client(client), Input::Call { id, operation }) => match *operation {
                FileOp::Read { file } => client.read(id.0, Request::LocateFile(file), fx),
                FileOp::Append { file, bytes } => {
                    let bytes = bytes.unwrap_or(fx.config().block_size.into());
                    client.append(id.0, file, bytes, fx.config().writes, fx);
                }
            },
            (Self::Client(client), _) => {
                client.step(&input, fx);
                client.reply(fx);
            }
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match self {
            Self::DataNode(datanode, worker) => {
                if is_failure(event) {
                    datanode.connection_failed(peer, fx);
                }
                if let Some(worker) = worker {
                    worker.connection(peer, event, &mut datanode.disk, fx);
                }
            }
            Self::NameNode(namenode) => namenode.connection(peer, event, fx),
            Self::JournalNode(journalnode) => journalnode.connection(peer, event, fx),
            Self::Master(_) => {}
            Self::Client(client) => {
                client.connection(peer, event, fx);
                client.reply(fx);
            }
        }
    }

    /// Only clients have a shutdown hook, which closes their files.
    fn stop(&mut self, fx: &mut Fx<'_>) {
        match self {
            Self::Client(client) => client.stop(fx),
            _ => fx.exit("SIGTERM"),
        }
    }

    fn is_healthy(&self) -> bool {
        match self {
            Self::DataNode(datanode, _) => datanode.is_registered(),
            Self::NameNode(namenode) => !namenode.is_in_safe_mode(),
            Self::JournalNode(journalnode) => journalnode.has_segment,
            Self::Master(_) | Self::Client(_) => true,
        }
    }

    fn page_cache(&self) -> Vec<Record> {
        match self {
            Self::DataNode(datanode, _) => datanode.replicas.page_cache(),
            _ => Vec::new(),
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Self::NameNode(namenode) => namenode.status(),
            _ => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::DataNode(datanode, worker) => {
                datanode.view(view);
                if let Some(worker) = worker {
                    worker.view(view);
                }
            }
            Self::NameNode(namenode) => namenode.view(view),
            Self::JournalNode(journalnode) => journalnode.view(view),
            Self::Master(master) => master.view(view),
            Self::Client(_) => {}
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let running = |role| {
            let nodes = (0..).map(NodeId).zip(reach.roles);
            nodes.filter(move |(id, of)| **of == role && (reach.up)(*id)).map(|(id, _)| id)
        };
        if let Some(role) =
            [Role::NameNode, Role::DataNode].into_iter().find(|role| running(*role).count() == 0)
        {
            return Some(format!("every {role:?} is down"));
        }
        if running(Role::NameNode).any(|id| (reach.standing)(id).rank == "safe-mode") {
            return Some("the NameNode is in safe mode, waiting for block reports".to_owned());
        }
        reach.missing_majority(Role::JournalNode)
    }

    fn assess(config: &config::Config, run: &mut Assessment) {
        run.needs_role("datanode");
        run.accepts_any_reply();
        run.warn_metric("missing_blocks_max", "blocks that had no live replica");
        run.warn_fault_metric("volume_failures", "DataNode restarts with an empty or corrupt disk");
        run.warn_metric("stale_reads", "stale reads from a deposed NameNode");
        assess_evidence(run);
        for (duration, gauge) in [
            ("job_ns", "job_ms_max"),
            ("dead_after_ns", "dead_after_ms_max"),
            ("re_replication_ns", "re_replication_ms_max"),
        ] {
            run.set_metric(duration, run.metric(gauge).unsigned_abs() * 1_000_000);
        }
        let current_at = Span::millis(run.metric("block_map_current_at_ms_max").unsigned_abs());
        if run.elapsed() > current_at + config::secs(config.redundancy_s) * 2 {
            for name in ["missing_blocks_max", "under_replicated_blocks_max"] {
                if run.metric(name) == 0 {
                    run.unchecked(
                        &[name],
                        "no NameNode knew the state of every DataNode at the end",
                    );
                }
            }
        }
        if run.metric("dead_datanodes") == 0 {
            run.unchecked(&["dead_after_ns", "dead_after_ms_max"], "no DataNode was declared dead");
        }
        if run.metric("re_replicated_at_ms_max") <= run.metric("under_replicated_at_ms_max") {
            let reason = "re-replication did not start or did not finish";
            run.unchecked(&["re_replication_ns", "re_replication_ms_max"], reason);
            if run.metric("dead_datanodes") > 0 && run.metric("under_replicated_blocks_max") > 0 {
                run.warn("re-replication did not finish");
            }
        }
        if run.metric("jobs_succeeded") > 0 {
            return run.job(JobStatus::Finished);
        }
        run.unchecked(&["job_ns", "job_ms_max"], "no job finished");
        if run.metric("jobs_failed") > 0 {
            run.job(JobStatus::Failed);
        } else if run.metric("jobs_submitted") > 0 {
            run.job(JobStatus::Unfinished);
            run.needs_role("master");
            run.lower_bound(&["jobs_failed"], "the job did not end");
        }
    }

    fn assess_node(&self, run: &mut Assessment) {
        if let Self::NameNode(namenode) = self {
            namenode.explain_failures(run);
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
    }
}

/// Marks counters as not exercised if they are zero only because the relevant work never ran.
fn assess_evidence(run: &mut Assessment) {
    const MAPS: &[&str] = &["data_local_maps", "rack_local_maps", "off_rack_maps"];
    const TASKS: &[&str] = &[
        "failed_attempts",
        "speculative_attempts",
        "speculative_wins",
        "maps_reexecuted",
        "shuffle_bytes",
    ];
    let rules: [(&[&str], &[&str], &str); 7] = [
        (&["jobs_failed"], &["jobs_submitted"], "no job ran"),
        (TASKS, MAPS, "no task ran"),
        (&["read_retries"], &["blocks_read"], "no block was read"),
        (&["stale_reads"], &["files_opened"], "no file was opened for reading"),
        (&["pipeline_recoveries"], &["blocks_written"], "no block was written"),
        (&["lease_conflicts", "lease_recoveries"], &["leases_granted"], "no lease was granted"),
        (&["volume_failures"], &["restarts"], "no node restarted"),
    ];
    for (counters, evidence, reason) in rules {
        if counters.iter().chain(evidence).all(|name| run.metric(name) == 0) {
            run.unchecked(counters, reason);
        }
    }
    if 2 * run.metric("empty_files_opened") > run.metric("files_opened") {
        run.warn("most reads were of empty files, which need no DataNode (lower `workload.keys`)");
        if run.metric("leases_granted") + run.metric("jobs_submitted") == 0 {
            run.unchecked(&["progress"], "most calls needed no DataNode");
        }
    }
}
