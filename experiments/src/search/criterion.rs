//! Translates the criterion of a search, such as `--until "p99 < 100ms"`, into scenario
//! expectations.

use rehearsal_sim::metrics::time_unit;

/// The condition whose boundary a search locates.
#[derive(Clone, Debug, PartialEq)]
pub struct Criterion {
    /// The criterion as the user wrote it.
    pub text: String,
    /// An override in `--set` syntax that replaces the scenario's expectations. The first
    /// expectation is the criterion, and any others must hold too.
    pub set: String,
    /// Whether the criterion is the negation of the expectation. For example, `p99 > 100ms` holds
    /// if `p99_at_most = "100ms"` fails.
    pub is_negated: bool,
}

/// For each measure: its name, the key of its expectation, and whether that expectation is an upper
/// bound.
const MEASURES: [(&str, &str, bool); 10] = [
    ("p50", "p50_at_most", true),
    ("p90", "p90_at_most", true),
    ("p95", "p95_at_most", true),
    ("p99", "p99_at_most", true),
    ("p999", "p999_at_most", true),
    ("throughput", "throughput_at_least", false),
    ("error_rate", "error_rate_at_most", true),
    ("unavailable", "unavailable_at_most", true),
    ("recovered", "recovered_within", true),
    ("leaders", "leaders_at_most", true),
];

/// The fraction of operations above each percentile, which is also used as the limit on the error
/// rate. Percentiles cover only successful operations, so without that limit a cluster that fails
/// most requests could count as fast.
const TAIL_FRACTIONS: [(&str, &str); 5] =
    [("p50", "0.5"), ("p90", "0.1"), ("p95", "0.05"), ("p99", "0.01"), ("p999", "0.001")];

/// Parses a criterion. The error message includes a hint.
pub fn criterion(text: &str) -> Result<Criterion, String> {
    let names = || MEASURES.map(|(name, ..)| name).join(", ");
    let (body, during) = match text.split_once(" during ") {
        Some((body, during)) => (body, format!(", during = \"{}\"", sanitize(during)?)),
        None => (text, String::new()),
    };
    let Some(at) = body.find(['<', '>']) else {
        let name = body.trim();
        let is_word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        if name.is_empty() || !name.chars().all(is_word) {
            return Err(format!(
                "\"{text}\" is not a criterion: write one like \"p99 < 100ms\", \
                 \"throughput > 500/s\", \"metric.retries < 10\" or \"linearizable\""
            ));
        }
        if MEASURES.iter().any(|(known, ..)| *known == name) {
            return Err(format!("\"{name}\" has no bound: write one, like \"{name} < ...\""));
        }
        let set = format!("expect=[{{ {name} = true{during} }}]");
        return Ok(Criterion { text: text.to_owned(), set, is_negated: false });
    };
    let (name, is_less) = (body[..at].trim(), body[at..].starts_with('<'));
    let bound = sanitize(body[at + 1..].trim_start_matches('='))?;
    if bound.is_empty() {
        return Err(format!("\"{text}\" has no bound: write one, like \"p99 < 100ms\""));
    }
    let integer = || {
        let number = bound.replace('_', "").parse::<i64>();
        number.map_err(|_| format!("\"{bound}\" is not an integer: write \"{name} < 10\""))
    };
    // The bounds of expectations are inclusive, so a strict comparison shifts an integer bound by
    // one.
    let is_strict = !body[at + 1..].starts_with('=');
    if let Some(metric) = name.strip_prefix("metric.") {
        let end = if is_less { "max" } else { "min" };
        let duration = rehearsal_scenarios::metric_bound(metric, &bound);
        let unit = time_unit(metric).filter(|_| duration.is_some());
        let number = match duration {
            Some(Ok(number)) => number.cast_signed(),
            Some(Err(cause)) => return Err(format!("the bound cannot be \"{bound}\": {cause}")),
            None => integer()?,
        };
        let number = match (is_strict, is_less) {
            (false, _) => number,
            (true, true) => number.saturating_sub(1),
            (true, false) => number.saturating_add(1),
        };
        // Give the bound a unit, so that the measured values are displayed as durations.
        let number = match unit {
            Some(unit) if number >= 0 => format!("\"{number}{unit}\""),
            _ => number.to_string(),
        };
        let set = format!("expect=[{{ metric.{metric} = {{ {end} = {number} }}{during} }}]");
        return Ok(Criterion { text: text.to_owned(), set, is_negated: false });
    }
    let Some((_, key, at_most)) = MEASURES.iter().find(|(known, ..)| *known == name) else {
        return Err(format!("unknown metric \"{name}\": write one of {}, or metric.NAME", names()));
    };
    let value = match *key {
        "error_rate_at_most" => fraction(&bound)?,
        // Express every comparison with `at_most`: `> 2` negates `<= 2`, and `>= 2` negates `<= 1`.
        "leaders_at_most" => integer()?.saturating_sub(i64::from(is_strict == is_less)).to_string(),
        _ => format!("\"{bound}\""),
    };
    let is_negated = is_less != *at_most;
    let tail = TAIL_FRACTIONS.iter().find(|(percentile, _)| *percentile == name && !is_negated);
    let errors = tail.map_or(String::new(), |(_, fraction)| {
        format!(", {{ error_rate_at_most = {fraction}{during} }}")
    });
    let set = format!("expect=[{{ {key} = {value}{during} }}{errors}]");
    Ok(Criterion { text: text.to_owned(), set, is_negated })
}

