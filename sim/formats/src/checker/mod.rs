//! Checks a parsed history. A [`Model`] defines what its operations mean, and a [`Consistency`] or
//! an isolation [`Level`] defines the guarantee that it must satisfy.

mod catalog;
mod eventual;
mod evidence;
mod infer;
#[doc(hidden)]
pub mod internal;
mod jepsen_checkers;
mod keys;
mod kv;
mod objects;
mod options;
mod symbol_table;
mod text;
mod transactions;

pub use catalog::{Consistency, Dialect, MODELS, Model, ModelInfo};

pub use rehearsal_check::transactions::Level;

// Former names, kept for compatibility.
#[doc(hidden)]
pub use {CheckOptions as Question, check as judge};

use rehearsal_check::{
    Bar, Budget, Engine, Explanation, Verdict, decide_object_with, linearizable_by,
    sequential_with_setup,
};
use rehearsal_core::history::{Call, CallId, History};
use rehearsal_core::service::{Outcome, Sequential};
use rehearsal_core::sort::CompactSort;
use rehearsal_core::sorted::SortedMap;
use rehearsal_core::time::SimTime;

use self::evidence::Report;
use self::options::Extras;
use self::symbol_table::SymbolTable;
use super::source::Source;
use super::{Completion, Operation, ParsedHistory, ReadError, Value};

/// The options of [`check`]. The default infers the model and checks linearizability.
#[derive(Clone, Debug)]
pub struct CheckOptions {
    /// The data model. If `None`, it is the model that the history declares, or is inferred from
    /// the operations.
    pub model: Option<Model>,
    /// The consistency model to check.
    pub consistency: Consistency,
    /// The transaction isolation level. The default is strict serializability, or strong session
    /// serializability if the history has no real-time order.
    pub level: Option<Level>,
    /// How to interpret a failed compare-and-set and a read of nil. The default comes from the
    /// history's manifest, or else from its format.
    pub dialect: Option<Dialect>,
    /// The initial value of every object or key.
    pub initial: Option<Value>,
    /// Whether values are `[key value]` pairs, as in `jepsen.independent`. `None` detects this.
    pub independent: Option<bool>,
    /// The expected sum of all balances in the bank model. The default is the sum in the first
    /// read.
    pub total: Option<i64>,
    /// Whether the bank model allows negative balances.
    pub may_be_negative: bool,
    /// The limit on the work of a search. A check that exceeds it is inconclusive.
    pub budget: Budget,
}

impl Default for CheckOptions {
    fn default() -> CheckOptions {
        CheckOptions {
            model: None,
            consistency: Consistency::Linearizable,
            level: None,
            dialect: None,
            initial: None,
            independent: None,
            total: None,
            may_be_negative: false,
            budget: Budget::default(),
        }
    }
}

/// The result of checking a history.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The verdict. Its explanation uses the file's names for values, keys and processes.
    pub verdict: Verdict,
    /// The model that the history was checked against.
    pub model: Model,
    /// The guarantee that was checked, such as `linearizable` or `snapshot-isolation`. It is empty
    /// if the model itself defines the guarantee.
    pub demand: String,
    /// The dialect that was used; `None` if the model has no dialects.
    pub dialect: Option<Dialect>,
    /// The number of operations that were checked.
    pub operations: u64,
    /// The number of checked operations with an unknown outcome.
    pub open: u64,
    /// The number of distinct processes.
    pub processes: u64,
    /// The number of independent objects or keys.
    pub objects: u64,
    /// Notes for the user, such as operations that were ignored and assumptions that were made.
    pub notes: Vec<String>,
    /// The algorithms that decided linearizability, such as `a monitor and a search`. It is empty
    /// for other checks and for very long histories.
    pub by: String,
    /// For each operation in the timeline of a failure (`Explanation::bars`), the labels of its
    /// invocation and completion, such as `line 7`.
    pub moments: Vec<(String, Option<String>)>,
    /// For each operation in the timeline of a failure, the name of its client.
    pub clients: Vec<String>,
}

/// Checks a history that was read from `text`. A check that examined nothing is inconclusive.
///
/// # Errors
///
/// An operation or option does not fit the model, or the model cannot be inferred.
pub fn check(
    text: &str,
    parsed: &ParsedHistory,
    options: &CheckOptions,
) -> Result<Finding, ReadError> {
    let Report { mut finding, warnings, .. } =
        check_with_extras(text, parsed, options, Extras::default())?;
    finding.notes.extend(warnings);
    Ok(finding)
}

