//! Parameter matrices. Each axis is a setting with a list of values, and each combination of values
//! is a point.

pub(crate) mod range;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rehearsal_core::sort::CompactSort;
use serde_json::Value;

use crate::assign;
use crate::diagnose;
use crate::path::{Path, Step};
use crate::report::{Finding, Severity};
use crate::source::{Site, Sources};
use crate::toml_text;
use crate::tree::{Data, Tree};

/// The maximum number of points in a matrix.
pub const MAX_POINTS: u32 = 1000;

/// The value of one axis at a matrix point.
#[derive(Clone, Debug, PartialEq)]
pub struct Setting {
    /// The setting's key, such as `network.loss`.
    pub key: String,
    /// The setting's value.
    pub value: Value,
}

impl Setting {
    /// Formats the value for display: a string without quotes, and any other value as TOML.
    pub fn label(&self) -> String {
        match &self.value {
            Value::String(text) => text.clone(),
            other => toml_text::value(other),
        }
    }
}

/// One point of a matrix.
#[derive(Clone, Debug, PartialEq)]
pub struct Point {
    /// The point's number, starting at 1.
    pub number: u32,
    /// The total number of points in the matrix, at most [`MAX_POINTS`].
    pub of: u32,
    /// One setting per axis, in axis order.
    pub settings: Vec<Setting>,
}

impl Point {
    /// Formats the settings on one line: `cluster.servers = 3, network.loss = 0.05`.
    pub fn label(&self) -> String {
        let one = |setting: &Setting| format!("{} = {}", setting.key, setting.label());
        self.settings.iter().map(one).collect::<Vec<_>>().join(", ")
    }
}

/// One axis of a matrix.
#[derive(Clone, Debug, PartialEq)]
pub struct Axis {
    /// The key of the setting that the axis varies, such as `network.loss`. Commas separate several.
    pub key: String,
    /// The axis values, in source order.
    pub values: Vec<Setting>,
}

/// A matrix axis with the source locations of its key and values.
#[derive(Clone, Debug)]
pub(crate) struct SpannedAxis {
    /// The settings that take each value.
    paths: Vec<Path>,
    key: Site,
    values: Vec<Tree>,
    /// Whether it comes from `--matrix`, which accepts ranges.
    is_flag: bool,
}

/// Parses the key of an axis, which is one setting or several with commas between them.
fn parse_key(key: &str) -> Option<Vec<Path>> {
    key.split(',').map(Path::parse).collect()
}

fn key_of(paths: &[Path]) -> String {
    Vec::from_iter(paths.iter().map(Path::to_string)).join(",")
}

/// The axes of a scenario's matrix. The last axis varies fastest.
#[derive(Clone, Debug)]
pub(crate) struct Matrix {
    /// The location of `[matrix]`, or of the first `--matrix` argument.
    pub(crate) site: Site,
    axes: Vec<SpannedAxis>,
}

/// Rewrites the axes of one file to dotted keys such as `"network.loss"`, even if they were written
/// as nested tables, so that files can be merged axis by axis.
pub(crate) fn flatten(tree: &mut Tree, findings: &mut Vec<Finding>) {
    let Some(matrix) = tree.table_mut().and_then(|top| top.get_mut("matrix")) else { return };
    let Some(table) = matrix.table() else {
        findings.push(diagnose::table_expected(matrix, &Path::of("matrix")));
        return;
    };
    let mut axes = BTreeMap::new();
    collect(table, &Path::default(), &mut axes, findings);
    matrix.data = Data::Table(axes);
}

fn collect(
    table: &BTreeMap<String, Tree>,
    at: &Path,
    axes: &mut BTreeMap<String, Tree>,
    findings: &mut Vec<Finding>,
) {
    let mut entries: Vec<_> = table.iter().collect();
    entries.compact_sort_by_key(|(_, value)| value.key.start);
    for (key, value) in entries {
        let Some(mut paths) = parse_key(key) else {
            findings.push(diagnose::set_bad_key(value.key.clone()));
            continue;
        };
        if paths.len() > 1 && (!at.0.is_empty() || value.table().is_some()) {
            findings.push(diagnose::bad_axis_key(value.key.clone()));
            continue;
        }
        paths[0] = at.join(&paths[0]);
        let path = &paths[0];
        match &value.data {
            Data::Table(inner) => collect(inner, path, axes, findings),
            Data::Scalar(_) => findings.push(diagnose::axis_without_list(value)),
            Data::List(_) => {
                if let Some(earlier) = axes.insert(key_of(&paths), value.clone()) {
                    let twice = diagnose::duplicate_axis(value.key.clone(), earlier.key, path);
                    findings.push(twice);
                }
            }
        }
    }
}

