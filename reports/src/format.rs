//! Formats numbers, durations and text for display. Everything uses integers or a fixed number of
//! decimals, so the output is deterministic.

use rehearsal_sim::metrics::MetricDefinition;
use rehearsal_sim::time::SimTime;

/// The no-break space, used between digit groups and before units.
const NBSP: char = '\u{a0}';

/// Formats an integer with digit groups: `9412` becomes `9 412`.
pub(crate) fn count(n: u64) -> String {
    group(&n.to_string())
}

/// Formats a signed integer with digit groups.
pub(crate) fn signed(n: i64) -> String {
    if n < 0 { format!("−{}", count(n.unsigned_abs())) } else { count(n.unsigned_abs()) }
}

/// Formats a metric's stored value in its unit.
pub(crate) fn metric(metric: &MetricDefinition, value: i64) -> String {
    if metric.unit == "count" { signed(value) } else { scaled(metric, metric.scaled(value as f64)) }
}

/// Formats a metric's [scaled](MetricDefinition::scaled) value with its unit.
pub(crate) fn scaled(metric: &MetricDefinition, value: f64) -> String {
    for (size, unit) in [(1e12, "TB"), (1e9, "GB"), (1e6, "MB")] {
        if metric.unit == "bytes" && value.abs() >= size {
            return format!("{}{NBSP}{unit}", rate(value / size));
        }
    }
    let unit = metric.printed_unit().map(|unit| format!("{NBSP}{unit}"));
    format_value(Unit::of(metric), value) + &unit.unwrap_or_default()
}

/// Relates a value to another: ` (25 % lower)` or ` (3 times as high)`. Empty unless both are positive.
pub(crate) fn relative(value: f64, other: f64) -> String {
    match value / other {
        _ if value <= 0.0 || other <= 0.0 => String::new(),
        ratio @ 2.0.. => format!(" ({} times as high)", rate(ratio)),
        ratio @ 1.0.. => format!(" ({}{NBSP}% higher)", rate(100.0 * (ratio - 1.0))),
        ratio @ 0.1.. => format!(" ({}{NBSP}% lower)", rate(100.0 * (1.0 - ratio))),
        ratio => format!(" (lower by a factor of {})", rate(1.0 / ratio)),
    }
}

/// Joins items as `a, b and c`, with the given conjunction.
pub(crate) fn list(items: &[String], conjunction: &str) -> String {
    match items {
        [first @ .., last] if !first.is_empty() => {
            format!("{} {conjunction} {last}", first.join(", "))
        }
        _ => items.concat(),
    }
}

/// The tooltip of a metric's label: its name and meaning.
pub(crate) fn tooltip(MetricDefinition { name, meaning, .. }: &MetricDefinition) -> String {
    if meaning.is_empty() { name.clone() } else { format!("{name}: {meaning}") }
}

/// A rate with about three significant digits: `1 250`, `49.5`, `0.25`.
pub(crate) fn rate(x: f64) -> String {
    if !x.is_finite() {
        return "–".to_owned();
    }
    let decimals = match x.abs() {
        a if a >= 100.0 => 0,
        a if a >= 10.0 => 1,
        _ => 2,
    };
    let fixed = format!("{x:.decimals$}");
    match fixed.split_once('.') {
        None => group(&fixed),
        Some((whole, fraction)) => match fraction.trim_end_matches('0') {
            "" => group(whole),
            rest => format!("{}.{rest}", group(whole)),
        },
    }
}

/// A number with at most nine decimals and no trailing zeros.
pub(crate) fn decimal(x: f64) -> String {
    let (shortest, fixed) = ((x + 0.0).to_string(), format!("{x:.9}"));
    let fixed = fixed.trim_end_matches('0').trim_end_matches('.');
    if fixed.len() < shortest.len() { fixed.to_owned() } else { shortest }
}

/// A tick label: `0.005`, `1 500`, `20 M`.
pub(crate) fn tick(x: f64) -> String {
    let units = [(1e18, "E"), (1e15, "P"), (1e12, "T"), (1e9, "G"), (1e6, "M")];
    if let Some((scale, unit)) = units.into_iter().find(|(scale, _)| x.abs() >= *scale) {
        return format!("{}{NBSP}{unit}", tick(x / scale));
    }
    let text = decimal(x);
    let (whole, fraction) = text.split_at(text.find('.').unwrap_or(text.len()));
    group(whole) + fraction
}

pub(crate) fn capitalize(text: &str) -> String {
    // Percentiles and node names, such as `p99` and `n1`, keep their case.
    if text.chars().nth(1).is_some_and(|second| second.is_ascii_digit()) {
        return text.to_owned();
    }
    let mut chars = text.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}

