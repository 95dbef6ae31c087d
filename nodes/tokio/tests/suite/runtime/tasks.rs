//! tokio's timers, tasks and synchronization, and the life of a process.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rehearsal_tokio::prelude::*;
use tokio::sync::{Mutex, mpsc};
use tokio::task::{spawn_blocking, spawn_local, yield_now};
use tokio::time::{Instant, interval, sleep, timeout};

use super::{Any, finishes, millis, scenario};

#[test]
fn timers_follow_simulated_time() {
    finishes(|_| async {
        let start = Instant::now();
        sleep(millis(1_500)).await;
        assert_eq!(start.elapsed(), millis(1_500));
        assert!(timeout(millis(250), pending::<()>()).await.is_err());
        let mut ticks = interval(millis(100));
        for _ in 0..4 {
            ticks.tick().await;
        }
        assert_eq!(start.elapsed(), millis(2_050));
        Ok(())
    });
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn std_clocks_follow_the_node_and_its_faults() {
    let text = "duration = '5s'\n[[fault]]\nat = '1s'\nclock_jump = { nodes = 'n1', by = '1h' }";
    let scenario = scenario(text, |_| async {
        let (start, wall) = (std::time::Instant::now(), SystemTime::now());
        assert_eq!(wall, SystemTime::UNIX_EPOCH + Duration::from_secs(1_000_000_000));
        sleep(millis(2_000)).await;
        assert_eq!(start.elapsed(), millis(2_000));
        assert_eq!(wall.elapsed().unwrap(), millis(3_602_000));
        assert_eq!(spawn_blocking(move || start.elapsed()).await?, millis(2_000));
        assert_eq!(Instant::now().into_std(), std::time::Instant::now());
        Ok(())
    });
    let head = run::<Any>(&scenario, 1).head;
    assert_eq!((&head.violations[..], head.metrics["done"]), (&[][..], 1));
}

#[test]
fn an_idle_hour_takes_a_few_events() {
    let scenario = scenario("duration = '61m'\ncluster.servers = 5", |_| async {
        sleep(Duration::from_secs(3_600)).await;
        Ok(())
    });
    let head = run::<Any>(&scenario, 1).head;
    assert_eq!(head.metrics["done"], 5);
    assert!(head.events <= 5 * 6, "{} events", head.events);
}

#[test]
fn tasks_and_channels_work() {
    finishes(|_| async {
        let (sender, mut receiver) = mpsc::channel(1);
        for n in 1..=100 {
            let sender = sender.clone();
            tokio::spawn(async move { sender.send(n).await });
        }
        drop(sender);
        let mut sum = 0;
        while let Some(n) = receiver.recv().await {
            sum += n;
        }
        let local = std::rc::Rc::new(sum);
        assert_eq!(spawn_local(async move { *local }).await?, 5_050);
        Ok(())
    });
}

#[test]
fn blocking_tasks_run_in_order_and_take_no_time() {
    finishes(|node| async move {
        let (start, order) = (Instant::now(), Arc::new(std::sync::Mutex::new(Vec::new())));
        for round in 0..3 {
            let tasks = [0, 1].map(|n| {
                let (order, node) = (order.clone(), node.clone());
                spawn_blocking(move || {
                    order.lock().unwrap().push(2 * round + n);
                    tokio::spawn(async move { node.count("spawned", 1) })
                })
            });
            for task in tasks {
                task.await?.await?;
            }
        }
        assert_eq!(*order.lock().unwrap(), [0, 1, 2, 3, 4, 5]);
        assert_eq!(start.elapsed(), Duration::ZERO);
        Ok(())
    });
}

#[test]
fn a_task_that_never_waits_does_not_stop_the_clock() {
    finishes(|_| async {
        tokio::spawn(async {
            loop {
                yield_now().await;
            }
        });
        sleep(millis(5)).await;
        Ok(())
    });
}

#[test]
fn select_varies_by_seed() {
    let scenario = scenario("duration = '1s'", |node| async move {
        tokio::select! {
            () = async {} => node.count("branch", 1),
            () = async {} => node.count("branch", 2),
        }
        Ok(())
    });
    let branches = (0..16).map(|seed| run::<Any>(&scenario, seed).head.metrics["branch"]);
    assert_eq!(BTreeSet::from_iter(branches), BTreeSet::from([1, 2]));
}

#[test]
fn preemption_finds_a_race_that_fifo_order_hides() {
    let scenario = scenario("duration = '1s'", |_| async {
        let counter = Arc::new(Mutex::new(0));
        let tasks = [(); 4].map(|()| {
            let counter = counter.clone();
            tokio::spawn(async move {
                let read = *counter.lock().await;
                *counter.lock().await = read + 1;
            })
        });
        for task in tasks {
            task.await?;
        }
        assert_eq!(*counter.lock().await, 4, "lost update");
        Ok(())
    });
    assert!((0..100).all(|seed| run::<Any<false>>(&scenario, seed).head.violations.is_empty()));
    assert!((0..100).any(|seed| !run::<Any>(&scenario, seed).head.violations.is_empty()));
}

#[test]
fn a_crash_ends_all_tasks_and_discards_what_destructors_do() {
    struct Guard(Node<super::Settings>);
    impl Drop for Guard {
        fn drop(&mut self) {
            self.0.count("dropped", 1);
            tokio::spawn(async {});
            panic!("a real crash runs no destructor");
        }
    }
    let text = "duration = '5s'\n[[fault]]\nat = '1s'\ncrash = 'n1'\nrestart_after = '1s'";
    let scenario = scenario(text, |node| async move {
        let guard = Guard(node.clone());
        sleep(millis(2_000)).await;
        node.count("incarnation", node.incarnation());
        std::mem::forget(guard);
        Ok(())
    });
    let head = run::<Any>(&scenario, 1).head;
    assert_eq!(head.violations, []);
    assert_eq!((head.metrics["done"], head.metrics["incarnation"]), (1, 1));
    assert_eq!(head.metrics.get("dropped"), None);
}

#[test]
fn sigterm_waits_only_for_a_program_that_handles_it() {
    let text = "duration = '5s'\ncluster.servers = 2\n[[fault]]\nat = '1s'\nstop = ['n1', 'n2']";
    let scenario = scenario(text, |node| async move {
        match node.name() {
            "n1" => node.terminated().await,
            _ => sleep(millis(1_100)).await,
        }
        sleep(millis(200)).await;
        node.count("index", node.index() as u64);
        Ok(())
    });
    let metrics = run::<Any>(&scenario, 1).head.metrics;
    assert_eq!((metrics["done"], metrics["index"], metrics["stops_forced"]), (1, 0, 0));
}

#[test]
fn faults_target_the_reported_leader() {
    let text = "duration = '5s'\ncluster.servers = 3\n[[fault]]\nat = '1s'\ncrash = 'leader'";
    let scenario = scenario(text, |node| async move {
        assert_eq!(node.servers(), ["n1", "n2", "n3"]);
        node.set_status(if node.name() == "n2" { "leader" } else { "follower" }, 1);
        sleep(millis(2_000)).await;
        node.count("survivors", 1 << node.index());
        Ok(())
    });
    assert_eq!(run::<Any>(&scenario, 1).head.metrics["survivors"], 0b101);
}
