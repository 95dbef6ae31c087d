//! Runs the same generated operations on `tokio::fs` in a temporary folder and on the simulated
//! disk, and compares every result.

use std::io::SeekFrom;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

const HANDLES: usize = 3;

#[derive(Clone, Debug)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code))]
pub(super) struct Step {
    call: &'static str,
    paths: [String; 2],
    handles: [usize; 2],
    /// `read`, `write`, `append`, `truncate`, `create` and `create_new`.
    flags: [bool; 6],
    data: Vec<u8>,
    seek: SeekFrom,
}

const CALLS: &str = "open open open open clone read read write write write write_and_sync seek seek \
    set_len fstat close read_file read_to_string write_file write_file copy rename rename hard_link \
    remove_file create_dir create_dir create_dir_all remove_dir remove_dir_all read_dir metadata \
    try_exists canonicalize";

/// A path over a few names, so that paths collide. It never leaves the directory that it starts in.
fn path(rng: &mut StdRng) -> String {
    let mut path = String::new();
    for _ in 0..[1, 1, 1, 1, 2, 2, 3][rng.random_range(0..7)] {
        path += match rng.random_range(0..40) {
            0 => "/.",
            1 => "/a/..",
            2 => "//b",
            name => ["/a", "/b", "/c"][name % 3],
        };
    }
    match rng.random_range(0..100) {
        0 => path + "/" + &"x".repeat(256),
        1 => path + "\0",
        2..8 => path + "/",
        _ => path,
    }
}

fn steps(seed: u64) -> Vec<Step> {
    let (mut rng, calls) = (StdRng::seed_from_u64(seed), Vec::from_iter(CALLS.split_whitespace()));
    let step = |_| Step {
        call: calls[rng.random_range(0..calls.len())],
        paths: [(); 2].map(|()| path(&mut rng)),
        handles: [(); 2].map(|()| rng.random_range(0..HANDLES)),
        flags: [0.7, 0.7, 0.2, 0.2, 0.5, 0.1].map(|chance| rng.random_bool(chance)),
        data: (0..rng.random_range(0..12)).map(|_| rng.random_range(b'a'..=0x80)).collect(),
        seek: match (rng.random_range(0..3), rng.random_range(-8..16_i64)) {
            (0, offset) => SeekFrom::Start(offset.cast_unsigned()),
            (1, offset) => SeekFrom::Current(offset),
            (_, offset) => SeekFrom::End(offset),
        },
    };
    (0..100).map(step).collect()
}

