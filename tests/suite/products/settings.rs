//! Checks that product-specific settings, such as Raft's etcd profile, behave like any other.

use rehearsal::sim::random::{Purpose, Seed, Stream};
use rehearsal::sim::time::Span;

use super::{load, traced};

fn minimal(protocol: &str) -> String {
    format!("protocol = '{protocol}'\nduration = '3s'\n")
}

#[test]
fn invalid_settings_are_explained() {
    for (setting, expected) in [
        ("load-balancing.conect_timeout=1s", "`connect_timeout`"),
        ("load-balancing.connect_timeout=0s", "greater than zero"),
        ("load-balancing.queue_timeout=0s", "greater than zero"),
        ("load-balancing.hash_function=crc3", "crc32"),
        ("load-balancing.addresses=['a', 'a']", "listed twice"),
        ("load-balancing={ queue_timeout = '1s', polcy = 'first' }", "`policy`"),
        ("raft.profile=etcd", "etcd-3.4"),
        ("raft={ profile = 'etcd-3.4', reads = 'lease' }", "exact timers"),
        ("raft={ profile = 'etcd-3.4', heartbeat = '0s' }", "greater than zero"),
    ] {
        let protocol = setting.split(['.', '=']).next().unwrap();
        let error = load(&minimal(protocol), &[setting]).expect_err(setting);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_setting_without_effect_gets_a_warning() {
    for (policy, warnings) in [("hash_ring", 0), ("random", 1)] {
        let set = format!("load-balancing={{ policy = '{policy}', hash_function = 'wt6' }}");
        let loaded = load(&minimal("load-balancing"), &[&set]).unwrap();
        assert_eq!((loaded.entry.review)(&loaded.plan.config, Span::ZERO).len(), warnings);
    }
}

#[test]
fn the_profile_reaches_single_nodes_and_embedded_protocols() {
    for protocol in ["raft", "controller"] {
        // Set the profile's defaults explicitly, so that its tick-based timers are the only
        // difference.
        let text = minimal(protocol)
            + protocol
            + " = { heartbeat = '100ms', election_timeout = '1s..2s', check_quorum = true, \
               leader_stickiness = true, reads = 'read-index', membership = 'single-server' }";
        let digest = |text: &str, set: &[&str]| traced(text, set).head.digest;
        let profile = format!("{protocol}.profile=etcd-3.4");
        let ticks = digest(&text, &[&profile]);
        assert_ne!(ticks, digest(&text, &[]));
        assert_eq!(ticks, digest(&minimal(protocol), &[&profile]));
        assert_ne!(ticks, digest(&text.replace("100ms", "50ms"), &[&profile]));
        let alone = text
            + "\n[cluster]\n"
            + (load(&minimal(protocol), &[]).unwrap().entry.roles)()[0].plural
            + " = 1";
        let (own, timers_only) =
            (format!("node.n1.{profile}"), format!("{protocol}.etcd_server=false"));
        assert_eq!(
            digest(&alone, &[&profile, &timers_only]),
            digest(&alone, &[&own, &timers_only])
        );
    }
}

#[test]
fn a_swarm_keeps_extension_keys() {
    let loaded = load(&minimal("raft"), &["raft.profile=etcd-3.4"]).unwrap();
    let rng = &mut Stream::new(Seed(1), Purpose::Pick, 0);
    let varied = (loaded.entry.vary)(&loaded.plan.config, rng, Span::millis(2), 3);
    assert_eq!(varied["profile"], "etcd-3.4");
}
