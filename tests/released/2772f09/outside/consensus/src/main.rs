//! Every verb of `rehearsal`, for the libraries and, to compare them with, the protocols that are built in.

use rehearsal::protocols::catalog::CATALOG as BUILT_IN;
use rehearsal_consensus::OWN;

fn main() {
    rehearsal::cli::main(&[OWN, BUILT_IN].concat())
}