/// Like [`check`], with the command line's additional settings and results.
fn check_with_extras(
    text: &str,
    parsed: &ParsedHistory,
    options: &CheckOptions,
    mut extras: Extras,
) -> Result<Report, ReadError> {
    let source = Source::new(text);
    let mut options = options.clone();
    options.initial.iter_mut().for_each(|initial| initial.normalize(parsed.format));
    let options = &options;
    let model_of =
        |parsed: &ParsedHistory| options.model.map_or_else(|| infer::model(&source, parsed), Ok);
    let has_pairs = options.independent.unwrap_or_else(|| keys::has_pairs(parsed))
        && model_of(parsed).map_or(true, Model::has_keys);
    let split = has_pairs.then(|| keys::split_pairs(&source, parsed)).transpose()?;
    let parsed = split.as_ref().unwrap_or(parsed);
    let mut model = model_of(parsed)?;
    let is_default = options.model.is_none()
        && !extras.has_consistency
        && options.consistency == Consistency::Linearizable;
    let mut hints = Vec::new();
    if is_default && model == Model::Counter {
        let by_folder = extras.store_counter.filter(|_| infer::declared(parsed).is_none());
        hints.extend(by_folder.map(|name| {
            format!("the folder name selects {name}; --model counter checks linearizability")
        }));
        let has_final = parsed.operations.iter().any(Operation::is_final);
        extras.eventual_counter = by_folder.or(has_final.then_some(catalog::PN_COUNTER.name));
        if extras.eventual_counter.is_some() {
            model = catalog::PN_COUNTER.model;
        }
    }
    if model.has_keys() {
        keys::require_all_or_none(&source, parsed)?;
    }
    let declared = parsed.manifest.as_ref().and_then(|manifest| manifest.dialect.as_deref());
    let by_format = Dialect::of(parsed.format);
    let dialect =
        options.dialect.or_else(|| declared.and_then(Dialect::named)).unwrap_or(by_format);
    let mut checker = Checker {
        source: &source,
        parsed,
        options,
        model,
        dialect,
        symbols: SymbolTable::new(parsed),
        notes: Vec::new(),
        extras,
        hints,
        examined: 0,
        ignored: 0,
        empty_reads: 0,
        is_write_only: false,
        setup_client: None,
        is_out_of_budget: false,
    };
    checker.symbols.has_options = matches!(model, Model::Register | Model::Mutex | Model::Lock);
    checker.validate_options()?;
    if parsed.skipped > 0 {
        let (count, s) = (parsed.skipped, if parsed.skipped == 1 { "" } else { "s" });
        let note = format!("skipped {count} line{s} or event{s} without a client operation");
        checker.notes.push(note);
    }
    if has_pairs && options.independent.is_none() {
        let note = "values are [key value] pairs; each key is a separate object";
        checker.notes.push(note.to_owned());
    }
    let mut finding = checker.run()?;
    if let Verdict::Fail(explanation) = &finding.verdict {
        let moment = |time| checker.symbols.format_time(time);
        let bars = explanation.bars.iter();
        finding.moments =
            bars.clone().map(|bar| (moment(bar.called_ns), bar.ended_ns.map(moment))).collect();
        finding.clients = bars.map(|bar| checker.symbols.client_name(bar.client)).collect();
    }
    Ok(checker.report(finding))
}

/// The state of one check.
struct Checker<'a> {
    source: &'a Source<'a>,
    parsed: &'a ParsedHistory,
    options: &'a CheckOptions,
    model: Model,
    dialect: Dialect,
    symbols: SymbolTable,
    notes: Vec<String>,
    hints: Vec<String>,
    extras: Extras,
    /// How much the model's checker examined, in the model's unit.
    examined: usize,
    ignored: u64,
    /// The number of set or counter reads that returned nil.
    empty_reads: usize,
    /// Whether the history has only writes, which are trivially consistent.
    is_write_only: bool,
    /// The synthetic client that writes the initial value.
    setup_client: Option<u32>,
    /// Whether the verdict is inconclusive because a search exhausted its budget.
    is_out_of_budget: bool,
}

/// An operation of a history, translated into the operation and outcome types of the model `M`.
struct ModelOperation<M: Sequential> {
    operation: M::Operation,
    outcome: Outcome<M::Reply>,
}

