//! Splits HAProxy's files into sections, lines and words (section 2 of its configuration manual).

use std::collections::BTreeSet;

use rehearsal_experiments::error::Failure;

use crate::balancer::directive::{Directive, Site, is_in};
use crate::balancer::files::File;

const SECTIONS: &str = "global defaults frontend backend listen userlist peers resolvers mailers \
    cache program http-errors ring log-forward fcgi-app crt-store traces log-profile acme";
pub(super) const CHECK_SYNTAX: &str = "check the file with `haproxy -c -f FILE`";

#[derive(Default)]
pub(super) struct Parsed {
    pub(super) sections: Vec<Directive>,
    /// The lines between `.if` and `.endif`.
    pub(super) conditional: BTreeSet<Site>,
}

pub(in crate::balancer) fn recognizes(text: &str) -> bool {
    let mut lines = text.lines().filter_map(|line| line.split('#').next());
    lines.any(|line| {
        line.split_whitespace().next().is_some_and(|word| is_in(word, SECTIONS))
            && !line.contains([';', '='])
    })
}

pub(super) fn parse(files: &[File]) -> Result<Parsed, Failure> {
    let mut parsed = Parsed::default();
    for file in files {
        let mut depth = 0_u32;
        for (number, line) in (1..).zip(file.text.lines()) {
            let site = file.site(number);
            site.reject_template(line.trim_start())?;
            let words = split(line).ok_or_else(|| site.error("unclosed quote", CHECK_SYNTAX))?;
            let line = Directive { site, words, children: Vec::new() };
            if depth > 0 {
                parsed.conditional.insert(line.site.clone());
            }
            match (line.word(0), parsed.sections.last_mut()) {
                (".if", _) => depth += 1,
                (".endif", _) => depth = depth.saturating_sub(1),
                ("" | ".elif" | ".else" | ".diag" | ".notice" | ".warning" | ".alert", _) => {}
                (keyword, _) if is_in(keyword, SECTIONS) => parsed.sections.push(line),
                (_, Some(section)) => section.children.push(line),
                (_, None) => {
                    return Err(line.site.error("this line is outside any section", CHECK_SYNTAX));
                }
            }
        }
    }
    Ok(parsed)
}

/// Returns `None` if a quote is not closed. Unlike in a shell, `#` starts a comment within a word.
fn split(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match (character, quote) {
            ('#', None) => break,
            ('\\', None | Some('"')) => word.get_or_insert_default().extend(characters.next()),
            ('"' | '\'', None) => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            _ if quote == Some(character) => quote = None,
            (_, None) if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    quote.is_none().then_some(words)
}
