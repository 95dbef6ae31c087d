//! The fault families of a swarm, and the recurring faults that they generate without a `budget`.
//!
//! Stored seeds depend on every random choice here. New kinds of fault belong in
//! [`crate::schedule`].

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::distribution::Distribution;
use rehearsal_sim::time::Span;
use serde_json::{Value, json};

use super::rng::{SwarmRng, distribution_value, duration_value};

/// The properties of a generated scenario that its faults depend on.
pub(super) struct FamilyEnv {
    pub(super) entry: Entry,
    /// The number of nodes in the protocol's first role.
    pub(super) servers: u32,
    /// The time at which faults end.
    pub(super) heal: Span,
    /// The median round-trip time.
    pub(super) round_trip: Span,
}

impl FamilyEnv {
    pub(super) fn first_role(&self) -> &'static str {
        (self.entry.roles)()[0].plural
    }

    /// Chooses a dynamic target: `any`, `minority` or, if the protocol has one, `leader`.
    fn random_target(&self, rng: &mut SwarmRng) -> &'static str {
        let mut names = vec!["any", "any", "any", "minority"];
        if self.has_leader() {
            names.extend(["leader", "leader"]);
        }
        rng.choose(&names)
    }

    fn has_leader(&self) -> bool {
        self.entry.ranks.contains(&"leader")
    }

    /// Chooses the distribution of a recurring fault's interval, with a mean between 200 ms and
    /// half the time until `heal`.
    pub(super) fn interval(&self, rng: &mut SwarmRng) -> Value {
        rng.exponential(Span::millis(200), Span(self.heal.0 / 2))
    }

    /// Chooses a fault duration between 5 ms and a third of the time until `heal`.
    pub(super) fn lasts(&self, rng: &mut SwarmRng) -> Value {
        duration_value(rng.span(Span::millis(5), Span(self.heal.0 / 3)))
    }
}

/// The faults and settings that one fault family adds to a scenario.
#[derive(Default)]
pub(super) struct FamilyOutput {
    pub(super) faults: Vec<Value>,
    /// Settings to change, as table name, key and value.
    pub(super) settings: Vec<(&'static str, &'static str, Value)>,
}

impl FamilyOutput {
    fn fault(&mut self, fault: Value) {
        self.faults.push(fault);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.faults.is_empty() && self.settings.is_empty()
    }
}

/// A function that generates one family's faults and settings.
type Generate = fn(&mut SwarmRng, &FamilyEnv, &mut FamilyOutput);

/// A group of related faults that a swarm enables or disables together.
#[derive(Debug)]
pub(super) struct Family {
    pub(super) name: &'static str,
    /// Key of the family's random stream. Changing it changes the generated scenarios.
    pub(super) number: u32,
    /// Whether a swarm uses this family by default. New families are opt-in, so that existing seeds
    /// generate the same scenarios.
    pub(super) is_default: bool,
    pub(super) generate: Generate,
    /// A description for the fault reference.
    pub(super) description: &'static str,
}

/// Returns the names of all fault families.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    FAMILIES.iter().map(|family| family.name)
}

/// Returns each family's name, whether swarms use it by default, and its description.
pub(crate) fn families() -> impl Iterator<Item = (&'static str, bool, &'static str)> {
    FAMILIES.iter().map(|family| (family.name, family.is_default, family.description))
}

const fn family(
    name: &'static str,
    number: u32,
    generate: Generate,
    description: &'static str,
) -> Family {
    Family { name, number, is_default: true, generate, description }
}

const fn opt_in(mut family: Family) -> Family {
    family.is_default = false;
    family
}

