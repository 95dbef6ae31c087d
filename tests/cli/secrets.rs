//! The values of unmodelled settings appear in no output, wherever they were written.

use std::io::Read;

use crate::cli::support::TestDir;

const SECRET: &str = "hunter2";

/// Fails quickly, so that `sweep`, `shrink` and `explore` write counterexamples.
const BASE: &str = "\
protocol = 'kafka'
duration = '1s'
cluster.controllers = 1
workload.rate = '20/s'
expect = [{ metric.records_sent = { max = 0 } }]
kafka.broker.ssl.key.password = 'hunter2-base'
";

const SCENARIO: &str = r#"
extends = "base.toml"
node.producer1.kafka.producer.ssl.key.password = "hunter2-node"

[kafka]
topic = [{ confluent.token = "hunter2-topic" }]
consumer.properties = "client.properties"
source = { abort_every = 2 }
producer = { "ssl.key.password" = "hunter2-inline", transaction.timeout.ms = 5 }
broker.sasl.jaas.config = """
hunter2-long
"""
"#;

const MATRIX: &str = r#"
extends = "a.toml"
matrix."kafka.consumer.sasl.password" = ["hunter2-a", "hunter2-b"]
"#;

fn setup() -> TestDir {
    let dir = TestDir::new();
    dir.write("in/base.toml", BASE);
    dir.write("in/a.toml", SCENARIO);
    dir.write("in/matrix.toml", MATRIX);
    dir.write("in/swarm.toml", "extends = 'a.toml'\nheal = '500ms'\n[swarm]\nsizes = [3]");
    dir.write("in/client.properties", "ssl.key.password=hunter2-file\n");
    dir
}

/// The names and contents of all files but the inputs.
fn stored(dir: &TestDir) -> Vec<(String, String)> {
    let names = dir.tree("").into_iter().filter(|name| !name.starts_with("in/"));
    let read = |name: String| {
        let mut bytes = std::fs::read(dir.path(name.split(" -> ").next()?)).ok()?;
        if name.ends_with(".gz") {
            let packed = std::mem::take(&mut bytes);
            flate2::read::GzDecoder::new(&packed[..]).read_to_end(&mut bytes).unwrap();
        }
        Some((name, String::from_utf8_lossy(&bytes).into_owned()))
    };
    names.filter_map(read).collect()
}

#[test]
#[ignore = "full tier"]
fn no_subcommand_prints_or_stores_a_secret() {
    let dir = setup();
    let set = "--set kafka.producer.sasl.password=hunter2-set \
        --set=node.n1.kafka.broker={ssl.keystore.password=\"hunter2-table\"}";
    for command in [
        "run in/a.toml",
        "run in/a.toml --json",
        "run in/matrix.toml --seeds 0..2",
        "run in/a.toml --matrix kafka.consumer.ssl.key.password=hunter2-x,hunter2-y --point 2",
        "sweep in/matrix.toml --seeds 0..1 --junit junit.xml --no-shrink",
        "sweep in/swarm.toml --seeds 0..1",
        "sweep in/a.toml --seeds 0..2 --shard 1/1 --out shards --no-shrink",
        "compare in/a.toml --seeds 0..2 --set-a kafka.broker.ssl.a=hunter2-x --set-b kafka.broker.ssl.a=hunter2-y",
        "search in/a.toml --seeds 0..1 --vary kafka.broker.ssl.a=hunter2-x,hunter2-y --until metric.records_sent<0",
        "shrink in/a.toml --out small.toml",
        "explore in/swarm.toml --runs 2",
        "trace in/a.toml --format chrome --out trace.json",
    ] {
        let output =
            dir.run_line(&format!("{command} {}", set.replace('{', "'{").replace('}', "}'")));
        assert!(matches!(output.code, Some(0 | 1 | 3)), "{command}: {output:?}");
        assert!(output.err.contains("not modelled"), "{command}: {output:?}");
        assert!(!format!("{output:?}").contains(SECRET), "{command}: {output:?}");
    }
    let merged = dir.run_line("merge shards --no-shrink").exits(1);
    assert!(!format!("{merged:?}").contains(SECRET), "{merged:?}");
    let files = stored(&dir);
    for expected in ["report.html", "record.json.gz", "sweep.json", "shard.json", "junit.xml"] {
        assert!(files.iter().any(|(name, _)| name.ends_with(expected)), "{expected}");
    }
    for (name, text) in files {
        assert!(!name.contains(SECRET) && !text.contains(SECRET), "{name}");
    }
}