/// Formats a duration with about three significant digits: `980 us`, `12.4 ms`, `5 s`, `2 min 5 s`.
pub(crate) fn span(ns: u64) -> String {
    if ns == 0 {
        return format!("0{NBSP}s");
    }
    if ns >= 120_000_000_000 {
        return long_span(ns / 1_000_000_000);
    }
    let units = [(1_000, 1, "ns"), (1_000_000, 1_000, "us"), (1_000_000_000, 1_000_000, "ms")];
    for (below, scale, unit) in units {
        // A value that would round to 1000 uses the next larger unit: 999.7 us becomes 1 ms.
        if ns < below - scale / 2 {
            return format!("{}{NBSP}{unit}", three_digits(ns, scale));
        }
    }
    format!("{}{NBSP}s", three_digits(ns, 1_000_000_000))
}

/// Formats a simulated time as traces do: `5.003120s`.
pub(crate) fn instant(ns: u64) -> String {
    SimTime(ns).to_string()
}

/// Formats `part / whole` as a percentage.
///
/// A nonzero share that would round to zero becomes `< 0.1 %`.
pub(crate) fn share(part: u64, whole: u64) -> String {
    if part == 0 || whole == 0 {
        return format!("0{NBSP}%");
    }
    let tenths = (u128::from(part) * 1000 + u128::from(whole) / 2) / u128::from(whole);
    match tenths {
        0 => format!("<{NBSP}0.1{NBSP}%"),
        t if t % 10 == 0 => format!("{}{NBSP}%", t / 10),
        t => format!("{}.{}{NBSP}%", t / 10, t % 10),
    }
}

/// Formats a relative change: `0.031` becomes `+3.1 %`.
pub(crate) fn change(x: f64) -> String {
    let percent = rate((x * 100.0).abs());
    let sign = match percent.as_str() {
        "0" | "–" => "",
        _ if x < 0.0 => "−",
        _ => "+",
    };
    format!("{sign}{percent}{NBSP}%")
}

/// Formats a count with its noun: `1 fault`, `3 faults`.
pub(crate) fn plural(n: u64, noun: &str) -> String {
    format!("{}{NBSP}{noun}{}", count(n), if n == 1 { "" } else { "s" })
}

/// Formats an SVG coordinate with one decimal, omitting a trailing `.0`.
pub(crate) fn px(x: f64) -> String {
    let text = format!("{x:.1}");
    match text.strip_suffix(".0") {
        Some("-0") => "0".to_owned(),
        Some(whole) => whole.to_owned(),
        None => text,
    }
}

/// Estimates a character's width in em. No font metrics are available, so the estimate errs on the
/// wide side for common sans-serif fonts.
fn em(c: char) -> f64 {
    match c {
        'i' | 'j' | 'l' | '.' | ',' | ':' | ';' | '\'' | '|' | '!' | ' ' | NBSP => 0.36,
        'm' | 'w' | 'M' | 'W' | '@' | '%' | '…' => 1.0,
        'A'..='Z' => 0.74,
        '\u{2e80}'.. => 1.05,
        _ => 0.64,
    }
}

/// Returns a conservative estimate of a text's width in pixels.
pub(crate) fn text_width(text: &str, font_px: f64) -> f64 {
    text.chars().map(em).sum::<f64>() * font_px
}

/// Truncates `text` with an ellipsis to fit `width`. Returns `None` if fewer than two characters
/// would remain.
pub(crate) fn fit(text: &str, width: f64, font_px: f64) -> Option<String> {
    if text_width(text, font_px) <= width {
        return Some(text.to_owned());
    }
    let mut room = width - em('…') * font_px;
    let mut kept = String::new();
    for c in text.chars() {
        room -= em(c) * font_px;
        if room < 0.0 {
            break;
        }
        kept.push(c);
    }
    let kept = kept.trim_end_matches([' ', '|', ',', '-', '>', NBSP]);
    (kept.chars().count() >= 2).then(|| format!("{kept}…"))
}

/// Breaks a text into lines of at most `width`, at spaces where possible.
pub(crate) fn wrap(text: &str, width: f64, font_px: f64) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), text.trim());
    while !rest.is_empty() {
        let mut used = 0.0;
        let overflow = rest.char_indices().find(|(at, c)| {
            used += em(*c) * font_px;
            used > width && *at > 0
        });
        let end = overflow.map_or(rest.len(), |(at, _)| rest[..at].rfind(' ').unwrap_or(at));
        lines.push(rest[..end].to_owned());
        rest = rest[end..].trim_start();
    }
    lines
}

fn group(digits: &str) -> String {
    let (sign, digits) = match digits.strip_prefix('-') {
        Some(rest) => ("−", rest),
        None => ("", digits),
    };
    let mut out = String::from(sign);
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i) % 3 == 0 {
            out.push(NBSP);
        }
        out.push(digit);
    }
    out
}

fn three_digits(ns: u64, scale: u64) -> String {
    let decimals: u32 = match ns / scale {
        _ if scale == 1 => 0,
        0..10 => 2,
        10..100 => 1,
        _ => 0,
    };
    let factor = u128::from(10_u64.pow(decimals));
    let rounded = (u128::from(ns) * factor + u128::from(scale) / 2) / u128::from(scale);
    let (whole, rest) = (rounded / factor, rounded % factor);
    if rest == 0 {
        return whole.to_string();
    }
    let text = format!("{whole}.{rest:0width$}", width = decimals as usize);
    text.trim_end_matches('0').to_owned()
}

