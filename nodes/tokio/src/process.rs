//! Runs an [`App`] as a protocol of the engine.
//!
//! Each input is one step: the node's runtime receives it and runs until all its tasks wait. Their
//! packets, writes and replies then become effects, and one timer stands for all of tokio's.

use std::cell::Cell;
use std::fmt;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::time::Duration;

use rehearsal_sim::assessment::{Assessment, JobStatus};
use rehearsal_sim::authoring::ClientServer;
use rehearsal_sim::bug::NoBugs;
use rehearsal_sim::effects::Effects;
use rehearsal_sim::invariant::Invariant;
use rehearsal_sim::log_facts::{self, Fact};
use rehearsal_sim::protocol::{
    Boot, ConnectionEvent, Defect, Input, NodeId, NodeStatus, Protocol, Reachability, StreamId,
};
use rehearsal_sim::record::WarningKind;
use rehearsal_sim::service::{Operation, Outcome};
use rehearsal_sim::time::Span;
use rehearsal_sim::uses::{Feature, Uses};
use rehearsal_tokio_overrides::{Clocks, has_started_thread};

use crate::app::{App, Node};
use crate::calls::Calls;
use crate::event_loop::EventLoop;
use crate::host::{Engine, Host, Output, Timer, lock};
use crate::session::{FOREIGN_THREAD, Session};
use crate::{fs, net, programs};

pub(crate) struct Process<A: App> {
    event_loop: EventLoop,
    host: Host,
    /// Present on clients.
    calls: Option<Calls<A::Service>>,
    /// The deadline of [`Timer::Wake`].
    wake_at: Option<u64>,
    status: NodeStatus,
    id: NodeId,
    name: String,
    /// The position among the servers or among the clients.
    index: usize,
    /// Whether the engine has taken the page cache, which then outlives the process.
    is_cache_saved: Cell<bool>,
}

impl<A: App> Engine for Process<A> {}

