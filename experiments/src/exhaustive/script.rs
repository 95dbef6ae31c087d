//! Replays a counterexample on the engine and records it as a script.

use rehearsal_scenarios::{Loaded, Request, load_text};

use super::{Counterexample, Error};

/// The cluster is built from `overrides` alone, as `rehearsal script` builds it.
pub(super) fn replay(
    loaded: &Loaded,
    overrides: &[String],
    property: &str,
    steps: &[Vec<String>],
) -> Result<Counterexample, Error> {
    let protocol = loaded.entry.name;
    let text = format!("protocol = \"{protocol}\"\nduration = \"1h\"\n");
    let request = Request { set: overrides, ..Request::of("the script's cluster") };
    let cluster = load_text(text.as_bytes(), &request, &[loaded.entry]).map_err(|report| {
        Error::NotReproduced(format!("{property} is violated, but:\n{report}"))
    })?;
    let mut stage = (cluster.entry.stage)(&cluster.plan);
    let mut script =
        format!("# A shortest execution that violates {property}.\ncluster {protocol}\n");
    script.extend(overrides.iter().map(|setting| format!("with {setting}\n")));
    for commands in steps {
        script += &format!("\n{}\n----\n", commands.join("\n"));
        for command in commands {
            let words: Vec<&str> = command.split_whitespace().collect();
            let output = stage
                .command(&words)
                .map_err(|why| Error::NotReproduced(format!("{script}error: {why}")))?;
            let lines = output.iter().flat_map(|text| text.lines()).map(str::trim_end);
            script.extend(lines.filter(|line| !line.is_empty()).flat_map(|line| [line, "\n"]));
        }
    }
    match stage.violations().iter().find(|violation| violation.property == property) {
        Some(violation) => {
            Ok(Counterexample { violation: violation.clone(), steps: steps.len(), script })
        }
        None => Err(Error::NotReproduced(script)),
    }
}
