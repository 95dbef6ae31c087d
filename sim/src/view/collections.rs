//! Fields that show a collection. A trace describes a node after every step and keeps only the
//! start of each field, so these stop formatting there, whatever the size of the collection.

use std::fmt::{self, Debug, Write};

use super::{MAX_FIELD_CHARS, View};

/// A writer that fails once it has more than `limit` characters.
struct Limited {
    text: String,
    limit: usize,
}

impl Write for Limited {
    fn write_str(&mut self, part: &str) -> fmt::Result {
        self.text.push_str(part);
        let is_full = self.text.len() > self.limit && self.text.chars().count() > self.limit;
        if is_full { Err(fmt::Error) } else { Ok(()) }
    }
}

/// Writes items with a separator between them, and stops at the first error. Not a stable API.
#[doc(hidden)]
pub fn join<T>(
    out: &mut dyn Write,
    separator: &str,
    items: impl IntoIterator<Item = T>,
    write: impl Fn(&mut dyn Write, T) -> fmt::Result,
) -> fmt::Result {
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            out.write_str(separator)?;
        }
        write(out, item)?;
    }
    Ok(())
}

/// Not a stable API.
#[doc(hidden)]
impl View {
    /// Shows the text that `write` produces. The writer fails once the field is full.
    pub fn field_with(
        &mut self,
        name: &'static str,
        write: impl FnOnce(&mut dyn Write) -> fmt::Result,
    ) {
        let limit = if self.packed.is_some() { MAX_FIELD_CHARS } else { usize::MAX };
        let mut out = Limited { text: String::with_capacity(2 * MAX_FIELD_CHARS), limit };
        _ = write(&mut out);
        self.field(name, out.text);
    }

    /// Shows items with a separator between them.
    pub fn joined<T>(
        &mut self,
        name: &'static str,
        separator: &str,
        items: impl IntoIterator<Item = T>,
        write: impl Fn(&mut dyn Write, T) -> fmt::Result,
    ) {
        self.field_with(name, |out| join(out, separator, items, write));
    }

    /// Shows items as `[a, b]`.
    pub fn list(&mut self, name: &'static str, items: impl IntoIterator<Item = impl Debug>) {
        self.field_with(name, |out| {
            out.write_str("[")?;
            join(out, ", ", items, |out, item| write!(out, "{item:?}"))?;
            out.write_str("]")
        });
    }

    /// Shows entries as `{a: 1, b: 2}`.
    pub fn map(
        &mut self,
        name: &'static str,
        entries: impl IntoIterator<Item = (impl Debug, impl Debug)>,
    ) {
        self.field_with(name, |out| {
            out.write_str("{")?;
            join(out, ", ", entries, |out, (key, value)| write!(out, "{key:?}: {value:?}"))?;
            out.write_str("}")
        });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn collections_look_like_their_debug_output() {
        for length in 0..70 {
            let map = BTreeMap::from_iter((0..length).map(|key| (key, '∞')));
            for mut expected in [View::default(), View::for_trace()] {
                let mut view = expected.clone();
                expected.field("map", format!("{map:?}"));
                expected.field("list", format!("{:?}", map.keys()));
                view.map("map", &map);
                view.list("list", map.keys());
                assert_eq!(view, expected);
            }
        }
    }

    #[test]
    fn a_trace_reads_only_the_items_that_it_keeps() {
        let mut items = 1_000..9_999;
        View::for_trace().list("list", &mut items);
        assert_eq!(items.start, 1_034);
    }
}
