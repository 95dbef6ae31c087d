//! Reads and writes `record.json.gz`, from which any later version can regenerate a run's report.
//!
//! The file is one gzipped JSON object. It keeps only the trace rows around the first violation.
//! Storing the whole trace would take about as long as the run itself (36 MB of text for 20 s of
//! Raft, 5 MB compressed), and rerunning the seed reproduces it. The page's replay is stored in
//! full, in its compact encoding (1 MB).

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek as _, SeekFrom, Write as _};
use std::path::Path;

use flate2::read::GzDecoder;
use flate2::{Compression, GzBuilder};
use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::{describe_io_error, display_path, escape_controls};
use rehearsal_reports::export::ExportedPlot;
use rehearsal_reports::{Replay, Reproduce};
use rehearsal_scenarios::text;
use rehearsal_sim::metrics::Histogram;
use rehearsal_sim::record::{Record, Row, RowKind, RunSummary, Trace};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The file name of the record in a run's folder.
pub const NAME: &str = "record.json.gz";
/// The file name of the plots of a matrix, comparison or sweep, whose records are not stored.
pub const PLOTS: &str = "plots.json.gz";
/// The version of the file format. Adding a field with a default is compatible; changing a field's
/// meaning requires a new version.
const FORMAT: u64 = 1;
/// Number of trace rows kept up to and including the first violation.
const ROWS_BEFORE: usize = 2_000;
/// Number of trace rows kept after the first violation.
const ROWS_AFTER: usize = 200;
/// The highest compression ratio of gzip.
const MAX_RATIO: u64 = 1_032;
/// Maximum uncompressed size of a stored result, in bytes.
const MAX_BYTES: u64 = 512 << 20;

/// The contents of a record file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordFile {
    format: u64,
    /// The commands that reproduce the run.
    pub reproduce: Reproduce,
    /// The number of trace rows that were omitted from the stored record.
    pub rows_left_out: u64,
    /// A description of the rows that were kept. It is empty if none were omitted.
    pub rows_kept: String,
    /// The complete trace, in the replay's encoding.
    #[serde(default, skip_serializing_if = "Replay::is_empty")]
    replay: Replay,
    /// The run's record, with a truncated trace.
    pub record: Record,
}

impl RecordFile {
    /// Regenerates the run's HTML report.
    pub fn page(&self) -> String {
        rehearsal_reports::report_with(&self.record, &self.reproduce, &self.replay)
    }
}

/// The subset of a record file that the index needs. Other fields are skipped.
#[derive(Deserialize)]
pub struct Summary {
    /// The commands that reproduce the run.
    pub reproduce: Reproduce,
    record: HeadOnly,
}

#[derive(Deserialize)]
struct HeadOnly {
    head: RunSummary,
}

impl Summary {
    /// Returns the run's summary.
    pub(crate) fn into_head(self) -> RunSummary {
        self.record.head
    }
}

/// The fields that identify a record file and its version. They are parsed first and leniently, so
/// that an incompatible file gets a helpful error message.
#[derive(Deserialize)]
struct RecordHeader {
    format: u64,
    #[serde(default)]
    reproduce: HeaderReproduce,
    #[serde(default)]
    record: HeaderRecord,
}

#[derive(Deserialize, Default)]
struct HeaderReproduce {
    #[serde(default)]
    run: String,
}

#[derive(Deserialize, Default)]
struct HeaderRecord {
    #[serde(default)]
    head: HeaderSummary,
}

#[derive(Deserialize, Default)]
struct HeaderSummary {
    #[serde(default)]
    version: String,
}

/// The reason why a stored result cannot be loaded.
#[derive(Debug)]
pub struct RecordError {
    /// The cause, as a lowercase clause such as `it is truncated`.
    pub(crate) why: String,
    help: String,
}

impl RecordError {
    fn new(why: impl Into<String>) -> RecordError {
        RecordError { why: why.into(), help: "run the scenario again to regenerate it".to_owned() }
    }

