//! Compares the network with a naive reference model, and checks its statistics.

use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use super::*;
use crate::distribution::Distribution;
use crate::plan::{
    self, Burst, Clock, Disk, ErasedConfig, LinkRule, Network as Plan, PlannedNode, Processor,
};
use crate::protocol::{NoConfig, RoleInfo};
use crate::random::Seed;

const KINDS: usize = 3;

#[derive(Clone, Debug)]
enum Move {
    Send {
        from: u32,
        to: u32,
        kind: usize,
    },
    /// Advances time by this many nanoseconds.
    Wait(u64),
    Cut(Vec<Option<u32>>),
    CutOneWay(Vec<bool>, Vec<bool>),
    /// Begins a fault with the given senders, receivers and message kinds.
    Degrade(NodeSet, NodeSet, Option<Vec<bool>>, Degradation),
    /// Ends the fault with this index.
    Heal(prop::sample::Index),
}

type NodeSet = Option<Vec<bool>>;

/// The change that a fault makes.
#[derive(Clone, Debug)]
enum Degradation {
    Lose(Probability),
    Delay(Distribution),
    Copy(Probability),
    Corrupt(Probability),
    Burst(Burst),
}

fn burst() -> impl Strategy<Value = Burst> {
    (probability(), probability(), probability()).prop_map(|(begins, ends, loss)| Burst {
        begins,
        ends,
        loss,
    })
}

fn degradation() -> impl Strategy<Value = Degradation> {
    prop_oneof![
        probability().prop_map(Degradation::Lose),
        distribution().prop_map(Degradation::Delay),
        probability().prop_map(Degradation::Copy),
        probability().prop_map(Degradation::Corrupt),
        burst().prop_map(Degradation::Burst),
    ]
}

fn probability() -> impl Strategy<Value = Probability> {
    prop_oneof![3 => Just(0.0), 3 => 0.0..0.6, 1 => Just(1.0)]
        .prop_map(|share| Probability::from_f64(share).expect("a probability"))
}

fn distribution() -> impl Strategy<Value = Distribution> {
    let span = || (0u64..50_000_000).prop_map(Span);
    prop_oneof![
        span().prop_map(Distribution::Constant),
        (span(), span()).prop_map(|(a, b)| Distribution::Uniform { from: a.min(b), to: a.max(b) }),
        (1u64..9_000_000).prop_map(|mean| Distribution::Exponential { mean: Span(mean) }),
        (1u64..9_000_000, 0.5..3.0).prop_map(|(shortest, exponent)| Distribution::Pareto {
            shortest: Span(shortest),
            exponent
        }),
        proptest::collection::vec(span(), 1..4).prop_map(Distribution::Samples),
    ]
}

fn order() -> impl Strategy<Value = Order> {
    prop_oneof![Just(Order::Fifo), Just(Order::Reordering)]
}

fn rule(nodes: u32) -> impl Strategy<Value = LinkRule> {
    let ids = || vec((0..nodes).prop_map(NodeId), 0..4);
    let changes =
        (option::of(distribution()), option::of(probability()), option::of(probability()));
    let more = (option::of(order()), option::of(probability()), option::of(burst()));
    (ids(), ids(), vec(0..KINDS, 0..3), changes, more).prop_map(
        |(from, to, messages, (latency, loss, duplicate), (order, corrupt, burst))| LinkRule {
            from,
            to,
            messages,
            latency,
            loss,
            duplicate,
            order,
            corrupt,
            burst,
            ..LinkRule::default()
        },
    )
}

/// Half of the generated networks have only latency and loss.
fn network(nodes: u32) -> impl Strategy<Value = Plan> {
    let plain = (distribution(), probability()).prop_map(|(latency, loss)| Plan {
        latency,
        loss,
        ..Plan::default()
    });
    let base =
        (distribution(), probability(), probability(), order(), probability(), option::of(burst()));
    let any = (base, vec(rule(nodes), 0..4)).prop_map(
        |((latency, loss, duplicate, order, corrupt, burst), links)| Plan {
            latency,
            loss,
            duplicate,
            order,
            corrupt,
            burst,
            links,
            ..Plan::default()
        },
    );
    prop_oneof![plain, any]
}

