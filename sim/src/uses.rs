//! The parts of the simulated environment that a protocol depends on.
//!
//! A protocol that implements [`Protocol::uses`] gets warnings about scenario keys that cannot
//! matter to it. Its runs are inconclusive if a scripted fault has no effect, or if an expectation
//! bounds a metric that it does not measure.

use crate::extension::downcast_config;
use crate::plan::{Connections, DiskFault, Fault, Plan, Target};
use crate::protocol::{Protocol, Role};

/// A part of the environment that only some protocols use. Each variant describes what such a
/// protocol does, and the scenario keys or faults that then matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Feature {
    /// Writes to disk: `[disk]` and the disk faults. This implies [`Feature::Exit`], because a node
    /// usually exits when a write fails.
    Disk,
    /// Calls [`Effects::wall`](crate::effects::Effects::wall): `clock.offset` and the faults that
    /// change the wall clock.
    WallClock,
    /// Reads [`OperationParams::key`](crate::service::OperationParams::key): `workload.keys` and
    /// `workload.hot`.
    Keys,
    /// Reads [`OperationParams::size`](crate::service::OperationParams::size): `workload.size`.
    RequestSize,
    /// Calls [`Effects::exit`](crate::effects::Effects::exit): `[supervisor]`.
    Exit,
    /// Calls [`Effects::work`](crate::effects::Effects::work), so that `processor.cores` and
    /// `processor.queue` matter without a processing time in the scenario.
    Work,
    /// Has a node that the fault target `leader` selects. See also [`Uses::leader`].
    Leader,
}

const FEATURES: usize = Feature::Leader as usize + 1;

/// The features that a protocol uses with given settings.
///
/// ```
/// # use rehearsal_sim::authoring::ClientServer;
/// # use rehearsal_sim::uses::{Feature, Uses};
/// let uses = Uses::default()
///     .on(Feature::Disk, &[ClientServer::Server])
///     .with(Feature::Keys)
///     .leader(&["primary"])
///     .hint(Feature::RequestSize, "set `store.value_size`");
/// assert!(uses.has(Feature::Disk) && !uses.has(Feature::WallClock));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Uses {
    /// For each feature, one bit per role.
    roles: [u64; FEATURES],
    hints: [Option<&'static str>; FEATURES],
    /// The values of `NodeStatus::rank` that make a node the leader.
    pub(crate) leader_ranks: &'static [&'static str],
    has_linux_tcp: bool,
    pub(crate) resets_on_kill: bool,
    /// How many of the message, timer and event kinds can occur, if not all.
    pub(crate) kinds: Option<[usize; 3]>,
    has_streams: bool,
}

/// Roles after the 64th share a bit.
fn bit(role: usize) -> u64 {
    1 << role.min(63)
}

impl Uses {
    /// Adds a feature for all roles.
    #[must_use]
    pub fn with(mut self, feature: Feature) -> Uses {
        self.roles[feature as usize] = u64::MAX;
        self
    }

    /// Adds a feature for some roles. With [`Feature::Leader`], the fault target `leader` selects a
    /// live node of these roles, and no leadership metric is measured.
    #[must_use]
    pub fn on<R: Role>(mut self, feature: Feature, roles: &[R]) -> Uses {
        for (index, (role, _)) in R::ALL.iter().enumerate() {
            self.roles[feature as usize] |= if roles.contains(role) { bit(index) } else { 0 };
        }
        self
    }

    /// Declares the values of [`NodeStatus::rank`](crate::protocol::NodeStatus::rank) that make a
    /// node the leader. They define the fault target `leader`, `leaders_at_most` and the leadership
    /// metrics, such as `leaderless_ns`.
    #[must_use]
    pub fn leader(self, ranks: &'static [&'static str]) -> Uses {
        Uses { leader_ranks: ranks, ..self.with(Feature::Leader) }
    }

    /// Makes [`Connections::linux`] the default of a scenario's connection timeouts. Use it to
    /// model a system that relies on its own timeouts instead of TCP's. It takes effect only if
    /// `Protocol::uses` declares it for the default settings.
    #[must_use]
    pub fn linux_tcp(self) -> Uses {
        Uses { has_linux_tcp: true, ..self }
    }

    /// Sends every node a [`Reset`](crate::protocol::ConnectionEvent::Reset) when a process is
    /// killed or stopped, if connections are disabled. Use it where a datagram stands for a request
    /// over TCP.
    #[must_use]
    pub fn resets_on_kill(self) -> Uses {
        Uses { resets_on_kill: true, ..self }
    }

    /// Replaces the one connection per pair of nodes with streams, which the protocol opens with
    /// [`Effects::open_stream`](crate::effects::Effects::open_stream). A message without a
    /// [stream](crate::protocol::Message::stream) is a datagram, whatever `network.connections` is.
    #[must_use]
    pub fn streams(self) -> Uses {
        Uses { has_streams: true, ..self }
    }

    /// Sets the hint shown to users who configure this feature although the protocol does not use
    /// it.
    #[must_use]
    pub fn hint(mut self, feature: Feature, help: &'static str) -> Uses {
        self.hints[feature as usize] = Some(help);
        self
    }

    /// Whether any role uses a feature.
    pub fn has(&self, feature: Feature) -> bool {
        self.roles[feature as usize] != 0 || (feature == Feature::Exit && self.has(Feature::Disk))
    }

    /// Returns the declaration for a plan, merged with those of nodes that override the settings.
    pub(crate) fn of<P: Protocol>(plan: &Plan) -> Option<Uses> {
        let mut all = P::uses(downcast_config(&plan.config))?;
        for config in plan.nodes.iter().filter_map(|node| node.config.as_ref()) {
            let own = P::uses(downcast_config(config))?;
            all.roles.iter_mut().zip(own.roles).for_each(|(all, own)| *all |= own);
            all.kinds = all.kinds.filter(|_| all.kinds == own.kinds);
        }
        Some(all)
    }
}

