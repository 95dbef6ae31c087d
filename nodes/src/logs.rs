//! Captures the whole stderr of each node, for the results of a run.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::lock;

const MAX_BYTES: usize = 16 << 20;

/// Each node's name, and what its processes wrote to stderr.
pub type NodeLogs = Vec<(String, String)>;

thread_local! {
    static CAPTURE: RefCell<Option<BTreeMap<String, Log>>> = const { RefCell::new(None) };
}

/// The log of one node. It continues after a restart.
#[derive(Clone, Default)]
pub(crate) struct Log(Arc<Mutex<String>>);

impl Log {
    pub(crate) fn push(&self, line: &str) {
        let mut text = lock(&self.0);
        if text.len() < MAX_BYTES {
            text.extend([line, "\n"]);
            if text.len() >= MAX_BYTES {
                text.push_str(&format!("[rehearsal keeps the first {} MiB]\n", MAX_BYTES >> 20));
            }
        }
    }
}

/// Calls `work`, and also returns the logs of the last run that it made on this thread.
pub fn capture_stderr<R>(work: impl FnOnce() -> R) -> (R, NodeLogs) {
    CAPTURE.set(Some(BTreeMap::new()));
    let result = work();
    let logs = CAPTURE.take().into_iter().flatten();
    (result, logs.map(|(node, log)| (node, std::mem::take(&mut *lock(&log.0)))).collect())
}

/// The log of a node, if this thread is inside [`capture_stderr`].
pub(crate) fn of(node: &str) -> Option<Log> {
    CAPTURE.with_borrow_mut(|logs| Some(logs.as_mut()?.entry(node.to_owned()).or_default().clone()))
}

/// Discards the logs of an earlier run.
pub(crate) fn clear() {
    CAPTURE.with_borrow_mut(|logs| logs.iter_mut().for_each(BTreeMap::clear));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_is_cut_off_with_one_note() {
        let line = "x".repeat(MAX_BYTES / 2);
        let ((), logs) = capture_stderr(|| (0..4).for_each(|_| of("n0").unwrap().push(&line)));
        let lengths = Vec::from_iter(logs[0].1.lines().map(str::len));
        assert_eq!(lengths, [line.len(), line.len(), "[rehearsal keeps the first 16 MiB]".len()]);
        assert!(of("n0").is_none());
    }
}
