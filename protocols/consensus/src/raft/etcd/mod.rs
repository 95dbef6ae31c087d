//! etcd's server and Go client around our Raft. `profile` runs this protocol in place of [`Raft`],
//! whose messages and timers are released and cannot grow.
//!
//! ```text
//!   client1    --put--.                                              .--> ok
//!   n2         .......*--Proposal--.     .--*--.        .--*--apply--'
//!   n1 leader  ....................*-----'     *-commit-'
//! ```
//!
//! Each file names the part of etcd's source that it follows. `docs/systems/etcd.md` lists the limits.

mod client;
mod links;
mod member;
mod membership;
mod message;
mod reads;
mod shutdown;
mod writes;

use rehearsal_protocols_common::configuration::Members;
use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::Event;
use rehearsal_protocols_common::kv::{KeyValue, KeyValueService, Reply};
use rehearsal_protocols_common::quorum;
use rehearsal_sim::assessment::Assessment;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::embed::Embeds;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::metrics::MetricDefinitions;
use rehearsal_sim::protocol::{
    self, Boot, ConnectionEvent, Input, NodeId, NodeStatus, Probe, Protocol, Reachability,
};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::Uses;
use rehearsal_sim::view::View;
use rehearsal_sim::vocabulary::Vocabulary;

use super::settings::Settings;
use super::{Bug, Config, OUTSIDER, Record, Role, missing_quorum, operator};
use client::Client;
use member::Member;
use message::{Message, Timer};

pub(super) static ENTRY: Entry = Entry::shared::<Etcd>();

type Raft = super::Raft<KeyValue>;
type RaftMessage = super::Message<KeyValue>;
type Fx<'a> = Effects<'a, Etcd>;

const LEARNER: &str = "learner";
const RANKS: [&str; Raft::RANKS.len() + 1] = protocol::join(Raft::RANKS, &[LEARNER]);
const METRICS: [&str; Raft::METRICS.len() + 6] = protocol::join(
    Raft::METRICS,
    &[
        "leader_changes",
        "members_exited",
        "membership_changes_refused",
        "proposals_dropped",
        "proposals_forwarded",
        "requests_timed_out",
    ],
);

#[derive(Debug)]
enum Etcd {
    Member(Box<Member>),
    Client(Box<Client>),
}

fn settings<'a>(fx: &Fx<'a>) -> &'a Settings {
    fx.config_extension().expect("`profile` is set")
}

/// How long a member waits for a proposal or a read index (`ReqTimeout`).
fn request_timeout(fx: &Fx<'_>) -> Span {
    Span(fx.config().election_timeout.lo.0.saturating_mul(2).saturating_add(Span::secs(5).0))
}

fn is_initial_member(server: NodeId, fx: &Fx<'_>) -> bool {
    fx.config().initial_members.is_none_or(|count| server.0 < count)
}

fn initial_voters(fx: &Fx<'_>) -> Members {
    let votes = |id: &NodeId| is_initial_member(*id, fx) && !settings(fx).never_votes(*id);
    Members::of(fx.all(Role::Server).filter(votes))
}

impl Embeds<Raft> for Etcd {
    fn config(config: &Config) -> &Config {
        config
    }
    fn role(role: Role) -> Role {
        role
    }
    fn reply(inner: Reply) -> Option<Reply> {
        Some(inner)
    }
}

impl Protocol for Etcd {
    const NAME: &'static str = Raft::NAME;
    const VOCABULARY: Vocabulary = Raft::VOCABULARY;
    const SUMMARY: &'static str = Raft::SUMMARY;
    const INVARIANTS: &'static [Invariant<Event>] = Raft::INVARIANTS;
    const RANKS: &'static [&'static str] = &RANKS;
    const METRICS: &'static [&'static str] = &METRICS;
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = Raft::KEY_FIGURES;
    const PROBES: &'static [Probe] = Raft::PROBES;
    const USES_CONNECTIONS: bool = true;
    type Bug = Bug;
    type Config = Config;
    type Role = Role;
    type Service = KeyValueService;
    type Message = Message;
    type Timer = Timer;
    type Record = Record<KeyValue>;
    type Event = Event;

    fn uses(config: &Config) -> Option<Uses> {
        Raft::uses(config).map(Uses::linux_tcp)
    }

    fn boot(boot: Boot<'_, Etcd>, fx: &mut Fx<'_>) -> Etcd {
        match boot.role {
            Role::Server => Etcd::Member(Box::new(Member::boot(boot.disk, fx))),
            Role::Client => Etcd::Client(Box::new(Client::boot(fx))),
        }
    }

    fn step(&mut self, input: Input<Etcd>, fx: &mut Fx<'_>) {
        match self {
            Etcd::Member(member) => member.step(input, fx),
            Etcd::Client(client) => client.step(input, fx),
        }
    }

    fn connection(&mut self, peer: NodeId, event: ConnectionEvent, fx: &mut Fx<'_>) {
        match self {
            _ if event == ConnectionEvent::Established => {}
            Etcd::Member(member) => member.on_disconnect(peer, fx),
            Etcd::Client(client) => client.on_disconnect(peer, fx),
        }
    }

    fn stop(&mut self, fx: &mut Fx<'_>) {
        match self {
            Etcd::Member(member) => member.stop(fx),
            Etcd::Client(_) => fx.exit("SIGTERM"),
        }
    }

    fn standing(&self) -> NodeStatus {
        if let Etcd::Member(member) = self { member.status() } else { NodeStatus::NONE }
    }

    fn is_healthy(&self) -> bool {
        let Etcd::Member(member) = self else { return true };
        (member.is_serving && member.server.is_healthy()) || member.status().rank == OUTSIDER
    }

    fn values_in_record(record: &Self::Record) -> u64 {
        Raft::values_in_record(record)
    }

    fn assess(config: &Config, run: &mut Assessment) {
        operator::assess(&config.plan, run);
        run.set_metric("leader_changes", run.metric("elections").unsigned_abs().saturating_sub(1));
        if ["disks_wiped", "members_exited", "exits"].iter().all(|name| run.metric(name) > 0) {
            run.warn_as(WarningKind::Fault, "a wiped member exited, because it had lost its log");
        }
        if run.metric("membership_changes_refused") > 0 {
            let text =
                "the leader refused a membership change: too few voters had been connected for 5s";
            run.warn_as(WarningKind::Fault, text);
        }
    }

    fn view(&self, view: &mut View) {
        match self {
            Etcd::Member(member) => member.server.view(view),
            Etcd::Client(client) => client.view(view),
        }
    }

    fn missing_quorum(reach: &Reachability<'_, Etcd>) -> Option<String> {
        let server = |id| match (reach.state)(id)? {
            Etcd::Member(member) => Some(&member.server),
            Etcd::Client(_) => None,
        };
        let obstacle = |id| {
            let is_removed = (reach.standing)(id).rank == OUTSIDER;
            quorum::obstacle(reach, DAMAGED, None, id).or(is_removed.then(|| "not a member".into()))
        };
        let without_endpoint = |(number, id): (u32, NodeId)| {
            let Etcd::Client(client) = (reach.state)(id)? else { return None };
            let causes = quorum::causes(reach, client.endpoints(), &obstacle);
            let is_stuck = client.endpoints().all(|id| obstacle(id).is_some());
            is_stuck.then(|| format!("client{number} has no available endpoint{causes}"))
        };
        missing_quorum::explain(reach, false, &server)
            .or_else(|| (1..).zip(quorum::nodes(reach, Role::Client)).find_map(without_endpoint))
    }

    fn define_metrics(metrics: &mut MetricDefinitions) {
        metrics.include::<Raft>();
    }
}
