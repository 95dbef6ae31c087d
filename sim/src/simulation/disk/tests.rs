//! Tests of syncs, crashes and disk faults.

use super::damage::CrashOutcome;
use super::*;
use crate::random::{Probability, Purpose, Seed, Stream};

fn intact(disk: &Disk<u32, &'static str>) -> Vec<u32> {
    let value = |record: &RecoveredRecord<u32>| match record {
        RecoveredRecord::Intact(value) => *value,
        other => panic!("{other:?}"),
    };
    disk.durable().iter().map(value).collect()
}

#[test]
fn held_effects_wait_for_earlier_writes() {
    let mut disk = Disk::default();
    assert_eq!(disk.hold("nothing to wait for"), Some("nothing to wait for"));
    disk.submit_write(SimTime(1), Write::Append(1));
    assert_eq!(disk.hold("first"), None);
    assert!(disk.begin_sync());
    disk.submit_write(SimTime(2), Write::Append(2));
    assert_eq!(disk.hold("second"), None);
    assert!(!disk.begin_sync(), "one sync at a time");
    assert_eq!(disk.end_sync(SimTime(5)), Ok(1));
    assert_eq!((disk.release(), disk.release()), (Some("first"), None));
    assert!(disk.begin_sync());
    assert!(disk.end_sync(SimTime(9)).is_ok());
    assert_eq!(disk.release(), Some("second"));
    assert_eq!(intact(&disk), [1, 2]);
    disk.close("n1", SimTime(9));
}

#[test]
fn a_crash_loses_pending_writes_and_their_effects() {
    let mut disk = Disk::default();
    disk.submit_write(SimTime(1), Write::Append(1));
    disk.begin_sync();
    assert!(disk.end_sync(SimTime(2)).is_ok());
    disk.submit_write(SimTime(3), Write::Append(2));
    disk.hold("never");
    disk.begin_sync();
    assert_eq!(disk.crash(SimTime(4)), 1);
    assert_eq!((disk.release(), intact(&disk)), (None, vec![1]));
    disk.submit_write(SimTime(5), Write::Rewrite(vec![7, 8, 9]));
    disk.submit_write(SimTime(5), Write::Truncate { keep: 2 });
    disk.begin_sync();
    assert!(disk.end_sync(SimTime(6)).is_ok());
    assert_eq!(intact(&disk), [7, 8]);
    disk.close("n1", SimTime(8));
}

/// Creates a disk with these durable records.
fn with(records: &[u32]) -> Disk<u32, &'static str> {
    let mut disk = Disk::default();
    for record in records.iter() {
        disk.submit_write(SimTime(0), Write::Append(*record));
    }
    disk.begin_sync();
    disk.end_sync(SimTime(1)).unwrap();
    disk
}

fn rng(seed: u64) -> Stream {
    Stream::new(Seed(seed), Purpose::Remains, 0)
}

fn probability(p: f64) -> Probability {
    Probability::from_f64(p).unwrap()
}

#[test]
fn a_failed_sync_loses_pending_writes_and_their_effects() {
    let mut disk = with(&[1]);
    disk.submit_write(SimTime(2), Write::Append(2));
    disk.hold("for the first");
    disk.begin_sync();
    disk.submit_write(SimTime(3), Write::Append(3));
    disk.hold("for the second");
    disk.faults_mut().set_write_error(true);
    assert_eq!(disk.end_sync(SimTime(4)), Err(2));
    assert_eq!((disk.release(), intact(&disk), disk.begin_sync()), (None, vec![1], false));
    disk.faults_mut().set_write_error(false);
    // Writes submitted before the node is notified may depend on the lost ones, so they are lost
    // too.
    disk.submit_write(SimTime(4), Write::Append(9));
    assert_eq!((disk.hold("for what is lost"), disk.begin_sync()), (None, false));
    assert_eq!(
        (disk.acknowledge_failure(SimTime(5)), disk.acknowledge_failure(SimTime(5))),
        (1, 0)
    );
    assert_eq!(disk.release(), None);
    // After the notification, new writes directly follow the durable records.
    assert_eq!(disk.hold("at once"), Some("at once"));
    disk.submit_write(SimTime(5), Write::Append(4));
    assert!(disk.begin_sync());
    assert_eq!(disk.end_sync(SimTime(6)), Ok(1));
    assert_eq!(intact(&disk), [1, 4]);
    disk.close("n1", SimTime(7));
}

