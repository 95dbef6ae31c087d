//! Deserialization errors as data.
//!
//! [`ConfigError`](crate::config_error::ConfigError) and serde's custom errors can only carry text. This
//! module writes that text, and no other module reads it. The wording is serde's, because a
//! `Deserialize` implementation can forward the error of another deserializer.

use std::fmt::{self, Display};

use serde::de::{self, Expected, Unexpected};

const UNKNOWN: &str = "unknown ";
const MISSING: &str = "missing field ";
const INVALID: &str = "invalid ";
const EXPECTED: &str = ", expected ";
const NONE_EXPECTED: &str = ", there are no ";

/// The reason that a value could not be deserialized.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Problem {
    /// A key, variant or distribution has an unknown name.
    Unknown {
        /// The kind of name that was expected.
        kind: NameKind,
        /// The unknown name.
        name: String,
        /// The valid names, in declaration order.
        known: Vec<String>,
    },
    /// A table lacks this key.
    MissingKey(String),
    /// A value has the wrong type, range or length.
    Mismatch {
        /// The invalid aspect and the value found, such as `type: boolean`.
        found: String,
        /// A description of the expected value, from the visitor's `expecting` method.
        expected: String,
    },
    /// A custom error message from a type's own validation.
    Other(String),
}

/// The kind of name in a [`Problem::Unknown`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NameKind {
    /// A key of a table.
    Key,
    /// A variant of an enum.
    Variant,
    /// A distribution, which is the only key of its table.
    Distribution,
}

impl NameKind {
    const ALL: [NameKind; 3] = [NameKind::Key, NameKind::Variant, NameKind::Distribution];

    fn noun(self) -> &'static str {
        match self {
            NameKind::Key => "field",
            NameKind::Variant => "variant",
            NameKind::Distribution => "distribution",
        }
    }
}

impl Problem {
    /// Creates a [`Problem::Unknown`].
    pub fn unknown(kind: NameKind, name: &str, known: &[&str]) -> Problem {
        let known = known.iter().map(|name| (*name).to_owned()).collect();
        Problem::Unknown { kind, name: name.to_owned(), known }
    }

    /// Parses the message that `to_string` produces.
    pub fn from_message(message: &str) -> Problem {
        let unknown = |kind: NameKind| {
            let rest =
                message.strip_prefix(UNKNOWN)?.strip_prefix(kind.noun())?.strip_prefix(" `")?;
            let (name, list) = (rest.rsplit_once(&format!("`{EXPECTED}")))
                .or_else(|| rest.rsplit_once(&format!("`{NONE_EXPECTED}")))?;
            let known: Vec<&str> = list.split('`').skip(1).step_by(2).collect();
            Some(Problem::unknown(kind, name, &known))
        };
        let missing = || {
            let key = message.strip_prefix(MISSING)?.strip_prefix('`')?.strip_suffix('`')?;
            Some(Problem::MissingKey(key.to_owned()))
        };
        let mismatch = || {
            let (found, expected) = message.strip_prefix(INVALID)?.rsplit_once(EXPECTED)?;
            let is_serde = ["type: ", "value: ", "length "].iter().any(|of| found.starts_with(of));
            is_serde.then(|| Problem::Mismatch { found: found.into(), expected: expected.into() })
        };
        let known = NameKind::ALL.into_iter().find_map(unknown).or_else(missing).or_else(mismatch);
        known.unwrap_or_else(|| Problem::Other(message.to_owned()))
    }

    /// The valid alternatives to an unknown name; empty for other problems.
    pub fn known_names(&self) -> &[String] {
        match self {
            Problem::Unknown { known, .. } => known,
            _ => &[],
        }
    }

    /// Returns the key if the problem is that a table has an unknown key.
    pub fn unknown_key(&self) -> Option<&str> {
        match self {
            Problem::Unknown { kind: NameKind::Key | NameKind::Distribution, name, .. } => {
                Some(name)
            }
            _ => None,
        }
    }
}

impl Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Problem::Unknown { kind, name, known } => {
                write!(f, "{UNKNOWN}{} `{name}`", kind.noun())?;
                match known.as_slice() {
                    [] => write!(f, "{NONE_EXPECTED}{}s", kind.noun()),
                    [only] => write!(f, "{EXPECTED}`{only}`"),
                    [one, other] if *kind != NameKind::Distribution => {
                        write!(f, "{EXPECTED}`{one}` or `{other}`")
                    }
                    all => write!(f, "{EXPECTED}one of `{}`", all.join("`, `")),
                }
            }
            Problem::MissingKey(key) => write!(f, "{MISSING}`{key}`"),
            Problem::Mismatch { found, expected } => {
                write!(f, "{INVALID}{found}{EXPECTED}{expected}")
            }
            Problem::Other(message) => f.write_str(message),
        }
    }
}

/// The deserializer's error type. The box keeps the results in derived code small.
#[derive(Debug)]
pub(super) struct Error(pub(super) Box<Problem>);

impl Error {
    #[inline(never)]
    fn from_message(message: &dyn Display) -> Error {
        Error(Box::new(Problem::from_message(&message.to_string())))
    }

    fn mismatch(fault: &str, found: Unexpected<'_>, expected: &dyn Expected) -> Error {
        let found = match found {
            Unexpected::Unit => format!("{fault}: null"),
            _ => format!("{fault}: {found}"),
        };
        Error(Box::new(Problem::Mismatch { found, expected: expected.to_string() }))
    }
}

impl Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::error::Error for Error {}

impl de::Error for Error {
    fn custom<T: Display>(message: T) -> Error {
        Error::from_message(&message)
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Error {
        Error::mismatch("type", found, expected)
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Error {
        Error::mismatch("value", found, expected)
    }

    fn invalid_length(length: usize, expected: &dyn Expected) -> Error {
        let (found, expected) = (format!("length {length}"), expected.to_string());
        Error(Box::new(Problem::Mismatch { found, expected }))
    }

    fn unknown_variant(name: &str, known: &'static [&'static str]) -> Error {
        Error(Box::new(Problem::unknown(NameKind::Variant, name, known)))
    }

    fn unknown_field(name: &str, known: &'static [&'static str]) -> Error {
        Error(Box::new(Problem::unknown(NameKind::Key, name, known)))
    }

    fn missing_field(key: &'static str) -> Error {
        Error(Box::new(Problem::MissingKey(key.to_owned())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn errors<E: de::Error>() -> Vec<E> {
        let lists: [&[&str]; 4] = [&[], &["a"], &["b", "a"], &["c", "a.b", "b"]];
        let unknown = |known| [E::unknown_field("x`y", known), E::unknown_variant("", known)];
        let others = [
            E::missing_field("a"),
            E::invalid_type(Unexpected::Str("a, expected b"), &"u8"),
            E::invalid_type(Unexpected::Unit, &"a map"),
            E::invalid_value(Unexpected::Signed(-1), &"u8"),
            E::invalid_length(3, &"a pair"),
            E::custom("invalid rate, expected more"),
            E::custom(Problem::unknown(NameKind::Distribution, "x", &["b", "a"])),
        ];
        lists.into_iter().flat_map(unknown).chain(others).collect()
    }

    #[test]
    fn problems_round_trip_through_serde_messages() {
        for (Error(problem), serde) in errors::<Error>().iter().zip(errors::<serde_json::Error>()) {
            assert_eq!(problem.to_string(), serde.to_string());
            assert_eq!(Problem::from_message(&serde.to_string()), **problem);
        }
    }
}