/// Removes `[matrix]` from the tree and combines it with the `--matrix` arguments in `flags`.
/// Returns `None` if there is no matrix or it is invalid.
pub(crate) fn take(
    tree: &mut Tree,
    sources: &mut Sources,
    flags: &[String],
    findings: &mut Vec<Finding>,
) -> Option<Matrix> {
    let written = tree.table_mut().and_then(|top| top.remove("matrix"));
    let mut site = written.as_ref().map(|matrix| matrix.site.clone());
    let mut axes = Vec::new();
    for (key, value) in written.iter().filter_map(Tree::table).flatten() {
        let paths = parse_key(key).expect("`flatten` made every axis key a valid path");
        let values = value.list().unwrap_or_default().to_vec();
        axes.push(SpannedAxis { paths, key: value.key.clone(), values, is_flag: false });
    }
    // The axes of a base file come first. Base files are read later, so they have higher source
    // indexes.
    axes.compact_sort_by_key(|axis| (Reverse(axis.key.source), axis.key.start));
    for flag in flags {
        let Some(axis) = parse_flag(sources, flag, findings) else { continue };
        site.get_or_insert_with(|| axis.key.clone());
        match axes.iter_mut().find(|known| known.paths.iter().all(|it| axis.paths.contains(it))) {
            Some(known) => *known = axis,
            None => axes.push(axis),
        }
    }
    let site = site?;
    let before = findings.len();
    if axes.is_empty() && findings.is_empty() {
        findings.push(diagnose::matrix_without_axes(site.clone()));
    }
    validate_axes(&axes, findings);
    let matrix = Matrix { site, axes };
    if matrix.count().is_none_or(|count| count > MAX_POINTS) {
        let sizes: Vec<usize> = matrix.axes.iter().map(|axis| axis.values.len()).collect();
        findings.push(diagnose::matrix_too_large(matrix.site.clone(), &sizes, MAX_POINTS));
    }
    (findings.len() == before).then_some(matrix)
}

/// Parses the argument of `--matrix key=a,b,c` into an axis.
fn parse_flag(
    sources: &mut Sources,
    text: &str,
    findings: &mut Vec<Finding>,
) -> Option<SpannedAxis> {
    let source = sources.add("--matrix", text);
    let Some((key, values)) = text.split_once('=').filter(|(_, values)| !values.trim().is_empty())
    else {
        findings.push(diagnose::matrix_flag_without_values(Site::new(source, 0..text.len())));
        return None;
    };
    let site = assign::trimmed(source, text, 0, key.len());
    let Some(paths) = parse_key(key) else {
        findings.push(diagnose::bad_axis_key(site));
        return None;
    };
    let before = findings.len();
    let mut read = Vec::new();
    for (from, to) in split_list(values) {
        let value_site = assign::trimmed(source, text, key.len() + 1 + from, key.len() + 1 + to);
        let value = &text[value_site.span()];
        if value.is_empty() {
            findings.push(diagnose::axis_value_missing(value_site));
            continue;
        }
        match range::expand(value).filter(|_| paths != [Path::of("title")]) {
            None => read.extend(assign::read(value, value_site, findings)),
            Some(Ok(values)) => read.extend(values.iter().filter_map(|value| {
                let tree = assign::read(value, value_site.clone(), findings)?;
                Some(Tree { site: value_site.clone(), key: value_site.clone(), ..tree })
            })),
            Some(Err(why)) => findings.push(
                Finding::error(value_site, why)
                    .help("write START..END:STEP, like 100/s..900/s:100/s"),
            ),
        }
    }
    (findings.len() == before).then_some(SpannedAxis {
        paths,
        key: site,
        values: read,
        is_flag: true,
    })
}

