//! Reads the percentile table that HdrHistogram and wrk2 print, as plain text or CSV.

use rehearsal_sim::time::Span;

use super::options::{Options, unit_in, words};
use super::{File, Measured, counted, quantiles};
use crate::data_file::column::SPREADSHEET_ERRORS;
use crate::data_file::numbers;
use crate::data_file::rows::{clean, rows};
use crate::report::Finding;
use crate::source::Site;

const MILLISECOND: u64 = 1_000_000;

/// The positions of the value, the percentile and the count in a row.
#[derive(Clone, Copy)]
struct Layout {
    /// `None` for columns that are aligned with spaces.
    delimiter: Option<u8>,
    columns: [usize; 3],
    /// The unit in the header, as in `Value(ms)`.
    unit: Option<u64>,
}

struct Table<'a> {
    layout: Layout,
    header: Site,
    rows: Vec<(Vec<String>, Site)>,
    /// The lines between the previous table and this one.
    titles: Vec<&'a str>,
    mean: Option<f64>,
}

pub(super) fn is_output(file: File<'_>) -> bool {
    let is_wrk = |line: &str| line.starts_with("Thread Stats") || line.contains("(HdrHistogram - ");
    file.lines().any(|(line, _)| layout(line).is_some() || is_wrk(line) || is_log(line))
}

/// Whether a line is an interval of a histogram log, which is compressed.
fn is_log(line: &str) -> bool {
    line.contains(",HISTF")
}

pub(super) fn read(file: File<'_>, options: &Options<'_>) -> Result<Measured, Finding> {
    let (table, description) = select(file, options)?;
    let rows = table.numbers()?;
    let Some(&[longest, end, total]) = rows.last().filter(|[.., total]| *total > 0.0) else {
        return Err(options
            .error("has no recorded values")
            .also(table.header, "this table is empty"));
    };
    // Some tools print percentiles from 0 to 100.
    if end != 1.0 && end != 100.0 {
        let (_, site) = &table.rows[rows.len() - 1];
        return Err(Finding::error(site.clone(), "the table ends before its maximum")
            .help("check that the file is complete"));
    }
    let stated = table.layout.unit.or_else(|| table.wrk2_unit(longest));
    let unit =
        options.unit(stated, &table.header)?.ok_or_else(|| options.no_unit(&table.header))?;
    let mut points = Vec::new();
    for (index, [value, percentile, count]) in rows.iter().enumerate() {
        // The count shows how far beyond this percentile the value extends.
        let next = rows.get(index + 1).map_or(1.0, |[_, next, _]| next / end);
        let span = quantiles::span(value * unit as f64);
        points.extend([(percentile / end, span), (next.min(count / total), span)]);
    }
    Ok(Measured {
        distribution: quantiles::of_points(&points),
        description: format!("{} of {description}", counted(total, "value")),
        mean: table.mean.map(|mean| mean * unit as f64).filter(|mean| *mean > 0.0),
    })
}

/// Returns the file's table and its name. `wrk2 --u_latency` adds a second one, which is skipped.
fn select<'a>(file: File<'a>, options: &Options<'_>) -> Result<(Table<'a>, &'static str), Finding> {
    let mut tables = tables(file);
    if tables.iter().any(|table| !table.has_title("Uncorrected")) {
        tables.retain(|table| !table.has_title("Uncorrected"));
    }
    if let [first, second, ..] = &tables[..] {
        return Err(Finding::error(
            second.header.clone(),
            "this file has several percentile tables",
        )
        .also(first.header.clone(), "the first table")
        .help("keep one run in the file"));
    }
    let Some(table) = tables.pop() else {
        let help = if file.lines().any(|(line, _)| is_log(line)) {
            "convert this histogram log with HistogramLogProcessor, and use its .hgrm file"
        } else {
            "save the whole output of `wrk2 --latency`; plain wrk prints too few percentiles"
        };
        return Err(options
            .error("has no table with the columns Value, Percentile and TotalCount")
            .help(help));
    };
    let name = match (table.has_title("Recorded Latency"), table.has_title("Uncorrected")) {
        (true, _) => "wrk2's corrected latency",
        (_, true) => "wrk2's uncorrected latency",
        _ => "an HdrHistogram",
    };
    Ok((table, name))
}

