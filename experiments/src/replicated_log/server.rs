//! The protocol that runs a library on every server.

use std::fmt;

use rehearsal_sim::authoring::{KeyValueService, disk};
use rehearsal_sim::bug::{BugInfo, PlantedBug};
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::kinds;
use rehearsal_sim::log_facts::{self, Fact};
use rehearsal_sim::protocol::{
    Boot, Input, NodeId, NodeStatus, Probe, Protocol, Reachability, Role, RoleInfo,
};
use rehearsal_sim::service::Outcome;
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{self, Uses};
use rehearsal_sim::view::View;

use super::io::Memory;
use super::message::Message;
use super::settings::Settings;
use super::{Command, Feature, Io, Library, Status};

/// The role of a server whose disk is corrupt. It may have forgotten a vote, so it stays idle.
const DAMAGED: &str = "damaged";
/// The number of entries in the log view.
const SHOWN_ENTRIES: u64 = 40;

/// The protocol that runs the library `L` on three `servers`, each with a client.
pub struct ReplicatedLog<L: Library> {
    /// `None` if the disk is corrupt.
    library: Option<L>,
    memory: Memory<L::Record>,
    reported: Reported,
}

/// What a server has reported, so that only changes are reported.
#[derive(Default)]
struct Reported {
    leader_term: Option<u64>,
    commit_index: Option<u64>,
    /// The index and term of the last entry in the log.
    last_entry: Option<(u64, Option<u64>)>,
    /// The latest term that the log has contained.
    latest_term: Option<u64>,
    voters: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Server;

impl Role for Server {
    const ALL: &'static [(Server, RoleInfo)] =
        &[(Server, RoleInfo::new("server", "servers", 3).called())];
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    Tick,
}
kinds!(Timer { Tick });

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    SendBeforeSync,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[Bug::SendBeforeSync];

    fn info(self) -> BugInfo {
        BugInfo {
            slug: "send-before-sync",
            id: None,
            sentence: "votes and acknowledgements are sent before they are durable",
            source: "a storage that returns without waiting for fsync",
            property: "state_machine_safety",
            hunt: None,
        }
    }
}

