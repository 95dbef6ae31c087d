//! A user's program, and its binding to the runs of a thread or process.

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::{fmt, fs};

use rehearsal_sim::plan::Plan;
use rehearsal_sim::simulation::Digest;

use crate::interpreter::Interpreter;
use crate::process::Process;
use crate::process::hosted::Spawn;
use crate::{entry, lock};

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
    /// Starts the nodes, in place of child processes.
    pub(crate) host: Option<Spawn>,
    /// Set once the program has asked for the lockstep extension, and so needs no launcher.
    pub(crate) speaks_lockstep: AtomicBool,
    pub(crate) idle_launchers: Mutex<Vec<Process>>,
}

impl Program {
    /// Opens an executable, or a Python or JavaScript source file, without running it.
    ///
    /// # Errors
    /// If the file is unreadable or not executable, or if its interpreter is missing.
    pub fn new(path: impl AsRef<Path>) -> Result<Program, String> {
        let path = path.as_ref();
        Program::open(path).map_err(|cause| format!("cannot run {}: {cause}", path.display()))
    }

    fn open(path: &Path) -> Result<Program, Box<dyn std::error::Error>> {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() {
            return Err("it is not a file".into());
        }
        let content = fs::read(path)?;
        let interpreter = Interpreter::find(path, &content)?;
        #[cfg(unix)]
        if interpreter.is_none() && std::os::unix::fs::MetadataExt::mode(&metadata) & 0o111 == 0 {
            return Err("it is not executable; try `chmod +x`".into());
        }
        let mut fingerprint = Digest::default();
        fingerprint.bytes(&content);
        let shared = Shared {
            path: std::path::absolute(path)?,
            fingerprint,
            interpreter,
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

    /// A hash of the program's file, without the files that it imports.
    pub fn fingerprint(&self) -> u64 {
        self.shared.fingerprint.value()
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

    /// Runs a `maelstrom` plan in virtual time, and returns why it needs the real clock, if it does.
    pub fn needs_real_time(&self, plan: &Plan, seed: u64) -> Option<String> {
        self.bind(|| entry::needs_real_time(plan, seed))
    }

    pub(crate) fn command(&self, with_launcher: bool) -> Command {
        let Shared { path, interpreter, .. } = &*self.shared;
        let Some(interpreter) = interpreter else { return Command::new(path) };
        let mut command = interpreter.command(with_launcher);
        command.arg(path);
        command
    }
}

impl fmt::Debug for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Program").field(&self.shared.path).finish()
    }
}
