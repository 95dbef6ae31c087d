//! Nodes that run in web workers. `playground/src/lab/grader.ts` provides the imports.
#![allow(unsafe_code, reason = "WebAssembly imports are foreign functions")]

use std::time::Duration;

use rehearsal_nodes::{HostedOutput, HostedProcess};

#[link(wasm_import_module = "process")]
unsafe extern "C" {
    safe fn spawn_node(with_launcher: bool) -> u32;
    fn write_stdin(node: u32, bytes: *const u8, length: usize);
    /// Suspends the module until the node prints. Returns the length of the output, `HUNG`, or
    /// `EXITED` minus the exit code.
    safe fn await_stdout(node: u32, limit_ms: f64) -> i32;
    /// Returns the length of the output.
    safe fn select_stderr(node: u32) -> usize;
    /// Copies the output of the last `await_stdout` or `select_stderr`.
    fn copy_output(buffer: *mut u8);
    safe fn kill_node(node: u32);
}

const HUNG: i32 = -1;
const EXITED: i32 = -2;

struct Worker(u32);

pub(crate) fn spawn(with_launcher: bool) -> Box<dyn HostedProcess> {
    Box::new(Worker(spawn_node(with_launcher)))
}

fn output(length: usize) -> Vec<u8> {
    let mut buffer = vec![0; length];
    // SAFETY: the host writes exactly the length that it has just returned.
    unsafe { copy_output(buffer.as_mut_ptr()) };
    buffer
}

impl HostedProcess for Worker {
    fn write(&self, text: &str) {
        // SAFETY: the host copies the bytes before it returns.
        unsafe { write_stdin(self.0, text.as_ptr(), text.len()) };
    }

    fn read(&mut self, limit: Duration) -> HostedOutput {
        match await_stdout(self.0, limit.as_secs_f64() * 1e3) {
            HUNG => HostedOutput::Hung,
            status @ ..=EXITED => HostedOutput::Exited(EXITED - status),
            length => HostedOutput::Data(output(length.unsigned_abs() as usize)),
        }
    }

    fn stderr(&self) -> String {
        String::from_utf8_lossy(&output(select_stderr(self.0))).into_owned()
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        kill_node(self.0);
    }
}
