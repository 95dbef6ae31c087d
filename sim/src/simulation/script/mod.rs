//! Runs a simulation under a script. Messages, timers and syncs wait for commands instead of the
//! clock.

mod describe;
mod history;
mod select;

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

pub(super) use self::history::Intervals;
use super::Build;
use super::engine::{DynNode, Engine};
use super::network::CutShape;
use super::workload::NextOperation;
use crate::observe::ObservedRun;
use crate::plan::Plan;
use crate::protocol::NodeId;
use crate::record::{Detail, DropReason, FaultScope, FaultType, RowKind, Violation};
use crate::script::{COMMANDS, ScriptDriver};
use crate::time::{SimTime, Span};
use crate::vocabulary::alias;

/// The fault index that all of a script's cuts share, so that `heal` ends them together.
const SCRIPT_FAULT: usize = usize::MAX;
/// The maximum number of rounds of syncs and deliveries in a `settle` command.
const MAX_SETTLE_ROUNDS: usize = 1_000;

/// Creates a simulation that is driven by script commands. It ignores the plan's latencies,
/// processors, clocks, workload and faults.
#[inline(never)]
pub(crate) fn script_driver<B: Build>(plan: &Plan) -> Box<dyn ScriptDriver + '_> {
    open(B::build(plan, plan.seed, usize::MAX), super::step_recorder::run::<B>)
}

#[inline(never)]
fn open<'a>(
    mut engine: Box<dyn Engine<'a> + 'a>,
    observed_run: ObservedRun,
) -> Box<dyn ScriptDriver + 'a> {
    engine.enter_script_mode();
    engine.checker_mut().keep_history();
    Box::new(ScriptedSimulation { engine, intervals: Vec::new(), observed_run })
}

/// A simulation that waits for commands.
struct ScriptedSimulation<'a> {
    engine: Box<dyn Engine<'a> + 'a>,
    intervals: Intervals,
    observed_run: ObservedRun,
}

impl ScriptDriver for ScriptedSimulation<'_> {
    fn command(&mut self, words: &[&str]) -> Result<Vec<String>, String> {
        let (quietly, words) = match words {
            ["quietly", rest @ ..] if !rest.is_empty() => (true, rest),
            words => (false, words),
        };
        self.engine
            .checker()
            .stamp(SimTime::ZERO + Span::secs(self.engine.env().events), &mut self.intervals);
        let checked = (words == ["check", "linearizable"])
            .then(|| history::check(&mut *self.engine, &self.intervals));
        let engine: &mut dyn Engine<'_> = &mut *self.engine;
        let result =
            catch_unwind(AssertUnwindSafe(|| checked.unwrap_or_else(|| engine.execute(words))));
        let output = match result {
            Ok(output) => output,
            Err(panic) => Ok(engine.crash_on_panic(panic)),
        };
        let env = engine.env_mut();
        env.stopped = false;
        let rows = env.tracer.as_mut().expect("a script is traced").drain();
        let mut lines = engine.format_rows(&rows);
        lines.extend(output?);
        if quietly {
            lines.retain(|line| line.starts_with(describe::VIOLATION_PREFIX));
        }
        Ok(lines)
    }

    fn violations(&self) -> &[Violation] {
        &self.engine.env().violations
    }

    fn observed_run(&self) -> Option<ObservedRun> {
        Some(self.observed_run)
    }
}

