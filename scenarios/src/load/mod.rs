//! Loads a scenario: reads its sources, merges them and resolves the result into a plan.

mod narrate;
mod pool;
mod seeds;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::{OnMiss, Plan};
use rehearsal_sim::simulation::Digest;
use serde_json::Value;

use self::pool::FindingPool;
use crate::aliases;
use crate::arrivals_csv;
use crate::conditional;
use crate::diagnose;
use crate::distribution_files::DistributionFiles;
use crate::files::{self, OpenedFile, Origin};
use crate::formula::Formula;
use crate::generated::{self, Generated};
use crate::hints;
use crate::language::TheoryTable;
use crate::matrix::{self, Axis, Matrix, Point};
use crate::narration::{self, Script};
use crate::overrides;
use crate::path::Path;
use crate::properties::{Expander, Redactor};
use crate::read::LoadContext;
use crate::report::{Finding, Report};
use crate::resolve;
#[cfg(feature = "full")]
use crate::round_trips::file::RoundTripFiles;
use crate::sizes::Sizes;
use crate::source::{Site, Source, Sources};
use crate::swarm::Swarm;
use crate::table_form;
use crate::text::{self, MAX_SOURCE_BYTES};
use crate::tree::Tree;

/// The scenario to load and the overrides to apply.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The name of a bundled scenario (`raft/leader-crash`) or a file path.
    pub source: &'a str,
    /// Overrides such as `network.loss=0.05`. Later entries take precedence.
    pub set: &'a [String],
    /// Planted bugs, by slug or number, that replace those of the scenario.
    pub bug: &'a [String],
    /// Matrix axes to add or replace, such as `network.loss=0,0.01,0.05`. Later entries take
    /// precedence.
    pub matrix: &'a [String],
    /// The matrix point to load, numbered from 1.
    pub point: Option<u32>,
}

impl<'a> Request<'a> {
    /// Creates a request without overrides.
    pub fn of(source: &'a str) -> Request<'a> {
        Request { source, set: &[], bug: &[], matrix: &[], point: None }
    }
}

/// A validated scenario, ready to run.
#[derive(Clone)]
pub struct Loaded {
    /// The simulation plan.
    pub plan: Plan,
    /// The protocol's catalog entry.
    pub entry: Entry,
    /// Warnings and notes.
    pub remarks: Report,
    /// `<topic>/<name>`. For a file, these are its folder name and file stem.
    pub name: String,
    /// The scenario's source text, without base files, overrides or the values of unmodelled
    /// settings.
    pub text: String,
    /// A hash of the scenario's name, source text, base files and overrides, as 16 hexadecimal
    /// digits. It is the same on every machine and identifies the scenario in stored results.
    pub fingerprint: String,
    /// The scenario generator, if there is a `[swarm]` table. Use [`Loaded::plan_for`] to get the
    /// plan for a seed.
    pub swarm: Option<Arc<Swarm>>,
    /// The scenario merged with its base files, overrides and matrix point settings.
    pub(crate) whole: Arc<Value>,
    /// The narrated steps, which `whole` omits.
    pub(crate) script: Arc<Script>,
    /// The protocols whose tables `whole` may contain.
    pub(crate) catalog: Arc<[Entry]>,
    /// The cluster sizes of the generator that wrote the scenario, if one did.
    pub(crate) sizes: Option<Sizes>,
    /// The `generated` key, which `whole` omits.
    pub(crate) generated: Generated,
    /// The matrix point, or `None` without a matrix. Its settings are appended to the plan's title.
    pub point: Option<Point>,
}

/// A scenario with all the points of its matrix.
#[derive(Clone, Debug)]
pub struct Variants {
    /// The scenario's title, without the settings of a point.
    pub title: String,
    /// The matrix axes; the last one varies fastest. Empty without a matrix.
    pub axes: Vec<Axis>,
    /// All points in order, or only the requested one. A scenario without a matrix has one point,
    /// so this is never empty.
    pub points: Vec<Loaded>,
    /// Theoretical curves as formulas in `x`, keyed by measure (such as `mean_ns`).
    pub theory: Vec<(&'static str, Formula)>,
    /// Warnings from any point, and notes that apply to every point.
    pub remarks: Report,
}

impl fmt::Debug for Loaded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loaded")
            .field("name", &self.name)
            .field("protocol", &self.entry.name)
            .field("plan", &self.plan)
            .field("point", &self.point)
            .field("remarks", &self.remarks)
            .finish_non_exhaustive()
    }
}

