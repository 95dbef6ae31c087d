//! Views that only the replay's stage draws. `reports/page/src/stage/declared.ts` reads them.

use std::fmt::{self, Display, Write as _};

use super::{INFALLIBLE_WRITE, MAX_FIELD_CHARS, View};

/// The number of values or tasks that fit on a node.
const MAX_ITEMS: usize = 4;

impl View {
    /// Shows a replica's most important values on its node, as `key = value`. Only the first four
    /// are used.
    pub fn values<K: Display, V: Display>(&mut self, values: impl IntoIterator<Item = (K, V)>) {
        let mut values = values.into_iter();
        self.stage_list("stage::values", &mut |text| {
            values.next().map(|(key, value)| write!(text, "{key} = {value}"))
        });
    }

    /// Shows the tasks that a worker runs. Only the first four are used.
    pub fn tasks(&mut self, tasks: impl IntoIterator<Item = impl Display>) {
        let mut tasks = tasks.into_iter();
        self.stage_list("stage::tasks", &mut |text| {
            tasks.next().map(|task| write!(text, "{task}"))
        });
    }

    /// Shows progress towards a quorum: the node has `count` of the `needed` replies, such as
    /// `"votes"`, from `total` nodes.
    pub fn tally(&mut self, name: &str, count: usize, needed: usize, total: usize) {
        self.replay_field("stage::tally", format_args!("{name} {count}/{needed}/{total}"));
    }

    /// Shows the timestamp of the node's latest event, such as a vector clock. Each new value is
    /// drawn as an event on the node's timeline.
    pub fn timestamp(&mut self, timestamp: impl Display) {
        self.replay_field("stage::timestamp", timestamp);
    }

    /// `write_next` returns `None` after the last item.
    fn stage_list(
        &mut self,
        name: &'static str,
        write_next: &mut dyn FnMut(&mut String) -> Option<fmt::Result>,
    ) {
        if self.packed.is_none() {
            return;
        }
        let [mut text, mut item] = [MAX_FIELD_CHARS; 2].map(String::with_capacity);
        for _ in 0..MAX_ITEMS {
            let Some(written) = write_next(&mut item) else { break };
            written.expect(INFALLIBLE_WRITE);
            if item.contains('|') {
                item = item.replace('|', "¦");
            }
            text.extend([if text.is_empty() { "" } else { " | " }, &item]);
            item.clear();
        }
        if !text.is_empty() {
            self.field(name, text);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stage_views_reach_traces_but_not_scripts() {
        let show = |view: &mut View| {
            view.values((1..).map(|key| (key, "a|b")));
            view.tasks([0; 0]);
            view.tally("votes", 2, 3, 5);
        };
        let (mut traced, mut scripted) = (View::for_trace(), View::default());
        show(&mut traced);
        show(&mut scripted);
        assert_eq!(
            traced.packed_fields().text(),
            "1 = a¦b | 2 = a¦b | 3 = a¦b | 4 = a¦bvotes 2/3/5"
        );
        assert_eq!(scripted, View::default());
    }
}
