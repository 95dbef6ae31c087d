//! The options of `maelstrom test`, with the names and defaults of Maelstrom and Jepsen.

use clap::{ValueHint, value_parser};
use rehearsal_sim::check::transactions::Level;

use crate::cli::{Failure, console, options};

const WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];
const OURS: &str = "Options that Maelstrom lacks";

#[derive(clap::Args, Debug)]
#[command(args_override_self = true, allow_negative_numbers = true)]
pub(super) struct Test {
    /// The program that each node runs
    #[arg(long, value_name = "PROGRAM", value_hint = ValueHint::ExecutablePath)]
    pub(super) bin: String,
    /// The requests that clients send
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv", value_parser = WORKLOADS)]
    pub(super) workload: String,
    /// Number of nodes, named from n0; overrides --nodes [default: five nodes, named from n1]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=100))]
    pub(super) node_count: Option<u32>,
    /// Node names, numbered without gaps from n0 or n1: `n1,n2,n3`
    #[arg(long, short, alias = "node", value_name = "LIST", value_delimiter = ',')]
    pub(super) nodes: Vec<String>,
    /// Number of clients; `2n` means two for each node
    #[arg(long, value_name = "N", default_value = "1n", value_parser = concurrency)]
    pub(super) concurrency: (u32, bool),
    /// Simulated seconds during which clients send requests
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u32).range(1..))]
    pub(super) time_limit: u32,
    /// Requests per second of all clients together
    #[arg(long, default_value = "5", value_parser = rate)]
    pub(super) rate: f64,
    /// Mean latency among nodes and services; 0 means 0.25 ms. Clients have none
    #[arg(long, value_name = "MILLIS", default_value_t = 0, value_parser = value_parser!(u32).range(..=360_000))]
    pub(super) latency: u32,
    /// Distribution of the latency
    #[arg(long, value_name = "TYPE", default_value = "constant", value_parser = ["constant", "uniform", "exponential"])]
    pub(super) latency_dist: String,
    /// Faults to inject: `partition`
    #[arg(long, value_name = "FAULTS", value_parser = nemesis)]
    pub(super) nemesis: Option<()>,
    /// Mean seconds between the start and the end of a partition, and until the next [default: 10]
    #[arg(long, value_name = "SECONDS", value_parser = interval)]
    pub(super) nemesis_interval: Option<f64>,
    /// The neighbors that broadcast suggests [default: grid]
    #[arg(long, value_name = "SPEC", value_parser = ["grid", "line", "total", "tree", "tree2", "tree3", "tree4"])]
    pub(super) topology: Option<String>,
    /// Isolation level of transactions [default: strict-serializable]
    #[arg(long, value_name = "MODEL", value_parser = level)]
    pub(super) consistency_models: Option<Level>,
    /// Fraction of requests that must succeed, from 0 to 1, or `total`
    #[arg(long, value_name = "EXPECTED", value_parser = availability)]
    pub(super) availability: Option<f64>,
    /// Number of keys in use at one time [default: 10; 4 for lin-kv]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(super) key_count: Option<u32>,
    /// Maximum number of operations in a transaction [default: 4]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=1000))]
    pub(super) max_txn_length: Option<u32>,
    /// Writes after which kafka and transactions replace a key [default: 16]
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(super) max_writes_per_key: Option<u32>,
    /// Print what the nodes write to stderr. The results of a single run always include it
    #[arg(long)]
    pub(super) log_stderr: bool,
    /// Number of runs, with consecutive seeds
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..))]
    pub(super) test_count: u64,

    /// Random seed [default: 1]
    #[arg(long, value_name = "N", value_parser = options::seed, help_heading = OURS)]
    pub(super) seed: Option<u64>,
    /// Check that the run is deterministic
    #[arg(long, conflicts_with = "test_count", help_heading = OURS)]
    pub(super) twice: bool,
    /// Print one JSON object instead of text
    #[arg(long, help_heading = OURS)]
    pub(super) json: bool,
    /// Print every check, and more faults
    #[arg(long, short, help_heading = OURS)]
    pub(super) verbose: bool,
    /// Open the report in a browser
    #[arg(long, help_heading = OURS)]
    pub(super) open: bool,
    /// Output folder [default: results]
    #[arg(long, value_name = "DIR", value_hint = ValueHint::DirPath, help_heading = OURS)]
    pub(super) out: Option<String>,

    // Maelstrom's other options are parsed only to explain why they are refused.
    #[arg(long, alias = "log-net-recv", hide = true)]
    log_net_send: bool,
    #[arg(long, hide = true)]
    nodes_file: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, default_missing_value = "", aliases = [
        "password", "ssh-private-key", "strict-host-key-checking", "no-ssh", "leave-db-running"
    ])]
    username: Option<String>,
    #[arg(long, hide = true)]
    logging_json: bool,
    #[arg(hide = true)]
    program_arguments: Vec<String>,
}

impl Test {
    pub(super) fn reject_unsupported(&self) -> Result<(), Failure> {
        let (what, help) = if let Some(word) = self.program_arguments.first() {
            let word = console::escape_controls(word);
            return Err(Failure::new(
                format!(
                    "`{word}` is not an option, and arguments for the program are not supported"
                ),
                "--bin takes one path; use a wrapper script to pass arguments",
            ));
        } else if self.log_net_send {
            (
                "--log-net-send and --log-net-recv are",
                "the report replays every message; to print them, replace `run` with \
                 `trace --kind send,deliver` in the command that the test prints",
            )
        } else if self.nodes_file.is_some() {
            ("--nodes-file is", "use --node-count N")
        } else if self.username.is_some() {
            ("the SSH options and --leave-db-running are", "remove them: all nodes are simulated")
        } else if self.logging_json {
            ("--logging-json is", "--json prints the results as JSON")
        } else {
            return Ok(());
        };
        Err(Failure::new(format!("{what} not supported"), help))
    }
}

/// Returns the number, and whether it is per node.
fn concurrency(text: &str) -> Result<(u32, bool), &'static str> {
    let number = text.strip_suffix('n').unwrap_or(text).parse().ok().filter(|number| *number > 0);
    let number =
        number.ok_or("expected a positive whole number, like 10, or 2n for two per node")?;
    Ok((number, text.ends_with('n')))
}

fn number_in(text: &str, min: f64, max: f64) -> Option<f64> {
    text.parse().ok().filter(|number| (min..=max).contains(number))
}

fn rate(text: &str) -> Result<f64, &'static str> {
    number_in(text, 0.0, 1e6).ok_or("expected a number from 0 to 1000000")
}

fn interval(text: &str) -> Result<f64, &'static str> {
    number_in(text, 0.01, 1e6).ok_or("expected a number from 0.01 to 1000000")
}

fn availability(text: &str) -> Result<f64, &'static str> {
    let fraction = if text == "total" { Some(1.0) } else { number_in(text, 0.0, 1.0) };
    fraction.ok_or("expected `total` or a number from 0 to 1")
}

fn nemesis(text: &str) -> Result<(), &'static str> {
    text.split(',').all(|fault| fault.trim() == "partition").then_some(()).ok_or(
        "only `partition` is supported; for crashes, pauses and other faults, add \
         `--set fault=...` to the command that the test prints",
    )
}

fn level(text: &str) -> Result<Level, String> {
    let name = if text == "strong-serializable" { "strict-serializable" } else { text };
    Level::named(name)
        .ok_or_else(|| format!("expected one of {}", Level::ALL.map(Level::name).join(", ")))
}
