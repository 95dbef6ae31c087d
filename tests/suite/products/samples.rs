//! Compares simulated times with the samples in `tests/products/coordination`, in milliseconds.

pub(super) fn sorted(times: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut times: Vec<f64> = times.collect();
    times.sort_by(f64::total_cmp);
    times
}

pub(super) fn measured(files: &[&str], name: &str) -> Vec<f64> {
    let folder = crate::suite::support::root().join("tests/products/coordination");
    let text: String =
        files.iter().map(|file| std::fs::read_to_string(folder.join(file)).unwrap()).collect();
    let line = text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    sorted(line.split_whitespace().map(|time| time.parse().unwrap()))
}

/// Returns whether two sorted samples pass the Kolmogorov-Smirnov test at the 5% level.
pub(super) fn agree(a: &[f64], b: &[f64]) -> bool {
    let cdf = |all: &[f64], at| all.partition_point(|time| *time <= at) as f64 / all.len() as f64;
    let critical = 1.36 * (1.0 / a.len() as f64 + 1.0 / b.len() as f64).sqrt();
    a.iter().chain(b).all(|at| (cdf(a, *at) - cdf(b, *at)).abs() < critical)
}

/// Prints a table row for `docs/systems`, with the median and the 10th and 90th percentiles.
pub(super) fn print_row(name: &str, real: &[f64], simulated: &[f64]) {
    let [real, simulated] = [real, simulated].map(|times| {
        let [low, median, high] =
            [10, 50, 90].map(|percent| times[(times.len() - 1) * percent / 100]);
        format!("{median:.0} ({low:.0} to {high:.0})")
    });
    println!("| `{name}` | {real} | {simulated} |");
}
