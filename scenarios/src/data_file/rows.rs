//! Splits CSV text into rows that keep their source locations.

use std::io::{Cursor, SeekFrom};
use std::ops::Range;

use csv::{Position, ReaderBuilder, StringRecord};

use crate::source::Site;

const SUMMARY_LABELS: [&str; 5] = ["total", "totals", "grand total", "sum", "average"];

#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) cells: StringRecord,
    pub(crate) site: Site,
}

impl Row {
    /// The cell at `index` without padding and quotes, or an empty string if the row is shorter.
    pub(crate) fn cell(&self, index: usize) -> &str {
        clean(self.cells.get(index).unwrap_or_default())
    }

    pub(crate) fn is_summary(&self) -> bool {
        let mut labels = self.cells.iter().map(|cell| clean(cell).to_lowercase());
        labels.any(|label| SUMMARY_LABELS.contains(&label.trim_end_matches(':')))
    }

    /// The number of cells up to the last one that is not empty.
    pub(crate) fn filled(&self) -> usize {
        self.cells.len() - self.cells.iter().rev().take_while(|cell| clean(cell).is_empty()).count()
    }
}

/// The delimiters to try: the usual ones, or the one that a first line such as `sep=;` declares.
pub(crate) fn delimiters(text: &str) -> &[u8] {
    let first = text.lines().next().unwrap_or_default().trim_matches('"');
    match first.strip_prefix("sep=").map(str::as_bytes) {
        Some(declared @ [_]) => declared,
        _ => b",;\t|",
    }
}

/// The rows from byte `from` on, without comments and blank rows.
pub(crate) fn rows(
    text: &str,
    source: usize,
    from: usize,
    delimiter: u8,
) -> impl Iterator<Item = Row> {
    let mut builder = ReaderBuilder::new();
    builder.has_headers(false).flexible(true).comment(Some(b'#')).delimiter(delimiter);
    let mut reader = builder.from_reader(&text.as_bytes()[from..]);
    let (mut record, mut end) = (StringRecord::new(), from);
    std::iter::from_fn(move || {
        while reader.read_record(&mut record).expect("UTF-8 in memory, split at ASCII") {
            let previous = end;
            end = from + usize::try_from(reader.position().byte()).expect("an offset in memory");
            if record.iter().all(|cell| clean(cell).is_empty()) {
                continue;
            }
            let mut raw = text[previous..end].trim_start_matches(['\r', '\n']);
            while let Some((_, rest)) = raw.strip_prefix('#').and_then(|c| c.split_once('\n')) {
                raw = rest.trim_start_matches(['\r', '\n']);
            }
            let start = end - raw.len();
            let site = Site::new(source, start..start + raw.trim_end_matches(['\r', '\n']).len());
            return Some(Row { cells: join_padded_quotes(&record), site });
        }
        None
    })
}

/// The comment lines in a byte range, each parsed as a row without its `#`.
pub(crate) fn comment_rows(
    text: &str,
    source: usize,
    range: Range<usize>,
    delimiter: u8,
) -> impl Iterator<Item = Row> {
    let mut end = range.start;
    // Building a reader is slow, so all lines share one.
    let mut reader = None;
    text[range].split_inclusive('\n').filter_map(move |line| {
        end += line.len();
        let content = line.strip_prefix('#')?.trim_start_matches('#');
        let start = end - content.len();
        let content = content.trim_end_matches(['\r', '\n']);
        let reader = reader.get_or_insert_with(|| {
            let mut builder = ReaderBuilder::new();
            builder.has_headers(false).flexible(true).delimiter(delimiter);
            builder.from_reader(Cursor::new(""))
        });
        *reader.get_mut() = Cursor::new(content);
        reader.seek_raw(SeekFrom::Start(0), Position::new()).ok()?;
        let cells = join_padded_quotes(&reader.records().next()?.ok()?);
        Some(Row { cells, site: Site::new(source, start..start + content.len()) })
    })
}

/// Rejoins a quoted cell that follows a space, as in `1, "a, b"`, which strict CSV splits.
fn join_padded_quotes(record: &StringRecord) -> StringRecord {
    let mut joined = StringRecord::with_capacity(record.as_slice().len(), record.len());
    let has_odd_quotes = |cell: &str| cell.matches('"').count() % 2 == 1;
    let mut cells = record.iter();
    while let Some(cell) = cells.next() {
        if cell.starts_with(' ')
            && cell.trim_start().starts_with('"')
            && has_odd_quotes(cell)
            && let Some(last) = cells.clone().position(has_odd_quotes)
        {
            let parts = cells.by_ref().take(last + 1);
            joined.push_field(&parts.fold(cell.to_owned(), |all, part| all + "," + part));
        } else {
            joined.push_field(cell);
        }
    }
    joined
}

pub(crate) fn starts_with_digit(cell: &str) -> bool {
    cell.starts_with(|c: char| c.is_ascii_digit())
}

pub(crate) fn clean(cell: &str) -> &str {
    cell.trim_matches(|c: char| c.is_whitespace() || matches!(c, '"' | '\u{feff}' | '\u{200b}'))
}

pub(crate) fn first_line(text: &str, site: &Site) -> Site {
    let length = text[site.span()].lines().next().map_or(0, str::len);
    Site::new(site.source, site.start..site.start + length)
}