#[test]
fn effects_of_durable_writes_survive_a_failed_sync() {
    let mut disk = Disk::default();
    disk.submit_write(SimTime(0), Write::Append(1));
    disk.hold("durable");
    disk.begin_sync();
    disk.end_sync(SimTime(1)).unwrap();
    disk.submit_write(SimTime(2), Write::Append(2));
    disk.begin_sync();
    assert_eq!(disk.fail_sync(SimTime(3)), 1);
    assert_eq!(disk.release(), Some("durable"), "a paused node releases the effect late");
}

#[test]
fn capacity_limits_the_number_of_records() {
    let mut disk = with(&[1, 2]);
    disk.faults_mut().limit(3);
    let mut write = |writes: Vec<Write<u32>>| {
        for write in writes.into_iter() {
            disk.submit_write(SimTime(2), write);
        }
        disk.begin_sync();
        let end = disk.end_sync(SimTime(2));
        disk.acknowledge_failure(SimTime(2));
        (end, intact(&disk))
    };
    assert_eq!(write(vec![Write::Append(3)]), (Ok(1), vec![1, 2, 3]));
    assert_eq!(write(vec![Write::Append(4)]), (Err(1), vec![1, 2, 3]));
    // Capacity is checked write by write, so a truncation makes room for later appends.
    let makes_room = vec![Write::Truncate { keep: 1 }, Write::Append(5), Write::Append(6)];
    assert_eq!(write(makes_room), (Ok(3), vec![1, 5, 6]));
    assert_eq!(write(vec![Write::Rewrite(vec![1, 2, 3, 4])]), (Err(1), vec![1, 5, 6]));
    assert_eq!(write(vec![Write::Rewrite(vec![7, 8])]), (Ok(1), vec![7, 8]));
}

#[test]
fn a_full_disk_accepts_truncations() {
    let mut disk = with(&[1, 2]);
    disk.faults_mut().set_full(true);
    disk.submit_write(SimTime(2), Write::Truncate { keep: 1 });
    disk.begin_sync();
    assert_eq!(disk.end_sync(SimTime(3)), Ok(1));
    disk.submit_write(SimTime(4), Write::Append(3));
    disk.begin_sync();
    assert_eq!((disk.end_sync(SimTime(5)), disk.acknowledge_failure(SimTime(5))), (Err(1), 0));
    disk.faults_mut().set_full(true);
    disk.faults_mut().set_full(false);
    disk.submit_write(SimTime(6), Write::Append(3));
    disk.begin_sync();
    assert_eq!(disk.end_sync(SimTime(7)), Err(1), "the other fault is still active");
    assert_eq!(intact(&disk), [1]);
}

/// Crashes a disk with three durable records, three in the current sync and one more pending.
fn crashed(survives: f64, torn: f64, seed: u64) -> (CrashOutcome, Vec<RecoveredRecord<u32>>) {
    let mut disk = with(&[1, 2, 3]);
    (4..7).for_each(|record| disk.submit_write(SimTime(2), Write::Append(record)));
    disk.begin_sync();
    disk.submit_write(SimTime(3), Write::Append(7));
    let outcome =
        disk.persist_prefix(SimTime(4), probability(survives), probability(torn), &mut rng(seed));
    disk.crash(SimTime(4));
    disk.close("n1", SimTime(5));
    (outcome, disk.durable().to_vec())
}

#[test]
fn a_crash_keeps_a_prefix_of_the_current_sync() {
    let mut seen = [0; 4];
    for seed in 0..200 {
        let (outcome, disk) = crashed(0.5, 0.0, seed);
        let all: Vec<RecoveredRecord<u32>> = (1..8).map(RecoveredRecord::Intact).collect();
        let kept = usize::try_from(outcome.kept).unwrap();
        assert_eq!(disk, all[..3 + kept], "a prefix, and nothing of the next sync");
        seen[kept] += 1;
    }
    // 0, 1, 2 and 3 writes survive with probabilities 1/2, 1/4, 1/8 and 1/8.
    let near = |found: i32, share: i32| (found - share).abs() < 25;
    assert!(near(seen[0], 100) && near(seen[1], 50) && near(seen[2], 25) && near(seen[3], 25));
    assert_eq!(crashed(1.0, 1.0, 1).0, CrashOutcome { kept: 3, torn: false });
    assert_eq!(crashed(0.0, 0.0, 1).1.len(), 3);
}

