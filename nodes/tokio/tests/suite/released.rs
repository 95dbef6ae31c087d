//! Programs written for a released version still compile, and keep their digests.

use rehearsal_tokio::prelude::*;

use programs::{FAULTS, Gossip, Store, WORKLOAD};

// The examples enable both features, so a build of the workspace has them.
#[cfg(all(feature = "axum", feature = "tonic"))]
#[allow(warnings, clippy::all, clippy::pedantic, reason = "generated code")]
#[path = "../../../../tests/released/ffaa1096/tokio/api.rs"]
#[rustfmt::skip]
mod api;

#[allow(unreachable_pub, reason = "frozen code")]
#[path = "../../../../tests/released/ffaa1096/tokio/programs.rs"]
#[rustfmt::skip]
mod programs;

fn digests<A: App>(name: &str, workload: &str) -> String {
    let digest = |seed| run::<A>(&format!("{FAULTS}{workload}"), seed).head.digest;
    (1..=3).map(|seed| format!("{name} {seed} {}\n", digest(seed))).collect()
}

#[test]
fn programs_keep_their_digests() {
    let found = [
        digests::<Store<true>>("store", WORKLOAD),
        digests::<Store<false>>("store-without-fsync", WORKLOAD),
        digests::<Gossip>("gossip", ""),
    ];
    let released = include_str!("../../../../tests/released/ffaa1096/tokio/digests.txt");
    assert_eq!(found.concat(), released);
}
