//! Tests the scenario syntax of distributions, and the errors for malformed or invalid ones.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

/// Deserializes a value under the key `network`. Errors start with their path, as in scenarios.
fn read<T: DeserializeOwned>(value: &Value) -> Result<T, String> {
    let document = json!({ "network": value });
    let read: Result<std::collections::BTreeMap<String, T>, _> =
        serde_path_to_error::deserialize(document);
    read.map(|mut map| map.remove("network").unwrap())
        .map_err(|error| format!("{}: {}", error.path(), error.inner()))
}

#[test]
fn every_syntax_parses_and_round_trips() {
    let uniform = Distribution::Uniform { from: Span::millis(1), to: Span::millis(10) };
    for (value, dist) in [
        (json!("2ms"), Distribution::Constant(Span::millis(2))),
        (json!({ "constant": "2ms" }), Distribution::Constant(Span::millis(2))),
        (json!("1ms..10ms"), uniform.clone()),
        (json!({ "uniform": { "from": "1ms", "to": "10ms" } }), uniform),
        (json!({ "exponential": { "mean": "5ms" } }), exponential(5_000_000)),
        (
            json!({ "lognormal": { "median": "1ms", "p99": "8ms" } }),
            lognormal(1_000_000, 8_000_000),
        ),
        (json!({ "normal": { "mean": "5ms", "sd": "1ms" } }), normal(5_000_000, 1_000_000)),
        (json!({ "pareto": { "shortest": "1ms", "exponent": 1.5 } }), pareto(1_000_000, 1.5)),
        (json!({ "pareto": { "shortest": "1ms", "exponent": 2 } }), pareto(1_000_000, 2.0)),
        (json!({ "weibull": { "scale": "5ms", "shape": 0.7 } }), weibull(5_000_000, 0.7)),
        (
            json!({ "mixture": [
                { "share": 0.9, "law": { "exponential": { "mean": "1ms" } } },
                { "share": 0.1, "law": "40ms" },
            ] }),
            mixture([
                (0.9, exponential(1_000_000)),
                (0.1, Distribution::Constant(Span::millis(40))),
            ]),
        ),
        (
            json!({ "empirical": [[0.5, "1ms"], [0.99, "8ms"], [1, "40ms"]] }),
            empirical(&[(0.5, 1_000_000), (0.99, 8_000_000), (1.0, 40_000_000)]),
        ),
        (json!({ "samples": ["7ms", "1ms"] }), samples(&[7_000_000, 1_000_000])),
    ] {
        assert_eq!(read::<Distribution>(&value).unwrap(), dist);
        let back = serde_json::to_value(&dist).unwrap();
        assert_eq!(read::<Distribution>(&back).unwrap(), dist);
    }
    for (value, dist) in [
        (json!(100), KeyDistribution::Uniform { count: 100 }),
        (json!({ "uniform": { "count": 100 } }), KeyDistribution::Uniform { count: 100 }),
        (
            json!({ "zipf": { "count": 100, "exponent": 0.99 } }),
            KeyDistribution::Zipf { count: 100, exponent: 0.99 },
        ),
        (
            json!({ "zipf": { "count": 100, "exponent": 1 } }),
            KeyDistribution::Zipf { count: 100, exponent: 1.0 },
        ),
    ] {
        assert_eq!(read::<KeyDistribution>(&value).unwrap(), dist);
        let back = serde_json::to_value(&dist).unwrap();
        assert_eq!(read::<KeyDistribution>(&back).unwrap(), dist);
    }
}

