//! Invariants written as closures.

use std::hash::{Hash, Hasher};
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::invariant::{EventRef, Evidence, ObservedEvent};
use crate::property_info::PropertyInfo;
use crate::protocol::{NodeId, Protocol};

/// The result of evaluating an invariant once.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[must_use = "return the result from the invariant"]
pub enum Checked {
    /// There was nothing to test, so this evaluation does not count as exercising the invariant.
    Skipped,
    /// The invariant was tested and holds.
    Holds,
    /// The invariant holds, and this metric is incremented. Use it for a permitted anomaly that no
    /// single node can observe, such as a stale read.
    Counted(&'static str),
    /// A violation, in one sentence. A [`NodeId`] formatted with `{:?}` is reported by name.
    Violated(String),
    /// A violation with the earlier events that led to it. [`Checked::citing`] creates it.
    #[non_exhaustive]
    ViolatedAfter {
        /// As in [`Checked::Violated`].
        message: String,
        /// The events that the causal chain shows.
        events: Vec<EventRef>,
    },
}

impl Checked {
    /// If this is a violation, cites the earlier events that led to it, which the causal chain then
    /// shows: `holds!(value == first, "...").citing([first_event])`.
    pub fn citing(self, events: impl IntoIterator<Item = EventRef>) -> Checked {
        let (message, mut all) = match self {
            Checked::Violated(message) => (message, Vec::new()),
            Checked::ViolatedAfter { message, events } => (message, events),
            other => return other,
        };
        all.extend(events);
        Checked::ViolatedAfter { message, events: all }
    }
}

/// Evaluates to [`Checked::Holds`] if the condition is true, and otherwise to [`Checked::Violated`]
/// with the formatted message: `holds!(leaders <= 1, "there are {leaders} leaders")`.
#[macro_export]
macro_rules! holds {
    ($condition:expr, $($message:tt)+) => {
        if $condition {
            $crate::authoring::Checked::Holds
        } else {
            $crate::authoring::Checked::Violated(::std::format!($($message)+))
        }
    };
}

/// An invariant's read-only view of all nodes.
pub struct ClusterState<'a, P: Protocol> {
    pub(crate) roles: &'a [P::Role],
    pub(crate) config: &'a P::Config,
    pub(crate) state: &'a dyn Fn(NodeId) -> Option<&'a P>,
}

impl<'a, P: Protocol> ClusterState<'a, P> {
    /// The in-memory state of every node that is running or paused.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &'a P)> {
        (0..).map(NodeId).take(self.roles.len()).filter_map(|id| Some((id, (self.state)(id)?)))
    }

    /// The role of every node, including those that are down, by [`NodeId::index`].
    pub fn roles(&self) -> &'a [P::Role] {
        self.roles
    }

    /// The cluster-wide settings.
    pub fn config(&self) -> &'a P::Config {
        self.config
    }
}

type OnEvent<P, S> =
    fn(&mut S, &ObservedEvent<'_, <P as Protocol>::Event>, &ClusterState<'_, P>) -> Checked;
