//! How the results of `App::client` become a history and a verdict.

use std::future::pending;
use std::io;

use rehearsal_tokio::prelude::*;
use tokio::time::sleep;

use super::{Record, Settings, millis};

/// One client that answers from its own memory, in the way that `program` selects.
struct Local;

impl App for Local {
    const NAME: &str = "local";
    const SERVERS: u32 = 1;
    const CLIENTS: u32 = 1;
    type Service = MapService;
    type Config = Settings;

    async fn server(_: Node<Settings>) -> io::Result<()> {
        pending().await
    }

    async fn client(node: Node<Settings>, calls: Calls<MapService>) -> io::Result<()> {
        node.count("starts", 1);
        let (program, mut values) = (node.config().program, [None; 2]);
        let perform = async |operation| {
            let (MapOp::Get(key) | MapOp::Put(key, _)) = operation;
            let value = &mut values[usize::from(key == 1 && program != SHARES_KEYS)];
            match (program, operation) {
                (FAILS, _) | (READS_FAIL, MapOp::Get(_)) => return Err(io::Error::other("reset")),
                (HANGS, _) => pending().await,
                (_, MapOp::Get(_)) => return Ok(RegisterReply::Value(*value)),
                (_, MapOp::Put(_, new)) => *value = Some(new),
            }
            Ok(RegisterReply::Done)
        };
        match program {
            CANNOT_CONNECT => Err(io::Error::other("refused")),
            _ => calls.timeout(millis(100)).serve(perform).await,
        }
    }
}

const WORKS: usize = 0;
const SHARES_KEYS: usize = 1;
const FAILS: usize = 2;
const HANGS: usize = 3;
const CANNOT_CONNECT: usize = 4;
const READS_FAIL: usize = 5;

fn local(program: usize) -> Record {
    let workload = "workload = { rate = '50/s', keys = 2, stop = '1s' }";
    let expect = "[[expect]]\nlinearizable = true";
    run::<Local>(&format!("duration = '2s'\nlocal.program = {program}\n{workload}\n{expect}"), 1)
}

#[test]
fn each_key_is_checked_as_a_register() {
    assert_eq!(local(WORKS).head.verdict, RunVerdict::Pass);
    assert_eq!(local(SHARES_KEYS).head.violations[0].property, "linearizable");
}

#[test]
fn writes_alone_do_not_show_linearizability() {
    let head = local(READS_FAIL).head;
    assert!(head.operations.ok > 5);
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
}

#[test]
fn a_scenario_without_expectations_checks_linearizability() {
    let text = |program| {
        let workload = "workload = { rate = '50/s', keys = 2 }";
        format!("protocol = 'local'\nduration = '1s'\nlocal.program = {program}\n{workload}")
    };
    check(&text(WORKS), 0..3, &[entry::<Local>()]);
    let panic = std::panic::catch_unwind(|| check(&text(SHARES_KEYS), 0..3, &[entry::<Local>()]));
    let failure = panic.unwrap_err().downcast::<String>().unwrap();
    assert!(
        failure.contains("violated: linearizable") && failure.contains("smallest"),
        "{failure}"
    );
}

#[test]
fn an_error_is_an_unknown_outcome_and_restarts_the_client() {
    let head = local(FAILS).head;
    assert!(head.operations.called > 20);
    assert_eq!(head.operations.unknown, head.operations.called);
    assert_eq!(head.metrics["starts"].unsigned_abs(), head.operations.called);
}

#[test]
fn operations_that_were_never_attempted_fail() {
    let operations = local(HANGS).head.operations;
    assert!(operations.unknown > 5 && operations.failed > 5, "{operations:?}");
    assert_eq!(operations.unknown + operations.failed, operations.called);
    let operations = local(CANNOT_CONNECT).head.operations;
    assert_eq!(operations.failed, operations.called);
}

#[test]
fn a_run_in_which_nothing_succeeds_names_the_error() {
    let head = local(CANNOT_CONNECT).head;
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
    let text = &head.expectations[0].measured;
    assert!(text.contains("on client1, `App::client` failed: refused"), "{text}");
}

#[test]
fn a_search_in_which_nothing_succeeds_names_the_error() {
    let settings = format!("[local]\nprogram = {CANNOT_CONNECT}");
    let test = Scenarios::new(entry::<Local>()).tables(&settings).regressions(None);
    let failure = test.cases(1).run().unwrap_err();
    assert!(failure.to_string().contains("`App::client` failed: refused"), "{failure}");
}

/// Clients without a workload.
struct Script;

impl App for Script {
    const NAME: &str = "script";
    type Service = NoService;
    type Config = Settings;

    async fn server(_: Node<Settings>) -> io::Result<()> {
        pending().await
    }

    async fn client(node: Node<Settings>, _: Calls<NoService>) -> io::Result<()> {
        sleep(millis(5)).await;
        match (node.name(), node.config().program) {
            ("client2", FAILS) => Err(io::Error::other("reset")),
            ("client2", HANGS) => pending().await,
            _ => Ok(()),
        }
    }
}

#[test]
fn without_a_workload_every_client_must_return_ok() {
    let script = |program| {
        let text =
            format!("duration = '1s'\nscript.program = {program}\n[[expect]]\nprogress = true");
        run::<Script>(&text, 1).head
    };
    assert_eq!(script(WORKS).verdict, RunVerdict::Pass);
    assert_ne!(script(HANGS).verdict, RunVerdict::Pass);
    assert_eq!(script(FAILS).violations[0].property, "client_error");
    assert!(script(FAILS).violations[0].message.contains("`App::client` failed: reset"));
}
