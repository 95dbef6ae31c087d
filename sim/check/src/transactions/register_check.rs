//! Combines cycle detection, axioms and search into a verdict on a register history.

use super::axioms::{self, AxiomInput};
use super::graph::{Graph, WR, WW};
use super::indexed_history::IndexedHistory;
use super::register::{self, Attribution, Registers};
use super::saturate::{self, Answer};
use super::{
    Anomaly, Axiom, Finding, IsolationReport, IsolationRequirement, Level, RequiredEdges,
    Transactions, add_order_edges, axioms_of, cycle, explain, greedy_order, search,
};
use crate::Verdict;

pub(super) fn check(
    history: &Transactions,
    requirement: IsolationRequirement,
    initial: Option<u64>,
) -> IsolationReport {
    let attribution = match requirement.level {
        Level::ReadUncommitted => Attribution::Never,
        _ => Attribution::Certain,
    };
    match IndexedHistory::of_registers(history, requirement.has_real_time, initial) {
        Ok(index) => Analysis::new(index, attribution, requirement).verdict(),
        Err(why) => IsolationReport::inconclusive(why),
    }
}

struct Analysis<'a> {
    registers: Registers<'a>,
    graph: Graph,
    requirement: IsolationRequirement,
}

impl<'a> Analysis<'a> {
    fn new(
        index: IndexedHistory<'a>,
        attribution: Attribution,
        requirement: IsolationRequirement,
    ) -> Analysis<'a> {
        let mut registers = Registers::new(index, attribution);
        let graph = register::graph(&mut registers, add_order_edges);
        Analysis { registers, graph, requirement }
    }

    fn context(&self) -> explain::ExplanationContext<'_> {
        let Registers { index, previous, .. } = &self.registers;
        explain::ExplanationContext { index, previous, is_unread: &|_| false }
    }

    fn verdict(&self) -> IsolationReport {
        let (context, level) = (self.context(), self.requirement.level);
        let fails = |findings: &[Finding]| findings.iter().any(|f| level.forbids(f.anomaly));
        let mut findings = self.registers.findings.clone();
        findings
            .extend(cycle::search(&self.graph).iter().map(|found| explain::cycle(&context, found)));
        // Look for a valid execution first. It implies that the axioms hold, and with many sessions
        // it is cheaper to find than the vector clocks that checking them needs.
        let answer = if fails(&findings) { Answer::Unknown } else { self.execution() };
        if matches!(answer, Answer::Holds) {
            return IsolationReport::new(findings, None, true, self.requirement);
        }
        let (found, limit) = check_axioms(&context, &self.registers, self.requirement);
        findings.extend(found);
        let undecided = match answer {
            _ if fails(&findings) || level == Level::ReadUncommitted => None,
            _ if level <= Level::Causal => limit.or_else(|| self.ambiguity()),
            Answer::Breaks(found) => {
                findings.push(self.as_cycle().unwrap_or(found));
                None
            }
            _ => Some(format!(
                "no anomaly was found in {} transactions, but the search for a valid order reached \
                 its fixed step limit; use fewer concurrent clients, unique values or a \
                 list-append workload",
                context.index.len()
            )),
        };
        let is_proof = undecided.is_none() && level > Level::ReadUncommitted;
        IsolationReport::new(findings, undecided, is_proof, self.requirement)
    }

    /// Searches for an execution that proves the requested level. For levels up to causal
    /// consistency, it searches at a stronger level, and only if the axioms would be ambiguous or
    /// expensive.
    fn execution(&self) -> Answer {
        let Registers { index, findings, is_ambiguous, .. } = &self.registers;
        let level = self.requirement.level;
        if level <= Level::Causal {
            let is_wide = level == Level::Causal
                && index.has_real_time
                && axioms::sessions(index, RequiredEdges::Process, true).len()
                    > axioms::SESSIONS_PER_BATCH;
            let is_needed = level > Level::ReadUncommitted && (*is_ambiguous || is_wide);
            return if is_needed && findings.is_empty() {
                search::check(index, Level::StrongSessionSnapshotIsolation)
            } else {
                Answer::Unknown
            };
        }
        // The backtracking search needs timestamps for a good initial order. Without them, try the
        // greedy method first.
        if !index.has_real_time && self.has_greedy_order() {
            return Answer::Holds;
        }
        match search::check(index, level) {
            Answer::Unknown if index.has_real_time && self.has_greedy_order() => Answer::Holds,
            Answer::Unknown => self.as_cycle().map_or(Answer::Unknown, Answer::Breaks),
            answer => answer,
        }
    }

    fn saturate(&self, level: Level) -> Answer {
        saturate::check(
            &self.context(),
            &self.graph,
            level.serial_order_edges(),
            &self.registers.reads,
        )
    }

    /// Whether an order can be built from the dependency graph without backtracking.
    fn has_greedy_order(&self) -> bool {
        let Registers { index, reads, is_ambiguous, .. } = &self.registers;
        let level = self.requirement.level;
        let holds = |level| matches!(self.saturate(level), Answer::Holds);
        !is_ambiguous
            && (holds(Level::StrictSerializable)
                || level.enforced_order() < RequiredEdges::RealTime && holds(level)
                || level == Level::SnapshotIsolation
                    && greedy_order::finds_execution(
                        index,
                        &self.graph.of_kinds(WR | WW),
                        reads,
                        true,
                    ))
    }

    /// Tries to explain a serializability violation as a cycle of inferred dependencies, which is
    /// the clearest proof that no serial order exists.
    fn as_cycle(&self) -> Option<Finding> {
        let level = self.requirement.level;
        let applies = level.forbids(Anomaly::NotSerializable)
            && self.registers.index.len() <= saturate::MAX_TRANSACTIONS;
        match applies.then(|| self.saturate(level))? {
            Answer::Breaks(found) => Some(found),
            _ => None,
        }
    }

    /// The reason why repeated values leave a weak level undecided. Returns `None` if no read is
    /// ambiguous, or if attributing each to its latest write satisfies the level.
    fn ambiguity(&self) -> Option<String> {
        let guess =
            || Analysis::new(self.registers.index.clone(), Attribution::Latest, self.requirement);
        (self.registers.is_ambiguous && guess().verdict().verdict != Verdict::Pass).then(|| {
            "some values are written to a key more than once, and the result depends on which \
             write each read observed; use unique values for each key"
                .to_owned()
        })
    }
}

