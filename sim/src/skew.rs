//! Clock error: a constant [`Offset`] and a rate of [`Drift`].
//!
//! Both are signed. A clock with a positive offset is ahead of true time, and one with a positive
//! drift runs fast.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::quantity;
use crate::random::Stream;
use crate::time::Span;

/// A signed duration in nanoseconds. Scenario files write it as `"-5ms"`, `"2s"` or `"+2s"`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Offset(pub i64);

/// A clock's rate error in parts per million, which is negative for a slow clock. Scenario files
/// write it as `"200ppm"` or `"-200ppm"`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Drift(pub i32);

/// An inclusive range of offsets or drifts, such as `"-5ms..5ms"` or `"-200ppm..200ppm"`. A fixed
/// value has equal bounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Skew<T> {
    /// The smallest value.
    pub lo: T,
    /// The largest value.
    pub hi: T,
}

impl Offset {
    /// The maximum magnitude of an offset: ten years.
    pub const MAX: Offset = Offset(10 * 365 * 24 * 3600 * 1_000_000_000);

    /// Parses an offset such as `"-5ms"`. The error message ends with a hint.
    pub fn parse(text: &str) -> Result<Offset, String> {
        let (negative, rest) = split_sign(text);
        let span = Span::parse(rest)?;
        let nanos = i64::try_from(span.0).ok().filter(|nanos| *nanos <= Offset::MAX.0);
        let nanos = nanos.ok_or_else(|| {
            format!(
                "clock offset `{}` exceeds the limit of 10 years: write a smaller offset",
                text.trim()
            )
        })?;
        Ok(Offset(if negative { -nanos } else { nanos }))
    }
}

impl Drift {
    /// The maximum magnitude of a drift: 10 %.
    pub const MAX: Drift = Drift(100_000);

    /// Parses a drift such as `"-200ppm"`. The error message ends with a hint.
    pub fn parse(text: &str) -> Result<Drift, String> {
        let hint = "write parts per million, like \"200ppm\" or \"-200ppm\"";
        let invalid = || format!("invalid clock drift `{}`: {hint}", text.trim());
        let (negative, rest) = split_sign(text);
        let number = rest.strip_suffix("ppm").ok_or_else(invalid)?.trim();
        let plain: String = number.chars().filter(|c| *c != '_').collect();
        if plain.is_empty() || !plain.chars().all(|c| c.is_ascii_digit()) {
            return Err(invalid());
        }
        match plain.parse::<i32>() {
            Ok(ppm) if ppm <= Drift::MAX.0 => Ok(Drift(if negative { -ppm } else { ppm })),
            _ => Err(format!(
                "clock drift `{1}` exceeds the limit of {0}ppm (10%): write a smaller drift",
                Drift::MAX.0,
                text.trim()
            )),
        }
    }
}

/// Strips an optional sign. Returns whether it was `-`, and the remaining text.
fn split_sign(text: &str) -> (bool, &str) {
    let text = text.trim();
    match (text.strip_prefix('-'), text.strip_prefix('+')) {
        (Some(rest), _) => (true, rest.trim_start()),
        (_, Some(rest)) => (false, rest.trim_start()),
        _ => (false, text),
    }
}

impl<T: Copy + Ord> Skew<T> {
    /// Creates a range that contains only `value`.
    pub const fn fixed(value: T) -> Skew<T> {
        Skew { lo: value, hi: value }
    }

    fn parse(text: &str, one: impl Fn(&str) -> Result<T, String>) -> Result<Skew<T>, String> {
        match quantity::split_range(text)? {
            None => one(text).map(Skew::fixed),
            Some((lo, hi)) => {
                let (lo, hi) = (one(lo)?, one(hi)?);
                if lo > hi {
                    return Err(format!("the range \"{text}\" ends before it begins"));
                }
                Ok(Skew { lo, hi })
            }
        }
    }
}

impl Skew<Offset> {
    /// Samples an offset uniformly from the range. A fixed value also consumes a random number, so
    /// replacing it with a range does not shift later samples.
    pub(crate) fn draw(self, stream: &mut Stream) -> Offset {
        Offset(self.lo.0.saturating_add_unsigned(up_to(stream, self.hi.0.abs_diff(self.lo.0))))
    }
}

impl Skew<Drift> {
    /// Samples a drift uniformly from the range.
    pub(crate) fn draw(self, stream: &mut Stream) -> Drift {
        let more = up_to(stream, u64::from(self.hi.0.abs_diff(self.lo.0)));
        Drift(self.lo.0.saturating_add_unsigned(u32::try_from(more).unwrap_or(u32::MAX)))
    }
}

