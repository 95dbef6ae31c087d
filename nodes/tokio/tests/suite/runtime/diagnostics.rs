//! Panics, logs, and the errors for common mistakes.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use rehearsal_tokio::experiments::sim::record::RowKind;
use rehearsal_tokio::prelude::*;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tracing::Instrument as _;

use super::{Any, Record, Settings, millis, scenario, traced};

#[track_caller]
fn violation<F: Future<Output = io::Result<()>> + 'static>(
    property: &str,
    main: fn(Node<Settings>) -> F,
) -> String {
    let violations = run::<Any>(&scenario("duration = '1s'", main), 1).head.violations;
    assert_eq!(violations[0].property, property);
    violations[0].message.clone()
}

/// The time in milliseconds, the node and the text of each log line.
fn logs(record: &Record) -> Vec<String> {
    let rows = record.trace.rows().filter(|row| row.kind == RowKind::Note).map(|row| row.to_row());
    rows.map(|row| format!("{} {} {}", row.at_ns / 1_000_000, row.node.unwrap(), row.text))
        .collect()
}

#[test]
fn a_panic_in_any_task_is_a_violation_with_its_location() {
    fn fail() {
        panic!("broken at line {}", line!());
    }
    let messages = [
        violation("panicked", |_| async {
            fail();
            Ok(())
        }),
        violation("panicked", |_| async {
            tokio::spawn(async { fail() });
            std::future::pending().await
        }),
        violation("panicked", |_| async {
            spawn_blocking(fail);
            std::future::pending().await
        }),
    ];
    for message in messages {
        let line = message.split("broken at line ").nth(1).unwrap().split(' ').next().unwrap();
        assert!(message.starts_with("on n1, a task panicked: broken"), "{message}");
        assert!(message.contains(&format!("(at {}:{line}:", file!())), "{message}");
    }
}

#[test]
fn a_task_that_spins_is_named() {
    use rehearsal_tokio::net::{TcpListener, TcpStream};
    use tokio::io::AsyncReadExt as _;

    let ignores_eof = violation("livelock", |_| async {
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        drop(TcpStream::connect("n1:80").await?);
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move { while stream.read(&mut [0]).await.is_ok() {} });
        std::future::pending().await
    });
    assert!(ignores_eof.contains(&format!("the task spawned at {}", file!())), "{ignores_eof}");
    assert!(ignores_eof.contains("spins"), "{ignores_eof}");
    let reconnects = violation("livelock", |_| async {
        while TcpStream::connect("unknown:80").await.is_err() {}
        Ok(())
    });
    assert!(reconnects.contains("spins"), "{reconnects}");
}

#[test]
fn shrinking_repeats_a_spinning_task_only_a_few_times() {
    static SPINS: AtomicU64 = AtomicU64::new(0);
    let scenario = scenario("", |_| async {
        SPINS.fetch_add(1, Relaxed);
        loop {
            tokio::task::coop::consume_budget().await;
        }
    });
    let settings = scenario.lines().nth(1).unwrap().replace("any.", "[any]\n");
    let test = Scenarios::new(entry::<Any>()).tables(&settings).regressions(None);
    let failure = test.run().unwrap_err().to_string();
    assert!(failure.contains("violated: livelock") && !failure.contains("panicked"), "{failure}");
    assert!(SPINS.load(Relaxed) < 40, "{SPINS:?}");
}

