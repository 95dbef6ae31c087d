//! Makes `Debug` output readable. The engine has no other way to format a protocol's values.

use std::borrow::Cow;

use crate::plan::WALL_START;

/// Rewrites Rust's debug notation for display. Quoted strings stay unchanged.
///
/// | `Debug` | readable |
/// |---|---|
/// | `Vote { term: 2, to: Some(n1) }` | `Vote term=2 to=n1` |
/// | `[Entry { index: 1, value: None }]` | `[Entry(index=1 value=none)]` |
/// | `LocalTime(1000000000046067829)` | `0.046067829s`, counted from the start of the run |
/// | `CallId(7)`, `Ok(1)`, `Err(Full)` | `7`, `ok(1)`, `error(Full)` |
pub fn readable(text: &str) -> Cow<'_, str> {
    // Fast path: most texts need no change. The letters before `(` are the last letters of the
    // names that `Writer::word` rewrites, such as `Some` and `Ok`.
    let bytes = text.as_bytes();
    let is_notation = |at: usize| match bytes[at] {
        b'{' => true,
        b'N' => bytes[at..].starts_with(b"None"),
        b'(' => matches!(bytes[..at].last(), Some(b'e' | b'd' | b'k' | b'r')),
        _ => false,
    };
    if !(0..bytes.len()).any(|at| STARTS[usize::from(bytes[at])] && is_notation(at)) {
        return Cow::Borrowed(text);
    }
    let mut writer = Writer { out: String::with_capacity(text.len()), open: Vec::new() };
    let mut rest = text;
    while !rest.is_empty() {
        rest = writer.token(rest);
    }
    Cow::Owned(writer.out)
}

/// Marks the bytes that can start debug notation, so that [`readable`] can skip all others.
static STARTS: [bool; 256] = {
    let mut table = [false; 256];
    (table[b'{' as usize], table[b'N' as usize], table[b'(' as usize]) = (true, true, true);
    table
};

/// A bracket that is not closed yet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Open {
    /// An ordinary bracket, which is copied to the output.
    Bracket,
    /// `Some(` or `CallId(`, which is omitted from the output.
    Wrapper,
    /// The field list of a struct, with the text to write when it closes.
    Fields(&'static str),
}

struct Writer {
    out: String,
    open: Vec<Open>,
}

impl Writer {
    /// Rewrites the first token of a non-empty text, and returns the remainder.
    fn token<'t>(&mut self, text: &'t str) -> &'t str {
        let (word, rest) = split_word(text);
        if !word.is_empty() {
            return self.word(word, rest);
        }
        if let Some(Open::Fields(end)) = self.open.last() {
            if let Some(rest) = text.strip_prefix(" }") {
                self.out.push_str(end);
                self.open.pop();
                return rest;
            }
            if let Some((name, rest)) = text.strip_prefix(", ").and_then(field) {
                self.out.extend([" ", name, "="]);
                return rest;
            }
        }
        let mut length = text.chars().next().map_or(0, char::len_utf8);
        match text.as_bytes()[0] {
            b'"' => length = quoted_length(text),
            b'(' | b'[' | b'{' => self.open.push(Open::Bracket),
            b')' | b']' | b'}' => {
                let closed = self.open.pop_if(|open| !matches!(open, Open::Fields(_)));
                if closed == Some(Open::Wrapper) {
                    return &text[1..];
                }
            }
            _ => {}
        }
        self.out.push_str(&text[..length]);
        &text[length..]
    }

    fn word<'t>(&mut self, word: &str, rest: &'t str) -> &'t str {
        let is_type = word.starts_with(|c: char| c.is_ascii_uppercase());
        if let Some((name, rest)) = rest.strip_prefix(" { ").filter(|_| is_type).and_then(field) {
            // Omit the brackets if the struct starts the text or follows `(`, because its fields
            // are then unambiguous.
            let is_alone = self.out.is_empty() || self.out.ends_with('(');
            let (start, end) = if is_alone { (" ", "") } else { ("(", ")") };
            self.out.extend([word, start, name, "="]);
            self.open.push(Open::Fields(end));
            return rest;
        }
        let argument = rest.strip_prefix('(');
        match (word, argument) {
            ("Some" | "CallId", Some(rest)) => {
                self.open.push(Open::Wrapper);
                return rest;
            }
            ("LocalTime" | "SimTime", Some(argument)) => {
                let (digits, rest) = split_word(argument);
                if let (Ok(ns), Some(rest)) = (digits.parse(), rest.strip_prefix(')')) {
                    self.out.push_str(&instant(ns));
                    return rest;
                }
                self.out.push_str(word);
            }
            ("Ok", Some(_)) => self.out.push_str("ok"),
            ("Err", Some(_)) => self.out.push_str("error"),
            ("None", _) => self.out.push_str("none"),
            _ => self.out.push_str(word),
        }
        rest
    }
}

fn split_word(text: &str) -> (&str, &str) {
    let word = text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    text.split_at(word.count())
}

/// Splits `name: rest`.
fn field(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = split_word(text);
    Some((name, rest.strip_prefix(": ").filter(|_| !name.is_empty())?))
}

/// Returns the length of the string literal that starts `text`, or of all of `text` if the literal
/// is unterminated.
fn quoted_length(text: &str) -> usize {
    let mut is_escaped = true;
    let end = text.bytes().position(|byte| {
        let ends = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        ends
    });
    end.map_or(text.len(), |end| end + 1)
}

/// A clock reading in seconds, with every significant digit.
fn instant(ns: u64) -> String {
    if ns == u64::MAX {
        return "never".to_owned();
    }
    let start = if ns > WALL_START / 2 { WALL_START } else { 0 };
    let (sign, ns) = (if ns < start { "-" } else { "" }, ns.abs_diff(start));
    let seconds = format!("{sign}{}.{:09}", ns / 1_000_000_000, ns % 1_000_000_000);
    format!("{}s", seconds.trim_end_matches('0').trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_notation_is_rewritten() {
        for (debug, expected) in [
            ("Vote { term: 2, to: Some(n1) }", "Vote term=2 to=n1"),
            ("[Entry { index: 1, value: None }]", "[Entry(index=1 value=none)]"),
            ("A(B { c: Some((1, 2)), d: {1: C { e: 3 }} })", "A(B c=(1, 2) d={1: C(e=3)})"),
            ("at LocalTime(1000000000046067829)", "at 0.046067829s"),
            ("LocalTime(999999999920000000) SimTime(20000000000)", "-0.08s 20s"),
            ("Done { call: CallId(7), result: Err(Full) }", "Done call=7 result=error(Full)"),
            ("Put { key: \"None, \\\" }\", ü: Some(Some(", "Put key=\"None, \\\" }\", ü: "),
        ] {
            assert_eq!(readable(debug), expected);
        }
    }

    #[test]
    fn other_text_is_unchanged() {
        for text in ["put(k1, 2)", "{\"a\": \"Some(1)\"}", "Nonesuch Awesome(1)", "{ ) ] } [0, 5)"]
        {
            assert_eq!(readable(text), text);
        }
    }
}