    /// Converts this to a command-line error about the file at `path`.
    pub fn into_failure(self, path: &Path) -> Failure {
        Failure::new(format!("cannot load {}: {}", display_path(path), self.why), self.help)
    }
}

/// Encodes a record file. The output is deterministic.
pub(crate) fn encode(record: &Record, reproduce: &Reproduce, replay: &Replay) -> Vec<u8> {
    let (mut trace, rows_kept) = window(record);
    trace.set_narration(record.trace.narration().clone());
    let rows_left_out = (record.trace.len() - trace.len()) as u64;
    // All fields are listed, so that adding one forces a decision on whether to store it.
    let record = Record {
        head: record.head.clone(),
        duration_ns: record.duration_ns,
        nodes: record.nodes.clone(),
        faults: record.faults.clone(),
        series: record.series.clone(),
        by_node: record.by_node.clone(),
        courses: record.courses.clone(),
        stages: record.stages.clone(),
        latency_curve: record.latency_curve.clone(),
        strikes: Vec::new(),
        latencies: Histogram::default(),
        standings: record.standings.clone(),
        told: None,
        trace,
    };
    let (reproduce, replay) = (reproduce.clone(), replay.clone());
    let stored = RecordFile { format: FORMAT, reproduce, rows_left_out, rows_kept, replay, record };
    let text = serde_json::to_vec(&stored).expect("a record serializes to JSON");
    compress(&text).expect("writing to a Vec cannot fail")
}

/// Encodes the contents of the [`PLOTS`] file.
pub fn encode_plots(plots: &[ExportedPlot]) -> Vec<u8> {
    let text = serde_json::to_vec(plots).expect("plots serialize to JSON");
    compress(&text).expect("writing to a Vec cannot fail")
}

pub(crate) fn read_plots(path: &Path) -> Result<Vec<ExportedPlot>, RecordError> {
    let file = open(path).map_err(|error| RecordError::new(unreadable(&error)))?;
    let plots: Vec<ExportedPlot> =
        serde_json::from_str(&text(GzDecoder::new(file))?).map_err(|error| {
            RecordError::new(format!("it is not a list of plots: {}", brief(&error)))
        })?;
    // The names become file names, so they must not contain path separators.
    if plots.iter().any(|plot| plot.name.contains(|c: char| !c.is_ascii_alphanumeric() && c != '-'))
    {
        return Err(RecordError::new("a plot has an invalid name"));
    }
    Ok(plots)
}

fn compress(text: &[u8]) -> io::Result<Vec<u8>> {
    // The header has no timestamp or operating system, so identical runs give identical files.
    let mut packed = GzBuilder::new().mtime(0).write(Vec::new(), Compression::fast());
    packed.write_all(text)?;
    packed.finish()
}

/// The rows around the first violation and on its causal chain, with a description of them.
fn window(record: &Record) -> (Trace, String) {
    let trace = &record.trace;
    let (kept, sentence) = match record.head.violations.first() {
        None => (0..0, "none, because there was no violation".to_owned()),
        Some(violation) => {
            let at_ns = violation.at_ns;
            let is_violation = |row: Row<'_>| row.kind == RowKind::Violation && row.at_ns == at_ns;
            let later = || trace.rows().rev().take_while(|row| row.at_ns > at_ns).count();
            let place = trace.rows().position(is_violation).map(|place| place + 1);
            let end = place.unwrap_or_else(|| trace.len() - later());
            let from = end.saturating_sub(ROWS_BEFORE);
            let to = (end + ROWS_AFTER).min(trace.len());
            let sentence = format!(
                "at most {ROWS_BEFORE} up to the first violation and {ROWS_AFTER} after it, \
                 with its causal chain and earlier faults"
            );
            (from..to, sentence)
        }
    };
    let sentence = if kept.len() == trace.len() { String::new() } else { sentence };
    let first = record.head.violations.first();
    let steps = first.map_or_else(Vec::new, |first| record.chain_steps(first));
    let chain = steps.iter().flat_map(|step| [Some(step.row.id), step.row.cause]);
    let chain: BTreeSet<_> = chain.flatten().collect();
    let mut stored = Trace::default();
    (stored.omitted, stored.window) = (trace.omitted, trace.window.clone());
    if !kept.is_empty() {
        stored = trace.select(&|index, row| {
            index < kept.end && (kept.contains(&index) || chain.contains(&row.id) || row.is_fault())
        });
    }
    if let Some(first) = first.filter(|_| !steps.is_empty()) {
        stored.store_chain(first, &steps);
    }
    (stored, sentence)
}

