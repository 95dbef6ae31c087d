//! The conditions of a step's `state`, and the matching of words in trace rows.

/// A condition on one field of one node.
#[derive(Debug)]
pub(super) struct Condition {
    pub(super) node: String,
    pub(super) field: String,
    /// The condition as written.
    pub(super) text: String,
    test: Test,
}

#[derive(Debug)]
enum Test {
    Equals,
    AtLeast(f64),
    AtMost(f64),
    Has,
}

impl Condition {
    /// Returns `None` for an incomplete or unknown operator.
    pub(super) fn parse(node: &str, field: &str, text: &str) -> Option<Condition> {
        let number = |text: &str| text.trim().parse().ok().filter(|bound: &f64| bound.is_finite());
        let test = match text.split_at_checked(2) {
            Some((">=", bound)) => Test::AtLeast(number(bound)?),
            Some(("<=", bound)) => Test::AtMost(number(bound)?),
            _ if text.trim_end() == "has" || text.starts_with("> ") || text.starts_with("< ") => {
                return None;
            }
            _ if text.starts_with("has ") => Test::Has,
            _ => Test::Equals,
        };
        let [node, field, text] = [node, field, text].map(str::to_owned);
        Some(Condition { node, field, text, test })
    }

    pub(super) fn holds(&self, value: &str) -> bool {
        match self.test {
            Test::Equals => value == self.text,
            Test::AtLeast(bound) => first_number(value).is_some_and(|number| number >= bound),
            Test::AtMost(bound) => first_number(value).is_some_and(|number| number <= bound),
            Test::Has => has_phrase(value, self.text["has ".len()..].trim()),
        }
    }
}

/// The first number in a text, such as the length of the queue `[3/8]`.
fn first_number(text: &str) -> Option<f64> {
    let start = text.find(|letter: char| letter.is_ascii_digit())?;
    let digits = text[start..].split(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let number = digits.take(1).flat_map(|number| number.split("..")).next()?;
    let number: f64 = number.trim_end_matches('.').parse().ok()?;
    Some(if text[..start].ends_with('-') { -number } else { number })
}

/// Whether `text` contains each of the words, in any order.
pub(super) fn has_words(text: &str, words: &str) -> bool {
    words.split_whitespace().all(|word| has_phrase(text, word))
}

/// Whether `text` contains the phrase as whole words: `term=2` does not match `term=21`.
fn has_phrase(text: &str, phrase: &str) -> bool {
    let is_letter = |letter: Option<char>| letter.is_some_and(|c| c.is_alphanumeric() || c == '_');
    text.match_indices(phrase).any(|(start, _)| {
        let (before, after) = (&text[..start], &text[start + phrase.len()..]);
        !(is_letter(before.chars().next_back()) && is_letter(phrase.chars().next())
            || is_letter(phrase.chars().next_back()) && is_letter(after.chars().next()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_accept_and_reject() {
        for (condition, accepted, rejected) in [
            ("leader", "leader", "pre-leader"),
            (">= 3", "[3/8]", "[2/8]"),
            (">= 2", "2..9, 4 committed", "none"),
            ("<= -1.5", "-1.5 ms", "1.5 ms"),
            ("has term=2", "term=2 entries=[2@2 noop]", "term=21 entries=[2@2 noop]"),
            ("has 2 committed", "1..2, 2 committed", "1..2, 1 committed"),
            ("has [1,", "vector [1, 0]", "vector [11, 0]"),
        ] {
            let condition = Condition::parse("n1", "field", condition).unwrap();
            assert!(condition.holds(accepted) && !condition.holds(rejected), "{condition:?}");
        }
        for invalid in [">= many", "> 1", "has "] {
            assert!(Condition::parse("n1", "field", invalid).is_none(), "{invalid}");
        }
    }
}