impl<'a> dyn Engine<'a> + '_ {
    fn execute(&mut self, words: &[&str]) -> Result<Vec<String>, String> {
        let [command, rest @ ..] = words else { return Err("an empty command".to_owned()) };
        self.env_mut().events += 1;
        match (*command, rest) {
            ("boot", names) => self.boot_all(names)?,
            ("call", [client, operation, key]) => self.call_command(client, operation, key)?,
            ("fire", [node, timer @ ..]) if !timer.is_empty() => {
                self.fire_command(node, &timer.join(" "))?;
            }
            ("advance", [span]) => {
                let now = self.now().0.checked_add(Span::parse(span)?.0);
                self.env_mut().now = SimTime(now.ok_or("the clock ends after 584 years")?);
            }
            ("sync", names) if !names.is_empty() => self.sync_command(names)?,
            ("sync-once", [name]) => {
                let id = self.node_by_name(name)?;
                self.reject_if(&[id], |node| !node.disk().is_syncing(), "has nothing to sync")?;
                self.synced(id);
            }
            ("deliver" | "drop", ["all"]) if self.parked().is_empty() => {
                return Ok(self.show_in_flight());
            }
            ("deliver" | "drop" | "refuse" | "duplicate", rest) if !rest.is_empty() => {
                self.message_command(command, rest)?;
            }
            ("settle", []) => self.settle()?,
            ("cut", rest) if !rest.is_empty() => self.cut_command(rest)?,
            ("heal", []) => {
                self.env_mut().network.heal(SCRIPT_FAULT);
                self.env_mut().trace(RowKind::Fault, None, Detail::FaultEnds(partition()), "");
            }
            ("crash", names) if !names.is_empty() => {
                let ids = self.nodes_by_name(names)?;
                self.reject_if(&ids, |node| !node.is_up(), "is down already")?;
                for id in ids {
                    self.crash(id);
                }
            }
            ("restart", names) if !names.is_empty() => {
                let ids = self.nodes_by_name(names)?;
                self.reject_if(&ids, |node| node.is_up(), "is up; crash it first")?;
                self.reject_if(&ids, |node| node.incarnation() == 0, "never ran; boot it")?;
                for id in ids {
                    self.restart(id);
                    self.drain_instant();
                }
            }
            ("fail", names) if !names.is_empty() => self.fail_command(names)?,
            ("rot", [node, record]) => self.rot_command(node, record)?,
            ("wipe", names) if !names.is_empty() => {
                let ids = self.nodes_by_name(names)?;
                self.reject_if(&ids, |node| node.is_up(), "is up; crash it first")?;
                for id in ids {
                    self.wipe(id);
                }
            }
            ("show", names) if !names.is_empty() => {
                let ids = self.nodes_by_name(names)?;
                return Ok(ids.into_iter().flat_map(|id| self.show(id)).collect());
            }
            ("logs", names) => return Ok(self.logs(&self.nodes_by_name(or_all(names))?, false)),
            ("terms", names) => return Ok(self.logs(&self.nodes_by_name(or_all(names))?, true)),
            ("disk", names) if !names.is_empty() => {
                let ids = self.nodes_by_name(names)?;
                return Ok(ids.into_iter().flat_map(|id| self.show_disk(id)).collect());
            }
            ("in-flight", []) => return Ok(self.show_in_flight()),
            (command, _) => return Err(misused(command)),
        }
        self.drain_instant();
        Ok(Vec::new())
    }

    /// Delivers, drops, refuses or duplicates the selected messages, one at a time.
    fn message_command(&mut self, command: &str, rest: &[&str]) -> Result<(), String> {
        for number in self.select(rest)? {
            match command {
                "deliver" => self.deliver_parked(number),
                "drop" => self.drop_parked(number),
                "refuse" => self.refuse_parked(number),
                _ => self.duplicate_parked(number),
            }
            self.drain_instant();
        }
        Ok(())
    }

    /// Fails the sync in progress on each named node.
    fn fail_command(&mut self, names: &[&str]) -> Result<(), String> {
        let ids = self.nodes_by_name(names)?;
        self.reject_if(&ids, |node| !node.disk().is_syncing(), "has nothing to sync")?;
        for id in ids {
            let now = self.now();
            let lost = self.node_mut(id).disk_mut().fail_sync(now);
            self.writes_failed(id, lost);
            self.drain_instant();
        }
        Ok(())
    }

    /// Records a panic in the protocol as a violation, and crashes that process. A panic in the
    /// engine is propagated.
    fn crash_on_panic(&mut self, panic: Box<dyn Any + Send>) -> Vec<String> {
        let id = self.handle_panic(panic);
        if self.node(id).is_up() {
            self.crash(id);
        }
        self.drain_instant();
        Vec::new()
    }

    /// Returns an error for the first node that matches `is_wrong`, so that a command fails before
    /// it has any effect.
    fn reject_if(
        &self,
        ids: &[NodeId],
        is_wrong: impl Fn(&dyn DynNode) -> bool,
        why: &str,
    ) -> Result<(), String> {
        match ids.iter().find(|id| is_wrong(self.node(**id))) {
            Some(id) => Err(format!("{} {why}", self.env().name(*id))),
            None => Ok(()),
        }
    }

    fn boot_all(&mut self, names: &[&str]) -> Result<(), String> {
        let ids = self.nodes_by_name(or_all(names))?;
        self.reject_if(&ids, |node| node.is_up(), "is up already")?;
        self.reject_if(&ids, |node| node.incarnation() > 0, "ran before; restart it")?;
        for id in ids {
            self.boot(id);
            self.drain_instant();
        }
        Ok(())
    }

    fn call_command(&mut self, client: &str, operation: &str, key: &str) -> Result<(), String> {
        let id = self.node_by_name(client)?;
        let kinds = self.env().metadata.operations;
        let kind = kinds.iter().position(|kind| *kind == operation).ok_or_else(|| {
            format!("no operation \"{operation}\"; there are {}", kinds.join(", "))
        })?;
        let takes = |id: &NodeId| self.env().compiled.clients[id.index()] > 0;
        if !takes(&id) {
            let clients: Vec<NodeId> = self.all().into_iter().filter(takes).collect();
            let clients = match self.env().names(&clients) {
                names if names.is_empty() => "nobody does".to_owned(),
                names => format!("call {}", names.join(", ")),
            };
            return Err(format!("{client} takes no calls; {clients}"));
        }
        let digits = key.strip_prefix('k').unwrap_or(key);
        let key = digits.parse().map_err(|_| format!("\"{key}\" is no key; write k7"))?;
        self.call(id, None, NextOperation { kind, key, draw: 0, size: None });
        Ok(())
    }

    fn fire_command(&mut self, node: &str, timer: &str) -> Result<(), String> {
        let id = self.node_by_name(node)?;
        let (timers, kinds) = (self.node(id).timers(), self.env().metadata.timers);
        let aliases = self.env().metadata.vocabulary.timers;
        let named = |(kind, text): &(usize, String)| {
            kinds[*kind] == timer
                || alias(aliases, kinds[*kind]) == Some(timer)
                || text == timer
                || self.readable(text) == timer
        };
        let list = |indices: &[usize]| {
            let names: Vec<_> =
                indices.iter().map(|index| self.readable(&timers[*index].1)).collect();
            names.join(", ")
        };
        let all: Vec<usize> = (0..timers.len()).collect();
        let found: Vec<usize> =
            all.iter().copied().filter(|index| named(&timers[*index])).collect();
        match found[..] {
            [index] => {
                self.fire_nth(id, index);
                Ok(())
            }
            [] if !self.node(id).is_up() => Err(format!("{node} is down")),
            [] if timers.is_empty() => Err(format!("{node} has no armed timer")),
            [] => {
                let armed = list(&all);
                Err(format!("{node} has no armed timer \"{timer}\"; armed: {armed}"))
            }
            _ => Err(format!("\"{timer}\" names several timers of {node}: {}", list(&found))),
        }
    }

    fn sync_command(&mut self, names: &[&str]) -> Result<(), String> {
        let ids = self.nodes_by_name(names)?;
        if names != ["all"] {
            self.reject_if(&ids, |node| !node.disk().is_syncing(), "has nothing to sync")?;
        }
        for id in ids {
            self.sync_all(id);
        }
        Ok(())
    }

    /// Makes a record unreadable. Records are numbered from 1, in the order that the `disk` command
    /// lists them.
    fn rot_command(&mut self, node: &str, record: &str) -> Result<(), String> {
        let id = self.node_by_name(node)?;
        let records = self.node(id).disk().records();
        let index = record.parse::<usize>().ok().and_then(|nth| nth.checked_sub(1));
        match index.filter(|index| self.node_mut(id).disk_mut().rot(*index)) {
            Some(_) => {
                self.record_bit_rot(id, 1);
                Ok(())
            }
            None if records == 0 => Err(format!("{node} has an empty disk")),
            None => Err(format!("{node} has no record {record}; there are 1 to {records}")),
        }
    }

    /// Completes syncs until the node has no pending writes.
    fn sync_all(&mut self, id: NodeId) {
        while self.node(id).disk().is_syncing() {
            self.synced(id);
            self.drain_instant();
        }
    }

    fn drop_parked(&mut self, number: u32) {
        let (msg_id, sent, _) = self.unpark(number);
        let env = self.env_mut();
        env.littles_law.leave(env.now, sent);
        env.messages.in_flight -= 1;
        env.messages.dropped.loss += 1;
        env.trace_message(RowKind::Drop, msg_id, dropped(DropReason::Lost));
    }

    fn refuse_parked(&mut self, number: u32) {
        let (msg_id, sent, correlation_id) = self.unpark(number);
        let env = self.env_mut();
        env.littles_law.leave(env.now, sent);
        env.messages.in_flight -= 1;
        env.messages.dropped.refused += 1;
        let sender = self.node(msg_id.from());
        let (incarnation, is_up) = (sender.incarnation(), sender.is_up());
        if !is_up {
            self.env_mut().trace_message(RowKind::Drop, msg_id, dropped(DropReason::Refused));
        }
        self.refused(msg_id, incarnation, correlation_id);
    }

    fn settle(&mut self) -> Result<(), String> {
        for _ in 0..MAX_SETTLE_ROUNDS {
            let mut syncing = self.all();
            syncing.retain(|id| self.node(*id).disk().is_syncing());
            let in_flight = self.parked();
            if syncing.is_empty() && in_flight.is_empty() {
                return Ok(());
            }
            for id in syncing {
                self.sync_all(id);
            }
            for (number, _) in in_flight {
                self.deliver_parked(number);
                self.drain_instant();
            }
        }
        Err(format!("the cluster has not settled after {MAX_SETTLE_ROUNDS} rounds"))
    }

    fn cut_command(&mut self, words: &[&str]) -> Result<(), String> {
        let label = words.join(" ");
        let shape = match label.split_once("->") {
            Some((from, to)) => {
                let mark = |names: &str| -> Result<Vec<bool>, String> {
                    let names: Vec<&str> = names.split_whitespace().collect();
                    let ids = self.nodes_by_name(&names)?;
                    if ids.is_empty() {
                        return Err("a one-way cut has two ends: `cut n1 -> n2`".to_owned());
                    }
                    Ok(self.all().iter().map(|id| ids.contains(id)).collect())
                };
                CutShape::OneWay { from: mark(from)?, to: mark(to)? }
            }
            None => CutShape::Groups(self.groups(words)?),
        };
        self.env_mut().network.cut(SCRIPT_FAULT, shape);
        self.env_mut().trace(RowKind::Fault, None, Detail::FaultBegins(partition()), &label);
        Ok(())
    }

    /// Parses the sides of a `cut` command, and returns each node's group.
    fn groups(&self, words: &[&str]) -> Result<Vec<Option<u32>>, String> {
        let mut group_of = vec![None; self.plan().nodes.len()];
        let groups: Vec<&[&str]> = words.split(|word| *word == "|").collect();
        for (number, group) in (0u32..).zip(&groups) {
            for id in self.nodes_by_name(group)? {
                if group_of[id.index()].replace(number).is_some() {
                    return Err(format!("{} is named twice", self.env().name(id)));
                }
            }
        }
        if groups.len() < 2 || groups.iter().any(|group| group.is_empty()) {
            return Err("a cut has two sides: `cut n1 | n2 n3`".to_owned());
        }
        Ok(group_of)
    }
}

/// The fault scope for the trace rows of `cut` and `heal`. They are only printed, so it needs no
/// targets.
fn partition() -> Box<FaultScope> {
    FaultScope::new(FaultType::Partition, Vec::new(), None)
}

fn dropped(reason: DropReason) -> Detail {
    Detail::Drop { reason, is_duplicate: false }
}

fn misused(command: &str) -> String {
    match COMMANDS.iter().find(|(name, _, _)| *name == command) {
        Some((name, takes, does)) => format!("{name} {takes}: {does}"),
        None => {
            let names: Vec<&str> = COMMANDS.iter().map(|(name, _, _)| *name).collect();
            format!("no command \"{command}\"; there are {}", names.join(", "))
        }
    }
}

/// The names given, or all nodes.
fn or_all<'a>(names: &'a [&'a str]) -> &'a [&'a str] {
    if names.is_empty() { &["all"] } else { names }
}
