//! An HAProxy backend or an nginx upstream, in the terms of the `[load-balancing]` table.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rehearsal_experiments::error::Failure;
use rehearsal_experiments::text::escape_controls;

use super::directive::{Directive, Site, is_in};

const MAX_SERVERS: usize = 1000;
const MAX_NAMES_SHOWN: usize = 50;

/// TOML values by key.
pub(super) type Settings = BTreeMap<&'static str, String>;

/// Space-separated keywords that are not modelled, and the feature that they belong to.
pub(super) type Unmodelled = [(&'static str, &'static str)];

#[derive(Default)]
pub(super) struct Pool {
    pub(super) name: String,
    pub(super) profile: &'static str,
    pub(super) policy: &'static str,
    pub(super) servers: Vec<Server>,
    pub(super) settings: Settings,
    pub(super) notes: Notes,
}

pub(super) struct Server {
    pub(super) site: Site,
    pub(super) name: String,
    pub(super) weight: u32,
    /// Settings that the product has for each server, and the model for the whole pool.
    pub(super) settings: Settings,
}

impl Pool {
    pub(super) fn set(&mut self, key: &'static str, value: impl std::fmt::Display) {
        self.settings.insert(key, format!("{value}"));
    }

    pub(super) fn add(&mut self, server: Server) -> Result<(), Failure> {
        if self.servers.len() == MAX_SERVERS {
            let what = format!("the backend exceeds the limit of {MAX_SERVERS} servers");
            return Err(server
                .site
                .error(&what, "import fewer, and then raise `cluster.backends`"));
        }
        if server.name.len() > 255 || server.name.contains('@') {
            let help = "use at most 255 bytes, and no credentials";
            return Err(server.site.error("invalid server name", help));
        }
        self.servers.push(server);
        Ok(())
    }
}

/// What the scenario omits or approximates, with the lines concerned.
#[derive(Default)]
pub(super) struct Notes(BTreeMap<String, BTreeSet<Site>>);

impl Notes {
    pub(super) fn add(&mut self, site: &Site, text: &str) {
        self.0.entry(text.to_owned()).or_default().insert(site.clone());
    }

    /// Adds a note if `table` lists `keyword`, and returns whether it does.
    pub(super) fn add_listed(&mut self, site: &Site, keyword: &str, table: &Unmodelled) -> bool {
        let Some((_, feature)) = table.iter().find(|(list, _)| is_in(keyword, list)) else {
            return false;
        };
        self.add(site, &format!("`{keyword}` is not modelled ({feature})"));
        true
    }

    /// One line for each note, sorted by its first location.
    pub(super) fn lines(&self) -> Vec<String> {
        let notes =
            self.0.iter().filter_map(|(text, sites)| Some((sites.first()?, text, sites.len())));
        let line = |(site, text, count)| match count {
            1 => format!("{site}: {text}"),
            _ => format!("{site} and {} more: {text}", count - 1),
        };
        BTreeSet::from_iter(notes).into_iter().map(line).collect()
    }
}

/// Returns the index of the pool that is `wanted`, or of the only one.
pub(super) fn choose(
    pools: &[&Directive],
    wanted: Option<&str>,
    kind: &str,
) -> Result<usize, Failure> {
    if pools.is_empty() {
        let what = format!("the configuration has no {kind} with servers");
        return Err(Failure::new(what, "import the file that lists the servers to balance"));
    }
    let is_wanted = |index: &usize| wanted.is_none_or(|name| name == pools[*index].word(1));
    let what = match (&Vec::from_iter((0..pools.len()).filter(is_wanted))[..], wanted) {
        ([only], _) => return Ok(*only),
        (_, None) => format!("which of the {} {kind}s do you mean?", pools.len()),
        ([], Some(name)) => format!("no {kind} with servers is named `{}`", escape_controls(name)),
        ([_, second, ..], _) => {
            return Err(pools[*second]
                .site
                .error(&format!("duplicate {kind}"), "rename one of them"));
        }
    };
    let names = pools.iter().take(MAX_NAMES_SHOWN).map(|pool| escape_controls(pool.word(1)));
    let more = (pools.len() > MAX_NAMES_SHOWN).then(|| "...".to_owned());
    let names = Vec::from_iter(names.chain(more)).join(", ");
    Err(Failure::new(what, format!("use `--backend NAME` with one of: {names}")))
}

/// Writes a time exactly, as a TOML string.
pub(super) fn time(time: Duration) -> String {
    match time.subsec_micros() {
        0 => format!("\"{}s\"", time.as_secs()),
        micros if micros.is_multiple_of(1000) => format!("\"{}ms\"", time.as_millis()),
        _ => format!("\"{}us\"", time.as_micros()),
    }
}
