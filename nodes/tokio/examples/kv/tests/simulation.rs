//! Tests the store with and without its fsync.

use rehearsal_tokio::prelude::*;
use std::io;

struct Store<const FSYNC: bool>;

impl<const FSYNC: bool> App for Store<FSYNC> {
    const NAME: &str = "store";
    const SERVERS: u32 = 1;
    type Service = MapService;
    type Config = NoConfig;

    async fn server(_: Node) -> io::Result<()> {
        kv::serve("0.0.0.0:7000", "store.log", FSYNC).await
    }

    async fn client(_: Node, calls: Calls<MapService>) -> io::Result<()> {
        let mut client = kv::Client::connect("n1:7000").await?;
        let perform = async |operation| match operation {
            MapOp::Get(key) => client.get(key).await.map(RegisterReply::Value),
            MapOp::Put(key, value) => client.put(key, value).await.map(|()| RegisterReply::Done),
        };
        calls.serve(perform).await
    }
}

#[test]
fn the_store_is_linearizable() {
    Scenarios::new(entry::<Store<true>>()).check();
}

#[test]
fn the_default_test_shrinks_a_missing_fsync_to_one_crash() {
    let failure = Scenarios::new(entry::<Store<false>>()).regressions(None).run().unwrap_err();
    println!("{failure}");
    assert_eq!(failure.property.as_deref(), Some("linearizable"));
    assert!(failure.to_string().contains("&[entry::<Store<false>>()])"));
    let scenario = failure.scenario.unwrap();
    assert_eq!(scenario.matches("[[fault]]").count(), 1);
    assert!(scenario.contains("crash = \"n1\""));
    assert_eq!(try_check(&scenario, failure.seed, &[entry::<Store<true>>()]), Ok(()));
}

#[test]
fn a_scripted_crash_loses_only_unsynced_writes() {
    check_file("scenarios/crashes.toml", 0..20, &[entry::<Store<true>>()]);
    let scenario = include_str!("../scenarios/crashes.toml");
    let failure = try_check(scenario, 0..20, &[entry::<Store<false>>()]).unwrap_err();
    assert!(failure.contains("violated: linearizable"), "{failure}");
}

#[test]
fn guided_search_finds_the_missing_fsync() {
    use rehearsal_tokio::experiments::guided::Guided;
    use rehearsal_tokio::experiments::scenarios::{Request, load};

    let search = |entry| {
        let scenario = load(&Request::of("scenarios/search.toml"), &[entry]).unwrap();
        Guided::default().runs(100).search(&scenario).unwrap()
    };
    assert_eq!(search(entry::<Store<true>>()).verdict(), RunVerdict::Pass);
    let found = search(entry::<Store<false>>()).counterexample.unwrap();
    assert_eq!(found.record.head.violations[0].property, "linearizable");
}
