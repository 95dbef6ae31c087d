//! Encodes one object's history with integer state IDs, for the zone algorithm and the frontier
//! search.

use std::hash::{Hash, Hasher};

use rehearsal_core::service::Outcome;

use super::table::{Class, INITIAL, StateTable};
use super::versions::Versions;
use crate::linearizable::erased::{Call, Model, State, Value};
use rehearsal_core::hash::{Interner, Map};

/// The ID shared by all states that no reply in the history depends on.
pub(super) const UNOBSERVED: u32 = 0;

/// The maximum number of calls to `Sequential::origins` for one object.
const MAX_ORIGIN_QUERIES: usize = 1_000_000;

/// The state transitions that an operation allows, given its reply. Fields are state IDs, except in
/// `Apply`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    /// No state produces the recorded reply.
    Impossible,
    /// Valid only in this state, which it does not change.
    Read(u32),
    /// Valid in every state but this one, and changes nothing, like a failed compare-and-set.
    ReadNot(u32),
    /// Valid in every state, and always produces this state.
    BlindWrite(u32),
    /// Valid only in the first state, which it changes to the second, like a successful
    /// compare-and-set.
    Swap(u32, u32),
    /// A pending compare-and-set: changes the first state to the second and leaves any other
    /// unchanged.
    PendingSwap(u32, u32),
    /// Any other operation, as an index of a [`Symbol`]. The model computes its transitions on
    /// demand.
    Apply(u32),
}

impl Rule {
    /// Returns this rule with its state IDs mapped through `new`.
    pub(super) fn renumbered(self, new: &mut dyn FnMut(u32) -> u32) -> Rule {
        match self {
            Rule::Read(state) => Rule::Read(new(state)),
            Rule::ReadNot(state) => Rule::ReadNot(new(state)),
            Rule::BlindWrite(state) => Rule::BlindWrite(new(state)),
            Rule::Swap(from, to) => Rule::Swap(new(from), new(to)),
            Rule::PendingSwap(from, to) => Rule::PendingSwap(new(from), new(to)),
            Rule::Impossible | Rule::Apply(_) => self,
        }
    }
}

/// An encoded operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    pub(super) rule: Rule,
    /// The index of the original call.
    pub(super) source: u32,
    /// The invocation time, in nanoseconds.
    pub(super) called: u64,
    /// The response time in nanoseconds, or [`NEVER`] for a pending operation.
    pub(super) ended: u64,
}

/// The response time of a pending operation, which need not be linearized at all.
pub(super) const NEVER: u64 = u64::MAX;
/// Timestamps are clamped to this value, so that adding one cannot reach [`NEVER`].
const MAX_TIME: u64 = NEVER - 2;

impl Op {
    pub(super) fn is_pending(&self) -> bool {
        self.ended == NEVER
    }
}

/// A distinct pair of operation and reply whose transitions the model computes on demand.
pub(super) struct Symbol<'h> {
    operation: &'h dyn Value,
    reply: Option<&'h dyn Value>,
    pub(super) is_read: bool,
    /// Whether the reply is valid in every state.
    pub(super) is_legal: bool,
}

/// Which states get an ID of their own.
enum StateSpace {
    /// Every distinct state has its own ID.
    All,
    /// Only states that some reply depends on have their own ID.
    Observed,
    /// States are sequences, and only prefixes of observed sequences have their own ID.
    Versions(Versions),
}

/// Identifies a symbol: an operation and its reply.
#[derive(PartialEq, Eq)]
struct SymbolKey<'h>(&'h dyn Value, Option<&'h dyn Value>);

impl Hash for SymbolKey<'_> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.1.map_or(0, Value::fingerprint));
        hasher.write_u64(self.0.fingerprint());
    }
}

/// The history of one object, with states and operations replaced by integer IDs.
pub(super) struct EncodedHistory<'h> {
    pub(super) ops: Vec<Op>,
    model: Model,
    states: Box<dyn StateTable>,
    /// For each state ID, whether some reply depends on that state.
    pub(super) observed: Vec<bool>,
    pub(super) symbols: Vec<Symbol<'h>>,
    symbol_ids: Interner<SymbolKey<'h>>,
    /// Caches transitions by state and symbol: the next state plus one, or zero if the reply does
    /// not match.
    memo: Map<(u32, u32), u32>,
    pub(super) initial: u32,
    /// Whether the model's hints give the valid states for every reply in the history.
    has_full_hints: bool,
    state_space: StateSpace,
    /// Whether the search may postpone transitions into unobserved states.
    can_defer: bool,
}

