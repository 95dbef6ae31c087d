//! Scenario diagnostics and their rendering.

use std::error::Error;
use std::fmt;
use std::ops::Range;

use annotate_snippets::renderer::DecorStyle;
use annotate_snippets::{
    Annotation, AnnotationKind, Group, Level, Renderer, Snippet, normalize_untrusted_str,
};
use rehearsal_core::sort::CompactSort;

use crate::path::Path;
use crate::source::{Site, Sources};

/// The maximum number of diagnostics to render. The rest are only counted, since the first errors
/// usually cause them.
const MAX_SHOWN: usize = 20;

/// The severity of a diagnostic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The scenario cannot run.
    Error,
    /// The scenario can run, but probably does not behave as intended.
    Warning,
    /// Additional information.
    Note,
}

/// A diagnostic about a scenario.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding(Box<Body>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Body {
    severity: Severity,
    message: String,
    site: Option<Site>,
    label: String,
    also: Vec<(Site, String)>,
    help: Vec<String>,
    /// Whether the value could not be parsed as its type.
    is_unreadable: bool,
    subject: Option<Subject>,
}

/// The subject of an error that does not depend on other settings.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Subject {
    /// An unknown key, and the keys that its table accepts.
    Key(Path, Vec<String>),
    /// An invalid value.
    Value(Path),
    /// Anything else. The error's own hints suffice.
    Other,
}

/// A source location, for programs that render diagnostics themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceLocation {
    /// The name of the file, bundled scenario or command-line option.
    pub source: String,
    /// The byte range in the source.
    pub span: Range<usize>,
    /// The 1-based line number of the first byte.
    pub line: usize,
    /// The 1-based column of the first byte, in characters.
    pub column: usize,
}

impl Finding {
    /// Marks an error about a value that could not be parsed as its type.
    pub(crate) fn unreadable(mut self) -> Finding {
        self.0.is_unreadable = true;
        self
    }

    pub(crate) fn is_unreadable(&self) -> bool {
        self.0.is_unreadable
    }

    pub(crate) fn about(mut self, subject: Subject) -> Finding {
        self.0.subject = Some(subject);
        self
    }

    pub(crate) fn subject(&self) -> Option<&Subject> {
        self.0.subject.as_ref()
    }

    pub(crate) fn is_error(&self) -> bool {
        self.0.severity == Severity::Error
    }

    /// Turns an error into a warning.
    pub(crate) fn demote(&mut self) {
        self.0.severity = self.0.severity.max(Severity::Warning);
    }

    pub(crate) fn help_lines_mut(&mut self) -> &mut Vec<String> {
        &mut self.0.help
    }

    fn new(severity: Severity, site: Option<Site>, message: String) -> Finding {
        let (label, also, help) = (String::new(), Vec::new(), Vec::new());
        Finding(Box::new(Body {
            severity,
            message,
            site,
            label,
            also,
            help,
            is_unreadable: false,
            subject: None,
        }))
    }

    pub(crate) fn error(site: Site, message: impl Into<String>) -> Finding {
        Finding::new(Severity::Error, Some(site), message.into())
    }

    pub(crate) fn warning(site: Site, message: impl Into<String>) -> Finding {
        Finding::new(Severity::Warning, Some(site), message.into())
    }

    /// A warning that quotes no source text.
    pub(crate) fn warning_without_site(message: String) -> Finding {
        Finding::new(Severity::Warning, None, message)
    }

    pub(crate) fn note(site: Site, message: impl Into<String>) -> Finding {
        Finding::new(Severity::Note, Some(site), message.into())
    }

    /// An error that may have no source location, such as a missing file. If `site` is given, it is
    /// the text that refers to the file.
    pub(crate) fn error_with_optional_site(
        site: Option<Site>,
        message: impl Into<String>,
    ) -> Finding {
        Finding::new(Severity::Error, site, message.into())
    }

    pub(crate) fn label(mut self, label: impl Into<String>) -> Finding {
        self.0.label = label.into();
        self
    }

    pub(crate) fn help(mut self, help: impl Into<String>) -> Finding {
        self.0.help.push(help.into());
        self
    }

    pub(crate) fn help_if(self, help: Option<String>) -> Finding {
        match help {
            Some(help) => self.help(help),
            None => self,
        }
    }

    pub(crate) fn also(mut self, site: Site, label: impl Into<String>) -> Finding {
        self.0.also.push((site, label.into()));
        self
    }

