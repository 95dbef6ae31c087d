//! Translates the timeouts and retries of the location that passes requests to an upstream.

use std::collections::BTreeMap;
use std::time::Duration;

use rehearsal_experiments::error::Failure;

use super::lexer::CHECK_SYNTAX;
use crate::balancer::directive::{Directive, Site, is_in};
use crate::balancer::pool::{Pool, Settings, Unmodelled, time};

/// The modules that use upstreams. Each prefixes its directives with its name.
const MODULES: &str = "proxy fastcgi uwsgi scgi grpc memcached";
const MODELLED: &str = "read_timeout timeout connect_timeout next_upstream next_upstream_tries";
const MODULE_UNMODELLED: &Unmodelled = &[
    ("next_upstream_timeout", "a time limit on retries"),
    ("cache", "caching"),
    ("request_buffering", "a request with an unbuffered body is not retried"),
    ("intercept_errors", "fallbacks through `error_page`"),
];
const UNMODELLED: &Unmodelled = &[
    ("limit_req limit_conn limit_rate", "rate limiting"),
    ("mirror auth_request", "subrequests"),
    ("error_page", "a fallback to a named location"),
    ("health_check", "set `checks` and `http_checks` to approximate it"),
    ("access_by_lua_block access_by_lua_file rewrite_by_lua_block rewrite_by_lua_file", "scripts"),
];

/// The relevant directives that are in force in a block, by name.
type Scope<'a> = BTreeMap<&'a str, &'a Directive>;

/// A directive such as `proxy_pass`.
struct Pass<'a> {
    site: &'a Site,
    module: &'a str,
    is_stream: bool,
    is_root: bool,
    scope: Scope<'a>,
}

/// Applies the settings of `location /`, or else of the first location that uses the pool.
pub(super) fn apply(
    context: &[Directive],
    upstream: &Site,
    pool: &mut Pool,
) -> Result<(), Failure> {
    check_spelling(context)?;
    let (scope, mut passes) = (enter(&Scope::new(), context), Vec::new());
    for block in context {
        find(block, &scope, &pool.name, &mut passes);
    }
    if passes.is_empty() {
        let note =
            "no `proxy_pass` names this upstream, so no location's timeouts or retries apply";
        pool.notes.add(upstream, note);
        passes.push(Pass {
            site: upstream,
            module: "proxy",
            is_stream: false,
            is_root: true,
            scope,
        });
    }
    let chosen = passes.iter().find(|pass| pass.is_root).unwrap_or(&passes[0]);
    let settings = chosen.settings()?;
    for other in &passes {
        if other.settings()? != settings {
            let note = format!(
                "other timeouts or retries apply here; the scenario follows {}",
                chosen.site
            );
            pool.notes.add(other.site, &note);
        }
    }
    pool.settings.extend(settings);
    chosen.note_unmodelled(pool);
    Ok(())
}

/// Rejects the mistakes that would hide a modelled directive: a typing error in its name, or a
/// missing `;` before it.
fn check_spelling(block: &[Directive]) -> Result<(), Failure> {
    let distance = |word: &str| {
        let (_, rest) = word
            .split_once('_')
            .filter(|(module, rest)| is_in(module, MODULES) && rest.len() < 32)?;
        MODELLED.split(' ').map(|known| strsim::osa_distance(rest, known)).min()
    };
    for line in block {
        if distance(line.word(0)) == Some(1) {
            return Err(line.site.error("a misspelt timeout or retry directive", CHECK_SYNTAX));
        } else if line.words.iter().skip(1).any(|word| distance(word) == Some(0)) {
            return Err(line.site.error("missing `;`", CHECK_SYNTAX));
        } else if is_in(line.word(0), "server location if limit_except") {
            check_spelling(&line.children)?;
        }
    }
    Ok(())
}

fn enter<'a>(outer: &Scope<'a>, block: &'a [Directive]) -> Scope<'a> {
    let lists = |table: &Unmodelled, name: &str| table.iter().any(|(list, _)| is_in(name, list));
    let is_relevant = |line: &Directive| match line.word(0).split_once('_') {
        Some(("error", "page")) => line.words.last().is_some_and(|page| page.starts_with('@')),
        Some((module, rest)) if is_in(module, MODULES) => {
            is_in(rest, MODELLED) || lists(MODULE_UNMODELLED, rest)
        }
        _ => lists(UNMODELLED, line.word(0)),
    };
    let mut scope = outer.clone();
    scope.extend(block.iter().filter(|line| is_relevant(line)).map(|line| (line.word(0), line)));
    scope
}

