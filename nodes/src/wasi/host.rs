//! The Node.js process that compiles a module once and runs all nodes of a run. Its protocol is
//! described in `launchers/wasi/main.js`.

use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;

use crate::failure::Failure;
use crate::process::{Process, Watchdog};
use crate::{interpreter, lock};

pub(super) const MEMORY_LIMIT_MIB: u32 = 256;
const PAGES_PER_MIB: u32 = 16;
/// V8 optimizes the module once for all threads, but would optimize the launcher's JavaScript again
/// in each of them, which costs more than it saves.
const ENGINE_FLAGS: [&str; 3] = ["--no-opt", "--single-threaded-gc", "--expose-gc"];
const COMPILE_LIMIT: Duration = Duration::from_secs(60);

macro_rules! sources {
    ($($name:literal),*) => {
        [$((concat!("./", $name), include_str!(concat!("../../launchers/wasi/", $name)))),*]
    };
}
/// The launcher's files. The first one loads the others.
const SOURCES: [(&str, &str); 7] =
    sources!["boot.js", "calls.js", "files.js", "machine.js", "main.js", "module.js", "output.js"];

/// A valid module, with the processes that have compiled it and are not in use.
pub(crate) struct Module {
    pub(super) bytes: Vec<u8>,
    node: std::path::PathBuf,
    idle: Mutex<Vec<Process>>,
}

impl Module {
    pub(super) fn open(bytes: Vec<u8>) -> Result<Arc<Module>, String> {
        let node =
            interpreter::node().map_err(|cause| format!("WASI runs on Node.js, but {cause}"))?;
        let module = Module { bytes, node, idle: Mutex::default() };
        let process = module.launch()?;
        lock(&module.idle).push(process);
        Ok(Arc::new(module))
    }

    fn launch(&self) -> Result<Process, String> {
        let mut command = Command::new(&self.node);
        command.arg(format!("--wasm-max-mem-pages={}", MEMORY_LIMIT_MIB * PAGES_PER_MIB));
        command.args(ENGINE_FLAGS).args(["-e", SOURCES[0].1]).env_remove("NODE_OPTIONS");
        let mut process =
            Process::of_command(command, true, None).map_err(|error| error.to_string())?;
        for part in [Value::from_iter(SOURCES).to_string().as_bytes(), &self.bytes] {
            process.write_bytes([format!("{:12}", part.len()).as_bytes(), part].concat());
        }
        match process.read(Some(&mut Watchdog::new(COMPILE_LIMIT))) {
            Ok(Some(line)) if line == "ready" => Ok(process),
            Ok(line) => Err(line.unwrap_or_default().trim_start_matches("invalid ").to_owned()),
            Err(failure) => {
                Err(format!("{}: {}", failure.describe("Node.js"), process.kill().join(" ")))
            }
        }
    }
}

/// A run's use of a launcher process, which later runs reuse.
pub(crate) struct Host {
    module: Arc<Module>,
    /// `None` after a step that did not end.
    pub(super) process: Option<Process>,
    /// The name of each slot's node.
    slots: Vec<String>,
}

impl Host {
    pub(super) fn new(module: &Arc<Module>) -> Result<Host, Failure> {
        let idle = lock(&module.idle).pop();
        let process = idle.map_or_else(|| module.launch(), Ok).map_err(Failure::not_started)?;
        Ok(Host { module: Arc::clone(module), process: Some(process), slots: Vec::new() })
    }

    pub(super) fn slot(&mut self, name: &str) -> usize {
        self.slots.iter().position(|slot| slot == name).unwrap_or_else(|| {
            self.slots.push(name.to_owned());
            self.slots.len() - 1
        })
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        lock(&self.module.idle).extend(self.process.take());
    }
}
