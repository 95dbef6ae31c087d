//! Resolves a plan's network settings and link rules for each link and message kind.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::message_id::MessageId;
use super::routes::CompiledTopology;
use crate::distribution::{Distribution, Sampler};
use crate::plan::{Burst, LinkCapacity, LinkRule, Network as Plan, Order, PlaceLink, Sharing};
use crate::random::Probability;

/// A plan's network settings, compiled once and shared by every seed.
#[derive(Debug)]
pub(crate) struct CompiledNetwork {
    /// The settings that apply where no rule overrides them.
    pub(super) base: LinkConfig,
    /// Senders, receivers and message kinds, each grouped by the link rules that match them.
    senders: Classes,
    receivers: Classes,
    kinds: Classes,
    /// The settings for each sender class, receiver class and kind class. Empty if there are no
    /// rules.
    by_class: Vec<LinkConfig>,
    pub(super) topology: Option<CompiledTopology>,
    pub(super) refuse: bool,
    /// Whether the base latency is constant.
    is_constant: bool,
    /// Whether any link duplicates messages.
    pub(super) duplicates: bool,
    /// Whether any link has a bandwidth limit, or there is a topology.
    pub(super) has_queues: bool,
}

/// Groups nodes or message kinds into classes whose members match the same link rules.
#[derive(Debug)]
struct Classes {
    /// Each member's class. Members past the end are in class 0, which matches only wildcard rules.
    of: Vec<u32>,
    /// The indices of the rules that each class matches.
    rules: Vec<Vec<usize>>,
}

impl Classes {
    /// Builds the classes from the members that each rule names. `None` is a wildcard.
    fn new<I: IntoIterator<Item = usize>>(named: impl Iterator<Item = Option<I>>) -> Classes {
        let mut rules_of: Vec<Vec<usize>> = Vec::new();
        let mut for_all: Vec<usize> = Vec::new();
        for (rule, members) in named.enumerate() {
            let Some(members) = members else {
                for rules in &mut rules_of {
                    rules.push(rule);
                }
                for_all.push(rule);
                continue;
            };
            for member in members {
                if rules_of.len() <= member {
                    let earlier: Vec<usize> = for_all.clone();
                    rules_of.resize(member + 1, earlier);
                }
                // A rule may name a member twice.
                if rules_of[member].last() != Some(&rule) {
                    rules_of[member].push(rule);
                }
            }
        }
        let mut numbers = BTreeMap::from([(for_all.clone(), 0)]);
        let mut rules = vec![for_all];
        let class = |named: Vec<usize>| {
            *numbers.entry(named).or_insert_with_key(|named| {
                rules.push(named.clone());
                u32::try_from(rules.len() - 1).expect("fewer classes than members")
            })
        };
        Classes { of: rules_of.into_iter().map(class).collect(), rules }
    }

    #[inline]
    fn of(&self, member: usize) -> usize {
        self.of.get(member).copied().unwrap_or(0) as usize
    }
}

/// The settings of one link.
#[derive(Clone, Debug)]
pub(super) struct LinkConfig {
    pub(super) latency: Arc<Sampler>,
    pub(super) loss: Probability,
    pub(super) duplicate: Probability,
    pub(super) order: Order,
    pub(super) corrupt: Probability,
    pub(super) burst: Option<Burst>,
    pub(super) queue_config: LinkQueueConfig,
}

/// The bandwidth and queue settings of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LinkQueueConfig {
    /// Bits per second, or `None` for no limit.
    pub(super) bandwidth: Option<u64>,
    /// The queue's capacity in bytes, including the messages in transmission.
    pub(super) queue: Option<u64>,
    pub(super) sharing: Sharing,
}

impl LinkQueueConfig {
    fn of(queue_config: Option<LinkCapacity>) -> LinkQueueConfig {
        queue_config.map_or_else(
            LinkQueueConfig::default,
            |LinkCapacity { bandwidth, queue, sharing }| LinkQueueConfig {
                bandwidth: Some(bandwidth.max(1)),
                queue,
                sharing,
            },
        )
    }
}

