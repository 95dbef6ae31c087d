//! Node status over time: each node's role, term and health.

use maud::{Markup, html};
use rehearsal_core::sort::CompactSort;
use rehearsal_sim::record::{Health, Record, StatusChange};

use crate::chart::axis::real;
use crate::chart::legend::Legend;
use crate::chart::table::{Cell, Table};
use crate::chart::timeline::Timeline;
use crate::chart::{Color, Figure, GREY, INK, Pen, Quantity, SMALL, X0, X1, bar, lanes, text};
use crate::format::{self, px, text_width};

/// Short segments are merged until no more than this many remain.
const MAX_SEGMENTS: usize = 1200;
const MIN_WIDTH: f64 = 0.8;
const BAR: f64 = 12.0;

type Node<'a> = (&'a str, Vec<&'a StatusChange>);

pub(super) fn draw(record: &Record) -> Vec<Figure> {
    let nodes = nodes(record);
    let changes = || nodes.iter().flat_map(|(_, changes)| changes);
    let has_roles = changes().any(|change| has_role(change));
    // Without roles, this plot shows only crashes and pauses. In a run with client operations, the
    // fault lanes of the other plots already show those.
    let is_redundant = !has_roles && record.head.operations.called > 0;
    if is_redundant || changes().all(|change| change.at_ns == 0) {
        return Vec::new();
    }
    let timeline = Timeline::of(record);
    let height = lanes::height(nodes.len());
    let has_numbers = height > BAR + SMALL && changes().any(|change| change.epoch > 0);
    let mut painter = Painter::default();
    // Register the leader role first, so that it has the same colour in every report.
    let mut roles = changes().map(|change| change.rank.as_str());
    painter.colored.extend(roles.find(|role| painter.styles.style(role).class == "thick"));
    let mut drawn = Vec::new();
    for ((name, _), segments) in nodes.iter().zip(all_segments(&nodes, &timeline)) {
        let content = html! {
            @for segment in &segments { (painter.draw(segment, height - 8.0)) }
            @if has_numbers { (epochs(&segments, height - BAR - 4.0)) }
        };
        drawn.push((*name, content));
    }
    let mut caption = "The role and health of each node.".to_owned();
    if has_numbers {
        caption += " A number marks the start of a new term, ballot or attempt.";
    }
    let chart = lanes::stack(&timeline, &drawn, height, painter.legend, table(&nodes));
    vec![chart.titled("Node status", &caption)]
}

fn has_role(change: &StatusChange) -> bool {
    !change.rank.is_empty() || change.epoch > 0
}

/// The nodes that ever had a role or were unhealthy.
fn nodes(record: &Record) -> Vec<Node<'_>> {
    let mut nodes: Vec<Node<'_>> =
        record.nodes.iter().map(|node| (node.name.as_str(), Vec::new())).collect();
    for change in &record.standings {
        if let Some((_, changes)) = nodes.get_mut(change.node as usize) {
            changes.push(change);
        }
    }
    nodes.retain(|(_, all)| all.iter().any(|one| has_role(one) || one.health != Health::Up));
    for (_, changes) in &mut nodes {
        changes.compact_sort_by_key(|change| change.at_ns);
    }
    nodes
}

fn status(change: &StatusChange) -> &str {
    match change.health {
        Health::Down => "crashed",
        Health::Paused => "paused",
        Health::Up if change.rank.is_empty() => "up",
        Health::Up => &change.rank,
    }
}

fn table(nodes: &[Node<'_>]) -> Table {
    let time = Quantity::time();
    let mut table = Table::new(&["Node", &time.heading(), "Status", "Term or ballot or attempt"]);
    for (name, changes) in nodes {
        for change in changes {
            let (at, epoch) = (time.cell(real(change.at_ns)), Cell::Text(change.epoch.to_string()));
            table.rows.push(vec![(*name).into(), at, status(change).into(), epoch]);
        }
    }
    table
}

/// A period in which a node has one status, or a merged run of periods too short to draw.
struct Segment<'a> {
    from: f64,
    to: f64,
    change: &'a StatusChange,
    is_merged: bool,
}

fn all_segments<'a>(nodes: &[Node<'a>], timeline: &Timeline<'_>) -> Vec<Vec<Segment<'a>>> {
    let mut min_width = MIN_WIDTH;
    loop {
        let all: Vec<_> = nodes.iter().map(|node| segments(node, timeline, min_width)).collect();
        if all.iter().map(Vec::len).sum::<usize>() <= MAX_SEGMENTS || min_width > X1 - X0 {
            return all;
        }
        min_width *= 1.5;
    }
}

fn segments<'a>((_, changes): &Node<'a>, timeline: &Timeline<'_>, min: f64) -> Vec<Segment<'a>> {
    let mut segments: Vec<Segment<'a>> = Vec::new();
    for (index, change) in changes.iter().enumerate() {
        let next = changes.get(index + 1);
        if next.is_some_and(|next| next.at_ns == change.at_ns) {
            continue;
        }
        let (from, to) = (timeline.x(change.at_ns), next.map_or(X1, |next| timeline.x(next.at_ns)));
        let is_short = to - from < min && next.is_some();
        match segments.last_mut() {
            Some(last) if is_short && (last.is_merged || last.to - last.from < min) => {
                (last.to, last.is_merged) = (to, true);
            }
            _ => segments.push(Segment { from, to, change, is_merged: false }),
        }
    }
    segments
}