fn find<'a>(block: &'a Directive, outer: &Scope<'a>, upstream: &str, passes: &mut Vec<Pass<'a>>) {
    if !is_in(block.word(0), "server location if limit_except") {
        return;
    }
    let scope = enter(outer, &block.children);
    for line in &block.children {
        let target = line.word(1).split_once("://").map_or(line.word(1), |(_, rest)| rest);
        if let Some(module) = line.word(0).strip_suffix("_pass")
            && target
                .split(['/', '$'])
                .next()
                .is_some_and(|host| host.eq_ignore_ascii_case(upstream))
        {
            // Only the stream module passes from a `server` block.
            let is_stream = block.word(0) == "server";
            let is_root =
                matches!(block.words()[..], ["location", "/" | "^~/"] | ["location", "^~", "/"]);
            passes.push(Pass {
                site: &line.site,
                module,
                is_stream,
                is_root,
                scope: scope.clone(),
            });
        }
        find(line, &scope, upstream, passes);
    }
}

impl Pass<'_> {
    fn get(&self, name: &str) -> Option<&Directive> {
        self.scope.get(format!("{}_{name}", self.module).as_str()).copied()
    }

    fn settings(&self) -> Result<Settings, Failure> {
        let mut settings = Settings::new();
        let read = if self.is_stream { ("timeout", 600) } else { ("read_timeout", 60) };
        for (key, (name, default)) in
            [("timeout", read), ("connect_timeout", ("connect_timeout", 60))]
        {
            let value = match self.get(name) {
                Some(line) => line.site.time(line.word(0), &line.words[1..].join(" "), "s")?,
                None => Duration::from_secs(default),
            };
            settings.insert(key, time(value));
        }
        if let Some(line) = self.get("next_upstream_tries")
            && let tries @ 1.. = line.site.number(line.word(0), &line.words[1..].join(" "))?
        {
            settings.insert("retries", (tries - 1).to_string());
        }
        let words = self.conditions()?;
        let retry_on = match words.contains(&"off") {
            true => Vec::new(),
            false if self.is_stream => vec!["conn-failure"],
            // Simulated backends produce no other failure.
            false => ["error", "timeout", "http_503"]
                .into_iter()
                .filter(|one| words.contains(one))
                .collect(),
        };
        settings.insert("retry_on", format!("{retry_on:?}"));
        if words.contains(&"non_idempotent") {
            settings.insert("retry_non_idempotent", true.to_string());
        }
        Ok(settings)
    }

    /// The arguments of `proxy_next_upstream`.
    fn conditions(&self) -> Result<Vec<&str>, Failure> {
        let Some(line) = self.get("next_upstream") else { return Ok(vec!["error", "timeout"]) };
        let known = "on off error timeout denied invalid_header invalid_response not_found updating \
            non_idempotent http_403 http_404 http_429 http_500 http_502 http_503 http_504";
        let words = line.words().split_off(1);
        if words.is_empty() || !words.iter().all(|word| is_in(word, known)) {
            return Err(line
                .site
                .error(&format!("invalid value of `{}`", line.word(0)), CHECK_SYNTAX));
        }
        Ok(words)
    }

    fn note_unmodelled(&self, pool: &mut Pool) {
        if self.is_stream {
            pool.notes.add(self.site, "in `stream`, each connection is simulated as one request");
        }
        let is_on = |line: &Directive| !is_in(line.word(1), "off 0");
        for line in self.scope.values().filter(|line| is_on(line)) {
            pool.notes.add_listed(&line.site, line.word(0), UNMODELLED);
        }
        for (name, feature) in MODULE_UNMODELLED {
            let is_on_by_default = *name == "request_buffering";
            if let Some(line) = self.get(name).filter(|line| is_on(line) != is_on_by_default) {
                pool.notes
                    .add(&line.site, &format!("`{}` is not modelled ({feature})", line.word(0)));
            }
        }
    }
}
