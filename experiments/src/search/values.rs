//! Expands `--vary KEY=FROM..TO` into the ordered list of values that a search may try.

use rehearsal_sim::quantity;
use rehearsal_sim::time::Span;

/// The number of steps into which a range is divided, unless it is a range of integers.
const STEPS: u32 = 100;
/// The maximum number of values in a range of integers.
const MAX_INTEGERS: u64 = 1_000_000;
/// A range whose ends differ by at least this factor is divided geometrically instead of linearly.
const GEOMETRIC_RATIO: f64 = 10.0;

/// A setting and its values.
#[derive(Clone, Debug, PartialEq)]
pub struct Vary {
    /// The key in `--set` syntax, such as `cluster.backends`.
    pub key: String,
    /// The values in `--set` syntax, in the order in which the user gave them.
    pub values: Vec<String>,
}

/// Parses `cluster.backends=1..50`, `workload.rate=100/s..5000/s` or
/// `raft.heartbeat=10ms,20ms,50ms`.
pub fn vary(text: &str) -> Result<Vary, String> {
    let hint = "write a key and its values, like cluster.servers=1..50, workload.rate=100/s..5000/s \
                or raft.heartbeat=10ms,20ms,50ms";
    let (key, values) = text.split_once('=').ok_or(hint)?;
    let (key, values) = (key.trim().to_owned(), values.trim());
    if key.is_empty() || values.is_empty() {
        return Err(hint.to_owned());
    }
    let values = match values.split_once("..") {
        Some((from, to)) => range(from.trim(), to.trim().trim_start_matches('='))?,
        None => values.split(',').map(|value| value.trim().to_owned()).collect(),
    };
    if values.len() < 2 {
        return Err(format!("a search needs at least two values: {hint}"));
    }
    Ok(Vary { key, values })
}

/// Splits a quantity such as `5ms` into its number and its unit.
fn split_unit(text: &str) -> Result<(f64, &str), String> {
    let is_number = |c: char| c.is_ascii_digit() || matches!(c, '.' | '_' | '-' | 'e' | 'E' | '+');
    let end = text.find(|c| !is_number(c)).unwrap_or(text.len());
    let number = text[..end].replace('_', "").parse().map_err(|_| {
        format!("\"{text}\" is not a number: write a range like 1..50, 10ms..1s or 0.01..0.5")
    })?;
    Ok((number, text[end..].trim()))
}

/// Expands an inclusive range, which may be descending.
fn range(from: &str, to: &str) -> Result<Vec<String>, String> {
    if let (Ok(from), Ok(to)) = (from.parse::<u64>(), to.parse::<u64>()) {
        if from.abs_diff(to) >= MAX_INTEGERS {
            return Err(format!(
                "a range has at most {MAX_INTEGERS} integers: write them with a unit, or list the values"
            ));
        }
        let up = from.min(to)..=from.max(to);
        return Ok(if from <= to {
            up.map(|value| value.to_string()).collect()
        } else {
            up.rev().map(|value| value.to_string()).collect()
        });
    }
    if let (Ok(from), Ok(to)) = (Span::parse(from), Span::parse(to)) {
        return steps(nanos_f64(from), nanos_f64(to)).into_iter().map(format_duration).collect();
    }
    let ((first, unit), (last, other)) = (split_unit(from)?, split_unit(to)?);
    if unit != other {
        let per_second = |text| {
            quantity::rate(text).ok().map(|(count, per)| count as f64 * 1e9 / nanos_f64(per))
        };
        if let (Some(from), Some(to)) = (per_second(from), per_second(to)) {
            let rate = |value: f64| format!("{}/s", (value * 1e6).round() / 1e6);
            return Ok(steps(from, to).into_iter().map(rate).collect());
        }
        let fraction = |text| quantity::percentage(text).or((text == "0").then_some(0.0));
        if let (Some(from), Some(to)) = (fraction(from), fraction(to)) {
            return Ok(steps(from, to).iter().map(f64::to_string).collect());
        }
        return Err(format!("\"{from}\" and \"{to}\" have different units: write both in one"));
    }
    Ok(steps(first, last).into_iter().map(|value| format!("{value}{unit}")).collect())
}