#[test]
fn distributions_serialize_and_display_concisely() {
    let written = |dist: &Distribution| serde_json::to_value(dist).unwrap();
    assert_eq!(written(&Distribution::Constant(Span::millis(2))), json!("2ms"));
    assert_eq!(
        written(&Distribution::Uniform { from: Span::millis(1), to: Span::millis(10) }),
        json!({ "uniform": { "from": "1ms", "to": "10ms" } })
    );
    assert_eq!(written(&exponential(5_000)), json!({ "exponential": { "mean": "5us" } }));
    assert_eq!(serde_json::to_value(KeyDistribution::Uniform { count: 7 }).unwrap(), json!(7));
    assert_eq!(lognormal(1_000_000, 8_000_000).to_string(), "lognormal (median 1ms, p99 8ms)");
    assert_eq!(KeyDistribution::Zipf { count: 9, exponent: 0.5 }.to_string(), "9 keys, zipf 0.5");
    assert_eq!(normal(5_000_000, 1_000).to_string(), "normal (mean 5ms, sd 1us)");
    assert_eq!(pareto(1_000_000, 1.5).to_string(), "pareto (shortest 1ms, exponent 1.5)");
    assert_eq!(weibull(5_000_000, 0.7).to_string(), "weibull (scale 5ms, shape 0.7)");
    let two = mixture([(0.9, exponential(1_000)), (0.1, samples(&[7_000, 2_000]))]);
    assert_eq!(two.to_string(), "mixture (0.9 exponential (mean 1us), 0.1 2 samples up to 7us)");
    let rows = empirical(&[(0.5, 1_000), (1.0, 4_000)]);
    assert_eq!(rows.to_string(), "empirical (2 quantiles up to 4us)");
    assert_eq!(written(&rows), json!({ "empirical": [[0.5, "1us"], [1.0, "4us"]] }));
    assert_eq!(
        written(&two)["mixture"][1],
        json!({ "share": 0.1, "law": { "samples": ["7us", "2us"] } })
    );
}

#[test]
fn parse_errors_have_a_path_and_an_explanation() {
    for (value, expected) in [
        (json!("2"), "network: the duration \"2\" has no unit: write a number and a unit"),
        (json!("10ms..1ms"), "network: the range \"10ms..1ms\" ends before it begins"),
        (
            json!(2),
            "expected a duration like \"2ms\", a range like \"1ms..10ms\" or a distribution like",
        ),
        (
            json!({ "gamma": {} }),
            "network: unknown distribution `gamma`, expected one of `constant`, `uniform`, \
             `exponential`, `lognormal`, `normal`, `pareto`, `weibull`, `mixture`, `empirical`, \
             `samples`",
        ),
        (
            json!({ "normal": { "mean": "1ms", "sigma": "8ms" } }),
            "network.normal.sigma: unknown field `sigma`, expected `mean` or `sd`",
        ),
        (json!({ "pareto": { "shortest": "1ms" } }), "network.pareto: missing field `exponent`"),
        (
            json!({ "weibull": { "scale": 3, "shape": 1 } }),
            "network.weibull.scale: invalid type: integer `3`, expected a duration",
        ),
        (
            json!({ "mixture": [{ "share": 1.5, "law": "1ms" }] }),
            "network.mixture[0].share: invalid probability `1.5`: write a number between 0 and 1",
        ),
        (
            json!({ "mixture": [{ "share": 0.5, "law": "1ms" }, { "share": 0.5, "law": "1" }] }),
            "network.mixture[1].law: the duration \"1\" has no unit",
        ),
        (json!({ "mixture": [{ "share": 0.5 }] }), "network.mixture[0]: missing field `law`"),
        (
            json!({ "empirical": [[0.5, "1ms"], ["8ms", 1.0]] }),
            "network.empirical[1][0]: invalid type: string \"8ms\", expected a probability",
        ),
        (
            json!({ "empirical": [[0.5, "1ms"], [1.0]] }),
            "network.empirical[1]: a row of an empirical distribution has fewer than two \
             values: write a probability and a duration, like [0.99, \"8ms\"]",
        ),
        (
            json!({ "empirical": [[0.5, "1ms", "2ms"]] }),
            "network.empirical[0]: a row of an empirical distribution has more than two values: \
             write",
        ),
        (
            json!({ "empirical": ["1ms"] }),
            "network.empirical[0]: invalid type: string \"1ms\", expected a row like [0.99, \
             \"8ms\"]",
        ),
        (json!({ "samples": ["1ms", "x"] }), "network.samples[1]: invalid duration `x`"),
        (json!({}), "network: missing distribution name: use one of `constant`, `uniform`"),
        (
            json!({ "constant": "1ms", "exponential": { "mean": "1ms" } }),
            "network: expected one distribution, found both `constant` and `exponential`",
        ),
        (
            json!({ "lognormal": { "median": "1ms", "p95": "8ms" } }),
            "network.lognormal.p95: unknown field `p95`, expected `median` or `p99`",
        ),
        (json!({ "lognormal": { "median": "1ms" } }), "network.lognormal: missing field `p99`"),
        (
            json!({ "uniform": { "from": "1ms", "to": "10" } }),
            "network.uniform.to: the duration \"10\" has no unit",
        ),
    ] {
        let why = read::<Distribution>(&value).unwrap_err();
        assert!(why.contains(expected), "{value}: {why}");
    }
}