impl CompiledNetwork {
    pub(crate) fn compile(
        plan: &Plan,
        nodes: usize,
        settings: &crate::plan::Settings,
    ) -> CompiledNetwork {
        let base = LinkConfig {
            latency: Arc::new(plan.latency.compile()),
            loss: plan.loss,
            duplicate: plan.duplicate,
            order: plan.order,
            corrupt: plan.corrupt,
            burst: plan.burst,
            queue_config: LinkQueueConfig::of(plan.wire),
        };
        let nodes_of = |nodes: &[crate::protocol::NodeId]| {
            Some(nodes.iter().map(|node| node.index()).collect::<Vec<_>>())
        };
        let rules = &plan.links;
        let senders = Classes::new(rules.iter().map(|rule| nodes_of(&rule.from)));
        let receivers = Classes::new(rules.iter().map(|rule| nodes_of(&rule.to)));
        let some = |rule: &LinkRule| (!rule.messages.is_empty()).then(|| rule.messages.clone());
        let kinds = Classes::new(rules.iter().map(some));
        let config: Vec<CompiledRule> = rules.iter().map(CompiledRule::compile).collect();
        let mut by_class = Vec::new();
        for from in senders.rules.iter().filter(|_| !config.is_empty()) {
            for to in &receivers.rules {
                for kind in &kinds.rules {
                    let mut link_config = base.clone();
                    let all = from.iter().filter(|rule| to.contains(rule) && kind.contains(rule));
                    all.for_each(|rule| config[*rule].change(&mut link_config));
                    by_class.push(link_config);
                }
            }
        }
        let topology = plan.topology.as_ref();
        let topology = topology.map(|topology| {
            CompiledTopology::compile(topology, nodes, &base, settings.has_round_trips)
        });
        let (refuse, is_constant) =
            (plan.refuse, matches!(plan.latency, Distribution::Constant(_)));
        let any = |has: fn(&LinkConfig) -> bool| has(&base) || by_class.iter().any(has);
        let duplicates = any(|link| link.duplicate != Probability::NEVER);
        let has_queues = topology.is_some() || any(|link| link.queue_config.bandwidth.is_some());
        CompiledNetwork {
            base,
            senders,
            receivers,
            kinds,
            by_class,
            topology,
            refuse,
            is_constant,
            duplicates,
            has_queues,
        }
    }

    /// Whether every message arrives with the same latency.
    pub(super) fn is_deterministic(&self) -> bool {
        self.is_plain() && self.is_constant && self.base.loss == Probability::NEVER
    }

    /// Whether the network has only latency and loss, and the same on every link.
    pub(super) fn is_plain(&self) -> bool {
        let LinkConfig { latency: _, loss: _, duplicate, order, corrupt, burst, queue_config } =
            &self.base;
        self.by_class.is_empty()
            && self.topology.is_none()
            && *duplicate == Probability::NEVER
            && *order == Order::Reordering
            && *corrupt == Probability::NEVER
            && burst.is_none()
            && queue_config.bandwidth.is_none()
    }

    /// The settings for a message's sender, receiver and kind.
    #[inline(always)]
    pub(super) fn of(&self, msg_id: MessageId) -> &LinkConfig {
        if self.by_class.is_empty() {
            return &self.base;
        }
        let (from, to) =
            (self.senders.of(msg_id.from().index()), self.receivers.of(msg_id.to().index()));
        let link = from * self.receivers.rules.len() + to;
        &self.by_class[link * self.kinds.rules.len() + self.kinds.of(msg_id.kind())]
    }
}

impl LinkConfig {
    /// The settings of a link in the topology. It never duplicates messages, and uses the base
    /// ordering.
    pub(super) fn of_edge(link: &PlaceLink, base: &LinkConfig) -> LinkConfig {
        LinkConfig {
            latency: Arc::new(link.latency.compile()),
            loss: link.loss,
            duplicate: Probability::NEVER,
            order: base.order,
            corrupt: link.corrupt,
            burst: link.burst,
            queue_config: LinkQueueConfig::of(link.wire),
        }
    }
}

/// A link rule with its latency distribution compiled.
struct CompiledRule<'a> {
    rule: &'a LinkRule,
    latency: Option<Arc<Sampler>>,
}

impl CompiledRule<'_> {
    fn compile(rule: &LinkRule) -> CompiledRule<'_> {
        CompiledRule {
            rule,
            latency: rule.latency.as_ref().map(|link_config| Arc::new(link_config.compile())),
        }
    }

    fn change(&self, link_config: &mut LinkConfig) {
        let rule = self.rule;
        link_config.latency = self.latency.clone().unwrap_or_else(|| link_config.latency.clone());
        link_config.loss = rule.loss.unwrap_or(link_config.loss);
        link_config.duplicate = rule.duplicate.unwrap_or(link_config.duplicate);
        link_config.order = rule.order.unwrap_or(link_config.order);
        link_config.corrupt = rule.corrupt.unwrap_or(link_config.corrupt);
        // All kinds on a link share one queue and one burst state, so per-kind rules cannot change
        // those.
        if rule.messages.is_empty() {
            link_config.burst = rule.burst.or(link_config.burst);
            link_config.queue_config.bandwidth =
                rule.bandwidth.map(|rate| rate.max(1)).or(link_config.queue_config.bandwidth);
            link_config.queue_config.queue = rule.queue.or(link_config.queue_config.queue);
            link_config.queue_config.sharing =
                rule.sharing.unwrap_or(link_config.queue_config.sharing);
        }
    }
}