/// All fault families. A new family must take the next unused number.
pub(super) static FAMILIES: &[Family] = &[
    family("loss", 1, loss, "0.1% to 30% message loss until `heal`"),
    family("latency", 2, latency, "intermittent latency increases of up to 30 times"),
    family(
        "partition",
        3,
        partition,
        "one node, a minority or the leader is partitioned from the rest",
    ),
    family("one-way", 4, one_way, "one or a few nodes cannot receive, or cannot send"),
    family(
        "crash",
        5,
        crash,
        "one node, a minority or the leader crashes repeatedly, for 1 ms or longer",
    ),
    family("crash-of-many", 6, crash_of_many, "a majority or all nodes crash together"),
    family("pause", 7, pause, "one node, a minority or the leader is paused"),
    family("burst", 8, burst, "burst loss on every link"),
    family("duplicate", 9, duplicate, "0.1% to 50% of messages are duplicated"),
    family("corrupt", 10, corrupt, "0.1% to 10% of messages are corrupted"),
    family("bandwidth", 11, bandwidth, "temporary bandwidth limits of 200 kbit/s to 20 Mbit/s"),
    family("clog", 12, clog, "messages to or from one or a few nodes are held back"),
    family("swizzle", 13, swizzle, "a minority or all nodes are clogged at staggered times"),
    family("bridge", 14, bridge, "only one node reaches both halves of a partition"),
    family("ring", 15, ring, "each node receives messages from a different majority"),
    family("crash-loop", 16, crash_loop, "processes crash and restart repeatedly"),
    family("slow", 17, slow, "processing takes 20 us to 10 ms per step"),
    family("clock-drift", 18, clock_drift, "clocks run up to 10% fast or slow"),
    family("clock-jump", 19, clock_jump, "wall clocks jump, are temporarily offset or freeze"),
    family("disk-slow", 20, disk_slow, "syncs take 1 ms to 300 ms"),
    family("disk-stall", 21, disk_stall, "syncs stall temporarily"),
    family(
        "write-error",
        22,
        write_error,
        "syncs fail or disks fill up; a supervisor restarts processes that exit as a result",
    ),
    family(
        "torn-write",
        23,
        torn_write,
        "a crash during a sync persists some writes and tears one",
    ),
    family("damage", 24, damage, "bit rot, misdirected writes and read errors, within the budget"),
    family("fire", 25, fire, "timers fire early"),
    family("order", 26, order, "links deliver messages in FIFO order"),
    family("refuse", 27, refuse, "hosts refuse messages for stopped processes"),
    opt_in(family("wipe", 28, wipe, "nodes lose their disks but keep their identity")),
    opt_in(family("kill", 29, kill, "one node, a minority, the leader or all nodes are killed")),
    opt_in(family("stop", 30, stop, "one node, a minority or the leader receives SIGTERM")),
    opt_in(family("freeze", 31, freeze, "one node, a minority or the leader is frozen")),
    opt_in(family("rolling-restart", 32, rolling_restart, "all nodes restart, one at a time")),
];

fn loss(rng: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    output.fault(json!({ "at": "0s", "loss": rng.probability(1_000, 300_000) }));
}

fn burst(rng: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    let burst = json!({
        "begins": rng.probability(500, 50_000),
        "ends": rng.probability(20_000, 500_000),
        "loss": rng.probability(300_000, 1_000_000),
    });
    output.fault(json!({ "at": "0s", "burst": burst }));
}

fn duplicate(rng: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    output.fault(json!({ "at": "0s", "duplicate": rng.probability(1_000, 500_000) }));
}

fn corrupt(rng: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    output.fault(json!({ "at": "0s", "corrupt": rng.probability(1_000, 100_000) }));
}

fn latency(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let slow = rng.span(env.round_trip, Span(env.round_trip.0.saturating_mul(30)));
    let delay = distribution_value(&Distribution::Exponential { mean: slow });
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "latency": delay }));
}

fn bandwidth(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let rate = format!("{}kbit/s", rng.log_uniform(200, 20_000));
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "bandwidth": rate }));
}

fn clog(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let (one, all) = (env.random_target(rng), env.first_role());
    let ends = match rng.choose(&[0, 1, 2]) {
        0 => json!(one),
        1 => json!({ "from": one, "to": all }),
        _ => json!({ "from": all, "to": one }),
    };
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "clog": ends }));
}

fn swizzle(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = if rng.percent(50) { "minority" } else { env.first_role() };
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "swizzle": target }));
}

fn order(_: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    output.settings.push(("network", "order", json!("fifo")));
}

fn refuse(_: &mut SwarmRng, _: &FamilyEnv, output: &mut FamilyOutput) {
    output.settings.push(("network", "refuse", json!(true)));
}

fn partition(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    if env.servers < 2 {
        return;
    }
    let groups = match rng.choose(&[0, 1, 2]) {
        0 => json!([["minority"], ["others"]]),
        1 => json!([["any"], ["others"]]),
        _ if env.has_leader() => json!([["leader"], ["others"]]),
        _ => json!([["majority"], ["others"]]),
    };
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "partition": groups }));
}

fn one_way(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    if env.servers < 2 {
        return;
    }
    let (one, all) = (env.random_target(rng), env.first_role());
    let ends = if rng.percent(50) {
        json!({ "from": one, "to": all })
    } else {
        json!({ "from": all, "to": one })
    };
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "one_way": ends }));
}

fn bridge(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    if env.servers > 2 {
        let target = env.random_target(rng);
        let (every, lasts) = (env.interval(rng), env.lasts(rng));
        output.fault(json!({ "every": every, "for": lasts, "bridge": target }));
    }
}

