//! Translates the lines of an HAProxy backend. A later line overrides an earlier one.

use std::collections::BTreeMap;
use std::time::Duration;

use rehearsal_experiments::error::Failure;

use super::server::Options;
use super::syntax::CHECK_SYNTAX;
use crate::balancer::directive::{Directive, Site, is_in};
use crate::balancer::pool::{Pool, Server, time};

pub(super) struct Backend<'a> {
    pub(super) pool: Pool,
    section: &'a Directive,
    /// The last line for each setting that depends on others.
    last: BTreeMap<&'a str, &'a Directive>,
    timeouts: BTreeMap<&'a str, Duration>,
    default_server: Options<'a>,
    /// The line, address and options of each server or template.
    servers: Vec<(&'a Directive, &'a str, Options<'a>)>,
}

impl<'a> Backend<'a> {
    pub(super) fn new(section: &'a Directive) -> Backend<'a> {
        let name = section.word(1).to_owned();
        let mut pool =
            Pool { name, profile: "haproxy-2.6", policy: "round_robin", ..Pool::default() };
        pool.set("retries", 3);
        pool.set("redispatch", false);
        let (last, timeouts, servers) = Default::default();
        Backend { pool, section, last, timeouts, default_server: Options::DEFAULT, servers }
    }

    /// Applies a line, and returns whether it is one that the model covers.
    pub(super) fn apply(&mut self, line: &'a Directive) -> Result<bool, Failure> {
        let (site, pool) = (&line.site, &mut self.pool);
        match line.words()[..] {
            ["server", _, address, ref options @ ..]
            | ["server-template", _, _, address, ref options @ ..] => {
                let options = self.default_server.with(options, site, &mut pool.notes)?;
                self.servers.push((line, address, options));
            }
            ["server" | "server-template", ..] => {
                return Err(site.error("a server needs a name and an address", CHECK_SYNTAX));
            }
            ["default-server", ref options @ ..] => {
                self.default_server = self.default_server.with(options, site, &mut pool.notes)?;
            }
            ["timeout", name @ ("server" | "connect" | "queue" | "check"), ref value @ ..] => {
                self.timeouts.insert(name, site.time("timeout", &value.join(" "), "ms")?);
            }
            [old @ ("contimeout" | "srvtimeout"), value] => {
                let name = if old == "contimeout" { "connect" } else { "server" };
                self.timeouts.insert(name, site.time(old, value, "ms")?);
            }
            ["retries", ..] => pool.set("retries", site.number("retries", line.word(1))?),
            ["no", "option", "redispatch"] | ["option", "redispatch", "0"] => {
                pool.set("redispatch", false);
            }
            ["option", "redispatch", ref interval @ ..] | ["redispatch", ref interval @ ..] => {
                pool.set("redispatch", true);
                if !matches!(interval, [] | ["-1"]) {
                    pool.notes.add(site, "the interval of `option redispatch` is not modelled");
                }
            }
            ["http-request", "disable-l7-retry", "if", "METH_POST"]
            | ["http-request", "disable-l7-retry", "unless", "METH_GET"] => {
                pool.set("retry_non_idempotent", false);
            }
            ["http-request", name @ "disable-l7-retry"] => {
                self.last.insert(name, line);
            }
            ["option", kind, ..] if kind.ends_with("chk") || kind.ends_with("-check") => {
                self.last.insert("check", line);
                return Ok(kind == "httpchk");
            }
            [
                name @ ("mode" | "balance" | "hash-type" | "hash-balance-factor" | "retry-on"),
                ..,
            ] => {
                self.last.insert(name, line);
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    pub(super) fn finish(mut self) -> Result<Pool, Failure> {
        // A timeout of 0 is the same as none.
        self.timeouts.retain(|_, timeout| !timeout.is_zero());
        for (name, key) in [("server", "timeout"), ("connect", "connect_timeout")] {
            let unlimited = || "\"24h\"  # unlimited in the configuration".to_owned();
            self.pool.set(key, self.timeouts.get(name).copied().map_or_else(unlimited, time));
        }
        if let Some(timeout) = self.timeouts.get("queue") {
            self.pool.set("queue_timeout", time(*timeout));
        }
        if let Some(line) = self.last.get("balance") {
            self.pool.policy = self.policy(line)?;
        }
        if !self.is_set("mode", "http") {
            let note = "in TCP mode, each connection is simulated as one request";
            self.pool.notes.add(&self.section.site, note);
        } else if let Some(line) = self.last.get("retry-on") {
            self.retry_on(line);
        }
        for (line, address, options) in std::mem::take(&mut self.servers) {
            if !options.is_backup {
                self.add_servers(line, address, &options)?;
            }
        }
        Ok(self.pool)
    }

    fn is_set(&self, setting: &str, value: &str) -> bool {
        self.last.get(setting).is_some_and(|line| line.word(1) == value)
    }

    fn policy(&mut self, line: &Directive) -> Result<&'static str, Failure> {
        let (name, argument) = line.word(1).split_once('(').unwrap_or((line.word(1), ""));
        Ok(match name {
            "" | "roundrobin" => "round_robin",
            "static-rr" => "haproxy_static_rr",
            "leastconn" => "least_connections",
            "first" => "first",
            "random" => {
                if let Some(draws) = argument.strip_suffix(')').filter(|draws| !draws.is_empty()) {
                    self.pool.set("choices", line.site.number(name, draws)?);
                }
                "haproxy_random"
            }
            "uri" | "source" | "url_param" | "hdr" | "rdp-cookie" | "hash" => {
                if line.words() != ["balance", "uri"] {
                    self.pool
                        .notes
                        .add(&line.site, &format!("`balance {name}` hashes the workload's keys"));
                }
                self.hash_policy()?
            }
            _ => return Err(line.site.error("unknown `balance` algorithm", CHECK_SYNTAX)),
        })
    }

    fn hash_policy(&mut self) -> Result<&'static str, Failure> {
        let Some(line) = self.last.get("hash-type") else { return Ok("hash_modulo") };
        for word in &line.words()[1..] {
            match *word {
                "map-based" | "consistent" => {}
                "sdbm" | "djb2" | "wt6" | "crc32" => {
                    self.pool.set("hash_function", format!("{word:?}"));
                }
                "avalanche" => self.pool.set("hash_avalanche", true),
                _ => self.pool.notes.add(&line.site, "an unknown word of `hash-type` is ignored"),
            }
        }
        if line.word(1) != "consistent" {
            return Ok("hash_modulo");
        }
        if let Some(line) = self.last.get("hash-balance-factor")
            && let factor @ 1.. = line.site.number(line.word(0), line.word(1))?
        {
            self.pool.set("hash_balance_factor", factor);
        }
        Ok("hash_ring")
    }

    /// Omits the failures that simulated backends never produce, such as status 500.
    fn retry_on(&mut self, line: &Directive) {
        let has = |name: &str| {
            line.words.iter().any(|word| word == name || word == "all-retryable-errors")
        };
        let known = ["conn-failure", "empty-response", "response-timeout", "http_503"];
        let is_enabled =
            |name: &&str| *name == "conn-failure" || !self.last.contains_key("disable-l7-retry");
        let conditions = known.into_iter().filter(is_enabled);
        let conditions = conditions.filter(|name| has(name.trim_start_matches("http_")));
        self.pool.set("retry_on", format!("{:?}", Vec::from_iter(conditions)));
        let keywords = "retry-on none conn-failure empty-response response-timeout junk-response \
            0rtt-rejected all-retryable-errors";
        if line.words.iter().any(|word| !is_in(word, keywords) && word.parse::<u16>().is_err()) {
            self.pool.notes.add(&line.site, "an unknown word of `retry-on` is ignored");
        }
    }

    fn add_servers(
        &mut self,
        line: &Directive,
        address: &str,
        options: &Options<'_>,
    ) -> Result<(), Failure> {
        let site = &line.site;
        let mut settings = options.settings(self.check_timeout(site, options));
        if options.is_checked && self.is_set("check", "httpchk") {
            let is_elsewhere = options.checks_elsewhere(address);
            settings.insert("http_checks", (!is_elsewhere).to_string());
            if is_elsewhere {
                let note = "checks of another port or host are assumed to bypass the queue, and to \
                    pass on every running server";
                self.pool.notes.add(site, note);
            }
        }
        let weight = if options.is_disabled { 0 } else { options.weight };
        let server = |name| Server { site: site.clone(), name, weight, settings: settings.clone() };
        if line.word(0) == "server" {
            return self.pool.add(server(line.word(1).to_owned()));
        }
        let (first, last) = line.word(2).split_once('-').unwrap_or(("1", line.word(2)));
        (site.number(line.word(0), first)?..=site.number(line.word(0), last)?)
            .try_for_each(|number| self.pool.add(server(format!("{}{number}", line.word(1)))))
    }

    /// With `timeout check`, connecting may take the shorter of `timeout connect` and `inter`, and
    /// the response `timeout check`. Without it, the whole check may take `inter`.
    fn check_timeout(&mut self, site: &Site, options: &Options<'_>) -> Duration {
        let Some(&read) = self.timeouts.get("check") else { return options.inter };
        let connect =
            self.timeouts.get("connect").map_or(options.inter, |limit| options.inter.min(*limit));
        if !options.is_checked || !self.last.contains_key("check") {
            return connect;
        }
        if read != connect {
            let note = format!(
                "checks of an unreachable host fail after `timeout check`, not {connect:?}"
            );
            self.pool.notes.add(site, &note);
        }
        read
    }
}