impl Checker<'_> {
    fn model_name(&self) -> &'static str {
        self.extras.eventual_counter.unwrap_or(self.model.info().name)
    }

    /// Creates the error for an operation that is invalid in the model. Its help lists the model's
    /// operations.
    fn invalid_operation(&self, operation: &Operation, what: impl Into<String>) -> ReadError {
        let help = self.model.info().vocabulary;
        self.source.error(operation.called.at, what, help)
    }

    /// Creates the error for an operation name that the model does not have.
    fn unknown_operation(&self, operation: &Operation) -> ReadError {
        let name = self.model_name();
        let what = format!("{name} has no operation `{}`", super::source::shown(&operation.f));
        self.invalid_operation(operation, what)
    }

    fn run(&mut self) -> Result<Finding, ReadError> {
        match self.model {
            Model::Register => self.register(),
            Model::Kv => self.kv(),
            Model::Queue => self.queue::<rehearsal_check::model::Queue>(),
            Model::Stack => self.queue::<rehearsal_check::model::Stack>(),
            Model::PriorityQueue => self.queue::<rehearsal_check::model::PriorityQueue>(),
            Model::Set => self.set(),
            Model::Counter => self.counter(),
            Model::Mutex | Model::Lock => self.lock(),
            Model::ListAppend | Model::RwRegister => self.transactions(),
            _ => self.run_jepsen_checker(),
        }
    }

    /// Builds a checker's call from a translated operation and outcome. The client and the times
    /// come from `from`.
    fn call<O, R>(
        &mut self,
        id: usize,
        from: &Operation,
        operation: O,
        outcome: Outcome<R>,
    ) -> Call<O, R> {
        let outcome_known = !matches!(outcome, Outcome::Unknown);
        Call {
            id: CallId(id as u64),
            client: self.symbols.client(&from.process),
            operation,
            called: self.symbols.time(from.called),
            ended: from.ended.filter(|_| outcome_known).map(|moment| self.symbols.time(moment)),
            outcome,
        }
    }

    /// Checks a history against the sequential specification `M`. `object` returns the object of
    /// each operation.
    fn check_objects<M: Sequential>(
        &mut self,
        history: &History<M::Operation, M::Reply>,
        object: impl Fn(&M::Operation) -> u64 + Copy,
    ) -> Finding {
        self.count_completed(history, |operation| !M::is_always_legal(operation));
        let budget = self.options.budget;
        // Linearizability needs a real-time order. Without one, check sequential consistency.
        let consistency = if self.parsed.has_real_time {
            self.options.consistency
        } else {
            Consistency::Sequential
        };
        if consistency != self.options.consistency {
            let note = "the history has no real-time order, so sequential consistency is checked";
            self.notes.push(note.to_owned());
        }
        let verdict = match consistency {
            Consistency::Sequential => {
                sequential_with_setup::<M>(history, object, self.setup_client, budget)
            }
            _ => linearizable_by::<M>(history, object, budget),
        };
        // These searches are inconclusive only if they exhaust the budget.
        self.is_out_of_budget = matches!(verdict, Verdict::Inconclusive(_));
        let verdict = match verdict {
            Verdict::Fail(mut explanation) => {
                add_context::<M>(&mut explanation, history, object);
                Verdict::Fail(explanation)
            }
            other => other,
        };
        let mut objects: Vec<u64> =
            history.calls.iter().map(|call| object(&call.operation)).collect();
        objects.sort_unstable();
        objects.dedup();
        let by = match consistency {
            _ if matches!(verdict, Verdict::Inconclusive(_)) => String::new(),
            Consistency::Linearizable => deciding_engines::<M>(history, object, budget),
            _ => String::new(),
        };
        Finding {
            demand: consistency.name().to_owned(),
            by,
            ..self.finding(verdict, history, objects.len())
        }
    }

    /// Builds a finding from a verdict, and restores the file's names in its explanation.
    fn finding<O, R>(&self, verdict: Verdict, history: &History<O, R>, objects: usize) -> Finding {
        let mut processes: Vec<u32> = history.calls.iter().map(|call| call.client).collect();
        processes.sort_unstable();
        processes.dedup();
        let open = history.calls.iter().filter(|call| call.ended.is_none()).count();
        Finding {
            verdict: self.symbols.verdict(verdict),
            model: self.model,
            demand: self.options.consistency.name().to_owned(),
            dialect: self.model.info().has_dialects.then_some(self.dialect),
            operations: history.calls.len() as u64,
            open: open as u64,
            processes: processes.len() as u64,
            objects: objects as u64,
            notes: Vec::new(),
            by: String::new(),
            moments: Vec::new(),
            clients: Vec::new(),
        }
    }

    /// Builds a synthetic call that writes an object's initial value before all other calls.
    fn setup_call<O, R>(&mut self, operation: O, reply: R) -> Call<O, R> {
        let client = self.symbols.client(&super::Process::Name("initially".to_owned()));
        self.setup_client = Some(client);
        let (called, ended) = (SimTime(0), Some(SimTime(1)));
        Call { id: CallId(0), client, operation, called, ended, outcome: Outcome::Ok(reply) }
    }
}

/// The maximum number of operations that [`add_context`] adds to an explanation.
const MAX_CONTEXT: usize = 8;

