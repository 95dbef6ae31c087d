//! Writes measured durations as a distribution with few rows. All samples are in ascending order.

use rehearsal_sim::time::Span;

const MAX_ROWS: usize = 16;
const ROWS_PER_LINE: usize = 5;

/// Interpolates between samples. Sample i of n has the cumulative probability (i + 0.5) / n, which
/// preserves both the mean and the usual median.
pub(crate) fn quantile(samples: &[u64], probability: f64) -> u64 {
    let last = samples.len() - 1;
    let position = (probability * samples.len() as f64 - 0.5).clamp(0.0, last as f64);
    let (below, above) = (samples[position as usize], samples[last.min(position as usize + 1)]);
    below + ((above - below) as f64 * position.fract()) as u64
}

/// Rounds to three significant digits.
pub(crate) fn round(value: f64) -> f64 {
    format!("{value:.2e}").parse().unwrap_or(value)
}

pub(crate) fn duration(nanos: f64) -> String {
    format!("\"{}\"", Span(round(nanos).round() as u64))
}

/// A constant or a quantile table with the same mean, to 1 %. On average, it differs from the
/// samples by at most 2 % of `whole`, the latency of which they are a part.
pub(crate) fn approximate(samples: &[u64], whole: f64, indent: &str) -> String {
    let (count, last) = (samples.len() as f64, samples.len() - 1);
    let total: f64 = samples.iter().map(|sample| *sample as f64).sum();
    // A few extreme samples raise the mean, but must not hide the shape of the others.
    let typical = whole - total / count + (total / count).min(2.0 * samples[last / 2] as f64);
    let tolerance = 0.02 * typical.max(0.0) * count;
    if samples.iter().map(|sample| (*sample as f64 - total / count).abs()).sum::<f64>() <= tolerance
    {
        return duration(total / count);
    }
    let mut knots = vec![0, last / 2, last];
    knots.dedup();
    while knots.len() < MAX_ROWS - 1 {
        let errors: Vec<Error> =
            knots.windows(2).map(|pair| error(samples, pair[0], pair[1])).collect();
        let (area, bias) =
            errors.iter().fold((0.0, 0.0), |(a, b), one| (a + one.area, b + one.bias));
        let worst = (0..errors.len()).max_by(|a, b| errors[*a].area.total_cmp(&errors[*b].area));
        match worst.filter(|_| area > tolerance || bias.abs() > 0.01 * total) {
            Some(at) => knots.insert(at + 1, errors[at].farthest),
            None => break,
        }
    }
    let mut rows: Vec<(f64, u64)> =
        knots.iter().map(|at| ((*at as f64 + 0.5) / count, samples[*at])).collect();
    rows.push((1.0, samples[last]));
    // In a large sample, the flat half steps at both ends carry little weight.
    if count > 100.0 && (samples[last] as f64) < 0.01 * total {
        rows[0].0 = 0.0;
        rows.remove(rows.len() - 2);
    }
    table(&rows, indent)
}

/// How a straight line between two samples differs from those in between.
struct Error {
    area: f64,
    bias: f64,
    farthest: usize,
}

fn error(samples: &[u64], from: usize, to: usize) -> Error {
    let slope = (samples[to] - samples[from]) as f64 / (to - from) as f64;
    let (mut error, mut largest) = (Error { area: 0.0, bias: 0.0, farthest: from }, 0.0);
    for at in from + 1..to {
        let gap = slope * (at - from) as f64 - (samples[at] - samples[from]) as f64;
        (error.area, error.bias) = (error.area + gap.abs(), error.bias + gap);
        if gap.abs() > largest {
            (largest, error.farthest) = (gap.abs(), at);
        }
    }
    error
}

/// An `empirical` distribution from cumulative probabilities and durations.
pub(crate) fn table(rows: &[(f64, u64)], indent: &str) -> String {
    let row = |at: usize| {
        let (probability, nanos) = rows[at];
        let neighbours =
            [at.checked_sub(1), Some(at + 1)].into_iter().flatten().filter_map(|at| rows.get(at));
        let gap = neighbours.map(|row| (row.0 - probability).abs()).fold(1.0, f64::min);
        // Use the fewest digits that barely move the row.
        let texts = (1..12).map(|digits| format!("{probability:.digits$}"));
        let mut texts = texts
            .filter(|text| text.parse().is_ok_and(|p: f64| (p - probability).abs() <= gap / 100.0));
        format!(
            "[{}, {}]",
            texts.next().unwrap_or_else(|| probability.to_string()),
            duration(nanos as f64)
        )
    };
    let cells: Vec<String> = (0..rows.len()).map(row).collect();
    let lines: Vec<String> = cells.chunks(ROWS_PER_LINE).map(|line| line.join(", ")).collect();
    match &lines[..] {
        [line] if rows.len() < ROWS_PER_LINE => format!("{{ empirical = [{line}] }}"),
        _ => format!("{{ empirical = [\n{indent}  {}] }}", lines.join(&format!(",\n{indent}  "))),
    }
}