#[test]
fn key_parse_errors_have_an_explanation() {
    for (value, expected) in [
        (json!(-1), "network: the number of keys must be from 1 to 10 million, not -1"),
        (json!("many"), "expected a number of keys like 100 or a distribution like { zipf = {"),
        (json!({ "zipf": { "count": 100 } }), "network.zipf: missing field `exponent`"),
        (
            json!({ "pareto": {} }),
            "unknown distribution `pareto`, expected one of `uniform`, `zipf`",
        ),
        (
            json!({ "zipf": { "count": "x", "exponent": 1 } }),
            "network.zipf.count: invalid type: string \"x\", expected u64",
        ),
    ] {
        let why = read::<KeyDistribution>(&value).unwrap_err();
        assert!(why.contains(expected), "{value}: {why}");
    }
}

#[track_caller]
fn assert_invalid(dist: &Distribution, expected: &str) {
    let why = dist.check().unwrap_err();
    assert!(why.contains(expected), "{dist}: {why}");
}

#[test]
fn invalid_parameters_are_rejected() {
    let year = 365 * 24 * 3600 * 1_000_000_000;
    for (dist, expected) in [
        (
            Distribution::Uniform { from: Span(9), to: Span(3) },
            "a uniform distribution cannot end before it begins: `from` is 9ns and `to` is 3ns; \
             swap them",
        ),
        (
            exponential(0),
            "the `mean` of an exponential distribution must be greater than zero: write",
        ),
        (
            lognormal(0, 5),
            "the `median` of a lognormal distribution must be greater than zero: write",
        ),
        (
            lognormal(8_000, 1_000),
            "the `p99` of a lognormal distribution cannot be less than its \
             median: `p99` is 1us and `median` is 8us; swap them or raise `p99`",
        ),
        (
            lognormal(1_000, 1_000_001),
            "the `p99` of a lognormal distribution can be at most 1000 times its median",
        ),
        (
            exponential(5 * year),
            "can produce durations above the limit of 146 years: use smaller parameters",
        ),
        (lognormal(10_000_000_000, 10_000_000_000_000), "limit of 146 years"),
        (Distribution::Constant(Span(147 * year)), "limit of 146 years"),
        (Distribution::Uniform { from: Span(0), to: Span(147 * year) }, "limit of 146 years"),
        (
            samples(&[1, 147 * year]),
            "2 samples up to 4635792000s can produce durations above the limit of 146",
        ),
        (pareto(147 * year, 2.0), "limit of 146 years"),
        (weibull(1_000_000_000_000, 0.2), "limit of 146 years"),
        (normal(147 * year, 3), "limit of 146 years"),
    ] {
        assert_invalid(&dist, expected);
    }
}

#[test]
fn out_of_range_parameters_are_rejected() {
    for (dist, expected) in [
        (
            normal(0, 0),
            "the `mean` of a normal distribution must be greater than zero: write \"0s\"",
        ),
        (
            normal(1_000, 1_001),
            "the `sd` of a normal distribution cannot exceed its mean, or too many samples \
             would be negative: `sd` is 1.001us and `mean` is 1us; lower `sd`, or use a \
             lognormal distribution",
        ),
        (
            pareto(0, 1.0),
            "the `shortest` value of a Pareto distribution must be greater than zero: write",
        ),
        (
            pareto(1_000, 0.4),
            "the `exponent` of a Pareto distribution must be from 0.5 (very heavy tail) to 100, \
             not 0.4: use a typical value, like 1.5",
        ),
        (pareto(1_000, f64::NAN), "to 100, not NaN"),
        (weibull(0, 1.0), "the `scale` of a Weibull distribution must be greater than zero: write"),
        (
            weibull(1_000, 0.1),
            "the `shape` of a Weibull distribution must be from 0.2 (heavy tail) to 100 (nearly \
             constant), not 0.1: use a typical value, like 0.7",
        ),
        (weibull(1_000, f64::INFINITY), "not inf"),
    ] {
        assert_invalid(&dist, expected);
    }
}

