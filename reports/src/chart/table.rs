//! The data of a chart, and its CSV form.

use crate::format::decimal;

#[derive(Clone, Debug)]
pub(crate) enum Cell {
    Text(String),
    /// Written as an empty field unless it is finite.
    Number(f64),
}

impl From<&str> for Cell {
    fn from(text: &str) -> Cell {
        Cell::Text(text.to_owned())
    }
}

#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) headings: Vec<String>,
    pub(crate) rows: Vec<Vec<Cell>>,
    /// Named `(x, y)` series that appear only in the CSV, after `rows`. They need a table with
    /// three columns.
    pub(crate) undrawn: Vec<(String, Vec<(Cell, Cell)>)>,
}

impl Table {
    pub(crate) fn new(headings: &[&str]) -> Table {
        let headings = headings.iter().map(|text| (*text).into()).collect();
        Table { headings, rows: Vec::new(), undrawn: Vec::new() }
    }

    pub(crate) fn csv(&self) -> String {
        let field = |cell: &Cell| match cell {
            Cell::Text(text) => escape(text),
            Cell::Number(number) if number.is_finite() => decimal(*number),
            Cell::Number(_) => String::new(),
        };
        let mut writer = csv::Writer::from_writer(Vec::new());
        let mut write = |row: Vec<String>| writer.write_record(row).expect("one cell per heading");
        write(self.headings.iter().map(|text| escape(text)).collect());
        self.rows.iter().for_each(|row| write(row.iter().map(field).collect()));
        for (name, points) in &self.undrawn {
            for (x, y) in points {
                write(vec![escape(name), field(x), field(y)]);
            }
        }
        let bytes = writer.into_inner().expect("writing to memory cannot fail");
        String::from_utf8(bytes).expect("all fields are UTF-8")
    }
}

/// Prevents CSV injection by inserting an apostrophe wherever a spreadsheet could start a formula.
/// Some locales also split fields at semicolons and tabs, so each such part is checked.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for part in text.split_inclusive([';', '\t', '\r', '\n']) {
        let start = part.trim_start_matches(|c: char| c.is_whitespace() || c < ' ' || c == '"');
        if start.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']) {
            escaped.push('\'');
        }
        escaped += part;
    }
    escaped
}
