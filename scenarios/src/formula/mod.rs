//! Parses and evaluates the formulas in check files, such as `latency_ns.mean / 10ms`, `1 / (1 -
//! rho)` and `erlang_c(4, 3.2)`.
//!
//! Every value is a number: durations are nanoseconds, and comparisons are 1 or 0. The caller
//! resolves names.

pub(crate) mod closed_forms;

use std::cmp::Ordering;
use std::fmt;

use rehearsal_sim::metrics::is_span;
use rehearsal_sim::time::Span;
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer};

use self::closed_forms::ClosedForm;
use crate::suggest;

/// The name of the measure whose samples are the latencies of all operations.
pub const LATENCIES: &str = "latency_ns";

/// A parsed formula.
#[derive(Clone)]
pub struct Formula {
    text: String,
    root: Node,
}

#[derive(Clone)]
enum Node {
    Number(f64),
    /// A duration, in nanoseconds.
    Span(f64),
    Name(String),
    Negative(Box<Node>),
    Binary(Operator, Box<(Node, Node)>),
    Call(&'static ClosedForm, Vec<Node>),
}

#[derive(Clone, Copy, PartialEq)]
enum Operator {
    Plus,
    Minus,
    Times,
    Over,
    Power,
    Below,
    AtMost,
    Above,
    AtLeast,
    Equal,
}

/// The operators and their precedence. Longer symbols come first, so that `<=` is not read as `<`.
const OPERATORS: [(&str, Operator, u8); 10] = [
    ("<=", Operator::AtMost, 1),
    (">=", Operator::AtLeast, 1),
    ("==", Operator::Equal, 1),
    ("<", Operator::Below, 1),
    (">", Operator::Above, 1),
    ("+", Operator::Plus, 2),
    ("-", Operator::Minus, 2),
    ("*", Operator::Times, 3),
    ("/", Operator::Over, 3),
    ("^", Operator::Power, 5),
];
/// Precedence of unary minus: -2^2 is -4.
const NEGATIVE: u8 = 4;
/// The maximum nesting depth, which prevents a stack overflow in the parser.
const MAX_DEPTH: u32 = 64;
/// The maximum number of terms. A chain such as `1+1+...` is parsed in a loop, but evaluated and
/// dropped recursively, so it could overflow the stack.
const MAX_TERMS: u32 = 2_000;

impl Formula {
    /// Parses a formula.
    ///
    /// # Errors
    /// A description of the syntax error, with a hint.
    pub fn parse(text: &str) -> Result<Formula, String> {
        let mut parser = Parser { text, rest: text.trim_start(), depth: 0, terms: 0 };
        let root = parser.formula(0)?;
        if !parser.rest.is_empty() {
            return Err(parser.unexpected());
        }
        Ok(Formula { text: text.trim().to_owned(), root })
    }

    /// The source text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the variable names in the formula, in source order.
    pub fn names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        self.root.names(&mut names);
        names
    }

    /// Returns the exponent of time in the result's unit: 1 for nanoseconds, 0 for plain numbers
    /// and -1 for rates. The unit of a measure is inferred from its name
    /// ([`rehearsal_sim::metrics::is_span`]).
    pub fn time_dimension(&self) -> i32 {
        self.root.time_dimension()
    }

    /// Evaluates the formula. Returns `None` if a name has no value or the result is undefined.
    pub fn value(&self, of: &dyn Fn(&str) -> Option<f64>) -> Option<f64> {
        self.root.value(of).filter(|value| !value.is_nan())
    }
}

impl fmt::Debug for Formula {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Node {
    fn names<'n>(&'n self, names: &mut Vec<&'n str>) {
        match self {
            Node::Number(_) | Node::Span(_) => {}
            Node::Name(name) => names.push(name),
            Node::Negative(inner) => inner.names(names),
            Node::Binary(_, both) => {
                for one in [&both.0, &both.1] {
                    one.names(names);
                }
            }
            Node::Call(_, inputs) => inputs.iter().for_each(|input| input.names(names)),
        }
    }

    fn time_dimension(&self) -> i32 {
        match self {
            Node::Number(_) => 0,
            Node::Span(_) => 1,
            Node::Name(name) => {
                let is_latency = name.starts_with(LATENCIES) && !name.ends_with("count");
                i32::from(is_latency || is_span(name)) - i32::from(name.ends_with("_per_s"))
            }
            Node::Negative(inner) => inner.time_dimension(),
            Node::Binary(operator, both) => match operator {
                Operator::Plus | Operator::Minus => both.0.time_dimension(),
                Operator::Times => both.0.time_dimension() + both.1.time_dimension(),
                Operator::Over => both.0.time_dimension() - both.1.time_dimension(),
                _ => 0,
            },
            Node::Call(form, inputs) if ["abs", "max", "min"].contains(&form.name) => {
                inputs.first().map_or(0, Node::time_dimension)
            }
            Node::Call(..) => 0,
        }
    }

