//! A user's program, and its binding to the runs of a thread or process.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::{fmt, fs, io};

use rehearsal_sim::plan::Plan;
use rehearsal_sim::simulation::Digest;

use crate::config::Config;
use crate::interpreter::Interpreter;
use crate::lock;
use crate::logs::Log;
use crate::process::Process;
use crate::process::hosted::Spawn;
use crate::wasi::Wasi;

thread_local! {
    static BOUND: RefCell<Option<Program>> = const { RefCell::new(None) };
}
static DEFAULT: Mutex<Option<Program>> = Mutex::new(None);

/// A program that speaks Maelstrom's protocol. Idle interpreters are kept for later runs until the
/// last clone is dropped.
#[derive(Clone)]
pub struct Program {
    pub(crate) shared: Arc<Shared>,
    pub(crate) allows_real_time: bool,
}

pub(crate) struct Shared {
    path: PathBuf,
    fingerprint: Digest,
    pub(crate) interpreter: Option<Interpreter>,
    pub(crate) wasi: Option<Wasi>,
    /// Starts the nodes, in place of child processes.
    pub(crate) host: Option<Spawn>,
    /// Set once the program has asked for the lockstep extension, and so needs no launcher.
    pub(crate) speaks_lockstep: AtomicBool,
    pub(crate) idle_launchers: Mutex<Vec<Process>>,
}

impl Program {
    /// Opens an executable, a WASI module, a Python, JavaScript or Go file, or the folder of a Go
    /// package, without running it. Go is built with the `go` command.
    ///
    /// # Errors
    /// If the file is unreadable, invalid or not executable, or if its interpreter or toolchain is
    /// missing. If Go code does not build, its runs fail; [`Program::check`] reports that earlier.
    pub fn new(path: impl AsRef<Path>) -> Result<Program, String> {
        Program::among(path.as_ref(), None)
    }

    /// Like [`Program::new`], but a Go file is built only with `files`, not with its whole folder.
    #[doc(hidden)]
    pub fn among(path: &Path, files: Option<&[PathBuf]>) -> Result<Program, String> {
        Program::open(path, files)
            .map_err(|cause| format!("cannot run {}: {cause}", path.display()))
    }

    fn open(path: &Path, files: Option<&[PathBuf]>) -> Result<Program, Box<dyn std::error::Error>> {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() && !metadata.is_dir() {
            return Err("it is not a file".into());
        }
        let content = if metadata.is_file() { fs::read(path)? } else { Vec::new() };
        let wasi = Wasi::open(path, &content, files)?;
        let interpreter = if wasi.is_none() { Interpreter::find(path, &content)? } else { None };
        #[cfg(unix)]
        if wasi.is_none()
            && interpreter.is_none()
            && std::os::unix::fs::MetadataExt::mode(&metadata) & 0o111 == 0
        {
            return Err("it is not executable; try `chmod +x`".into());
        }
        let mut fingerprint = Digest::default();
        fingerprint.bytes(&content);
        let shared = Shared {
            path: std::path::absolute(path)?,
            fingerprint,
            interpreter,
            wasi,
            host: None,
            speaks_lockstep: AtomicBool::new(false),
            idle_launchers: Mutex::default(),
        };
        Ok(Program { shared: Arc::new(shared), allows_real_time: true })
    }

    /// A program whose nodes the caller runs, in virtual time only. Not a stable API.
    #[doc(hidden)]
    pub fn hosted(spawn: Spawn) -> Program {
        let shared = Shared {
            path: PathBuf::new(),
            fingerprint: Digest::default(),
            interpreter: None,
            wasi: None,
            host: Some(spawn),
            speaks_lockstep: AtomicBool::new(false),
            idle_launchers: Mutex::default(),
        };
        Program { shared: Arc::new(shared), allows_real_time: false }
    }

    /// Makes a run that needs the real clock fail with the violation `node_protocol`.
    #[must_use]
    pub fn repeatable_only(self) -> Program {
        Program { allows_real_time: false, ..self }
    }

    /// A hash of the program's file, without the files that it imports. For Go, a hash of the
    /// built program.
    pub fn fingerprint(&self) -> u64 {
        self.shared.wasi.as_ref().map_or(self.shared.fingerprint, Wasi::fingerprint).value()
    }

    /// Checks that a Go program or WASI module can run with the clock that a `maelstrom` plan selects.
    ///
    /// # Errors
    /// The cause, which may span several lines, and a hint.
    pub fn check(&self, plan: &Plan) -> Result<(), (String, &'static str)> {
        let config = plan.config.0.downcast_ref::<Config>();
        let both = self.shared.wasi.as_ref().zip(config);
        both.map_or(Ok(()), |(wasi, config)| wasi.check(config.real_time))
    }

    /// Why a Go program has no WASI module, and whether the compiler rejected its source.
    #[doc(hidden)]
    pub fn build_failure(&self) -> Option<(&str, bool)> {
        self.shared.wasi.as_ref()?.build_failure()
    }

    /// Uses this program for the runs that `work` starts on the current thread.
    pub fn bind<R>(&self, work: impl FnOnce() -> R) -> R {
        struct Restore(Option<Program>);
        impl Drop for Restore {
            fn drop(&mut self) {
                BOUND.set(self.0.take());
            }
        }
        let _restore = Restore(BOUND.replace(Some(self.clone())));
        work()
    }

    /// Sets the program of all threads that are not inside [`Program::bind`].
    pub fn set_default(program: Option<Program>) {
        *lock(&DEFAULT) = program;
    }

    /// The program that a run on this thread would use.
    pub fn current() -> Option<Program> {
        BOUND.with_borrow(Clone::clone).or_else(|| lock(&DEFAULT).clone())
    }

    pub(crate) fn spawn(&self, with_launcher: bool, log: Option<Log>) -> io::Result<Process> {
        if let Some(spawn) = self.shared.host {
            return Ok(Process::hosted(spawn(with_launcher)));
        }
        let command = self.command(with_launcher).map_err(io::Error::other)?;
        Process::of_command(command, with_launcher, log)
    }

    fn command(&self, with_launcher: bool) -> Result<Command, String> {
        let Shared { path, interpreter, wasi, .. } = &*self.shared;
        if let Some(wasi) = wasi {
            return wasi.native().map(Command::new);
        }
        let Some(interpreter) = interpreter else { return Ok(Command::new(path)) };
        let mut command = interpreter.command(with_launcher);
        command.arg(path);
        Ok(command)
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Program").field(&self.shared.path).finish()
    }
}