    /// Returns the primary source location.
    pub(crate) fn site(&self) -> Option<&Site> {
        self.0.site.as_ref()
    }

    /// Returns the severity.
    pub fn severity(&self) -> Severity {
        self.0.severity
    }

    /// Returns the main message.
    pub fn message(&self) -> &str {
        &self.0.message
    }

    /// Returns the hints for fixing the problem.
    pub fn help_lines(&self) -> &[String] {
        &self.0.help
    }
}

/// Diagnostics and the sources that they refer to. `Display` and `Debug` both render them without
/// color, so that a failed `unwrap` in a test shows each problem and its location.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Report {
    pub(crate) sources: Sources,
    findings: Vec<Finding>,
}

impl Report {
    /// Sorts the diagnostics by source location and then by severity, and removes duplicates.
    pub(crate) fn new(sources: Sources, mut findings: Vec<Finding>) -> Report {
        findings.compact_sort_by(|a, b| (&a.0.site, a.0.severity).cmp(&(&b.0.site, b.0.severity)));
        findings.dedup();
        Report { sources, findings }
    }

    /// Returns the names of all sources that were read. For a file, this is its path. Not a stable
    /// API.
    #[doc(hidden)]
    pub fn source_names(&self) -> impl Iterator<Item = &str> {
        self.sources.0.iter().map(|source| source.name.as_str())
    }

    /// Returns whether the report has no diagnostics.
    pub fn is_empty(&self) -> bool {
        self.findings.is_empty()
    }

    /// Returns all diagnostics in source order.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Returns the location of one of this report's diagnostics, or `None` if it has none, as for a
    /// missing file.
    pub fn location(&self, finding: &Finding) -> Option<SourceLocation> {
        let site = finding.0.site.as_ref()?;
        let source = &self.sources.0[site.source];
        let before = &source.text[..site.start];
        let line_start = before.rfind('\n').map_or(0, |at| at + 1);
        Some(SourceLocation {
            source: source.name.clone(),
            span: site.span(),
            line: before.matches('\n').count() + 1,
            column: before[line_start..].chars().count() + 1,
        })
    }

    /// Renders the diagnostics as text, with their source locations underlined.
    pub fn render(&self, colour: bool) -> String {
        let renderer = if colour { Renderer::styled() } else { Renderer::plain() };
        let renderer = renderer.decor_style(DecorStyle::Ascii);
        let mut text = String::new();
        for finding in self.findings.iter().take(MAX_SHOWN) {
            text.push_str(&renderer.render(&self.groups(finding)));
            text.push_str("\n\n");
        }
        if self.findings.len() > MAX_SHOWN {
            text.push_str(&format!("... and {} more\n", self.findings.len() - MAX_SHOWN));
        }
        text
    }

    fn groups<'a>(&'a self, finding: &'a Finding) -> Vec<Group<'a>> {
        let level = match finding.0.severity {
            Severity::Error => Level::ERROR,
            Severity::Warning => Level::WARNING,
            Severity::Note => Level::NOTE,
        };
        let title = level.primary_title(normalize_untrusted_str(&finding.0.message));
        let mut group = Group::with_title(title);
        if let Some(site) = &finding.0.site {
            let mut first = self.snippet(site);
            first = first.annotation(annotation(site, &finding.0.label, AnnotationKind::Primary));
            let (here, elsewhere): (Vec<_>, Vec<_>) =
                finding.0.also.iter().partition(|(also, _)| also.source == site.source);
            for (also, label) in here {
                first = first.annotation(annotation(also, label, AnnotationKind::Context));
            }
            group = group.element(first);
            for (also, label) in elsewhere {
                let context = annotation(also, label, AnnotationKind::Context);
                group = group.element(self.snippet(also).annotation(context));
            }
        }
        for help in &finding.0.help {
            group = group.element(Level::HELP.message(normalize_untrusted_str(help)));
        }
        vec![group]
    }

    fn snippet(&self, site: &Site) -> Snippet<'_, Annotation<'_>> {
        let source = &self.sources.0[site.source];
        Snippet::source(source.text.as_str()).path(normalize_untrusted_str(&source.name))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.render(false).trim_end())
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() { f.write_str("nothing to say") } else { write!(f, "\n{self}\n") }
    }
}

impl Error for Report {}

fn annotation<'a>(site: &Site, label: &str, kind: AnnotationKind) -> Annotation<'a> {
    let annotation = kind.span(site.span());
    if label.is_empty() { annotation } else { annotation.label(normalize_untrusted_str(label)) }
}
