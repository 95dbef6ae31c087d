//! Diagnostics that list the nodes or roles of the cluster.

use super::Cluster;
use crate::report::{Finding, Subject};
use crate::source::Site;
use crate::suggest;

pub(super) fn unknown_node(site: Site, name: &str, cluster: &Cluster) -> Finding {
    let roles: Vec<&str> = cluster.roles.iter().map(|role| role.plural).collect();
    Finding::error(site, format!("unknown node `{name}`"))
        .about(Subject::Other)
        .label("not in the cluster")
        .help_if(cluster.suggest(name).map(|near| format!("did you mean `{near}`?")))
        .help(format!(
            "this scenario has nodes {}; select all nodes of a role with {}",
            cluster.summary(),
            suggest::list(roles)
        ))
}

pub(super) fn no_callable_nodes(site: Site, cluster: &Cluster) -> Finding {
    let callable: Vec<&str> =
        cluster.roles.iter().filter(|role| role.takes_calls).map(|role| role.plural).collect();
    let finding = Finding::error(site, "no node in the cluster accepts operations");
    match callable.first() {
        Some(plural) => finding.help(format!("set {plural} = 1 or more in [cluster]")),
        None => finding.help("this protocol accepts no operations: remove [workload]"),
    }
}

pub(super) fn not_in_cluster(
    site: Site,
    name: &str,
    cluster: &Cluster,
    size_varies: bool,
) -> Finding {
    let new = if size_varies { Finding::warning } else { Finding::error };
    new(site, format!("unknown node `{name}`"))
        .help_if(cluster.suggest(name).map(|near| format!("did you mean `{near}`?")))
        .help(format!("this scenario has nodes {}", cluster.summary()))
        .help(format!("name an existing node, or increase `cluster.{}`", cluster.roles[0].plural))
}
