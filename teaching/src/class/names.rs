//! Interprets the file names that students, browsers and learning platforms choose.

use std::path::Path;

/// The answer file of a handout.
pub const ANSWERS: &str = "answers.toml";

/// The last component of a path.
pub(super) fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Whether the path's last extension is one of `extensions`, ignoring case.
pub(super) fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|own| extensions.iter().any(|one| own.eq_ignore_ascii_case(one)))
}

pub(super) fn is_archive(path: &Path) -> bool {
    has_extension(path, &["zip", "tar", "gz", "tgz", "bz2", "xz", "7z", "rar"])
}

pub(super) fn is_document(path: &Path) -> bool {
    has_extension(
        path,
        &["pdf", "doc", "docx", "odt", "rtf", "pages", "ipynb", "gdoc", "url", "webloc"],
    )
}

/// Whether the file is an archive, document or image, which may hold work that cannot be graded.
pub(super) fn is_attachment(path: &Path) -> bool {
    is_archive(path) || is_document(path) || has_extension(path, &["jpg", "jpeg", "png", "heic"])
}

/// Whether the file is source code that cannot run directly: it needs a compiler or an unsupported
/// runtime, or has a second extension, as in `node.py.txt`.
pub(super) fn is_source(path: &Path) -> bool {
    let extensions = ["c", "cc", "cpp", "cs", "go", "java", "jar", "kt", "rb", "rs", "ts", "pyc"];
    has_extension(path, &extensions) || has_extension(&path.with_extension(""), &["py", "js"])
}

/// Whether the name is that of a hidden file, a backup or a cache.
pub(super) fn is_hidden(path: &Path) -> bool {
    matches!(name(path).as_bytes(), [b'.' | b'~', ..] | [b'_', b'_', ..] | [.., b'~'])
        || (has_extension(path, &["bak"]) && !path.is_dir())
}

/// Whether the name is that of a folder that a handout, rehearsal or a build tool creates.
pub(super) fn is_output_folder(path: &Path) -> bool {
    ["scenarios", "results", "node_modules", "target", "venv"].contains(&name(path).as_str())
}

/// Whether a file is called `stem`, apart from its case, its extensions and a suffix such as ` (1)`.
pub(super) fn is_copy_of(stem: &str, name: &str) -> bool {
    let name = name.to_lowercase();
    name.split('.').next().and_then(|base| base.strip_prefix(stem)).is_some_and(|suffix| {
        let number = suffix.replace("copy", "").replace([' ', '-', '(', ')'], "");
        suffix.chars().next().is_none_or(|first| " -(".contains(first))
            && number.len() <= 2
            && number.bytes().all(|byte| byte.is_ascii_digit())
    })
}

/// Whether the file is an answer file or a program named `node`. Either marks its folder as a
/// submission.
pub(super) fn marks_submission(path: &Path) -> bool {
    let name = name(path);
    let is_answers = is_copy_of("answers", &name) && has_extension(path, &["toml", "txt"]);
    path.is_file() && (is_answers || is_copy_of("node", &name))
}

/// The name of a folder, or that of a file without its extension.
pub(super) fn stem(path: &Path) -> String {
    let stem = if path.is_file() { path.file_stem() } else { path.file_name() };
    let stem = stem.unwrap_or_default().to_string_lossy();
    stem.strip_suffix(".toml").or(stem.strip_suffix(".tar")).unwrap_or(&stem).to_owned()
}

/// Derives a student id from the name of a submission's file or folder.
pub fn student_of(path: &Path) -> String {
    let path = match path.file_name() {
        Some(_) => std::path::absolute(path),
        None => path.canonicalize(),
    };
    let path = path.unwrap_or_default();
    stem(path.parent().filter(|_| marks_submission(&path)).unwrap_or(&path))
}

/// A parsed file name from an export of Moodle, Blackboard or Canvas.
pub(super) struct Upload<'a> {
    /// The part of the name that identifies the student, common to all their uploads.
    pub(super) student: String,
    /// The name that the student gave the file.
    pub(super) file: &'a str,
    /// For Canvas, the part of the name before `file`. In a real export, no two uploads share it.
    pub(super) unique_prefix: Option<&'a str>,
}

impl Upload<'_> {
    pub(super) fn parse(name: &str) -> Option<Upload<'_>> {
        // Moodle: `Jane Doe_123456_assignsubmission_file_answers.toml`.
        if let Some((student, rest)) = name.split_once("_assignsubmission_") {
            let file = rest.split_once('_').map_or("", |(_, file)| file);
            return Some(Upload { student: student.to_owned(), file, unique_prefix: None });
        }
        // Blackboard: `HW1_jdoe_attempt_2025-01-15-10-30-00_answers.toml`.
        if let Some((student, rest)) = name.split_once("_attempt_")
            && let Some((time, file)) = rest.split_at_checked("2025-01-15-10-30-00".len())
            && time.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
        {
            return Some(Upload {
                student: student.to_owned(),
                file: file.trim_start_matches('_'),
                unique_prefix: None,
            });
        }
        // Canvas: `doejane_4411_98812_answers.toml`, with a user id and a file id.
        let is_id = |part: &str| part.len() >= 3 && part.bytes().all(|byte| byte.is_ascii_digit());
        name.match_indices('_').find_map(|(at, _)| {
            let (user, rest) = name[at + 1..].split_once('_')?;
            let (upload, file) = rest.split_once('_')?;
            (is_id(user) && is_id(upload)).then(|| Upload {
                student: format!("{}_{user}", name[..at].trim_end_matches("_LATE")),
                file,
                unique_prefix: name.strip_suffix(file),
            })
        })
    }
}

/// A file's name without the prefix that a learning platform added.
pub(super) fn original_name(path: &Path) -> String {
    let name = name(path);
    Upload::parse(&name).map_or(&*name, |upload| upload.file).to_owned()
}
