//! Disaster recovery for a key-value database, with a primary site (`n1`) and a recovery site (`n2`).
//!
//! A mirror follows the primary's log, so it loses little when the site is lost, but it also copies
//! mistakes. A backup is older and slower to restore, but it can predate a mistake.

mod backup;
mod bugs;
mod checks;
mod client;
mod config;
mod database;
mod message;
mod mirror;
mod site;

use rehearsal_protocols_common::kv::{KeyValue, KeyValueService};
use rehearsal_protocols_common::leader_client::LeaderClient;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::authoring::recover;
use rehearsal_sim::declare;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, RoleInfo,
};
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_sim::view::View;

use self::config::{Config, Mirror};
use self::site::Site;

type Fx<'a> = Effects<'a, DisasterRecovery>;

const PRIMARY: NodeId = NodeId(0);
const RECOVERY: NodeId = NodeId(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Site,
    Client,
}

impl protocol::Role for Role {
    const ALL: &'static [(Role, RoleInfo)] = &[
        (Role::Site, RoleInfo::new("site", "sites", 2)),
        (Role::Client, RoleInfo::new("client", "clients", 2).called()),
    ];
}

#[derive(Debug)]
pub(crate) enum DisasterRecovery {
    Site(Box<Site>),
    Client(LeaderClient<KeyValue>),
}

impl Protocol for DisasterRecovery {
    declare!(
        "disaster-recovery",
        "Backups and asynchronous or synchronous mirrors, under site loss and a mistaken delete.",
        Config = Config,
        Role = Role,
        Service = KeyValueService,
        Message = message::Message,
        Timer = message::Timer,
        Record = message::Record,
        Event = message::Event,
        Bug = bugs::Bug;
        INVARIANTS = checks::ALL
    );
    const RANKS: &'static [&'static str] = &["active", "standby", "restoring", "fenced"];
    const METRICS: &'static [&'static str] = &[
        "site_rpo_ns",
        "site_rto_ns",
        "site_lost_writes",
        "delete_rpo_ns",
        "delete_rto_ns",
        "delete_lost_writes",
        "write_p50_ns",
        "backups",
        "deletes",
        "retries",
        "redirects",
        "refusals",
    ];
    const PROBES: &'static [Probe] = &[
        Probe { name: "failovers", sentence: "the recovery site became active" },
        Probe { name: "restores", sentence: "a backup was restored to undo the delete" },
        Probe { name: "fencings", sentence: "the old primary learned of the failover" },
    ];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[
        ("site_rpo_ns", "RPO, site loss"),
        ("site_rto_ns", "RTO, site loss"),
        ("delete_rpo_ns", "RPO, delete"),
        ("delete_rto_ns", "RTO, delete"),
        ("write_p50_ns", "median write latency"),
    ];

    fn uses(_: &Self::Config) -> Option<Uses> {
        Some(
            Uses::default()
                .on(Feature::Disk, &[Role::Site])
                .with(Feature::Keys)
                .leader(&["active"]),
        )
    }

    fn boot(boot: Boot<'_, Self>, fx: &mut Fx<'_>) -> Self {
        match boot.role {
            Role::Site => Self::Site(Box::new(Site::new(recover(boot.disk, fx), fx))),
            Role::Client => Self::Client(LeaderClient::boot(fx)),
        }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Fx<'_>) {
        match self {
            Self::Site(site) => site.step(input, fx),
            Self::Client(client) => client::step(client, input, fx),
        }
    }

    fn standing(&self) -> NodeStatus {
        match self {
            Self::Site(site) => NodeStatus { rank: site.status(), epoch: 0 },
            Self::Client(_) => NodeStatus::NONE,
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Self::Site(site) => site.view(view),
            Self::Client(client) => client.view(view),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let serves_alone = (reach.up)(PRIMARY)
            && (reach.standing)(PRIMARY).rank == "active"
            && reach.config.mirror != Mirror::Sync;
        (!serves_alone && !(reach.up)(RECOVERY)).then(|| "the recovery site is down".to_owned())
    }

    fn assess(config: &Config, run: &mut Assessment) {
        run.warn_metric("site_lost_writes", "acknowledged writes lost with the site");
        run.warn_metric("delete_lost_writes", "acknowledged writes lost to the delete");
        if config.delete_at.is_some() && run.metric("deletes") == 0 {
            run.warn("the delete did not run");
        }
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.add(rehearsal_protocols_common::leader_client::METRICS);
        metrics.add(include_str!("metrics.txt"));
    }
}
