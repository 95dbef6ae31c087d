//! The `rehearsal` command.

fn main() {
    let catalog = [rehearsal::protocols::catalog::CATALOG, &[rehearsal::nodes::ENTRY]].concat();
    rehearsal::cli::main(&catalog)
}
