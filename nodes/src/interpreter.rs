//! Recognizes Python and JavaScript programs, and finds their interpreters.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Language {
    Python,
    JavaScript,
}

#[derive(Debug)]
pub(crate) struct Interpreter {
    language: Language,
    executable: PathBuf,
}

impl Interpreter {
    /// Finds the interpreter of a Python or JavaScript program. Returns `None` for any other
    /// program.
    pub(crate) fn find(path: &Path, content: &[u8]) -> Result<Option<Interpreter>, String> {
        let Some((language, named)) = recognize(path, content) else { return Ok(None) };
        Ok(Some(Interpreter { language, executable: locate(language, named)? }))
    }

    /// Builds the interpreter's command line. The caller appends the program's path.
    pub(crate) fn command(&self, with_launcher: bool) -> Command {
        let mut command = Command::new(&self.executable);
        command.env("PYTHONHASHSEED", "0").env("PYTHONUTF8", "1");
        match (self.language, with_launcher) {
            (Language::Python, true) => {
                command.args(["-c", include_str!("../launchers/launcher.py")])
            }
            (Language::Python, false) => command.arg("-uB"),
            (Language::JavaScript, true) => {
                command.args(["-e", include_str!("../launchers/launcher.js")])
            }
            (Language::JavaScript, false) => &mut command,
        };
        command
    }
}

/// The path of Node.js.
pub(crate) fn node() -> Result<PathBuf, String> {
    locate(Language::JavaScript, None)
}

fn locate(language: Language, named: Option<&str>) -> Result<PathBuf, String> {
    // Ask the interpreter for the path of its real executable, so that later starts bypass slow
    // version-manager shims.
    let (usual, query) = match language {
        Language::Python => (
            ["python3", "python"],
            ["-c", "import sys; assert sys.version_info >= (3, 8); print(sys.executable)"],
        ),
        Language::JavaScript => {
            (["node", "nodejs"], ["-p", "process.getActiveResourcesInfo(), process.execPath"])
        }
    };
    for name in named.into_iter().chain(usual) {
        let mut command = Command::new(name);
        command.args(query).env("PYTHONUTF8", "1").stdin(Stdio::null());
        if let Some(output) = command.output().ok().filter(|output| output.status.success()) {
            return Ok(String::from_utf8_lossy(&output.stdout).trim().into());
        }
    }
    let version = if language == Language::Python { "3.8" } else { "18" };
    Err(format!("`{}` {version} or later is not on PATH", usual[0]))
}

/// Returns the language, and the interpreter that the `#!` line names.
fn recognize<'a>(path: &Path, content: &'a [u8]) -> Option<(Language, Option<&'a str>)> {
    let content = content.strip_prefix("\u{feff}".as_bytes()).unwrap_or(content);
    let Some(rest) = content.strip_prefix(b"#!") else {
        return match path.extension()?.to_ascii_lowercase().to_str()? {
            "py" => Some((Language::Python, None)),
            "js" | "mjs" | "cjs" => Some((Language::JavaScript, None)),
            _ => None,
        };
    };
    let line = str::from_utf8(rest.split(|byte| *byte == b'\n').next()?).ok()?;
    let is_command = |word: &&str| !word.ends_with("/env") && !word.starts_with('-');
    let command = line.split_whitespace().find(is_command)?;
    match command.rsplit('/').next()? {
        "node" | "nodejs" => Some((Language::JavaScript, Some(command))),
        name => name.starts_with("python").then_some((Language::Python, Some(command))),
    }
}

#[cfg(test)]
mod tests {
    use super::Language::{JavaScript, Python};
    use super::*;

    #[test]
    fn the_shebang_takes_precedence_over_the_extension() {
        for (path, content, expected) in [
            ("a.py", "import sys", Some((Python, None))),
            ("a.mjs", "", Some((JavaScript, None))),
            ("a", "#!/usr/bin/env -S python3 -u\r\n", Some((Python, Some("python3")))),
            ("a", "\u{feff}#! /usr/bin/node\n", Some((JavaScript, Some("/usr/bin/node")))),
            ("a.js", "#!/usr/bin/env deno\n", None),
            ("python", "\x7fELF", None),
        ] {
            assert_eq!(recognize(Path::new(path), content.as_bytes()), expected, "{content}");
        }
    }
}
