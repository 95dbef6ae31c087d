//! The text that stands for a redacted value, such as `hidden-1`.

pub(crate) const PLACEHOLDER: &str = "hidden-";

/// Whether `value` is the placeholder of a redacted value.
pub(crate) fn is_placeholder(value: &str) -> bool {
    value.strip_prefix(PLACEHOLDER).is_some_and(|number| number.parse::<u16>().is_ok())
}
