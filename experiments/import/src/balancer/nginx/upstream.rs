//! Translates an nginx `upstream` block: the servers and the policy.

use std::time::Duration;

use rehearsal_experiments::error::Failure;
use toml_writer::ToTomlValue;

use super::lexer::CHECK_SYNTAX;
use crate::balancer::directive::Directive;
use crate::balancer::pool::{Pool, Server, Settings, Unmodelled, time};

const UNMODELLED: &Unmodelled = &[
    ("keepalive", "connection pools"),
    ("sticky route ntlm", "sticky sessions"),
    (
        "least_time fair balancer_by_lua_block balancer_by_lua_file",
        "set `policy` to the nearest one",
    ),
    ("queue slow_start drain", "NGINX Plus"),
    ("check", "set `checks` to approximate it"),
    ("resolve resolver service state", "servers that change at run time"),
    ("backup", "the server is omitted"),
];

pub(super) fn read(upstream: &Directive) -> Result<Pool, Failure> {
    let name = upstream.word(1).to_owned();
    let mut pool = Pool { name, profile: "nginx-1.22", policy: "round_robin", ..Pool::default() };
    for line in &upstream.children {
        match line.words()[..] {
            [_, ref rest @ ..] if rest.contains(&"server") => {
                return Err(line.site.error("missing `;`", CHECK_SYNTAX));
            }
            ["server", _, ..] => add_server(line, &mut pool)?,
            ["least_conn"] => pool.policy = "least_connections",
            ["random"] => pool.policy = "weighted_random",
            ["random", "two"] | ["random", "two", "least_conn"] => pool.policy = "power_of_d",
            ["ip_hash"] | ["hash", _] | ["hash", _, "consistent"] => {
                pool.policy = if line.words.len() == 3 { "hash_ring" } else { "hash_modulo" };
                if line.word(1) != "$request_uri" {
                    pool.notes
                        .add(&line.site, &format!("`{}` hashes the workload's keys", line.word(0)));
                }
            }
            ["zone" | "keepalive_requests" | "keepalive_time" | "keepalive_timeout", ..] => {}
            _ if pool.notes.add_listed(&line.site, line.word(0), UNMODELLED) => {}
            _ => pool.notes.add(&line.site, "an unknown directive is ignored"),
        }
    }
    if pool.policy == "hash_ring" {
        let addresses = pool.servers.iter().map(|server| server.name.to_toml_value());
        let addresses = Vec::from_iter(addresses).join(", ");
        pool.set("addresses", format!("[{addresses}]"));
    }
    if pool.policy.starts_with("hash") {
        for server in pool.servers.iter().filter(|server| server.weight == 0) {
            pool.notes
                .add(&server.site, "`down` becomes weight 0, which can place keys differently");
        }
    }
    Ok(pool)
}

fn add_server(line: &Directive, pool: &mut Pool) -> Result<(), Failure> {
    let (site, parameters) = (line.site.clone(), &line.words()[2..]);
    let (mut weight, mut max_conns, mut max_fails) = (1, 0, 1);
    let mut fail_timeout = Duration::from_secs(10);
    for parameter in parameters {
        let (keyword, value) = parameter.split_once('=').unwrap_or((parameter, ""));
        match keyword {
            "weight" if site.number(keyword, value)? == 0 => {
                return Err(site.error("nginx rejects `weight=0`", "mark the server as `down`"));
            }
            "weight" => weight = site.number(keyword, value)?,
            "max_conns" => max_conns = site.number(keyword, value)?,
            "max_fails" => max_fails = site.number(keyword, value)?,
            "fail_timeout" => fail_timeout = site.time(keyword, value, "s")?,
            "down" => {}
            _ if pool.notes.add_listed(&site, keyword, UNMODELLED) => {}
            _ => return Err(site.error("unknown parameter of `server`", CHECK_SYNTAX)),
        }
    }
    if parameters.contains(&"backup") {
        return Ok(());
    }
    let mut settings = Settings::from([
        ("max_fails", max_fails.to_string()),
        ("fail_timeout", time(fail_timeout)),
    ]);
    if max_conns > 0 {
        settings.insert("max_connections", max_conns.to_string());
    }
    let weight = if parameters.contains(&"down") { 0 } else { weight };
    pool.add(Server { site, name: line.word(1).to_owned(), weight, settings })
}
