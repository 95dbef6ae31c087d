//! Describes a scenario and its diagnostics for the editor and the toolbar.

use rehearsal_scenarios::{Finding, Loaded, Report, Severity, Variants};
use serde_json::{Value, json};

use crate::Request;

pub(crate) fn scenario(
    variants: &Variants,
    loaded: &Loaded,
    request: &Request,
) -> Result<Value, Report> {
    let Loaded { plan, entry, .. } = loaded;
    let is_standalone =
        loaded.point.is_none() && loaded.swarm.is_none() && variants.snapshot().len() == 1;
    let expanded = if is_standalone {
        None
    } else {
        Some(loaded.standalone_text(plan.seed)? + &loaded.narration_text())
    };
    let roles = (entry.roles)();
    let clients = plan.nodes.iter().filter(|node| roles[node.role].takes_calls);
    let bugs = (entry.bugs)().into_iter().enumerate().map(|(index, bug)| {
        json!({
            "name": bug.slug,
            "description": bug.sentence,
            "enabled": plan.bugs.contains(&index),
            "scenario": bug.hunt.map_or_else(|| format!("{}/swarm", entry.name), str::to_owned),
        })
    });
    let points = variants.points.iter().filter_map(|one| Some(one.point.as_ref()?.label()));
    Ok(json!({
        "type": "loaded",
        "problems": problems(&variants.remarks, request),
        "protocol": entry.name,
        "seed": plan.seed.to_string(),
        "duration": plan.duration.0,
        "heal": loaded.plan_for(plan.seed)?.heal.map(|time| time.0),
        "timers": entry.timers,
        "clients": Value::from_iter(clients.map(|node| node.name.as_str())),
        "operations": entry.operations,
        "bugs": Value::from_iter(bugs),
        "axes": Value::from_iter(variants.axes.iter().map(|axis| axis.key.as_str())),
        "points": Value::from_iter(points),
        "point": loaded.point.as_ref().map_or(1, |point| point.number),
        "expanded": expanded,
    }))
}

pub(crate) fn problems(report: &Report, request: &Request) -> Value {
    // Convert byte offsets to UTF-16 code units, in which the editor counts positions.
    let offset = |byte| request.text.get(..byte).unwrap_or_default().encode_utf16().count();
    let diagnostic = |finding: &Finding| {
        let place = report.location(finding).filter(|place| place.source == request.name)?;
        let mut lines = vec![finding.message()];
        lines.extend(finding.help_lines().iter().map(String::as_str));
        Some(json!({
            "from": offset(place.span.start),
            "to": offset(place.span.end),
            "message": lines.join("\n"),
            "severity": match finding.severity() {
                Severity::Error => "error",
                Severity::Warning => "warning",
                Severity::Note => "info",
            },
        }))
    };
    let diagnostics = Value::from_iter(report.findings().iter().filter_map(diagnostic));
    json!({ "text": report.render(false), "diagnostics": diagnostics })
}