/// Splits a list at its commas, except those inside brackets, braces or quotes. Returns the byte
/// range of each item.
pub(crate) fn split_list(text: &str) -> Vec<(usize, usize)> {
    let (mut pieces, mut from, mut depth) = (Vec::new(), 0, 0_usize);
    let mut quote = None;
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match (quote, c) {
            (Some('"'), '\\') => {
                chars.next();
            }
            (Some(open), c) if open == c => quote = None,
            (Some(_), _) => {}
            (None, '"' | '\'') => quote = Some(c),
            (None, '[' | '{') => depth += 1,
            (None, ']' | '}') => depth = depth.saturating_sub(1),
            (None, ',') if depth == 0 => {
                pieces.push((from, at));
                from = at + 1;
            }
            (None, _) => {}
        }
    }
    pieces.push((from, text.len()));
    pieces
}

/// Reports forbidden, overlapping and empty axes, and duplicate values.
fn validate_axes(axes: &[SpannedAxis], findings: &mut Vec<Finding>) {
    let keys = axes.iter().flat_map(|axis| axis.paths.iter().map(move |path| (axis, path)));
    for (at, (axis, path)) in keys.clone().enumerate() {
        if let [Step::Key(first), ..] = path.0.as_slice()
            && ["extends", "matrix", "seed"].contains(&first.as_str())
        {
            findings.push(diagnose::forbidden_axis(axis.key.clone(), first));
        }
        let earlier = keys
            .clone()
            .take(at)
            .find(|(_, other)| other.is_prefix_of(path) || path.is_prefix_of(other));
        if let Some((earlier, _)) = earlier {
            findings.push(diagnose::axes_overlap(
                (axis.key.clone(), &key_of(&axis.paths)),
                (earlier.key.clone(), &key_of(&earlier.paths)),
            ));
        }
    }
    for axis in axes {
        if axis.values.is_empty() {
            findings.push(diagnose::axis_without_values(axis.key.clone()));
        }
        // Bound the quadratic search for duplicates. A longer axis is rejected for its length
        // anyway.
        let values: Vec<Value> =
            axis.values.iter().take(MAX_POINTS as usize).map(Tree::to_json).collect();
        for (later, value) in values.iter().enumerate() {
            if let Some(first) = values[..later].iter().position(|other| other == value) {
                let sites = [later, first].map(|index| axis.values[index].site.clone());
                findings.push(diagnose::duplicate_axis_value(sites));
            }
        }
    }
}

impl Matrix {
    /// Returns the number of points, or `None` if it overflows a `u32`.
    fn count(&self) -> Option<u32> {
        let sizes = self.axes.iter().map(|axis| u32::try_from(axis.values.len()).ok());
        sizes.into_iter().try_fold(1_u32, |count, size| count.checked_mul(size?))
    }

    /// Returns the number of points, which is at most [`MAX_POINTS`].
    pub(crate) fn points(&self) -> u32 {
        self.count().expect("an oversized matrix is rejected when it is read")
    }

    /// Returns the keys that the axes set.
    pub(crate) fn paths(&self) -> impl Iterator<Item = &Path> {
        self.axes.iter().flat_map(|axis| &axis.paths)
    }

    /// The key of the axis that would overwrite a command-line override of `path`.
    pub(crate) fn axis_over(&self, path: &Path) -> Option<String> {
        let hides = |axis: &&SpannedAxis| axis.paths.iter().any(|own| own.is_prefix_of(path));
        self.axes.iter().find(hides).map(|axis| key_of(&axis.paths))
    }

    /// Whether `site` lies within an axis key or value. A diagnostic there need not name its matrix
    /// point.
    pub(crate) fn covers(&self, site: &Site) -> bool {
        let inside = |outer: &Site| {
            outer.source == site.source && outer.start <= site.start && site.end <= outer.end
        };
        self.axes
            .iter()
            .any(|axis| inside(&axis.key) || axis.values.iter().any(|value| inside(&value.site)))
    }

    /// Keeps only the first error for each range in `--matrix`, and adds a hint if the range lacks
    /// a step.
    pub(crate) fn explain_ranges(&self, findings: &mut Vec<Finding>) {
        let axes = self.axes.iter().filter(|axis| axis.is_flag);
        for values in axes.flat_map(|axis| axis.values.chunk_by(|a, b| a.site == b.site)) {
            let (site, value, mut errors) = (&values[0].site, values[0].to_json(), 0);
            findings.retain_mut(|finding| {
                if finding.severity() != Severity::Error || finding.site() != Some(site) {
                    return true;
                }
                let unreadable = value.as_str().filter(|_| finding.is_unreadable());
                if let Some(example) = unreadable.and_then(range::with_step) {
                    *finding = Finding::error(site.clone(), "this range needs a step")
                        .help(format!("write START..END:STEP, like {example}"));
                }
                errors += 1;
                errors == 1 || values.len() == 1
            });
        }
    }

