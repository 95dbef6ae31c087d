//! Paths to the values of a scenario, such as `fault[2].crash`.

use std::fmt;

/// The maximum number of steps in a path. Trees are walked recursively, so their depth must be
/// bounded.
const MAX_PATH_STEPS: usize = 64;

/// One segment of a [`Path`]: a table key or a list index.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Key(String),
    Index(usize),
}

/// The path from the root of a tree to one of its values, such as `fault[2].crash`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Path(pub(crate) Vec<Step>);

impl Path {
    pub(crate) fn of(key: &str) -> Path {
        Path::default().key(key)
    }

    pub(crate) fn key(&self, key: &str) -> Path {
        self.step(Step::Key(key.to_owned()))
    }

    pub(crate) fn item(&self, index: usize) -> Path {
        self.step(Step::Index(index))
    }

    pub(crate) fn step(&self, step: Step) -> Path {
        let mut path = self.clone();
        path.0.push(step);
        path
    }

    pub(crate) fn join(&self, rest: &Path) -> Path {
        Path(self.0.iter().chain(&rest.0).cloned().collect())
    }

    pub(crate) fn is_prefix_of(&self, other: &Path) -> bool {
        other.0.starts_with(&self.0)
    }

    pub(crate) fn split_last(&self) -> Option<(Path, &Step)> {
        let (last, rest) = self.0.split_last()?;
        Some((Path(rest.to_vec()), last))
    }

    /// Parses a path such as `a.b[2].c`, the form that `--set` and catalog entries use.
    pub(crate) fn parse(text: &str) -> Option<Path> {
        if text.matches(['.', '[']).count() >= MAX_PATH_STEPS {
            return None;
        }
        let mut path = Path::default();
        for part in text.split('.') {
            let (name, mut indexes) = part.split_at(part.find('[').unwrap_or(part.len()));
            let name = name.trim();
            let plain = |c: char| c.is_alphanumeric() || c == '_' || c == '-';
            if name.is_empty() || !name.chars().all(plain) {
                return None;
            }
            path = path.key(name);
            while !indexes.trim().is_empty() {
                let (index, rest) = indexes.trim().strip_prefix('[')?.split_once(']')?;
                path = path.item(index.trim().parse().ok()?);
                indexes = rest;
            }
        }
        Some(path)
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, step) in self.0.iter().enumerate() {
            match step {
                Step::Key(key) if at == 0 => f.write_str(key)?,
                Step::Key(key) => write!(f, ".{key}")?,
                Step::Index(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}
