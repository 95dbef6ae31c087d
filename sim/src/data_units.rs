//! Parses data sizes and bandwidths, such as `64KiB` and `1Mbit/s`. Not a stable API.

use std::borrow::Cow;
use std::fmt;

use rehearsal_core::quantity::{self, Decimal, NUMBER};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A bandwidth in bits per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bandwidth(pub u64);

/// A size in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size(pub u64);

const PREFIXES: [(&str, u64); 10] = [
    ("", 1),
    ("k", 1_000),
    ("K", 1_000),
    ("M", 1_000_000),
    ("G", 1_000_000_000),
    ("T", 1_000_000_000_000),
    ("Ki", 1 << 10),
    ("Mi", 1 << 20),
    ("Gi", 1 << 30),
    ("Ti", 1 << 40),
];

const BANDWIDTHS: [(&str, u64); 7] =
    [("bit/s", 1), ("bits/s", 1), ("bit", 1), ("b/s", 1), ("bps", 1), ("B/s", 8), ("Bps", 8)];

const SIZES: [(&str, u64); 3] = [("B", 1), ("byte", 1), ("bytes", 1)];

/// Parses a number with a prefixed unit, such as `1.5kB`, using exact integer arithmetic. The
/// result is in the base unit, which is the first of `units`.
fn amount(text: &str, what: &str, hint: &str, units: &[(&str, u64)]) -> Result<u64, String> {
    quantity::reject_comma(text)?;
    let Some((number, unit)) = Decimal::split(text).filter(|(_, unit)| !unit.is_empty()) else {
        return Err(format!("invalid {what} `{text}`: {hint}"));
    };
    let scale = PREFIXES.iter().find_map(|(prefix, multiple)| {
        let base = unit.strip_prefix(prefix)?;
        units.iter().find(|(name, _)| *name == base).map(|(_, scale)| scale * multiple)
    });
    let scale = scale.ok_or_else(|| format!("unknown unit \"{unit}\" in \"{text}\": {hint}"))?;
    let out_of_range = || format!("\"{text}\" is out of range: write fewer digits");
    let (numerator, denominator) = number.ratio().ok_or_else(out_of_range)?;
    let scaled = numerator.checked_mul(scale.into()).ok_or_else(out_of_range)?;
    if scaled % denominator != 0 {
        let base = units[0].0;
        return Err(format!("\"{text}\" is not a whole number of {base}: write fewer decimals"));
    }
    u64::try_from(scaled / denominator).map_err(|_| out_of_range())
}

macro_rules! value {
    ($type:ident, $what:literal, $example:literal, $units:ident, $listed:literal) => {
        impl $type {
            pub fn parse(text: &str) -> Result<$type, String> {
                let hint = concat!("write a number and a unit, like \"", $example, "\"");
                amount(text, $what, &format!("{hint} (units: {})", $listed), &$units).map($type)
            }
        }

        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(&format!("{}{}", self.0, $units[0].0))
            }
        }

        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<$type, D::Error> {
                struct AmountVisitor;
                impl Visitor<'_> for AmountVisitor {
                    type Value = $type;
                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str(concat!("a ", $what, " like \"", $example, "\""))
                    }
                    fn visit_str<E: Error>(self, text: &str) -> Result<$type, E> {
                        $type::parse(text).map_err(E::custom)
                    }
                }
                deserializer.deserialize_any(AmountVisitor)
            }
        }

        impl JsonSchema for $type {
            fn schema_name() -> Cow<'static, str> {
                stringify!($type).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                let prefixes = PREFIXES.map(|(name, _)| name).join("|");
                let units = $units.map(|(name, _)| name).join("|");
                json_schema!({
                    "type": "string",
                    "description": concat!("a number and a unit: ", $listed),
                    "pattern": format!(r"^\s*{NUMBER}\s*({prefixes})({units})\s*$"),
                    "examples": [$example]
                })
            }
        }
    };
}

value!(
    Bandwidth,
    "bandwidth",
    "1Mbit/s",
    BANDWIDTHS,
    "bit/s, kbit/s, Mbit/s, Gbit/s, B/s, kB/s, MB/s, GB/s"
);
value!(Size, "size", "64KiB", SIZES, "B, kB, MB, GB, KiB, MiB, GiB");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_exact() {
        let rate = |text| Bandwidth::parse(text).unwrap().0;
        assert_eq!(rate("1Mbit/s"), 1_000_000);
        assert_eq!(rate("1.5 kB/s"), 12_000);
        assert_eq!(rate("0.125B/s"), 1);
        assert_eq!(rate("9_600bit/s"), 9_600);
        assert_eq!(rate("40Gbit/s"), 40_000_000_000);
        let size = |text| Size::parse(text).unwrap().0;
        assert_eq!(size("64KiB"), 65_536);
        assert_eq!(size("1.5kB"), 1_500);
        assert_eq!(size("0B"), 0);
    }

    #[test]
    fn invalid_amounts_get_a_hint() {
        for text in
            ["1", "Mbit/s", "1mbps", "1mbit/s", "-1B/s", "1.2.3B/s", "0.3bit/s", "1e30B/s", ""]
        {
            assert!(Bandwidth::parse(text).unwrap_err().contains("write "), "{text}");
        }
        let much = format!("{}GiB", u64::MAX);
        for text in ["1", "64Kib", "64K", "1.5B", "1.B.B", &much, "9".repeat(60).as_str()] {
            assert!(Size::parse(text).unwrap_err().contains("write "), "{text}");
        }
    }
}
