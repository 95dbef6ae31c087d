//! Reads the arrival times of a CSV file, within limits on its size.

use super::{table, times};
use crate::data_file::{self, MAX_LINES};
use crate::files::Origin;
use crate::report::Finding;
use crate::source::{Site, Sources};
use crate::tree::{Data, Tree};

/// The limit on arrivals summed over all matrix points, each of which holds its own copy.
const MAX_ARRIVALS_IN_MATRIX: usize = 25_000_000;

/// Reads the arrival times in the file `name`, which the scenario at `origin` refers to at `site`.
pub(super) fn read(
    origin: &Origin,
    name: &str,
    site: &Site,
    sources: &mut Sources,
    points: u32,
    findings: &mut Vec<Finding>,
) -> Result<Data, Finding> {
    let limit = MAX_LINES.min(MAX_ARRIVALS_IN_MATRIX / points.max(1) as usize);
    let (found, text) = data_file::open(origin, name, site, limit)?;
    let source = sources.add_file(found.shown, text, &found.bytes);
    let column = table::time_column(sources.text(source), source)?;
    let cells = column.cells(sources.text(source), findings)?;
    let times = times::arrivals(&column, &cells, findings)?;
    let items = times.into_iter().zip(cells).map(|(time, cell)| {
        let exact = serde_json::to_value(time).expect("a span serializes to a string");
        Tree { data: Data::Scalar(exact), key: cell.site.clone(), site: cell.site }
    });
    Ok(Data::List(items.collect()))
}
