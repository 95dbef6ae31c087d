//! A directive of either product, with its location and the syntax of its values.

use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use rehearsal_experiments::error::Failure;

const NO_VARIABLES: &str = "write the value itself; variables and templates are not expanded";

/// A line of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Site {
    pub(super) file: Rc<str>,
    pub(super) line: usize,
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

impl Site {
    pub(super) fn error(&self, what: &str, help: &str) -> Failure {
        Failure::new(format!("{self}: {what}"), help)
    }

    /// Rejects text that starts with a tag of Jinja, Go, ERB, FreeMarker or Terraform.
    pub(super) fn reject_template(&self, text: &str) -> Result<(), Failure> {
        if ["{{", "{%", "<%", "<#", "%{ "].iter().any(|tag| text.starts_with(tag)) {
            return Err(self.error("this file is a template", "import the rendered configuration"));
        }
        Ok(())
    }

    pub(super) fn number(&self, keyword: &str, text: &str) -> Result<u32, Failure> {
        text.parse().map_err(|_| {
            self.error(&format!("`{keyword}` needs a 32-bit whole number"), NO_VARIABLES)
        })
    }

    /// Parses a time such as `500ms` or `1m30s`.
    pub(super) fn time(
        &self,
        keyword: &str,
        text: &str,
        default_unit: &str,
    ) -> Result<Duration, Failure> {
        micros(text, default_unit).map(Duration::from_micros).ok_or_else(|| {
            self.error(&format!("`{keyword}` needs a time, such as 5s or 500ms"), NO_VARIABLES)
        })
    }
}

fn micros(mut text: &str, default_unit: &str) -> Option<u64> {
    let mut total = None;
    while !text.is_empty() {
        let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
        let (unit, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_alphabetic).count());
        let scale = match if unit.is_empty() { default_unit } else { unit } {
            "us" => 1,
            "ms" => 1_000,
            "s" => 1_000_000,
            "m" => 60_000_000,
            "h" => 3_600_000_000,
            "d" => 86_400_000_000,
            "w" => 604_800_000_000,
            _ => return None,
        };
        let part = digits.parse::<u64>().ok()?.checked_mul(scale)?;
        total = Some(part.checked_add(total.unwrap_or(0))?);
        text = rest.trim_start();
    }
    total
}

pub(super) struct Directive {
    pub(super) site: Site,
    /// The name and the arguments, without quotes.
    pub(super) words: Vec<String>,
    /// The content of an nginx block or an HAProxy section.
    pub(super) children: Vec<Directive>,
}

impl Directive {
    /// The word at `index`, or an empty string.
    pub(super) fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", String::as_str)
    }

    pub(super) fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }
}

/// Whether `word` is in a space-separated list.
pub(super) fn is_in(word: &str, list: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}
