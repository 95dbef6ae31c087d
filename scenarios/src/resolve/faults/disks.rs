//! Resolves disk faults.

use rehearsal_sim::plan::{DiskFault, Fault};
use serde::de::DeserializeOwned;

use super::FaultEnv;
use crate::diagnose;
use crate::language::{BitRot, DiskSlow, FaultTable};
use crate::path::Path;
use crate::read::LoadContext;
use crate::resolve::checked_distribution;
use crate::values::Names;

/// The fault types that this module handles.
pub(super) const KINDS: [&str; 8] = [
    "disk_stall",
    "disk_slow",
    "disk_full",
    "write_error",
    "read_error",
    "bit_rot",
    "misdirected_write",
    "wipe",
];

pub(super) fn fault(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    kind: &str,
    path: &Path,
    table: &FaultTable,
) -> Option<Fault> {
    match kind {
        "disk_slow" => {
            let DiskSlow { nodes, sync_latency } = parameters(ctx, path, &table.disk_slow)?;
            let distribution =
                checked_distribution(ctx, &path.key("sync_latency"), Some(sync_latency.clone()));
            disk_fault(ctx, env, nodes, &path.key("nodes"), DiskFault::Slow(distribution?))
        }
        "bit_rot" => {
            let BitRot { nodes, records } = parameters(ctx, path, &table.bit_rot)?;
            let records = records.unwrap_or(1);
            if records == 0 {
                ctx.report(diagnose::zero_bit_rot_records(ctx.site(&path.key("records"))));
                return None;
            }
            disk_fault(ctx, env, nodes, &path.key("nodes"), DiskFault::BitRot { records })
        }
        _ => {
            let (names, fault) = match kind {
                "disk_stall" => (&table.disk_stall, DiskFault::Stall),
                "disk_full" => (&table.disk_full, DiskFault::Full),
                "write_error" => (&table.write_error, DiskFault::WriteError),
                "read_error" => (&table.read_error, DiskFault::ReadError),
                "misdirected_write" => (&table.misdirected_write, DiskFault::MisdirectedWrite),
                _ => (&table.wipe, DiskFault::Wipe),
            };
            disk_fault(ctx, env, names.as_ref()?, path, fault)
        }
    }
}

/// Returns a fault's parameter table. Rejects a list, which serde would also accept for a struct.
fn parameters<'t, T: DeserializeOwned>(
    ctx: &mut LoadContext<'_>,
    path: &Path,
    table: &'t Option<T>,
) -> Option<&'t T> {
    let tree = ctx.tree.at(path)?;
    if tree.table().is_none() {
        ctx.report(diagnose::table_expected(tree, path));
        return None;
    }
    table.as_ref()
}

fn disk_fault(
    ctx: &mut LoadContext<'_>,
    env: FaultEnv<'_>,
    names: &Names,
    path: &Path,
    fault: DiskFault,
) -> Option<Fault> {
    let target = env.cluster.target(ctx, names, path)?;
    Some(Fault::Disk { target, fault })
}
