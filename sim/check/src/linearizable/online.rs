//! Incremental linearizability checking, for a history that is still being recorded.
//!
//! Runs the frontier search event by event. Memory depends on the open operations, not on the
//! length of the history.

use std::collections::{BTreeMap, VecDeque};

use rehearsal_core::history::CallId;
use rehearsal_core::service::{Accepts, Sequential};

use super::Budget;
use super::encoded::Rule;
use super::frontier::{FrontierSearch, Step, Transitions};
use rehearsal_core::hash::Interner;

/// The maximum number of distinct pending operations. Identical ones count once.
const MAX_CLASSES: usize = 24;
const MAX_PENDING_PER_CLASS: u64 = (1 << 15) - 1;

/// The minimum number of interned states that triggers garbage collection. After a collection, the
/// threshold is at least twice the number of live states.
const MIN_GC_THRESHOLD: usize = 1_024;

/// The verdict of an [`Online`] checker on the events processed so far.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OnlineStatus {
    /// No violation has been found.
    Holds,
    /// This call is the first that cannot be linearized.
    Broken(CallId),
    /// The checker reached a limit and gave up. Contains the reason.
    Lost(String),
}

enum CallOutcome<R> {
    /// The reply, and its sequence number among all responses.
    Replied(R, u64),
    Failed,
    Unknown,
}

enum Event {
    Call(CallId),
    Return(CallId),
}

/// A call whose invocation is still in the event queue.
struct QueuedCall<M: Sequential> {
    operation: M::Operation,
    outcome: Option<CallOutcome<M::Reply>>,
}

/// An incremental linearizability checker for one object.
///
/// Report invocations and responses in time order, with invocations first on ties. An invocation is
/// processed only once its outcome is known, so the checker buffers all events since the invocation
/// of the oldest open operation. It does not look ahead, and reports a violation at the first
/// response that cannot be linearized.
pub struct Online<M: Sequential> {
    search: FrontierSearch<6>,
    tables: InternTables<M>,
    events: VecDeque<Event>,
    waiting: BTreeMap<CallId, QueuedCall<M>>,
    slots: BTreeMap<CallId, u8>,
    classes: Vec<Rule>,
    ended: u64,
    limit: usize,
    budget: Budget,
    status: OnlineStatus,
}

/// The numbered states and operations that the search currently refers to.
struct InternTables<M: Sequential> {
    states: Interner<M::State>,
    symbols: Vec<Option<Symbol<M>>>,
}

/// An operation and its recorded reply, if it has one.
type Symbol<M> = (<M as Sequential>::Operation, Option<<M as Sequential>::Reply>);

impl<M: Sequential> Transitions for InternTables<M> {
    fn transition(&mut self, state: u32, symbol: u32) -> Option<u32> {
        let (operation, reply) = self.symbols[symbol as usize].as_ref()?;
        let (after, given) = M::apply(self.states.get(state - 1), operation);
        let fits = reply.as_ref().is_none_or(|required| *required == given);
        fits.then(|| self.states.intern(after) + 1)
    }
    fn states(&self) -> usize {
        self.states.len() + 1
    }
    fn can_defer(&self) -> bool {
        false
    }
}

impl<M: Sequential> InternTables<M> {
    fn number(&mut self, state: M::State) -> u32 {
        self.states.intern(state) + 1
    }

    fn symbol(&mut self, operation: M::Operation, reply: Option<M::Reply>) -> Rule {
        let free = self.symbols.iter().position(Option::is_none);
        let number = free.unwrap_or(self.symbols.len());
        if number == self.symbols.len() {
            self.symbols.push(None);
        }
        self.symbols[number] = Some((operation, reply));
        Rule::Apply(u32::try_from(number).expect("symbols are reused, so there are few"))
    }