/// Loads a scenario, or the requested point of its matrix.
///
/// # Errors
/// Returns all diagnostics, with source locations, if the scenario is invalid or if it has a matrix
/// and no point was requested.
pub fn load(request: &Request<'_>, catalog: &[Entry]) -> Result<Loaded, Report> {
    open(request, catalog)?.resolve_one(catalog)
}

/// Like [`load`], but reads from memory. `request.source` names the scenario, which cannot extend
/// other files.
///
/// # Errors
/// See [`load`].
pub fn load_text(text: &[u8], request: &Request<'_>, catalog: &[Entry]) -> Result<Loaded, Report> {
    MergedScenario::read(in_memory(text, request), request, catalog)?.resolve_one(catalog)
}

/// Like [`load_text`], but skips redaction. The text must be generated from a loaded scenario,
/// whose secrets are already redacted.
pub(crate) fn load_derived(text: &str, name: &str, catalog: &[Entry]) -> Result<Loaded, Report> {
    let request = &Request::of(name);
    let found = in_memory(text.as_bytes(), request);
    let merged = MergedScenario::merge(found, request, &mut Redactor::disabled())?;
    MergedScenario { author: Author::Generator, ..merged }.resolve_one(catalog)
}

/// Loads a shrink candidate. Its faults may overlap only if those of the original scenario may.
pub(crate) fn load_candidate(text: &str, name: &str, catalog: &[Entry]) -> Result<Loaded, Report> {
    let request = &Request::of(name);
    let merged = MergedScenario::read(in_memory(text.as_bytes(), request), request, catalog)?;
    MergedScenario { author: Author::Shrinker, ..merged }.resolve_one(catalog)
}

/// Loads every point of a scenario's matrix, or only the requested one. A scenario without a matrix
/// has one point.
///
/// # Errors
/// Returns all diagnostics, with source locations, if any point is invalid.
pub fn load_all(request: &Request<'_>, catalog: &[Entry]) -> Result<Variants, Report> {
    open(request, catalog)?.resolve_all(catalog)
}

/// Like [`load_all`], but reads from memory. `request.source` names the scenario.
///
/// # Errors
/// See [`load_all`].
pub fn load_all_text(
    text: &[u8],
    request: &Request<'_>,
    catalog: &[Entry],
) -> Result<Variants, Report> {
    MergedScenario::read(in_memory(text, request), request, catalog)?.resolve_all(catalog)
}

impl Variants {
    /// The source texts by path, for [`load_snapshot`]. Not a stable API.
    #[doc(hidden)]
    pub fn snapshot(&self) -> BTreeMap<String, String> {
        let mut files = BTreeMap::new();
        for source in &self.remarks.sources.0 {
            let text = source.original();
            let known: &mut String =
                files.entry(source.name.clone()).or_insert_with(|| text.into());
            if known != text {
                // A properties file that several tables read is redacted differently for each. Keep
                // every line that some table uses.
                let pairs = known.split_inclusive('\n').zip(text.split_inclusive('\n'));
                *known =
                    pairs.map(|(old, new)| if old.contains("=...") { new } else { old }).collect();
            }
        }
        files
    }
}

