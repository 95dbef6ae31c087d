//! Replaces a table of keys that the reference has already listed with a link to that list.

use super::keys::Cells;

/// A shorter table is repeated, which is easier to read than a link.
const MIN_ROWS: usize = 3;

/// The tables that have been listed: a link to each, and its rows without their common prefix.
#[derive(Default)]
pub(super) struct Listed(Vec<(String, Vec<Cells>)>);

impl Listed {
    /// Shortens the rows of the table `name` on the page `file`. If the whole table repeats another,
    /// this also returns a sentence that says so.
    pub(super) fn shorten(
        &mut self,
        file: &str,
        name: &str,
        rows: &[Cells],
    ) -> (String, Vec<Cells>) {
        self.below("", file, name, rows)
    }

    /// `rows` are all the rows whose keys start with `prefix`.
    fn below(
        &mut self,
        prefix: &str,
        file: &str,
        name: &str,
        rows: &[Cells],
    ) -> (String, Vec<Cells>) {
        if let Some(repeat) = self.find(prefix, rows) {
            return repeat;
        }
        let path = format!("{name}.{prefix}");
        let link = format!("[`{}`]({file})", path.trim_matches('.'));
        let relative =
            rows.iter().map(|(key, cells)| (key[prefix.len()..].to_owned(), cells.clone()));
        self.0.push((link, relative.collect()));
        let (mut kept, mut rest) = (Vec::new(), rows);
        while let Some(((key, cells), later)) = rest.split_first() {
            let count_with =
                |prefix: &str| later.iter().take_while(|row| row.0.starts_with(prefix)).count();
            let prefixes = [".NAME.", "[].", "."].map(|step| format!("{key}{step}"));
            let prefix =
                prefixes.iter().find(|prefix| count_with(prefix) > 0).unwrap_or(&prefixes[2]);
            let (children, others) = later.split_at(count_with(prefix));
            let (sentence, children) = self.below(prefix, file, name, children);
            let mut cells = cells.clone();
            cells[3] = format!("{} {sentence}", cells[3]).trim().to_owned();
            kept.push((key.clone(), cells));
            kept.extend(children);
            rest = others;
        }
        (String::new(), kept)
    }

    /// Finds a listed table with the same keys, of which at most half are described differently.
    /// Returns a sentence that links to it, and the rows that differ.
    fn find(&self, prefix: &str, rows: &[Cells]) -> Option<(String, Vec<Cells>)> {
        let has_same_keys = |listed: &[Cells]| {
            let own = rows.iter().map(|(key, _)| &key[prefix.len()..]);
            rows.len() >= MIN_ROWS && own.eq(listed.iter().map(|(key, _)| key.as_str()))
        };
        let candidates =
            self.0.iter().filter(|(_, listed)| has_same_keys(listed)).map(|(link, listed)| {
                let differing = rows.iter().zip(listed).filter(|(own, listed)| own.1 != listed.1);
                (link, Vec::from_iter(differing.map(|(own, _)| own.clone())))
            });
        let (link, differing) = candidates.min_by_key(|(_, differing)| differing.len())?;
        let end = if differing.is_empty() { "" } else { ", with the differences below" };
        (differing.len() * 2 <= rows.len())
            .then(|| (format!("It has the keys of {link}{end}."), differing))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows from words of the form `KEY=DEFAULT`.
    fn rows(words: &str) -> Vec<Cells> {
        let pairs = words.split(' ').filter_map(|word| word.split_once('='));
        pairs.map(|(key, default)| (key.into(), ["", "", default, ""].map(String::from))).collect()
    }

    #[test]
    fn a_repeated_table_keeps_only_the_rows_that_differ() {
        let (mut listed, first) =
            (Listed::default(), rows("retry= retry.a=1 retry.b=2 retry.c=3 x=0"));
        assert_eq!(listed.shorten("one.md", "one", &first), (String::new(), first.clone()));

        let (_, kept) =
            listed.shorten("two.md", "two", &rows("to= to[].a=1 to[].b=9 to[].c=3 y=0"));
        assert_eq!(Vec::from_iter(kept.iter().map(|row| &*row.0)), ["to", "to[].b", "y"]);
        assert_eq!(
            kept[0].1[3],
            "It has the keys of [`one.retry`](one.md), with the differences below."
        );

        let whole = listed.shorten("copy.md", "copy", &first);
        assert_eq!(whole, ("It has the keys of [`one`](one.md).".to_owned(), Vec::new()));
    }

    #[test]
    fn a_table_with_other_keys_or_mostly_other_rows_stays() {
        let mut listed = Listed::default();
        for words in ["a=1 b=2 c=3", "a=1 b=2 d=3", "a=1 b=2 c=3 d=4", "a=7 b=8 c=3"] {
            assert_eq!(listed.shorten("p.md", "p", &rows(words)), (String::new(), rows(words)));
        }
    }
}
