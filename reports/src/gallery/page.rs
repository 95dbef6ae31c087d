//! Renders the index page of a gallery.

use maud::{Markup, html};

use super::{Demo, DemoOutcome, DemoRun, Gallery, Measurement, Topic, bars, picture};
use crate::format::plural;
use crate::html::shell;

const STYLE: &str = include_str!("gallery.css");

/// Renders the index page.
pub fn index(gallery: &Gallery) -> String {
    let body = html! {
        main class="gallery" {
            (header(gallery))
            @for topic in &gallery.topics { (draw_topic(topic)) }
            (footer(gallery))
        }
    };
    shell(&gallery.title, &gallery.version, STYLE, &body)
}

fn header(gallery: &Gallery) -> Markup {
    let demos = || gallery.topics.iter().flat_map(|topic| &topic.demos);
    let shows = || demos().flat_map(|demo| &demo.shows);
    let wrong = shows().filter(|run| !run.ended.is_expected()).count() as u64;
    html! {
        header {
            h1 { (gallery.title) }
            p { (gallery.about) }
            p class="facts" {
                span { strong { (plural(demos().count() as u64, "demo")) } }
                span { strong { (plural(shows().count() as u64, "page")) } }
                span { "version " (gallery.version) }
                @if wrong == 0 { span class="right" { "✓ all outcomes as expected" } }
                @else { span class="wrong" { "✗ " (plural(wrong, "page")) " with an unexpected outcome" } }
            }
            @for note in &gallery.notes { p class="note" { (note) } }
            (contents(gallery))
        }
    }
}

/// The table of contents: a thumbnail and a title for each demo.
fn contents(gallery: &Gallery) -> Markup {
    html! {
        nav aria-label="Contents" {
            @for topic in &gallery.topics {
                div {
                    strong { (topic.name) }
                    ul {
                        @for demo in &topic.demos {
                            li { a href=(format!("#{}", demo.id)) {
                                div aria-hidden="true" { (thumbnail(demo)) }
                                span class="id" { (demo.id) } " " (demo.title)
                            } }
                        }
                    }
                }
            }
        }
    }
}

fn thumbnail(demo: &Demo) -> Markup {
    let bars = demo.bars.as_ref().and_then(bars::thumbnail);
    let diagram = demo.shows.iter().map(|run| run.picture.as_str()).find(|svg| !svg.is_empty());
    picture(bars.as_deref().or(diagram).unwrap_or_default())
}

fn draw_topic(topic: &Topic) -> Markup {
    html! {
        section {
            h2 { (topic.name) }
            p { (topic.about) }
            div class="demos" { @for demo in &topic.demos { (draw_demo(demo)) } }
        }
    }
}

fn draw_demo(demo: &Demo) -> Markup {
    let bars = demo.bars.as_ref().and_then(bars::draw);
    let first = demo.shows.first().map_or("", |run| run.link.as_str());
    html! {
        article id=(demo.id) {
            h3 { a href=(format!("#{}", demo.id)) class="id" { (demo.id) } " " (demo.title) }
            p { (demo.teaches) }
            @if let Some(bars) = &bars {
                a class="bars" href=(first) { (picture(bars)) }
            }
            ul class=(if bars.is_some() { "shows plain" } else { "shows" }) {
                @for run in &demo.shows { (draw_run(run, bars.is_none())) }
            }
            dl class="outcomes" {
                dt { "Reference" } dd { (demo.published) }
                @if let Some(here) = &demo.here { dt { "Simulated" } dd { (here) } }
            }
            details {
                summary { "Run it yourself" }
                @for run in &demo.shows { p { code { (run.command) } } }
            }
        }
    }
}

fn draw_run(run: &DemoRun, with_picture: bool) -> Markup {
    html! {
        li {
            @if with_picture && !run.picture.is_empty() {
                a href=(run.link) tabindex="-1" aria-hidden="true" { (picture(&run.picture)) }
            }
            p class="says" { a href=(run.link) { (run.says) } }
            (draw_outcome(&run.ended))
            @for number in &run.numbers { (draw_measurement(number)) }
        }
    }
}

fn draw_outcome(outcome: &DemoOutcome) -> Markup {
    let (class, text) = match outcome {
        DemoOutcome::Held => ("number-of", html! { "as the scenario expects" }),
        DemoOutcome::Broke(property) => {
            ("broke", html! { code { (property) } " violated, as expected" })
        }
        DemoOutcome::Otherwise(why) => ("wrong", html! { strong { "Unexpected outcome: " } (why) }),
        DemoOutcome::Unjudged(why) => ("wrong", html! { strong { "Inconclusive: " } (why) }),
    };
    html! { p class=(class) { (text) } }
}

fn draw_measurement(number: &Measurement) -> Markup {
    html! {
        p class="number-of" {
            (number.name) @if !number.values.is_empty() { ": " }
            @for (at, value) in number.values.iter().enumerate() {
                @if at > 0 { ", " }
                strong { (value.format()) }
                @if !value.of.is_empty() { " (" (value.of) ")" }
            }
        }
    }
}

fn footer(gallery: &Gallery) -> Markup {
    html! {
        footer {
            h2 { "About this page" }
            p {
                "Charts and figures beside a run were measured in that simulation. The same version "
                "generates identical pages. They use relative links and make no network requests, so "
                "you can open the folder from disk or copy it to any web server."
            }
            dl class="commands" { div { dt { "reproduce:" } dd { code { (gallery.command) } } } }
        }
    }
}