/// Trims a value, and rejects characters that would break out of the TOML string that it is
/// inserted into.
fn sanitize(text: &str) -> Result<String, String> {
    let text = text.trim().trim_matches('"');
    if text.contains(['"', '\\', '{', '}', '\n']) {
        Err(format!("{text} is not a valid bound: write one like 100ms, 500/s or 0.01"))
    } else {
        Ok(text.to_owned())
    }
}

/// Converts a percentage such as `1%` to the fraction `0.01`. Other text is returned unchanged.
fn fraction(text: &str) -> Result<String, String> {
    let Some(percent) = text.strip_suffix('%') else { return Ok(text.to_owned()) };
    let percent: f64 = percent
        .trim()
        .parse()
        .map_err(|_| format!("\"{text}\" is not a valid fraction: write one like 1% or 0.01"))?;
    Ok((percent / 100.0).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn criteria_translate_to_expectations() {
        for (text, set, is_negated) in [
            ("p99 < 100ms", "p99_at_most = \"100ms\" }, { error_rate_at_most = 0.01", false),
            ("p99>=100ms", "p99_at_most = \"100ms\"", true),
            ("throughput > 500/s", "throughput_at_least = \"500/s\"", false),
            ("throughput < 500/s", "throughput_at_least = \"500/s\"", true),
            ("error_rate <= 1%", "error_rate_at_most = 0.01", false),
            ("metric.retries < 10", "metric.retries = { max = 9 }", false),
            ("leaders < 2", "leaders_at_most = 1", false),
            ("leaders > 2", "leaders_at_most = 2", true),
            ("metric.stall_ns < 2us", "metric.stall_ns = { max = \"1999ns\" }", false),
            ("metric.retries >= 10", "metric.retries = { min = 10 }", false),
            ("linearizable", "linearizable = true", false),
            (
                "p50 < 1ms during 5s..9s",
                "p50_at_most = \"1ms\", during = \"5s..9s\" }, \
                 { error_rate_at_most = 0.5, during = \"5s..9s\"",
                false,
            ),
            ("p50 > 1ms", "p50_at_most = \"1ms\"", true),
            (
                "unavailable < 1s during 5s..9s",
                "unavailable_at_most = \"1s\", during = \"5s..9s\"",
                false,
            ),
        ] {
            let set = format!("expect=[{{ {set} }}]");
            let expected = Criterion { text: text.to_owned(), set, is_negated };
            assert_eq!(criterion(text), Ok(expected));
        }
    }

    #[test]
    fn an_invalid_criterion_gets_a_hint() {
        for text in ["", "p99", "p98 < 1s", "p99 <", "p99 = 1s", "metric.x < y", "p99 < 1\"}"] {
            assert!(criterion(text).unwrap_err().contains("write "), "{text}");
        }
        assert!(criterion("metric.retries < 2s").unwrap_err().contains("not a duration"));
    }
}
