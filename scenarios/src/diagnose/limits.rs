//! Diagnostics for values that exceed a limit or the size of the cluster.

use std::fmt::Display;

use rehearsal_sim::time::Span;

use crate::path::Path;
use crate::report::Finding;
use crate::source::Site;
use crate::tree::Tree;

pub(crate) fn above_limit(site: Site, key: &Path, limit: &dyn Display) -> Finding {
    Finding::error(site, format!("`{key}` is too large; the limit is {limit}"))
        .help(format!("use at most {limit}"))
}

pub(crate) fn period_too_short(site: Site, key: &Path, limit: Span) -> Finding {
    Finding::error(
        site,
        format!("`{key}` is too short for a repeating timer; the limit is {limit}"),
    )
    .help(format!("use at least {limit}"))
}

pub(crate) fn invalid_duration(value: &Tree, key: &Path, cause: &str, is_ignored: bool) -> Finding {
    let (site, text) = (value.site.clone(), value.as_str().unwrap_or_default());
    if is_ignored {
        Finding::warning(site, format!("`{key}` ignores {text:?}: {cause}"))
    } else {
        Finding::error(site, format!("`{key}` cannot be {text:?}: {cause}"))
    }
}

pub(crate) fn total_above_limit(site: Site, total: f64, limit: f64, what: &str) -> Finding {
    Finding::error(
        site,
        format!("the run would have about {total:.0} {what}; the limit is {limit}"),
    )
    .help("make them less frequent, or shorten `duration`")
}

pub(crate) fn exceeds_cluster(
    site: Site,
    key: &Path,
    count: u64,
    nodes: u32,
    role: &str,
) -> Finding {
    Finding::warning(site, format!("`{key}` covers {count} {role}, but the cluster has {nodes}"))
        .help(format!("the excess is ignored: remove it, or increase `cluster.{role}`"))
}

pub(crate) fn cores_out_of_range(site: Site, max: u32) -> Finding {
    Finding::error(site, format!("`cores` must be between 1 and {max}"))
        .help("use a number in this range, or remove the key for one core")
}
