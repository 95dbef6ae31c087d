//! Fields that show a collection. A trace describes a node after every step and keeps only the
//! start of each field, so these stop formatting there, whatever the size of the collection.

use std::fmt::{self, Debug, Write};
use std::hash::{Hash, Hasher};

use super::{MAX_FIELD_CHARS, View};

/// The number of texts that are cached per field. All nodes share them.
const CACHED_TEXTS: usize = 16;

/// The recent texts of one field. Most steps do not change the start of a collection.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TextCache {
    /// The field's name, and the type of the closure that formats its items.
    id: [&'static str; 2],
    /// The number of items in a key, which is more than any cached text shows.
    items: usize,
    /// The newest first.
    texts: Vec<(Key, String)>,
}

/// All the bytes that `Hash` produces, so different items never collide.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Key(Vec<u8>);

impl Hasher for Key {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        unreachable!("keys are compared in full")
    }
}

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

    /// Shows items with a separator between them. The output of `write` must depend only on its item.
    pub fn joined<T: Hash>(
        &mut self,
        name: &'static str,
        separator: &str,
        items: impl Iterator<Item = T> + Clone,
        write: impl Fn(&mut dyn Write, T) -> fmt::Result,
    ) {
        self.collection(name, ["", separator, ""], items, write);
    }

    /// Shows items as `[a, b]`.
    pub fn list(
        &mut self,
        name: &'static str,
        items: impl Iterator<Item = impl Debug + Hash> + Clone,
    ) {
        self.collection(name, ["[", ", ", "]"], items, |out, item| write!(out, "{item:?}"));
    }

    /// Shows entries as `{a: 1, b: 2}`.
    pub fn map(
        &mut self,
        name: &'static str,
        entries: impl Iterator<Item = (impl Debug + Hash, impl Debug + Hash)> + Clone,
    ) {
        self.collection(name, ["{", ", ", "}"], entries, |out, (key, value)| {
            write!(out, "{key:?}: {value:?}")
        });
    }

    #[allow(clippy::needless_pass_by_value)] // callers pass temporary iterators
    fn collection<T: Hash>(
        &mut self,
        name: &'static str,
        [open, separator, close]: [&str; 3],
        items: impl Iterator<Item = T> + Clone,
        write: impl Fn(&mut dyn Write, T) -> fmt::Result,
    ) {
        let hash = |count, key: &mut Key| items.clone().take(count).for_each(|item| item.hash(key));
        self.cached([name, std::any::type_name_of_val(&write)], &hash, &|out, read| {
            out.write_str(open)?;
            join(out, separator, items.clone().inspect(|_| *read += 1), &write)?;
            out.write_str(close)
        });
    }

    /// `hash` adds a number of items to a key, and `write` counts the items that it reads.
    fn cached(
        &mut self,
        id @ [name, _]: [&'static str; 2],
        hash: &dyn Fn(usize, &mut Key),
        write: &dyn Fn(&mut dyn Write, &mut usize) -> fmt::Result,
    ) {
        let mut read = 0;
        let Some(packed) = &mut self.packed else {
            return self.field_with(name, |out| write(out, &mut read));
        };
        let index = self.caches.iter().position(|cache| cache.id == id).unwrap_or_else(|| {
            self.caches.push(TextCache { id, ..TextCache::default() });
            self.caches.len() - 1
        });
        let (mut key, start) = (Key(Vec::with_capacity(1_000)), packed.text.len());
        hash(self.caches[index].items, &mut key);
        if let Some((_, text)) = self.caches[index].texts.iter().find(|(of, _)| *of == key) {
            return packed.structured_field(name, |all| all.push_str(text));
        }
        self.field_with(name, |out| write(out, &mut read));
        let text = self.packed_fields().text[start..].to_owned();
        let cache = &mut self.caches[index];
        if read < cache.items {
            cache.texts.truncate(CACHED_TEXTS - 1);
            cache.texts.insert(0, (key, text));
        } else {
            cache.items = read + 1;
            cache.texts.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn collections_look_like_their_debug_output() {
        for mut expected in [View::default(), View::for_trace()] {
            let (mut view, mut map) = (expected.clone(), BTreeMap::new());
            // The map grows, shrinks and changes, both inside and beyond the part that is shown.
            for step in 0..400 {
                map.insert(step * 37 % 101, ['∞', 'a', '\n'][step % 3]);
                map.retain(|key, _| step % 150 < 120 || key % 30 != step % 30);
                expected.field("map", format!("{map:?}"));
                expected.field("list", format!("{:?}", map.keys()));
                view.map("map", map.iter());
                view.list("list", map.keys());
            }
            assert_eq!((view.fields, view.packed), (expected.fields, expected.packed));
        }
    }

    #[test]
    fn a_trace_reads_only_the_start_of_a_collection() {
        let mut view = View::for_trace();
        for _ in 0..3 {
            view.list("list", (1_000..).inspect(|item| assert!(*item < 1_040)));
        }
    }
}
