//! The `rehearsal` command line, with the adapters added to the bundled protocols.

use rehearsal::protocols::catalog::CATALOG as BUILT_IN;
use rehearsal_consensus::OWN;

fn main() {
    rehearsal::cli::main(&[OWN, BUILT_IN].concat())
}
