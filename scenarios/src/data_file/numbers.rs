//! Interprets locale-specific decimal marks and thousands separators in a CSV column.

const SEPARATORS: [char; 7] = ['.', ',', ' ', '\'', '\u{2019}', '\u{a0}', '\u{202f}'];

/// The decimal mark that a cell implies: a comma for `0,25` or `1.234.567`, and none for `1,234`.
pub(crate) fn implied_mark(cell: &str) -> Option<char> {
    match (with_mark(cell, '.'), with_mark(cell, ',')) {
        (Some(_), None) => Some('.'),
        (None, Some(_)) => Some(','),
        _ => None,
    }
}

/// Normalizes the number at the start of a cell, so that it has a decimal point and no thousands
/// separators. `mark` is the column's decimal mark, if any cell implies one.
pub(crate) fn normalize(cell: &str, mark: Option<char>, delimiter: u8) -> Result<String, String> {
    // Assume a decimal point only if the delimiter is not a semicolon. Spreadsheets use semicolons
    // in the locales where 1.234 means 1234.
    let default = (delimiter != b';' && !cell.contains(',')).then_some('.');
    if let Some(number) = mark.or(default).and_then(|mark| with_mark(cell, mark)) {
        return Ok(number);
    }
    match (with_mark(cell, '.'), with_mark(cell, ',')) {
        (Some(one), Some(other)) if one == other => Ok(one),
        (Some(one), Some(other)) => Err(format!(
            "`{cell}` is ambiguous, it can mean {one} or {other}: write no thousands separators, \
             or add a fourth decimal"
        )),
        (None, None) => Err(format!("`{cell}` is not a number")),
        _ => Err(format!(
            "`{cell}` has a different decimal mark from an earlier row: use one mark throughout"
        )),
    }
}

fn with_mark(cell: &str, mark: char) -> Option<String> {
    let cell = cell.strip_prefix('+').unwrap_or(cell);
    let end = cell.find(|c: char| !c.is_ascii_digit() && !SEPARATORS.contains(&c));
    let (number, suffix) = cell.split_at(end.unwrap_or(cell.len()));
    let number = number.trim_end();
    let (whole, fraction) = number.split_once(mark).unwrap_or((number, ""));
    if let Some((first, groups)) = whole.split_once(SEPARATORS) {
        let is_grouped = (1..=3).contains(&first.len())
            && !first.starts_with('0')
            && groups.split(SEPARATORS).all(|group| group.len() == 3);
        if !is_grouped || suffix.starts_with(['e', 'E']) {
            return None;
        }
    }
    let point = if number.contains(mark) { "." } else { "" };
    (!fraction.contains(SEPARATORS))
        .then(|| whole.replace(SEPARATORS, "") + point + fraction + suffix)
}