    /// Returns the axes without their source locations.
    pub(crate) fn public_axes(&self) -> Vec<Axis> {
        let axis = |axis: &SpannedAxis| {
            let key = key_of(&axis.paths);
            let value = |value: &Tree| Setting { key: key.clone(), value: value.to_json() };
            Axis { values: axis.values.iter().map(value).collect(), key }
        };
        self.axes.iter().map(axis).collect()
    }

    /// Returns each axis with its value at point `number`, counted from 1. The last axis varies
    /// fastest.
    fn values_at(&self, number: u32) -> Vec<(&SpannedAxis, &Tree)> {
        let mut rest = (number - 1) as usize;
        let mut chosen = Vec::new();
        for axis in self.axes.iter().rev() {
            chosen.push((axis, &axis.values[rest % axis.values.len()]));
            rest /= axis.values.len();
        }
        chosen.reverse();
        chosen
    }

    /// Returns the point with the given number, counted from 1.
    pub(crate) fn point(&self, number: u32) -> Point {
        let setting = |(axis, value): (&SpannedAxis, &Tree)| Setting {
            key: key_of(&axis.paths),
            value: value.to_json(),
        };
        let settings = self.values_at(number).into_iter().map(setting).collect();
        Point { number, of: self.points(), settings }
    }

    /// Returns all points in order.
    pub(crate) fn list(&self) -> Vec<Point> {
        (1..=self.points()).map(|number| self.point(number)).collect()
    }

    /// Applies the settings of point `number` to the tree.
    pub(crate) fn set(&self, tree: &mut Tree, number: u32, findings: &mut Vec<Finding>) {
        for (axis, value) in self.values_at(number) {
            let mut value = value.clone();
            value.key = axis.key.clone();
            for path in &axis.paths {
                findings.extend(assign::put(tree, path, value.clone(), &axis.key).err());
            }
        }
    }
}

/// The maximum number of matrix points that an error lists.
const MAX_LISTED_POINTS: usize = 12;

/// The error for loading a single plan from a matrix scenario without `--point`.
pub(crate) fn missing_point(site: Site, points: &[Point]) -> Finding {
    let count = points.len();
    let what = match count {
        1 => "this scenario has a matrix of 1 point: select it with --point 1".to_owned(),
        _ => format!("this scenario has a matrix of {count} points: select one with --point"),
    };
    let mut finding = Finding::error(site, what);
    for point in points.iter().take(MAX_LISTED_POINTS) {
        finding = finding.help(format!("--point {} is {}", point.number, point.label()));
    }
    if count > MAX_LISTED_POINTS {
        finding = finding.help(format!("... and so on, up to --point {count}"));
    }
    finding.help("`rehearsal run` without --point runs them all, and reports them on one page")
}

/// Adds the first affected matrix point to a diagnostic that applies to only some points.
pub(crate) fn at_point(finding: Finding, first: &Point, points: usize) -> Finding {
    let more = match points {
        1 => String::new(),
        _ => format!(" and {} more", points - 1),
    };
    finding.help(format!("this occurs at point {}{more}: {}", first.number, first.label()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_and_quoted_commas_do_not_split() {
        let cut = |text: &str| {
            let pieces = split_list(text).into_iter().map(|(from, to)| text[from..to].to_owned());
            pieces.collect::<Vec<_>>()
        };
        assert_eq!(cut("3,5, 7"), ["3", "5", " 7"]);
        assert_eq!(cut("1ms,{ a = 1, b = 2 },[1,[2,3]]"), ["1ms", "{ a = 1, b = 2 }", "[1,[2,3]]"]);
        assert_eq!(cut(r#""a,\",b",'c,\',d"#), [r#""a,\",b""#, r"'c,\'", "d"]);
        assert_eq!(cut(""), [""]);
        assert_eq!(cut("a,,b,"), ["a", "", "b", ""]);
        assert_eq!(cut("]],a"), ["]]", "a"]);
    }
}
