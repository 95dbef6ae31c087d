//! Each disk fault of a scenario reaches the files.

use std::time::Duration;

use rehearsal_tokio::fs::{self, File};
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, sleep};

use super::{outcomes, restart, restarts, scenario, sync, write_synced};

fn window(fault: &str, at: &str, lasts: &str) -> String {
    format!("[[fault]]\nat = '{at}'\nfor = '{lasts}'\n{fault}\n")
}

#[test]
fn stalled_and_slow_disks_delay_a_sync() {
    for fault in ["disk_stall = 'n1'", "disk_slow = { nodes = 'n1', sync_latency = '1s' }"] {
        let faults = window(fault, "100ms", "1100ms") + &restart("crash", "2s");
        let (_, listings) = restarts!(scenario("", &faults), 0, {
            sleep(Duration::from_millis(200)).await;
            let start = Instant::now();
            write_synced("f", "data").await?;
            write_synced("millis", &start.elapsed().as_millis().to_string()).await?;
        });
        assert_eq!(listings, ["f=data millis=1000"], "{fault}");
    }
}

#[test]
fn a_failed_sync_loses_its_data_although_a_retry_succeeds() {
    for fault in ["write_error = 'n1'", "disk_full = 'n1'"] {
        let faults = window(fault, "1ms", "15ms") + &restart("crash", "50s");
        let found = outcomes!(scenario("", &faults), {
            let mut file = File::create("f").await?;
            let other = File::open("f").await?;
            file.write_all(b"lost").await?;
            assert!(file.sync_all().await.is_err());
            assert_eq!(fs::read("f").await?, b"lost");
            file.sync_all().await?;
            assert!(other.sync_all().await.is_err(), "each open file reports the error once");
            sync("f").await?;
            file.write_all(b"kept").await?;
            file.sync_all().await?;
        });
        assert_eq!(found, [r"f=\x00\x00\x00\x00kept"], "{fault}");
    }
}

#[test]
fn the_next_sync_reports_a_failed_writeback() {
    let faults = window("write_error = 'n1'", "20ms", "35s") + &restart("crash", "50s");
    let found = outcomes!(scenario("", &faults), {
        write_synced("f", "").await?;
        sleep(Duration::from_millis(20)).await;
        fs::write("f", "lost").await?;
        sleep(Duration::from_secs(40)).await;
        assert!(sync("f").await.is_err());
        write_synced("reported", "").await?;
    });
    assert_eq!(found, ["f= reported="]);
}

#[test]
fn a_sync_beyond_the_capacity_fails() {
    let found = outcomes!(scenario("capacity = 3", &restart("crash", "1s")), {
        write_synced("a", "data").await?;
        assert!(write_synced("b", "data").await.is_err());
    });
    assert_eq!(found[0], "a=data");
}

#[test]
fn bit_rot_changes_one_byte_that_is_still_in_use() {
    let rot = "[[fault]]\nat = '1s'\nbit_rot = { nodes = 'n1' }\n".to_owned();
    let faults = rot + &restart("crash", "2s") + &restart("crash", "3s");
    let mut found = Vec::new();
    for seed in 0..32 {
        let (_, listings) = restarts!(scenario("damage = 'beyond_budget'", &faults), seed, {
            write_synced("f", "overwritten").await?;
            write_synced("f", "000").await?;
        });
        assert_eq!(listings[0], listings[1], "the damage stays in place");
        found.extend(listings);
    }
    found.sort();
    found.dedup();
    assert_eq!(found, ["f=001", "f=010", "f=100"]);
}

#[test]
fn a_misdirected_write_changes_two_bytes() {
    let fault = "[[fault]]\nat = '15ms'\nmisdirected_write = 'n1'\n".to_owned();
    let found = outcomes!(
        scenario("damage = 'beyond_budget'", &(fault.clone() + &restart("crash", "1s"))),
        {
            write_synced("f", "").await?;
            write_synced("f", "00").await?;
        }
    );
    assert_eq!(found, ["f=02", "f=11", "f=20"]);
}

#[cfg(target_os = "linux")]
#[test]
fn a_read_error_lasts_until_the_next_restart() {
    let faults = window("read_error = 'n1'", "1s", "2s");
    let faults = faults + &restart("crash", "2s") + &restart("crash", "4s");
    let (_, listings) = restarts!(scenario("", &faults), 0, { write_synced("f", "data").await? });
    assert_eq!(listings, ["f: Input/output error (os error 5)", "f=data"]);
}

#[test]
fn a_wipe_removes_all_files() {
    let faults = restart("crash", "1s") + &restart("wipe", "2s");
    let text = scenario("damage = 'beyond_budget'", &faults);
    assert_eq!(restarts!(text, 0, { write_synced("f", "data").await? }).1, ["f=data", ""]);
}