#[test]
fn inconsistent_lists_are_rejected() {
    for (dist, expected) in [
        (
            mixture([(1.0, samples(&[1]))]),
            "a mixture requires 2 to 8 components, found 1: write each like",
        ),
        (
            mixture((0..9).map(|_| (1.0 / 9.0, samples(&[1])))),
            "a mixture requires 2 to 8 components, found 9",
        ),
        (
            mixture([
                (0.5, samples(&[1])),
                (0.5, mixture([(0.5, exponential(1)), (0.5, exponential(1))])),
            ]),
            "mixture component 2 is a nested mixture: write its components in the outer \
             mixture, each with its share of the total",
        ),
        (
            mixture([(0.5, exponential(0)), (0.5, samples(&[1]))]),
            "in mixture component 1: the `mean` of an exponential distribution must be greater \
             than zero",
        ),
        (
            mixture([(0.9, samples(&[1])), (0.01, samples(&[2]))]),
            "the shares of a mixture must add up to 1, not 0.91: write shares",
        ),
        (
            mixture([(1.0, samples(&[1])), (0.000_000_9, samples(&[2]))]),
            "mixture component 2 has share 0.0000009, below the minimum of one in a million: \
             remove it or raise its share",
        ),
        (empirical(&[]), "the list of quantiles is empty: add at least one"),
        (
            empirical(&[(0.5, 1), (0.5, 2), (1.0, 3)]),
            "the probabilities of an empirical distribution must increase: row 2 has 0.5 after \
             0.5; write the rows in order, without repeating a probability",
        ),
        (
            empirical(&[(0.5, 1_000), (0.6, 2_000), (1.0, 1_000)]),
            "the quantiles of an empirical distribution cannot decrease: row 3 has 1us after \
             2us; swap them",
        ),
        (
            empirical(&[(0.5, 1_000), (0.99, 2_000)]),
            "the last row of an empirical distribution is its maximum and must have probability \
             1, not 0.99: add a final row like [1.0, \"2us\"]",
        ),
        (samples(&[]), "the list of samples is empty: add at least one"),
        (samples(&[1; 10_001]), "expected at most 10000 samples, found 10001: use an evenly"),
    ] {
        assert_invalid(&dist, expected);
    }
}

#[test]
fn boundary_parameters_are_accepted() {
    let year = 365 * 24 * 3600 * 1_000_000_000;
    for dist in [
        Distribution::Constant(Span::ZERO),
        Distribution::Uniform { from: Span(3), to: Span(3) },
        exponential(4 * year),
        lognormal(1_000, 1_000_000),
        lognormal(5, 5),
        normal(1_000, 1_000),
        normal(1_000, 0),
        pareto(1, 0.5),
        pareto(1 << 62, 100.0),
        weibull(1_000, 0.2),
        mixture([(0.1, samples(&[1])), (0.2, samples(&[2])), (0.7, samples(&[3]))]),
        mixture([(0.999_999, samples(&[1])), (0.000_001, samples(&[2]))]),
        empirical(&[(1.0, 0)]),
        empirical(&[(0.0, 5), (0.5, 5), (1.0, 5)]),
        samples(&[0]),
        samples(&[1; 10_000]),
    ] {
        assert_eq!(dist.check(), Ok(()), "{dist}");
    }
}

#[test]
#[should_panic(
    expected = "invalid distribution: a uniform distribution cannot end before it begins"
)]
fn compiling_an_invalid_distribution_panics() {
    Distribution::Uniform { from: Span(9), to: Span(3) }.compile();
}

/// The scenario reference shows these examples to users.
#[test]
fn schema_examples_are_valid() {
    let schema = serde_json::to_value(schemars::schema_for!(Distribution)).unwrap();
    let choices = schema["oneOf"].as_array().unwrap().iter().chain([&schema]);
    let examples = choices.flat_map(|choice| choice["examples"].as_array().into_iter().flatten());
    let distributions: Vec<Distribution> = examples.map(|example| read(example).unwrap()).collect();
    assert_eq!(distributions.len(), 13, "three general examples and one per kind");
    for dist in distributions.iter() {
        assert_eq!(dist.check(), Ok(()), "{dist}");
    }
}

#[test]
fn schemas_list_every_distribution() {
    let dist = serde_json::to_string(&schemars::schema_for!(Distribution)).unwrap();
    let distributions =
        ["constant", "uniform", "exponential", "lognormal", "normal", "pareto", "weibull"];
    let others = ["mixture", "empirical", "samples", "p99", "sd", "share", "DurationRange"];
    for name in distributions.into_iter().chain(others) {
        assert!(dist.contains(&format!("{name}\"")), "{name}: {dist}");
    }
    let keys = serde_json::to_string(&schemars::schema_for!(KeyDistribution)).unwrap();
    assert!(keys.contains("\"zipf\"") && keys.contains("\"maximum\":10000000"), "{keys}");
}
