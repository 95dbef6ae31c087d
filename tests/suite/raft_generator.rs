//! A proptest strategy for Raft scenarios with a random cluster, network, disk, workload and
//! faults.
//!
//! Each case is written as a scenario file, so that a failure can be rerun, shared and saved.

use std::fmt::{self, Write};

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use rehearsal::scenarios::schedule::{Generator, Kind, Rng, Schedule, Space};
use rehearsal::scenarios::sizes::Sizes;

use crate::suite::support::from_text;

/// Generated faults are over by this time, in milliseconds.
const FAULTS_END: u64 = 4_000;
/// The time in milliseconds by which the faults are over and all messages they delayed have
/// arrived.
pub(crate) const HEALED: u64 = FAULTS_END + 2_000;

/// A randomly generated Raft scenario.
#[derive(Clone, Debug)]
pub(crate) struct RaftScenario {
    servers: usize,
    clients: usize,
    election: u64,
    max_batch: u64,
    network: Network,
    disk: Distribution,
    load: Load,
    keys: Keys,
    mix: [u64; 4],
    /// One seed for each fault pattern to generate.
    faults: Vec<u64>,
    /// The servers that crash permanently with `Ending::Open`, as a fault target such as `leader`.
    lost: Option<&'static str>,
    seed: u64,
}

/// Whether the cluster recovers at the end of the scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Some servers may stay down until the run ends.
    Open,
    /// All faults end and all servers restart. Every later request must succeed.
    Healed,
}

#[derive(Clone, Debug)]
struct Network {
    latency: Distribution,
    loss: u64,
    duplicate: u64,
    fifo: bool,
    links: Vec<Link>,
}

#[derive(Clone, Debug)]
struct Link {
    from: u16,
    to: u16,
    latency: Option<Distribution>,
    loss: u64,
    fifo: bool,
}

/// A latency distribution, with all times in microseconds.
#[derive(Clone, Debug)]
enum Distribution {
    Constant(u64),
    Uniform(u64, u64),
    Exponential(u64),
    Lognormal(u64, u64),
    /// The minimum, and the exponent multiplied by 100.
    Pareto(u64, u64),
    /// Two constant latencies, and the percentage of samples that take the second.
    Mixture(u64, u64, u64),
}

#[derive(Clone, Debug)]
enum Load {
    Open(u64),
    Closed(u64, Distribution),
}

#[derive(Clone, Debug)]
enum Keys {
    Uniform(u64),
    Zipf(u64),
}

/// Returns a strategy that generates random Raft scenarios.
pub(crate) fn any_scenario() -> impl Strategy<Value = RaftScenario> {
    let cluster = (1..=7usize, 1..=3usize, 100..400u64, prop_oneof![Just(64), 1..8u64]);
    let work = (load(), keys(), any_mix());
    let lost = option::weighted(0.3, prop_oneof![Just("leader"), Just("majority")]);
    let environment = (network(), distribution(20_000), vec(any::<u64>().no_shrink(), 0..8), lost);
    (cluster, environment, work, 0..1_000_000u64).prop_map(|(cluster, environment, work, seed)| {
        let (servers, clients, election, max_batch) = cluster;
        let (network, disk, faults, lost) = environment;
        let (load, keys, mix) = work;
        RaftScenario {
            servers,
            clients,
            election,
            max_batch,
            network,
            disk,
            load,
            keys,
            mix,
            faults,
            lost,
            seed,
        }
    })
}

/// Generates a distribution whose samples are below `most` microseconds, except for a rare long
/// tail.
fn distribution(most: u64) -> impl Strategy<Value = Distribution> {
    distribution_from(50, most)
}

fn distribution_from(least: u64, most: u64) -> impl Strategy<Value = Distribution> {
    prop_oneof![
        (least..most).prop_map(Distribution::Constant),
        (least..most / 2, 1..most / 2)
            .prop_map(|(from, more)| Distribution::Uniform(from, from + more)),
        (least..most / 2).prop_map(Distribution::Exponential),
        (least..most / 4, 1..8u64).prop_map(|(median, tail)| Distribution::Lognormal(median, tail)),
        (least..most / 4, 150..400u64)
            .prop_map(|(shortest, exponent)| Distribution::Pareto(shortest, exponent)),
        (least..most / 2, least..most, 1..50u64)
            .prop_map(|(one, other, share)| Distribution::Mixture(one, other, share)),
    ]
}

/// Generates a percentage of up to 20, which is zero in half of the cases.
fn percent() -> impl Strategy<Value = u64> {
    prop_oneof![Just(0), 0..=20u64]
}