/// Formats a duration with a readable unit, such as `150ms`, or in nanoseconds if that would lose
/// precision.
fn format_duration(nanos: f64) -> Result<String, String> {
    let text = format!("{nanos:.0}ns");
    let span = Span::parse(&text)?;
    let plain = span.to_string();
    Ok(if Span::parse(&plain) == Ok(span) { plain } else { text })
}

#[expect(clippy::cast_precision_loss, reason = "three digits of it are used")]
fn nanos_f64(span: Span) -> f64 {
    span.0 as f64
}

/// Divides a range into steps. The ends are kept exactly, and the values between them are rounded
/// to three significant digits.
fn steps(from: f64, to: f64) -> Vec<f64> {
    let (low, high) = (from.min(to), from.max(to));
    let is_geometric = low > 0.0 && high / low >= GEOMETRIC_RATIO;
    let between = |step: u32| {
        let part = f64::from(step) / f64::from(STEPS);
        if is_geometric { from * (to / from).powf(part) } else { from + (to - from) * part }
    };
    let mut values = vec![from];
    for value in (1..STEPS).map(|step| round_to_three_digits(between(step), high)) {
        let is_inside = low < value && value < high;
        if is_inside && values.last() != Some(&value) {
            values.push(value);
        }
    }
    values.push(to);
    values.dedup();
    values
}

/// Rounds to three significant digits. A value below a millionth of `largest` becomes zero.
fn round_to_three_digits(value: f64, largest: f64) -> f64 {
    let rounded = format!("{value:.2e}").parse::<f64>().unwrap_or(value);
    // A linear step that should be zero can have a tiny floating-point error.
    if rounded.abs() < largest / 1e6 { 0.0 } else { rounded }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(text: &str) -> Vec<String> {
        vary(text).unwrap_or_else(|why| panic!("{text}: {why}")).values
    }

    #[test]
    fn an_integer_range_has_every_integer() {
        assert_eq!(values("cluster.servers=1..4"), ["1", "2", "3", "4"]);
        assert_eq!(values("cluster.servers=4..2"), ["4", "3", "2"]);
        assert_eq!(values("x=1..50").len(), 50);
    }

    #[test]
    fn other_ranges_are_divided_into_steps() {
        let spans = values("raft.heartbeat=10ms..1s");
        assert_eq!((spans[0].as_str(), spans.last().unwrap().as_str()), ("10ms", "1s"));
        assert!(spans.len() > 90 && spans.contains(&"100ms".to_owned()), "{spans:?}");
        let rates = values("workload.rate=100/s..200/s");
        assert_eq!((rates.len(), rates[1].as_str(), rates[50].as_str()), (101, "101/s", "150/s"));
        assert_eq!(values("x=600/min..1k/s"), values("x=10/s..1000/s"));
        assert_eq!(values("x=0..5%"), values("x=0..5e-2"));
        let fractions = values("network.loss=0..0.5");
        assert_eq!(fractions[..3], ["0", "0.005", "0.01"]);
        assert_eq!(values("fault[0].at=3s..1s")[1], "2.98s");
    }

    #[test]
    fn lists_are_kept_verbatim() {
        assert_eq!(values("raft.heartbeat=10ms, 20ms"), ["10ms", "20ms"]);
    }

    #[test]
    fn an_invalid_range_gets_a_hint() {
        for text in
            ["", "x", "x=", "=1..2", "x=1", "x=a..b", "x=1kB..2MB", "x=0..9000000", "x=3..3"]
        {
            assert!(vary(text).unwrap_err().contains("write "), "{text}");
        }
    }
}
