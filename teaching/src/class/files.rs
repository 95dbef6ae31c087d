//! Lists a student's files, and recognizes work by its content.

use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use rehearsal_scenarios::exercise::{Answers, Exercise, bundled_starter};
use rehearsal_sim::sort::CompactSort;

use super::names::{self, has_extension, is_archive, is_document};
use rehearsal_experiments::text::{describe_io_error, display_path};

/// The number of folder levels that are searched.
const MAX_DEPTH: usize = 8;
/// The number of bytes of a program that are inspected.
const MAX_BYTES: u64 = 1 << 20;

/// The sorted entries of a folder.
pub(super) fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)?.map(|entry| Ok(folder.join(entry?.file_name())));
    let mut paths = paths.collect::<io::Result<Vec<_>>>()?;
    paths.compact_sort();
    Ok(paths)
}

/// Lists the regular files at or below `root`, except generated ones. Each unreadable folder is
/// reported in `notes`.
pub(super) fn collect(root: &Path, exercise: &Exercise, notes: &mut Vec<String>) -> Vec<PathBuf> {
    walk(root, MAX_DEPTH, &|entry| is_generated(entry, exercise), notes)
}

/// Lists regular files, up to `depth` levels down. It skips named pipes, which would block when
/// opened, and links to folders, which could lead to another student's files.
fn walk(
    path: &Path,
    depth: usize,
    is_skipped: &dyn Fn(&Path) -> bool,
    notes: &mut Vec<String>,
) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    if !path.is_dir() || depth == 0 || (depth < MAX_DEPTH && path.is_symlink()) {
        return Vec::new();
    }
    let inside = entries(path).unwrap_or_else(|error| {
        notes.push(format!("cannot read {}: {}", display_path(path), describe_io_error(&error)));
        Vec::new()
    });
    let inside = inside.iter().filter(|entry| !is_skipped(entry));
    inside.flat_map(|entry| walk(entry, depth - 1, is_skipped, notes)).collect()
}

/// Whether a tool created the entry. A name such as `results` is not enough, because a student may
/// keep work in such a folder.
pub(super) fn is_generated(path: &Path, exercise: &Exercise) -> bool {
    is_tool_output(path) || (names::is_output_folder(path) && !holds_work(path, exercise))
}

/// Whether the path is a hidden file, a build cache or a folder of installed packages.
fn is_tool_output(path: &Path) -> bool {
    names::is_hidden(path)
        || ["pyvenv.cfg", "conda-meta", "CACHEDIR.TAG"].iter().any(|it| path.join(it).exists())
        || (path.ends_with("node_modules") && !path.join(names::ANSWERS).exists())
}

/// Whether a folder contains more than scenarios and rehearsal's results.
pub(super) fn holds_work(folder: &Path, exercise: &Exercise) -> bool {
    walk(folder, MAX_DEPTH, &is_tool_output, &mut Vec::new()).iter().any(|file| {
        names::marks_submission(file)
            || is_archive(file)
            || is_document(file)
            || is_program(file)
            || has_answers(file, exercise)
    })
}

/// Whether a text file answers at least one task.
pub(super) fn has_answers(file: &Path, exercise: &Exercise) -> bool {
    has_extension(file, &["toml", "txt"])
        && Answers::read(file, exercise).is_ok_and(|answers| !answers.is_blank())
}

fn head(file: &Path, bytes: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    fs::File::open(file)?.take(bytes).read_to_end(&mut start)?;
    Ok(start)
}

/// Whether a file is a script, a compiled program or the main file of a Go program. The executable
/// bit is ignored, because downloads lose it and some file systems set it on every file.
pub(super) fn is_program(file: &Path) -> bool {
    let start = head(file, 16).unwrap_or_default();
    has_extension(file, &["py", "js", "mjs", "cjs", "exe", "wasm"])
        || (is_go(file)
            && text(file).lines().any(|line| line.trim_start().starts_with("func main(")))
        || start.starts_with(b"#!")
        || start.starts_with(b"\x7fELF")
        || (file.extension().is_none() && start.contains(&0))
}

pub(super) fn is_go(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "go")
}

/// Whether a program runs as a WASI module. A `#!` line overrides a file's extension.
pub(super) fn is_isolated(file: &Path) -> bool {
    head(file, 4).is_ok_and(|start| start == b"\0asm" || (is_go(file) && !start.starts_with(b"#!")))
}

/// Explains why a file cannot be a program at all, such as an empty file or a PDF. A program that
/// merely has errors gives `None`.
pub(super) fn why_not_a_program(file: &Path) -> Option<String> {
    // The magic numbers of scripts, WebAssembly, ELF, Windows executables, and thin and universal
    // Mach-O.
    const EXECUTABLE: [&[u8]; 6] =
        [b"#!", b"\0asm", b"\x7fELF", b"MZ", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe"];
    let bytes = match head(file, MAX_BYTES) {
        Ok(bytes) => bytes,
        Err(error) => return Some(describe_io_error(&error)),
    };
    let text = String::from_utf8_lossy(&bytes);
    let text = text.trim_start_matches('\u{feff}').trim_start();
    let is_python = has_extension(file, &["py"]);
    // Python requires UTF-8, unless one of the first two lines declares the encoding.
    let is_misencoded = is_python
        && std::str::from_utf8(&bytes).is_err_and(|error| error.error_len().is_some())
        && !text.lines().take(2).any(|line| line.contains("coding"));
    let why = if !is_python && EXECUTABLE.iter().any(|magic| bytes.starts_with(magic)) {
        return None;
    } else if text.is_empty() {
        "it is empty"
    } else if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff") {
        "it is UTF-16 text; save it as UTF-8"
    } else if text.contains('\0')
        || ["PK\x03", "%PDF", "{\\rtf"].iter().any(|it| text.starts_with(it))
    {
        "it is not plain text"
    } else if text.starts_with('<') {
        "it is a web page, not a program"
    } else if is_misencoded {
        "it is not UTF-8 text; save it as UTF-8"
    } else {
        return None;
    };
    Some(why.to_owned())
}

fn text(file: &Path) -> String {
    String::from_utf8_lossy(&head(file, MAX_BYTES).unwrap_or_default()).replace('\u{feff}', "")
}

/// Whether a file equals the handout's starter program in any language, ignoring white space.
pub(super) fn is_starter(file: &Path, exercise: &Exercise) -> bool {
    let extension = file.extension().unwrap_or_default().to_string_lossy();
    let own = exercise.starter.as_ref().map(|(_, code)| code.as_str());
    let mut starters = own.into_iter().chain(bundled_starter(&exercise.name, &extension));
    starters.any(|code| code.split_whitespace().eq(text(file).split_whitespace()))
}

/// Whether a script has an import statement that names `module`.
pub(super) fn imports(script: &Path, module: &Path) -> bool {
    let stem = names::stem(module);
    text(script)
        .lines()
        .filter(|line| line.contains("import ") || line.contains("require("))
        .flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_' && c != '-'))
        .any(|word| word == stem)
}
