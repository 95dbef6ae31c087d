//! Plans the pages of a gallery, tracks which are finished, and builds the index from them.

use std::sync::{Mutex, MutexGuard, PoisonError};

use rehearsal_reports::gallery::{self as html, DemoRun, Measurement};
use rehearsal_scenarios::gallery::{Demo, DemoRun as ShowSpec, Gallery};
use rehearsal_scenarios::{Loaded, Variants};
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;

use super::folder::{Folder, INDEX};
use crate::cli::{Failure, options, print, results};

/// A page to generate.
pub(super) struct Page {
    /// The index of the page's demo in the gallery.
    pub(super) demo: usize,
    /// The index of the page among those of its demo.
    pub(super) show: usize,
    /// The file name in the output folder.
    pub(super) file: String,
    pub(super) spec: ShowSpec,
    /// The key and label of the metric that the demo's bar chart compares across its pages.
    pub(super) bars: Option<(String, String)>,
    pub(super) scenario: options::Scenario,
    pub(super) runs: Runs,
}

/// The runs that a page shows.
pub(super) enum Runs {
    /// A single run, with its trace.
    One(Box<Loaded>),
    /// All points of a matrix.
    Matrix(Box<Variants>),
}

/// Plans the pages of a gallery. With `skips_unloadable`, a demo whose scenario does not load is
/// removed from `gallery` instead of causing an error. This lets a custom catalog, which may lack
/// the bundled protocols, use the built-in gallery.
pub(super) fn pages(
    catalog: &[Entry],
    gallery: &mut Gallery,
    skips_unloadable: bool,
) -> Result<Vec<Page>, Failure> {
    let mut pages = Vec::new();
    let mut kept = Vec::new();
    for demo in std::mem::take(&mut gallery.demos) {
        match pages_of(catalog, &demo, kept.len()) {
            Ok(some) => {
                pages.extend(some);
                kept.push(demo);
            }
            Err(_) if skips_unloadable => {}
            Err(failure) => return Err(failure),
        }
    }
    gallery.demos = kept;
    if pages.is_empty() {
        return Err(Failure::new(
            "no built-in demo uses this program's protocols",
            "write a gallery file and pass it with --from FILE",
        ));
    }
    Ok(pages)
}

fn pages_of(catalog: &[Entry], demo: &Demo, index: usize) -> Result<Vec<Page>, Failure> {
    let page = |(show, spec): (usize, &ShowSpec)| {
        let scenario = options::Scenario {
            source: spec.scenario.clone(),
            set: spec.set.clone(),
            bug: spec.bug.clone(),
            matrix: spec.matrix.clone(),
            point: spec.point,
            check_budget: RunOptions::QUIET.check_budget,
        };
        let mut variants = scenario.load_all_quietly(catalog)?;
        let runs = if variants.axes.is_empty() || spec.point.is_some() {
            Runs::One(Box::new(variants.points.pop().expect("a scenario has a point")))
        } else {
            Runs::Matrix(Box::new(variants))
        };
        let id = demo.id.to_lowercase();
        // Demo IDs contain no dots, so these file names cannot collide.
        let file = if show == 0 { format!("{id}.html") } else { format!("{id}.{}.html", show + 1) };
        let bars = demo.bars.clone().filter(|_| !spec.aside);
        let spec = spec.clone();
        Ok(Page { demo: index, show, file, spec, bars, scenario, runs })
    };
    demo.shows.iter().enumerate().map(page).collect()
}

/// A rendered page: its index entry, its values in the demo's bar chart, and its HTML.
#[derive(Clone)]
pub(super) struct Finished {
    pub(super) show: DemoRun,
    pub(super) bars: Option<Measurement>,
    pub(super) text: String,
}

/// The state of a gallery build, shared by the worker threads and the interrupt handler.
pub(super) struct GalleryBuild {
    pub(super) gallery: Gallery,
    pub(super) pages: Vec<Page>,
    pub(super) folder: Folder,
    command: String,
    /// The front page of the course, if the gallery includes it.
    course: Option<&'static str>,
    finished: Mutex<Vec<Option<Finished>>>,
}

impl GalleryBuild {
    pub(super) fn new(
        gallery: Gallery,
        pages: Vec<Page>,
        folder: Folder,
        command: String,
        course: Option<&'static str>,
    ) -> GalleryBuild {
        let finished = Mutex::new(pages.iter().map(|_| None).collect());
        GalleryBuild { gallery, pages, folder, command, course, finished }
    }