/// Uses at most four distinct nodes, so that links repeat.
fn moves(nodes: u32) -> impl Strategy<Value = Vec<Move>> {
    let node = move || (0..nodes.min(4)).prop_map(move |n| n * (nodes / nodes.min(4)));
    let all = nodes as usize;
    let flags = move || option::weighted(0.3, vec(any::<bool>(), all));
    let send =
        (node(), node(), 0..KINDS).prop_map(|(from, to, kind)| Move::Send { from, to, kind });
    let one = prop_oneof![
        40 => send,
        4 => (0u64..20_000_000).prop_map(Move::Wait),
        1 => vec(option::of(0u32..2), all).prop_map(Move::Cut),
        1 => (vec(any::<bool>(), all), vec(any::<bool>(), all))
            .prop_map(|(from, to)| Move::CutOneWay(from, to)),
        4 => (flags(), flags(), option::weighted(0.3, vec(any::<bool>(), KINDS)), degradation())
            .prop_map(|(from, to, kinds, degradation)| Move::Degrade(from, to, kinds, degradation)),
        4 => any::<prop::sample::Index>().prop_map(Move::Heal),
    ];
    vec(one, 0..300)
}

fn plan(nodes: u32, network: Plan) -> plan::Plan {
    // Use two roles, so that the nodes' random keys differ from their IDs.
    let node = |n: u32| PlannedNode::new(format!("n{n}"), usize::from(n % 3 == 1));
    plan::Plan {
        scenario: String::new(),
        title: String::new(),
        seed: 1,
        duration: Span::secs(1),
        nodes: (0..nodes).map(node).collect(),
        network,
        processor: Processor::default(),
        clock: Clock::default(),
        disk: Disk::new(Distribution::Constant(Span::ZERO)),
        workload: None,
        faults: Vec::new(),
        heal: None,
        ends_on: None,
        expectations: Vec::new(),
        config: ErasedConfig(Arc::new(NoConfig {})),
        bugs: Vec::new(),
        supervisor: crate::plan::Supervisor::default(),
        limits: crate::plan::Limits::default(),
        laws: crate::simulation::PlanCache::default(),
    }
}

/// A message's sender, receiver and kind, and 1 if it is a duplicate.
type At = ((u32, u32, usize), u8);

/// A reference model of the network, without lookup tables, rule classes or precomputed random
/// numbers.
struct Model {
    keyed: Keyed,
    rng_keys: Vec<u32>,
    plan: Plan,
    sent: BTreeMap<(u32, u32, usize), u32>,
    latest: BTreeMap<(u32, u32), SimTime>,
    /// Whether a link is in a loss burst, by fault (`None` for the link's own bursts) and link.
    within: BTreeMap<(Option<usize>, u32, u32), bool>,
    faults: Vec<Option<Move>>,
}

impl Model {
    fn random_pair(&self, purpose: KeyedPurpose, message: (u32, u32, usize), copy: u8) -> [u64; 2] {
        let (from, to, kind) = message;
        let [a, b] = [from, to].map(|node| self.rng_keys[node as usize]);
        let kind = u16::try_from(kind).unwrap();
        self.keyed.pair(purpose, a, b, kind, self.sent[&message], copy)
    }

    /// Returns a setting from the last rule that sets it and matches the message, or else `base`.
    fn setting<T: Clone>(
        &self,
        (from, to, kind): (u32, u32, usize),
        base: &T,
        of: impl Fn(&LinkRule) -> Option<T>,
    ) -> T {
        let about = |rule: &&LinkRule| {
            let is_kind = rule.messages.is_empty() || rule.messages.contains(&kind);
            rule.from.contains(&NodeId(from)) && rule.to.contains(&NodeId(to)) && is_kind
        };
        self.plan.links.iter().filter(about).filter_map(of).next_back().unwrap_or(base.clone())
    }

    /// The indices and changes of the active faults that match a message, oldest first.
    fn degradations(&self, (from, to, kind): (u32, u32, usize)) -> Vec<(usize, Degradation)> {
        let is = |flags: &NodeSet, index: usize| flags.as_ref().is_none_or(|flags| flags[index]);
        let about = |(number, fault): (usize, &Option<Move>)| match fault {
            Some(Move::Degrade(a, b, kinds, degradation))
                if is(a, from as usize) && is(b, to as usize) && is(kinds, kind) =>
            {
                Some((number, degradation.clone()))
            }
            _ => None,
        };
        self.faults.iter().enumerate().filter_map(about).collect()
    }

