//! Only the `rehearsal` binary re-executes itself for huge pages; a library call never does.
//!
//! There is no test harness because this program also serves as the caller of the library.

use std::env;
use std::process::Command;

use rehearsal::cli::{self, Exit};
use rehearsal::protocols::catalog::CATALOG;

const ENTRY_POINT: &str = "REHEARSAL_TEST_ENTRY_POINT";

/// Runs a cluster of 500 servers and counts how often the program was loaded.
fn executions(command: &mut Command) -> usize {
    let folder = tempfile::tempdir().unwrap();
    let scenario = "protocol = \"ping\"\nduration = \"1ms\"\ncluster.servers = 500\n";
    std::fs::write(folder.path().join("large.toml"), scenario).unwrap();
    // With LD_SHOW_AUXV, the dynamic loader prints the auxiliary vector on every exec.
    command.env("LD_SHOW_AUXV", "1").env_remove("GLIBC_TUNABLES");
    let output = command.args(["run", "large.toml"]).current_dir(&folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).matches("AT_EXECFN:").count()
}

fn main() {
    match env::var(ENTRY_POINT).as_deref() {
        Ok("main") => cli::main(CATALOG),
        Ok(_) => assert_eq!(cli::run_args(CATALOG, env::args_os()), Exit::Held),
        Err(_) if cfg!(all(target_os = "linux", target_env = "gnu")) => {
            for name in ["main", "run_args"] {
                let mut caller = Command::new(env::current_exe().unwrap());
                assert_eq!(executions(caller.env(ENTRY_POINT, name)), 1, "cli::{name}");
            }
            assert_eq!(executions(&mut Command::new(env!("CARGO_BIN_EXE_rehearsal"))), 2);
        }
        Err(_) => {}
    }
}
