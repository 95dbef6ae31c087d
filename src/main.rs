//! The `rehearsal` command.

mod huge_pages;

fn main() {
    rehearsal::cli::main_with_hook(rehearsal::protocols::catalog::CATALOG, huge_pages::enable)
}