/// For the scenario loader. Not a stable API.
#[doc(hidden)]
impl Uses {
    /// Declares that only the first kinds of messages, timers and events can occur. Generated
    /// faults ignore the others, so an optional mechanism does not change what a seed generates.
    #[must_use]
    pub fn first_kinds(self, messages: usize, timers: usize, events: usize) -> Uses {
        Uses { kinds: Some([messages, timers, events]), ..self }
    }

    /// Whether a role, given by its index, uses a feature.
    pub fn has_on(&self, feature: Feature, role: usize) -> bool {
        self.roles[feature as usize] & bit(role) != 0
    }

    /// Whether the protocol declares [`Uses::streams`].
    pub fn has_streams(&self) -> bool {
        self.has_streams
    }

    /// The connection settings of a scenario that sets none.
    pub fn connections(&self) -> Connections {
        if self.has_linux_tcp { Connections::linux() } else { Connections::default() }
    }

    /// The feature that a fault needs and that none of its possible targets uses.
    pub fn missing_for(&self, fault: &Fault, plan: &Plan) -> Option<Feature> {
        let targets = fault.targets();
        if targets.contains(&&Target::Leader) && !self.has(Feature::Leader) {
            return Some(Feature::Leader);
        }
        let feature = Feature::needed_by(fault)?;
        let is_used = match targets.first()? {
            Target::Nodes(nodes) => {
                nodes.iter().any(|node| self.has_on(feature, plan.nodes[node.index()].role))
            }
            Target::Any | Target::Minority | Target::Majority => self.has_on(feature, 0),
            _ => self.has(feature),
        };
        (!is_used).then_some(feature)
    }

    /// Explains why a feature's settings have no effect. The phrase completes a sentence whose
    /// subject is the protocol or a node.
    pub fn problem(feature: Feature) -> &'static str {
        match feature {
            Feature::Disk => "writes nothing to disk",
            Feature::WallClock => "does not read the wall clock",
            Feature::Keys => "has no keys",
            Feature::RequestSize => "does not use the workload's request sizes",
            Feature::Exit => "has no process that exits by itself",
            Feature::Work => "processes its inputs in no time",
            Feature::Leader => "has no leader",
        }
    }

    /// Suggests an alternative to configuring an unused feature.
    pub fn help(&self, feature: Feature) -> &'static str {
        self.hints[feature as usize].unwrap_or(match feature {
            Feature::Disk => {
                "to slow a node down, use `processor.step`, or a `slow` or `pause` fault"
            }
            Feature::WallClock => {
                "timers follow the monotonic clock, which `clock.drift` and `clock_drift` change"
            }
            Feature::Keys => "to change the load, use `workload.rate` or `workload.users`",
            Feature::RequestSize => {
                "to make requests more expensive, use `processor.step` or `network.bandwidth`"
            }
            Feature::Exit => "to restart a crashed process, use `restart_after` in its `[[fault]]`",
            Feature::Work => "set `processor.step` or `processor.cost`, or add a `slow` fault",
            Feature::Leader => "name a node, such as `\"n1\"`, or use `\"any\"`",
        })
    }
}

impl Feature {
    /// Returns the feature that a node must use for the fault to affect it, or `None` if the fault
    /// can affect any node.
    pub(crate) fn needed_by(fault: &Fault) -> Option<Feature> {
        match fault {
            // A wipe also crashes the process, so it affects nodes that do not use their disks.
            Fault::Disk { fault: DiskFault::Wipe, .. } => None,
            Fault::Disk { .. } => Some(Feature::Disk),
            Fault::ClockJump { .. } | Fault::ClockOffset { .. } | Fault::ClockFreeze(_) => {
                Some(Feature::WallClock)
            }
            _ => None,
        }
    }
}