/// Returns a uniform random number in `0..=max`.
fn up_to(stream: &mut Stream, max: u64) -> u64 {
    stream.below(max.saturating_add(1))
}

impl fmt::Display for Offset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        f.pad(&format!("{sign}{}", Span(self.0.unsigned_abs())))
    }
}

impl fmt::Display for Drift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}ppm", self.0))
    }
}

impl Serialize for Drift {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Implements `Deserialize` and `JsonSchema` for a type that scenario files write as a string.
macro_rules! impl_from_string {
    ($type:ty, $parse:expr, $expecting:literal, $name:literal, $schema:tt) => {
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<$type, D::Error> {
                struct Visitor;
                impl serde::de::Visitor<'_> for Visitor {
                    type Value = $type;
                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str($expecting)
                    }
                    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<$type, E> {
                        $parse(text).map_err(E::custom)
                    }
                }
                deserializer.deserialize_any(Visitor)
            }
        }
        impl schemars::JsonSchema for $type {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                $name.into()
            }
            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!($schema)
            }
        }
    };
}

impl_from_string!(Offset, Offset::parse, "a signed duration, like \"-5s\"", "Offset", {
    "type": "string",
    "description": "a signed duration, from -10 to 10 years",
    "pattern": format!(r"^\s*[-+]?{}$", quantity::duration_pattern()),
    "examples": ["-5s", "2s"]
});
impl_from_string!(Drift, Drift::parse, "a drift in parts per million, like \"-200ppm\"", "Drift", {
    "type": "string",
    "description": "clock rate error relative to true time, -100000ppm (slow) to 100000ppm (fast)",
    "pattern": r"^\s*[-+]?\s*[0-9_]+\s*ppm\s*$",
    "examples": ["500ppm", "-500ppm"]
});
impl_from_string!(
    Skew<Offset>,
    |text: &str| Skew::parse(text, Offset::parse),
    "a signed duration, like \"-5ms\", or a range, like \"-5ms..5ms\"",
    "OffsetRange",
    {
        "type": "string",
        "description": "a signed duration, or a range that is sampled once per node",
        "examples": ["2ms", "-5ms..5ms"]
    }
);
impl_from_string!(
    Skew<Drift>,
    |text: &str| Skew::parse(text, Drift::parse),
    "a drift in parts per million, like \"200ppm\", or a range, like \"-200ppm..200ppm\"",
    "DriftRange",
    {
        "type": "string",
        "description": "a drift in parts per million, or a range that is sampled once per node",
        "examples": ["200ppm", "-200ppm..200ppm"]
    }
);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::{Purpose, Seed};

    #[test]
    fn signed_values_parse() {
        assert_eq!(Offset::parse("-5ms"), Ok(Offset(-5_000_000)));
        assert_eq!(Offset::parse(" + 2s"), Ok(Offset(2_000_000_000)));
        assert_eq!(Drift::parse("-1_000 ppm"), Ok(Drift(-1000)));
        assert_eq!(serde_json::to_string(&Drift(-1000)).unwrap(), r#""-1000ppm""#);
        let range = Skew::parse("-5ms..5ms", Offset::parse);
        assert_eq!(range, Ok(Skew { lo: Offset(-5_000_000), hi: Offset(5_000_000) }));
        assert_eq!(Offset(-1_500_000).to_string(), "-1.5ms");
    }

    #[test]
    fn invalid_values_are_rejected_with_a_hint() {
        for text in ["200", "ppm", "1.5ppm", "--2ppm", "200 000 ppm", "200001ppm"] {
            assert!(Drift::parse(text).unwrap_err().contains("write "), "{text}");
        }
        for text in ["--5s", "5", "s", "1e30s"] {
            assert!(Offset::parse(text).unwrap_err().contains("write "), "{text}");
        }
        assert!(Offset::parse("11y").is_err() && Offset::parse("4000d").is_err());
        assert!(Skew::parse("5ms..-5ms", Offset::parse).is_err());
    }

    #[test]
    fn sampling_includes_both_bounds() {
        let mut stream = Stream::new(Seed(1), Purpose::Clock, 0);
        let range = Skew { lo: Drift(-2), hi: Drift(2) };
        let mut seen: Vec<i32> = (0..100).map(|_| range.draw(&mut stream).0).collect();
        seen.sort_unstable();
        seen.dedup();
        assert_eq!(seen, [-2, -1, 0, 1, 2]);
        let wide = Skew { lo: Offset(-Offset::MAX.0), hi: Offset::MAX };
        assert!(wide.draw(&mut stream) <= Offset::MAX);
    }
}