fn network() -> impl Strategy<Value = Network> {
    let link =
        (any::<u16>(), any::<u16>(), option::of(distribution(20_000)), percent(), any::<bool>());
    let link =
        link.prop_map(|(from, to, latency, loss, fifo)| Link { from, to, latency, loss, fifo });
    (distribution(20_000), percent(), percent(), any::<bool>(), vec(link, 0..3)).prop_map(
        |(latency, loss, duplicate, fifo, links)| Network { latency, loss, duplicate, fifo, links },
    )
}

/// Generates an open-loop or closed-loop workload.
///
/// The think time is at least 20 ms. Thousands of concurrent operations on one key, many of them
/// unobserved appends, would exceed the linearizability checker's budget.
fn load() -> impl Strategy<Value = Load> {
    prop_oneof![
        (20..100u64).prop_map(Load::Open),
        (1..6u64, distribution_from(20_000, 200_000))
            .prop_map(|(users, think)| Load::Closed(users, think)),
    ]
}

fn keys() -> impl Strategy<Value = Keys> {
    prop_oneof![(1..5u64).prop_map(Keys::Uniform), (5..500u64).prop_map(Keys::Zipf)]
}

fn any_mix() -> impl Strategy<Value = [u64; 4]> {
    let weights = [0..=4u64, 0..=4, 0..=4, 0..=4];
    weights.prop_map(|mix| if mix.iter().sum::<u64>() == 0 { [1; 4] } else { mix })
}

impl fmt::Display for Distribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Distribution::Constant(span) => write!(f, "\"{span}us\""),
            Distribution::Uniform(from, to) => write!(f, "\"{from}us..{to}us\""),
            Distribution::Exponential(mean) => {
                write!(f, "{{ exponential = {{ mean = \"{mean}us\" }} }}")
            }
            Distribution::Lognormal(median, tail) => {
                let p99 = median * (tail + 1);
                write!(f, "{{ lognormal = {{ median = \"{median}us\", p99 = \"{p99}us\" }} }}")
            }
            Distribution::Pareto(shortest, exponent) => {
                let (whole, rest) = (exponent / 100, exponent % 100);
                write!(f, "{{ pareto = {{ shortest = \"{shortest}us\", ")?;
                write!(f, "exponent = {whole}.{rest:02} }} }}")
            }
            Distribution::Mixture(one, other, share) => {
                let rest = 100 - share;
                write!(f, "{{ mixture = [{{ share = 0.{rest:02}, law = \"{one}us\" }}, ")?;
                write!(f, "{{ share = 0.{share:02}, law = \"{other}us\" }}] }}")
            }
        }
    }
}

impl RaftScenario {
    /// Returns every copy of this scenario that has one fault pattern or one link removed.
    pub(crate) fn smaller(&self) -> Vec<RaftScenario> {
        let without_fault = (0..self.faults.len()).map(|at| {
            let mut smaller = self.clone();
            smaller.faults.remove(at);
            smaller
        });
        let without_link = (0..self.network.links.len()).map(|at| {
            let mut smaller = self.clone();
            smaller.network.links.remove(at);
            smaller
        });
        without_fault.chain(without_link).collect()
    }

    /// Returns the text of the scenario file, with the named planted bugs enabled.
    pub(crate) fn toml(&self, ending: Ending, bugs: &[String]) -> String {
        let mut text = String::new();
        self.write(&mut text, ending, bugs).expect("writing to a string does not fail");
        text
    }

    fn write(&self, out: &mut String, ending: Ending, bugs: &[String]) -> fmt::Result {
        let length = if ending == Ending::Healed { HEALED + 8_000 } else { HEALED + 6_000 };
        writeln!(out, "title = \"A random rehearsal\"\nprotocol = \"raft\"")?;
        writeln!(out, "duration = \"{length}ms\"\nseed = {}", self.seed)?;
        writeln!(out, "{}", Sizes::default())?;
        if !bugs.is_empty() {
            writeln!(out, "bug = {bugs:?}")?;
        }
        writeln!(out, "\n[cluster]\nservers = {}\nclients = {}", self.servers, self.clients)?;
        let (least, most) = (self.election, self.election * 2);
        writeln!(out, "\n[raft]\nelection_timeout = \"{least}ms..{most}ms\"")?;
        let max_batch = self.batch_limit(ending);
        writeln!(out, "heartbeat = \"{}ms\"\nmax_batch = {max_batch}", least / 4)?;
        self.write_network(out)?;
        writeln!(out, "\n[disk]\nsync_latency = {}", self.disk)?;
        self.write_workload(out, ending)?;
        self.write_faults(out);
        if let (Some(lost), Ending::Open) = (self.lost, ending) {
            writeln!(out, "\n[[fault]]\nat = \"{FAULTS_END}ms\"\ncrash = \"{lost}\"")?;
        }
        writeln!(out, "\n[[expect]]\nlinearizable = true\n[[expect]]\nleaders_at_most = 1")?;
        if ending == Ending::Healed {
            let (from, to) = (HEALED, HEALED + 1_500);
            writeln!(out, "[[expect]]\nprogress = true")?;
            writeln!(
                out,
                "[[expect]]\nerror_rate_at_most = 0\nduring = \"{from}ms..{to}ms\" # all answered"
            )?;
        }
        Ok(())
    }

