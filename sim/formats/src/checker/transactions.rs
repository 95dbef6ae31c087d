//! Checks the isolation level of transactional histories, in Elle's list-append and rw-register
//! models.

use rehearsal_check::transactions::{
    self, IsolationReport, IsolationRequirement, Level, MicroOp, Transaction, Transactions,
};
use rehearsal_core::history::Call;
use rehearsal_core::service::Outcome;

use super::{Checker, Finding, into_history};
use crate::checker::catalog::Model;
use crate::{Completion, Operation, ReadError, Value};

impl Checker<'_> {
    /// Checks a list-append or rw-register history.
    pub(super) fn transactions(&mut self) -> Result<Finding, ReadError> {
        let history = self.transactions_history()?;
        let has_real_time = self.parsed.has_real_time;
        let level = self.options.level.unwrap_or(if has_real_time {
            Level::StrictSerializable
        } else {
            Level::StrongSessionSerializable
        });
        let demand = IsolationRequirement { level, has_real_time };
        let initial = self.options.initial.as_ref().filter(|value| !value.is_nil());
        let judgement = match (self.model, initial) {
            (Model::ListAppend, None) => transactions::list_append(&history, demand),
            (Model::ListAppend, Some(list)) => {
                transactions::list_append_from(&history, demand, &self.initial_list(list)?)
            }
            (_, None) => transactions::rw_register(&history, demand),
            (_, Some(value)) => {
                transactions::rw_register_from(&history, demand, self.symbols.number(value))
            }
        };
        let keys = history.calls.iter().flat_map(|call| call.operation.iter().map(MicroOp::key));
        let mut keys: Vec<u64> = keys.collect();
        keys.sort_unstable();
        keys.dedup();
        self.note_anomalies(&judgement, level);
        let mut finding = self.finding(judgement.verdict, &history, keys.len());
        finding.demand = level.name().to_owned();
        Ok(finding)
    }

    fn initial_list(&mut self, list: &Value) -> Result<Vec<u64>, ReadError> {
        let Some(items) = list.items() else {
            let what = format!("--initial must be a list for list-append, not `{}`", list.edn());
            return Err(self.source.error(0, what, "use a list, such as --initial '[1 2]'"));
        };
        self.notes.push(format!("every list starts as {}; cycles omit this prefix", list.edn()));
        Ok(items.iter().map(|item| self.symbols.number(item)).collect())
    }

    pub(super) fn transactions_history(&mut self) -> Result<Transactions, ReadError> {
        let parsed = self.parsed;
        let mut calls: Vec<Call<Transaction, Transaction>> = Vec::new();
        for operation in &parsed.operations {
            let invoked = self.transaction(operation, &operation.argument)?;
            let outcome = match &operation.ending {
                Completion::Ok(value) => Outcome::Ok(self.transaction(operation, value)?),
                Completion::Failed(_) => Outcome::Failed,
                Completion::Unknown => Outcome::Unknown,
            };
            let call = self.call(calls.len(), operation, invoked, outcome);
            calls.push(call);
        }
        Ok(into_history(calls))
    }

    /// Adds notes that name all anomalies found, grouped by whether `level` forbids them.
    fn note_anomalies(&mut self, judgement: &IsolationReport, level: Level) {
        let names = |forbidden: bool| {
            let these = judgement.findings.iter();
            let these = these.filter(|found| level.forbids(found.anomaly) == forbidden);
            let mut names: Vec<String> = these.map(|found| found.anomaly.name()).collect();
            names.dedup();
            names.join(", ")
        };
        let (forbidden, allowed) = (names(true), names(false));
        if !forbidden.is_empty() {
            self.notes.push(format!("anomalies that {} forbids: {forbidden}", level.name()));
        }
        if !allowed.is_empty() {
            self.notes.push(format!("anomalies that {} allows: {allowed}", level.name()));
        }
    }

    fn transaction(
        &mut self,
        operation: &Operation,
        value: &Value,
    ) -> Result<Transaction, ReadError> {
        let Some(steps) = value.items() else {
            let what = "a transaction must be a list of micro-operations";
            return Err(self.invalid_operation(operation, what));
        };
        steps.iter().map(|step| self.micro(operation, step)).collect()
    }

    /// Parses a micro-operation: `[:r 3 nil]`, `[:append 3 7]` or `[:w 3 7]`.
    fn micro(&mut self, operation: &Operation, step: &Value) -> Result<MicroOp, ReadError> {
        let invalid = |checker: &Self, what: &str| {
            let shown = super::super::source::shown(&step.edn());
            checker.invalid_operation(operation, format!("{what}: `{shown}`"))
        };
        let (name, key, value) = match step.items() {
            Some([name, key, value]) => (name, key, value),
            Some([name, key]) => (name, key, &Value::Nil),
            _ => return Err(invalid(self, "a micro-operation must be [function key value]")),
        };
        let lists = self.model == Model::ListAppend;
        let key = self.symbols.number(key);
        match name.name() {
            Some("r" | "read") if lists => {
                let values = match (value, value.items()) {
                    (Value::Nil, _) => None,
                    (_, Some(items)) => {
                        Some(items.iter().map(|item| self.symbols.number(item)).collect())
                    }
                    _ => return Err(invalid(self, "a list read must return a list or nil")),
                };
                Ok(MicroOp::ReadList { key, values })
            }
            Some("r" | "read") => {
                // The parsers of formats without real-time order represent a read of the initial
                // value as nil, so substitute the configured initial value.
                let is_initial = value.is_nil() && !self.parsed.has_real_time;
                let value = self.options.initial.as_ref().filter(|_| is_initial).unwrap_or(value);
                let value = (!value.is_nil()).then(|| self.symbols.number(value));
                Ok(MicroOp::Read { key, value })
            }
            Some("append") if lists && !value.is_nil() => {
                Ok(MicroOp::Append { key, value: self.symbols.number(value) })
            }
            Some("w" | "write") if !lists && !value.is_nil() => {
                Ok(MicroOp::Write { key, value: self.symbols.number(value) })
            }
            _ => Err(invalid(self, "this model has no such micro-operation")),
        }
    }
}
