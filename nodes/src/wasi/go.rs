//! Builds Go programs with the user's toolchain.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, Ordering};
use std::{env, fs, io};

use rehearsal_sim::simulation::Digest;
use rehearsal_sim::sort::CompactSort;

use super::MAGIC;
use crate::failure::excerpt;

const WASI: [(&str, &str); 3] = [("GOOS", "wasip1"), ("GOARCH", "wasm"), ("CGO_ENABLED", "0")];
/// With this build tag, logging libraries from before WASI, such as logrus 1.9.0, omit their
/// terminal detection, which does not compile.
const NO_SYSTEM_CALLS: &str = "-tags=appengine";
const MAX_ERROR_LINES: usize = 15;

pub(super) struct Source {
    folder: PathBuf,
    /// The arguments that may select the program, in order of preference.
    targets: Vec<Vec<OsString>>,
    /// The path of the program's executables in the cache, without an extension.
    cached: PathBuf,
    native: OnceLock<Result<PathBuf, String>>,
}

impl Source {
    /// Opens a package's folder, or the file with its `main` function. `only` restricts the other
    /// files that a file is built with.
    pub(super) fn open(path: &Path, only: Option<&[PathBuf]>) -> Result<Source, String> {
        let path = std::path::absolute(path).map_err(|error| error.to_string())?;
        let folder = if path.is_dir() { &path } else { path.parent().unwrap_or(&path) }.to_owned();
        let targets = targets(&folder, path.is_file().then_some(&path), only)?;
        let mut name = Digest::default();
        name.bytes(path.as_os_str().as_encoded_bytes());
        let cached = cache_folder()?.join(name.to_string());
        Ok(Source { folder, targets, cached, native: OnceLock::new() })
    }

    /// Returns the WASI module, or the compiler's output.
    pub(super) fn build_module(&self) -> Result<Vec<u8>, String> {
        let build = |flags| self.build("wasm", &WASI, flags);
        let module = build(&[]).or_else(|output| build(&[NO_SYSTEM_CALLS]).map_err(|_| output))?.1;
        module.starts_with(MAGIC).then_some(module).ok_or_else(|| "not a main package".to_owned())
    }

    /// Returns the path of a native executable, or the compiler's output.
    pub(super) fn build_native(&self) -> Result<PathBuf, String> {
        // An empty variable overrides a target in the user's environment.
        let build = || Ok(self.build("exe", &[("GOOS", ""), ("GOARCH", "")], &[])?.0);
        self.native.get_or_init(build).clone()
    }

    fn build(
        &self,
        extension: &str,
        variables: &[(&str, &str)],
        flags: &[&str],
    ) -> Result<(PathBuf, Vec<u8>), String> {
        static BUILDS: AtomicU32 = AtomicU32::new(0);
        let cached = self.cached.with_extension(extension);
        // Build in a private copy, because other processes may use the same program. Go leaves the
        // copy alone if it is up to date.
        let unique = format!("{}-{}", std::process::id(), BUILDS.fetch_add(1, Ordering::Relaxed));
        let copy = self.cached.with_extension(unique);
        let _ = fs::copy(&cached, &copy);
        let mut first_error = None;
        for target in &self.targets {
            let mut command = Command::new("go");
            // Without paths and commits in the module, a run is the same in any checkout.
            command.args(["build", "-buildmode=exe", "-trimpath", "-buildvcs=false", "-o"]);
            command.arg(&copy).args(flags).args(target).envs(variables.iter().copied());
            match run(command.current_dir(&self.folder)) {
                Ok(_) => {
                    let content = fs::read(&copy).map_err(|error| error.to_string())?;
                    // On Windows, this fails while the cached executable is running.
                    let path = if fs::rename(&copy, &cached).is_ok() { cached } else { copy };
                    return Ok((path, content));
                }
                Err(output) => first_error = first_error.or(Some(output)),
            }
        }
        let _ = fs::remove_file(&copy);
        Err(first_error.unwrap_or_default())
    }
}

/// Runs the `go` command. Returns its stdout, or the start of its stderr.
fn run(command: &mut Command) -> Result<String, String> {
    let output = command.stdin(Stdio::null()).output().map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => "`go` 1.21 or later is not on PATH".to_owned(),
        _ => format!("cannot start `go`: {error}"),
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned());
    }
    let text = String::from_utf8_lossy(&output.stderr);
    let lines = text.lines().filter(|line| !line.starts_with("go: downloading "));
    let mut text = Vec::from_iter(lines.take(MAX_ERROR_LINES).map(excerpt)).join("\n");
    if text.contains("unsupported GOOS/GOARCH") {
        text += "\nWASI needs Go 1.21 or later";
    } else if text.contains("go.mod file not found") {
        text += "\nrun `go mod init NAME` and `go mod tidy` in the program's folder";
    }
    Err(text)
}

/// A folder inside Go's build cache, which belongs to the user and is known to be writable.
fn cache_folder() -> Result<PathBuf, String> {
    let cache = run(Command::new("go").args(["env", "GOCACHE"]).current_dir(env::temp_dir()))?;
    if !Path::new(&cache).is_absolute() {
        return Err("Go has no build cache; set GOCACHE to a folder".to_owned());
    }
    let folder = Path::new(&cache).join("rehearsal");
    fs::create_dir_all(&folder)
        .map_err(|error| format!("cannot create {}: {error}", folder.display()))?;
    Ok(folder)
}

/// Chooses what to build. A file stands for its package, unless the folder holds other programs.
fn targets(
    folder: &Path,
    file: Option<&PathBuf>,
    only: Option<&[PathBuf]>,
) -> Result<Vec<Vec<OsString>>, String> {
    let entries = fs::read_dir(folder).map_err(|error| error.to_string())?;
    let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|path| is_source(path) && Some(path) != file);
    if let Some(only) = only {
        files.retain(|path| only.iter().any(|one| one.file_name() == path.file_name()));
    }
    files.compact_sort();
    let (programs, helpers): (Vec<_>, Vec<_>) = files.iter().partition(|path| has_main(path));
    let names = |paths: &[&PathBuf]| -> Vec<OsString> {
        let names = paths.iter().filter_map(|path| path.file_name());
        names.map(|name| Path::new(".").join(name).into()).collect()
    };
    let is_in_module =
        only.is_none() && folder.ancestors().any(|parent| parent.join("go.mod").is_file());
    let with_helpers = |own: &[&PathBuf]| names(&[own, &helpers].concat());
    let package = |own| if is_in_module { vec![".".into()] } else { with_helpers(own) };
    let mut targets = match file {
        None if files.is_empty() => {
            return Err("it is not a file or a Go package".to_owned());
        }
        None => vec![package(&programs)],
        Some(file) if programs.is_empty() => vec![package(&[file]), names(&[file])],
        Some(file) if !has_main(file) => return Err("it has no `main` function".to_owned()),
        Some(file) => vec![with_helpers(&[file]), names(&[file])],
    };
    targets.dedup();
    Ok(targets)
}

/// Whether `go build` would consider the file.
fn is_source(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_ignored = name.starts_with(['.', '_']) || name.ends_with("_test.go");
    name.ends_with(".go") && !is_ignored && path.is_file()
}

fn has_main(file: &Path) -> bool {
    let text = fs::read(file).unwrap_or_default();
    String::from_utf8_lossy(&text).lines().any(|line| line.trim_start().starts_with("func main("))
}
