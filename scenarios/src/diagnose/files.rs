//! Diagnostics for file access, `extends` and `--set`.

use crate::path::Path;
use crate::report::Finding;
use crate::source::Site;
use crate::suggest;

pub(crate) fn empty_file(site: Site) -> Finding {
    Finding::error(site, "this scenario is empty")
        .help("it needs at least protocol = \"...\" and duration = \"20s\"")
        .help("`rehearsal new PROTOCOL` creates a starter scenario")
}

pub(crate) fn bad_encoding(site: Site, error: &std::io::Error) -> Finding {
    Finding::error(site, "this file is not UTF-8 or UTF-16 text").help(error.to_string())
}

pub(crate) fn too_large(site: Option<Site>, name: &str, limit: u64) -> Finding {
    Finding::error_with_optional_site(
        site,
        format!("`{name}` is larger than the limit of {} MiB", limit >> 20),
    )
    .help("check that this is the right file, or shorten it")
}

pub(crate) fn variant_needs_table(site: Site, path: &Path, name: &str, table: &str) -> Finding {
    Finding::error(site, format!("`{name}` must be written as a table"))
        .help(format!("for example: {table}"))
        .help(format!("on the command line: --set '{path}={table}'"))
}

pub(crate) fn missing_file(site: Option<Site>, name: &str, near: Option<String>) -> Finding {
    let from = match &site {
        Some(_) => {
            "the file must be in the folder of the scenario that refers to it, or in a subfolder"
        }
        None => {
            "paths are relative to the current folder; bundled scenario names have no .toml \
             extension"
        }
    };
    let finding = Finding::error_with_optional_site(site, format!("file `{name}` not found"));
    finding.help(near.map_or(from.to_owned(), |near| format!("did you mean `{near}`?")))
}

pub(crate) fn is_folder(site: Option<Site>, name: &str) -> Finding {
    Finding::error_with_optional_site(site, format!("`{name}` is a folder"))
        .help("name one of the .toml files in it")
}

pub(crate) fn unreadable(site: Option<Site>, name: &str, why: &str) -> Finding {
    Finding::error_with_optional_site(site, format!("cannot read `{name}`: {why}"))
        .help("specify a readable text file")
}

pub(crate) fn file_outside_folder(site: Site) -> Finding {
    Finding::error(site, "a scenario cannot refer to a file outside its folder")
        .help("use a file in the same folder or a subfolder, like \"base.toml\"")
}

pub(crate) fn extends_cycle(site: Site, name: &str) -> Finding {
    Finding::error(site, format!("`{name}` extends itself"))
        .label("this completes the cycle")
        .help("remove one `extends` from the cycle")
}

pub(crate) fn set_without_value(site: Site) -> Finding {
    Finding::error(site, "`--set` requires a key and a value")
        .help("write --set key=value, like --set network.loss=0.05")
}

pub(crate) fn set_bad_key(site: Site) -> Finding {
    Finding::error(site, "invalid key").help("keys look like duration, network.loss or fault[0].at")
}

pub(crate) fn set_extends(site: Site) -> Finding {
    Finding::error(site, "`extends` cannot be overridden")
        .help("create a scenario file with this `extends`, and run that file")
}

pub(crate) fn set_into_value(site: Site, table: &Path, is_list: bool) -> Finding {
    if is_list {
        return Finding::error(site, format!("`{table}` is a list"))
            .help(format!("select an entry by index: {table}[0]"));
    }
    Finding::error(site, format!("`{table}` is not a table"))
        .help(format!("set the whole value: --set {table}=..."))
}

pub(crate) fn set_bad_index(site: Site, list: &Path, length: Option<usize>) -> Finding {
    match length {
        Some(0) | None => Finding::error(site, format!("`{list}` has no entries"))
            .help("an index must refer to an existing entry"),
        Some(1) => Finding::error(site, format!("`{list}` has only one entry"))
            .help(format!("the only valid index is {list}[0]")),
        Some(length) => Finding::error(site, format!("`{list}` has only {length} entries"))
            .help(format!("valid indexes are {list}[0] to {list}[{}]", length - 1)),
    }
}

/// Returns the entry of `names` that `name` is probably a misspelling of.
pub(crate) fn nearest_name(name: &str, names: &[String]) -> Option<String> {
    suggest::nearest(name, names.iter().map(String::as_str)).map(str::to_owned)
}