/// If an explanation's timeline has only the offending operation, adds the latest operations on the
/// same object that started before it ended. Without them, a reader cannot see why its result is
/// wrong.
fn add_context<M: Sequential>(
    explanation: &mut Explanation,
    history: &History<M::Operation, M::Reply>,
    object: impl Fn(&M::Operation) -> u64,
) {
    let [alone] = &explanation.bars[..] else { return };
    let is_alone = |call: &&Call<M::Operation, M::Reply>| {
        call.client == alone.client && call.called.0 == alone.called_ns
    };
    let Some(blamed) = history.calls.iter().find(is_alone) else { return };
    let until = blamed.ended.unwrap_or(blamed.called);
    let mut around: Vec<_> = history.calls.iter().collect();
    around.retain(|call| {
        let is_same_object = object(&call.operation) == object(&blamed.operation);
        is_same_object
            && call.called <= until
            && call.outcome != Outcome::Failed
            && call.id != blamed.id
    });
    let bar = |call: &&Call<M::Operation, M::Reply>| Bar {
        client: call.client,
        text: match &call.outcome {
            Outcome::Ok(reply) => format!("{:?} -> {reply:?}", call.operation),
            _ => format!("{:?} -> unknown", call.operation),
        },
        called_ns: call.called.0,
        ended_ns: call.ended.map(|ended| ended.0),
        ..Bar::default()
    };
    let mut bars: Vec<Bar> = around.iter().rev().take(MAX_CONTEXT).map(bar).collect();
    bars.push(Bar { is_blamed: true, ..alone.clone() });
    bars.compact_sort_by_key(|bar| SimTime(bar.called_ns));
    explanation.bars = bars;
}

/// The maximum history length for which [`deciding_engines`] reports a result, since it repeats
/// part of the check.
const MAX_CALLS_FOR_ENGINES: usize = 20_000;

/// Names the linearizability algorithms that decide the objects of a history, for [`Finding::by`].
fn deciding_engines<M: Sequential>(
    history: &History<M::Operation, M::Reply>,
    object: impl Fn(&M::Operation) -> u64,
    budget: Budget,
) -> String {
    if history.calls.len() > MAX_CALLS_FOR_ENGINES {
        return String::new();
    }
    let keys: Vec<u64> = history.calls.iter().map(|call| object(&call.operation)).collect();
    let mut found: Vec<&str> = Vec::new();
    for indices in indices_by_key(&keys) {
        let calls: Vec<_> = indices.iter().map(|at| &history.calls[*at]).collect();
        let decided = |engine| decide_object_with::<M>(engine, &calls, budget).is_some();
        let engine = match () {
            () if decided(Engine::Monitor) => "a monitor",
            () if decided(Engine::Zones) => "zones",
            () => "a search",
        };
        if !found.contains(&engine) {
            found.push(engine);
        }
    }
    found.sort_unstable();
    found.join(" and ")
}

/// Groups the indices of equal keys, in key order. Grouping indices instead of calls avoids
/// compiling the map once per model.
fn indices_by_key(keys: &[u64]) -> Vec<Vec<usize>> {
    let mut groups: SortedMap<u64, Vec<usize>> = SortedMap::new();
    for (at, key) in keys.iter().enumerate() {
        groups.entry(*key).or_default().push(at);
    }
    groups.into_values().collect()
}

/// Builds a history: sorts the calls by invocation time, and renumbers them in that order.
fn into_history<O, R>(mut calls: Vec<Call<O, R>>) -> History<O, R> {
    // `compact_sort_by_key` sorts (time, index) pairs, so all models share one compiled copy of the
    // sort.
    calls.compact_sort_by_key(|call| call.called);
    for (number, call) in calls.iter_mut().enumerate() {
        call.id = CallId(number as u64);
    }
    History { calls }
}

/// Whether an operation's error indicates a timeout.
fn is_timeout(error: &Value) -> bool {
    let text = error.edn();
    ["timed-out", "timeout", "timed out"].iter().any(|word| text.contains(word))
}

/// Whether an operation's error is `mismatch`: a compare-and-set found a different value.
fn is_mismatch(error: &Value) -> bool {
    error.name() == Some("mismatch")
}

/// Converts a completion into a checker's outcome, with `ok` translating the result. A failure
/// means only that the operation had no effect.
fn outcome<R>(ending: &Completion, ok: impl FnOnce(&Value) -> R) -> Outcome<R> {
    match ending {
        Completion::Ok(value) => Outcome::Ok(ok(value)),
        Completion::Failed(_) => Outcome::Failed,
        Completion::Unknown => Outcome::Unknown,
    }
}