/// Like [`load_all`], but reads files from a [`Variants::snapshot`]. Not a stable API.
#[doc(hidden)]
pub fn load_snapshot(
    snapshot: BTreeMap<String, String>,
    request: &Request<'_>,
    catalog: &[Entry],
) -> Result<Variants, Report> {
    let (source, snapshot) = (request.source, Arc::new(snapshot));
    let name = aliases::scenario(source, catalog).map_or(source, |bundled| bundled.name);
    let bundled = || files::bundled_in_snapshot(name, &snapshot);
    match files::in_snapshot(source.into(), &snapshot).or_else(bundled) {
        Some(found) => MergedScenario::read(found, request, catalog)?.resolve_all(catalog),
        None => load_all(request, catalog),
    }
}

/// Like [`load_all_text`], but `text` replaces the bundled scenario `request.source`, so it can
/// refer to the bundled files of the same topic. Not a stable API.
#[doc(hidden)]
pub fn load_edited(
    text: &[u8],
    request: &Request<'_>,
    catalog: &[Entry],
) -> Result<Variants, Report> {
    let origin = Origin::Bundled(request.source.to_owned());
    MergedScenario::read(OpenedFile { origin, ..in_memory(text, request) }, request, catalog)?
        .resolve_all(catalog)
}

fn open(request: &Request<'_>, catalog: &[Entry]) -> Result<MergedScenario, Report> {
    let by_alias =
        |error| aliases::scenario(request.source, catalog).map(files::built_in).ok_or(error);
    match files::open(request.source).or_else(by_alias) {
        Ok(found) => MergedScenario::read(found, request, catalog),
        Err(finding) => Err(Report::new(Sources::default(), vec![finding])),
    }
}

fn in_memory(text: &[u8], request: &Request<'_>) -> OpenedFile {
    let shown = request.source.to_owned();
    OpenedFile { origin: Origin::Memory, shown, bytes: text.to_vec() }
}

/// Who wrote a text. Only a user's text can contain aliases or needs hints.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Author {
    User,
    Generator,
    Shrinker,
}

/// A scenario after its sources are merged and before it is resolved into plans. The matrix is kept
/// separately from the tree.
struct MergedScenario {
    author: Author,
    sources: Sources,
    /// The source index and origin of the scenario file, followed by those of the files that it
    /// extends.
    texts: Vec<(usize, Origin)>,
    tree: Tree,
    /// Diagnostics about the command line and the arrivals file.
    findings: Vec<Finding>,
    matrix: Option<Matrix>,
    /// The keys that `--set` or a matrix axis sets. A swarm does not randomize them.
    fixed_keys: Vec<Path>,
    /// The matrix point that `--point` selects, and the location of that argument.
    point: Option<(u32, Site)>,
    name: String,
    scenario: String,
    text: String,
    fingerprint: Digest,
    /// The messages of the warnings that are shown only if they hold at every point.
    conditional: Vec<String>,
    distributions: DistributionFiles,
    #[cfg(feature = "full")]
    round_trips: RoundTripFiles,
}

impl MergedScenario {
    fn read(
        found: OpenedFile,
        request: &Request<'_>,
        catalog: &[Entry],
    ) -> Result<MergedScenario, Report> {
        let mut redactor = Redactor::new(catalog);
        let set: Vec<_> = request.set.iter().map(|text| redactor.setting(text)).collect();
        let matrix: Vec<_> = request.matrix.iter().map(|text| redactor.axis(text)).collect();
        MergedScenario::merge(
            found,
            &Request { set: &set, matrix: &matrix, ..*request },
            &mut redactor,
        )
    }

