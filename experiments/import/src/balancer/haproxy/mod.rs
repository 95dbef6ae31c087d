//! Finds a backend of an HAProxy configuration, with its defaults and its frontends.
//!
//! Source: the configuration manual of HAProxy 2.6.

mod backend;
mod keywords;
mod server;
mod syntax;

use std::collections::BTreeMap;

use rehearsal_experiments::error::Failure;

use super::directive::{Directive, is_in};
use super::files::File;
use super::pool::{Notes, Pool, choose};
use backend::Backend;
pub(super) use syntax::recognizes;

pub(super) fn read(files: &[File], wanted: Option<&str>) -> Result<Pool, Failure> {
    let syntax::Parsed { sections, conditional } = syntax::parse(files)?;
    let parents = parents(&sections)?;
    let (indices, backends): (Vec<_>, Vec<_>) = (sections.iter().enumerate())
        .filter(|(_, section)| is_in(section.word(0), "backend listen"))
        .filter(|(_, section)| {
            section.children.iter().any(|line| is_in(line.word(0), "server server-template"))
        })
        .unzip();
    let chosen = indices[choose(&backends, wanted, "backend")?];
    let chain = Vec::from_iter(std::iter::successors(Some(chosen), |index| parents[*index]));
    let mut backend = Backend::new(&sections[chosen]);
    for line in chain.iter().rev().flat_map(|index| &sections[*index].children) {
        if !backend.apply(line)? {
            keywords::note(line, &mut backend.pool.notes);
        } else if conditional.contains(&line.site) {
            let help = "conditions are not evaluated: keep only the branch that applies";
            return Err(line.site.error("this setting depends on `.if`", help));
        }
    }
    let mut pool = backend.finish()?;
    for section in &sections {
        note_admission(section, &pool.name, &mut pool.notes);
    }
    Ok(pool)
}

/// For each section, the index of the `defaults` section that it inherits from.
fn parents(sections: &[Directive]) -> Result<Vec<Option<usize>>, Failure> {
    let (mut parents, mut named, mut latest) = (Vec::new(), BTreeMap::new(), None);
    for (index, section) in sections.iter().enumerate() {
        parents.push(match section.words()[..] {
            [.., "from", name] => Some(*named.get(name).ok_or_else(|| {
                let what = "`from` names no earlier `defaults` section";
                section.site.error(what, "list the file that defines it first")
            })?),
            ["defaults", ..] => None,
            _ => latest,
        });
        if section.word(0) == "defaults" {
            named.insert(section.word(1), index);
            latest = Some(index);
        }
    }
    Ok(parents)
}

/// Notes what `global`, or a frontend of this backend, does to requests before they reach it.
fn note_admission(section: &Directive, backend: &str, notes: &mut Notes) {
    let routes_here = |line: &Directive| {
        is_in(line.word(0), "default_backend use_backend")
            && (line.word(1) == backend || line.word(1).contains('%'))
    };
    if section.word(0) == "global" || section.children.iter().any(routes_here) {
        for line in &section.children {
            notes.add_listed(&line.site, keywords::keyword(line), keywords::ADMISSION);
        }
    }
}
