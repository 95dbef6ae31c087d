//! `rehearsal gallery`: runs demonstration scenarios and writes them as a static website.

mod course;
mod folder;
mod render;
mod work;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rehearsal_experiments::runner;
use rehearsal_reports::gallery::DemoOutcome;
use rehearsal_scenarios::gallery::{BUILT_IN, Demo, Gallery};
use rehearsal_scenarios::nearest;
use rehearsal_scenarios::text::{MAX_SOURCE_BYTES, read_file};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_teaching::course::Course;

use self::course::CourseBuild;
use self::folder::{Folder, INDEX};
use self::work::{GalleryBuild, Page, Runs};
use super::{Exit, Failure, console, interrupt, print, results};

/// Arguments of `gallery`.
#[derive(clap::Args, Debug)]
#[command(after_help = "\
Examples:
  rehearsal gallery --out gallery              every demo, and the course
  rehearsal gallery --out course --course      only the course's narrated lessons
  rehearsal gallery --out gallery R4 paxos     one demo and one topic

Open index.html in the folder, or copy the folder to any web server. `list demos` lists the demos.")]
pub(crate) struct Args {
    /// Demo IDs (`R4`) or topics (`paxos`) [default: all]
    #[arg(value_name = "DEMO")]
    demos: Vec<String>,
    /// Output folder; existing gallery pages are replaced, and other files are kept
    #[arg(long, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    out: PathBuf,
    /// Write only the course of narrated lessons; see docs/guides/narration.md
    #[arg(long, conflicts_with_all = ["demos", "jobs"])]
    course: bool,
    /// Link the course to the playground, which the site's build puts in the same folder
    #[arg(long, hide = true, requires = "course")]
    site: bool,
    /// Gallery or course file to use instead of the built-in one; see docs/guides/gallery.md
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    from: Option<PathBuf>,
    /// Number of threads; does not affect the pages [default: all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    jobs: Option<u16>,
    #[command(flatten)]
    open: super::open::Open,
}

pub(crate) fn main(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    if args.course {
        return write_course(catalog, args);
    }
    let mut gallery = read(args)?;
    choose(&mut gallery, &args.demos)?;
    let is_complete = args.from.is_none() && args.demos.is_empty();
    let pages = work::pages(catalog, &mut gallery, is_complete)?;
    super::debug_build::note();
    let mut course = CourseBuild::new(catalog, course::BESIDE_GALLERY, false);
    let lessons = course::built_in();
    if is_complete && course.has_protocols_for(&lessons) {
        course.render(&lessons)?;
    }
    let files = pages.iter().map(|page| page.file.as_str()).chain(course.files());
    let folder = Folder::open(&args.out, &files.collect::<Vec<_>>())?;
    course.write(&folder)?;
    let link = course.files().next().map(|_| course::BESIDE_GALLERY);
    let work = Arc::new(GalleryBuild::new(gallery, pages, folder, command(args), link));
    let shared = Arc::clone(&work);
    let interrupt_guard = interrupt::on_interrupt(move || shared.interrupted());
    run(&work, args.jobs)?;
    drop(interrupt_guard);
    work.write_index()?;
    console::out(&summary(&work))?;
    args.open.page(&work.folder.index());
    Ok(if course.problems.is_empty() { exit(&work) } else { Exit::Violated })
}

fn write_course(catalog: &[Entry], args: &Args) -> Result<Exit, Failure> {
    let lessons = match &args.from {
        None => course::built_in(),
        Some(file) => {
            Course::read(&read_text(file)?, file.parent().unwrap_or(file)).map_err(|why| {
                Failure::new(
                    format!("{} is not a valid course file: {why}", results::display_path(file)),
                    "see docs/guides/narration.md for an example",
                )
            })?
        }
    };
    super::debug_build::note();
    let mut course = CourseBuild::new(catalog, INDEX, args.site);
    course.render(&lessons)?;
    let folder = Folder::open(&args.out, &course.files().collect::<Vec<_>>())?;
    course.write(&folder)?;
    let (outcome, exit) = match course.problems.len() as u64 {
        0 => ("every step occurred".to_owned(), Exit::Held),
        count => (print::counted(count, "problem"), Exit::Violated),
    };
    let lessons = print::counted(lessons.lessons.len() as u64, "lesson");
    let index = results::display_path(&folder.index());
    console::out(&format!("{lessons}: {outcome}\ncourse        {index}\n"))?;
    args.open.page(&folder.index());
    Ok(exit)
}

fn read_text(file: &Path) -> Result<String, Failure> {
    read_file(file, MAX_SOURCE_BYTES).map_err(|error| {
        let shown = results::display_path(file);
        Failure::new(
            format!("cannot read {shown}: {}", console::describe_io_error(&error)),
            "name another file",
        )
    })
}

