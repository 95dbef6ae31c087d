//! Tests of the event loop, the clients, logs, panics and determinism.

mod clients;
mod determinism;
mod diagnostics;
mod log_facts;
mod outages;
mod setup;
mod tasks;

use std::io;
use std::pin::Pin;
use std::sync::Mutex;

use rehearsal_tokio::experiments::prelude::{Record, Request, RunOptions, load_text};
use rehearsal_tokio::prelude::*;

type Main = Pin<Box<dyn Future<Output = io::Result<()>>>>;
type Start = Box<dyn Fn(Node<Settings>) -> Main + Send>;

static PROGRAMS: Mutex<Vec<Start>> = Mutex::new(Vec::new());

#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
struct Settings {
    program: usize,
}

impl protocol::Config for Settings {}

/// Runs one of `PROGRAMS` on each server. Sharing one `App` keeps the tests quick to compile.
struct Any<const PREEMPT: bool = true>;

impl<const PREEMPT: bool> App for Any<PREEMPT> {
    const NAME: &str = "any";
    const SERVERS: u32 = 1;
    const CLIENTS: u32 = 0;
    const ROLES: &[&str] = &["leader", "follower"];
    const METRICS: &[&str] = &["done"];
    const PREEMPT: bool = PREEMPT;
    type Service = NoService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        let main = PROGRAMS.lock().unwrap()[node.config().program](node.clone());
        main.await?;
        node.count("done", 1);
        Ok(())
    }
}

/// Returns a scenario in which each server runs `main`.
fn scenario<F>(text: &str, main: fn(Node<Settings>) -> F) -> String
where
    F: Future<Output = io::Result<()>> + 'static,
{
    let mut programs = PROGRAMS.lock().unwrap();
    programs.push(Box::new(move |node| Box::pin(main(node))));
    format!("protocol = 'any'\nany.program = {}\n{text}", programs.len() - 1)
}

/// Runs `main` on one server for ten seconds, and asserts that it returns.
#[track_caller]
fn finishes<F: Future<Output = io::Result<()>> + 'static>(main: fn(Node<Settings>) -> F) -> Record {
    let record = run::<Any>(&scenario("duration = '10s'", main), 1);
    assert_eq!(record.head.violations, []);
    assert_eq!(record.head.metrics["done"], 1);
    record
}

fn traced(scenario: &str, seed: u64) -> Record {
    let loaded = load_text(scenario.as_bytes(), &Request::of("test"), &[entry::<Any>()]).unwrap();
    (loaded.entry.run)(&loaded.plan, seed, &RunOptions::TRACED)
}

fn millis(millis: u64) -> std::time::Duration {
    std::time::Duration::from_millis(millis)
}