#[test]
fn a_violation_names_the_file_operations_that_a_crash_lost() {
    use rehearsal_tokio::fs;

    let message = |fault: &str| {
        let text = format!(
            "duration = '1s'\ndisk.sync_latency = '10ms'\n[[fault]]\n{fault}\nrestart_after = '1ms'"
        );
        let scenario = scenario(&text, |node| async move {
            assert_eq!(node.incarnation(), 0);
            fs::write("tmp", "new").await?;
            fs::File::open("tmp").await?.sync_all().await?;
            fs::rename("tmp", "state").await?;
            std::future::pending().await
        });
        run::<Any>(&scenario, 1).head.violations.remove(0).message
    };
    let after_sync = message("at = '11ms'\ncrash = 'n1'");
    assert!(after_sync.ends_with("before restart 1:\n  rename /tmp to state"), "{after_sync}");
    let in_sync = message("at = '5ms'\ncrash = 'n1'");
    assert!(in_sync.ends_with(":\n  create /tmp\n  write /tmp 0..3 \"new\""), "{in_sync}");
    assert!(!message("at = '11ms'\nkill = 'n1'").contains("lost"));
}

#[test]
fn work_between_waits_is_not_spinning() {
    super::finishes(|_| async {
        for _ in 0..3 {
            for _ in 0..100_000 {
                tokio::task::coop::consume_budget().await;
            }
            sleep(millis(1)).await;
        }
        Ok(())
    });
}

#[test]
fn real_sockets_and_files_name_their_replacement() {
    let socket = violation("unsupported", |_| async {
        tokio::net::UdpSocket::bind("127.0.0.1:0").await.map(drop)
    });
    assert!(socket.contains("`rehearsal_tokio::net`"), "{socket}");
    let file =
        violation("unsupported", |_| async { tokio::fs::read("Cargo.toml").await.map(drop) });
    assert!(file.contains("`rehearsal_tokio::fs`"), "{file}");
    let role = violation("panicked", |node| async move {
        node.set_status("primary", 1);
        Ok(())
    });
    assert!(role.contains("add the role \"primary\" to `App::ROLES`"), "{role}");
}

#[test]
#[ignore = "waits for ten seconds"]
fn a_deadlocked_blocking_task_is_reported() {
    let message = violation("unsupported", |_| async {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let task = spawn_blocking(|| receiver.blocking_recv());
        sleep(millis(1)).await;
        _ = sender.send(());
        task.await?.map_err(io::Error::other)
    });
    assert!(message.contains("`spawn_blocking` task ran for 10s"), "{message}");
}

#[test]
fn logs_have_their_node_and_time_and_leave_the_digest_unchanged() {
    let scenario = scenario("duration = '1s'\ncluster.servers = 2", |node| async move {
        let work = async {
            sleep(millis(10 * node.index() as u64 + 10)).await;
            tracing::info!(target: "app", term = 3, "elected");
            tracing::debug!("hidden by default");
        };
        work.instrument(tracing::info_span!("raft", id = node.index())).await;
        spawn_blocking(|| tracing::warn!(target: "app", "slow")).await?;
        Ok(())
    });
    let record = traced(&scenario, 1);
    let expected = [
        "10 0 INFO app: elected term=3, in raft id=0",
        "10 0 WARN app: slow",
        "20 1 INFO app: elected term=3, in raft id=1",
        "20 1 WARN app: slow",
    ];
    assert_eq!(logs(&record), expected);
    assert_eq!(record.head.digest, run::<Any>(&scenario, 1).head.digest);
}

#[test]
fn logs_survive_the_panic_that_follows_them() {
    let scenario = scenario("duration = '1s'", |_| async {
        tracing::error!(target: "app", "last words");
        panic!("gone")
    });
    assert_eq!(logs(&traced(&scenario, 1)), ["0 0 ERROR app: last words"]);
}

#[test]
fn a_server_may_fail_only_under_a_supervisor() {
    let message = violation("server_exit", |_| async { Err(io::Error::other("bad log")) });
    assert!(message.starts_with("on n1, `App::server` failed: bad log"), "{message}");

    let text = "duration = '1s'\nsupervisor.restart_after = '600ms'";
    let scenario = scenario(text, |_| async { Err(io::Error::other("bad log")) });
    let record = traced(&scenario, 1);
    assert_eq!((&record.head.violations[..], record.head.metrics["exits"]), (&[][..], 2));
    assert!(record.trace.rows().any(|row| row.to_row().text.contains("failed: bad log")));
}