    fn merge(
        found: OpenedFile,
        request: &Request<'_>,
        redactor: &mut Redactor<'_>,
    ) -> Result<MergedScenario, Report> {
        let mut sources = Sources::default();
        let mut findings = Vec::new();
        let (origin, name) = (found.origin.clone(), found.origin.name());
        let mut texts = Vec::new();
        let tree = merge_sources(&mut sources, found, &mut texts, redactor, &mut findings);
        let text = sources.0[0].original().to_owned();
        let Some(mut tree) = tree else { return Err(Report::new(sources, findings)) };
        if resolve::is_empty(&tree) {
            findings.push(diagnose::empty_file(Site::new(0, 0..0)));
            return Err(Report::new(sources, findings));
        }
        let matrix = matrix::take(&mut tree, &mut sources, request.matrix, &mut findings);
        if !findings.is_empty() {
            return Err(Report::new(sources, findings));
        }
        for change in request.set {
            overrides::set(&mut tree, &mut sources, change, matrix.as_ref(), &mut findings);
        }
        let points = matrix.as_ref().filter(|_| request.point.is_none()).map_or(1, Matrix::points);
        match arrivals_csv::inline(&mut tree, &texts, &mut sources, points) {
            Ok(warnings) => findings.extend(warnings),
            Err(error) => {
                findings.push(error);
                return Err(Report::new(sources, findings));
            }
        }
        overrides::bugs(&mut tree, &mut sources, request.bug, matrix.as_ref(), &mut findings);
        let point = request.point.map(|number| {
            let written = number.to_string();
            let source = sources.add("--point", written.as_str());
            (number, Site::new(source, 0..written.len()))
        });
        if let Some((number, site)) = &point {
            let points = matrix.as_ref().map_or(0, Matrix::points);
            if !(1..=points).contains(number) {
                findings.push(diagnose::no_such_point(site.clone(), points));
                return Err(Report::new(sources, findings));
            }
        }
        let set = request.set.iter().filter_map(|change| change.split_once('='));
        let set = set.filter_map(|(key, _)| Path::parse(key.trim()));
        let fixed_keys = set.chain(matrix.iter().flat_map(Matrix::paths).cloned()).collect();
        let name = if origin == Origin::Memory { request.source.to_owned() } else { name };
        let scenario = match &origin {
            Origin::Bundled(name) | Origin::BundledSnapshot(name, _) => name.clone(),
            _ => request.source.to_owned(),
        };
        let fingerprint = fingerprint(&scenario, &sources, request);
        Ok(MergedScenario {
            author: Author::User,
            sources,
            texts,
            tree,
            findings,
            matrix,
            fixed_keys,
            point,
            name,
            scenario,
            text,
            fingerprint,
            conditional: Vec::new(),
            distributions: DistributionFiles::default(),
            #[cfg(feature = "full")]
            round_trips: RoundTripFiles::default(),
        })
    }

    fn resolve_one(mut self, catalog: &[Entry]) -> Result<Loaded, Report> {
        if let (Some(matrix), None) = (&self.matrix, &self.point) {
            let finding = matrix::missing_point(matrix.site.clone(), &matrix.list());
            self.findings.push(finding);
            return Err(Report::new(self.sources, self.findings));
        }
        let mut variants = self.resolve_all(catalog)?;
        Ok(variants.points.pop().expect("there is one point"))
    }

    fn resolve_all(mut self, catalog: &[Entry]) -> Result<Variants, Report> {
        let numbers = match (&self.matrix, &self.point) {
            (None, _) => vec![None],
            (Some(_), Some((number, _))) => vec![Some(*number)],
            (Some(matrix), None) => (1..=matrix.points()).map(Some).collect(),
        };
        let mut pool = FindingPool::default();
        pool.add(std::mem::take(&mut self.findings));
        let mut points = Vec::new();
        for number in numbers {
            let (loaded, findings) = self.resolve_point(number, catalog);
            pool.points.extend(number);
            pool.add(findings);
            points.extend(loaded);
            if pool.errors > MAX_ERRORS {
                break;
            }
        }
        let mut ctx = LoadContext::new(&self.tree);
        let theory = theory(&mut ctx);
        pool.add(ctx.findings);
        let errors = pool.errors;
        let remarks =
            Report::new(self.sources, pool.into_findings(self.matrix.as_ref(), &self.conditional));
        if errors > 0 {
            return Err(remarks);
        }
        let title = self.tree.get("title").and_then(Tree::as_str).map(str::to_owned);
        let axes = self.matrix.as_ref().map(Matrix::public_axes).unwrap_or_default();
        if let [only] = points.as_mut_slice() {
            only.remarks = remarks.clone();
        }
        Ok(Variants { title: title.unwrap_or(self.scenario), axes, points, theory, remarks })
    }

