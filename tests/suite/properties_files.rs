//! Kafka settings from `.properties` files.

use std::fs;

use rehearsal::protocols::catalog::CATALOG;
use rehearsal::protocols::kafka::Config;
use rehearsal::scenarios::{Loaded, Report, Request, load};

fn loaded(file: &str, table: &str, set: &[String]) -> Result<Loaded, Report> {
    let folder = tempfile::tempdir().unwrap();
    let scenario = folder.path().join("a.toml");
    let head =
        "protocol = 'kafka'\nduration = '1s'\n[kafka.broker]\nproperties = 'server.properties'";
    fs::write(&scenario, format!("{head}\n{table}")).unwrap();
    fs::write(folder.path().join("server.properties"), file).unwrap();
    load(&Request { set, ..Request::of(scenario.to_str().unwrap()) }, CATALOG)
}

#[test]
fn the_command_line_overrides_the_table_which_overrides_the_file() {
    let partitions = |table, set: &[String]| {
        let config =
            loaded("num.partitions=1\r\nnum.partitions : 2 ", table, set).unwrap().plan.config;
        config.0.downcast_ref::<Config>().unwrap().broker.num_partitions
    };
    assert_eq!(partitions("", &[]), 2);
    for table in ["num.partitions = 3", "'num.partitions' = 3"] {
        assert_eq!(partitions(table, &[]), 3);
        assert_eq!(partitions(table, &["kafka.broker.num.partitions=4".to_owned()]), 4);
    }
}

#[test]
fn other_settings_are_listed_without_their_values() {
    let file = "ssl.key.password=hunter2\nvendor.token=\\\n  hunter2\nlog.dirs=C:\\kafka\n";
    let warning = loaded(file, "", &[]).unwrap().remarks.to_string();
    assert!(warning.contains("log.dirs, ssl.key.password, vendor.token"), "{warning}");
    assert!(!warning.contains("hunter2"), "{warning}");
}

#[test]
fn mistakes_are_underlined_in_the_file() {
    for (line, expected) in [
        ("min.insync.replica=hunter2", "did you mean `min.insync.replicas`?"),
        ("num.partitions=many", "server.properties:3:16"),
        ("num.partitions=4000000", "server.properties:3:16"),
        ("[hunter2]", "line 3 does not have the form `name=value`"),
    ] {
        let file = format!("# hunter2\nssl.key.password=hunter2\n{line}\n");
        let error = loaded(&file, "", &[]).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
    }
}
