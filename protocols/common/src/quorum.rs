//! Flexible Paxos quorums, and diagnostics for a missing quorum.
//!
//! Majorities are safe because any two of them intersect. Paxos needs less: only each prepare
//! quorum must intersect each accept quorum. With n acceptors, the two sizes must therefore add up
//! to more than n (Howard, Malkhi & Spiegelman, *Flexible Paxos: Quorum Intersection Revisited*,
//! OPODIS 2016, section 3).

use rehearsal_sim::protocol::{ConfigDiagnostic, NodeId, Protocol, Reachability, Role as _};
use rehearsal_sim::random::Stream;

/// The quorum sizes of the two Paxos phases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quorums {
    /// The number of promises that a proposer needs in phase 1.
    pub prepare: u32,
    /// The number of acceptors that must accept a value in phase 2 for it to be chosen.
    pub accept: u32,
}

impl Quorums {
    /// Returns the given sizes. Each defaults to a majority of the `count` acceptors.
    #[must_use]
    pub fn of(prepare: Option<u32>, accept: Option<u32>, count: u32) -> Quorums {
        let majority = count / 2 + 1;
        Quorums { prepare: prepare.unwrap_or(majority), accept: accept.unwrap_or(majority) }
    }

    /// Validates the sizes for `count` acceptors. `unsafe_quorums` permits quorums that need not
    /// intersect.
    #[doc(hidden)]
    pub fn review(self, count: u32, unsafe_quorums: bool) -> Vec<ConfigDiagnostic> {
        let remark = |key, message: String, help: String| {
            vec![ConfigDiagnostic { is_error: true, key, message, help }]
        };
        for (key, size) in [("prepare_quorum", self.prepare), ("accept_quorum", self.accept)] {
            if size == 0 || size > count {
                let message = format!("a quorum of {size} of {count} acceptors is out of range");
                return remark(key, message, format!("use a value from 1 to {count}"));
            }
        }
        if self.prepare + self.accept > count || unsafe_quorums {
            return Vec::new();
        }
        let Quorums { prepare, accept } = self;
        let message = format!(
            "with {count} acceptors, a prepare quorum of {prepare} and an accept \
             quorum of {accept} need not intersect, so two values can be chosen"
        );
        let help = format!(
            "their sum must exceed {count}: set prepare_quorum = {}, or set \
             unsafe_quorums = true to demonstrate the violation",
            count + 1 - accept
        );
        remark("prepare_quorum", message, help)
    }

    /// Rejects per-node overrides of the quorum sizes, unless `unsafe_quorums` is set. One node's
    /// prepare quorum might not intersect the accept quorum with which another node chose a value.
    #[doc(hidden)]
    pub fn review_beside(
        (own, common): (&[Option<u32>; 2], &[Option<u32>; 2]),
        unsafe_quorums: bool,
    ) -> Vec<ConfigDiagnostic> {
        let keys = ["prepare_quorum", "accept_quorum"].into_iter().zip(own.iter().zip(common));
        let differs = keys.filter(|(_, (own, common))| own != common && !unsafe_quorums);
        differs
            .map(|(key, _)| ConfigDiagnostic {
                is_error: true,
                key,
                message: "quorums that differ between nodes need not intersect, so two \
                     values can be chosen"
                    .to_owned(),
                help: "use the same size on all nodes, or set unsafe_quorums = true to \
                    demonstrate the violation"
                    .to_owned(),
            })
            .collect()
    }

    /// Generates random prepare and accept quorum sizes whose sum exceeds `count`. Half of the time
    /// it returns `(None, None)`, which selects majorities.
    #[doc(hidden)]
    pub fn vary(rng: &mut Stream, count: u32) -> (Option<u32>, Option<u32>) {
        if rng.below(2) == 0 || count == 0 {
            return (None, None);
        }
        let draw = |rng: &mut Stream, from: u32| {
            from + u32::try_from(rng.below(u64::from(count - from) + 1)).unwrap_or_default()
        };
        let accept = draw(rng, 1);
        (Some(draw(rng, count + 1 - accept)), Some(accept))
    }

    /// The larger of the two sizes. A new leader needs both quorums, so this many acceptors must be
    /// available.
    #[doc(hidden)]
    pub fn larger(self) -> usize {
        self.prepare.max(self.accept) as usize
    }
}

/// Explains why no quorum is available, or returns `None` if one is.
///
/// A quorum is available if some node with the role `centres`, such as a proposer, can exchange
/// messages with `needed` nodes of `role`. Nodes that are down, or whose status is named `unfit`,
/// do not count.
#[doc(hidden)]
pub fn missing<P: Protocol>(
    reach: &Reachability<'_, P>,
    (role, unfit): (P::Role, &str),
    centres: P::Role,
    needed: usize,
) -> Option<String> {
    let participates = |id: &NodeId| (reach.up)(*id) && (reach.standing)(*id).rank != unfit;
    let members: Vec<NodeId> = nodes(reach, role).collect();
    let reached = |centre: &NodeId| {
        members.iter().filter(|id| participates(id) && connected(reach, *centre, **id)).count()
    };
    let best = nodes(reach, centres).filter(participates).max_by_key(reached);
    if best.as_ref().map_or(0, reached) >= needed {
        return None;
    }
    let obstacle = |id| obstacle(reach, unfit, best, id);
    if best.is_none() && centres != role {
        let causes = causes(reach, nodes(reach, centres), &obstacle);
        return Some(format!("no {} is available{causes}", centres.info().singular));
    }
    Some(shortfall(reach, &members, needed, (role.info().singular, role.info().plural), &obstacle))
}