    fn filter_conditional(
        &mut self,
        findings: &mut Vec<Finding>,
        plan: &Plan,
        entry: &Entry,
        is_random: bool,
    ) {
        self.conditional.extend(conditional::filter(findings, plan, entry, is_random));
        if self.point.is_some() {
            // Only one matrix point is loaded, and a setting in a file may have an effect at
            // another. Keep conditional warnings only for `--set` arguments.
            let is_flag = |site: &Site| self.sources.0[site.source].name == overrides::SOURCE;
            findings.retain(|finding| {
                finding.site().is_some_and(is_flag)
                    || self.conditional.iter().all(|message| message != finding.message())
            });
        }
    }

    /// Sets how a run reports a scripted fault that never has an effect. This is only a warning for
    /// in-memory text, which may come from the caller's own random generator.
    fn require_faults(&self, plan: &mut Plan) {
        let is_in_memory = self.texts.first().is_some_and(|(_, origin)| *origin == Origin::Memory);
        plan.fault_check_mut().scripted = plan.faults.len();
        plan.fault_check_mut().on_miss =
            if is_in_memory { OnMiss::Warn } else { OnMiss::Inconclusive };
    }

    /// Builds the plan, with the checks that apply to a written or a generated scenario.
    fn plan(
        &self,
        ctx: &mut LoadContext<'_>,
        catalog: &[Entry],
        is_generated: bool,
        may_overlap: bool,
    ) -> Option<(Plan, Entry)> {
        let mut resolved = resolve::plan(ctx, catalog, &self.scenario, is_generated, may_overlap);
        let has_errors = |ctx: &LoadContext<'_>| ctx.findings.iter().any(Finding::is_error);
        if has_errors(ctx) && generated::has_released_marker(&self.sources) {
            // A scenario that a release accepted must still run, so its errors become warnings.
            let mut relaxed = LoadContext::new(ctx.tree);
            let is_generated = is_generated || !may_overlap;
            let plan = resolve::plan(&mut relaxed, catalog, &self.scenario, is_generated, true);
            if !has_errors(&relaxed) {
                ctx.findings.iter_mut().for_each(Finding::demote);
                resolved = plan;
            }
        }
        let (mut plan, entry) = resolved?;
        if is_generated || may_overlap {
            plan.fault_check_mut().is_generated = true;
        } else {
            self.require_faults(&mut plan);
            resolve::unused::warn(ctx, &entry, &plan);
        }
        Some((plan, entry))
    }

    /// Replaces the names of files with their contents. Returns a fingerprint that covers them.
    fn inline_files(
        &mut self,
        tree: &mut Tree,
        catalog: &[Entry],
        findings: &mut Vec<Finding>,
    ) -> Digest {
        let mut fingerprint = self.fingerprint;
        let (texts, sources) = (&self.texts, &mut self.sources);
        let mut expander = Expander { texts, sources, fingerprint: &mut fingerprint, findings };
        expander.expand(tree, &Path::default(), catalog);
        self.distributions.inline(tree, catalog, &mut expander);
        #[cfg(feature = "full")]
        self.round_trips.inline(tree, &mut expander);
        fingerprint
    }