    fn value(&self, of: &dyn Fn(&str) -> Option<f64>) -> Option<f64> {
        Some(match self {
            Node::Number(number) | Node::Span(number) => *number,
            Node::Name(name) => of(name)?,
            Node::Negative(inner) => -inner.value(of)?,
            Node::Binary(operator, both) => operator.join(both.0.value(of)?, both.1.value(of)?),
            Node::Call(form, inputs) => {
                let inputs: Option<Vec<f64>> = inputs.iter().map(|input| input.value(of)).collect();
                (form.of)(&inputs?)
            }
        })
    }
}

impl Operator {
    fn join(self, a: f64, b: f64) -> f64 {
        let truth = |is_true: bool| f64::from(u8::from(is_true));
        match self {
            _ if a.is_nan() || b.is_nan() => f64::NAN,
            Operator::Plus => a + b,
            Operator::Minus => a - b,
            Operator::Times => a * b,
            Operator::Over => a / b,
            Operator::Power => libm::pow(a, b),
            Operator::Below => truth(a < b),
            Operator::AtMost => truth(a <= b),
            Operator::Above => truth(a > b),
            Operator::AtLeast => truth(a >= b),
            Operator::Equal => truth(a.partial_cmp(&b).is_some_and(Ordering::is_eq)),
        }
    }
}

/// A precedence-climbing parser.
struct Parser<'t> {
    text: &'t str,
    rest: &'t str,
    depth: u32,
    terms: u32,
}

impl<'t> Parser<'t> {
    /// Parses an expression whose operators have a precedence greater than `above`.
    fn formula(&mut self, above: u8) -> Result<Node, String> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(format!(
                "this formula exceeds the limit of {MAX_DEPTH} nesting levels: use fewer"
            ));
        }
        self.terms += 1;
        if self.terms > MAX_TERMS {
            return Err(format!("this formula exceeds the limit of {MAX_TERMS} terms: use fewer"));
        }
        let mut left = self.term()?;
        while let Some((word, operator, precedence)) =
            self.operator().filter(|(.., found)| *found > above)
        {
            self.skip(word.len());
            // Only `^` is right-associative.
            let right = self.formula(precedence - u8::from(operator == Operator::Power))?;
            left = Node::Binary(operator, Box::new((left, right)));
        }
        self.depth -= 1;
        Ok(left)
    }

    fn operator(&self) -> Option<(&'static str, Operator, u8)> {
        OPERATORS.into_iter().find(|(word, ..)| self.rest.starts_with(word))
    }

    fn term(&mut self) -> Result<Node, String> {
        let begins = self.rest.chars().next();
        match begins {
            Some('(') => {
                self.skip(1);
                let inner = self.formula(0)?;
                self.close()?;
                Ok(inner)
            }
            Some('-') => {
                self.skip(1);
                Ok(Node::Negative(Box::new(self.formula(NEGATIVE)?)))
            }
            Some(c) if c.is_ascii_digit() || c == '.' => self.number(),
            Some(c) if c.is_alphabetic() => self.name(),
            _ => Err(self.unexpected()),
        }
    }

    /// Parses a number or a duration, such as `10_000`, `1e-3` or `2.5ms`.
    fn number(&mut self) -> Result<Node, String> {
        let bytes = self.rest.as_bytes();
        let mut end = 0;
        while end < bytes.len() {
            let has_exponent = matches!(bytes[end], b'e' | b'E')
                && bytes
                    .get(end + 1)
                    .is_some_and(|next| next.is_ascii_digit() || b"+-".contains(next));
            match bytes[end] {
                b'0'..=b'9' | b'.' | b'_' => end += 1,
                _ if has_exponent => end += 2,
                _ => break,
            }
        }
        let is_unit = |c: char| c.is_alphanumeric() || c == '.';
        let unit = self.rest[end..].find(|c| !is_unit(c)).map_or(self.rest.len(), |n| end + n);
        let (digits, word) = (self.rest[..end].replace('_', ""), &self.rest[..unit]);
        let node = if unit > end {
            Node::Span(Span::parse(word)?.0 as f64)
        } else {
            let number = digits.parse();
            let number =
                number.map_err(|_| format!("\"{word}\" is not a number: write one like 0.5"));
            Node::Number(number?)
        };
        self.skip(unit);
        Ok(node)
    }

    /// Parses a name or a function call.
    fn name(&mut self) -> Result<Node, String> {
        let is_part = |c: char| c.is_alphanumeric() || "_.".contains(c);
        let end = self.rest.find(|c| !is_part(c)).unwrap_or(self.rest.len());
        let word = &self.rest[..end];
        self.skip(end);
        if !self.rest.starts_with('(') {
            return Ok(Node::Name(word.to_owned()));
        }
        let Some(form) = closed_forms::ALL.iter().find(|form| form.name == word) else {
            let names = || closed_forms::ALL.iter().map(|form| form.name);
            let near = suggest::nearest(word, names());
            let hint = near.map_or_else(|| suggest::list(names()), |near| format!("`{near}`"));
            return Err(format!("unknown function `{word}`: use {hint}"));
        };
        self.skip(1);
        let mut inputs = vec![self.formula(0)?];
        while self.rest.starts_with(',') {
            self.skip(1);
            inputs.push(self.formula(0)?);
        }
        self.close()?;
        if inputs.len() != form.inputs.len() {
            let (name, wanted) = (form.name, form.inputs.join(", "));
            return Err(format!(
                "`{name}` does not take {} arguments: write {name}({wanted})",
                inputs.len()
            ));
        }
        Ok(Node::Call(form, inputs))
    }

    fn close(&mut self) -> Result<(), String> {
        if !self.rest.starts_with(')') {
            return Err(self.unexpected());
        }
        self.skip(1);
        Ok(())
    }

    fn skip(&mut self, bytes: usize) {
        self.rest = self.rest[bytes..].trim_start();
    }

    fn unexpected(&self) -> String {
        match self.rest {
            "" => format!(
                "the formula \"{}\" is not complete: write the missing operand or `)`",
                self.text.trim()
            ),
            rest => format!("unexpected \"{rest}\": write a formula like 1 / (1 - rho)"),
        }
    }
}