    fn finished(&self) -> MutexGuard<'_, Vec<Option<Finished>>> {
        self.finished.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The index entry of each page, or `None` for a page that is not finished.
    pub(super) fn shows(&self) -> Vec<Option<DemoRun>> {
        self.finished().iter().map(|one| one.as_ref().map(|one| one.show.clone())).collect()
    }

    /// Writes a page, and records its index entry.
    pub(super) fn finish(&self, page: &Page, mut done: Finished) -> Result<(), Failure> {
        let text = std::mem::take(&mut done.text);
        let text = html::with_intro(&text, &self.intro(page, &done.show.ended));
        let index = self.pages.iter().position(|one| std::ptr::eq(one, page));
        let index = index.expect("the page belongs to this gallery");
        self.folder.put_and_record(&page.file, &text, || self.finished()[index] = Some(done))
    }

    fn intro(&self, page: &Page, ended: &html::DemoOutcome) -> html::Intro {
        let demo = &self.gallery.demos[page.demo];
        let others = self.pages.iter().filter(|other| other.demo == page.demo);
        let link = |other: &Page| (other.show != page.show).then(|| other.file.clone());
        html::Intro {
            gallery: self.gallery.title.clone(),
            back: format!("{INDEX}#{}", demo.id),
            demo: format!("{} · {}", demo.id, demo.title),
            teaches: demo.teaches.clone(),
            breaks: match ended {
                html::DemoOutcome::Broke(property) => Some(property.clone()),
                _ => page.spec.breaks.clone(),
            },
            shows: others.map(|other| (other.spec.says.clone(), link(other))).collect(),
        }
    }

    pub(super) fn write_index(&self) -> Result<(), Failure> {
        let page = html::index(&self.index_data(Vec::new()));
        let linked = self.course.map(|course| rehearsal_reports::course::with_link(&page, course));
        self.folder.put_index(&linked.unwrap_or(page))
    }

    /// Writes an index of the pages finished so far, and returns the message to print on Ctrl-C.
    pub(super) fn interrupted(&self) -> String {
        let done = self.finished().iter().flatten().count() as u64;
        let all = self.pages.len();
        let folder = results::display_path(&self.folder.index());
        if done == 0 {
            return "interrupted; no page was finished\n".to_owned();
        }
        let note = format!("Generation was interrupted after {done} of {all} pages.");
        match self.folder.put_index_on_interrupt(&html::index(&self.index_data(vec![note]))) {
            Ok(()) => format!("interrupted; {done} of {all} pages are finished: {folder}\n"),
            Err(_) => {
                format!(
                    "interrupted; {} finished, without an index\n",
                    print::counted(done, "page")
                )
            }
        }
    }

    /// Builds the data of the index from the pages finished so far.
    fn index_data(&self, notes: Vec<String>) -> html::Gallery {
        let finished = self.finished();
        let demo = |(index, demo): (usize, &Demo)| {
            let own = self.pages.iter().zip(finished.iter());
            let own: Vec<&Finished> = own
                .filter(|(page, _)| page.demo == index)
                .filter_map(|(_, done)| done.as_ref())
                .collect();
            let mut bars: Option<Measurement> = None;
            for number in own.iter().filter_map(|done| done.bars.clone()) {
                match &mut bars {
                    Some(bars) => bars.values.extend(number.values),
                    None => bars = Some(number),
                }
            }
            html::Demo {
                id: demo.id.clone(),
                title: demo.title.clone(),
                teaches: demo.teaches.clone(),
                published: demo.published.clone(),
                here: demo.here.clone(),
                bars,
                shows: own.into_iter().map(|done| done.show.clone()).collect(),
            }
        };
        let demos: Vec<html::Demo> = self.gallery.demos.iter().enumerate().map(demo).collect();
        let topic = |topic: &rehearsal_scenarios::gallery::Topic| {
            let about = self.gallery.demos.iter().zip(&demos);
            let own =
                about.filter(|(demo, done)| demo.topic == topic.name && !done.shows.is_empty());
            html::Topic {
                name: topic.name.clone(),
                about: topic.about.clone(),
                demos: own.map(|(_, done)| done.clone()).collect(),
            }
        };
        let topics = self.gallery.topics.iter().map(topic);
        html::Gallery {
            title: self.gallery.title.clone(),
            about: self.gallery.about.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            topics: topics.filter(|topic| !topic.demos.is_empty()).collect(),
            notes,
            command: self.command.clone(),
        }
    }
}