/// Reads the gallery file of `--from`, or else the built-in gallery.
fn read(args: &Args) -> Result<Gallery, Failure> {
    let Some(file) = &args.from else {
        return Ok(built_in());
    };
    let text = read_text(file)?;
    let mut gallery = Gallery::read(&text).map_err(|why| {
        Failure::new(
            format!("{} is not a valid gallery file: {why}", results::display_path(file)),
            "see docs/guides/gallery.md for an example; a course file needs --course",
        )
    })?;
    for hidden in gallery.resolve_paths(file.parent().unwrap_or(file)) {
        let hidden = console::escape_controls(&hidden);
        console::err(&format!(
            "warning: using the file in the working directory instead of {hidden}\n"
        ));
    }
    Ok(gallery)
}

/// Parses the built-in gallery.
pub(crate) fn built_in() -> Gallery {
    Gallery::read(BUILT_IN).expect("the built-in gallery is valid")
}

/// Keeps the demos whose ID or topic is in `wanted`, in gallery order. An empty list keeps all.
fn choose(gallery: &mut Gallery, wanted: &[String]) -> Result<(), Failure> {
    let is_selected = |word: &str, demo: &Demo| {
        demo.id.eq_ignore_ascii_case(word) || demo.topic.eq_ignore_ascii_case(word)
    };
    for word in wanted {
        if gallery.demos.iter().any(|demo| is_selected(word, demo)) {
            continue;
        }
        let ids = gallery.demos.iter().map(|demo| demo.id.as_str());
        let topics = gallery.topics.iter().map(|topic| topic.name.as_str());
        let help = match nearest(word, ids.chain(topics)) {
            Some(near) => format!("did you mean {near}?"),
            None => "`list demos` shows them".to_owned(),
        };
        return Err(Failure::new(format!("unknown demo {}", console::escape_controls(word)), help));
    }
    if !wanted.is_empty() {
        gallery.demos.retain(|demo| wanted.iter().any(|word| is_selected(word, demo)));
    }
    Ok(())
}

/// The command line that regenerates this gallery.
fn command(args: &Args) -> String {
    let mut words = vec![super::options::program().to_owned(), "gallery".to_owned()];
    words.extend(
        args.from.iter().map(|file| super::options::option("--from", &file.display().to_string())),
    );
    words.push("--out DIR".to_owned());
    words.extend(args.demos.iter().map(|demo| super::options::file(demo)));
    words.join(" ")
}

/// Renders all pages: the single runs in parallel, then one matrix at a time on all cores.
fn run(work: &GalleryBuild, jobs: Option<u16>) -> Result<(), Failure> {
    let is_single = |page: &&Page| matches!(page.runs, Runs::One(_));
    let singles: Vec<&Page> = work.pages.iter().filter(is_single).collect();
    let render = |index| {
        let page = singles[usize::try_from(index).expect("an index of a page")];
        work.finish(page, render::page(page, jobs)?)
    };
    let options = super::options::runner(jobs, RunOptions::QUIET.check_budget);
    runner::for_each(singles.len() as u64, options, render, |_, (), _| Ok(()))?;
    let rest = work.pages.iter().filter(|page| !is_single(page));
    rest.into_iter().try_for_each(|page| work.finish(page, render::page(page, jobs)?))
}

/// Formats the terminal output: each page with an unexpected outcome, then the totals.
fn summary(work: &GalleryBuild) -> String {
    let shows = work.shows();
    let mut text = String::new();
    for (page, show) in work.pages.iter().zip(&shows) {
        let Some(DemoOutcome::Otherwise(why) | DemoOutcome::Unjudged(why)) =
            show.as_ref().map(|show| &show.ended)
        else {
            continue;
        };
        let demo = &work.gallery.demos[page.demo];
        let says = &demo.shows[page.show].says;
        text += &format!(
            "{}{}{}  {}: {}\n  {}\n",
            print::RED,
            demo.id,
            print::PLAIN,
            console::escape_controls(&demo.title),
            console::escape_controls(says),
            print::lines(why).join("\n  ")
        );
        text +=
            &show.as_ref().map_or(String::new(), |show| format!("  reproduce: {}\n", show.command));
    }
    let demos = print::counted(work.gallery.demos.len() as u64, "demo");
    let pages = print::counted(work.pages.len() as u64, "page");
    let wrong = shows.iter().flatten().filter(|show| !show.ended.is_expected()).count() as u64;
    let ended = match wrong {
        0 => "all outcomes as expected".to_owned(),
        _ => format!("{} had an unexpected outcome", print::counted(wrong, "page")),
    };
    text + &format!(
        "{demos}, {pages}: {ended}\ngallery       {}\n",
        results::display_path(&work.folder.index())
    )
}

fn exit(work: &GalleryBuild) -> Exit {
    let shows = work.shows();
    let any = |is: fn(&DemoOutcome) -> bool| shows.iter().flatten().any(|show| is(&show.ended));
    if any(|ended| matches!(ended, DemoOutcome::Otherwise(_))) {
        Exit::Violated
    } else if any(|ended| matches!(ended, DemoOutcome::Unjudged(_))) {
        Exit::Inconclusive
    } else {
        Exit::Held
    }
}
