//! Diagnostics for `[matrix]`, `--matrix` and `--point`.

use super::serde_errors;
use crate::path::Path;
use crate::report::Finding;
use crate::source::Site;
use crate::tree::Tree;

pub(crate) fn axis_without_list(tree: &Tree) -> Finding {
    let found = serde_errors::describe(tree);
    let finding =
        Finding::error(tree.site.clone(), format!("expected a list of axis values, found {found}"));
    finding.help("write the values in brackets, like [3, 5, 7]")
}

pub(crate) fn duplicate_axis(site: Site, earlier: Site, path: &Path) -> Finding {
    Finding::error(site, format!("duplicate axis `{path}`"))
        .also(earlier, "first defined here")
        .help("put all of its values in one list")
}

pub(crate) fn axes_overlap((site, path): (Site, &str), (there, other): (Site, &str)) -> Finding {
    Finding::error(site, format!("axes `{path}` and `{other}` overlap"))
        .also(there, "also set here")
        .help("keep one of them; an axis can have whole tables as values")
}

pub(crate) fn bad_axis_key(site: Site) -> Finding {
    super::set_bad_key(site)
        .help("to give several keys the same value, write each in full: \"network.loss,network.duplicate\"")
}

pub(crate) fn axis_without_values(site: Site) -> Finding {
    Finding::error(site, "this axis has no values")
        .help("write at least one, like [3, 5, 7], or remove the axis")
}

pub(crate) fn axis_value_missing(site: Site) -> Finding {
    Finding::error(site, "missing axis value")
        .help("write --matrix key=a,b,c, and quote any value that contains a comma")
}

pub(crate) fn duplicate_axis_value([site, earlier]: [Site; 2]) -> Finding {
    Finding::error(site, "duplicate axis value")
        .also(earlier, "first listed here")
        .help("remove one; use --seeds to run a point several times")
}

pub(crate) fn forbidden_axis(site: Site, key: &str) -> Finding {
    match key {
        "seed" => {
            Finding::error(site, "`seed` cannot be an axis: every point runs with the same seeds")
                .help("select the seeds with --seeds 0..50")
        }
        "matrix" => Finding::error(site, "matrices cannot be nested")
            .help("name a setting, like \"network.loss\""),
        _ => Finding::error(site, "`extends` cannot be an axis")
            .help("create one file for each base scenario, and use `rehearsal compare`"),
    }
}

pub(crate) fn matrix_without_axes(site: Site) -> Finding {
    Finding::error(site, "this matrix has no axes")
        .help("add one, like \"cluster.servers\" = [3, 5, 7], or remove [matrix]")
}

pub(crate) fn matrix_too_large(site: Site, sizes: &[usize], max: u32) -> Finding {
    let product: Vec<String> = sizes.iter().map(usize::to_string).collect();
    let points = sizes.iter().try_fold(1_usize, |points, size| points.checked_mul(*size));
    let points = points.map_or("too many".to_owned(), |points| points.to_string());
    let sum = if sizes.len() > 1 { format!("{} = ", product.join(" x ")) } else { String::new() };
    Finding::error(site, format!("the matrix has {sum}{points} points; the limit is {max}"))
        .help("shorten an axis, or override one with --matrix key=a,b")
}

pub(crate) fn matrix_flag_without_values(site: Site) -> Finding {
    Finding::error(site, "`--matrix` requires a key and a list of values")
        .help("write --matrix key=a,b,c, like --matrix network.loss=0,0.01,0.05")
}

pub(crate) fn set_matrix(site: Site) -> Finding {
    Finding::error(site, "`--set` cannot change the matrix")
        .help("use --matrix key=a,b,c to add or replace an axis")
}

pub(crate) fn set_axis(site: Site, path: &Path, axis: &str) -> Finding {
    Finding::error(site, format!("cannot override `{path}` because it is a matrix axis"))
        .help(format!("use --matrix {axis}=... to restrict the axis to this value"))
}

pub(crate) fn no_such_point(site: Site, points: u32) -> Finding {
    if points == 0 {
        return Finding::error(site, "`--point` requires a scenario with a [matrix]")
            .help("omit --point, or add an axis: --matrix network.loss=0,0.01,0.05");
    }
    Finding::error(site, "matrix point out of range")
        .help(format!("points are numbered from 1 to {points}"))
}