    /// Resolves one matrix point, or the whole scenario if `number` is `None`. Returns no scenario
    /// if there are errors.
    fn resolve_point(
        &mut self,
        number: Option<u32>,
        catalog: &[Entry],
    ) -> (Option<Loaded>, Vec<Finding>) {
        let mut tree = self.tree.clone();
        let mut findings = Vec::new();
        let point = self.matrix.as_ref().zip(number).map(|(matrix, number)| {
            matrix.set(&mut tree, number, &mut findings);
            matrix.point(number)
        });
        findings.extend(aliases::resolve(&mut tree, &self.sources, catalog).err());
        let mut fixed_keys = self.fixed_keys.clone();
        if self.author == Author::User {
            findings.extend(aliases::resolve_names(&mut tree, &mut fixed_keys, catalog));
        }
        let mut fingerprint = self.inline_files(&mut tree, catalog, &mut findings);
        let mut ctx = LoadContext::new(&tree);
        let generated = Generated::read(&tree, &self.sources).map_err(|error| findings.push(error));
        let generated = generated.unwrap_or(Generated::Nothing);
        let is_generated = generated == Generated::Everything || self.author == Author::Shrinker;
        let resolved = self.plan(&mut ctx, catalog, is_generated, generated != Generated::Nothing);
        let swarm = resolved
            .as_ref()
            .and_then(|(plan, entry)| Swarm::read(&mut ctx, plan, entry, catalog, &fixed_keys));
        let script = resolved.as_ref().map(|(plan, entry)| narration::read(&mut ctx, plan, entry));
        if let Some((plan, entry)) = &resolved {
            arrivals_csv::warn_if_cut_off(&mut ctx, plan);
            // A swarm randomizes each setting independently, so its combinations are not worth a
            // warning.
            if swarm.is_none() && !is_generated {
                let axes: Vec<_> = self.matrix.iter().flat_map(Matrix::paths).collect();
                resolve::warn_if_unmet(&mut ctx, entry, &axes);
                resolve::unused::warn_about_axes(&mut ctx, catalog, entry, &axes);
            }
        }
        if self.point.is_some() {
            // Do not report a `where` condition that matches nothing: it may match a matrix point
            // that was not loaded.
            ctx.findings.retain(|finding| finding.message() != diagnose::UNMATCHED_WHERE);
        }
        findings.append(&mut ctx.findings);
        if let Some((plan, entry)) = &resolved {
            self.filter_conditional(&mut findings, plan, entry, is_generated || swarm.is_some());
        }
        table_form::explain(&mut findings, &tree, catalog);
        let has_errors = findings.iter().any(Finding::is_error);
        if has_errors && self.author == Author::User {
            hints::add(&mut findings, &tree, &self.tree, self.matrix.as_ref(), catalog);
        }
        let loaded = resolved.filter(|_| !has_errors).map(|(mut plan, entry)| {
            if let Some(point) = &point {
                plan.title = format!("{} ({})", plan.title, point.label());
            }
            if let Some(number) = &number {
                fingerprint.word(u64::from(*number));
            }
            Loaded {
                plan,
                entry,
                remarks: Report::default(),
                name: self.name.clone(),
                text: self.text.clone(),
                fingerprint: fingerprint.to_string(),
                swarm,
                whole: Arc::new(run_settings(&tree)),
                script: Arc::new(script.unwrap_or_default()),
                catalog: catalog.into(),
                sizes: Sizes::read(&self.sources),
                generated,
                point,
            }
        });
        assert!(loaded.is_some() || has_errors, "loading failed without reporting an error");
        (loaded, findings)
    }
}

/// The tables of a merged scenario that determine its run.
fn run_settings(tree: &Tree) -> Value {
    let mut whole = tree.to_json();
    for key in ["matrix", "extends", "theory", generated::KEY].into_iter().chain(narration::KEYS) {
        whole.as_object_mut().expect("a scenario is a table").remove(key);
    }
    whole
}

/// Reads the formulas in `[theory]`, and checks that they use no variable except `x`.
fn theory(ctx: &mut LoadContext<'_>) -> Vec<(&'static str, Formula)> {
    let at = Path::of("theory");
    let table = ctx.read::<TheoryTable>(&at).unwrap_or_default();
    let mut formulas = Vec::new();
    for (key, measure, formula) in table.formulas() {
        match formula.names().into_iter().find(|name| *name != "x") {
            Some(name) => {
                let site = ctx.site(&at.key(key));
                ctx.report(diagnose::unknown_in_formula(site, name, &["x"]));
            }
            None => formulas.push((measure, formula)),
        }
    }
    formulas
}

