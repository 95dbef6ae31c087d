//! Mistakes in a harness or a scenario do not pass silently.

use std::future::pending;
use std::io;
use std::process::Command;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use rehearsal_tokio::experiments::sim::record::RunSummary;
use rehearsal_tokio::prelude::*;
use rehearsal_tokio::{fs, net};
use tokio::time::sleep;

use super::{Any, Settings, millis, scenario};

const WORKS: usize = 0;
const SERVER_RETURNS: usize = 1;
const SERVER_FAILS: usize = 2;
const SERVER_FAILS_AT_FIRST: usize = 3;
const CLIENT_FAILS: usize = 4;
const SERVER_SYNCS: usize = 5;
const LISTENS_ON_LOOPBACK: usize = 6;
const READS_A_STATIC: usize = 7;
const INVENTS_A_VALUE: usize = 8;
const LISTENS: usize = 9;
const HANGS_AFTER_A_RESTART: usize = 10;
const FAILS_AFTER_A_RESTART: usize = 11;

const WORKLOAD: &str = "workload = { rate = '30/s', mix = { get = 1 } }";
const SUPERVISOR: &str = "supervisor.restart_after = '100ms'";

/// An empty map. `program` selects a mistake, mostly of `n2` or `client2`.
struct Empty;

impl App for Empty {
    const NAME: &str = "empty";
    type Service = MapService;
    type Config = Settings;

    async fn server(node: Node<Settings>) -> io::Result<()> {
        match (node.name(), node.config().program) {
            ("n2", SERVER_RETURNS) => {}
            ("n2", SERVER_FAILS) => return Err(io::Error::other("bad address")),
            ("n2", SERVER_FAILS_AT_FIRST) if node.incarnation() < 4 => {}
            ("n2", SERVER_SYNCS) => loop {
                sleep(millis(100)).await;
                fs::write("log", "entry").await?;
                fs::File::open("log").await?.sync_all().await?;
            },
            ("n2", LISTENS_ON_LOOPBACK) => {
                net::TcpListener::bind("127.0.0.1:80").await?.accept().await?;
            }
            ("n2", HANGS_AFTER_A_RESTART) if node.incarnation() > 0 => pending().await,
            ("n2", LISTENS | HANGS_AFTER_A_RESTART) => {
                let listener = net::TcpListener::bind("0.0.0.0:80").await?;
                loop {
                    listener.accept().await?;
                }
            }
            ("n2", FAILS_AFTER_A_RESTART) if node.incarnation() > 0 => {}
            ("n2", INVENTS_A_VALUE) => {
                fs::write("log", "entry").await?;
                node.terminated().await;
            }
            _ => node.terminated().await,
        }
        Ok(())
    }

    async fn client(node: Node<Settings>, calls: Calls<MapService>) -> io::Result<()> {
        static STARTS: AtomicU64 = AtomicU64::new(0);
        let mut value = None;
        match (node.name(), node.config().program) {
            ("client2", CLIENT_FAILS) => return Err(io::Error::other("wrong port")),
            (_, LISTENS_ON_LOOPBACK) => drop(net::TcpStream::connect("n2:80").await?),
            (_, LISTENS | HANGS_AFTER_A_RESTART) => {
                let connect = || net::TcpStream::connect("n2:80");
                let perform = async |_| connect().await.map(|_| RegisterReply::Value(None));
                return calls.serve(perform).await;
            }
            (_, READS_A_STATIC) => value = Some(STARTS.fetch_add(1, Relaxed)),
            (_, INVENTS_A_VALUE) => value = Some(1),
            _ => {}
        }
        calls.serve(async |_| Ok(RegisterReply::Value(value))).await
    }
}

fn text(program: usize, lines: &[&str]) -> String {
    format!("protocol = 'empty'\nduration = '2s'\nempty.program = {program}\n{}", lines.join("\n"))
}

fn head(program: usize, lines: &[&str]) -> RunSummary {
    run::<Empty>(&text(program, lines), 1).head
}

fn property_test(program: usize) -> Scenarios {
    let settings = format!("[empty]\nprogram = {program}\n[workload.mix]\nget = 1");
    Scenarios::new(entry::<Empty>()).tables(&settings).regressions(None).cases(4)
}

fn has_warning(head: &RunSummary, part: &str) -> bool {
    head.warnings().iter().any(|warning| warning.text.contains(part))
}

#[track_caller]
fn assert_undecided(head: &RunSummary, cause: &str) {
    assert_eq!(head.verdict, RunVerdict::Inconclusive);
    let found = head.expectations.iter().any(|one| one.measured.contains(cause));
    assert!(found, "{:?}", head.expectations);
}