/// Defines the same interpreter for either implementation.
macro_rules! interpreter {
    ($name:ident, $krate:ident) => {
        pub(super) mod $name {
            use std::io;
            use std::path::PathBuf;

            use tokio::io::{AsyncReadExt, AsyncSeekExt, AsyncWriteExt};
            use $krate::fs::{self, File};

            use super::{HANDLES, Step, show};

            /// Returns the result of each step.
            pub(super) async fn perform(root: &str, steps: &[Step]) -> Vec<String> {
                fs::create_dir(root).await.unwrap();
                let (mut files, mut results) = ([const { None }; HANDLES], Vec::new());
                for step in steps {
                    let result = match on_path(root, step, &mut files).await.transpose() {
                        Some(result) => result,
                        None => on_file(step, &mut files).await,
                    };
                    results
                        .push(result.unwrap_or_else(|error| format!("error {:?}", error.kind())));
                }
                results
            }

            async fn on_path(
                root: &str,
                step: &Step,
                files: &mut [Option<File>],
            ) -> io::Result<Option<String>> {
                let [path, other] = step.paths.clone().map(|path| format!("{root}{path}"));
                Ok(Some(match step.call {
                    "open" => {
                        let [read, write, append, truncate, create, create_new] = step.flags;
                        let mut options = File::options();
                        options.read(read).write(write).append(append).truncate(truncate);
                        let file = options.create(create).create_new(create_new).open(path).await?;
                        show(files[step.handles[0]].replace(file).is_some())
                    }
                    "read_file" => show(fs::read(path).await?),
                    "read_to_string" => show(fs::read_to_string(path).await?),
                    "write_file" => show(fs::write(path, &step.data).await?),
                    "copy" => show(fs::copy(path, other).await?),
                    // Two errors can apply here, and kernel versions may differ in which comes first.
                    "rename" if step.paths.iter().any(|path| path.len() > "/a/".len()) => show(
                        fs::rename(path.trim_end_matches('/'), other.trim_end_matches('/')).await?,
                    ),
                    "rename" => show(fs::rename(path, other).await?),
                    "hard_link" => show(fs::hard_link(path, other).await?),
                    "remove_file" => show(fs::remove_file(path).await?),
                    "create_dir" => show(fs::create_dir(path).await?),
                    "create_dir_all" => show(fs::create_dir_all(path).await?),
                    "remove_dir" => show(fs::remove_dir(path).await?),
                    "remove_dir_all" => show(fs::remove_dir_all(path).await?),
                    "read_dir" => {
                        fs::read_dir(&path).await.map(drop).map(show)? + &list(path.into()).await
                    }
                    "metadata" => {
                        show(fs::metadata(path).await.map(|it| it.is_file().then(|| it.len()))?)
                    }
                    "try_exists" => show(fs::try_exists(path).await?),
                    "canonicalize" => show(fs::canonicalize(path).await?.strip_prefix(root)),
                    _ => return Ok(None),
                }))
            }

            async fn on_file(step: &Step, files: &mut [Option<File>]) -> io::Result<String> {
                let Some(file) = &mut files[step.handles[0]] else {
                    return Ok("closed".to_owned());
                };
                let metadata = file.metadata().await?;
                Ok(match step.call {
                    "clone" => show(files[step.handles[1]] = Some(file.try_clone().await?)),
                    "close" => show(files[step.handles[0]] = None),
                    "read" => {
                        let mut buffer = step.data.clone();
                        show((file.read(&mut buffer).await?, buffer))
                    }
                    "write" | "write_and_sync" => {
                        let written = file.write_all(&step.data).await.is_ok();
                        let synced = step.call == "write" || file.sync_all().await.is_ok();
                        show((written, synced, file.flush().await.map_err(|error| error.kind())))
                    }
                    // The position in a directory depends on the file system.
                    "seek" if metadata.is_dir() => "closed".to_owned(),
                    "seek" => show(file.seek(step.seek).await?),
                    "set_len" => show(file.set_len(step.data.len() as u64).await?),
                    "fstat" => show(metadata.is_file().then(|| metadata.len())),
                    other => unreachable!("{other}"),
                })
            }

            /// Lists a tree as `directory/[file=contents]`, in sorted order.
            pub(in crate::fs) async fn list(directory: PathBuf) -> String {
                let (mut entries, mut items) = (fs::read_dir(directory).await.unwrap(), Vec::new());
                while let Some(entry) = entries.next_entry().await.unwrap() {
                    let name = entry.file_name().into_string().unwrap();
                    items.push(if entry.file_type().await.unwrap().is_dir() {
                        format!("{name}/[{}]", Box::pin(list(entry.path())).await)
                    } else {
                        match fs::read(entry.path()).await {
                            Ok(data) => format!("{name}={}", data.escape_ascii()),
                            Err(error) => format!("{name}: {error}"),
                        }
                    });
                }
                items.sort();
                items.join(" ")
            }
        }
    };
}

fn show(value: impl std::fmt::Debug) -> String {
    format!("{value:?}")
}

interpreter!(simulated, rehearsal_tokio);
interpreter!(real, tokio);

/// The simulated disk has Linux's errors on every platform.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "compares with Linux")]
fn generated_operations_have_the_same_results_as_on_linux() {
    use std::collections::BTreeSet;
    use std::sync::Mutex;

    use super::{restart, restarts, scenario};

    static RESULTS: Mutex<Vec<String>> = Mutex::new(Vec::new());
    static STEPS: Mutex<Vec<Step>> = Mutex::new(Vec::new());

    let sequences = std::env::var("FS_SEQUENCES").map_or(200, |text| text.parse().unwrap());
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let (mut succeeded, mut errors) = (BTreeSet::new(), BTreeSet::new());
    for seed in 0..sequences {
        let (steps, folder) = (steps(seed), tempfile::tempdir().unwrap());
        let root = folder.path().canonicalize().unwrap().join("root");
        let expected = runtime.block_on(real::perform(root.to_str().unwrap(), &steps));
        let tree = runtime.block_on(real::list(folder.path().to_owned()));
        STEPS.lock().unwrap().clone_from(&steps);
        // A kill loses nothing. Nor does a crash after the background writeback.
        let fault = if seed % 2 == 0 { restart("kill", "1s") } else { restart("crash", "40s") };
        let (_, listings) = restarts!(scenario("", &fault), seed, {
            let steps = STEPS.lock().unwrap().clone();
            let results = simulated::perform("/root", &steps).await;
            *RESULTS.lock().unwrap() = results;
        });
        let results = std::mem::take(&mut *RESULTS.lock().unwrap());
        for (index, (step, expected)) in steps.iter().zip(expected).enumerate() {
            assert_eq!(results[index], expected, "seed {seed}, step {index}: {step:?}");
            match expected.strip_prefix("error ") {
                Some(kind) => errors.insert(kind.to_owned()),
                None => expected != "closed" && succeeded.insert(step.call),
            };
        }
        assert_eq!(listings, [tree], "seed {seed}, after the restart");
    }
    assert_eq!(succeeded, CALLS.split_whitespace().collect());
    assert_eq!(errors.len(), 11, "{errors:?}");
}
