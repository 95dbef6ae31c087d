//! The frame of every time plot: the time axis, fault bands and the first violation.

use maud::{Markup, html};
use rehearsal_sim::record::{FaultBand, Record, StageChange, Violation, ViolationKind};

use super::axis::{Axis, real};
use super::bands::Bands;
use super::canvas::{Area, Canvas};
use super::legend::Legend;
use super::table::Table;
use super::{Chart, Pen, SMALL, X0, X1, text};
use crate::format::{self, fit, px};

#[derive(Debug)]
pub(crate) struct Timeline<'a> {
    pub(super) axis: Axis,
    bands: Bands,
    /// The first violation, and the standard name of its property.
    violation: Option<(&'a Violation, &'a str)>,
}

impl Timeline<'_> {
    pub(crate) fn new(faults: &[FaultBand], end_ns: u64) -> Timeline<'static> {
        let axis = Axis::time(end_ns);
        Timeline { bands: Bands::new(faults, end_ns, &axis), axis, violation: None }
    }

    pub(crate) fn of(record: &Record) -> Timeline<'_> {
        let bands = [record.faults.clone(), protocol_bands(&record.stages)].concat();
        let violation = record.head.violations.iter().find(|violation| {
            !matches!(violation.kind, ViolationKind::Expectation | ViolationKind::Nondeterminism)
        });
        let violation = violation.map(|one| (one, record.head.label(&one.property)));
        Timeline { violation, ..Timeline::new(&bands, record.head.virtual_ns) }
    }

    /// The horizontal position of an instant.
    pub(crate) fn x(&self, ns: u64) -> f64 {
        self.axis.between(real(ns), X0, X1)
    }

    /// The plot area below the fault lanes.
    pub(super) fn area(&self, height: f64) -> Area {
        let top = self.bands.height() + if self.violation.is_some() { 27.0 } else { 12.0 };
        Area { left: X0, right: X1, top, bottom: top + height }
    }

    pub(super) fn frame(
        &self,
        y: &Axis,
        area: Area,
        content: &Markup,
        legend: Legend,
        table: Table,
    ) -> Chart {
        let (axes, height) = Canvas { x: &self.axis, y, area }.axes();
        let body = html! {
            (self.bands.draw_bands(area.bottom))
            // The replay script reads `data-from-zero` to position the `shared-cursor` line.
            g data-from-zero=(format!("{X0} {X1}")) { (axes) }
            (content)
            line class="shared-cursor" y1=(px(area.top)) y2=(px(area.bottom)) stroke-opacity="0.4" {
                title { "Replay position" }
            }
            (self.bands.draw_lanes())
            @if let Some((violation, property)) = self.violation { (self.marker(violation, property, area)) }
        };
        Chart { body, height, legend, table }
    }

    fn marker(&self, violation: &Violation, property: &str, area: Area) -> Markup {
        let x = self.x(violation.at_ns);
        let name = format!("{property} violated");
        let label = fit(&name, (x - X0).max(X1 - x) - 12.0, SMALL).unwrap_or_default();
        let (offset, anchor) = if x - X0 > X1 - x { (-8.0, "end") } else { (8.0, "start") };
        html! {
            g class="violation-mark" font-weight="bold" {
                title { (name) " at " (format::instant(violation.at_ns)) }
                (Pen::DASHED.line((x, area.top), (x, area.bottom)))
                path d=(format!("M{} {}l-5 -8h10z", px(x), px(area.top))) {}
                (text((x + offset, area.top - 4.0), SMALL, anchor, &label))
            }
        }
    }
}

/// Returns a band for each period that the protocol reported, such as a recovery.
fn protocol_bands(stages: &[StageChange]) -> Vec<FaultBand> {
    let mut bands: Vec<FaultBand> = Vec::new();
    for change in stages {
        // The stored interval is one phase of what reports call the recovery.
        let kind = if change.stage == "recovery" { "restore" } else { &change.stage };
        let mut open = bands.iter_mut();
        let open = open.find(|band| band.kind == kind && band.to_ns.is_none());
        match (change.begins, open) {
            (Some(true), None) => bands.push(FaultBand {
                kind: kind.to_owned(),
                label: change.of.clone(),
                from_ns: change.at_ns,
                to_ns: None,
                nodes: Vec::new(),
            }),
            (Some(false), Some(band)) => band.to_ns = Some(change.at_ns),
            _ => {}
        }
    }
    bands
}