impl<A: App> Protocol for Process<A> {
    const NAME: &'static str = A::NAME;
    const SUMMARY: &'static str = "A tokio program.";
    const INVARIANTS: &'static [Invariant<Fact>] =
        if A::REPLICATES_LOG { log_facts::INVARIANTS } else { &[] };
    const METRICS: &'static [&'static str] = A::METRICS;
    const RANKS: &'static [&'static str] = A::ROLES;
    const USES_CONNECTIONS: bool = true;
    type Bug = NoBugs;
    type Config = A::Config;
    type Role = ClientServer;
    type Service = A::Service;
    type Message = net::Frame;
    type Timer = Timer;
    type Record = fs::Record;
    type Event = Fact;

    fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        let count = |role| fx.all(role).map(|_| 1).sum::<u32>();
        let (servers, clients) = (count(ClientServer::Server), count(ClientServer::Client));
        let host = Host::new(net::Net::boot(servers, clients, fx), fs::Fs::boot(boot.disk, fx));
        let (me, is_client) = (fx.me(), boot.role == ClientServer::Client);
        let (prefix, index) = if is_client { ("client", me.0 - servers) } else { ("n", me.0) };
        let name = format!("{prefix}{}", index + 1);
        let node = Node {
            host: host.clone(),
            config: Arc::new(fx.config().clone()),
            roles: A::ROLES,
            replicates_log: A::REPLICATES_LOG,
            name: name.clone(),
            index: index as usize,
            servers,
            incarnation: fx.incarnation(),
        };
        lock(&Session::current().losses).boot(me, &node.name, &host.fs(), fx);
        if host.fs().is_damaged() {
            lock(&Session::current().exits).server(&name).has_disk_error = true;
        }
        let calls = is_client.then(Calls::new);
        let for_main = calls.clone();
        let main = async move {
            match for_main {
                Some(calls) => programs::run_client::<A>(me, node, calls).await,
                None => programs::run_server::<A>(node).await,
            }
        };
        let event_loop =
            EventLoop::new(&host, clocks(fx), (fx.pick(u64::MAX), A::PREEMPT, A::SPIN_LIMIT), main);
        let mut process = Process {
            event_loop,
            host,
            calls,
            wake_at: None,
            status: NodeStatus::NONE,
            id: me,
            name,
            index: index as usize,
            is_cache_saved: Cell::new(false),
        };
        process.turn(fx, |_, _| {});
        process
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match input {
            Input::Message { from, body } => {
                self.turn(fx, |host, fx| host.net().receive(from, body, fx));
            }
            Input::Refused { quote, .. } => self.turn(fx, |host, _| host.net().refused(quote)),
            Input::Timer(Timer::Wake) => {
                self.wake_at = None;
                self.turn(fx, |_, _| {});
            }
            Input::Timer(Timer::Loopback) => {
                self.turn(fx, |host, fx| host.net().deliver_loopback(fx));
            }
            Input::Timer(Timer::Synced(id)) => self.turn(fx, |host, _| host.fs().synced(id)),
            Input::Timer(Timer::Commit) => self.turn(fx, |host, _| host.fs().commit_is_due()),
            Input::Timer(Timer::Writeback(ino)) => {
                self.turn(fx, |host, _| host.fs().writeback_is_due(ino));
            }
            Input::WriteFailed { lost } => {
                lock(&Session::current().exits).server(&self.name).has_disk_error = true;
                self.turn(fx, |host, _| host.fs().write_failed(lost));
            }
            Input::Call { id, operation } => {
                let calls = self.calls.clone().expect("only clients receive calls");
                lock(&Session::current().tally).call(id, operation.kind(), self.index);
                self.turn(fx, |_, _| calls.push(id, operation));
            }
        }
    }

    fn stream_event(
        &mut self,
        peer: NodeId,
        stream: StreamId,
        event: ConnectionEvent,
        fx: &mut Effects<'_, Self>,
    ) {
        if event == ConnectionEvent::Refused {
            let session = Session::current();
            if let Some(address) = lock(&session.local_listeners).get(&(peer, stream.port)) {
                session.warn(&format!(
                    "the program listens on {address}, which other nodes cannot reach"
                ));
            }
        }
        self.turn(fx, |host, _| host.net().stream_event(peer, stream, event));
    }

    fn stop(&mut self, fx: &mut Effects<'_, Self>) {
        match self.host.sigterm().get().cloned() {
            Some(signal) => self.turn(fx, |_, _| _ = signal.send_replace(true)),
            None => fx.exit("SIGTERM"),
        }
    }

    fn page_cache(&self) -> Vec<fs::Record> {
        self.is_cache_saved.set(true);
        self.host.fs().page_cache()
    }

    fn salvage(written: &fs::Record, defect: Defect) -> Option<fs::Record> {
        Some(written.with_defect(defect))
    }

    fn standing(&self) -> NodeStatus {
        self.status
    }

    /// Only the program knows which servers it needs, so any may be.
    fn missing_quorum(nodes: &Reachability<'_, Self>) -> Option<String> {
        let mut roles = (0..).map(NodeId).zip(nodes.roles);
        let (id, _) =
            roles.find(|(id, role)| **role == ClientServer::Server && !(nodes.up)(*id))?;
        Some(format!("n{} is not running", id.0 + 1))
    }

    fn uses(_: &A::Config) -> Option<Uses> {
        let features = [Feature::WallClock, Feature::Keys, Feature::RequestSize];
        let uses = features.into_iter().fold(Uses::default(), Uses::with).linux_tcp().streams();
        let uses = uses.on(Feature::Disk, &[ClientServer::Server]);
        let hint = "list \"leader\" in `App::ROLES`, and report it with `Node::set_status`";
        Some(if A::ROLES.contains(&"leader") {
            uses.leader(&["leader"])
        } else {
            uses.hint(Feature::Leader, hint)
        })
    }

    fn assess(_: &A::Config, run: &mut Assessment) {
        run.harness("rehearsal_tokio", &format!("entry::<{}>()", short_type_name::<A>()));
        let session = Session::current();
        if has_started_thread() {
            session.warn(FOREIGN_THREAD);
        }
        for (name, server) in lock(&session.exits).looping() {
            session.warn(&format!("the program restarts in a loop on {name}: {}", server.reason));
        }
        lock(&session.warnings).iter().for_each(|text| run.warn_as(WarningKind::Program, text));
        lock(&session.tally)
            .failing_clients()
            .for_each(|text| run.warn_as(WarningKind::Coverage, &text));
        // Without a workload, the clients' functions are the run's job.
        let clients = lock(&session.clients);
        if !programs::has_workload::<A>() && !clients.is_empty() {
            let has_finished = clients.values().all(|has_finished| *has_finished);
            run.job(if has_finished { JobStatus::Finished } else { JobStatus::Unfinished });
        }
    }

    fn define_metrics(metrics: &mut rehearsal_sim::metrics::MetricDefinitions) {
        metrics.add(include_str!("metrics.txt"));
        metrics.add(A::METRIC_DEFINITIONS);
    }
}