fn ring(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    if env.servers > 3 {
        let (every, lasts) = (env.interval(rng), env.lasts(rng));
        output.fault(json!({ "every": every, "for": lasts, "ring": true }));
    }
}

fn crash(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let down = duration_value(rng.span(Span::millis(1), Span(env.heal.0 / 4)));
    let target = env.random_target(rng);
    let every = env.interval(rng);
    output.fault(json!({ "every": every, "restart_after": down, "crash": target }));
}

fn crash_of_many(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = if rng.percent(50) { "majority" } else { env.first_role() };
    let every = rng.exponential(Span(env.heal.0 / 8), env.heal);
    let down = duration_value(rng.span(Span::millis(1), Span::secs(1)));
    output.fault(json!({ "every": every, "restart_after": down, "crash": target }));
}

fn crash_loop(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let (up, down) = (
        rng.exponential(Span::millis(20), Span::secs(2)),
        rng.exponential(Span::millis(1), Span::millis(500)),
    );
    let loops = json!({ "nodes": env.random_target(rng), "up": up, "down": down });
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "crash_loop": loops }));
}

fn pause(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = env.random_target(rng);
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "pause": target }));
}

fn kill(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let down = duration_value(rng.span(Span::millis(1), Span(env.heal.0 / 4)));
    let target = if rng.percent(20) { env.first_role() } else { env.random_target(rng) };
    output.fault(json!({ "every": env.interval(rng), "restart_after": down, "kill": target }));
}

/// Chooses the grace period of a `stop`. It is at most a quarter of the time until `heal`, so the
/// process exits early in the recovery phase at the latest.
pub(super) fn grace(rng: &mut SwarmRng, env: &FamilyEnv) -> Value {
    duration_value(rng.span(Span::millis(10), Span(env.heal.0 / 4)))
}

fn stop(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let down = duration_value(rng.span(Span::millis(1), Span(env.heal.0 / 8)));
    let (target, every, grace) = (env.random_target(rng), env.interval(rng), grace(rng, env));
    output.fault(json!({ "every": every, "restart_after": down, "grace": grace, "stop": target }));
}

fn freeze(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = env.random_target(rng);
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "freeze": target }));
}

fn rolling_restart(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let rollout = json!({
        "nodes": env.first_role(),
        "down": duration_value(rng.span(Span::millis(1), Span(env.heal.0 / 8))),
        "wait_for_health": rng.percent(70),
    });
    let (at, grace) = (env.lasts(rng), grace(rng, env));
    output.fault(json!({ "at": at, "grace": grace, "rolling_restart": rollout }));
}

fn slow(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let step = rng.exponential(Span::micros(20), Span::millis(10));
    let slow = json!({ "nodes": env.random_target(rng), "step": step });
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "slow": slow }));
}

/// Makes clocks run fast or slow by 10 to 100,000 parts per million.
fn clock_drift(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let sign = if rng.percent(50) { "-" } else { "" };
    let by = format!("{sign}{}ppm", rng.log_uniform(10, 100_000));
    let drift = json!({ "nodes": env.random_target(rng), "by": by });
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "clock_drift": drift }));
}

fn clock_jump(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = env.random_target(rng);
    let sign = if rng.percent(50) { "-" } else { "" };
    let by = format!("{sign}{}ms", rng.log_uniform(1, 300_000));
    let every = env.interval(rng);
    output.fault(match rng.choose(&[0, 1, 2]) {
        0 => json!({ "every": every, "clock_jump": { "nodes": target, "by": by } }),
        1 => json!({
            "every": every, "for": env.lasts(rng), "clock_offset": { "nodes": target, "by": by }
        }),
        _ => json!({ "every": every, "for": env.lasts(rng), "clock_freeze": target }),
    });
}

fn disk_slow(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let latency = rng.exponential(Span::millis(1), Span::millis(300));
    let slow = json!({ "nodes": env.random_target(rng), "sync_latency": latency });
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "disk_slow": slow }));
}

fn disk_stall(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let target = env.random_target(rng);
    let (every, lasts) = (env.interval(rng), env.lasts(rng));
    output.fault(json!({ "every": every, "for": lasts, "disk_stall": target }));
}

/// Injects write errors or a full disk, and configures a supervisor to restart processes that exit
/// as a result.
fn write_error(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let kind = if rng.percent(70) { "write_error" } else { "disk_full" };
    let lasts = duration_value(rng.span(Span::millis(5), Span::millis(500)));
    let mut fault = json!({ "every": env.interval(rng), "for": lasts });
    fault[kind] = json!(env.random_target(rng));
    output.fault(fault);
    let again = duration_value(rng.span(Span::millis(5), Span::millis(500)));
    output.settings.push(("supervisor", "restart_after", again));
}

