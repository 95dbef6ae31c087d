//! Runs the lessons of a course and renders its pages.

use std::path::Path;

use rehearsal_experiments::violations::reasons;
use rehearsal_reports::course::{self as html, Link};
use rehearsal_scenarios::Loaded;
use rehearsal_scenarios::exercise::Exercise;
use rehearsal_scenarios::library;
use rehearsal_sim::catalog::Entry;
use rehearsal_sim::plan::RunOptions;
use rehearsal_sim::record::RunVerdict;
use rehearsal_teaching::course::{BUILT_IN, Course, Lesson, Part};

use super::folder::{Folder, INDEX};
use crate::cli::{Failure, console, exec, grade, options};

/// The front page of a course that is part of a gallery.
pub(super) const BESIDE_GALLERY: &str = "course.html";

/// Parses the built-in course.
pub(super) fn built_in() -> Course {
    Course::read(BUILT_IN, Path::new("")).expect("the built-in course is valid")
}

/// Renders a course.
pub(super) struct CourseBuild<'a> {
    catalog: &'a [Entry],
    /// The file name of the front page.
    home: &'a str,
    /// Whether the playground is in the same folder.
    has_playground: bool,
    /// The file name and HTML of each page.
    pages: Vec<(String, String)>,
    /// The steps that did not occur, and the runs that did not pass.
    pub(super) problems: Vec<String>,
}

impl<'a> CourseBuild<'a> {
    pub(super) fn new(catalog: &'a [Entry], home: &'a str, has_playground: bool) -> Self {
        CourseBuild { catalog, home, has_playground, pages: Vec::new(), problems: Vec::new() }
    }

