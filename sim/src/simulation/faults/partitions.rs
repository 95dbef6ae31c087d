//! Network partitions and link cuts.

use rehearsal_core::sort::CompactSort;

use super::InjectedFault;
use crate::plan::Target;
use crate::protocol::NodeId;
use crate::record::{FaultBand, FaultType};
use crate::simulation::engine::Engine;
use crate::simulation::network::CutShape;

/// The trace lists the cut links of a ring with at most this many servers.
const MAX_LISTED_RING: usize = 7;

impl<'a> dyn Engine<'a> + '_ {
    /// The nodes in each group of a partition.
    pub(super) fn sides(&self, occurrence: usize, groups: &[Vec<Target>]) -> Vec<Vec<NodeId>> {
        let mut is_placed = vec![false; self.plan().nodes.len()];
        let mut members: Vec<Vec<NodeId>> = vec![Vec::new(); groups.len()];
        // Resolve the group with `others` last, so that it gets the remaining servers.
        let is_rest = |targets: &[Target]| targets.contains(&Target::Others);
        let (rest, named): (Vec<usize>, Vec<usize>) =
            (0..groups.len()).partition(|index| is_rest(&groups[*index]));
        let (indices, targets): (Vec<usize>, Vec<&Target>) = named
            .into_iter()
            .chain(rest)
            .flat_map(|index| groups[index].iter().map(move |target| (index, target)))
            .unzip();
        let resolved = self.resolve_together(&targets, occurrence, &mut self.choices(occurrence));
        for ((index, target), nodes) in indices.into_iter().zip(targets).zip(resolved) {
            let mut nodes = if *target == Target::Others { self.servers() } else { nodes };
            nodes.retain(|id| !std::mem::replace(&mut is_placed[id.index()], true));
            members[index].extend(nodes);
        }
        members
    }

    pub(super) fn partition(
        &mut self,
        occurrence: usize,
        groups: &[Vec<Target>],
    ) -> Option<InjectedFault> {
        let mut members = self.sides(occurrence, groups);
        let mut group_of: Vec<Option<u32>> = vec![None; self.plan().nodes.len()];
        for (number, nodes) in (0..).zip(&members) {
            for id in nodes {
                group_of[id.index()] = Some(number);
            }
        }
        let labels: Vec<String> = members
            .iter()
            .filter(|members| !members.is_empty())
            .map(|members| self.label(members))
            .collect();
        if labels.len() < 2 {
            let mut sides = groups.iter().zip(&members);
            if sides.any(|(group, nodes)| group.contains(&Target::Others) && nodes.is_empty()) {
                self.observe_no_others(occurrence);
            }
            return None;
        }
        let concerned = |(id, group): (u32, &Option<u32>)| group.map(|_| NodeId(id));
        let nodes = (0u32..).zip(&group_of).filter_map(concerned).collect();
        self.env_mut().network.cut(occurrence, CutShape::Groups(group_of));
        self.env_mut().count("partitions", 1);
        members.retain(|members| !members.is_empty());
        let mut injected = self.cut("partition", labels.join(FaultBand::BETWEEN_SIDES), nodes);
        if let [one, other] = &members[..] {
            injected = injected.filtered(&[[one, other], [other, one]], &[]);
        }
        Some(InjectedFault { groups: members, ..injected })
    }

    pub(super) fn one_way(
        &mut self,
        occurrence: usize,
        from: &Target,
        to: &Target,
    ) -> Option<InjectedFault> {
        let groups = self.resolve_together(&[from, to], occurrence, &mut self.choices(occurrence));
        let (senders, receivers) = (&groups[0], &groups[1]);
        if senders.is_empty() || receivers.is_empty() {
            return None;
        }
        let shape =
            CutShape::OneWay { from: self.node_flags(senders), to: self.node_flags(receivers) };
        self.env_mut().network.cut(occurrence, shape);
        self.env_mut().count("partitions", 1);
        let label = format!("{} -/-> {}", self.label(senders), self.label(receivers));
        let injected = self.cut("one-way", label, groups.concat());
        let injected = injected.filtered(&[[senders, receivers]], &[]);
        Some(InjectedFault { groups, ..injected })
    }

    /// Splits the other servers into two random halves that cannot communicate. The target reaches
    /// both.
    pub(super) fn bridge(&mut self, occurrence: usize, target: &Target) -> Option<InjectedFault> {
        let mut rng = self.choices(occurrence);
        let bridge = self.resolve(target, occurrence, &mut rng);
        let mut others = self.servers();
        others.retain(|id| !bridge.contains(id));
        if bridge.is_empty() || others.len() < 2 {
            return None;
        }
        rng.shuffle(&mut others);
        let middle = others.len() / 2;
        let (half, other) = others.split_at_mut(middle);
        let mut group_of = vec![None; self.plan().nodes.len()];
        for (number, group) in [(0, &mut *half), (1, &mut *other)] {
            group.compact_sort();
            for id in group.iter() {
                group_of[id.index()] = Some(number);
            }
        }
        let labels = [self.label(half), self.label(&bridge), self.label(other)];
        let groups = vec![half.to_vec(), bridge, other.to_vec()];
        let nodes = groups.concat();
        self.env_mut().network.cut(occurrence, CutShape::Groups(group_of));
        self.env_mut().count("partitions", 1);
        let injected = self.cut("bridge", labels.join(" - "), nodes);
        Some(InjectedFault { groups, ..injected.filtered(&[[half, other], [other, half]], &[]) })
    }

    /// Jepsen's `majorities-ring` (`jepsen/nemesis.clj`). The servers form a ring in random order,
    /// and each receives messages only from the smallest majority centred on it.
    pub(super) fn majorities_ring(&mut self, occurrence: usize) -> Option<InjectedFault> {
        let mut ring = self.servers();
        let (count, majority) = (ring.len(), ring.len() / 2 + 1);
        if count <= majority {
            return None;
        }
        self.choices(occurrence).shuffle(&mut ring);
        let mut blocked = vec![Vec::new(); self.plan().nodes.len()];
        let mut cuts = Vec::new();
        for first in 0..count {
            let at_offset = |index: usize| ring[(first + index) % count];
            let reachable: Vec<NodeId> = (0..majority).map(at_offset).collect();
            let unreachable: Vec<NodeId> =
                ring.iter().copied().filter(|id| !reachable.contains(id)).collect();
            blocked[at_offset(majority / 2).index()] = self.node_flags(&unreachable);
            cuts.push((unreachable, [at_offset(majority / 2)]));
        }
        self.env_mut().network.cut(occurrence, CutShape::ByReceiver(blocked));
        self.env_mut().count("partitions", 1);
        let links: Vec<[&[NodeId]; 2]> = cuts.iter().map(|(from, to)| [&from[..], to]).collect();
        let (order, targets) = (self.label(&ring), self.env().names(&ring));
        let label = if count <= MAX_LISTED_RING {
            let link = |[from, to]: &[&[NodeId]; 2]| {
                format!("{} -/-> {}", self.label(from), self.label(to))
            };
            format!("ring {order}: {}", links.iter().map(link).collect::<Vec<_>>().join(", "))
        } else {
            format!("ring {order}: each receives only from its {} nearest neighbours", majority - 1)
        };
        let injected = InjectedFault::nodes("ring", order, ring);
        Some(injected.traced(FaultType::Partition, targets, label, None).filtered(&links, &[]))
    }

    /// Cuts links of the topology. Messages take a detour, or are dropped if there is none.
    pub(super) fn cut_links(&mut self, occurrence: usize, links: &[usize]) -> InjectedFault {
        let plan = self.plan();
        let topology = plan.network.topology.as_ref();
        let mut targets = Vec::new();
        let name = |link: &usize| {
            let topology = topology?;
            let link = topology.links.get(*link)?;
            let [from, to] = [link.from, link.to].map(|place| topology.places[place].name.as_str());
            targets.extend([from.to_owned(), to.to_owned()]);
            Some(format!("{from} -/-> {to}"))
        };
        let label = links.iter().filter_map(name).collect::<Vec<_>>().join(", ");
        self.env_mut().network.cut_edges(occurrence, links.to_vec());
        self.env_mut().count("links_cut", 1);
        InjectedFault::nodes("cut", label.clone(), Vec::new()).traced(
            FaultType::Partition,
            targets,
            label,
            None,
        )
    }

    fn cut(&self, kind: &'static str, label: String, nodes: Vec<NodeId>) -> InjectedFault {
        self.network_fault((kind, FaultType::Partition), label, nodes)
    }
}