/// Lets unsynced writes survive a crash, whole or torn. Those settings have no effect without a
/// crash, so this also triggers crashes during syncs.
fn torn_write(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    output.settings.push(("disk", "survives", rng.probability(50_000, 950_000)));
    output.settings.push(("disk", "torn", rng.probability(50_000, 1_000_000)));
    let role = env.first_role();
    let after = rng.exponential(Span::micros(10), Span::millis(1));
    let on = json!({ "sync": true, "node": role, "nth": rng.log_uniform(1, 100) });
    let down = duration_value(rng.span(Span::millis(1), Span::millis(500)));
    let times = rng.log_uniform(1, 10);
    output.fault(json!({
        "on": on, "after": after, "times": times, "crash": "it", "restart_after": down
    }));
}

/// Makes disk records unreadable. A node detects the damage only when it next starts.
fn damage(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let every = rng.exponential(Span(env.heal.0 / 4), env.heal);
    output.fault(match rng.weighted(&[5, 3, 2]) {
        0 => json!({ "every": every, "bit_rot": { "nodes": "any", "records": rng.log_uniform(1, 20) } }),
        1 => json!({ "every": every, "misdirected_write": "any" }),
        _ => json!({ "every": every, "times": 1, "for": env.lasts(rng), "read_error": "any" }),
    });
}

/// Fires timers early.
fn fire(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    if !env.entry.timers.is_empty() {
        let fire = json!({ "nodes": "any", "timer": rng.choose(env.entry.timers) });
        output.fault(json!({ "every": env.interval(rng), "fire": fire }));
    }
}

/// Erases a node's disk and restarts it with the same identity. This breaks protocols that rely on
/// durable state, such as votes, so the family is opt-in.
fn wipe(rng: &mut SwarmRng, env: &FamilyEnv, output: &mut FamilyOutput) {
    let down = duration_value(rng.span(Span::millis(1), Span::secs(1)));
    output.fault(json!({ "every": env.interval(rng), "restart_after": down, "wipe": "any" }));
}

/// Generates up to three faults that are triggered by protocol events.
pub(super) fn triggered_faults(rng: &mut SwarmRng, env: &FamilyEnv) -> Vec<Value> {
    let count = rng.choose(&[1, 1, 2, 3]);
    (0..count).filter_map(|_| triggered_fault(rng, env)).collect()
}

fn triggered_fault(rng: &mut SwarmRng, env: &FamilyEnv) -> Option<Value> {
    let mut on = random_trigger(rng, env)?;
    on["nth"] = json!(rng.log_uniform(1, 200));
    let mut fault = json!({ "on": on, "times": rng.log_uniform(1, 30) });
    if rng.percent(30) {
        fault["after"] = duration_value(rng.span(Span::micros(10), Span::millis(20)));
    }
    match rng.weighted(&[6, 3, 1, 2]) {
        0 => {
            fault["crash"] = json!("it");
            fault["restart_after"] = duration_value(rng.span(Span::millis(1), Span::millis(1_500)));
        }
        1 if env.servers > 1 => {
            fault["isolate"] = json!("it");
            fault["for"] = env.lasts(rng);
        }
        3 if !env.entry.timers.is_empty() => {
            let timer = rng.choose(env.entry.timers);
            fault["fire"] = json!({ "nodes": "any", "timer": timer });
        }
        _ => {
            fault["pause"] = json!("it");
            fault["for"] = env.lasts(rng);
        }
    }
    Some(fault)
}

/// Chooses a trigger on the servers: a protocol event, a role change, a disk sync or a message.
fn random_trigger(rng: &mut SwarmRng, env: &FamilyEnv) -> Option<Value> {
    let (entry, role) = (&env.entry, env.first_role());
    let name = |names: &'static [&'static str], rng: &mut SwarmRng| {
        (!names.is_empty()).then(|| rng.choose(names))
    };
    Some(match rng.weighted(&[5, 2, 2, 2]) {
        0 => json!({ "event": name(entry.events, rng)?, "node": role }),
        1 => json!({ "rank": name(entry.ranks, rng)?, "node": role }),
        2 => json!({ "sync": true, "node": role }),
        _ if rng.percent(50) => json!({ "message": name(entry.messages, rng)?, "from": role }),
        _ => json!({ "delivered": name(entry.messages, rng)?, "to": role }),
    })
}
