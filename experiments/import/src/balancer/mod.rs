//! Builds a scenario of the `load-balancing` protocol from an HAProxy or nginx configuration.
//!
//! ```text
//! files --syntax--> directives --haproxy, nginx--> one pool of servers --> scenario
//! ```
//!
//! Any word of a configuration may be a secret. The scenario and the messages therefore contain
//! only numbers, known keywords, and the names of files, pools and servers.

mod directive;
mod files;
mod haproxy;
mod nginx;
mod pool;
mod scenario;

use std::path::{Path, PathBuf};

use rehearsal_experiments::error::Failure;
use rehearsal_scenarios::{Request, load_text};
use rehearsal_sim::catalog::Entry;

use files::Files;

/// The protocol of an imported configuration.
pub const PROTOCOL: &str = "load-balancing";

/// An imported configuration.
#[derive(Debug)]
#[non_exhaustive]
pub struct Import {
    /// The scenario, as TOML.
    pub scenario: String,
    /// The number of backends in the scenario.
    pub servers: u64,
    /// What the scenario omits or approximates, although it could change a result.
    pub warnings: Vec<String>,
}

/// Whether a file looks like an HAProxy or nginx configuration.
pub fn is_configuration(path: &Path) -> bool {
    // A pipe cannot be read twice.
    path.is_file()
        && path.extension().is_none_or(|extension| extension != "toml")
        && (Files::default().read(path))
            .is_ok_and(|file| haproxy::recognizes(&file.text) || nginx::recognizes(&file.text))
}

/// Imports the configuration in `paths`: files, folders, or `-` for standard input. `backend`
/// selects one of several pools. `catalog` must contain [`PROTOCOL`], to validate the scenario.
pub fn import(
    paths: &[PathBuf],
    backend: Option<&str>,
    catalog: &[Entry],
) -> Result<Import, Failure> {
    let mut files = Files::default();
    let sources = files.read_arguments(paths)?;
    let pool = match &sources[..] {
        [main] if nginx::recognizes(&main.text) => nginx::read(main, backend, &mut files)?,
        [first, ..] if nginx::recognizes(&first.text) => {
            let help = "name only the main file; its `include` directives are followed";
            return Err(Failure::new("nginx has one main configuration file", help));
        }
        all if all.iter().any(|file| haproxy::recognizes(&file.text)) => {
            haproxy::read(all, backend)?
        }
        _ => {
            let help = "name a haproxy.cfg or an nginx.conf; for traces or Envoy, use `services`";
            return Err(Failure::new("the input is not an HAProxy or nginx configuration", help));
        }
    };
    let import = scenario::write(pool)?;
    load_text(import.scenario.as_bytes(), &Request::of("imported scenario"), catalog)?;
    Ok(import)
}