type OnState<P, S> = fn(&mut S, &ClusterState<'_, P>) -> Checked;

/// The invariants that [`Protocol::CHECKS`] registers. Each has a unique name for `[[expect]]` and
/// a one-sentence description.
///
/// The closures cannot capture variables. Their first argument is the invariant's own state, which
/// starts as `S::default()` and survives crashes; use `()` if none is needed. Cloning and hashing
/// `Checks` includes that state. A panic in a closure is a violation.
pub struct Checks<P: Protocol>(Vec<Check<P>>);

struct Check<P: Protocol> {
    info: PropertyInfo,
    evidence: Evidence,
    reads_states: bool,
    is_violated: bool,
    counted: Option<&'static str>,
    closure: Box<dyn Evaluate<P>>,
}

impl<P: Protocol> Checks<P> {
    /// Adds an invariant that is evaluated for every event.
    pub fn events<S>(
        &mut self,
        name: &'static str,
        sentence: &'static str,
        check: OnEvent<P, S>,
    ) -> &mut Self
    where
        S: Clone + Default + Eq + Hash + Send + Sync + 'static,
    {
        self.add(name, sentence, "events", Box::new(Closure::Event(S::default(), check)))
    }

    /// Adds an invariant that is evaluated after every boot and step of any node.
    pub fn states<S>(
        &mut self,
        name: &'static str,
        sentence: &'static str,
        check: OnState<P, S>,
    ) -> &mut Self
    where
        S: Clone + Default + Eq + Hash + Send + Sync + 'static,
    {
        self.add(name, sentence, "states", Box::new(Closure::State(S::default(), check)))
    }

    /// Sets the source, such as a paper and section, of the invariant that was added last.
    pub fn cite(&mut self, citation: &'static str) {
        self.0.last_mut().expect("`cite` must follow an invariant").info.citation = citation;
    }

    fn add(
        &mut self,
        name: &'static str,
        sentence: &'static str,
        unit: &'static str,
        closure: Box<dyn Evaluate<P>>,
    ) -> &mut Self {
        let is_taken = ["linearizable", "progress", "panicked"].contains(&name)
            || P::INVARIANTS.iter().any(|other| other.name == name)
            || self.infos().any(|other| other.name == name);
        assert!(!is_taken, "{} already has a property named `{name}`", P::NAME);
        let info = PropertyInfo { name, sentence, citation: "" };
        let (evidence, reads_states) = (Evidence::new(0, unit), unit == "states");
        self.0.push(Check {
            info,
            evidence,
            reads_states,
            is_violated: false,
            counted: None,
            closure,
        });
        self
    }

    pub(crate) fn declared() -> Self {
        let mut checks = Checks(Vec::new());
        if let Some(register) = P::CHECKS {
            register(&mut checks);
        }
        checks
    }

    /// Whether any invariant is evaluated after every step.
    pub(crate) fn reads_states(&self) -> bool {
        self.0.iter().any(|check| check.reads_states)
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    pub(crate) fn infos(&self) -> impl Iterator<Item = PropertyInfo> {
        self.0.iter().map(|check| check.info)
    }

    pub(crate) fn evidence(&self) -> impl Iterator<Item = (&'static str, Evidence)> {
        self.0.iter().map(|check| (check.info.name, check.evidence.clone()))
    }

    /// Takes the metrics that the last evaluation incremented.
    pub(crate) fn take_counted(&mut self) -> impl Iterator<Item = &'static str> {
        self.0.iter_mut().filter_map(|check| check.counted.take())
    }

    /// Evaluates the event invariants or, without an event, the state invariants. Returns the newly
    /// violated ones with their messages and cited events.
    pub(crate) fn evaluate(
        &mut self,
        event: Option<&ObservedEvent<'_, P::Event>>,
        cluster: &ClusterState<'_, P>,
    ) -> Vec<(PropertyInfo, String, Vec<EventRef>)> {
        let mut violations = Vec::new();
        for check in self.0.iter_mut().filter(|check| !check.is_violated) {
            let result = catch_unwind(AssertUnwindSafe(|| check.closure.evaluate(event, cluster)));
            let checked = result.unwrap_or_else(|panic| {
                let text = panic.downcast_ref::<String>().map(String::as_str);
                let text = text.or(panic.downcast_ref().copied()).unwrap_or("no message");
                Checked::Violated(format!("the invariant panicked: {text}"))
            });
            check.evidence.count += u64::from(!matches!(checked, Checked::Skipped));
            if let Checked::Counted(metric) = checked {
                check.counted = Some(metric);
            }
            let (message, events) = match checked {
                Checked::Violated(message) => (message, Vec::new()),
                Checked::ViolatedAfter { message, events } => (message, events),
                _ => continue,
            };
            check.is_violated = true;
            violations.push((check.info, message, events));
        }
        violations
    }
}

impl<P: Protocol> Clone for Checks<P> {
    fn clone(&self) -> Self {
        let clone = |check: &Check<P>| Check {
            evidence: check.evidence.clone(),
            closure: check.closure.boxed_clone(),
            ..*check
        };
        Checks(self.0.iter().map(clone).collect())
    }
}

/// The hash omits how often each invariant was tested. Those counts would keep exhaustive search
/// from merging otherwise equal states.
impl<P: Protocol> Hash for Checks<P> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        for check in &self.0 {
            check.is_violated.hash(hasher);
            check.closure.hash_state(hasher);
        }
    }
}

