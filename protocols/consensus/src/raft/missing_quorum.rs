//! Explains why a Raft cluster cannot commit.

use rehearsal_protocols_common::disk::DAMAGED;
use rehearsal_protocols_common::events::consensus::Voter;
use rehearsal_protocols_common::quorum;
use rehearsal_protocols_common::state_machine::Machine;
use rehearsal_sim::protocol::{NodeId, Protocol, Reachability};

use super::{Config, Role, Server};

/// Returns a server's state, unless it is down.
type Servers<'a, M> = &'a dyn Fn(NodeId) -> Option<&'a Server<M>>;

/// Describes the missing quorum, if any. `all_vote` means that every server is always a voter.
pub(super) fn explain<P: Protocol<Role = Role, Config = Config>, M: Machine>(
    reach: &Reachability<'_, P>,
    all_vote: bool,
    server: Servers<'_, M>,
) -> Option<String> {
    let election = if all_vote {
        let majority = quorum::nodes(reach, Role::Server).count() / 2 + 1;
        quorum::missing(reach, (Role::Server, DAMAGED), Role::Server, majority)
    } else {
        explain_election(reach, server)
    };
    election.or_else(|| explain_wiped(reach, server))
}

/// Describes a leader that cannot commit without a wiped follower, which it never refills.
fn explain_wiped<P: Protocol<Role = Role>, M: Machine>(
    reach: &Reachability<'_, P>,
    server: Servers<'_, M>,
) -> Option<String> {
    let wiped_by = |id| {
        let leader = server(id)?.followed_leader().filter(|leader| (reach.up)(*leader))?;
        server(leader)?.has_lost_follower(id, server(id)?).then_some(leader)
    };
    let leader = quorum::nodes(reach, Role::Server).find_map(wiped_by)?;
    let obstacle = |id| {
        quorum::obstacle(reach, DAMAGED, Some(leader), id)
            .or_else(|| wiped_by(id).map(|_| "wiped and not refilled".to_owned()))
    };
    let (_, configuration) = server(leader)?.election_view()?;
    let voters = configuration.sets().find(|set| !set.has_majority(|id| obstacle(id).is_none()))?;
    let all = Vec::from_iter(voters.iter());
    Some(quorum::shortfall(reach, &all, voters.majority(), ("voter", "voters"), &obstacle))
}

/// Describes why no server can win an election, or returns `None` if one can.
///
/// A server can win if it may campaign and a quorum of its configuration can vote for it. Each of
/// those voters must be up, undamaged and connected to it, and must not have a more up-to-date log
/// (Section 5.4.1).
fn explain_election<P: Protocol<Role = Role, Config = Config>, M: Machine>(
    reach: &Reachability<'_, P>,
    server: Servers<'_, M>,
) -> Option<String> {
    let (config, servers) = (reach.config, || quorum::nodes(reach, Role::Server));
    let election_view = |id| server(id).filter(|_| (reach.up)(id))?.election_view();
    let last_entry = |id| election_view(id).map(|(last, _)| last);
    let obstacle = |candidate, voter| {
        quorum::obstacle(reach, DAMAGED, Some(candidate), voter).or_else(|| {
            (last_entry(voter) > last_entry(candidate))
                .then(|| format!("more up to date than {}", Voter(candidate)))
        })
    };
    let mut blocked = Vec::new();
    for id in servers() {
        let Some((last, configuration)) = election_view(id) else { continue };
        let can_vote = |voter| obstacle(id, voter).is_none();
        let Some(voters) = configuration.sets().find(|set| !set.has_majority(can_vote)) else {
            // A removed server never asks for the votes that it would get. That excuses a stall only
            // while another server is unavailable, because a complete cluster must find a leader.
            let is_removed = server(id).is_some_and(|it| !it.may_campaign());
            let is_unavailable =
                |other| quorum::obstacle(reach, DAMAGED, Some(id), other).is_some();
            if is_removed && servers().any(is_unavailable) {
                continue;
            }
            return None;
        };
        // A server that has not been added yet has an empty configuration.
        if !voters.is_empty() {
            blocked.push((last, id, configuration, voters));
        }
    }
    let describe = |voters: Vec<NodeId>, obstacle: &dyn Fn(NodeId) -> Option<String>| {
        quorum::shortfall(reach, &voters, voters.len() / 2 + 1, ("voter", "voters"), obstacle)
    };
    let is_fixed = config.plan.iter().all(|step| step.members.is_none());
    let Some((_, id, configuration, voters)) = blocked.into_iter().max_by_key(|(last, ..)| *last)
    else {
        let obstacle = |id| quorum::obstacle(reach, DAMAGED, None, id);
        return Some(if is_fixed {
            let count = config.initial_members.unwrap_or(u32::MAX) as usize;
            describe(servers().take(count).collect(), &obstacle)
        } else {
            format!("no available server is a voter{}", quorum::causes(reach, servers(), &obstacle))
        });
    };
    let reason = describe(voters.iter().collect(), &|voter| obstacle(id, voter));
    let scope = match &configuration.outgoing {
        _ if is_fixed => return Some(reason),
        None => "the",
        Some(old) if old == voters => "the old half of the joint",
        Some(_) => "the new half of the joint",
    };
    Some(format!("in {scope} configuration of {}, {reason}", Voter(id)))
}