/// Assigns a style to each status and collects the legend.
#[derive(Default)]
struct Painter<'a> {
    styles: RoleStyles,
    colored: Vec<&'a str>,
    legend: Legend,
}

impl<'a> Painter<'a> {
    fn draw(&mut self, segment: &Segment<'a>, y: f64) -> Markup {
        let change = segment.change;
        let (name, health, (color, height)) = match (segment.is_merged, change.health) {
            (true, _) => ("rapid changes", Health::Up, (GREY, BAR)),
            (false, Health::Up) => {
                (status(change), Health::Up, self.color_and_height(&change.rank))
            }
            (false, health) => (status(change), health, (INK, BAR)),
        };
        let shape = |from: f64, to: f64, y: f64| match health {
            Health::Up => bar([from, to.max(from + MIN_WIDTH)], y, height, color, ""),
            Health::Paused => Pen::THIN.path(&zigzag(from, to, y)),
            Health::Down => {
                Pen::solid(INK, 2.0).path(&format!("M{} {}l8 8m0 -8l-8 8", px(from), px(y - 4.0)))
            }
        };
        self.legend.add(name, shape(if health == Health::Down { 4.0 } else { -12.0 }, 12.0, 0.0));
        html! {
            g {
                title {
                    (name) @if change.epoch > 0 { " (" (change.epoch) ")" }
                    ", from " (format::instant(change.at_ns))
                }
                (shape(segment.from, segment.to, y))
            }
        }
    }

    fn color_and_height(&mut self, role: &'a str) -> (Color, f64) {
        let style = self.styles.style(role);
        if style.class == "thin" {
            return (GREY, if role.is_empty() { 1.0 } else { BAR * style.height });
        }
        let index = self.colored.iter().position(|known| *known == role).unwrap_or_else(|| {
            self.colored.push(role);
            self.colored.len() - 1
        });
        (Pen::nth(index).color, BAR * style.height)
    }
}

/// Labels each new term or ballot number, unless the label would overlap the previous one.
fn epochs(segments: &[Segment<'_>], y: f64) -> Markup {
    let (mut occupied, mut last, mut labels) = (0.0, 0, Vec::new());
    for Segment { from, change, is_merged, .. } in segments {
        if *is_merged || change.health == Health::Down || [0, last].contains(&change.epoch) {
            continue;
        }
        let label = format::count(change.epoch);
        let width = text_width(&label, SMALL);
        let x = from.min(X1 - width);
        if x >= occupied {
            occupied = x + width + 4.0;
            labels.push(text((x, y), SMALL, "start", &label));
        }
        last = change.epoch;
    }
    html! { @for label in labels { (label) } }
}

fn zigzag(from: f64, to: f64, y: f64) -> String {
    let mut path = format!("M{} {}", px(from), px(y));
    let (mut x, mut offset) = (from + 4.0, -4.0);
    while x <= to {
        path += &format!("L{} {}", px(x), px(y + offset));
        (x, offset) = (x + 4.0, -offset);
    }
    path + &format!("L{} {}", px(to), px(y))
}

pub(crate) fn epoch_class(epoch: u64) -> &'static str {
    if epoch == 0 {
        return "epoch-none";
    }
    ["epoch-1", "epoch-2", "epoch-3", "epoch-4", "epoch-5", "epoch-6"]
        [usize::try_from((epoch - 1) % 6).unwrap_or(0)]
}

/// How a role is drawn: its CSS class and relative bar height.
#[derive(Clone, Copy)]
pub(crate) struct RoleStyle {
    pub(crate) class: &'static str,
    height: f64,
}

/// Assigns a style to each role of a run, in order of first appearance.
#[derive(Default)]
pub(crate) struct RoleStyles {
    known: Vec<(String, RoleStyle)>,
    others: usize,
}

impl RoleStyles {
    /// Returns a role's style. Leaders are thick, candidates hatched and followers thin. Other
    /// roles cycle through the remaining styles.
    pub(crate) fn style(&mut self, rank: &str) -> RoleStyle {
        if let Some((_, style)) = self.known.iter().find(|(known, _)| known == rank) {
            return *style;
        }
        let leaders = ["leader", "primary", "coordinator", "master", "holder", "active", "head"];
        let candidates = ["candidate", "pre-candidate", "preparing", "electing", "view-change"];
        let followers = ["follower", "backup", "replica", "standby", "secondary", "", "idle"];
        let style = if leaders.contains(&rank) {
            RoleStyle { class: "thick", height: 1.0 }
        } else if candidates.contains(&rank) {
            RoleStyle { class: "hatched", height: 0.85 }
        } else if followers.contains(&rank) {
            RoleStyle { class: "thin", height: 0.25 }
        } else {
            self.others += 1;
            match self.others % 3 {
                1 => RoleStyle { class: "plain", height: 0.55 },
                2 => RoleStyle { class: "dotted", height: 0.85 },
                _ => RoleStyle { class: "hollow", height: 0.7 },
            }
        };
        self.known.push((rank.to_owned(), style));
        style
    }
}