impl<L: Library> Protocol for ReplicatedLog<L> {
    const NAME: &'static str = L::NAME;
    const SUMMARY: &'static str = "A log replication library with a key-value store.";
    const INVARIANTS: &'static [Invariant<Fact>] = log_facts::INVARIANTS;
    const RANKS: &'static [&'static str] = &["follower", "candidate", "leader", DAMAGED];
    const METRICS: &'static [&'static str] = &["elections", "retries"];
    const KEY_FIGURES: &'static [(&'static str, &'static str)] = &[("elections", "elections won")];
    const PROBES: &'static [Probe] = &[
        Probe { name: "older_term_overwrites", sentence: "An entry replaced one of a later term." },
        Probe { name: "reads_without_log", sentence: "A read was served without a log entry." },
        Probe { name: "snapshots_taken", sentence: "A server took a snapshot." },
        Probe { name: "snapshots_installed", sentence: "A server received a snapshot." },
        Probe { name: "voter_changes", sentence: "A server's voters changed." },
        Probe { name: "leadership_transfers", sentence: "A leader was asked to hand over." },
    ];
    type Bug = Bug;
    type Config = Settings<L>;
    type Role = Server;
    type Service = KeyValueService;
    type Message = Message<L>;
    type Timer = Timer;
    type Record = L::Record;
    type Event = Fact;

    fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        let (mut memory, mut reported) = (Memory::new(), Reported::default());
        let library = disk::restore(boot.disk, fx).map(|records| {
            let io = &mut Io { fx, memory: &mut memory };
            let mut library = L::start(records.into_iter().cloned().collect(), io);
            flush(&mut library, &mut reported, io);
            // A server's ticks keep their phase across restarts.
            let tick = io.fx.config().tick().0;
            let offset = (io.fx.now().0 + io.draw(1, 0, tick)) % tick;
            io.fx.arm(Timer::Tick, Span(tick - offset));
            library
        });
        memory.is_starting = false;
        ReplicatedLog { library, memory, reported }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        let Some(library) = &mut self.library else {
            if let Input::Call { id, .. } = input {
                fx.reply(id, Outcome::Failed);
            }
            return;
        };
        let io = &mut Io { fx, memory: &mut self.memory };
        match input {
            Input::Call { id, operation } => {
                let (process, leader) = ((io.me(), io.incarnation()), leader(library, io));
                match io.memory.client.call((id, operation), process, leader) {
                    Some(command) => submit(library, command, leader, io),
                    None => io.fx.reply(id, Outcome::Failed),
                }
            }
            Input::Message { from, body: Message::Library(_, message) } => {
                library.receive(from, message, io);
            }
            Input::Message { from, body: Message::Request(command) } => {
                // A request is forwarded only once, so that it cannot circle between stale leaders.
                let next = leader(library, io).filter(|_| from == command.origin());
                submit(library, command, next, io);
            }
            Input::Message { body: Message::Response(command, reply), .. } => {
                io.respond(command, reply);
            }
            Input::Timer(Timer::Tick) => tick(library, &mut self.reported, io),
            // The library's state is ahead of the disk, so only a restart is safe.
            Input::WriteFailed { .. } => return io.fx.exit("a disk write failed"),
            Input::Refused { .. } => {}
        }
        flush(library, &mut self.reported, io);
    }

    fn standing(&self) -> NodeStatus {
        let (rank, epoch) = match self.library.as_ref().map(L::status) {
            Some(Status::Follower(term, _)) => ("follower", term),
            Some(Status::Candidate(term)) => ("candidate", term),
            Some(Status::Leader(term)) => ("leader", term),
            None => (DAMAGED, 0),
        };
        NodeStatus { rank, epoch }
    }

    fn view(&self, view: &mut View) {
        let Some(library) = &self.library else { return };
        let applied = self.memory.state.index;
        view.field("term", self.standing().epoch);
        view.field("applied", applied);
        if L::FEATURES.contains(&Feature::Membership) {
            let mut voters = library.voters();
            voters.sort();
            let names = Vec::from_iter(voters.iter().map(|voter| format!("n{}", voter.0 + 1)));
            view.field("voters", names.join(" "));
        }
        let Some(last) = library.last_index() else { return };
        let first = self.memory.snapshot_index + 1;
        let shown = (first..=last).rev().zip(0..SHOWN_ENTRIES).map(|(index, _)| index);
        let label = |index| library.term_at(index).map_or("?".into(), |term| term.to_string());
        view.log(
            "log",
            first,
            (first..=last).map(label),
            library.commit_index().unwrap_or(applied),
        );
        view.epochs_as("term", "entries", last, shown.map_while(|index| library.term_at(index)));
    }

    /// Only the library knows the current voters, so with membership changes any server may be needed.
    fn missing_quorum(reach: &Reachability<'_, Self>) -> Option<String> {
        let servers = || (0..).map(NodeId).take(reach.roles.len());
        let is_lost = |node: &NodeId| {
            !(reach.up)(*node)
                || (reach.standing)(*node).rank == DAMAGED
                || servers().any(|other| other != *node && !(reach.passes)(*node, other))
        };
        let lost = servers().find(is_lost).filter(|_| reach.config.intervals()[1] > 0);
        let lost = lost.map(|node| format!("n{} is unavailable, and may be needed", node.0 + 1));
        lost.or_else(|| reach.missing_majority_without(Server, DAMAGED))
    }

    fn uses(_: &Settings<L>) -> Option<Uses> {
        Some(
            Uses::default().with(uses::Feature::Disk).with(uses::Feature::Keys).leader(&["leader"]),
        )
    }
}

impl<L: Library> fmt::Debug for ReplicatedLog<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple(L::NAME).field(&self.standing()).finish()
    }
}

fn leader<L: Library>(library: &L, io: &Io<'_, '_, L>) -> Option<NodeId> {
    match library.status() {
        Status::Follower(_, leader) => leader.filter(|leader| *leader != io.me()),
        Status::Candidate(_) => None,
        Status::Leader(_) => Some(io.me()),
    }
}

/// Passes a command to the library if this server can handle it, and otherwise to `next`.
fn submit<L: Library>(
    library: &mut L,
    command: Command,
    next: Option<NodeId>,
    io: &mut Io<'_, '_, L>,
) {
    if command.is_read() && L::FEATURES.contains(&Feature::Reads) && library.read(command, io) {
        return;
    }
    if matches!(library.status(), Status::Leader(_)) {
        if command.origin() != io.me() {
            io.memory.proposed.insert(command);
        }
        library.propose(command, io);
    } else if let Some(next) = next {
        io.fx.send(next, Message::Request(command));
    }
}

