//! Rewrites the nested mappings of a YAML file, such as Flink's `config.yaml`, as properties.

/// Whether a file has the name of a YAML file, and a key that is indented below another.
pub(super) fn is_nested(name: &str, text: &str) -> bool {
    let has_child = |line: &str| line.starts_with(' ') && entry(line.trim()).is_some();
    matches!(name.rsplit_once('.'), Some((_, "yaml" | "yml"))) && text.lines().any(has_child)
}

/// Gives each value its dotted name, and keeps it on its line. An error never quotes the file.
pub(super) fn flatten(text: &str) -> Result<String, String> {
    let (mut flat, mut parents) = (String::new(), Vec::<(usize, &str)>::new());
    // The indentation of the latest value. Deeper lines continue it, and are left out.
    let mut open = usize::MAX;
    for (number, line) in text.lines().enumerate() {
        let (content, indent) = (line.trim(), line.len() - line.trim_start().len());
        if !(content.is_empty() || content.starts_with('#') || content == "---" || indent > open) {
            let is_item = content.starts_with("- ");
            // A list may be level with its key.
            parents.retain(|(outer, _)| *outer < indent || is_item && *outer == indent);
            let mut names = Vec::from_iter(parents.iter().map(|(_, name)| *name));
            let (name, value) = match entry(content) {
                Some((name, value)) => (Some(name), value),
                None if !names.is_empty() => (None, scalar(content)),
                None => {
                    return Err(format!(
                        "line {} does not have the form `name: value`",
                        number + 1
                    ));
                }
            };
            if let Some(name) = name.filter(|_| value.is_empty()) {
                parents.push((indent, name));
                open = usize::MAX;
            } else {
                names.extend(name);
                flat += &format!("{}={}", names.join("."), value.replace('\\', "\\\\"));
                open = indent;
            }
        }
        flat.push('\n');
    }
    Ok(flat)
}

fn entry(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(": ").or_else(|| Some((line.strip_suffix(':')?, "")))?;
    (!line.starts_with(['#', '-'])).then(|| (scalar(name), scalar(value)))
}

/// A value without its quotes or its comment.
fn scalar(text: &str) -> &str {
    let text = text.trim();
    let quoted =
        ['"', '\''].into_iter().find_map(|quote| text.strip_prefix(quote)?.split_once(quote));
    match quoted.or_else(|| text.split_once(" #")) {
        _ if text.starts_with('#') => "",
        Some((value, _)) => value.trim_end(),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::flatten;

    #[test]
    fn values_get_dotted_names_and_keep_their_lines() {
        let text = "---\na: # note\n  b.c: 5 s # note\n  d:\n    e: 'x # y'\n\n  f: C:\\g\n\
                    h:\n- 1\n- 2\ni: |\n  j: secret\nk: hdfs://n:1";
        let flat =
            "\n\na.b.c=5 s\n\na.d.e=x # y\n\na.f=C:\\\\g\n\nh=- 1\nh=- 2\ni=|\n\nk=hdfs://n:1\n";
        assert_eq!(flatten(text).unwrap(), flat);
        assert_eq!(
            flatten("a: 1\nb=2").unwrap_err(),
            "line 2 does not have the form `name: value`"
        );
    }
}