impl<'h> EncodedHistory<'h> {
    /// Encodes `calls`, omitting failed calls and no-ops that are valid in every state.
    pub(super) fn new(model: Model, calls: &'h [Call<'h>]) -> EncodedHistory<'h> {
        let mut encoded = EncodedHistory {
            ops: Vec::with_capacity(calls.len()),
            model,
            states: model.table(calls.len() / 2),
            observed: vec![false; 2],
            symbols: Vec::new(),
            symbol_ids: Interner::default(),
            memo: Map::default(),
            initial: INITIAL,
            has_full_hints: true,
            state_space: StateSpace::All,
            can_defer: false,
        };
        for (source, call) in (0..).zip(calls) {
            encoded.add(source, call);
        }
        encoded
    }

    fn add(&mut self, source: u32, call: &Call<'h>) {
        let reply = match call.outcome {
            Outcome::Ok(reply) => Some(reply),
            Outcome::Failed => return,
            Outcome::Unknown => None,
        };
        let rule = match self.states.classify(call.operation, reply) {
            Class::Irrelevant => return,
            Class::Rule(rule) => rule,
            Class::AlwaysLegal => self.symbol(call.operation, reply, true),
            Class::Opaque => {
                self.has_full_hints = false;
                self.symbol(call.operation, reply, false)
            }
        };
        if let Rule::Read(from)
        | Rule::ReadNot(from)
        | Rule::Swap(from, _)
        | Rule::PendingSwap(from, _) = rule
        {
            *self.track(from) = true;
        }
        if let Rule::BlindWrite(to) | Rule::Swap(_, to) | Rule::PendingSwap(_, to) = rule {
            self.track(to);
        }
        let called = call.called.0.min(MAX_TIME);
        let ended = match reply {
            Some(_) => call.ended.map_or(MAX_TIME, |ended| ended.0.clamp(called, MAX_TIME)),
            None => NEVER,
        };
        self.ops.push(Op { rule, source, called, ended });
    }

    fn symbol(
        &mut self,
        operation: &'h dyn Value,
        reply: Option<&'h dyn Value>,
        is_legal: bool,
    ) -> Rule {
        let number = self.symbol_ids.intern(SymbolKey(operation, reply));
        if number as usize == self.symbols.len() {
            let is_read = self.model.is_read(operation);
            self.symbols.push(Symbol { operation, reply, is_read, is_legal });
        }
        Rule::Apply(number)
    }

    /// Returns the state's entry in `observed`, adding it if the state is new. Must be called for
    /// each state in the order in which the state table assigns IDs.
    fn track(&mut self, state: u32) -> &mut bool {
        if state as usize == self.observed.len() {
            self.observed.push(false);
        }
        &mut self.observed[state as usize]
    }

    /// An upper bound on the state IDs in use.
    pub(super) fn states(&self) -> usize {
        match &self.state_space {
            StateSpace::Versions(versions) => versions.len(),
            _ => self.observed.len(),
        }
    }

    /// The state with this ID. Valid only before `merge_unobserved` renumbers the states.
    pub(super) fn state(&self, number: u32) -> State {
        self.states.get(number)
    }

    /// The state with this ID as a sequence, or an empty slice if the model's states are not
    /// sequences.
    pub(super) fn sequence(&self, state: u32) -> &[u64] {
        self.states.sequence(state).unwrap_or_default()
    }

    /// Whether the states that no reply depends on have been merged into one.
    pub(super) fn is_merged(&self) -> bool {
        !matches!(self.state_space, StateSpace::All)
    }

    /// Whether the search may postpone transitions into unobserved states.
    ///
    /// This is unsound if the history has both always-legal updates, such as appends, and failed
    /// compare-and-sets. An unobserved append may have to precede another one to avoid the state
    /// that the compare-and-set rules out.
    pub(super) fn can_defer(&self) -> bool {
        self.can_defer
    }

    /// Merges all states that no reply depends on into one, if the model's hints allow it.
    pub(super) fn merge_unobserved(&mut self) {
        self.merge_states();
        let has_failed_cas = self.ops.iter().any(|op| matches!(op.rule, Rule::ReadNot(_)));
        self.can_defer = self.is_merged() && (self.symbols.is_empty() || !has_failed_cas);
    }

    fn merge_states(&mut self) {
        if !self.has_full_hints || self.is_merged() {
            return;
        }
        let updates: Vec<u32> = (0..)
            .zip(&self.symbols)
            .filter(|(_, symbol)| symbol.is_legal && !symbol.is_read)
            .map(|(number, _)| number)
            .collect();
        let appends =
            |&symbol: &u32| self.model.appends(self.symbols[symbol as usize].operation).is_some();
        let is_sequence = self.states.sequence(INITIAL).is_some();
        let is_all = !updates.is_empty() && updates.len() == self.symbols.len();
        if is_sequence && is_all && updates.iter().all(appends) {
            self.merge_versions();
        } else if self.observe_origins(&updates).is_some() {
            let observed = std::mem::take(&mut self.observed);
            if !observed[1..].iter().all(|is_observed| *is_observed) {
                self.renumber(|state| if observed[state as usize] { state } else { UNOBSERVED });
            }
            self.observed = observed;
            self.state_space = StateSpace::Observed;
        }
    }

    /// Marks as observed every state from which the updates in `updates` can reach an observed
    /// state. Returns `None` if the model lacks the hint or the query limit is reached.
    fn observe_origins(&mut self, updates: &[u32]) -> Option<()> {
        let mut queries = 0;
        let mut list: Vec<u32> =
            (1..).zip(&self.observed[1..]).filter(|(_, is)| **is).map(|(state, _)| state).collect();
        for index in 0.. {
            if updates.is_empty() || index == list.len() {
                break;
            }
            queries += updates.len();
            if queries > MAX_ORIGIN_QUERIES {
                return None;
            }
            for &symbol in updates {
                let operation = self.symbols[symbol as usize].operation;
                for origin in self.states.origins(operation, list[index])? {
                    if !std::mem::replace(self.track(origin), true) {
                        list.push(origin);
                    }
                }
            }
        }
        Some(())
    }

    fn merge_versions(&mut self) {
        let sequence = |state: u32| self.sequence(state);
        let seen = (1..).zip(&self.observed[1..]).filter(|(_, is)| **is);
        let mut versions = Versions::new(seen.map(|(state, _)| sequence(state)));
        let names: Vec<u32> = std::iter::once(UNOBSERVED)
            .chain((1..).take(self.observed.len() - 1).map(|state| versions.find(sequence(state))))
            .collect();
        for symbol in &self.symbols {
            versions.add(self.model.appends(symbol.operation).unwrap_or_default());
        }
        self.renumber(|state| names[state as usize]);
        self.state_space = StateSpace::Versions(versions);
    }

    fn renumber(&mut self, mut new: impl FnMut(u32) -> u32) {
        for op in &mut self.ops {
            op.rule = op.rule.renumbered(&mut new);
        }
        self.initial = new(self.initial);
    }

    /// The state after applying operation `symbol` in `state`, or `None` if its reply would not
    /// match.
    pub(super) fn transition(&mut self, state: u32, symbol: u32) -> Option<u32> {
        let what = &self.symbols[symbol as usize];
        if state == UNOBSERVED {
            return what.is_legal.then_some(UNOBSERVED);
        }
        if let StateSpace::Versions(versions) = &mut self.state_space {
            return Some(versions.append(state, symbol));
        }
        if let Some(known) = self.memo.get(&(state, symbol)).copied() {
            return known.checked_sub(1);
        }
        let to = self.apply(state, symbol);
        self.memo.insert((state, symbol), to.map_or(0, |to| to + 1));
        to
    }

    fn apply(&mut self, state: u32, symbol: u32) -> Option<u32> {
        let what = &self.symbols[symbol as usize];
        let grow = !self.is_merged();
        let next = self.states.step(state, what.operation, what.reply, grow)?;
        Some(if *self.track(next) || grow { next } else { UNOBSERVED })
    }
}