impl<A: App> Process<A> {
    /// Delivers an input, runs the tasks, and turns their output into effects.
    fn turn(
        &mut self,
        fx: &mut Effects<'_, Self>,
        deliver: impl FnOnce(&Host, &mut Effects<'_, Self>),
    ) {
        let (host, mut deliver) = (&self.host, Some(deliver));
        let sleep = self.event_loop.step(clocks(fx), &mut || {
            deliver.take().into_iter().for_each(|deliver| deliver(host, fx));
        });
        let exit = self.host.take_output().and_then(|output| self.apply(output, fx));
        if let Some(mut fs) = self.host.fs_if_used() {
            fs.flush(fx);
        }
        self.host.net().flush(fx);
        for (id, outcome) in self.calls.iter().flat_map(Calls::take_outcomes) {
            let is_ok = matches!(outcome, Outcome::Ok(_));
            lock(&Session::current().tally).end(id, is_ok, fx.now().0);
            fx.reply(id, outcome);
        }
        self.set_wake_timer(sleep, fx);
        if let Some(reason) = exit {
            fx.exit(reason);
        }
    }

    /// Applies everything but the exit, whose reason it returns.
    fn apply(&mut self, output: Output, fx: &mut Effects<'_, Self>) -> Option<&'static str> {
        output.logs.into_iter().for_each(|line| fx.log(line.into()));
        if let Some(violation) = output.violation {
            resume_unwind(Box::new(violation));
        }
        output.counts.into_iter().for_each(|(name, by)| fx.count(name, by));
        output.facts.into_iter().for_each(|fact| fx.emit(fact));
        self.status = output.status.unwrap_or(self.status);
        output.exit
    }

    fn set_wake_timer(&mut self, sleep: Option<Duration>, fx: &mut Effects<'_, Self>) {
        let sleep = sleep.map(|sleep| u64::try_from(sleep.as_nanos()).unwrap_or(u64::MAX));
        let wake_at = sleep.map(|sleep| fx.now().0.saturating_add(sleep));
        if std::mem::replace(&mut self.wake_at, wake_at) != wake_at {
            match sleep {
                Some(sleep) => fx.arm(Timer::Wake, Span(sleep)),
                None => fx.disarm(Timer::Wake),
            }
        }
    }
}

impl<A: App> Drop for Process<A> {
    fn drop(&mut self) {
        if !self.is_cache_saved.get() {
            lock(&Session::current().losses).crash(self.id, &self.host.fs());
        }
    }
}

impl<A: App> fmt::Debug for Process<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(A::NAME)
    }
}

fn clocks<P: Protocol>(fx: &Effects<'_, P>) -> Clocks {
    Clocks { monotonic: fx.now().0, wall: fx.wall().0 }
}

/// The name of a type without its module.
fn short_type_name<T>() -> &'static str {
    let name = std::any::type_name::<T>();
    let path = name.split('<').next().unwrap_or(name);
    &name[path.rfind(':').map_or(0, |colon| colon + 1)..]
}
