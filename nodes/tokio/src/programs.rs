//! Calls the functions of an [`App`], and decides what their results mean.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::service::{Operation, Service};
use tokio::time::Instant;

use crate::app::{App, Node};
use crate::calls::Calls;
use crate::host::lock;
use crate::session::{Session, Verbosity};

const RETURNED: &str = "`App::server` returned `Ok`, which ends all its tasks";

pub(crate) fn has_workload<A: App>() -> bool {
    !<A::Service as Service>::Operation::KINDS.is_empty()
}

pub(crate) async fn run_server<A: App>(node: Node<A::Config>) {
    let (session, start) = (Session::current(), Instant::now());
    lock(&session.exits).server(&node.name).is_down = false;
    let result = A::server(node.clone()).await;
    let reason = match &result {
        Ok(()) => RETURNED,
        Err(error) => intern(format!("`App::server` failed: {error}")),
    };
    node.host.report(|output| output.exit = Some(reason));
    if result.is_ok() && node.host.sigterm().get().is_some_and(|is_sent| *is_sent.borrow()) {
        return;
    }
    session.note_return("server", format!("on {}, {reason}", node.name));
    let has_bad_disk =
        session.has_bad_disk(lock(&session.exits).exit(&node.name, start.elapsed(), reason));
    if session.has_supervisor {
        return;
    }
    if has_bad_disk {
        let hint = "to restart it, set `supervisor.restart_after`";
        let name = &node.name;
        session.warn(&format!(
            "the program exited on {name}, whose disk is faulty: {reason} ({hint})"
        ));
    } else if result.is_err() || has_workload::<A>() {
        // The engine excuses a stall while servers are down, so a failed recovery would pass.
        let hint = "to allow this, set `supervisor.restart_after`";
        node.host.fail("server_exit", format!("{reason} ({hint})"));
    } else {
        session.warn(&format!("the program exited: {reason}"));
    }
}

/// Runs a client until it returns `Ok`. After an error it starts again, like a client of Jepsen.
pub(crate) async fn run_client<A: App>(
    me: NodeId,
    node: Node<A::Config>,
    calls: Calls<A::Service>,
) {
    let session = Session::current();
    let note_return = |message: &str| {
        session.note_return("client", format!("on {}, {message}", node.name));
        lock(&session.tally).returns.insert(node.index, message.to_owned());
    };
    lock(&session.clients).insert(me, false);
    let mut taken = 0;
    while let Err(error) = A::client(node.clone(), calls.clone()).await {
        let message = format!("`App::client` failed: {error}");
        if !has_workload::<A>() {
            return node.host.fail("client_error", message);
        }
        note_return(&message);
        if session.verbosity > Verbosity::Quiet {
            node.host.report(|output| output.logs.push(message));
        }
        if std::mem::replace(&mut taken, calls.taken()) == taken {
            // The client could not even connect. The delay keeps a closed loop from spinning.
            tokio::time::sleep(Duration::from_millis(1)).await;
            calls.fail_waiting();
        }
        calls.wait().await;
    }
    lock(&session.clients).insert(me, true);
    if has_workload::<A>() {
        note_return("`App::client` returned `Ok`");
    }
}

/// Returns a static copy of `text`, as the engine requires of exit reasons.
fn intern(text: String) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = lock(&TEXTS);
    let text = texts.get(text.as_str()).copied().unwrap_or_else(|| text.leak());
    texts.insert(text);
    text
}