#[test]
fn a_server_may_return_only_after_sigterm() {
    let violation = head(SERVER_RETURNS, &[WORKLOAD]).violations.remove(0);
    assert_eq!(violation.property, "server_exit");
    assert!(violation.message.starts_with("on n2, `App::server` returned `Ok`"));
    let stop = "[[fault]]\nat = '1s'\nstop = 'n2'";
    assert_eq!(head(WORKS, &[WORKLOAD, stop]).verdict, RunVerdict::Pass);
}

#[test]
fn a_restart_loop_that_never_ends_is_inconclusive() {
    let lines = [WORKLOAD, SUPERVISOR];
    let cause = "n2 is in a restart loop: `App::server`";
    assert_undecided(&head(SERVER_FAILS, &lines), &format!("{cause} failed: bad address"));
    assert_undecided(&head(SERVER_RETURNS, &lines), &format!("{cause} returned"));
    assert_eq!(head(SERVER_FAILS_AT_FIRST, &lines).verdict, RunVerdict::Pass);
}

const PAUSE: &str = "[[fault]]\nat = '1s'\nfor = '10ms'\npause = 'n1'";

const EARLY_PAUSE: &str = "[[fault]]\nat = '1ms'\nfor = '10ms'\npause = 'n1'";
const LASTING_PAUSE: &str = "[[fault]]\nat = '1ms'\npause = 'n1'";

#[test]
fn every_client_must_succeed_unless_a_fault_prevents_it() {
    let cause = "no operation of client2 succeeded: `App::client` failed: wrong port";
    assert_undecided(&head(CLIENT_FAILS, &[WORKLOAD]), cause);
    assert_undecided(&head(CLIENT_FAILS, &[WORKLOAD, PAUSE]), cause);
    let long = |program, fault| {
        run::<Empty>(&text(program, &[WORKLOAD, fault]).replace("'2s'", "'7s'"), 1).head
    };
    assert_undecided(&long(CLIENT_FAILS, EARLY_PAUSE), cause);
    // The faults may still explain these failures.
    assert_eq!(head(CLIENT_FAILS, &[WORKLOAD, EARLY_PAUSE]).verdict, RunVerdict::Pass);
    assert_eq!(long(CLIENT_FAILS, LASTING_PAUSE).verdict, RunVerdict::Pass);
    assert_eq!(long(WORKS, PAUSE).verdict, RunVerdict::Pass);
    let failure = property_test(CLIENT_FAILS).run().unwrap_err().to_string();
    assert!(failure.contains("inconclusive") && failure.contains(cause), "{failure}");
}

#[test]
fn a_disk_fault_excuses_an_exit_only_after_a_write_has_failed() {
    let fault = "[[fault]]\nat = '1s'\nfor = '500ms'\nwrite_error = 'n2'";
    assert_eq!(head(SERVER_FAILS, &[WORKLOAD, fault]).violations[0].property, "server_exit");
    assert_undecided(&head(SERVER_FAILS, &[WORKLOAD, SUPERVISOR, fault]), "restart loop");
    let excused = head(SERVER_SYNCS, &[WORKLOAD, fault]);
    assert_eq!(excused.verdict, RunVerdict::Pass);
    assert!(has_warning(&excused, "on n2, whose disk is faulty: `App::server` failed"));
}

#[test]
fn damage_to_another_disk_does_not_excuse_an_exit() {
    let rot = "[[fault]]\nat = '500ms'\nbit_rot = { nodes = 'n1', records = 1 }\noptional = true";
    let crash = "[[fault]]\nat = '1s'\ncrash = 'n2'\nrestart_after = '1ms'";
    let violations = head(FAILS_AFTER_A_RESTART, &[WORKLOAD, rot, crash]).violations;
    assert_eq!(violations[0].property, "server_exit");
}

#[test]
fn the_property_test_finds_a_server_that_hangs_after_a_restart() {
    let failure = property_test(HANGS_AFTER_A_RESTART).cases(16).run().unwrap_err().to_string();
    assert!(failure.contains("violated: progress"), "{failure}");
    property_test(LISTENS).check();
}

