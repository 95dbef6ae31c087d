//! Generates faults for the additional cluster roles that `swarm.roles` lists, such as clients.

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::Plan;
use serde_json::{Value, json};

use super::STREAM_ROLES;
use super::families::{Family, FamilyEnv, grace};
use super::rng::SwarmRng;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::resolve::with_paths;
use crate::suggest;
use crate::values::Names;

/// The node names of each listed role, except the protocol's first role.
#[derive(Default)]
pub(super) struct Roles(Vec<Vec<String>>);

impl Roles {
    pub(super) fn read(
        ctx: &mut LoadContext<'_>,
        names: &Names,
        plan: &Plan,
        entry: &Entry,
    ) -> Option<Roles> {
        let known: Vec<&str> = (entry.roles)().iter().map(|role| role.plural).collect();
        let mut roles = Vec::new();
        for (name, at) in with_paths(names, &Path::of("swarm").key("roles")) {
            let Some(role) = known.iter().position(|known| *known == name) else {
                let help = format!("available roles: {}", suggest::list(known.iter().copied()));
                ctx.report(
                    Finding::error(ctx.site(&at), format!("unknown role \"{name}\"")).help(help),
                );
                return None;
            };
            let nodes = plan.nodes.iter().filter(|node| node.role == role);
            let nodes: Vec<String> = nodes.map(|node| node.name.clone()).collect();
            if role > 0 && !nodes.is_empty() {
                roles.push(nodes);
            }
        }
        Some(Roles(roles))
    }

    /// Whether a node belongs to a listed role.
    pub(super) fn contains(&self, node: &str) -> bool {
        self.0.iter().flatten().any(|name| name == node)
    }

    /// Generates a family's recurring faults for up to two nodes of each listed role.
    pub(super) fn faults(&self, family: &Family, seed: u64, env: &FamilyEnv) -> Vec<Value> {
        let (kind, length) = match family.name {
            _ if self.0.is_empty() => return Vec::new(),
            "crash" | "kill" | "stop" => (family.name, "restart_after"),
            "pause" | "freeze" => (family.name, "for"),
            "partition" => ("isolate", "for"),
            _ => return Vec::new(),
        };
        let random = &mut SwarmRng::new(seed, STREAM_ROLES + family.number);
        let mut faults = Vec::new();
        for nodes in &self.0 {
            for _ in 0..random.choose(&[0, 1, 1, 2]).min(nodes.len()) {
                let node = &nodes[random.stream().index(nodes.len())];
                let (every, lasts) = (env.interval(random), env.lasts(random));
                let mut fault = json!({ "every": every, length: lasts, kind: node });
                if kind == "stop" {
                    fault["grace"] = grace(random, env);
                }
                faults.push(fault);
            }
        }
        faults
    }
}
