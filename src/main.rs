//! The `rehearsal` command.

mod huge_pages;

fn main() {
    let catalog = [rehearsal::protocols::catalog::CATALOG, &[rehearsal::nodes::ENTRY]].concat();
    rehearsal::cli::main_with_hook(&catalog, huge_pages::enable)
}