    /// The transition rule of a completed operation, and whether it is an update that is legal in
    /// every state. Returns `None` for a read that constrains nothing.
    fn rule(&mut self, operation: M::Operation, reply: M::Reply) -> Option<(Rule, bool)> {
        let is_read = M::is_read(&operation);
        if M::is_always_legal(&operation) {
            let (after, given) = M::apply(&M::initial(), &operation);
            return Some(match given == reply {
                false => (Rule::Impossible, false),
                true if M::is_blind_write(&operation) => {
                    (Rule::BlindWrite(self.number(after)), true)
                }
                true => (self.symbol(operation, Some(reply)), !is_read),
            });
        }
        let rule = match M::accepts(&operation, &reply) {
            Accepts::Nowhere => Rule::Impossible,
            Accepts::In(state) if is_read => Rule::Read(self.number(state)),
            Accepts::NotIn(state) => Rule::ReadNot(self.number(state)),
            Accepts::Everywhere if is_read => return None,
            Accepts::Everywhere => return Some((self.symbol(operation, Some(reply)), true)),
            Accepts::In(_) | Accepts::Unknown => self.symbol(operation, Some(reply)),
        };
        Some((rule, false))
    }
}

impl<M: Sequential> Online<M> {
    /// Creates a checker for an object in its initial state. `budget` applies to each response
    /// separately.
    ///
    /// # Panics
    /// Never. The fixed number of pending-operation counters always fits in a configuration.
    #[must_use]
    pub fn new(budget: Budget) -> Online<M> {
        let mut tables = InternTables { states: Interner::default(), symbols: Vec::new() };
        let initial = tables.number(M::initial());
        let search = FrontierSearch::try_new(initial, &[MAX_PENDING_PER_CLASS; MAX_CLASSES])
            .expect("the counters fit in six words");
        Online {
            search,
            tables,
            events: VecDeque::new(),
            waiting: BTreeMap::new(),
            slots: BTreeMap::new(),
            classes: Vec::new(),
            ended: 0,
            limit: MIN_GC_THRESHOLD,
            budget,
            status: OnlineStatus::Holds,
        }
    }

    /// Records the invocation of an operation.
    pub fn observe_call(&mut self, id: CallId, operation: M::Operation) {
        if self.status == OnlineStatus::Holds {
            self.waiting.insert(id, QueuedCall { operation, outcome: None });
            self.events.push_back(Event::Call(id));
        }
    }

    /// Records that the call `id` returned `reply`.
    pub fn observe_return(&mut self, id: CallId, reply: M::Reply) -> &OnlineStatus {
        self.events.push_back(Event::Return(id));
        self.ended += 1;
        self.end(id, CallOutcome::Replied(reply, self.ended))
    }

    /// Records that the call `id` failed and definitely had no effect.
    pub fn observe_failure(&mut self, id: CallId) -> &OnlineStatus {
        self.end(id, CallOutcome::Failed)
    }

    /// Records that the outcome of the call `id` will never be known.
    pub fn observe_unknown(&mut self, id: CallId) -> &OnlineStatus {
        self.end(id, CallOutcome::Unknown)
    }

    /// Treats all calls without a response as pending, and returns the final status.
    pub fn finish(&mut self) -> &OnlineStatus {
        for waiting in self.waiting.values_mut().filter(|waiting| waiting.outcome.is_none()) {
            waiting.outcome = Some(CallOutcome::Unknown);
        }
        self.process_ready_events();
        &self.status
    }

    /// The number of events, operations, configurations and states held in memory.
    #[must_use]
    pub fn kept(&self) -> usize {
        self.events.len()
            + self.waiting.len()
            + self.slots.len()
            + self.search.frontier_len()
            + self.tables.states.len()
            + self.tables.symbols.len()
    }

    fn end(&mut self, id: CallId, outcome: CallOutcome<M::Reply>) -> &OnlineStatus {
        if let Some(waiting) = self.waiting.get_mut(&id) {
            waiting.outcome = Some(outcome);
        }
        self.process_ready_events();
        &self.status
    }

