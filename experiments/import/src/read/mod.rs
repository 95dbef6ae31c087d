//! Reads spans from files. Memory use depends on the number of spans, not on the size of the input.

mod encoding;
mod fields;
mod formats;
mod json;

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, display_path, escape_controls};

use crate::Progress;
use crate::names::{Name, Names};
use crate::span::Span;
use crate::warnings::{Warning, Warnings};

const MAX_BYTES: u64 = 8 << 30;
const EXTENSIONS: [&str; 4] = ["json", "jsonl", "ndjson", "gz"];
const FORMATS: &str = "export the traces as OTLP JSON, Jaeger JSON or Zipkin JSON";

pub(crate) fn files(
    paths: &[PathBuf],
    progress: &dyn Fn(Progress),
    warnings: &mut Warnings,
) -> Result<(Vec<Span>, Names), Failure> {
    let mut files = Vec::new();
    for path in paths {
        files.extend(expand(path).map_err(|error| unreadable(path, &error))?);
    }
    let size: u64 = files.iter().filter_map(|file| fs::metadata(file).ok()).map(|m| m.len()).sum();
    if size > MAX_BYTES {
        let what = format!("the input is larger than the limit of {} GiB", MAX_BYTES >> 30);
        return Err(Failure::new(what, "import a shorter period; 10 000 traces are plenty"));
    }
    let bytes = Cell::new(0_u64);
    let report = |spans| {
        let percent = (bytes.get() * 100).checked_div(size).map(|percent| percent.min(100));
        progress(Progress::Reading { spans, percent });
    };
    let mut reader = json::Reader::new(&report);
    for file in &files {
        let before = reader.spans.len();
        let input = open(file).map(|inner| Metered { inner, bytes: &bytes, limit: u64::MAX });
        let input = input.and_then(encoding::decode).map_err(|error| unreadable(file, &error))?;
        reader.read(input, warnings).map_err(|error| invalid(file, &error))?;
        warnings.add(Warning::EmptyFile, (reader.spans.len() == before).into());
    }
    let json::Reader { mut spans, mut names, .. } = reader;
    if spans.is_empty() {
        let input = if let [path] = paths { display_path(path) } else { "the input".to_owned() };
        return Err(Failure::new(format!("{input} contains no spans"), FORMATS));
    }
    let unknown = names.add("unknown");
    for span in spans.iter_mut().filter(|span| span.service == Name::NONE) {
        warnings.add(Warning::Unnamed, span.is_timed.into());
        span.service = unknown;
    }
    Ok((spans, names))
}

/// The trace files in a folder, or the path itself.
fn expand(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = Vec::new();
    for entry in fs::read_dir(path)? {
        let file = entry?.path();
        let extension = file.extension().unwrap_or_default();
        let is_hidden = file.file_name().is_some_and(|n| n.as_encoded_bytes().starts_with(b"."));
        if EXTENSIONS.iter().any(|e| extension.eq_ignore_ascii_case(e)) && !is_hidden {
            files.push(file);
        }
    }
    if files.is_empty() {
        return Err(io::Error::other("the folder has no .json, .jsonl, .ndjson or .gz file"));
    }
    files.sort();
    Ok(files)
}

fn open(path: &Path) -> io::Result<Box<dyn Read>> {
    Ok(if path == Path::new("-") { Box::new(io::stdin()) } else { Box::new(File::open(path)?) })
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    let what = format!("cannot read {}: {}", display_path(path), describe_io_error(error));
    Failure::new(what, "`--from` takes trace files, folders of them, or `-` for standard input")
}

fn invalid(path: &Path, error: &serde_json::Error) -> Failure {
    let (cause, help) = match error {
        error if error.is_eof() => ("the file is incomplete: ", "export it again"),
        error if error.is_syntax() => ("invalid JSON: ", FORMATS),
        _ => ("", ""),
    };
    let what = format!("{}: {cause}{}", display_path(path), escape_controls(&error.to_string()));
    Failure::new(what, help)
}

/// Counts the bytes that are read, and fails once the count exceeds a limit.
struct Metered<'a> {
    inner: Box<dyn Read + 'a>,
    bytes: &'a Cell<u64>,
    limit: u64,
}

impl Read for Metered<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.bytes.get() > self.limit {
            let mib = self.limit >> 20;
            return Err(io::Error::other(format!("no span ends within the limit of {mib} MiB")));
        }
        let count = self.inner.read(buffer)?;
        self.bytes.set(self.bytes.get() + count as u64);
        Ok(count)
    }
}
