//! Reads one column of a CSV file.

use super::rows::{Row, clean, comment_rows, first_line, rows, starts_with_digit};
use crate::diagnose;
use crate::report::Finding;
use crate::source::Site;

/// Spreadsheet error codes. They start with `#`, so they would otherwise be skipped as comments.
pub(crate) const SPREADSHEET_ERRORS: [&str; 6] =
    ["#N/A", "#VALUE!", "#REF!", "#DIV/0!", "#NUM!", "#NAME?"];

/// A header row, and the position of the column to read.
pub(crate) struct Header {
    pub(crate) row: Row,
    pub(crate) index: usize,
    pub(crate) delimiter: u8,
}

pub(crate) struct Cell {
    pub(crate) text: String,
    pub(crate) site: Site,
}

/// Decides whether to read a row. It also receives whether the row is the last one.
pub(crate) type RowFilter<'a> = dyn FnMut(&Row, bool, &mut Vec<Finding>) -> bool + 'a;

impl Header {
    /// Reads the column's cells in the rows that `keep` accepts. `is_value` recognizes a valid cell.
    pub(crate) fn cells(
        &self,
        text: &str,
        is_value: &dyn Fn(&str) -> bool,
        keep: &mut RowFilter<'_>,
        findings: &mut Vec<Finding>,
    ) -> Result<Vec<Cell>, Finding> {
        let (source, body) = (self.row.site.source, self.row.site.end);
        for (offset, _) in text[body..].match_indices("\n#") {
            let start = body + offset + 1;
            if let Some(code) =
                SPREADSHEET_ERRORS.iter().find(|code| text[start..].starts_with(*code))
            {
                let site = Site::new(source, start..start + code.len());
                return Err(diagnose::invalid_cell(
                    site,
                    &format!("`{code}` is a spreadsheet error"),
                ));
            }
        }
        let mut cells = Vec::new();
        let possible_rows = |range| {
            comment_rows(text, source, range, self.delimiter)
                .filter(|row| self.fits_comment(row) && is_value(row.cell(self.index)))
        };
        let mut plain = rows(text, source, body, self.delimiter).peekable();
        // If every row starts with `#`, treat the rows as data and not as comments.
        let marked = plain.peek().is_none().then(|| possible_rows(body..text.len()));
        let mut rows = plain.chain(marked.into_iter().flatten()).peekable();
        let (mut end, mut commented) = (body, Vec::new());
        while let Some(row) = rows.next() {
            commented.extend(possible_rows(end..row.site.start).map(|row| row.site));
            end = row.site.end;
            let raw = &text[row.site.span()];
            // The csv crate lets an unclosed quote swallow the rows after it.
            let is_closed =
                |cell: &str| raw.contains(&format!("\"{}\"", cell.replace('"', "\"\"")));
            if raw.contains('\n') && row.cells.iter().any(|c| c.contains('\n') && !is_closed(c)) {
                return Err(diagnose::unclosed_quote(first_line(text, &row.site)));
            }
            if !keep(&row, rows.peek().is_none(), findings) {
                continue;
            }
            let text = self.cell(&row, findings)?;
            let skipped: usize = row.cells.iter().take(self.index).map(|cell| cell.len() + 1).sum();
            let offset = raw.get(skipped..).and_then(|rest| rest.find(&text));
            let start = offset.map(|offset| row.site.start + skipped + offset);
            let site = start.map_or(row.site, |start| Site::new(source, start..start + text.len()));
            cells.push(Cell { text, site });
        }
        drop(rows);
        commented.extend(possible_rows(end..text.len()).map(|row| row.site));
        findings.extend(
            commented.first().map(|site| diagnose::commented_rows(site.clone(), commented.len())),
        );
        Ok(cells)
    }

    /// Whether a comment could also be a row whose first cell starts with `#`, such as an id.
    fn fits_comment(&self, row: &Row) -> bool {
        self.index > 0
            && !row.cells[0].starts_with(char::is_whitespace)
            && row.cells.len() >= self.row.filled()
            && row.filled() <= self.row.cells.len()
    }

    /// Checks the length of a row and returns its cell in the column. Only the first irregular row gets a
    /// warning or note.
    fn cell(&self, row: &Row, findings: &mut Vec<Finding>) -> Result<String, Finding> {
        let (found, expected) = (row.cells.len(), self.row.cells.len());
        let may_be_split =
            self.delimiter == b',' && row.cells.get(self.index + 1).is_some_and(starts_with_digit);
        if (found, expected) == (2, 1) && may_be_split {
            if findings.is_empty() {
                findings.push(diagnose::comma_in_number(row.site.clone()));
            }
            return Ok(format!("{},{}", clean(&row.cells[0]), clean(&row.cells[1])));
        }
        let is_long = found > expected && (may_be_split || row.filled() > expected);
        let is_short = found < self.row.filled();
        // A short row is acceptable only if the value is in the first column, which a missing cell
        // cannot shift.
        if is_long || is_short && self.index > 0 {
            return Err(diagnose::ragged_row(row.site.clone(), found, expected));
        }
        if is_short && findings.is_empty() {
            findings.push(diagnose::short_row(row.site.clone(), found, expected));
        }
        Ok(clean(&row.cells[self.index]).to_owned())
    }
}
