//! Programs that the embedding application runs, such as the browser labs. Not a stable API.

use std::time::Duration;

use super::Watchdog;
use crate::failure::Failure;

/// Starts a node, with or without its launcher.
pub(crate) type Spawn = fn(with_launcher: bool) -> Box<dyn HostedProcess>;

/// One running node. Dropping it ends the node.
pub trait HostedProcess: Send {
    /// Writes to the node's stdin.
    fn write(&self, text: &str);
    /// Waits for more of the node's stdout. `limit` bounds the whole step.
    fn read(&mut self, limit: Duration) -> HostedOutput;
    /// The end of the node's stderr.
    fn stderr(&self) -> String;
}

/// The result of [`HostedProcess::read`].
#[non_exhaustive]
pub enum HostedOutput {
    /// Part of stdout.
    Data(Vec<u8>),
    /// The node exited with this code.
    Exited(i32),
    /// The step exceeded its limit.
    Hung,
}

/// Hosted programs run only in virtual time, so every read has a watchdog.
pub(super) fn receive(
    process: &mut dyn HostedProcess,
    watchdog: &Watchdog,
) -> Result<Vec<u8>, Failure> {
    match process.read(watchdog.limit) {
        HostedOutput::Data(chunk) => Ok(chunk),
        HostedOutput::Exited(code) => Err(Failure::Exited(format!("exited with code {code}"))),
        HostedOutput::Hung => Err(Watchdog::expired()),
    }
}