    /// Advances a Gilbert-Elliott chain by one message, and returns whether the message is lost.
    fn bursts(&mut self, own: bool, number: Option<usize>, burst: Burst, at: At) -> bool {
        let (message, copy) = at;
        let purpose = if own { KeyedPurpose::Burst } else { KeyedPurpose::FaultBurst };
        let [changes, loses] = self.random_pair(purpose, message, copy);
        let within = self.within.entry((number, message.0, message.1)).or_insert(false);
        let degradations = if *within { burst.ends } else { burst.begins };
        *within ^= degradations.hits(changes);
        *within && burst.loss.hits(loses)
    }

    fn is_cut(&self, from: u32, to: u32) -> bool {
        let (from, to) = (from as usize, to as usize);
        self.faults.iter().flatten().any(|fault| match fault {
            Move::Cut(group) => matches!((group[from], group[to]), (Some(a), Some(b)) if a != b),
            Move::CutOneWay(senders, receivers) => senders[from] && receivers[to],
            _ => false,
        })
    }

    fn decide(&mut self, now: SimTime, message: (u32, u32, usize), copy: u8) -> DeliveryDecision {
        let (from, to, _) = message;
        if self.is_cut(from, to) {
            return DeliveryDecision::Cut;
        }
        let degradations = self.degradations(message);
        let [delay, loss] = self.random_pair(KeyedPurpose::Delay, message, copy);
        let by_fault = self.random_pair(KeyedPurpose::Loss, message, copy)[0];
        // Bursts are a property of the link, so per-kind rules do not change them.
        let about_all = |rule: &LinkRule| rule.burst.filter(|_| rule.messages.is_empty());
        let own = self.setting(message, &self.plan.burst, |rule| about_all(rule).map(Some));
        let own = own.is_some_and(|burst| self.bursts(true, None, burst, (message, copy)));
        let latest =
            degradations.iter().rev().find_map(|(number, degradation)| match degradation {
                Degradation::Burst(burst) => Some((*number, *burst)),
                _ => None,
            });
        let in_burst = latest.is_some_and(|(number, burst)| {
            self.bursts(false, Some(number), burst, (message, copy))
        });
        let lost_by_fault = degradations.iter().any(
            |(_, degradation)| matches!(degradation, Degradation::Lose(c) if c.hits(by_fault)),
        );
        let lost = self.setting(message, &self.plan.loss, |rule| rule.loss).hits(loss);
        if lost || lost_by_fault || own || in_burst {
            return DeliveryDecision::Lost;
        }
        let slow = degradations.iter().rev().find_map(|(_, degradation)| match degradation {
            Degradation::Delay(distribution) => Some(distribution.clone()),
            _ => None,
        });
        let usual = || self.setting(message, &self.plan.latency, |rule| rule.latency.clone());
        let latency = slow.unwrap_or_else(usual).compile().draw(delay);
        let mut arrival = now.after(Span(latency));
        if self.setting(message, &self.plan.order, |rule| rule.order) == Order::Fifo {
            let latest = self.latest.entry((from, to)).or_default();
            arrival = arrival.max(*latest);
            *latest = arrival;
        }
        let [own, fault] = self.random_pair(KeyedPurpose::Corrupt, message, copy);
        let corrupts = |(_, degradation): &(usize, Degradation)| matches!(degradation, Degradation::Corrupt(c) if c.hits(fault));
        if self.setting(message, &self.plan.corrupt, |rule| rule.corrupt).hits(own)
            || degradations.iter().any(corrupts)
        {
            return DeliveryDecision::Corrupt(arrival);
        }
        DeliveryDecision::Arrives(arrival)
    }

    /// Returns the decisions for a message and for its duplicate, if it has one.
    fn send(&mut self, now: SimTime, from: u32, to: u32, kind: usize) -> Vec<DeliveryDecision> {
        let message = (from, to, kind);
        *self.sent.entry(message).or_insert(0) += 1;
        let copies = self.setting(message, &self.plan.duplicate, |rule| rule.duplicate);
        let [own, fault] = self.random_pair(KeyedPurpose::Duplicate, message, 0);
        let degradations = self.degradations(message);
        let copied = degradations
            .iter()
            .any(|(_, degradation)| matches!(degradation, Degradation::Copy(c) if c.hits(fault)));
        let is_copied = !self.is_cut(from, to) && (copies.hits(own) || copied);
        (0..=u8::from(is_copied)).map(|copy| self.decide(now, message, copy)).collect()
    }
}