/// Reads a complete record file.
pub fn read(path: &Path) -> Result<RecordFile, RecordError> {
    decode(open(path).map_err(|error| RecordError::new(unreadable(&error)))?)
}

/// Reads only the parts of a record file that the index needs.
pub fn read_summary(path: &Path) -> Result<Summary, RecordError> {
    decode(open(path).map_err(|error| RecordError::new(unreadable(&error)))?)
}

/// Reads a run's summary from its `run.json`, which does not need the record file.
pub fn read_run_json(path: &Path) -> Result<RunSummary, RecordError> {
    #[derive(Deserialize)]
    struct Facts {
        #[serde(flatten)]
        head: RunSummary,
    }
    let text =
        text::read_file(path, MAX_BYTES).map_err(|error| RecordError::new(unreadable(&error)))?;
    let facts: Facts = serde_json::from_str(&text)
        .map_err(|error| RecordError::new(format!("it is not a run summary: {}", brief(&error))))?;
    Ok(facts.head)
}

/// Opens a record. The size in the gzip trailer rejects an oversize one without decompressing it.
fn open(path: &Path) -> io::Result<File> {
    let mut file = File::open(path)?;
    let compressed = file.metadata()?.len();
    if compressed > MAX_BYTES / MAX_RATIO {
        let mut size = [0; 4];
        file.seek(SeekFrom::End(-4))?;
        file.read_exact(&mut size)?;
        file.rewind()?;
        if compressed.max(u32::from_le_bytes(size).into()) > MAX_BYTES {
            let limit = MAX_BYTES >> 20;
            return Err(io::Error::other(format!(
                "it is truncated, or larger than the limit of {limit} MiB"
            )));
        }
    }
    Ok(file)
}

fn text(from: impl Read) -> Result<String, RecordError> {
    text::read(from, MAX_BYTES).map_err(|error| RecordError::new(unreadable(&error)))
}

/// Shortens a JSON error by removing the list of expected values and the position.
fn brief(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let message = message.split(", expected").next().unwrap_or_default();
    escape_controls(message.split(" at line").next().unwrap_or_default())
}

fn decode<T: DeserializeOwned>(packed: impl Read) -> Result<T, RecordError> {
    let text = text(GzDecoder::new(io::BufReader::new(packed)))?;
    parse(&text)
}

fn parse<T: DeserializeOwned>(text: &str) -> Result<T, RecordError> {
    let header: RecordHeader = serde_json::from_str(text).map_err(|error| {
        RecordError::new(match error.classify() {
            serde_json::error::Category::Data => "it is JSON, but not a run record".to_owned(),
            _ => format!("it is not valid JSON: {}", escape_controls(&error.to_string())),
        })
    })?;
    if header.format != FORMAT {
        let why =
            format!("it has format {}, but this version reads format {FORMAT}", header.format);
        return Err(incompatible(&header, why));
    }
    serde_json::from_str(text)
        .map_err(|error| incompatible(&header, format!("invalid record: {}", brief(&error))))
}

/// Builds the error for an incompatible or corrupt record. If another version wrote it, the message
/// names that version.
fn incompatible(header: &RecordHeader, why: String) -> RecordError {
    let ours = env!("CARGO_PKG_VERSION");
    let theirs = escape_controls(&header.record.head.version);
    let run = escape_controls(&header.reproduce.run);
    let again = if run.is_empty() {
        "run the scenario again to regenerate it".to_owned()
    } else {
        format!("run it again: {run}")
    };
    if theirs.is_empty() || theirs == ours {
        return RecordError { why, help: again };
    }
    RecordError {
        why: format!("{why} (version {theirs} wrote it, this is {ours})"),
        help: format!("open it with version {theirs}, or {again}"),
    }
}