/// The nodes of a role.
#[doc(hidden)]
pub fn nodes<P: Protocol>(
    reach: &Reachability<'_, P>,
    role: P::Role,
) -> impl Iterator<Item = NodeId> {
    (0u32..).zip(reach.roles).filter(move |(_, other)| **other == role).map(|(id, _)| NodeId(id))
}

fn connected<P: Protocol>(reach: &Reachability<'_, P>, a: NodeId, b: NodeId) -> bool {
    a == b || ((reach.passes)(a, b) && (reach.passes)(b, a))
}

fn name<P: Protocol>(reach: &Reachability<'_, P>, node: NodeId) -> String {
    let role = reach.roles[node.index()];
    let prefix = if role == P::Role::ALL[0].0 { "n" } else { role.info().singular };
    format!("{prefix}{}", nodes(reach, role).filter(|id| *id <= node).count())
}

/// Returns why `node` cannot join a quorum that the node `centre` collects, such as "down" or
/// "disconnected from n1", or `None` if it can. `unfit` names the status of nodes that do not
/// participate.
#[doc(hidden)]
pub fn obstacle<P: Protocol>(
    reach: &Reachability<'_, P>,
    unfit: &str,
    centre: Option<NodeId>,
    node: NodeId,
) -> Option<String> {
    if !(reach.up)(node) {
        let is_paused = (reach.state)(node).is_some();
        return Some(if is_paused { "paused" } else { "down" }.to_owned());
    }
    if (reach.standing)(node).rank == unfit {
        return Some(unfit.to_owned());
    }
    let centre = centre.filter(|centre| !connected(reach, *centre, node))?;
    let role = reach.roles[node.index()];
    let peers = || nodes(reach, role).filter(|id| *id != node && (reach.up)(*id));
    let is_third_party = |id| !connected(reach, node, id) && !connected(reach, centre, id);
    if reach.roles[centre.index()] != role || !peers().any(is_third_party) {
        return Some(format!("disconnected from {}", name(reach, centre)));
    }
    // The nodes that the centre cannot reach are divided too, and must not read like a quorum.
    Some(match peers().filter(|id| connected(reach, node, *id)).count() {
        0 => format!("disconnected from every other {}", role.info().singular),
        1 => format!("connected to only 1 other {}", role.info().singular),
        count => format!("connected to only {count} other {}", role.info().plural),
    })
}

/// Returns the message that fewer than `needed` of `members` are available. `obstacle` gives the
/// reason for each unavailable node.
#[doc(hidden)]
pub fn shortfall<P: Protocol>(
    reach: &Reachability<'_, P>,
    members: &[NodeId],
    needed: usize,
    (singular, plural): (&str, &str),
    obstacle: &dyn Fn(NodeId) -> Option<String>,
) -> String {
    if let [only] = *members
        && let Some(cause) = obstacle(only)
    {
        return format!("the only {singular}, {}, is {cause}", name(reach, only));
    }
    let causes = causes(reach, members.iter().copied(), obstacle);
    format!("a quorum of {needed} of {} {plural} is not available{causes}", members.len())
}

/// Lists the unavailable nodes, grouped by the reason that `obstacle` gives, as in ` (n1 and n2 are
/// down; n3 is damaged)`. Returns an empty string if all are available.
#[doc(hidden)]
pub fn causes<P: Protocol>(
    reach: &Reachability<'_, P>,
    nodes: impl Iterator<Item = NodeId>,
    obstacle: &dyn Fn(NodeId) -> Option<String>,
) -> String {
    list_by_cause(nodes.filter_map(|id| Some((obstacle(id)?, name(reach, id)))).collect())
}

fn list_by_cause(mut nodes: Vec<(String, String)>) -> String {
    const LISTED: usize = 5;
    let mut clauses = Vec::new();
    while let Some((cause, _)) = nodes.first().cloned() {
        let mut names: Vec<String> =
            nodes.extract_if(.., |node| node.0 == cause).map(|(_, name)| name).collect();
        let last = if names.len() > LISTED + 1 {
            format!("{} more", names.split_off(LISTED).len())
        } else {
            names.pop().unwrap_or_default()
        };
        clauses.push(if names.is_empty() {
            format!("{last} is {cause}")
        } else {
            format!("{} and {last} are {cause}", names.join(", "))
        });
    }
    if clauses.is_empty() { String::new() } else { format!(" ({})", clauses.join("; ")) }
}

#[cfg(test)]
mod tests {
    use rehearsal_sim::random::{Purpose, Seed};

    use super::*;

    #[test]
    fn majorities_are_the_default_and_intersect() {
        for count in 1..9 {
            let quorums = Quorums::of(None, None, count);
            assert_eq!(quorums.review(count, false), [], "{count}");
        }
        assert_eq!(Quorums::of(None, None, 4), Quorums { prepare: 3, accept: 3 });
    }

    #[test]
    fn disjoint_quorums_are_rejected_unless_allowed() {
        let key = |prepare, accept, allowed| {
            let remarks = Quorums { prepare, accept }.review(5, allowed);
            remarks.first().map(|remark| remark.key)
        };
        assert_eq!(key(4, 2, false), None);
        assert_eq!(key(3, 2, false), Some("prepare_quorum"));
        assert_eq!(key(3, 2, true), None);
        assert_eq!(key(6, 2, true), Some("prepare_quorum"));
        assert_eq!(key(5, 0, true), Some("accept_quorum"));
    }

    #[test]
    fn random_quorums_are_valid() {
        let mut rng = Stream::new(Seed(1), Purpose::Pick, 0);
        let mut flexible = 0;
        for _ in 0..1_000 {
            for count in 1..8 {
                let (prepare, accept) = Quorums::vary(&mut rng, count);
                flexible += u32::from(prepare.is_some());
                assert_eq!(Quorums::of(prepare, accept, count).review(count, false), []);
            }
        }
        assert!(flexible > 3_000, "{flexible}");
    }
}