impl<'de> Deserialize<'de> for Formula {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Formula, D::Error> {
        struct FormulaVisitor;
        impl Visitor<'_> for FormulaVisitor {
            type Value = Formula;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number, or a formula in quotes")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Formula, E> {
                Formula::parse(text).map_err(E::custom)
            }
            fn visit_f64<E: Error>(self, number: f64) -> Result<Formula, E> {
                Ok(Formula { text: number.to_string(), root: Node::Number(number) })
            }
            fn visit_u64<E: Error>(self, number: u64) -> Result<Formula, E> {
                self.visit_f64(number as f64)
            }
            fn visit_i64<E: Error>(self, number: i64) -> Result<Formula, E> {
                self.visit_f64(number as f64)
            }
        }
        deserializer.deserialize_any(FormulaVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn value(text: &str) -> f64 {
        let of = |name: &str| (name == "rho").then_some(0.8);
        Formula::parse(text).unwrap().value(&of).unwrap()
    }

    #[test]
    fn operators_have_the_usual_precedence() {
        for (text, expected) in [
            ("1 + 2 * 3", 7.0),
            ("8 - 3 - 2", 3.0),
            ("8 / 2 / 2", 2.0),
            ("2 ^ 3 ^ 2", 512.0),
            ("-2^2", -4.0),
            ("2 * -3", -6.0),
            ("rho / (1 - rho)", 0.8 / (1.0 - 0.8)),
            ("10ms / 2.5us", 4_000.0),
            ("1e-3 * 10_000", 10.0),
            ("3 < 4", 1.0),
            ("1 + 1 == 3", 0.0),
            ("max(2, sqrt(9))", 3.0),
        ] {
            assert!((value(text) - expected).abs() < 1e-9, "{text}: {}", value(text));
        }
        let nothing = Formula::parse("0 / 0 + x").unwrap();
        assert_eq!(nothing.names(), ["x"]);
        assert_eq!(nothing.value(&|_| Some(1.0)), None);
        assert_eq!(nothing.value(&|_| None), None);
    }

    #[test]
    fn time_dimensions_are_inferred() {
        for (text, time) in [
            ("latency_ns.mean", 1),
            ("latency_ns.mean / 10ms", 0),
            ("latency_ns.count", 0),
            ("metric.unavailable_ns - 1s", 1),
            ("metric.elections / virtual_ns", -1),
            ("metric.unavailable_ns < 1s", 0),
            ("max(3ms, 4ms) * 2", 1),
        ] {
            assert_eq!(Formula::parse(text).unwrap().time_dimension(), time, "{text}");
        }
    }

    #[test]
    fn syntax_errors_have_a_hint() {
        let deep = "(".repeat(500);
        for text in
            ["", "1 +", "(1", "1)", "1 2", "#", "sqroot(4)", "max(1)", "3 parsec", "1.2.3", &deep]
        {
            let error = Formula::parse(text).unwrap_err();
            assert!(error.contains("write") || error.contains("use"), "{text}: {error}");
        }
        assert!(Formula::parse("sqr(4)").unwrap_err().contains("`sqrt`"));
    }
}