    /// Whether the catalog can run every lesson. A program with its own protocols cannot.
    pub(super) fn has_protocols_for(&self, course: &Course) -> bool {
        course.lessons.iter().all(|lesson| {
            lesson.parts.iter().all(|part| self.load(&part.scenario, &[]).is_ok())
                && lesson.exercise.iter().all(|source| grade::load(source, self.catalog).is_ok())
        })
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &str> {
        self.pages.iter().map(|(file, _)| file.as_str())
    }

    /// Writes the pages, and prints the problems.
    pub(super) fn write(&self, folder: &Folder) -> Result<(), Failure> {
        self.problems.iter().for_each(|problem| console::warn(problem));
        self.pages.iter().try_for_each(|(file, page)| folder.put(file, page))
    }

    pub(super) fn render(&mut self, course: &Course) -> Result<(), Failure> {
        let link = |(number, lesson): (u32, &Lesson)| {
            Link(format!("lesson-{}.html", lesson.id), format!("{number}. {}", lesson.title))
        };
        let links: Vec<Link> = (1..).zip(&course.lessons).map(link).collect();
        for (index, lesson) in course.lessons.iter().enumerate() {
            let next = match links.get(index + 1) {
                Some(Link(file, title)) => Link(file.clone(), format!("Next: {title}")),
                None => Link(self.home.to_owned(), "Back to the course".to_owned()),
            };
            self.lesson(lesson, &links[index], next)?;
        }
        let questions = course.lessons.iter().map(|lesson| lesson.question.as_str());
        let contents = html::Contents {
            title: &course.title,
            about: &course.about,
            lessons: links.into_iter().zip(questions).collect(),
            more: self.other_pages(),
            has_playground: self.has_playground,
        };
        self.pages.push((self.home.to_owned(), html::contents(&contents)));
        Ok(())
    }

    fn other_pages(&self) -> Vec<(Link, &'static str)> {
        let link = |file: &str, text: &str| Link(file.to_owned(), text.to_owned());
        let mut pages = Vec::new();
        if self.has_playground {
            pages.extend([
                (link("playground.html", "Playground"), "Crash nodes and cut links by clicking."),
                (link("playground.html#browse", "All scenarios"), "Search the bundled scenarios."),
                (link("lab.html", "Write a node"), "Solve three labs in Python or JavaScript."),
            ]);
        }
        if self.home == BESIDE_GALLERY {
            pages.push((link(INDEX, "Gallery"), "More demonstrations, with plots."));
        }
        pages
    }

    fn lesson(&mut self, lesson: &Lesson, own: &Link, next: Link) -> Result<(), Failure> {
        let parts = lesson.parts.iter().map(|part| self.part(part)).collect::<Result<_, _>>()?;
        let mut links = Vec::new();
        let mut task = None;
        if let Some(given) = &lesson.task {
            let name = self.load(&given.scenario, &given.set)?.plan.scenario;
            let mut words = vec![options::program().to_owned(), "run".into(), options::file(&name)];
            words.extend(given.set.iter().map(|set| options::option("--set", set)));
            task = Some((given.text.as_str(), words.join(" ")));
            if self.has_playground
                && library::ALL.iter().chain(library::COURSE).any(|bundled| bundled.name == name)
            {
                let target = format!("playground.html#scenario={name}");
                links.push(Link(target, "Try it in the playground".to_owned()));
            }
        }
        if let Some(source) = &lesson.exercise {
            links.push(self.exercise(source, &grade::load(source, self.catalog)?));
        }
        links.push(next);
        let (title, takeaway) = (&own.1, &lesson.takeaway);
        let page = html::Lesson { title, home: self.home, parts, takeaway, task, links };
        self.pages.push((own.0.clone(), html::lesson(&page)));
        Ok(())
    }

    fn load(&self, source: &str, set: &[String]) -> Result<Loaded, Failure> {
        let request =
            rehearsal_scenarios::Request { set, ..rehearsal_scenarios::Request::of(source) };
        rehearsal_scenarios::load(&request, self.catalog).map_err(Failure::from)
    }

    fn part<'p>(&mut self, part: &'p Part) -> Result<html::Part<'p>, Failure> {
        let loaded = self.load(&part.scenario, &[])?;
        // A bundled failure is misconfigured on purpose.
        if library::COURSE.iter().all(|bundled| bundled.name != part.scenario) {
            options::print_diagnostics(&loaded.remarks);
        }
        let seed = loaded.plan.seed;
        let mut record =
            exec::run(&loaded.entry, &*exec::plan(&loaded, seed)?, seed, &RunOptions::TRACED)?;
        let mut problems = loaded.narrate(&mut record);
        if record.head.verdict != RunVerdict::Pass {
            problems.extend(reasons(&record.head).take(1));
        }
        self.problems
            .extend(problems.iter().map(|problem| format!("{}: {problem}", part.scenario)));
        let steps = record.trace.narration().steps.len();
        let summary_step = part.summary_step.unwrap_or(steps);
        if !(1..=steps).contains(&summary_step) {
            return Err(Failure::new(
                format!("{} has no step {}", part.scenario, part.summary_step.unwrap_or(1)),
                "add [[step]] tables to the scenario; see docs/guides/narration.md",
            ));
        }
        let outcomes = [(false, &part.failure), (true, &part.fix)];
        let outcome =
            outcomes.into_iter().find_map(|(is_fix, text)| Some((is_fix, text.as_deref()?)));
        Ok(html::Part { title: &part.title, record, outcome, summary_step: summary_step - 1 })
    }

    /// Renders an exercise's page unless an earlier lesson did, and returns the link to it.
    fn exercise(&mut self, source: &str, exercise: &Exercise) -> Link {
        let plain = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
        let file =
            format!("exercise-{}.html", exercise.name.chars().map(plain).collect::<String>());
        if self.pages.iter().all(|(other, _)| *other != file) {
            let (program, source) = (options::program(), options::file(source));
            let is_lab =
                self.has_playground && exercise.starter.is_some() && source == exercise.name;
            let lab = Link(format!("lab.html#lab={source}"), "Solve it in the browser".to_owned());
            let page = html::Exercise {
                title: &exercise.title,
                home: self.home,
                questions: exercise.tasks.iter().map(|task| task.question.as_str()).collect(),
                commands: [
                    format!("{program} exercise {source} --out answers"),
                    format!("{program} grade {source} answers"),
                ],
                lab: is_lab.then_some(lab),
            };
            self.pages.push((file.clone(), html::exercise(&page)));
        }
        Link(file, format!("Exercise: {}", exercise.title))
    }
}