#[test]
fn a_stall_counts_from_the_last_retransmission_while_all_servers_run() {
    let violations = |program, lines: &[&str]| {
        let scenario = text(program, &[&[WORKLOAD], lines].concat()).replace("'2s'", "'30s'");
        Vec::from_iter(run::<Empty>(&scenario, 1).head.violations.into_iter().map(|it| it.property))
    };
    let restarts = "[[fault]]\nat = '1s'\nevery = '20s'\ncrash = 'n2'\nrestart_after = '1ms'";
    assert_eq!(violations(HANGS_AFTER_A_RESTART, &[restarts]), ["progress"]);
    assert_eq!(violations(LISTENS, &[restarts]), [""; 0]);
    assert_eq!(violations(LISTENS, &["[[fault]]\nat = '1s'\nkill = 'n2'"]), [""; 0]);
    assert_eq!(violations(LISTENS, &["network.loss = 0.99"]), [""; 0]);
}

#[test]
fn a_listener_on_loopback_is_named_if_it_refuses_a_connection() {
    assert!(has_warning(&head(LISTENS_ON_LOOPBACK, &[WORKLOAD]), "listens on 127.0.0.1:80"));
    assert!(!has_warning(&head(LISTENS, &[WORKLOAD]), "listens on"));
}

#[test]
fn a_violation_that_does_not_repeat_is_blamed_on_a_static() {
    let failure = |program| try_check(&text(program, &[WORKLOAD]), 2..3, &[entry::<Empty>()]);
    assert!(failure(INVENTS_A_VALUE).unwrap_err().contains("violated: linearizable"));
    let failure = failure(READS_A_STATIC).unwrap_err();
    assert!(failure.contains("violated: deterministic") && failure.contains("static"), "{failure}");
}

#[test]
fn a_violation_omits_the_losses_of_a_later_crash() {
    let message = |at| {
        let crash = format!("[[fault]]\nat = '{at}'\ncrash = 'n2'\nrestart_after = '1us'");
        head(INVENTS_A_VALUE, &[WORKLOAD, &crash]).violations.remove(0).message
    };
    assert!(message("1us").contains("n2 lost these changes"));
    assert!(!message("1s").contains("lost"));
}

#[test]
fn a_scenario_that_checks_nothing_is_inconclusive() {
    let failure = try_check(&text(WORKS, &[]), 0..1, &[entry::<Empty>()]).unwrap_err();
    assert!(failure.contains("add a `[workload]` or an `[[expect]]`"), "{failure}");
}

/// Runs the tests below whose names contain `name`, and returns what they print although they pass.
fn child_errors(name: &str, shrink_runs: &str) -> String {
    let mut child = Command::new(std::env::current_exe().unwrap());
    let child = child.args([name, "--ignored"]).env("REHEARSAL_SHRINK_RUNS", shrink_runs);
    let output = child.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    String::from_utf8(output.stderr).unwrap()
}

fn passing_tests(program: usize) {
    check(&text(program, &[WORKLOAD, LASTING_PAUSE]), 2..4, &[entry::<Empty>()]);
    if program == WORKS {
        property_test(program).check();
    }
}

#[test]
#[ignore = "the child process of another test"]
fn child_without_mistakes() {
    passing_tests(WORKS);
}

#[test]
#[ignore = "the child process of another test"]
fn child_with_a_failing_client() {
    passing_tests(CLIENT_FAILS);
}

#[test]
fn passing_tests_print_warnings() {
    let errors = child_errors("child_with_a_failing_client", "");
    let warning = "warning: no operation of client2 succeeded: `App::client` failed: wrong port";
    assert_eq!(errors.matches(warning).count(), 1, "{errors}");
    let errors = child_errors("child_without_mistakes", "");
    assert!(!errors.contains("warning"), "{errors}");
}

#[test]
#[ignore = "the child process of another test"]
fn child_with_a_static() {
    static CACHE: OnceLock<()> = OnceLock::new();
    let scenario = scenario("duration = '1s'", |_| async {
        if CACHE.set(()).is_ok() {
            sleep(millis(1)).await;
        }
        pending().await
    });
    check(&scenario, 0..2, &[entry::<Any>()]);
}

#[test]
fn a_static_that_only_the_first_run_sets_is_reported() {
    let errors = child_errors("child_with_a_static", "");
    assert!(errors.contains("the first run of `any` differed when repeated"), "{errors}");
}

#[test]
#[ignore = "the child process of another test"]
fn child_that_shrinks() {
    let test = || check(&text(SERVER_FAILS, &[WORKLOAD, PAUSE]), 0..1, &[entry::<Empty>()]);
    let failure = std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
    io::Write::write_all(&mut io::stderr(), failure.as_bytes()).unwrap();
}

#[test]
fn an_exhausted_shrinking_budget_names_its_variable() {
    assert!(child_errors("child_that_shrinks", "2").contains("set REHEARSAL_SHRINK_RUNS=20\n"));
    assert!(!child_errors("child_that_shrinks", "").contains("REHEARSAL_SHRINK_RUNS"));
}