/// Loading skips the remaining matrix points once it has found more errors than this.
const MAX_ERRORS: usize = 50;

fn fingerprint(scenario: &str, sources: &Sources, request: &Request<'_>) -> Digest {
    let mut digest = Digest::default();
    digest.text(scenario);
    // Each list is prefixed with its length, so that moving an item to the next list changes the
    // hash.
    let texts: Vec<&str> = sources.0.iter().map(Source::original).collect();
    let set: Vec<&str> = request.set.iter().map(String::as_str).collect();
    let bug: Vec<&str> = request.bug.iter().map(String::as_str).collect();
    for list in [texts, set, bug] {
        digest.word(list.len() as u64);
        for text in &list {
            digest.text(text);
        }
    }
    digest
}

/// Parses a file and the files that it extends, recursively, and merges them into one tree. Appends
/// each file to `chain`, which is used to detect cycles.
fn merge_sources(
    sources: &mut Sources,
    found: OpenedFile,
    chain: &mut Vec<(usize, Origin)>,
    redactor: &mut Redactor<'_>,
    findings: &mut Vec<Finding>,
) -> Option<Tree> {
    let OpenedFile { origin, shown, bytes } = found;
    let source = match text::decode(bytes.clone()) {
        Ok(text) => match redactor.document(&text) {
            redacted if redacted == text => sources.add_file(shown, text, &bytes),
            redacted => sources.add(shown, redacted),
        },
        Err(error) => {
            let text = redactor.document(&String::from_utf8_lossy(&bytes));
            let valid = text.find(char::REPLACEMENT_CHARACTER).unwrap_or(0);
            let source = sources.add(shown, text);
            findings.push(diagnose::bad_encoding(Site::new(source, valid..valid), &error));
            return None;
        }
    };
    let mut tree = Tree::parse(sources, source, findings)?;
    matrix::flatten(&mut tree, findings);
    chain.push((source, origin.clone()));
    let Some(base) = tree.get("extends").and_then(|base| Some((base.as_str()?, &base.site))) else {
        return Some(tree);
    };
    let is_in_chain = |origin: &Origin| {
        let identity = origin.identity();
        chain.iter().any(|(_, seen)| seen.identity() == identity)
    };
    let found = match files::open_relative(&origin, base.0, base.1, MAX_SOURCE_BYTES) {
        Ok(found) if is_in_chain(&found.origin) => {
            findings.push(diagnose::extends_cycle(base.1.clone(), &found.shown));
            return None;
        }
        Ok(found) => found,
        Err(finding) => {
            findings.push(finding);
            return None;
        }
    };
    let mut merged = merge_sources(sources, found, chain, redactor, findings)?;
    merged.overlay(tree);
    Some(merged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fingerprint_depends_on_every_input() {
        let of = |name: &str, text: &str, set: &[&str], bug: &[&str]| {
            let mut sources = Sources::default();
            sources.add("shown", text);
            let own = |list: &[&str]| list.iter().map(|s| (*s).to_owned()).collect::<Vec<_>>();
            let (set, bug) = (own(set), own(bug));
            fingerprint(name, &sources, &Request { set: &set, bug: &bug, ..Request::of("x") })
                .to_string()
        };
        let all = [
            of("a", "t", &[], &[]),
            of("b", "t", &[], &[]),
            of("a", "u", &[], &[]),
            of("a", "t", &["x=1"], &[]),
            of("a", "t", &["x=1", "x=1"], &[]),
            of("a", "t", &[], &["x=1"]),
        ];
        let different: std::collections::BTreeSet<&String> = all.iter().collect();
        assert_eq!(different.len(), all.len(), "{all:?}");
        assert_eq!(all[0], of("a", "t", &[], &[]));
        assert_eq!(all[0].len(), 16);
    }
}