/// Sends a message with the same calls as the engine.
fn send(
    network: &mut Network,
    now: SimTime,
    from: u32,
    to: u32,
    kind: usize,
) -> Vec<DeliveryDecision> {
    let (from, to) = (NodeId(from), NodeId(to));
    let (msg_id, samples) = network.assign_id(from, to, kind);
    let is_copied = !network.is_cut(from, to) && network.duplicates(msg_id);
    let mut decisions = vec![network.decide(now, msg_id, samples)];
    if is_copied {
        let samples = network.samples(msg_id.copied());
        decisions.push(network.decide(now, msg_id.copied(), samples));
    }
    decisions
}

fn begin(network: &mut Network, fault: usize, what: &Move) {
    match what {
        Move::Cut(groups) => network.cut(fault, CutShape::Groups(groups.clone())),
        Move::CutOneWay(from, to) => {
            network.cut(fault, CutShape::OneWay { from: from.clone(), to: to.clone() });
        }
        Move::Degrade(from, to, kinds, degradation) => {
            let ends = match (from, to) {
                (None, None) => Vec::new(),
                ends => vec![(ends.0.clone(), ends.1.clone())],
            };
            let change = match degradation {
                Degradation::Lose(probability) => Change::Loss(*probability),
                Degradation::Delay(distribution) => {
                    Change::Latency(Arc::new(distribution.compile()))
                }
                Degradation::Copy(probability) => Change::Duplicate(*probability),
                Degradation::Corrupt(probability) => Change::Corrupt(*probability),
                Degradation::Burst(burst) => Change::Burst(*burst),
            };
            network.change(fault, Scope { ends, kinds: kinds.clone(), ..Scope::default() }, change);
        }
        Move::Send { .. } | Move::Wait(_) | Move::Heal(_) => unreachable!("the move is a fault"),
    }
}

fn case() -> impl Strategy<Value = (u32, Plan, Vec<Move>)> {
    // With 700 nodes, only the first active ones fit in the dense counter table.
    let nodes = prop_oneof![4 => 2u32..7, 1 => Just(700)];
    nodes.prop_flat_map(|nodes| (Just(nodes), network(nodes), moves(nodes)))
}

proptest! {
    #[test]
    #[ignore = "full tier"]
    fn decisions_match_the_reference_model(
        seed: u64, (nodes, network, moves) in case(), crowd in 0u32..90,
    ) {
        let plan = plan(nodes, network);
        let compiled = CompiledPlan::new(&plan, |_| RoleInfo::new("node", "nodes", 1), None);
        let keyed = Keyed::new(Seed(seed));
        let mut network = Network::new(keyed, &compiled, KINDS);
        let mut model = Model {
            keyed,
            rng_keys: plan.stream_keys(),
            plan: plan.network.clone(),
            sent: BTreeMap::new(),
            latest: BTreeMap::new(),
            within: BTreeMap::new(),
            faults: Vec::new(),
        };
        let mut now = SimTime::ZERO;
        // In a large cluster, let other nodes take up entries of the dense counter table first.
        for node in (0..crowd).filter(|_| nodes == 700) {
            let (from, to) = (node + 1, 699 - node);
            prop_assert_eq!(send(&mut network, now, from, to, 1), model.send(now, from, to, 1));
        }
        for step in moves {
            match step {
                Move::Send { from, to, kind } => prop_assert_eq!(
                    send(&mut network, now, from, to, kind),
                    model.send(now, from, to, kind)
                ),
                Move::Wait(span) => now = now.after(Span(span)),
                Move::Heal(index) if !model.faults.is_empty() => {
                    let fault = index.index(model.faults.len());
                    network.heal(fault);
                    model.faults[fault] = None;
                }
                Move::Heal(_) => {}
                fault => {
                    begin(&mut network, model.faults.len(), &fault);
                    model.faults.push(Some(fault));
                }
            }
        }
    }
}