/// Describes an error from reading a gzip file.
fn unreadable(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::UnexpectedEof => "it is truncated".to_owned(),
        ErrorKind::InvalidInput if error.get_ref().is_some() => {
            "it is corrupt or not a gzip file".to_owned()
        }
        _ => describe_io_error(error),
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use rehearsal_protocols_basics::ping::Ping;
    use rehearsal_scenarios::{Request, load_text};
    use rehearsal_sim::catalog::Entry;
    use rehearsal_sim::plan::RunOptions;
    use rehearsal_sim::record::TraceRow;
    use serde_json::Value;

    use super::*;

    /// Runs a short ping scenario with a workload, message loss and a crash.
    fn record(bug: &[String]) -> Record {
        let text = b"title = \"A test\"\nprotocol = \"ping\"\nduration = \"1s\"\n\
            [workload]\nrate = \"50/s\"\n[network]\nloss = 0.1\n\
            [[fault]]\nat = \"200ms\"\ncrash = \"n1\"\nrestart_after = \"100ms\"\n\
            [[expect]]\nlinearizable = true\n";
        let request = Request { bug, ..Request::of("a test") };
        let loaded = load_text(text, &request, &[Entry::of::<Ping>()])
            .unwrap_or_else(|report| panic!("{}", report.render(false)));
        (loaded.entry.run)(&loaded.plan, 1, &RunOptions::TRACED)
    }

    fn failed() -> Record {
        let record = record(&["stale-answer".to_owned()]);
        assert!(!record.head.violations.is_empty());
        record
    }

    fn reproduce() -> Reproduce {
        Reproduce { run: "rehearsal run a-test.toml".to_owned(), ..Reproduce::default() }
    }

    fn draw(packed: &[u8]) -> Result<String, RecordError> {
        let stored: RecordFile = decode(packed)?;
        Ok(stored.page())
    }

    /// Decompresses a record file to its JSON text.
    fn unpacked(packed: &[u8]) -> String {
        text(GzDecoder::new(packed)).unwrap()
    }

    /// Returns the error message and hint for an invalid record with this JSON text.
    fn why(text: &str) -> (String, String) {
        let error = draw(&compress(text.as_bytes()).unwrap()).expect_err(text);
        (error.why, error.help)
    }

    #[test]
    fn a_stored_record_gives_the_same_page() {
        for record in [record(&[]), failed()] {
            let packed = encode(&record, &reproduce(), &Replay::of(&record));
            assert_eq!(packed, encode(&record, &reproduce(), &Replay::of(&record)));
            let page = rehearsal_reports::report(&record, &reproduce());
            assert!(draw(&packed).unwrap() == page, "the pages differ");
        }
    }

    /// Covers a violation at the start, middle and end of a long trace, and in a short trace.
    #[test]
    fn the_rows_around_the_violation_are_kept() {
        let mut record = failed();
        let (broken, steps): (Vec<TraceRow>, Vec<TraceRow>) =
            record.trace.to_rows().into_iter().partition(|row| row.kind == RowKind::Violation);
        let violation = broken[0].clone();
        let many = |n: usize| {
            steps.iter().filter(|row| row.kind == RowKind::Send).cycle().take(n).cloned()
        };
        for (before, after) in [(3, 5_000), (5_000, 3), (5_000, 5_000), (3, 3)] {
            let at_ns = violation.at_ns;
            let later = many(after).map(|row| TraceRow { at_ns: at_ns + 1, ..row });
            let mut rows: Vec<TraceRow> = many(before).collect();
            rows.push(violation.clone());
            rows.extend(later);
            record.trace = (0..).zip(rows).map(|(id, row)| TraceRow { id, ..row }).collect();
            let packed = encode(&record, &reproduce(), &Replay::of(&record));
            let page = rehearsal_reports::report(&record, &reproduce());
            assert!(draw(&packed).unwrap() == page, "{before} rows before, {after} after");
            let stored: RecordFile = decode(&packed[..]).unwrap();
            let kept = before.min(ROWS_BEFORE - 1) + 1 + after.min(ROWS_AFTER);
            let first = before.saturating_sub(ROWS_BEFORE - 1) as u64;
            let earlier = stored.record.trace.rows().filter(|row| row.id < first).count();
            assert!(earlier <= 2 * record.causal_chain(&record.head.violations[0]).len());
            let kept = kept + earlier;
            assert_eq!(stored.record.trace.len(), kept);
            assert_eq!(stored.rows_left_out, (before + 1 + after - kept) as u64);
            assert_eq!(stored.rows_kept.is_empty(), stored.rows_left_out == 0);
        }
    }

    #[test]
    fn invalid_records_get_specific_errors() {
        let failed = failed();
        let packed = encode(&failed, &reproduce(), &Replay::of(&failed));
        let text = unpacked(&packed);
        for end in [0, 5, 40, packed.len() / 2, packed.len() - 1] {
            let error = draw(&packed[..end]).unwrap_err();
            assert!(error.why.starts_with("it is truncated"), "{end}: {}", error.why);
        }
        let mut damaged = packed.clone();
        let middle = damaged.len() / 2;
        damaged[middle] ^= 0x10;
        assert!(draw(&damaged).is_err());
        for (bytes, message) in [
            (&b"{}"[..], "it is truncated"),
            (b"<html>a page and no archive</html>", "not a gzip file"),
        ] {
            let error = draw(bytes).unwrap_err();
            assert!(error.why.contains(message), "{}", error.why);
        }
        for (odd, message) in [
            ("[]", "it is JSON, but not a run record"),
            ("{\"name\":\"left-pad\"}", "it is JSON, but not a run record"),
            ("{\"format\":", "it is not valid JSON"),
            ("", "it is not valid JSON"),
            (&text[..text.len() - 1], "it is not valid JSON"),
        ] {
            assert!(why(odd).0.starts_with(message), "{}", why(odd).0);
        }
        let again = "run it again: rehearsal run a-test.toml";
        let newer = text.replacen("\"format\":1", "\"format\":2", 1);
        let message = "it has format 2, but this version reads format 1";
        assert_eq!(why(&newer), (message.to_owned(), again.to_owned()));
        let version = format!("\"version\":\"{}\"", env!("CARGO_PKG_VERSION"));
        let other = text.replacen(&version, "\"version\":\"9.9.9\",\"mood\":3", 1);
        let (message, help) = why(&other);
        assert!(message.starts_with("invalid record: unknown field `mood` (version 9.9.9"));
        assert_eq!(help, format!("open it with version 9.9.9, or {again}"));
    }

    #[test]
    #[ignore = "full tier"]
    fn oversized_input_is_rejected() {
        let endless = std::io::repeat(b' ');
        assert!(super::text(endless).unwrap_err().why.contains("limit of 512 MiB"));
    }

    /// Old records must stay readable. A new field needs a default, and any other change needs a
    /// new [`FORMAT`] while format 1 remains supported.
    #[test]
    fn a_record_of_the_first_version_stays_readable() {
        let text = include_str!("../tests/record-1.json");
        let page = draw(&compress(text.as_bytes()).unwrap())
            .unwrap_or_else(|error| panic!("{}", error.why));
        for part in
            ["A record to be read for ever", "p99_at_most", "crash n1", "tiny.toml --seed 1"]
        {
            assert!(page.contains(part), "{part}");
        }
    }

    /// Generates mutations, each as a leaf index and a selector for the new value.
    fn mutations() -> impl Strategy<Value = Vec<(u16, u8)>> {
        vec((any::<u16>(), any::<u8>()), 1..4)
    }

    /// Returns all leaves of a JSON value, in order.
    fn leaves(value: &mut Value) -> Vec<&mut Value> {
        let is_leaf = match value {
            Value::Array(items) => items.is_empty(),
            Value::Object(fields) => fields.is_empty(),
            _ => true,
        };
        match value {
            part if is_leaf => vec![part],
            Value::Array(items) => items.iter_mut().flat_map(leaves).collect(),
            Value::Object(fields) => fields.values_mut().flat_map(leaves).collect(),
            _ => unreachable!("all other values are leaves"),
        }
    }

    fn mutate(value: &mut Value, place: u16, how: u8) {
        let mut leaves = leaves(value);
        let at = usize::from(place) % leaves.len();
        let place = &mut *leaves[at];
        let text = ["", "leader", "🦀 <b>", "n1->n2 Ping#1", "fail", "down", "sync"];
        *place = match (&*place, how % 8) {
            (Value::Number(_), 0) => 0.into(),
            (Value::Number(_), 1) => u64::MAX.into(),
            (Value::Number(_), 2) => i64::MAX.into(),
            (Value::Number(number), 3) => number.as_u64().unwrap_or(9).saturating_mul(1_000).into(),
            (Value::Number(_), 4) => 1.into(),
            (Value::Number(_), 5) => (u64::from(how) << 55).into(),
            (Value::Number(_), 6) => Value::Null,
            (Value::Null, _) => u64::from(how).into(),
            (Value::String(_), _) => text[usize::from(how) % text.len()].into(),
            (Value::Bool(yes), _) => (!yes).into(),
            (_, _) => Value::Null,
        };
    }

    /// Returns a record whose parts are all short, so that mutations hit each about equally often.
    fn small() -> Value {
        let mut record = record(&[]);
        let failed = failed();
        record.head.violations = failed.head.violations;
        let rows = failed.trace.len();
        record.trace = failed.trace.slice(rows.saturating_sub(12)..rows);
        let series = &mut record.series;
        for counts in [&mut series.called, &mut series.ok, &mut series.failed] {
            counts.truncate(8);
        }
        for latencies in [&mut series.p50_ns, &mut series.p99_ns, &mut series.max_ns] {
            latencies.truncate(8);
        }
        record.standings.truncate(8);
        record.latency_curve.truncate(8);
        let whole = !record.faults.is_empty() && record.standings.len() > 2;
        assert!(whole && !record.latency_curve.is_empty(), "{record:?}");
        serde_json::from_str(&unpacked(&encode(&record, &reproduce(), &Replay::of(&record))))
            .unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(6_000) })]

        /// A record with mutated values is rendered or rejected, and never causes a panic.
        #[test]
        #[ignore = "full tier"]
        fn mutated_values_never_panic(changes in mutations()) {
            thread_local! { static SMALL: Value = small(); }
            let mut value = SMALL.with(Clone::clone);
            for (place, how) in &changes { mutate(&mut value, *place, *how); }
            if let Ok(stored) = parse::<RecordFile>(&value.to_string()) {
                stored.page();
                Replay::of(&stored.record);
            }
        }

        /// A file with corrupted or missing bytes is rendered or rejected, and never causes a
        /// panic.
        #[test]
        #[ignore = "full tier"]
        fn corrupted_bytes_never_panic(
            changes in vec((any::<u16>(), any::<u8>()), 1..8), packs in any::<bool>(), end in any::<u16>(),
        ) {
            thread_local! { static SMALL: String = small().to_string(); }
            let mut bytes = SMALL.with(|text| text.clone().into_bytes());
            if packs { bytes = compress(&bytes).unwrap(); }
            for (place, byte) in changes {
                let at = usize::from(place) % bytes.len();
                bytes[at] = byte;
            }
            if end % 4 == 0 { bytes.truncate(usize::from(end) % bytes.len()); }
            if !packs { bytes = compress(&bytes).unwrap(); }
            let _ = draw(&bytes);
        }
    }
}