enum Closure<P: Protocol, S> {
    Event(S, OnEvent<P, S>),
    State(S, OnState<P, S>),
}

/// A [`Closure`] with its state type erased.
trait Evaluate<P: Protocol>: Send + Sync {
    fn evaluate(
        &mut self,
        event: Option<&ObservedEvent<'_, P::Event>>,
        cluster: &ClusterState<'_, P>,
    ) -> Checked;
    fn boxed_clone(&self) -> Box<dyn Evaluate<P>>;
    fn hash_state(&self, hasher: &mut dyn Hasher);
}

impl<P: Protocol, S: Clone + Hash + Send + Sync + 'static> Evaluate<P> for Closure<P, S> {
    fn evaluate(
        &mut self,
        event: Option<&ObservedEvent<'_, P::Event>>,
        cluster: &ClusterState<'_, P>,
    ) -> Checked {
        match (self, event) {
            (Closure::Event(state, check), Some(event)) => check(state, event, cluster),
            (Closure::State(state, check), None) => check(state, cluster),
            _ => Checked::Skipped,
        }
    }

    fn boxed_clone(&self) -> Box<dyn Evaluate<P>> {
        Box::new(match self {
            Closure::Event(state, check) => Closure::Event(state.clone(), *check),
            Closure::State(state, check) => Closure::State(state.clone(), *check),
        })
    }

    fn hash_state(&self, mut hasher: &mut dyn Hasher) {
        let (Closure::Event(state, _) | Closure::State(state, _)) = self;
        state.hash(&mut hasher);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effects::Effects;
    use crate::protocol::{Boot, Input, NoConfig};

    #[derive(Clone, Debug)]
    struct Idle;
    crate::message!(Idle);

    impl Protocol for Idle {
        crate::declare!("idle", Message = Idle);
        fn boot(_: Boot<'_, Self>, _: &mut Effects<'_, Self>) -> Self {
            Idle
        }
        fn step(&mut self, _: Input<Self>, _: &mut Effects<'_, Self>) {}
    }

    struct Bytes(u64);

    impl Hasher for Bytes {
        fn finish(&self) -> u64 {
            self.0
        }
        fn write(&mut self, bytes: &[u8]) {
            self.0 = bytes.iter().fold(self.0, |all, byte| all << 8 | u64::from(*byte));
        }
    }

    #[test]
    fn clones_are_independent_and_hashes_cover_state_but_not_evidence() {
        let step = |checks: &mut Checks<Idle>| {
            checks.evaluate(
                None,
                &ClusterState { roles: &[], config: &NoConfig {}, state: &|_| None },
            );
            let mut hasher = Bytes(0);
            checks.hash(&mut hasher);
            hasher.finish()
        };
        let mut checks = Checks::declared();
        checks.states("toggle", "", |is_odd: &mut bool, _| {
            *is_odd = !*is_odd;
            Checked::Holds
        });
        let odd = step(&mut checks);
        let even = step(&mut checks.clone());
        assert_ne!(odd, even);
        assert_eq!([step(&mut checks), step(&mut checks)], [even, odd]);
    }

    #[test]
    #[should_panic(expected = "idle already has a property named `twice`")]
    fn names_are_unique() {
        let mut checks = Checks::<Idle>::declared();
        checks.states("twice", "", |(), _| Checked::Holds);
        checks.events("twice", "", |(), _, _| Checked::Holds);
    }
}