/// The decisions for 200,000 messages on one link.
fn stream_of(network: Plan) -> Vec<DeliveryDecision> {
    let plan = plan(2, network);
    let compiled = CompiledPlan::new(&plan, |_| RoleInfo::new("node", "nodes", 1), None);
    let mut network = Network::new(Keyed::new(Seed(7)), &compiled, KINDS);
    (0..200_000).flat_map(|_| send(&mut network, SimTime::ZERO, 0, 1, 0)).collect()
}

/// In the Gilbert-Elliott model, a share `begins / (begins + ends)` of messages falls in a burst,
/// and the mean burst length is `1 / ends`. Tolerances are four standard errors.
#[test]
fn bursts_follow_the_gilbert_elliott_model() {
    let probability = |p| Probability::from_f64(p).expect("a probability");
    let burst =
        |loss| Burst { begins: probability(0.01), ends: probability(0.2), loss: probability(loss) };
    let lost = |loss| {
        let decisions = stream_of(Plan { burst: Some(burst(loss)), ..Plan::default() });
        decisions
            .into_iter()
            .map(|decision| decision == DeliveryDecision::Lost)
            .collect::<Vec<bool>>()
    };
    let decisions = lost(1.0);
    let runs = decisions.chunk_by(|a, b| a == b).filter(|run| run[0]).count() as f64;
    let share =
        |decisions: &[bool]| decisions.iter().filter(|lost| **lost).count() as f64 / 200_000.0;
    // A gap averages 100 messages and a burst 5, with standard deviation sqrt(20). That gives
    // 200,000 / 105 bursts.
    assert!((runs - 1_904.8).abs() < 4.0 * 40.0, "{runs} bursts");
    let mean = share(&decisions) * 200_000.0 / runs;
    assert!((mean - 5.0).abs() < 4.0 * 4.472 / 43.6, "the mean burst has {mean} messages");
    assert!((share(&decisions) - 1.0 / 21.0).abs() < 4.0 * 0.0014, "{}", share(&decisions));
    let half = share(&lost(0.5));
    assert!((half - 0.5 / 21.0).abs() < 4.0 * 0.0009, "{half}");
}

/// A uniform latency from 1 ms to 10 ms has a mean of 5.5 ms and a standard deviation of 2.6 ms.
#[test]
fn a_uniform_latency_has_the_expected_mean() {
    let latency = Distribution::Uniform { from: Span::millis(1), to: Span::millis(10) };
    let decisions = stream_of(Plan { latency, ..Plan::default() });
    let arrivals = decisions.iter().map(|decision| match decision {
        DeliveryDecision::Arrives(at) => u128::from(at.0),
        other => panic!("{other:?}"),
    });
    let mean = arrivals.sum::<u128>() / 200_000;
    assert!(mean.abs_diff(5_500_000) < 4 * 5_810, "{mean} ns");
}

/// The last rule that matches a kind applies, whether or not it is a wildcard.
#[test]
fn the_last_matching_rule_applies() {
    let (ends, span) = (vec![NodeId(0), NodeId(1)], |ms| Distribution::Constant(Span::millis(ms)));
    let rule = |messages: &[usize], ms| LinkRule {
        from: ends.clone(),
        to: ends.clone(),
        messages: messages.to_vec(),
        latency: Some(span(ms)),
        ..LinkRule::default()
    };
    let arrivals = |links: Vec<LinkRule>| {
        let plan = plan(2, Plan { links, ..Plan::default() });
        let compiled = CompiledPlan::new(&plan, |_| RoleInfo::new("node", "nodes", 1), None);
        let mut network = Network::new(Keyed::new(Seed(7)), &compiled, KINDS);
        let mut at = |kind| match send(&mut network, SimTime::ZERO, 0, 1, kind)[..] {
            [DeliveryDecision::Arrives(at)] => at.0 / 1_000_000,
            ref other => panic!("{other:?}"),
        };
        [at(0), at(1), at(2)]
    };
    assert_eq!(arrivals(vec![rule(&[1], 3)]), [1, 3, 1]);
    assert_eq!(arrivals(vec![rule(&[1], 3), rule(&[], 5)]), [5, 5, 5]);
    assert_eq!(arrivals(vec![rule(&[], 5), rule(&[1], 3)]), [5, 3, 5]);
    assert_eq!(arrivals(vec![rule(&[0, 1], 3), rule(&[1, 2], 4)]), [3, 4, 4]);
}