fn tables(file: File<'_>) -> Vec<Table<'_>> {
    let (mut tables, mut titles, mut is_open) = (Vec::<Table<'_>>::new(), Vec::new(), false);
    for (line, site) in file.lines() {
        if let Some(layout) = layout(line) {
            let titles = std::mem::take(&mut titles);
            tables.push(Table { layout, header: site, rows: Vec::new(), titles, mean: None });
            is_open = true;
            continue;
        }
        let Some(table) = tables.last_mut() else {
            titles.push(line);
            continue;
        };
        if let Some(rest) = line.trim_start_matches('#').strip_prefix("[Mean") {
            let mean = rest.trim_start_matches([' ', '=']).split(", ").next();
            table.mean = table.mean.or(mean.and_then(|mean| mean.parse().ok()));
            is_open = false;
        } else if !is_open {
            titles.push(line);
        } else if SPREADSHEET_ERRORS.iter().any(|code| line.starts_with(code)) {
            table.rows.push((Vec::new(), site));
        } else if !line.starts_with('#') {
            let cells = cells(line, table.layout.delimiter);
            let count = table.layout.columns[2];
            let is_row =
                cells.get(count).is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
            // Text ends a complete table. Inside a table it is an invalid row.
            if !is_row && table.is_complete() {
                is_open = false;
                titles.push(line);
            } else if !cells.is_empty() {
                table.rows.push((cells, site));
            }
        }
    }
    tables
}

fn cells(line: &str, delimiter: Option<u8>) -> Vec<String> {
    // hdrhistogram-go separates the names with tabs, but the numbers with spaces.
    let Some(delimiter) = delimiter.filter(|it| *it != b'\t' || line.contains('\t')) else {
        return line.split_whitespace().map(|cell| clean(cell).to_owned()).collect();
    };
    let row = rows(line, 0, 0, delimiter).next();
    row.iter().flat_map(|row| &row.cells).map(|cell| clean(cell).to_owned()).collect()
}

/// Parses a header such as `Value  Percentile  TotalCount  1/(1-Percentile)`.
fn layout(line: &str) -> Option<Layout> {
    if !line.as_bytes().windows(10).any(|word| word.eq_ignore_ascii_case(b"percentile")) {
        return None;
    }
    let line = line.trim_start_matches('#');
    [Some(b','), Some(b';'), Some(b'|'), Some(b'\t'), None].into_iter().find_map(|delimiter| {
        let names = cells(line, delimiter);
        let find =
            |start: &str| names.iter().position(|name| words(name).concat().starts_with(start));
        let columns = [find("value")?, find("percentile")?, find("totalcount")?];
        Some(Layout { delimiter, columns, unit: unit_in(&names[columns[0]]) })
    })
}

impl Table<'_> {
    fn has_title(&self, words: &str) -> bool {
        self.titles.iter().any(|title| title.contains(words))
    }

    fn is_complete(&self) -> bool {
        let percentile = self.rows.last().and_then(|(cells, _)| cells.get(self.layout.columns[1]));
        percentile.is_some_and(|it| matches!(it.replace(',', ".").parse(), Ok(1.0_f64 | 100.0)))
    }

    /// Parses the value, the percentile and the count of each row.
    fn numbers(&self) -> Result<Vec<[f64; 3]>, Finding> {
        let Layout { delimiter, columns, .. } = self.layout;
        let mut percentiles = self.rows.iter().filter_map(|(cells, _)| cells.get(columns[1]));
        let mark = percentiles.find_map(|cell| numbers::implied_mark(cell));
        let mut parsed: Vec<[f64; 3]> = Vec::new();
        for (cells, site) in &self.rows {
            let error = |message: &str| {
                Finding::error(site.clone(), message).help("use the table as the tool printed it")
            };
            let number = |column: usize| {
                let text = numbers::normalize(cells.get(column)?, mark, delimiter.unwrap_or(b' '));
                text.ok()?.parse().ok().filter(|number: &f64| number.is_finite() && *number >= 0.0)
            };
            let [Some(value), Some(percentile), Some(count)] = columns.map(number) else {
                return Err(error("expected a value, a percentile and a count"));
            };
            let row = [value, percentile, count];
            if parsed.last().is_some_and(|last| last.iter().zip(row).any(|(old, new)| new < *old)) {
                return Err(error("this row has a smaller number than the row above it"));
            }
            parsed.push(row);
        }
        Ok(parsed)
    }

    /// wrk2 prints its table in milliseconds. Its summary has units, so a line such as
    /// `100.000%  12.93ms` reveals a fork that uses another one.
    fn wrk2_unit(&self, longest: f64) -> Option<u64> {
        let summary = self.titles.iter().rev().find_map(|line| line.strip_prefix("100.000%"));
        let Some(maximum) = summary.and_then(|text| Span::parse(text).ok()) else {
            return self.has_title("Detailed Percentile spectrum").then_some(MILLISECOND);
        };
        let fits = |unit: &u64| (0.5..2.0).contains(&(longest * *unit as f64 / maximum.0 as f64));
        [1, 1_000, MILLISECOND, 1_000_000_000].into_iter().find(fits)
    }
}