fn tick<L: Library>(library: &mut L, reported: &mut Reported, io: &mut Io<'_, '_, L>) {
    io.fx.arm(Timer::Tick, io.fx.config().tick());
    library.tick(io);
    let (leader, others) = (leader(library, io), Vec::from_iter(io.fx.others(Server)));
    let other = |nth: u64| others.iter().cycle().nth(usize::try_from(nth).ok()?).copied();
    for (command, timeouts) in io.memory.client.tick(leader) {
        io.fx.count("retries", 1);
        // This server may be cut off from the leader, or removed, so it also asks the others in turn.
        match other(timeouts / 2).filter(|_| timeouts > 0 && timeouts.is_multiple_of(2)) {
            Some(other) => io.fx.send(other, Message::Request(command)),
            None => submit(library, command, leader, io),
        }
    }
    let ([_, change_every, transfer_every], now) = (io.fx.config().intervals(), io.ticks());
    if change_every > 0 {
        let voters = library.voters().len();
        let has_changed = reported.voters.replace(voters).is_some_and(|before| before != voters);
        io.fx.count("voter_changes", has_changed.into());
    }
    let is_due = |every: u64| every > 0 && now.is_multiple_of(every) && leader == Some(io.me());
    let is_late = io.fx.now().0 >= io.fx.config().changes_until().0;
    let transfers = !is_late && is_due(transfer_every);
    if is_due(if is_late { change_every.min(2) } else { change_every }) {
        flush(library, reported, io);
        change_voters(library, !is_late, io);
    }
    if let Some(to) = other(io.draw(2, now, others.len().max(1) as u64)).filter(|_| transfers) {
        io.fx.count("leadership_transfers", 1);
        library.transfer(to, io);
    }
}

/// Adds or removes a random server. At least one voter remains, and at most two are missing.
fn change_voters<L: Library>(library: &mut L, may_remove: bool, io: &mut Io<'_, '_, L>) {
    let (voters, mut choices) = (library.voters(), io.servers());
    if !may_remove || voters.len() <= choices.len().saturating_sub(2).max(1) {
        choices.retain(|server| !voters.contains(server));
    }
    let drawn = io.draw(3, io.ticks(), choices.len().max(1) as u64);
    if let Some((server, _)) = choices.into_iter().zip(0..).find(|(_, nth)| *nth == drawn) {
        library.change_voters(server, !voters.contains(&server), io);
    }
}

/// Lets the library act, takes a snapshot if one is due, and reports what has changed.
fn flush<L: Library>(library: &mut L, reported: &mut Reported, io: &mut Io<'_, '_, L>) {
    library.flush(io);
    let every = io.fx.config().intervals()[0];
    if every > 0 && io.applied_index() >= io.memory.snapshot_index.saturating_add(every) {
        io.memory.snapshot_index = io.applied_index();
        io.fx.count("snapshots_taken", 1);
        library.compact(io.memory.state.clone(), io);
        library.flush(io);
    }
    io.serve_reads();
    if let Status::Leader(term) = library.status()
        && reported.leader_term.replace(term) != Some(term)
    {
        io.fx.count("elections", 1);
        io.fx.emit_synced(Fact::Elected(term));
        if let Some(last) = library.last_index() {
            let first = io.applied_index() + 1;
            let terms = (first..=last).map(|index| library.term_at(index)).collect();
            io.fx.emit_synced(Fact::LeaderLog { term, first, terms });
        }
    }
    report_repairs(library, reported, io);
    if let Some(index) = library.commit_index()
        && reported.commit_index.replace(index) != Some(index)
    {
        io.fx.emit_synced(Fact::Committed(index));
    }
}

/// Reports discarded entries. The search concentrates its faults on such rare steps.
fn report_repairs<L: Library>(library: &L, reported: &mut Reported, io: &mut Io<'_, '_, L>) {
    let Some(last) = library.last_index() else { return };
    let entry = (last, library.term_at(last));
    let Some((index, term)) = reported.last_entry.replace(entry).filter(|old| *old != entry) else {
        return;
    };
    reported.latest_term = reported.latest_term.max(term);
    let is_truncated = last < index || library.term_at(index).is_some_and(|now| Some(now) != term);
    if is_truncated && term.is_some() {
        io.fx.emit(Fact::Truncated(index));
    }
    let first_new = library.term_at(index + u64::from(!is_truncated));
    if first_new.is_some() && first_new < reported.latest_term {
        io.fx.count("older_term_overwrites", 1);
    }
}
