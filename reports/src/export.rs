//! The plots of a page as standalone SVG files, with their data as CSV.

use std::collections::BTreeSet;

use rehearsal_sim::record::Record;
use rehearsal_sim::simulation::Digest;
use serde::{Deserialize, Serialize};

use crate::chart::Figure;
use crate::chart::table::{Cell, Table};

const MAX_NAME: usize = 100;

/// One exported plot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExportedPlot {
    /// A file name without extension, unique within the page: `p99-latency-by-offered-load`.
    pub name: String,
    /// The plot, with its title, legend and a white background.
    pub svg: String,
    /// The plotted values, with units in the headings.
    pub csv: String,
}

/// Formats text as CSV that a spreadsheet does not evaluate. Not a stable API.
#[doc(hidden)]
pub fn csv(headings: &[&str], rows: Vec<Vec<String>>) -> String {
    let rows = rows.into_iter().map(|row| row.into_iter().map(Cell::Text).collect()).collect();
    Table { rows, ..Table::new(headings) }.csv()
}

/// The plots of a run report.
pub fn run(record: &Record) -> Vec<ExportedPlot> {
    let subtitle = format!("{} · seed {}", record.head.title, record.head.seed);
    all(&crate::plot::figures(record), &subtitle)
}

/// Whether `csv` is the unmodified file that was exported together with `svg`.
pub fn is_data_of(csv: &str, svg: &str) -> bool {
    svg.contains(&checksum("CSV", csv))
}

/// Whether `svg` is an exported plot that has not been edited.
pub fn is_unmodified(svg: &str) -> bool {
    svg.rsplit_once("<metadata>").is_some_and(|(content, _)| close(content) == svg)
}

/// Appends a digest of `content` and the closing `svg` tag.
fn close(content: &str) -> String {
    format!("{content}{}</svg>\n", checksum("SVG", content))
}

fn checksum(format: &str, content: &str) -> String {
    let mut digest = Digest::default();
    digest.text(content);
    format!("<metadata>{format} digest {digest}</metadata>")
}

pub(crate) fn all(figures: &[Figure], subtitle: &str) -> Vec<ExportedPlot> {
    let mut names = BTreeSet::new();
    let export = |(figure, stem, csv): (&Figure, String, String)| {
        let (mut name, mut copy) = (stem.clone(), 1);
        while !names.insert(name.clone()) {
            copy += 1;
            name = format!("{stem}-{copy}");
        }
        let svg = close(&figure.standalone(subtitle).replace("</svg>\n", &checksum("CSV", &csv)));
        ExportedPlot { name, svg, csv }
    };
    let mut files = Vec::new();
    for figure in figures {
        let stem = file_stem(&figure.title);
        let former =
            figure.former.as_ref().map(|(title, csv)| (figure, file_stem(title), csv.clone()));
        if former.as_ref().is_none_or(|former| former.1 != stem) {
            files.push((figure, stem, figure.chart.table.csv()));
        }
        files.extend(former);
    }
    files.into_iter().map(export).collect()
}

fn file_stem(title: &str) -> String {
    let words = title.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut stem = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    stem.truncate(MAX_NAME);
    if stem.is_empty() { "plot".to_owned() } else { stem }
}
