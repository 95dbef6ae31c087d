//! Formats the minimized scenario as a runnable file, with a header comment that explains the
//! failure.

use serde_json::json;

use super::search::ShrinkSearch;
use super::{Size, StopReason};
use crate::generated::Generated;

/// The maximum line width of the header comment.
const WIDTH: usize = 100;

/// The scenario and seed that the counterexample was minimized from.
pub(super) struct Origin<'a> {
    pub(super) scenario: &'a str,
    pub(super) seed: u64,
}

/// Returns the text of the counterexample file.
pub(super) fn write(
    search: &ShrinkSearch<'_>,
    from: &Origin<'_>,
    explanation: &[String],
    before: Size,
) -> String {
    let (property, plan) = (&search.goal.property, &search.best.plan);
    let after = search.size();
    let mut page = String::new();
    let mut add_comment = |text: &str| page += &comment(text);
    add_comment(&format!(
        "A counterexample: {property} is violated. Minimized from {} with seed {}: from {} \
         to {} fault operations (starts and ends of faults), and from {} to {} events.",
        from.scenario,
        from.seed,
        before.fault_operations,
        after.fault_operations,
        before.events,
        after.events,
    ));
    if plan.seed != from.seed {
        add_comment(
            "The seed was changed, because the original seed gave no counterexample this small.",
        );
    }
    match search.ended {
        Some(StopReason::Budget) => {
            add_comment("The shrinking budget ran out: there may be a smaller one.");
        }
        Some(StopReason::Stopped) => {
            add_comment("The search was stopped: there may be a smaller one.");
        }
        Some(StopReason::Smallest) | None => {}
    }
    if !explanation.is_empty() {
        page += "#\n";
        for sentence in explanation {
            page += &comment(sentence);
        }
    }
    let title = format!("{}: a counterexample to {property}", search.entry.name);
    let candidate = search.best.candidate.with(&["title"], json!(title));
    page + &candidate.text_with(search.sizes.as_ref(), Generated::Everything)
}

/// Wraps `text` into TOML comment lines.
fn comment(text: &str) -> String {
    let mut lines = vec![String::from("#")];
    // TOML forbids control characters in comments.
    for word in text.replace(char::is_control, " ").split_whitespace() {
        let last = lines.last_mut().expect("there is a first line");
        if last.chars().count() + word.chars().count() < WIDTH || last == "#" {
            last.push(' ');
            last.push_str(word);
        } else {
            lines.push(format!("# {word}"));
        }
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_wrapped() {
        let text = "word ".repeat(50);
        let lines = comment(&text);
        assert!(lines.lines().all(|line| line.starts_with("# word") && line.len() <= WIDTH));
        assert_eq!(lines.matches("word").count(), 50);
        assert_eq!(comment("one\ntwo"), "# one two\n");
    }
}
