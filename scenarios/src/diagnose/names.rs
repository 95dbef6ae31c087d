//! Diagnostics for a scenario name that is incomplete, or that names a topic, a demo or an exercise
//! instead.

use crate::report::Finding;
use crate::{library, suggest};

fn scenarios() -> impl Iterator<Item = &'static str> {
    library::ALL
        .iter()
        .chain(library::COURSE)
        .chain(library::PROGRAMS)
        .chain(library::CHALLENGES)
        .map(|bundled| bundled.name)
}

pub(crate) fn unknown_scenario(name: &str) -> Finding {
    let error = Finding::error_with_optional_site(None, format!("unknown scenario `{name}`"));
    let error = add_name_hints(error, name);
    if !error.help_lines().is_empty() {
        return error;
    }
    error.help_if(suggest::did_you_mean(&suggest::similar(name, scenarios()), '`')).help(
        "`rehearsal list scenarios` lists the bundled scenarios; for a file, include the .toml \
         extension",
    )
}

/// Adds a hint for each topic, demo and exercise that has this name.
pub(crate) fn add_name_hints(mut error: Finding, name: &str) -> Finding {
    let is_named = |other: &str| other.eq_ignore_ascii_case(name.trim_end_matches('/'));
    let topic = scenarios().find_map(|example| {
        let (topic, _) = example.split_once('/')?;
        is_named(topic).then_some((topic, example))
    });
    if let Some((topic, example)) = topic {
        error = error.help(format!(
            "`{topic}` is a topic; `rehearsal list scenarios {topic}/` lists its scenarios, such as \
             `{example}`"
        ));
    }
    #[cfg(feature = "full")]
    {
        error = demos_and_exercises(error, &is_named, topic.is_some());
    }
    error
}

#[cfg(feature = "full")]
fn demos_and_exercises(
    mut error: Finding,
    is_named: &dyn Fn(&str) -> bool,
    is_topic: bool,
) -> Finding {
    use crate::exercise_files;
    use crate::gallery::{BUILT_IN, Gallery};

    let gallery = Gallery::read(BUILT_IN).expect("the built-in gallery is valid");
    if let Some(demo) = gallery.demos.iter().find(|demo| is_named(&demo.id)) {
        let mut names: Vec<&str> = Vec::new();
        for run in &demo.shows {
            if !names.contains(&run.scenario.as_str()) {
                names.push(&run.scenario);
            }
        }
        let (id, names) = (&demo.id, suggest::list(names));
        error = error.help(format!(
            "`{id}` is a demo that runs {names}; `rehearsal gallery --out gallery {id}` writes its pages"
        ));
    }
    if let Some(found) = gallery.topics.iter().find(|one| !is_topic && is_named(&one.name)) {
        let name = &found.name;
        error = error.help(format!(
            "`{name}` is a topic of the demos; `rehearsal list demos {name}` lists them"
        ));
    }
    error.help_if(exercise_files::names().find(|one| is_named(one)).map(|name| {
        format!("`{name}` is an exercise; `rehearsal exercise {name}` writes its handout")
    }))
}
