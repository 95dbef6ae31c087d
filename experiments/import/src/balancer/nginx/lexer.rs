//! Splits an nginx file into statements, like `ngx_conf_read_token`.

use rehearsal_experiments::error::Failure;

use crate::balancer::directive::Directive;
use crate::balancer::files::File;

pub(super) const CHECK_SYNTAX: &str = "check the file with `nginx -t`";

pub(super) struct Lexer<'a> {
    file: &'a File,
    rest: &'a str,
    line: usize,
}

impl<'a> Lexer<'a> {
    pub(super) fn new(file: &'a File) -> Lexer<'a> {
        Lexer { file, rest: &file.text, line: 1 }
    }

    /// Returns the words up to the next `;`, `{` or `}`, and that character if there is one.
    pub(super) fn statement(&mut self) -> Result<(Directive, Option<char>), Failure> {
        let (mut words, mut line) = (Vec::new(), self.line);
        let end = loop {
            self.skip(self.rest.len() - self.rest.trim_start().len());
            if words.is_empty() {
                line = self.line;
            }
            self.file.site(self.line).reject_template(self.rest)?;
            match self.next() {
                end @ (None | Some(';' | '{' | '}')) => break end,
                Some('#') => self.skip_past("\n"),
                Some(quote @ ('"' | '\'')) => words.push(self.quoted(quote)?),
                Some(first) => words.push(self.word(first)),
            }
        };
        Ok((Directive { site: self.file.site(line), words, children: Vec::new() }, end))
    }

    /// Skips the rest of a block of Lua, whose strings and comments may contain braces.
    pub(super) fn skip_lua(&mut self) -> Result<(), Failure> {
        let (site, mut depth) = (self.file.site(self.line), 1);
        while depth > 0 {
            match self.next().ok_or_else(|| site.error("unclosed Lua block", CHECK_SYNTAX))? {
                '{' => depth += 1,
                '}' => depth -= 1,
                quote @ ('"' | '\'') => _ = self.quoted(quote)?,
                '-' if self.rest.starts_with("-[[") || self.rest.starts_with("-[=") => {}
                '-' if self.rest.starts_with('-') => self.skip_past("\n"),
                '[' if self.rest.trim_start_matches('=').starts_with('[') => {
                    let level = self.rest.find('[').unwrap_or(0);
                    self.skip_past(&format!("]{}]", "=".repeat(level)));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn word(&mut self, first: char) -> String {
        let (mut word, mut is_escaped) = (String::from(first), first == '\\');
        while let Some(next) = self.rest.chars().next() {
            let opens_block = next == '{' && !word.ends_with('$');
            if !is_escaped && (next.is_whitespace() || next == ';' || opens_block) {
                break;
            }
            is_escaped = !is_escaped && next == '\\';
            word.extend(self.next());
        }
        word
    }

    fn quoted(&mut self, quote: char) -> Result<String, Failure> {
        let (site, mut word) = (self.file.site(self.line), String::new());
        loop {
            match self.next().ok_or_else(|| site.error("unclosed quote", CHECK_SYNTAX))? {
                '\\' if self.rest.starts_with(['"', '\'', '\\']) => word.extend(self.next()),
                next if next == quote => return Ok(word),
                next => word.push(next),
            }
        }
    }

    fn next(&mut self) -> Option<char> {
        self.rest.chars().next().inspect(|next| self.skip(next.len_utf8()))
    }

    fn skip_past(&mut self, end: &str) {
        self.skip(self.rest.find(end).map_or(self.rest.len(), |at| at + end.len()));
    }

    fn skip(&mut self, bytes: usize) {
        let (skipped, rest) = self.rest.split_at(bytes);
        self.line += skipped.bytes().filter(|byte| *byte == b'\n').count();
        self.rest = rest;
    }
}
