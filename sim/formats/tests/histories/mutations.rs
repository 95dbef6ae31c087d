//! Fuzzes the parsers with mutated histories. Each input must either parse or give an error whose
//! position lies within the text. No input may cause a panic or a hang.

use rehearsal_check::Budget;
use rehearsal_formats::checker::{CheckOptions, MODELS, check};
use rehearsal_formats::{self as formats, Format};

use super::{Rng, samples};

/// The length in bytes at which mutated inputs are truncated.
const MAX_LENGTH: usize = 6_000;

/// Applies one random mutation to `text`. `other` is a second history to splice from.
fn mutate(rng: &mut Rng, text: &mut Vec<u8>, other: &[u8]) {
    let at = rng.below(text.len() + 1);
    let length = 1 + rng.below(40);
    let end = (at + length).min(text.len());
    match rng.below(7) {
        0 if at < text.len() => text[at] ^= 1 << rng.below(8),
        1 => drop(text.drain(at..end)),
        2 => {
            let piece = text[at..end].to_vec();
            text.splice(at..at, piece);
        }
        3 => text.truncate(at),
        4 if !other.is_empty() => {
            let from = rng.below(other.len());
            let to = (from + length * 4).min(other.len());
            text.splice(at..end, other[from..to].iter().copied());
        }
        5 => {
            let nasty: [&[u8]; 22] = [
                b"0x",
                b"36r",
                b"/0",
                b".0e-2147483648",
                b"##",
                b"#<",
                b"#\"",
                b"#:",
                b"\\ud83d",
                "\u{feff}".as_bytes(),
                b"99999999999999999999",
                b"-1",
                b"\\u00",
                b"#_",
                b"{",
                b"]",
                b"\"",
                b"\n\n",
                b":info",
                b"9223372036854775807",
                "\u{202e}é".as_bytes(),
                b"nil",
            ];
            let piece = nasty[rng.below(nasty.len())];
            text.splice(at..at, piece.iter().copied());
        }
        _ => {
            // Swap two lines.
            let mut lines: Vec<Vec<u8>> =
                text.split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();
            let (a, b) = (rng.below(lines.len()), rng.below(lines.len()));
            lines.swap(a, b);
            *text = lines.join(&b'\n');
        }
    }
    text.truncate(MAX_LENGTH);
}

/// Parses and checks a text, and asserts that any error has a valid position. Returns whether
/// parsing and checking each succeeded.
fn parse_and_check(text: &str, format: Option<Format>) -> (bool, bool) {
    let lines = text.matches('\n').count() + 1;
    let inside = |error: &formats::ReadError| {
        assert!(error.line >= 1 && error.line as usize <= lines, "{error} in:\n{text}");
        let line = text.split('\n').nth(error.line as usize - 1).unwrap_or_default();
        let columns = line.chars().count() + 1;
        assert!(error.column >= 1 && error.column as usize <= columns, "{error} in:\n{text}");
        assert!(!error.what.is_empty());
    };
    let parsed = match formats::read(text, format) {
        Ok(parsed) => parsed,
        Err(error) => {
            inside(&error);
            return (false, false);
        }
    };
    let model = MODELS.get(text.len() % (4 * MODELS.len())).map(|info| info.model);
    let options =
        CheckOptions { model, budget: Budget { configurations: 2_000 }, ..CheckOptions::default() };
    match check(text, &parsed, &options) {
        Ok(_) => (true, true),
        Err(error) => {
            inside(&error);
            (true, false)
        }
    }
}

#[test]
#[ignore = "full tier"]
fn damaged_histories_parse_or_report_a_position() {
    check_mutations(0..20_000);
}

#[test]
#[ignore = "full tier"]
fn more_damaged_histories_parse_or_report_a_position() {
    check_mutations(20_000..100_000);
}

fn check_mutations(trials: std::ops::Range<usize>) {
    let total = trials.len();
    let samples = samples();
    let all: Vec<Format> = formats::ALL.iter().map(|info| info.format).collect();
    let mut rng = Rng(7 + trials.start as u64);
    let (mut read, mut checked) = (0, 0);
    for trial in trials {
        let (_, text) = &samples[rng.below(samples.len())];
        let (_, other) = &samples[rng.below(samples.len())];
        let mut bytes = text.as_bytes().to_vec();
        for _ in 0..=rng.below(4) {
            mutate(&mut rng, &mut bytes, other.as_bytes());
        }
        let damaged = String::from_utf8_lossy(&bytes);
        // In one trial out of 16, force a random format, which is usually the wrong one.
        let format = (trial % 16 == 0).then(|| all[rng.below(all.len())]);
        let (was_read, was_checked) = parse_and_check(&damaged, format);
        read += usize::from(was_read);
        checked += usize::from(was_checked);
    }
    // The mutations must leave some inputs valid and make others invalid, or the test proves
    // little.
    assert!((total / 20..total * 19 / 20).contains(&read), "{read} of {total} were read");
    assert!((total / 40..read).contains(&checked), "{checked} of {total} were checked");
}

#[test]
#[ignore = "full tier"]
fn deeply_nested_and_long_inputs_do_not_overflow_or_hang() {
    for piece in [
        "[",
        "{",
        "(",
        "#_",
        "^",
        "#a ",
        "#:a",
        "#'",
        "#<",
        "\"",
        "\\",
        "[1] call ",
        "- ",
        "= ",
        "w(",
    ] {
        parse_and_check(&piece.repeat(200_000), None);
        for info in formats::ALL {
            parse_and_check(&piece.repeat(20_000), Some(info.format));
        }
    }
    let wide =
        format!("{{:process 0, :type :invoke, :f :read, :value [{}]}}", "7 ".repeat(300_000));
    assert!(formats::read(&wide, None).is_ok());
}
