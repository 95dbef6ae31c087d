//! Code blocks in the documentation match the source files they name.

use crate::markdown::{documents, fences};
use crate::support::root;

#[test]
fn code_in_the_documents_stands_in_the_file_it_names() {
    let mut count = 0;
    for (path, text) in documents() {
        for fence in fences(&text) {
            let name =
                fence.before.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
            let Some(name) = name else { continue };
            let source = std::fs::read_to_string(root().join(name))
                .unwrap_or_else(|error| panic!("{} names {name}: {error}", path.display()));
            let block = fence.lines.join("\n");
            assert!(
                source.contains(&block),
                "{}: this block does not stand in {name}:\n{block}",
                path.display()
            );
            count += 1;
        }
    }
    assert!(count >= 8, "the guide shows code, and {count} blocks were found");
}
