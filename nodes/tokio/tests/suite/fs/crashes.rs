//! What a crash leaves of synced and unsynced changes.

use std::time::Duration;

use rehearsal_tokio::fs::{self, File};
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, sleep};

use super::{outcomes, restart, restarts, scenario, sync, write_synced};

/// Late enough for the background writeback to happen with some seeds, but not with all.
fn crash() -> String {
    scenario("", &restart("crash", "3s"))
}

#[test]
fn a_synced_file_survives_with_its_new_directories() {
    let found = outcomes!(crash(), {
        fs::create_dir_all("a/b").await?;
        let start = Instant::now();
        write_synced("a/b/f", "data").await?;
        assert_eq!(start.elapsed(), Duration::from_millis(10));
    });
    assert_eq!(found, ["a/[b/[f=data]]"]);
}

#[test]
fn flushing_and_closing_do_not_sync() {
    let found = outcomes!(crash(), {
        let mut file = File::create("f").await?;
        file.write_all(b"data").await?;
        file.shutdown().await?;
    });
    assert_eq!(found, ["", "f=", "f=data"]);
}

#[test]
fn a_sync_covers_neither_other_files_nor_later_writes() {
    let found = outcomes!(crash(), {
        fs::write("other", "data").await?;
        let mut file = File::create("f").await?;
        file.write_all(b"one").await?;
        let clone = file.try_clone().await?;
        tokio::spawn(async move { clone.sync_data().await });
        sleep(Duration::from_millis(1)).await;
        file.write_all(b"two").await?;
    });
    assert_eq!(found[0], "f=one other=");
}

#[test]
fn overwriting_a_file_can_leave_it_empty() {
    let found = outcomes!(crash(), {
        write_synced("f", "old").await?;
        fs::write("f", "new").await?;
    });
    assert_eq!(found, ["f=", "f=new", "f=old"]);
}

#[test]
fn a_rename_does_not_sync_the_data() {
    let found = outcomes!(crash(), {
        write_synced("f", "old").await?;
        fs::write("tmp", "new").await?;
        fs::rename("tmp", "f").await?;
        sync(".").await?;
    });
    assert_eq!(found, ["f=", "f=new"]);
}

#[test]
fn a_rename_is_durable_only_after_a_sync_of_its_directory() {
    async fn replace(synced: &str) -> std::io::Result<()> {
        fs::create_dir("d").await?;
        write_synced("d/f", "old").await?;
        write_synced("d/tmp", "new").await?;
        fs::rename("d/tmp", "d/f").await?;
        sync(synced).await
    }
    let either = ["d/[f=new]", "d/[f=old tmp=new]"];
    assert_eq!(outcomes!(crash(), { replace("d/f").await? }), either);
    assert_eq!(outcomes!(crash(), { replace("/").await? }), either);
    assert_eq!(outcomes!(crash(), { replace("d").await? }), ["d/[f=new]"]);
}

#[test]
fn a_removed_file_can_return() {
    let found = outcomes!(crash(), {
        write_synced("f", "old").await?;
        fs::remove_file("f").await?;
    });
    assert_eq!(found, ["", "f=old"]);
}

#[test]
fn an_interrupted_append_leaves_a_prefix_and_sometimes_zeros() {
    let faults = restart("crash", "15ms") + &restart("crash", "1s");
    let mut found = Vec::new();
    for seed in 0..128 {
        let (_, listings) = restarts!(scenario("torn = 1", &faults), seed, {
            write_synced("f", "old").await?;
            let mut file = File::options().append(true).open("f").await?;
            file.write_all(b"new").await?;
            file.sync_all().await?;
        });
        assert_eq!(listings[0], listings[1], "the next crash does not move the tear");
        found.push(listings[0].replace("\\x00", "0"));
    }
    found.sort();
    found.dedup();
    assert_eq!(found, ["f=old", "f=old000", "f=oldn", "f=oldn00", "f=oldne", "f=oldne0"]);
}

#[test]
fn an_interrupted_overwrite_tears_between_sectors() {
    let found = outcomes!(scenario("torn = 1", &restart("crash", "15ms")), {
        write_synced("f", &"o".repeat(1024)).await?;
        let mut file = File::options().write(true).open("f").await?;
        file.write_all(&[b'n'; 1024]).await?;
        file.sync_all().await?;
    });
    let torn = |new: usize| format!("f={}{}", "n".repeat(new), "o".repeat(1024 - new));
    assert_eq!(found, [torn(512), torn(0)]);
}

#[test]
fn an_interrupted_sync_keeps_its_first_changes() {
    let found = outcomes!(scenario("survives = 0.5", &restart("crash", "15ms")), {
        write_synced("f", "old").await?;
        write_synced("f", "new").await?;
    });
    assert_eq!(found, ["f=", "f=new", "f=old"]);
}

#[test]
fn the_order_of_a_directory_varies() {
    let found = outcomes!(scenario("", &restart("kill", "1s")), {
        fs::write("a", "").await?;
        fs::write("b", "").await?;
        let first = fs::read_dir(".").await?.next_entry().await?.unwrap();
        fs::remove_file(first.path()).await?;
    });
    assert_eq!(found, ["a=", "b="]);
}

#[test]
fn a_file_too_large_for_memory_is_refused() {
    let (_, listings) = restarts!(scenario("", &restart("kill", "1s")), 0, {
        let error = File::create("f").await?.set_len(1 << 40).await.unwrap_err();
        assert!(error.to_string().contains("limited to 1 GiB"), "{error}");
    });
    assert_eq!(listings, ["f="]);
}
