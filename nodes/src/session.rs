//! The state that the nodes of one run share. It is thread-local, because a run stays on one thread
//! and a catalog entry cannot carry data.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use rehearsal_sim::check::Explanation;
use rehearsal_sim::plan::Plan;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::time::{LocalTime, SimTime, Span};

use crate::Program;
use crate::config::{Config, Workload};
use crate::driver::{Driver, Runtime};
use crate::failure::Failure;
use crate::lag::Pacer;
use crate::message::{Envelope, Kind};
use crate::nemesis::Nemesis;
use crate::request::{FinalPolls, KeyPool};
use crate::services::{self, Services};
use crate::wasi::Host;

thread_local! {
    static CURRENT: RefCell<Option<Rc<Session>>> = const { RefCell::new(None) };
}

/// The period at the end of a run in which the first client reads from every server.
pub(crate) const FINAL_READS: Span = Span::secs(3);

type Progress = fn(SimTime);
const PROGRESS_INTERVAL: Span = Span::millis(50);

pub(crate) struct Session {
    pub(crate) program: Option<Program>,
    pub(crate) config: Config,
    pub(crate) workload: Workload,
    pub(crate) is_real_time: bool,
    pub(crate) servers: u32,
    pub(crate) clients: u32,
    pub(crate) duration: Span,
    pub(crate) nemesis: Option<Nemesis>,
    /// Whether the plan has faults besides the partitions of the nemesis.
    pub(crate) has_other_faults: bool,
    pub(crate) final_polls: RefCell<FinalPolls>,
    pub(crate) keys: RefCell<KeyPool>,
    /// The messages among servers and services before the final reads.
    pub(crate) internal_messages: Cell<u64>,
    pub(crate) are_final_reads_due: Cell<bool>,
    /// One per server; `None` while it is down.
    pub(crate) drivers: RefCell<Vec<Option<Driver>>>,
    /// The services' data. It lives in the session, so that it survives a crash of the service
    /// node.
    pub(crate) services: RefCell<Services>,
    /// The steps and messages so far.
    pub(crate) events: Cell<u64>,
    /// The failure that ended the run, with the node's stderr.
    pub(crate) failure: OnceCell<(Failure, Vec<String>)>,
    pub(crate) counterexample: OnceCell<Explanation>,
    /// The first error reply that indicates a defect in the program.
    pub(crate) first_error: OnceCell<String>,
    /// Each `body.type` that the programs have sent, if a search asks for them.
    pub(crate) types: RefCell<Option<BTreeSet<String>>>,
    pub(crate) pacer: Pacer,
    /// The process that runs the servers of a WASI program.
    pub(crate) wasi_host: RefCell<Option<Host>>,
    /// The callback for progress, and the time of its last call.
    pub(crate) progress: Cell<Option<(Progress, SimTime)>>,
}

impl Session {
    pub(crate) fn new(
        plan: &Plan,
        config: &Config,
        nemesis: Option<Nemesis>,
        is_real_time: bool,
    ) -> Rc<Session> {
        let partitions = nemesis.as_ref().map_or(0, |nemesis| nemesis.partitions.len());
        let count = |role| plan.nodes.iter().map(|node| u32::from(node.role == role)).sum();
        Rc::new(Session {
            program: Program::current(),
            config: config.clone(),
            workload: config.workload.expect("the loader requires a workload"),
            is_real_time,
            servers: count(0),
            clients: count(1),
            duration: plan.duration,
            nemesis,
            has_other_faults: plan.faults.len() > partitions,
            final_polls: RefCell::new(FinalPolls::new(config)),
            keys: RefCell::new(KeyPool::new(plan, config)),
            internal_messages: Cell::default(),
            are_final_reads_due: Cell::default(),
            drivers: RefCell::new((0..count(0)).map(|_| None).collect()),
            services: RefCell::default(),
            events: Cell::default(),
            failure: OnceCell::new(),
            counterexample: OnceCell::new(),
            first_error: OnceCell::new(),
            types: RefCell::default(),
            pacer: Pacer::default(),
            wasi_host: RefCell::default(),
            progress: Cell::default(),
        })
    }

    pub(crate) fn enter<R>(self: &Rc<Self>, run: impl FnOnce() -> R) -> R {
        CURRENT.set(Some(Rc::clone(self)));
        let result = run();
        CURRENT.set(None);
        result
    }

    pub(crate) fn current() -> Rc<Session> {
        CURRENT.with_borrow(Clone::clone).expect("the catalog entry starts every run")
    }

    pub(crate) fn runtime(&self) -> Runtime<'_> {
        let Session { config, pacer, wasi_host, .. } = self;
        Runtime { config, is_real_time: self.is_real_time, pacer, wasi_host }
    }

    /// Reports progress by simulated time. The engine's own reports, which count events, would be
    /// many seconds apart.
    pub(crate) fn report_progress(&self, now: LocalTime) {
        let now = SimTime(now.0.min(self.duration.0));
        if let Some((report, last)) = self.progress.get()
            && now >= last + PROGRESS_INTERVAL
        {
            self.progress.set(Some((report, now)));
            report(now);
        }
    }

    /// The ID by which programs and results know a server.
    pub(crate) fn server_id(&self, server: NodeId) -> String {
        let number = server.0 + 1;
        format!("n{}", if self.config.zero_based_ids { number % self.servers } else { number })
    }

    pub(crate) fn server_ids(&self) -> Vec<String> {
        let first = u32::from(!self.config.zero_based_ids);
        (first..first + self.servers).map(|number| format!("n{number}")).collect()
    }

    /// Counts a message towards the messages per operation. Our final reads last longer than
    /// Maelstrom's, so the traffic during them is left out.
    pub(crate) fn count_internal_message(&self) {
        let count = u64::from(!self.are_final_reads_due.get());
        self.internal_messages.set(self.internal_messages.get() + count);
    }

    pub(crate) fn note_type(&self, message: &Envelope) {
        if let Some(types) = &mut *self.types.borrow_mut() {
            types.extend(message.body_type().map(str::to_owned));
        }
    }

    /// Finds the destination of a program's message.
    pub(crate) fn route(&self, dest: &str) -> Option<(NodeId, Kind)> {
        if services::NAMES.contains(&dest) {
            return Some((NodeId(self.servers + self.clients), Kind::ServiceRequest));
        }
        let number: u32 = dest.get(1..)?.parse().ok()?;
        if dest.starts_with('c') && (1..=self.clients).contains(&number) {
            return Some((NodeId(self.servers + number - 1), Kind::Reply));
        }
        let server = NodeId(number.wrapping_sub(1).min(self.servers - 1));
        (self.server_id(server) == dest).then_some((server, Kind::Peer))
    }

    /// The servers that are up.
    pub(crate) fn survivors(&self) -> Vec<NodeId> {
        let drivers = self.drivers.borrow();
        (0..self.servers).map(NodeId).filter(|server| drivers[server.index()].is_some()).collect()
    }
}