#[test]
fn errors_do_not_quote_a_secret() {
    let dir = setup();
    let header = "protocol = 'kafka'\nduration = '1s'\n";
    for (table, flag) in [
        ("kafka.producer = { ssl.key.password = 'hunter2', acks = 7 }", "seed=1"),
        ("kafka.producer.vendor.token = 'hunter2'", "seed=1"),
        ("kafka.producer.ssl.key.password = an unquoted hunter2\nduration = '2s'", "seed=1"),
        ("kafka.producer.ssl.key.password = \"hunter2\nnodes = 1", "seed=1"),
        ("expect = [{ progress = true, where.'kafka.broker.ssl.a' = 'hunter2' }]", "seed=1"),
        ("", "kafka.producer.ssl_key_password=hunter2"),
        ("", "kafka.producer={ ssl.key.password = 'hunter2', acks = 7 }"),
        ("", "pipeline.streams={ ssl.key.password = 'hunter2', suppress = }"),
    ] {
        dir.write("wrong.toml", format!("{header}{table}"));
        let output = dir.run(&["run", "wrong.toml", "--set", flag]).exits(2);
        assert!(!output.err.contains(SECRET), "{}", output.err);
    }
}

#[test]
fn the_error_for_a_misspelled_setting_quotes_its_value() {
    let dir = TestDir::new();
    for (protocol, setting) in [("kafka", "producer.linger.mss"), ("hadoop", "dfs.replicaton")] {
        let header = format!("protocol = '{protocol}'\nduration = '1s'\n");
        dir.write("right.toml", &header);
        dir.write("wrong.toml", format!("{header}{protocol}.{setting} = 37"));
        for line in
            ["run wrong.toml".into(), format!("run right.toml --set {protocol}.{setting}=37")]
        {
            let error = dir.run_line(&line).exits(2).err;
            assert!(error.contains("37") && !error.contains("hidden-"), "{error}");
        }
        let error =
            dir.run_line(&format!("run right.toml --set {protocol}.{setting}_token={SECRET}"));
        assert!(error.err.contains("`hidden-1` stands for your value"), "{error:?}");
        assert!(!error.err.contains(SECRET), "{error:?}");
    }
}

#[test]
fn modelled_values_stay_visible_and_the_command_reproduces_the_run() {
    let dir = setup();
    let line = "run in/a.toml --json --set kafka.producer.acks=1 --set kafka.producer.client.id=";
    let [secret, hidden] = ["hunter2", "hidden-1"].map(|id| dir.run_line(&format!("{line}{id}")));
    assert_eq!(secret.json()["digest"], hidden.json()["digest"]);
    let files = stored(&dir);
    let command = "--set kafka.producer.acks=1 --set kafka.producer.client.id=hidden-1";
    assert!(files.iter().any(|(_, text)| text.contains(command)));
}

#[test]
fn a_misplaced_secret_is_recognized_by_its_name() {
    let dir = setup();
    let header = "protocol = 'kafka'\nduration = '1s'\n";
    dir.write("joined.properties", "acks=all\\\nssl.key.password=hunter2\n");
    for text in [
        "[kafka.producer]\nssl.key.password = 'hunter2'\nssl.key.password = 'hunter2'",
        "[kafka]\nssl.key.password = 'hunter2'",
        "[workload]\nbasic.auth.user.info = 'a:hunter2'",
        "[pipeline.flink]\nproperties.ssl.key.password = 'hunter2'",
        "sasl.jaas.config=org.X required\n username=\"a\"\n password=\"hunter2\";",
        "ssl.keystore.key: hunter2",
        "kafka.producer.properties = 'joined.properties'",
    ] {
        dir.write("wrong.toml", format!("{header}{text}"));
        let output = dir.run(&["run", "wrong.toml"]).exits(2);
        assert!(!output.err.contains(SECRET), "{}", output.err);
    }
    for arguments in [
        "--set ssl.key.password=hunter2",
        "--set kafka.producer.ssl.key.password:hunter2",
        "--matrix kafka.producer.ssl.key.password:hunter2==",
        "kafka.producer.ssl.key.password=hunter2",
    ] {
        let output = dir.run_line(&format!("run in/a.toml {arguments}")).exits(2);
        assert!(!output.err.contains(SECRET), "{}", output.err);
    }
    dir.write("in/client.properties", "ssl.key.password=\nhunter2.abc=def\n");
    let output = dir.run_line("run in/a.toml");
    assert!(
        output.err.contains("client.properties:2") && !output.err.contains(SECRET),
        "{output:?}"
    );
}
