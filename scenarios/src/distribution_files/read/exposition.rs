//! Parses the lines of Prometheus's text exposition format and of OpenMetrics.

use std::collections::BTreeMap;

use super::File;

pub(super) type Labels = BTreeMap<String, String>;

/// A line such as `latency_seconds_bucket{le="0.5"} 24`, without its timestamp and exemplar.
pub(super) struct Sample {
    pub(super) name: String,
    /// The labels that are not empty. Prometheus treats an empty label as a missing one.
    pub(super) labels: Labels,
    pub(super) value: f64,
}

pub(super) fn is_exposition(file: File<'_>) -> bool {
    let types = ["histogram", "gaugehistogram", "summary", "counter", "gauge"];
    file.lines().any(|(line, _)| {
        is_bucket(line) || metadata(line, "TYPE").is_some_and(|(_, kind)| types.contains(&kind))
    })
}

/// Whether a line is meant to be a bucket, even if it is malformed.
pub(super) fn is_bucket(line: &str) -> bool {
    let name = line.trim_start_matches(['{', '"']).split(['{', '"', ' ', '\t']).next();
    line.contains('{')
        && name.is_some_and(|name| name.ends_with("_bucket") && !name.starts_with('#'))
}

/// Parses a line such as `# UNIT latency_seconds seconds` to its name and value.
pub(super) fn metadata<'a>(line: &'a str, keyword: &str) -> Option<(&'a str, &'a str)> {
    let rest = line.strip_prefix('#')?.trim_start().strip_prefix(keyword)?;
    let (name, value) = rest.trim().rsplit_once([' ', '\t'])?;
    Some((name.trim().trim_matches('"'), value))
}

pub(super) fn sample(line: &str) -> Option<Sample> {
    let (name, rest) = line.split_at(line.find(['{', ' ', '\t'])?);
    let (mut name, mut labels, mut rest) = (name.to_owned(), Labels::new(), rest.trim_start());
    if let Some(mut inside) = rest.strip_prefix('{') {
        rest = loop {
            inside = inside.trim_start_matches([' ', '\t', ',']);
            if let Some(after) = inside.strip_prefix('}') {
                break after;
            }
            let (key, after) = quoted(inside).or_else(|| {
                let (key, after) = inside.split_at(inside.find('=')?);
                Some((key.trim().to_owned(), after))
            })?;
            inside = match after.trim_start().strip_prefix('=') {
                Some(value) => {
                    let (value, after) = quoted(value.trim_start())?;
                    labels.extend((!value.is_empty()).then_some((key, value)));
                    after
                }
                // Since Prometheus 3, a name with dots is quoted inside the braces.
                None if name.is_empty() => {
                    name = key;
                    after
                }
                None => return None,
            };
        };
    }
    let mut fields = rest.split_whitespace().take_while(|field| !field.starts_with('#'));
    let value = fields.next()?.parse().ok()?;
    let is_complete =
        fields.next().is_none_or(|time| time.parse::<f64>().is_ok()) && fields.next().is_none();
    is_complete.then_some(Sample { name, labels, value })
}

/// Parses the quoted string that starts `text`, and returns it with the remainder.
fn quoted(text: &str) -> Option<(String, &str)> {
    let (mut value, mut chars) = (String::new(), text.strip_prefix('"')?.chars());
    loop {
        match chars.next()? {
            '"' => return Some((value, chars.as_str())),
            '\\' => value.push(chars.next().map(|c| if c == 'n' { '\n' } else { c })?),
            c => value.push(c),
        }
    }
}