fn long_span(secs: u64) -> String {
    let pair = |big: u64, big_unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{}{NBSP}{big_unit}", count(big)),
        _ => format!("{}{NBSP}{big_unit} {small}{NBSP}{small_unit}", count(big)),
    };
    match secs {
        0..3_600 => pair(secs / 60, "min", secs % 60, "s"),
        3_600..172_800 => pair(secs / 3_600, "h", secs % 3_600 / 60, "min"),
        _ => pair(secs / 86_400, "d", secs % 86_400 / 3_600, "h"),
    }
}

/// The unit of a measure or metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Operations per second.
    Rate,
    /// Nanoseconds.
    Span,
    /// A dimensionless count.
    Count,
}

impl Unit {
    /// The unit of a metric's scaled values. Not a stable API.
    #[doc(hidden)]
    pub fn of(metric: &MetricDefinition) -> Unit {
        match metric.unit.ends_with("/s") {
            _ if metric.is_duration() => Unit::Span,
            true => Unit::Rate,
            false => Unit::Count,
        }
    }
}

/// Formats a value for display, such as `1 250` or `12.4 ms`.
pub(crate) fn format_value(unit: Unit, number: f64) -> String {
    let text = match unit {
        Unit::Span => span(round_to_u64(number.abs())),
        // Counts also get decimals, because their means can be fractional.
        Unit::Rate | Unit::Count => rate(number.abs()),
    };
    let is_zero = !text.contains(|digit| ('1'..='9').contains(&digit));
    if number < 0.0 && !is_zero { format!("−{text}") } else { text }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "callers pass an absolute value"
)]
fn round_to_u64(number: f64) -> u64 {
    libm::round(number) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plain(text: &str) -> String {
        text.replace(NBSP, " ")
    }

    #[test]
    fn spans_have_three_digits_and_the_right_unit() {
        let cases = [
            (0, "0 s"),
            (999, "999 ns"),
            (1_000, "1 us"),
            (12_340, "12.3 us"),
            (999_700, "1 ms"),
            (1_234_567, "1.23 ms"),
            (412_000_000, "412 ms"),
            (999_999_999, "1 s"),
            (5_000_000_000, "5 s"),
            (75_250_000_000, "75.3 s"),
            (125_000_000_000, "2 min 5 s"),
            (3_600_000_000_000, "1 h"),
            (u64::MAX, "213 503 d 23 h"),
        ];
        for (ns, text) in cases {
            assert_eq!(plain(&span(ns)), text);
        }
    }

    #[test]
    fn numbers_are_grouped() {
        assert_eq!(plain(&count(9_412)), "9 412");
        assert_eq!(plain(&count(1_000_000)), "1 000 000");
        assert_eq!(plain(&signed(-1234)), "−1 234");
        assert_eq!(plain(&rate(1249.7)), "1 250");
        assert_eq!(plain(&rate(49.5)), "49.5");
        assert_eq!(plain(&rate(0.25)), "0.25");
        assert_eq!(rate(f64::NAN), "–");
        assert_eq!(plain(&share(1, 100_000)), "< 0.1 %");
        assert_eq!(plain(&share(1, 8)), "12.5 %");
    }

    #[test]
    fn only_nonzero_changes_have_a_sign() {
        let texts: Vec<_> =
            [0.031, -0.5, 0.0, -0.000_001, 12.0].into_iter().map(|x| plain(&change(x))).collect();
        assert_eq!(texts, ["+3.1 %", "−50 %", "0 %", "0 %", "+1 200 %"]);
    }

    #[test]
    fn wrapping_keeps_every_character() {
        assert_eq!(wrap("one two three", 50.0, 10.0), ["one two", "three"]);
        assert_eq!(wrap("a 0123456789", 40.0, 10.0), ["a", "012345", "6789"]);
        assert!(wrap("", 40.0, 10.0).is_empty());
    }

    #[test]
    fn texts_are_shortened_to_fit() {
        assert_eq!(fit("n3", 30.0, 12.0).as_deref(), Some("n3"));
        assert_eq!(fit("n1 n2 | n3 n4 n5", 60.0, 12.0).as_deref(), Some("n1 n2…"));
        assert_eq!(fit("partition", 12.0, 12.0), None);
    }

    #[test]
    fn numbers_carry_their_unit_and_sign() {
        let plain = |unit, number| format_value(unit, number).replace('\u{a0}', " ");
        assert_eq!(plain(Unit::Span, -1_230_000.4), "−1.23 ms");
        assert_eq!(plain(Unit::Rate, 499.95), "500");
        assert_eq!(plain(Unit::Count, -1234.0), "−1 234");
        assert_eq!(plain(Unit::Count, -0.001), "0");
    }
}