#[test]
fn the_first_append_that_is_lost_may_be_torn() {
    let (outcome, disk) = crashed(0.0, 1.0, 7);
    assert_eq!(outcome, CrashOutcome { kept: 0, torn: true });
    assert_eq!(disk[3..], [RecoveredRecord::Torn]);
    let torn = (0..200).filter(|seed| crashed(0.0, 0.3, *seed).0.torn).count();
    assert!((40..80).contains(&torn), "{torn} of 200");
}

#[test]
fn only_appends_can_be_torn() {
    let mut disk = with(&[1, 2, 3]);
    disk.submit_write(SimTime(2), Write::Truncate { keep: 1 });
    disk.begin_sync();
    let always = Probability::ALWAYS;
    let outcome = disk.persist_prefix(SimTime(3), Probability::NEVER, always, &mut rng(1));
    assert_eq!((outcome, intact(&disk)), (CrashOutcome::default(), vec![1, 2, 3]));
}

#[test]
fn a_crash_keeps_nothing_of_a_failing_sync() {
    let mut disk = with(&[1]);
    disk.faults_mut().limit(1);
    disk.submit_write(SimTime(2), Write::Append(2));
    disk.begin_sync();
    let always = Probability::ALWAYS;
    let outcome = disk.persist_prefix(SimTime(3), always, always, &mut rng(1));
    assert_eq!((outcome, disk.durable().len()), (CrashOutcome::default(), 1));
}

#[test]
fn bit_rot_hits_each_record_once() {
    let mut disk = with(&[1, 2, 3, 4]);
    let rotten = |disk: &Disk<u32, &str>| {
        disk.durable().iter().filter(|record| **record == RecoveredRecord::Damaged).count()
    };
    assert!(!disk.is_damaged());
    assert_eq!((disk.rot_some(3, &mut rng(1)), rotten(&disk)), (3, 3));
    assert_eq!((disk.rot_some(3, &mut rng(2)), rotten(&disk)), (1, 4), "no more were readable");
    assert!(disk.is_damaged());
    disk.submit_write(SimTime(2), Write::Rewrite(vec![5]));
    disk.begin_sync();
    disk.end_sync(SimTime(3)).unwrap();
    assert!(!disk.is_damaged(), "a rewrite repairs the damage");
    assert!(!disk.rot(1) && disk.rot(0));
}

#[test]
fn a_misdirected_write_damages_two_records() {
    for draw in [0, u64::MAX] {
        let mut disk = with(&[1, 2, 3]);
        disk.faults_mut().misdirect(draw);
        disk.submit_write(SimTime(2), Write::Append(4));
        disk.submit_write(SimTime(2), Write::Append(5));
        disk.begin_sync();
        assert_eq!(disk.end_sync(SimTime(3)), Ok(2), "the sync succeeds");
        let mut expected: Vec<RecoveredRecord<u32>> =
            [1, 2, 3, 4, 5].map(RecoveredRecord::Intact).into();
        expected[if draw == 0 { 0 } else { 2 }] = RecoveredRecord::Damaged;
        expected[3] = RecoveredRecord::Damaged;
        assert_eq!(disk.durable(), expected);
    }
    let mut first = Disk::<u32, &str>::default();
    first.faults_mut().misdirect(5);
    first.submit_write(SimTime(2), Write::Append(4));
    first.begin_sync();
    first.end_sync(SimTime(3)).unwrap();
    assert_eq!(
        first.durable(),
        [RecoveredRecord::Damaged],
        "there was no other record to overwrite"
    );
}

#[test]
fn salvage_gets_the_original_of_each_defective_record() {
    let mut disk = with(&[1, 2, 3]);
    disk.rot(1);
    disk.faults_mut().begin_read_error(0, 0);
    disk.submit_write(SimTime(2), Write::Append(4));
    disk.begin_sync();
    disk.persist_prefix(SimTime(3), Probability::NEVER, Probability::ALWAYS, &mut rng(1));
    disk.crash(SimTime(3));
    let mut read = disk.read();
    disk.salvage(&mut read, |_, _| None);
    assert_eq!(read, disk.read());
    disk.salvage(&mut read, |written, defect| match defect {
        Defect::Unreadable => Some(written + 10),
        Defect::Corrupt => Some(written + 20),
        Defect::Torn => Some(written + 30),
    });
    assert_eq!(read, [11, 22, 3, 34].map(RecoveredRecord::Intact));
    assert!(disk.is_damaged(), "the disk still counts against the damage budget");
}
