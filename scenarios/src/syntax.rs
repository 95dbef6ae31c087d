//! Diagnostics for invalid TOML, and for TOML values that scenarios do not support.

use crate::report::Finding;
use crate::source::Site;

pub(crate) fn error(site: Site, text: &str, message: &str) -> Finding {
    let word = &text[site.span()];
    let line = text[..site.start].rsplit('\n').next().unwrap_or_default();
    let after_equals = line.trim_end().ends_with('=');
    if text[site.start..].starts_with('\u{a0}') {
        return Finding::error(site, "unexpected no-break space").help("use an ordinary space");
    }
    if message == "duplicate key" {
        return Finding::error(site, format!("duplicate key `{word}`"))
            .help("remove one, or use [[...]] for a repeated table");
    }
    if message.starts_with("string values must be quoted") {
        if word.trim().is_empty() {
            return Finding::error(site, "missing value").help("add a value after `=`");
        }
        let finding = Finding::error(site, "invalid value");
        return if after_equals && !word.contains('"') {
            finding.help(format!("strings must be quoted: \"{word}\""))
        } else {
            finding
        };
    }
    Finding::error(site, format!("invalid TOML: {}", message.replace('`', "'")))
}

pub(crate) fn date(site: Site) -> Finding {
    Finding::error(site, "dates are not supported in scenarios")
        .help("simulated time starts at zero: use a duration, like \"5s\"")
}

pub(crate) fn unsupported_number(site: Site, text: &str) -> Finding {
    Finding::error(site, format!("unsupported number `{text}`")).help("use a finite number")
}

pub(crate) fn integer_too_large(site: Site) -> Finding {
    Finding::error(site, "integer does not fit in 64 bits").help("use a smaller number")
}

pub(crate) fn unquoted_quantity(site: Site) -> Finding {
    Finding::error(site, "invalid number").help("put a value with a unit in quotes: \"1_000/s\"")
}
