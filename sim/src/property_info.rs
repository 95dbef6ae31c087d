//! The name, statement and source of a property.

/// Metadata for a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PropertyInfo {
    /// The property's name in `[[expect]]`.
    pub name: &'static str,
    /// The property, stated in one sentence.
    pub sentence: &'static str,
    /// The property's source, such as a paper and section.
    pub citation: &'static str,
}
