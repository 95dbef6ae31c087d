//! Turns non-blocking socket operations into asynchronous ones.

use std::io::{self, ErrorKind};
use std::task::{Context, Poll, Waker, ready};

/// The tasks that wait for a socket to change.
#[derive(Debug, Default)]
pub(super) struct Waiters(Vec<Waker>);

impl Waiters {
    pub(super) fn add(&mut self, task: Option<&Waker>) {
        if let Some(task) = task.filter(|task| !self.0.iter().any(|known| known.will_wake(task))) {
            self.0.push(task.clone());
        }
    }

    /// Adds a task, if there is one, and returns `WouldBlock`.
    pub(super) fn block<T>(&mut self, task: Option<&Waker>) -> io::Result<T> {
        self.add(task);
        Err(ErrorKind::WouldBlock.into())
    }

    pub(super) fn wake(&mut self) {
        self.0.drain(..).for_each(Waker::wake);
    }
}

/// Polls an operation that calls [`Waiters::block`] if it cannot proceed. As in tokio, it uses the
/// task's budget, so that a loop over a socket that is always ready yields to other tasks.
pub(super) fn poll<T>(
    cx: &mut Context<'_>,
    operation: impl FnOnce(Option<&Waker>) -> io::Result<T>,
) -> Poll<io::Result<T>> {
    let budget = ready!(tokio::task::coop::poll_proceed(cx));
    match operation(Some(cx.waker())) {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Poll::Pending,
        result => {
            budget.made_progress();
            Poll::Ready(result)
        }
    }
}

/// Repeats such an operation until it proceeds.
pub(super) fn wait<T>(
    mut operation: impl FnMut(Option<&Waker>) -> io::Result<T>,
) -> impl Future<Output = io::Result<T>> {
    std::future::poll_fn(move |cx| poll(cx, &mut operation))
}