    /// Processes queued events up to the first invocation whose outcome is not yet known.
    fn process_ready_events(&mut self) {
        while self.status == OnlineStatus::Holds {
            match self.events.front() {
                None => return,
                Some(Event::Call(id)) => {
                    let id = *id;
                    match self.waiting.get(&id) {
                        Some(QueuedCall { outcome: None, .. }) => return,
                        Some(_) => self.open(id),
                        None => {}
                    }
                }
                Some(Event::Return(id)) => self.close(*id),
            }
            self.events.pop_front();
        }
        self.events.clear();
        self.waiting.clear();
    }

    fn open(&mut self, id: CallId) {
        let Some(QueuedCall { operation, outcome: Some(outcome) }) = self.waiting.remove(&id)
        else {
            return;
        };
        match outcome {
            CallOutcome::Failed => {}
            CallOutcome::Unknown if M::is_read(&operation) => {}
            CallOutcome::Unknown => self.add_pending(operation),
            CallOutcome::Replied(reply, ended) => {
                let Some((rule, is_legal)) = self.tables.rule(operation, reply) else { return };
                match self.search.on_invocation(&mut self.tables, rule, is_legal, ended) {
                    Some(slot) => {
                        self.slots.insert(id, slot);
                    }
                    None => self.give_up("more than 64 operations are open at once"),
                }
            }
        }
    }

    fn add_pending(&mut self, operation: M::Operation) {
        let known = |rule: &Rule| match rule {
            Rule::Apply(symbol) => {
                self.tables.symbols[*symbol as usize].as_ref().is_some_and(|one| one.0 == operation)
            }
            _ => false,
        };
        let rule = match (self.classes.iter().find(|rule| known(rule)), M::swaps(&operation)) {
            (Some(rule), _) => *rule,
            (None, _) if M::is_blind_write(&operation) => {
                Rule::BlindWrite(self.tables.number(M::apply(&M::initial(), &operation).0))
            }
            (None, Some((from, to))) if from == to => return,
            (None, Some((from, to))) => {
                Rule::PendingSwap(self.tables.number(from), self.tables.number(to))
            }
            (None, None) => self.tables.symbol(operation, None),
        };
        let class = self.classes.iter().position(|known| *known == rule);
        let class = class.unwrap_or_else(|| {
            self.classes.push(rule);
            self.classes.len() - 1
        });
        if class >= MAX_CLASSES {
            return self.give_up("more than 24 kinds of operations are pending indefinitely");
        }
        if class == self.search.classes() {
            self.search.add_class(&self.tables, rule, true);
        }
        if !self.search.try_add_pending(class, MAX_PENDING_PER_CLASS) {
            self.give_up("more than 32767 equal operations are pending indefinitely");
        }
    }

    fn close(&mut self, id: CallId) {
        let Some(slot) = self.slots.remove(&id) else { return };
        let mut budget_left = self.budget.configurations;
        let rule = self.search.rule(slot);
        match self.search.on_response(&mut self.tables, slot, &mut budget_left) {
            Step::Linearized => {}
            Step::Violation => self.status = OnlineStatus::Broken(id),
            Step::Exhausted => self.give_up("the budget for one completion was exhausted"),
        }
        if let Rule::Apply(symbol) = rule {
            self.tables.symbols[symbol as usize] = None;
        }
        if self.tables.states.len() > self.limit {
            self.collect_garbage();
        }
    }

    fn give_up(&mut self, why: &str) {
        self.status = OnlineStatus::Lost(why.to_owned());
    }

    /// Frees the states that the search does not refer to, and renumbers the rest.
    fn collect_garbage(&mut self) {
        let mut states = Interner::default();
        let tables = &self.tables;
        let mut new = |old: u32| states.intern(tables.states.get(old - 1).clone()) + 1;
        self.search.renumber(&mut new);
        for rule in &mut self.classes {
            *rule = rule.renumbered(&mut new);
        }
        self.tables.states = states;
        self.limit = MIN_GC_THRESHOLD.max(self.tables.states.len() * 2);
    }
}
