//! Loads recorded arrival times from a CSV file.
//!
//! The times replace the file name in the scenario, so that derived scenarios are self-contained.
//! `docs/guides/input-files.md` describes the format.

#[cfg(feature = "full")]
mod file;
#[cfg(feature = "full")]
mod table;
#[cfg(feature = "full")]
mod times;

use rehearsal_sim::plan::{Load, Plan};

use crate::diagnose;
use crate::files::Origin;
use crate::path::Path;
use crate::read::LoadContext;
use crate::report::Finding;
use crate::source::Sources;
use crate::tree::Tree;

/// Replaces the file name in `workload.recorded` with the file's arrival times, and returns
/// warnings and notes. `points` is the number of matrix points.
///
/// The path is relative to the scenario file that sets it, or to the main file for `--set`.
pub(crate) fn inline(
    tree: &mut Tree,
    texts: &[(usize, Origin)],
    sources: &mut Sources,
    points: u32,
) -> Result<Vec<Finding>, Finding> {
    let workload = tree.table_mut().and_then(|top| top.get_mut("workload"));
    let recorded = workload.and_then(Tree::table_mut).and_then(|table| table.get_mut("recorded"));
    let Some(recorded) = recorded else { return Ok(Vec::new()) };
    let (Some(name), site) = (recorded.as_str(), &recorded.site) else { return Ok(Vec::new()) };
    let (_, origin) = texts.iter().find(|(source, _)| *source == site.source).unwrap_or(&texts[0]);
    #[cfg(feature = "full")]
    {
        let mut findings = Vec::new();
        recorded.data = file::read(origin, name, site, sources, points, &mut findings)?;
        Ok(findings)
    }
    #[cfg(not(feature = "full"))]
    {
        let _ = (origin, sources, points);
        Err(diagnose::unreadable(
            Some(site.clone()),
            name,
            "CSV files need the cargo feature `full`",
        ))
    }
}

/// Warns about arrivals at or after the end of the run, unless `workload.stop` deliberately
/// excludes them and some arrivals remain.
pub(crate) fn warn_if_cut_off(ctx: &mut LoadContext<'_>, plan: &Plan) {
    let Some(workload) = &plan.workload else { return };
    let Load::Recorded(times) = &workload.load else { return };
    if times.is_empty() {
        return; // The scenario has only `[[request]]` tables.
    }
    let end = plan.duration;
    let late = times.iter().filter(|time| workload.start.after(**time).0 >= end.0).count();
    if late == times.len() || late > 0 && workload.stop.is_none_or(|stop| stop.0 > end.0) {
        let site = ctx.key_site(&Path::of("workload").key("recorded"));
        ctx.report(diagnose::arrivals_after_end(site, late, times.len(), end));
    }
}
