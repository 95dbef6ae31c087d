//! The gallery: famous demonstrations, each with what it teaches, what is published of it, and the runs that
//! show it. The folder `gallery/` has them all; anybody can write such a file for their own scenarios.

use std::collections::BTreeSet;
use std::path::Path;

use serde::Deserialize;

/// The gallery that is built in.
pub const BUILT_IN: &str = concat!(
    include_str!("../gallery/gallery.toml"),
    include_str!("../gallery/time.toml"),
    include_str!("../gallery/gossip.toml"),
    include_str!("../gallery/paxos.toml"),
    include_str!("../gallery/raft.toml"),
    include_str!("../gallery/consul.toml"),
    include_str!("../gallery/akka.toml"),
    include_str!("../gallery/cassandra.toml"),
    include_str!("../gallery/kafka.toml"),
    include_str!("../gallery/streams.toml"),
    include_str!("../gallery/pipeline.toml"),
    include_str!("../gallery/load-balancing.toml"),
    include_str!("../gallery/dht.toml"),
    include_str!("../gallery/services.toml"),
    include_str!("../gallery/transactions.toml"),
    include_str!("../gallery/disaster-recovery.toml"),
    include_str!("../gallery/hadoop.toml"),
    include_str!("../gallery/zookeeper.toml"),
);

/// Demonstrations by topic.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gallery {
    /// The heading of its page.
    pub title: String,
    /// What is to be seen, in some sentences.
    pub about: String,
    /// The topics, in order.
    #[serde(rename = "topic")]
    pub topics: Vec<Topic>,
    /// The demonstrations, in order.
    #[serde(rename = "demo")]
    pub demos: Vec<Demo>,
}

/// What several demonstrations are about.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// What holds its demonstrations together, in a sentence.
    pub about: String,
}

/// One demonstration.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Demo {
    /// By what it is known, and what its pages are called: `R4`. Letters, digits and `-`.
    pub id: String,
    /// What happens, in a few words.
    pub title: String,
    /// The name of its topic.
    pub topic: String,
    /// What one learns from it, in a sentence or two.
    pub teaches: String,
    /// What books, papers and models say that happens.
    pub published: String,
    /// What happens here, where that is something else, or was set up in another way.
    pub here: Option<String>,
    /// A number that is drawn for all runs side by side, and what it is called. Without it each run has a
    /// picture of its messages.
    pub bars: Option<Number>,
    /// The runs that show it.
    #[serde(rename = "run")]
    pub shows: Vec<Show>,
}

/// A measure or metric by its key, and what it is called: `["p99_ns", "one in a hundred waits"]`.
pub type Number = (String, String);

/// A run of a demonstration; of a scenario with a matrix all points of it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Show {
    /// What is different in it, in a few words.
    pub says: String,
    /// The scenario: one that is built in, or a file.
    pub scenario: String,
    /// Settings that are changed: `raft.pre_vote=false`.
    #[serde(default)]
    pub set: Vec<String>,
    /// Bugs that are planted.
    #[serde(default)]
    pub bug: Vec<String>,
    /// Axes that are added to its matrix: `network.loss=0,0.01`.
    #[serde(default)]
    pub matrix: Vec<String>,
    /// The point of its matrix, where one alone is shown.
    pub point: Option<u32>,
    /// The property that has to break in it: it shows what a missing rule is missed for.
    pub breaks: Option<String>,
    /// Whether it has no part in the picture of all runs.
    #[serde(default)]
    pub aside: bool,
    /// Numbers that are told of it.
    #[serde(default)]
    pub numbers: Vec<Number>,
}

impl Gallery {
    /// Reads a gallery.
    ///
    /// # Errors
    /// What is wrong with it, in words that name the place.
    pub fn read(text: &str) -> Result<Gallery, String> {
        let gallery: Gallery =
            toml::from_str(text).map_err(|error| error.to_string().trim_end().to_owned())?;
        gallery.check()?;
        Ok(gallery)
    }

    /// Resolves scenario paths against `folder`, which holds the gallery file. Bundled scenarios and
    /// files in the working directory take precedence. Returns the files that the latter hide.
    #[doc(hidden)]
    pub fn resolve_paths(&mut self, folder: &Path) -> BTreeSet<String> {
        let mut hidden = BTreeSet::new();
        for show in self.demos.iter_mut().flat_map(|demo| &mut demo.shows) {
            if crate::library::find(&show.scenario).is_some() {
                continue;
            }
            let (given, beside) = (Path::new(&show.scenario), folder.join(&show.scenario));
            if given.is_file() {
                if beside.is_file() && beside.canonicalize().ok() != given.canonicalize().ok() {
                    hidden.insert(beside.display().to_string());
                }
            } else if beside.is_file() || show.scenario.ends_with(".toml") {
                show.scenario = beside.display().to_string();
            }
        }
        hidden
    }

    fn check(&self) -> Result<(), String> {
        let mut known = BTreeSet::new();
        for demo in &self.demos {
            let id = &demo.id;
            let is_plain = |letter: char| letter.is_ascii_alphanumeric() || letter == '-';
            if id.is_empty() || !id.chars().all(is_plain) {
                return Err(format!("invalid id {id:?}: use only letters, digits and -"));
            }
            // Some file systems do not tell capital letters from small ones.
            if !known.insert(id.to_lowercase()) || id.eq_ignore_ascii_case("index") {
                return Err(format!("{id} is taken: demo ids must be unique"));
            }
            if !self.topics.iter().any(|topic| topic.name == demo.topic) {
                return Err(format!(
                    "{id} has the topic {:?}, but no [[topic]] has that name",
                    demo.topic
                ));
            }
            if demo.shows.is_empty() {
                return Err(format!("{id} has no [[demo.run]]"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: &str = "title = \"t\"\nabout = \"a\"\n[[topic]]\nname = \"Ping\"\nabout = \"a\"\n";

    fn demo(id: &str, topic: &str) -> String {
        format!(
            "[[demo]]\nid = \"{id}\"\ntitle = \"t\"\ntopic = \"{topic}\"\nteaches = \"x\"\n\
             published = \"x\"\n[[demo.run]]\nsays = \"x\"\nscenario = \"ping/quiet\"\n"
        )
    }

    #[test]
    fn mistakes_are_named() {
        let read = |demos: &[String]| Gallery::read(&format!("{SMALL}{}", demos.concat()));
        assert_eq!(read(&[demo("P1", "Ping")]).unwrap().demos.len(), 1);
        let wrong = |demos: &[String], word: &str| {
            let said = read(demos).unwrap_err();
            assert!(said.contains(word), "{said}");
        };
        wrong(&[demo("../x", "Ping")], "letters, digits");
        wrong(&[demo("P1", "Ping"), demo("p1", "Ping")], "p1 is taken");
        wrong(&[demo("index", "Ping")], "index is taken");
        wrong(&[demo("P1", "Pong")], "no [[topic]]");
        wrong(&[demo("P1", "Ping"), "colour = 1\n".to_owned()], "colour");
    }
}
