//! Translates and checks histories of registers, queues, stacks, sets, counters and locks.

use rehearsal_check::model::{
    Counter, CounterOp, CounterReply, Keyed, Lock, LockOp, LockReply, MultiObject, QueueOp,
    QueueReply, Register, RegisterOp, RegisterReply, Set, SetOp, SetReply,
};
use rehearsal_check::{ContainerOp, Guarantee, RegisterAccess, Verdict, WithPeek, sessions};
use rehearsal_core::history::Call;
use rehearsal_core::service::{Outcome, Sequential};
use rehearsal_core::sorted::SortedMap;

use super::{Checker, Finding, ModelOperation, into_history, is_mismatch, is_timeout, outcome};
use crate::{Completion, Operation, ReadError, Value};

use super::catalog::{Consistency, Dialect, Model};

/// The calls of a history, translated into the model `M` and tagged with their keys.
pub(super) struct KeyedCalls<M: Sequential> {
    pub(super) calls: Vec<Call<Keyed<M::Operation>, M::Reply>>,
    /// Whether the file has keys. Otherwise all calls use the key 0.
    pub(super) has_keys: bool,
}

impl Checker<'_> {
    pub(super) fn register(&mut self) -> Result<Finding, ReadError> {
        let initial = self.options.initial.clone().filter(|value| !value.is_nil());
        let first = initial.map(|value| {
            let number = self.symbols.number(&value);
            (RegisterOp::Write(number), RegisterReply::Done)
        });
        if self.options.consistency == Consistency::Session {
            return self.register_sessions(first.as_ref());
        }
        self.check_keyed::<Register>(first.as_ref(), Checker::translate_register)
    }

    /// Checks a register history for the four session guarantees.
    fn register_sessions(
        &mut self,
        first: Option<&(RegisterOp, RegisterReply)>,
    ) -> Result<Finding, ReadError> {
        let collected = self.collect::<Register>(first, Checker::translate_register)?;
        let has_keys = collected.has_keys;
        let history = into_history(collected.calls);
        self.count_completed(&history, |keyed| keyed.operation == RegisterOp::Read);
        let mismatch = Outcome::Ok(RegisterReply::Mismatch);
        let mismatches = history.calls.iter().filter(|call| call.outcome == mismatch).count();
        self.ignore(mismatches, "cas mismatches, which session guarantees do not cover");
        let is_initial =
            |value: u64| first.is_some_and(|first| first.0 == RegisterOp::Write(value));
        let found = sessions(&history, |keyed: &Keyed<RegisterOp>, reply| {
            let touch = match (keyed.operation, reply) {
                (RegisterOp::Write(value), _) => RegisterAccess::Write(value),
                (RegisterOp::Read, Some(RegisterReply::Value(value))) => {
                    // Like an empty register, the initial value precedes every write.
                    RegisterAccess::Read(value.filter(|value| !is_initial(*value)))
                }
                (RegisterOp::Cas { to, .. }, Some(RegisterReply::Done)) => {
                    RegisterAccess::Write(to)
                }
                _ => RegisterAccess::Nothing,
            };
            (keyed.key, touch)
        });
        let broken = Guarantee::ALL.into_iter().filter(|guarantee| !found.keeps(*guarantee));
        let broken: Vec<&str> = broken.map(Guarantee::name).collect();
        if !broken.is_empty() {
            self.notes.push(format!("violated guarantees: {}", broken.join(", ")));
        }
        if !has_keys {
            self.symbols.has_one_object = true;
        }
        let mut keys: Vec<u64> = history.calls.iter().map(|call| call.operation.key).collect();
        keys.sort_unstable();
        keys.dedup();
        Ok(self.finding(found.verdict, &history, keys.len()))
    }

    fn translate_register(
        &mut self,
        operation: &Operation,
        argument: &Value,
        ending: &Completion,
    ) -> Result<Option<ModelOperation<Register>>, ReadError> {
        let is_observation = self.dialect != Dialect::Jepsen;
        Ok(Some(match operation.f.as_str() {
            "read" | "r" | "get" => {
                let result = match ending {
                    Completion::Ok(value) if is_observation || !value.is_nil() => value,
                    // A read without a result constrains nothing, and neither does a read of nil in
                    // Jepsen's dialect.
                    _ => return Ok(None),
                };
                let value = self.optional(result);
                ModelOperation {
                    operation: RegisterOp::Read,
                    outcome: Outcome::Ok(RegisterReply::Value(value)),
                }
            }
            "write" | "w" | "put" | "set" => {
                if argument.is_nil() {
                    return Err(self.invalid_operation(operation, "this write has no value"));
                }
                let number = self.symbols.number(argument);
                let outcome = outcome(ending, |_| RegisterReply::Done);
                ModelOperation { operation: RegisterOp::Write(number), outcome }
            }
            "cas" | "compare-and-set" => {
                let Some([from, to]) = argument.items() else {
                    let what = "a cas needs the expected and the new value: [0 4]";
                    return Err(self.invalid_operation(operation, what));
                };
                let (from, to) = (self.optional(from), self.symbols.number(to));
                let outcome = if self.cas_mismatch(ending) {
                    Outcome::Ok(RegisterReply::Mismatch)
                } else {
                    outcome(ending, |_| RegisterReply::Done)
                };
                ModelOperation { operation: RegisterOp::Cas { from, to }, outcome }
            }
            _ => return Err(self.unknown_operation(operation)),
        }))
    }

    /// Whether the completion of a compare-and-set shows that it found a different value.
    pub(super) fn cas_mismatch(&self, ending: &Completion) -> bool {
        match ending {
            Completion::Ok(value) => *value == Value::Bool(false),
            Completion::Failed(error) => {
                let is_observation = self.dialect == Dialect::Porcupine && !is_timeout(error);
                is_observation || is_mismatch(error)
            }
            Completion::Unknown => false,
        }
    }

    fn optional(&mut self, value: &Value) -> Option<u64> {
        (!value.is_nil()).then(|| self.symbols.number(value))
    }

    /// Translates every operation with `translate`, and tags it with its key. If `first` is given,
    /// that operation is applied to each key before all others, to set the initial value.
    pub(super) fn collect<M: Sequential>(
        &mut self,
        first: Option<&(M::Operation, M::Reply)>,
        translate: impl Fn(
            &mut Self,
            &Operation,
            &Value,
            &Completion,
        ) -> Result<Option<ModelOperation<M>>, ReadError>,
    ) -> Result<KeyedCalls<M>, ReadError> {
        let parsed = self.parsed;
        let mut calls: Vec<Call<Keyed<M::Operation>, M::Reply>> = Vec::new();
        let mut keys: SortedMap<Option<&Value>, u64> = SortedMap::new();
        for operation in &parsed.operations {
            let Operation { key, argument, ending, .. } = operation;
            let Some(translated) = translate(self, operation, argument, ending)? else { continue };
            let number = key.as_ref().map_or(0, |key| self.symbols.number(key));
            keys.insert(key.as_ref(), number);
            let keyed = Keyed { key: number, operation: translated.operation };
            calls.push(self.call(calls.len(), operation, keyed, translated.outcome));
        }
        for key in keys.values() {
            if let Some((operation, reply)) = first {
                let keyed = Keyed { key: *key, operation: operation.clone() };
                let call = self.setup_call(keyed, reply.clone());
                calls.push(call);
            }
        }
        Ok(KeyedCalls { calls, has_keys: keys.keys().any(Option::is_some) })
    }

    /// Checks a history in which each key is an independent object of the model `M`.
    fn check_keyed<M: Sequential>(
        &mut self,
        first: Option<&(M::Operation, M::Reply)>,
        translate: impl Fn(
            &mut Self,
            &Operation,
            &Value,
            &Completion,
        ) -> Result<Option<ModelOperation<M>>, ReadError>,
    ) -> Result<Finding, ReadError> {
        let collected = self.collect::<M>(first, translate)?;
        if !collected.has_keys {
            // A single object is checked as key 0, so that the checkers are compiled only once per
            // model.
            self.symbols.has_one_object = true;
        }
        let history = into_history(collected.calls);
        Ok(self.check_objects::<MultiObject<M>>(&history, |operation| operation.key))
    }

    pub(super) fn queue<M>(&mut self) -> Result<Finding, ReadError>
    where
        M: Sequential<Operation = QueueOp, Reply = QueueReply>,
    {
        let first = match self.options.initial.clone() {
            None | Some(Value::Nil) => None,
            Some(value) => Some((
                ContainerOp::Update(QueueOp::Put(self.symbols.number(&value))),
                QueueReply::Done,
            )),
        };
        self.check_keyed::<WithPeek<M>>(first.as_ref(), |checker, source, argument, ending| {
            let translated = checker.translate_queue::<M>(source, argument, ending)?;
            Ok(translated.map(|ModelOperation { operation, outcome }| {
                if is_peek(&source.f) {
                    ModelOperation { operation: ContainerOp::Peek, outcome }
                } else {
                    ModelOperation { operation: ContainerOp::Update(operation), outcome }
                }
            }))
        })
    }

    pub(super) fn translate_queue<M>(
        &mut self,
        operation: &Operation,
        argument: &Value,
        ending: &Completion,
    ) -> Result<Option<ModelOperation<M>>, ReadError>
    where
        M: Sequential<Operation = QueueOp, Reply = QueueReply>,
    {
        let puts = ["enqueue", "enq", "put", "push", "add", "offer", "insert", "send"];
        let takes = [
            "dequeue",
            "deq",
            "take",
            "pop",
            "poll",
            "get",
            "rem",
            "remove",
            "removemax",
            "receive",
        ];
        let f = operation.f.as_str();
        if puts.contains(&f) {
            if argument.is_nil() {
                return Err(self.invalid_operation(operation, "this operation has no value"));
            }
            if self.model == Model::PriorityQueue && argument.number().is_none() {
                let what = "a priority must be a non-negative integer";
                return Err(self.invalid_operation(operation, what));
            }
            let operation = QueueOp::Put(self.symbols.number(argument));
            return Ok(Some(ModelOperation {
                operation,
                outcome: outcome(ending, |_| QueueReply::Done),
            }));
        }
        if !(takes.contains(&f) || is_peek(f) && self.model.is_container()) {
            return Err(self.unknown_operation(operation));
        }
        let outcome = match ending {
            Completion::Ok(value) if is_empty(value) => Outcome::Ok(QueueReply::Took(None)),
            Completion::Ok(value) => {
                Outcome::Ok(QueueReply::Took(Some(self.symbols.number(value))))
            }
            Completion::Failed(_) => Outcome::Failed,
            Completion::Unknown => Outcome::Unknown,
        };
        Ok(Some(ModelOperation { operation: QueueOp::Take, outcome }))
    }

    /// The elements of a value. As in Clojure, nil is an empty collection.
    pub(super) fn collection<'v>(
        &self,
        operation: &Operation,
        value: &'v Value,
    ) -> Result<&'v [Value], ReadError> {
        value.items().or(value.is_nil().then_some(&[])).ok_or_else(|| {
            self.invalid_operation(
                operation,
                format!("this {} did not return a collection", operation.f),
            )
        })
    }

    pub(super) fn set(&mut self) -> Result<Finding, ReadError> {
        self.check_keyed::<Set>(None, Checker::translate_set)
    }

    pub(super) fn translate_set(
        &mut self,
        operation: &Operation,
        argument: &Value,
        ending: &Completion,
    ) -> Result<Option<ModelOperation<Set>>, ReadError> {
        let result = |ending: &Completion| match ending {
            Completion::Ok(Value::Bool(was)) => Some(*was),
            _ => None,
        };
        let f = operation.f.as_str();
        if matches!(f, "read" | "r" | "get" | "elements")
            && (argument.is_nil()
                || matches!(ending, Completion::Ok(Value::List(_) | Value::Set(_))))
        {
            let Completion::Ok(value) = ending else { return Ok(None) };
            self.empty_reads += usize::from(value.is_nil());
            let items = self.collection(operation, value)?;
            let mut elements = self.symbols.numbers(items);
            elements.dedup();
            let outcome = Outcome::Ok(SetReply::Elements(elements));
            return Ok(Some(ModelOperation { operation: SetOp::Read, outcome }));
        }
        if argument.is_nil() {
            return Err(self.invalid_operation(operation, "this operation has no element"));
        }
        let element = self.symbols.number(argument);
        let known = result(ending);
        let invoked = match f {
            "add" | "insert" | "put" | "write" if known.is_some() => SetOp::Add(element),
            "add" | "insert" | "put" | "write" | "broadcast" => SetOp::Put(element),
            "remove" | "delete" | "rem" | "del" => match (ending, known) {
                (Completion::Ok(_), None) => SetOp::Drop(element),
                _ => SetOp::Remove(element),
            },
            "contains" | "member" | "has" | "read" => SetOp::Contains(element),
            _ => return Err(self.unknown_operation(operation)),
        };
        let outcome = match (invoked, ending, known) {
            (SetOp::Put(_) | SetOp::Drop(_), Completion::Ok(_), _) => Outcome::Ok(SetReply::Done),
            (_, Completion::Ok(_), Some(was)) => Outcome::Ok(SetReply::Was(was)),
            (_, Completion::Ok(_), None) => {
                let what = format!("the result of `{f}` is missing");
                let at = operation.ended.unwrap_or(operation.called).at;
                return Err(self.source.error(at, what, "write :value true or :value false here"));
            }
            (_, Completion::Unknown, _) => Outcome::Unknown,
            (_, Completion::Failed(_), _) => Outcome::Failed,
        };
        Ok(Some(ModelOperation { operation: invoked, outcome }))
    }

    pub(super) fn counter(&mut self) -> Result<Finding, ReadError> {
        let finding =
            self.check_keyed::<Counter>(self.initial_count().as_ref(), Checker::translate_counter)?;
        if self.options.model.is_none() && matches!(finding.verdict, Verdict::Fail(_)) {
            let hint = "for an eventually consistent counter, use --model g-counter or pn-counter";
            self.hints.push(hint.to_owned());
        }
        Ok(finding)
    }

    pub(super) fn initial_count(&self) -> Option<(CounterOp, CounterReply)> {
        match self.options.initial {
            Some(Value::Int(number)) => Some((CounterOp::Add(number), CounterReply::Done)),
            _ => None,
        }
    }

    pub(super) fn translate_counter(
        &mut self,
        operation: &Operation,
        argument: &Value,
        ending: &Completion,
    ) -> Result<Option<ModelOperation<Counter>>, ReadError> {
        let amount = match argument {
            Value::Int(number) => Some(*number),
            Value::Nil => Some(1),
            _ => None,
        };
        let invalid =
            |checker: &Self| checker.invalid_operation(operation, "the amount must be an integer");
        let got = |value: &Value| match value {
            Value::Int(number) => Some(*number),
            Value::List(items) => items.last().and_then(|last| match last {
                Value::Int(number) => Some(*number),
                _ => None,
            }),
            _ => None,
        };
        Ok(Some(match operation.f.as_str() {
            "read" | "r" | "get" => {
                let Completion::Ok(value) = ending else { return Ok(None) };
                self.empty_reads += usize::from(value.is_nil());
                let value = if value.is_nil() { &Value::Int(0) } else { value };
                let what = "this read did not return a 64-bit integer";
                let number = got(value).ok_or_else(|| self.invalid_operation(operation, what))?;
                let outcome = Outcome::Ok(CounterReply::Value(number));
                ModelOperation { operation: CounterOp::Read, outcome }
            }
            "add" | "inc" | "increment" | "incr" => {
                let operation = CounterOp::Add(amount.ok_or_else(|| invalid(self))?);
                ModelOperation { operation, outcome: outcome(ending, |_| CounterReply::Done) }
            }
            "dec" | "decrement" | "subtract" | "sub" => {
                let amount = amount.and_then(i64::checked_neg).ok_or_else(|| invalid(self))?;
                let outcome = outcome(ending, |_| CounterReply::Done);
                ModelOperation { operation: CounterOp::Add(amount), outcome }
            }
            "add-and-get" | "increment-and-get" | "inc-and-get" => {
                let amount = amount.ok_or_else(|| invalid(self))?;
                let Some(reply) = (match ending {
                    Completion::Ok(value) => {
                        got(value).map(|total| Outcome::Ok(CounterReply::Value(total)))
                    }
                    Completion::Failed(_) => Some(Outcome::Failed),
                    Completion::Unknown => Some(Outcome::Unknown),
                }) else {
                    return Err(
                        self.invalid_operation(operation, "this add-and-get returned no integer")
                    );
                };
                ModelOperation { operation: CounterOp::AddAndGet(amount), outcome: reply }
            }
            _ => return Err(self.unknown_operation(operation)),
        }))
    }

    pub(super) fn lock(&mut self) -> Result<Finding, ReadError> {
        self.symbols.has_one_holder = self.model == Model::Mutex;
        self.check_keyed::<Lock>(None, Checker::translate_lock)
    }

    fn translate_lock(
        &mut self,
        operation: &Operation,
        argument: &Value,
        ending: &Completion,
    ) -> Result<Option<ModelOperation<Lock>>, ReadError> {
        // Any process may release a mutex, so all processes count as the holder 0.
        let holder = match (self.model, argument) {
            (Model::Mutex, _) => 0,
            (_, Value::Nil | Value::Bool(_)) => u64::from(self.symbols.client(&operation.process)),
            (_, holder) => self.symbols.number(holder),
        };
        let invoked = match operation.f.as_str() {
            "acquire" | "lock" | "try-acquire" | "trylock" => LockOp::Acquire(holder),
            "release" | "unlock" => LockOp::Release(holder),
            _ => return Err(self.unknown_operation(operation)),
        };
        let outcome = match ending {
            Completion::Ok(Value::Bool(false)) => Outcome::Ok(LockReply::Refused),
            Completion::Failed(error)
                if self.dialect == Dialect::Porcupine && !is_timeout(error) =>
            {
                Outcome::Ok(LockReply::Refused)
            }
            _ => outcome(ending, |_| LockReply::Granted),
        };
        Ok(Some(ModelOperation { operation: invoked, outcome }))
    }
}

/// Whether the result of a dequeue or pop means that the container was empty.
fn is_empty(value: &Value) -> bool {
    value.is_nil() || value.name().is_some_and(|name| name == "empty" || name == "exhausted")
}

fn is_peek(function: &str) -> bool {
    matches!(function, "peek" | "front" | "top")
}
