//! Deserializes a protocol's settings.

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::parse::ParseError;

/// An error from parsing a protocol's configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The path of the offending key inside the table: `election_timeout`, `a.b[2]`; empty for the
    /// table itself.
    pub path: String,
    /// The serde error message.
    pub message: String,
}

/// Deserializes a protocol's table.
pub(crate) fn parse<T: DeserializeOwned>(table: &Value) -> Result<T, ConfigError> {
    crate::parse::parse(table).map_err(config_error)
}

#[inline(never)]
fn config_error(error: ParseError) -> ConfigError {
    let (path, problem) = (error.dotted_path(), error.problem);
    ConfigError { path, message: problem.to_string() }
}
