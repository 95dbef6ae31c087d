//! Programs that run as WASI modules: `.wasm` files, and Go sources, which are built first.

mod go;
mod host;
mod instance;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rehearsal_sim::simulation::Digest;

pub(crate) use self::host::Host;
use self::host::Module;
pub(crate) use self::instance::Instance;

const MAGIC: &[u8] = b"\0asm";

pub(crate) struct Wasi {
    module: Result<Arc<Module>, Unavailable>,
    source: Option<go::Source>,
}

/// Why a Go program has no module.
struct Unavailable {
    reason: String,
    /// Whether the compiler rejected the source, in contrast to a missing tool or dependency.
    is_compile_error: bool,
}

impl Wasi {
    /// Opens a module or builds a Go program. Returns `None` for any other kind of program.
    pub(crate) fn open(
        path: &Path,
        content: &[u8],
        files: Option<&[PathBuf]>,
    ) -> Result<Option<Wasi>, String> {
        if content.starts_with(MAGIC) {
            return Ok(Some(Wasi { module: Ok(Module::open(content.to_vec())?), source: None }));
        }
        let extension =
            path.extension().filter(|_| !content.starts_with(b"#!")).unwrap_or_default();
        if path.is_dir() || extension == "go" {
            return Ok(Some(Wasi::build(go::Source::open(path, files)?)));
        }
        if extension == "wasm" {
            return Err("it is not WebAssembly; for Go, set GOOS=wasip1 GOARCH=wasm".to_owned());
        }
        Ok(None)
    }

    /// A failure is kept for later, because the program may still run in real time.
    fn build(source: go::Source) -> Wasi {
        let module = match source.build_module() {
            Ok(bytes) => Module::open(bytes)
                .map_err(|reason| Unavailable { reason, is_compile_error: false }),
            Err(output) => Err(Unavailable {
                is_compile_error: output.lines().any(|line| line.starts_with("# ")),
                // A grading note shows only the first line, so that line needs the cause.
                reason: format!(
                    "it does not build for WASI: {}",
                    Vec::from_iter(output.lines().filter(|line| !line.starts_with("# ")))
                        .join("\n")
                ),
            }),
        };
        Wasi { module, source: Some(source) }
    }

    /// The module, or why there is none.
    fn module(&self) -> Result<&Arc<Module>, &str> {
        self.module.as_ref().map_err(|error| &*error.reason)
    }

    pub(crate) fn build_failure(&self) -> Option<(&str, bool)> {
        self.module.as_ref().err().map(|error| (&*error.reason, error.is_compile_error))
    }

    /// The executable for runs in real time, which is built at the first call.
    pub(crate) fn native(&self) -> Result<PathBuf, String> {
        let source = self.source.as_ref().ok_or("a WASI module cannot run in real time")?;
        source.build_native().map_err(|output| format!("it does not build:\n{output}"))
    }

    /// Returns the cause and a hint if the program cannot run with this clock.
    pub(crate) fn check(&self, is_real_time: bool) -> Result<(), (String, &'static str)> {
        let offer = "add --set maelstrom.real_time=true to run a native build in real time, \
                     where runs do not repeat";
        match self.module() {
            Ok(_) if !is_real_time => Ok(()),
            Ok(_) => self.native().map(drop).map_err(|cause| (cause, "remove maelstrom.real_time")),
            Err(reason) => match self.native() {
                Ok(_) if is_real_time => Ok(()),
                Ok(_) => Err((reason.to_owned(), offer)),
                Err(cause) => Err((cause, "")),
            },
        }
    }

    pub(crate) fn fingerprint(&self) -> Digest {
        let mut digest = Digest::default();
        match self.module() {
            Ok(module) => digest.bytes(&module.bytes),
            Err(_) => {
                digest.bytes(&self.native().iter().flat_map(fs::read).next().unwrap_or_default());
            }
        }
        digest
    }
}