/// Above this many transactions, causal consistency is not checked without session order, because
/// each transaction would need its own vector clock entry.
const MAX_WITHOUT_SESSIONS: usize = 4_000;

/// Checks the axioms that the level implies. Returns a violation of the weakest failing one, and
/// the reason if a size limit was reached.
fn check_axioms(
    context: &explain::ExplanationContext,
    registers: &Registers,
    requirement: IsolationRequirement,
) -> (Option<Finding>, Option<String>) {
    let Some((mut strongest, needs)) = axioms_of(requirement) else { return (None, None) };
    if needs == RequiredEdges::Data && registers.index.len() > MAX_WITHOUT_SESSIONS {
        strongest = Axiom::ReadAtomic;
    }
    let input = |needs: RequiredEdges| AxiomInput {
        sessions: axioms::sessions(&registers.index, needs, requirement.has_real_time),
        reads: registers.reads.clone(),
        known: Vec::new(),
        uses_real_time: needs == RequiredEdges::RealTime,
    };
    let with_sessions = input(needs);
    let violates = match axioms::check(context, &with_sessions, strongest, needs) {
        Ok(None) => return (None, None),
        Ok(Some(found)) => found,
        // The weaker axioms have no size limit, and may still find a violation.
        Err(why) => {
            let milder = axioms::check(context, &with_sessions, Axiom::ReadAtomic, needs);
            return (milder.ok().flatten(), Some(why));
        }
    };
    let kinds: Vec<(RequiredEdges, AxiomInput)> =
        [RequiredEdges::Data, RequiredEdges::Process, RequiredEdges::RealTime]
            .into_iter()
            .filter(|kind| *kind <= needs)
            .map(|kind| (kind, input(kind)))
            .collect();
    for axiom in [Axiom::ReadCommitted, Axiom::ReadAtomic, Axiom::Causal] {
        for (kind, input) in kinds.iter().map(|(kind, input)| (*kind, input)) {
            let is_long =
                kind == RequiredEdges::Data && registers.index.len() > MAX_WITHOUT_SESSIONS;
            if is_long && axiom == Axiom::Causal || axiom > strongest {
                continue;
            }
            if let Ok(Some(found)) = axioms::check(context, input, axiom, kind) {
                return (Some(found), None);
            }
        }
    }
    (Some(violates), None)
}