    /// Returns Raft's `max_batch`. A healed cluster needs large batches to clear its backlog in
    /// time.
    fn batch_limit(&self, ending: Ending) -> u64 {
        if ending == Ending::Healed { 64 } else { self.max_batch }
    }

    fn write_network(&self, out: &mut String) -> fmt::Result {
        let Network { latency, loss, duplicate, fifo, links } = &self.network;
        let order = |fifo: &bool| if *fifo { "fifo" } else { "reordering" };
        writeln!(out, "\n[network]\nlatency = {latency}\nloss = {}", share(*loss))?;
        writeln!(out, "duplicate = {}\norder = \"{}\"", share(*duplicate), order(fifo))?;
        for Link { from, to, latency, loss, fifo } in links {
            let (from, to) =
                (self.names(self.existing_nodes(*from)), self.names(self.existing_nodes(*to)));
            writeln!(out, "\n[[network.link]]\nfrom = {from:?}\nto = {to:?}")?;
            writeln!(out, "loss = {}\norder = \"{}\"", share(*loss), order(fifo))?;
            if let Some(latency) = latency {
                writeln!(out, "latency = {latency}")?;
            }
        }
        Ok(())
    }

    fn write_workload(&self, out: &mut String, ending: Ending) -> fmt::Result {
        writeln!(out, "\n[workload]")?;
        match &self.load {
            // Limit the rate to what the batch size can sustain, even after an outage. An
            // overloaded cluster would answer late without being wrong.
            Load::Open(rate) => {
                writeln!(out, "rate = \"{}/s\"", rate.min(&(4 * self.batch_limit(ending))))?;
            }
            Load::Closed(users, think) => writeln!(out, "users = {users}\nthink = {think}")?,
        }
        match self.keys {
            Keys::Uniform(count) => writeln!(out, "keys = {count}")?,
            Keys::Zipf(count) => {
                writeln!(out, "keys = {{ zipf = {{ count = {count}, exponent = 0.99 }} }}")?;
            }
        }
        let [get, put, cas, append] = self.mix;
        writeln!(out, "mix = {{ get = {get}, put = {put}, cas = {cas}, append = {append} }}")?;
        if ending == Ending::Healed {
            writeln!(out, "stop = \"{}ms\"", HEALED + 1_500)?;
        }
        Ok(())
    }

    /// Appends `[[fault]]` tables to the scenario text in `out`.
    fn write_faults(&self, out: &mut String) {
        let loaded = from_text("random/rehearsal", out);
        let families =
            ["crash", "crash-of-many", "pause", "partition", "one-way", "loss", "latency"];
        let mut kinds = Kind::of_families(&families);
        kinds.retain(|kind| *kind != Kind::PermanentCrash);
        let space = Space::new(loaded.entry, &loaded.plan, kinds, FAULTS_END * 1_000_000);
        let budget = (!self.seed.is_multiple_of(3)).then(|| space.minority());
        let mut schedule = Schedule { injections: Vec::new(), budget };
        for seed in &self.faults {
            let rng = &mut Rng::new(*seed);
            Generator { space: &space, rng, schedule: &mut schedule }.pattern(0, space.heal);
        }
        *out += &schedule.tables(&space);
    }

    /// Restricts a random bit mask to the nodes that exist, keeping at least one bit set.
    fn existing_nodes(&self, nodes: u16) -> u16 {
        let all = self.servers + self.clients;
        match nodes & ((1 << all) - 1) {
            0 => 1 << (usize::from(nodes) % all),
            existing_nodes => existing_nodes,
        }
    }

    fn names(&self, nodes: u16) -> Vec<String> {
        let name = |node: usize| match node.checked_sub(self.servers) {
            None => format!("n{}", node + 1),
            Some(client) => format!("client{}", client + 1),
        };
        (0..self.servers + self.clients).filter(|n| nodes >> n & 1 == 1).map(name).collect()
    }
}

/// Formats a percentage below 100 as a decimal fraction.
fn share(percent: u64) -> String {
    format!("0.{percent:02}")
}
