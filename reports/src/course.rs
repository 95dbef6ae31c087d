//! The pages of a course: its front page, its lessons and their exercises. Not a stable API.
//!
//! A lesson's page contains the traces of its runs, so it needs no simulator and works offline.
//! `reports/page/src/lesson.ts` plays them.

use maud::{Markup, PreEscaped, html};
use rehearsal_sim::record::Record;

use crate::html::{parts, shell};
use crate::replay::{self, Replay};

const STYLE: &str = include_str!("course.css");
/// Passes a link to a scenario on to the playground.
const REDIRECT: &str =
    "if (location.hash.includes('scenario=')) location.replace('playground.html' + location.hash)";
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The target and text of a link.
#[derive(Clone)]
pub struct Link(pub String, pub String);

/// The front page.
pub struct Contents<'a> {
    /// The heading.
    pub title: &'a str,
    /// The introduction.
    pub about: &'a str,
    /// Each lesson's link, and the question that it answers.
    pub lessons: Vec<(Link, &'a str)>,
    /// Other pages, each with a description.
    pub more: Vec<(Link, &'a str)>,
    /// Whether the playground is in the same folder.
    pub has_playground: bool,
}

/// The page of one lesson.
pub struct Lesson<'a> {
    /// The heading.
    pub title: &'a str,
    /// The file name of the front page.
    pub home: &'a str,
    /// The narrated runs.
    pub parts: Vec<Part<'a>>,
    /// Why the fix works.
    pub takeaway: &'a str,
    /// A task for the student, and the command that carries it out.
    pub task: Option<(&'a str, String)>,
    /// Links to the playground, the exercise and the next lesson.
    pub links: Vec<Link>,
}

/// One run of a lesson.
pub struct Part<'a> {
    /// The entry in the lesson's menu.
    pub title: &'a str,
    /// The run, with its narration.
    pub record: Record,
    /// Whether the run is the fix or the failure, and its outcome, if the summary shows it.
    pub outcome: Option<(bool, &'a str)>,
    /// The index of the step that the summary shows.
    pub summary_step: usize,
}

/// The page of an exercise.
pub struct Exercise<'a> {
    /// The heading.
    pub title: &'a str,
    /// The file name of the front page.
    pub home: &'a str,
    /// The question of each task.
    pub questions: Vec<&'a str>,
    /// The commands that write the handout and grade it.
    pub commands: [String; 2],
    /// The page on which the exercise can be solved in the browser.
    pub lab: Option<Link>,
}

fn link(Link(target, text): &Link) -> Markup {
    html! { a href=(target) { (text) } }
}

/// Renders the front page.
pub fn contents(contents: &Contents<'_>) -> String {
    let card = |(Link(target, text), about): &(Link, &str)| {
        html! { li { a href=(target) { strong { (text) } span { (about) } } } }
    };
    let body = html! {
        main class="course" {
            h1 { (contents.title) }
            p { (contents.about) }
            ol class="cards" { @for lesson in &contents.lessons { (card(lesson)) } }
            @if !contents.more.is_empty() {
                h2 { "On your own" }
                ul class="cards" { @for page in &contents.more { (card(page)) } }
            }
        }
        @if contents.has_playground { script { (PreEscaped(REDIRECT)) } }
    };
    shell(contents.title, VERSION, STYLE, &body)
}

/// Inserts a link to the course's front page at the top of a gallery's index.
pub fn with_link(page: &str, home: &str) -> String {
    let note = html! {
        p class="note" { "New to the subject? Start with " a href=(home) { "the narrated course" } "." }
    };
    // The gallery's text is HTML-escaped, so the first occurrence is the real tag.
    page.replacen("</h1>", &format!("</h1>{}", note.into_string()), 1)
}

/// Renders a lesson.
pub fn lesson(lesson: &Lesson<'_>) -> String {
    let replays: Vec<Replay> = lesson.parts.iter().map(|part| Replay::of(&part.record)).collect();
    let body = html! {
        main id="lesson" {
            nav class="lesson-bar" {
                a href=(lesson.home) { "← Course" }
                h1 { (lesson.title) }
                select aria-label="Part of the lesson" {
                    @for part in &lesson.parts {
                        option { (part.outcome.map_or("", |(is_fix, _)| label(is_fix))) (part.title) }
                    }
                    option { "Summary" }
                }
            }
            noscript { p class="note" { "The lesson requires JavaScript." } }
            section id="replay" {}
            (summary(lesson))
            @for (part, replay) in lesson.parts.iter().zip(&replays) {
                template { (replay::run(&part.record, replay, None)) }
            }
        }
        @if let Some(first) = replays.first() { (replay::script(first)) }
    };
    shell(lesson.title, VERSION, &[replay::STYLE, STYLE].concat(), &body)
}

fn label(is_fix: bool) -> &'static str {
    if is_fix { "Fix: " } else { "Failure: " }
}

/// The last screen of a lesson: the failure beside its fix.
fn summary(lesson: &Lesson<'_>) -> Markup {
    html! {
        section id="summary" tabindex="-1" hidden {
            div class="pair" {
                @for (index, part) in lesson.parts.iter().enumerate() {
                    @if let Some((is_fix, outcome)) = part.outcome {
                        figure class=(if is_fix { "fix" } else { "failure" })
                            data-part=(index) data-step=(part.summary_step) {
                            figcaption { strong { (label(is_fix)) } (outcome) }
                            div class="replay scene" {}
                        }
                    }
                }
            }
            p class="takeaway" { (lesson.takeaway) }
            @if let Some((text, command)) = &lesson.task {
                p class="task" { strong { "Try it: " } (text) " " code { (command) } }
            }
            p class="links" { @for one in &lesson.links { (link(one)) } }
        }
    }
}

/// Renders the questions of an exercise, and how to get them graded.
pub fn exercise(exercise: &Exercise<'_>) -> String {
    let [handout, grade] = &exercise.commands;
    let body = html! {
        main class="course" {
            p { a href=(exercise.home) { "← Course" } }
            h1 { (exercise.title) }
            @if let Some(lab) = &exercise.lab { p class="links" { (link(lab)) } }
            ol { @for question in &exercise.questions { li { p { (question) } } } }
            h2 { "Check your answers" }
            p { "The handout has a scenario for each task. Grading runs it with your answer." }
            (parts::commands(&[("handout", handout), ("grade", grade)]))
        }
    };
    shell(exercise.title, VERSION, STYLE, &body)
}
