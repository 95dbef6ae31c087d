//! Builds the tree of an nginx configuration, with its includes expanded.

use std::path::{Path, PathBuf};

use rehearsal_experiments::error::Failure;

use super::lexer::{CHECK_SYNTAX, Lexer};
use crate::balancer::directive::{Directive, Site, is_in};
use crate::balancer::files::{File, Files, has_wildcard};

/// The limit on nested blocks and includes.
const MAX_DEPTH: usize = 32;
/// The folders in which packages install the configuration.
const PREFIXES: [&str; 3] = ["/etc/nginx", "/usr/local/etc/nginx", "/usr/local/nginx/conf"];
/// Files that come with nginx and do not affect balancing.
const STOCK_FILES: &str = "mime.types fastcgi.conf fastcgi_params scgi_params uwsgi_params";

pub(in crate::balancer) fn recognizes(text: &str) -> bool {
    let mut lines = text.lines().filter_map(|line| line.split('#').next()).map(str::trim);
    lines.any(|line| {
        let (word, rest) = line.split_at(line.find([' ', '\t', '{']).unwrap_or(line.len()));
        let is_block = rest.is_empty() || rest.trim_start().starts_with('{');
        (is_block && is_in(word, "http stream events server"))
            || (is_in(word, "upstream worker_processes") && !rest.trim_start().starts_with('='))
            || (word == "include" && rest.ends_with(';'))
    })
}

/// Returns the top-level directives, and the includes whose file or folder is missing.
pub(super) fn parse(
    main: &File,
    files: &mut Files,
) -> Result<(Vec<Directive>, Vec<Site>), Failure> {
    if let Some(index) =
        main.text.lines().position(|line| line.starts_with("# configuration file /"))
    {
        let what = "this is the output of `nginx -T`, which joins several files";
        return Err(main.site(index + 1).error(what, "import nginx.conf itself"));
    }
    let installed =
        PREFIXES.into_iter().map(Path::new).find(|prefix| main.path.starts_with(prefix));
    let root = Path::new(".").join(installed.or(main.path.parent()).unwrap_or(Path::new("")));
    let open = Vec::from_iter(main.path.canonicalize());
    let mut parser = Parser { files, root, open, missing: Vec::new() };
    Ok((parser.block(&mut Lexer::new(main), None, 0)?, parser.missing))
}

struct Parser<'a> {
    files: &'a mut Files,
    /// The folder that relative includes start from.
    root: PathBuf,
    /// The chain of files that led to the current one.
    open: Vec<PathBuf>,
    missing: Vec<Site>,
}

impl Parser<'_> {
    /// Reads the block that was opened at `start`, or else a whole file.
    fn block(
        &mut self,
        lexer: &mut Lexer<'_>,
        start: Option<&Site>,
        depth: usize,
    ) -> Result<Vec<Directive>, Failure> {
        let mut block = Vec::new();
        loop {
            let (mut directive, end) = lexer.statement()?;
            let site = &directive.site;
            if depth > MAX_DEPTH {
                let what = format!("blocks and includes are nested more than {MAX_DEPTH} deep");
                return Err(site.error(&what, "flatten the configuration"));
            }
            match (&directive.words()[..], end, start) {
                ([], None, None) | ([], Some('}'), Some(_)) => return Ok(block),
                ([], None, Some(start)) => return Err(start.error("unclosed block", CHECK_SYNTAX)),
                ([], Some(end), _) => {
                    return Err(site.error(&format!("unexpected `{end}`"), CHECK_SYNTAX));
                }
                (["include", pattern], Some(';'), _) => {
                    block.extend(self.include(site, pattern, depth + 1)?);
                    continue;
                }
                (_, None | Some('}'), _) | (["include", _, _, ..], ..) => {
                    return Err(site.error("missing `;`", CHECK_SYNTAX));
                }
                ([name, ..], Some('{'), _) if name.ends_with("_by_lua_block") => {
                    lexer.skip_lua()?;
                }
                (_, Some('{'), _) => {
                    directive.children = self.block(lexer, Some(site), depth + 1)?;
                }
                _ => {}
            }
            block.push(directive);
        }
    }

    fn include(
        &mut self,
        site: &Site,
        pattern: &str,
        depth: usize,
    ) -> Result<Vec<Directive>, Failure> {
        // A copy of a server's configuration must not be mixed with that of the local nginx.
        let path = Path::new(pattern);
        let path =
            PREFIXES.iter().find_map(|prefix| path.strip_prefix(prefix).ok()).unwrap_or(path);
        let found = self.files.find(&self.root, path)?;
        let is_optional = path.starts_with("modules-enabled")
            || is_in(&path.to_string_lossy(), STOCK_FILES)
            || (has_wildcard(pattern) && self.root.join(path).parent().is_some_and(Path::is_dir));
        if found.is_empty() && !is_optional {
            self.missing.push(site.clone());
        }
        let mut directives = Vec::new();
        for path in found {
            let Some(real) = path.canonicalize().ok().filter(|real| real.is_file()) else {
                return Err(site.error(
                    "`include` names a broken link, folder, pipe or device",
                    "include regular files",
                ));
            };
            if self.open.contains(&real) {
                return Err(site.error("this `include` completes a cycle", "remove it"));
            }
            let file = self.files.read(&path)?;
            self.open.push(real);
            directives.extend(self.block(&mut Lexer::new(&file), None, depth)?);
            self.open.pop();
        }
        Ok(directives)
    }
}
