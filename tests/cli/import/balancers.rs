//! `rehearsal new load-balancing --from CONFIG`.

use rehearsal_test_support::path_or_skip;

use crate::cli::support::{CommandOutput, TestDir};

const HAPROXY: &str = include_str!("../../../examples/balancers/haproxy.cfg");
const NGINX: &str = include_str!("../../../examples/balancers/nginx.conf");
const COMMAND: &str = "new load-balancing --out - --from";

fn import(config: &str, flags: &str) -> CommandOutput {
    let dir = TestDir::new();
    dir.write("lb", config);
    dir.run_line(format!("{COMMAND} lb {flags}").trim())
}

/// Asserts that `text` contains each of the `|`-separated parts.
#[track_caller]
fn assert_has(text: &str, parts: &str) {
    for part in parts.split('|') {
        assert!(text.contains(part), "no {part} in:\n{text}");
    }
}

#[test]
fn a_haproxy_backend_is_chosen_and_inherits_its_defaults() {
    assert_has(&import(HAPROXY, "").exits(2).err, "which of the 2 backends|--backend|app, images");
    assert_has(&import(HAPROXY, "--backend www").exits(2).err, "`www`|app, images");
    assert_has(
        &import(HAPROXY, "--backend app").exits(0).out,
        "backends = 3|2,  # n1: app1|least_connections|connect_timeout = \"500ms\"|retries = 2|\
         \ntimeout = \"2s\"|redispatch = true|http_checks = true|max_connections = 20|\
         interval = \"1s\", timeout = \"1s\", fall = 2, rise = 2|lb:22: `backup`",
    );
    let images = import(HAPROXY, "--backend images").exits(0).out;
    assert_has(&images, "hash_ring|n4: cache4");
    assert!(!images.contains("http_checks") && !images.contains("max_connections"), "{images}");
}

#[test]
fn haproxy_defaults_are_reset_or_named_across_files() {
    let dir = TestDir::new();
    dir.write("conf/1.cfg", "defaults a\nretries 7\ndefaults b from a\nsrvtimeout 1500\ndefaults");
    dir.write("conf/2.cfg", "backend x from b\nserver s h:1\nbackend y\nserver s h:1");
    let scenario = |name| dir.run_line(&format!("{COMMAND} conf --backend {name}")).exits(0).out;
    assert_has(&scenario("x"), "retries = 7|\ntimeout = \"1500ms\"");
    assert_has(&scenario("y"), "retries = 3|\ntimeout = \"24h\"");
}

#[test]
fn haproxy_directives_are_translated_or_listed() {
    for (lines, expected) in [
        ("server b h:1 cookie backup weight 4#5", "4,  # n1: b"),
        ("server b h:1 disabled", "0,  # n1: b|kill = \"n2\""),
        (
            "server b h:1\nserver c h:1\ndefault-server maxconn 5",
            "lb:6: the servers differ in `max_",
        ),
        ("balance random(3)", "haproxy_random|choices = 3"),
        ("balance source\nhash-type consistent djb2\nhash-balance-factor 150", "djb2|factor = 150"),
        ("option redispatch\nno option redispatch", "redispatch = false"),
        ("retry-on 500 503 response-timeout", "retry_on = [\"response-timeout\", \"http_503\"]"),
        ("http-request disable-l7-retry if METH_POST", "retry_non_idempotent = false"),
        ("retry-on all-retryable-errors\nhttp-request disable-l7-retry", "on = [\"conn-failure\"]"),
        ("http-request disable-l7-retry if is_post", "covers POST requests"),
        ("option httpchk\ndefault-server check port 9", "http_checks = false|another port"),
        ("option httpchk\ntimeout check 7s\ndefault-server check", "timeout = \"7s\", fall"),
        ("timeout check 7s\ndefault-server check", "timeout = \"2s\", fall"),
        ("timeout sever 1s", "lb:3: an unknown directive"),
        ("stick on src\nretrys 2", "lb:3: `stick` is not modelled|lb:4: an unknown directive"),
    ] {
        let config = format!("listen x\nmode http\n{lines}\nserver a h:1");
        assert_has(&import(&config, "").exits(0).out, expected);
    }
}

#[test]
fn nginx_directives_are_translated_or_listed() {
    assert_has(
        &import(NGINX, "").exits(0).out,
        "nginx-1.22|least_connections|2,  # n1|max_fails = 3|fail_timeout = \"5s\"|retries = 1|\
         connect_timeout = \"500ms\"|\ntimeout = \"2s\"|[\"error\", \"timeout\", \"http_503\"]",
    );
    for (old, new, expected) in [
        ("2s;", "1m30s;", "\ntimeout = \"90s\""),
        ("http_503", "non_idempotent", "retry_non_idempotent = true"),
        ("error timeout http_503", "off", "retry_on = []|coarse_fail_timeout = true"),
        ("proxy_pass http://", "fastcgi_read_timeout 7; fastcgi_pass ", "\ntimeout = \"7s\""),
        ("weight=2", "weight=1000", "256,  # n1|scaled"),
        ("least_conn", "hash $request_uri consistent", "addresses = [\"127.0.0.1:8001\", "),
        ("listen", "location /a { proxy_pass http://app/; } listen", "lb:15: other|\"2s\""),
        (
            "listen",
            "log_by_lua_block { x = '}' -- it's }\n } limit_req a; listen",
            "16: `limit_req`",
        ),
        (
            "location /",
            "location = / { proxy_pass http://app; } location ^~ /",
            "\ntimeout = \"2s\"",
        ),
        ("listen", "error_page 502 = @other; listen", "`error_page` is not modelled"),
        ("events", "events { worker_connections 8; } events", "`worker_connections` is not"),
        ("events", "worker_processes auto; events", "each worker"),
    ] {
        assert_has(&import(&NGINX.replace(old, new), "").exits(0).out, expected);
    }
    let stream = import("stream { upstream a { server h:1; } server { proxy_pass a; } }", "");
    assert_has(&stream.exits(0).out, "\"600s\"|conn-failure");
}

#[test]
fn nginx_includes_resolve_within_the_copied_folder() {
    let dir = TestDir::new();
    dir.write("copy/nginx.conf", "http { include /etc/nginx/conf.d/*.conf;\ninclude lost; }");
    dir.write("copy/conf.d/a.conf", "upstream a { include servers/*; }");
    for name in ["b", "a", ".hidden"] {
        dir.write(&format!("copy/servers/{name}"), format!("server {name}:80;"));
    }
    let scenario = dir.run_line(&format!("{COMMAND} copy")).exits(0).out;
    assert_has(&scenario, "backends = 2|n1: a:80|nginx.conf:2: the files of this `include`");
}

#[test]
fn cyclic_oversize_and_exponential_includes_are_refused() {
    let dir = TestDir::new();
    dir.write("cycle", "include ./lb;");
    dir.write("large", " ".repeat(5 << 20));
    for level in 0..20 {
        dir.write(&format!("f{level}"), format!("include f{};", level + 1).repeat(10));
    }
    for (name, cause) in [
        ("cycle", "cycle:1: this `include` completes a cycle"),
        ("large", "limit of 4 MiB"),
        ("f0", "limit of 20000 included files"),
        (".", "folder, pipe or device"),
    ] {
        dir.write("lb", format!("http {{ include {name}; }}"));
        assert_has(&dir.run_line(&format!("{COMMAND} lb")).exits(2).err, cause);
    }
}

#[test]
fn errors_name_the_cause_and_quote_no_value() {
    for (config, cause) in [
        ("SECRET", "not an HAProxy or nginx"),
        ("global\nstats auth a:SECRET", "no backend with servers"),
        ("backend a\nstats auth 'SECRET", "lb:2: unclosed quote"),
        ("backend a\nserver s h weight ${SECRET}", "lb:2: `weight` needs"),
        ("backend a\nserver s h inter 1.5s", "`inter` needs a time"),
        ("backend a\nbalance SECRET\nserver s h", "unknown `balance`"),
        ("backend a from SECRET", "no earlier `defaults`"),
        ("backend a\n.if SECRET\nserver s h\n.endif", "lb:3: this setting depends on `.if`"),
        ("backend a\n{% SECRET %}", "template"),
        ("backend a\nserver-template s 4000000000 h", "limit of 1000 servers"),
        ("backend a\nserver s h backup", "every server is a backup"),
        ("upstream a { server me:SECRET@h; }", "no credentials"),
        ("upstream a { server h weight=0; }", "lb:1: nginx rejects `weight=0`"),
        ("upstream a { server h SECRET; }", "unknown parameter"),
        ("upstream a { server h\nserver SECRET; }", "lb:1: missing `;`"),
        ("upstream a { server h; } proxy_read_timout 1;", "misspelt"),
        ("upstream a { server h; } add_header a SECRET proxy_read_timeout 1;", "missing `;`"),
        ("upstream a { server h;", "unclosed block"),
        (&"http {".repeat(1000), "nested more than"),
    ] {
        let error = import(config, "").exits(2).err;
        assert!(error.contains(cause) && !error.contains("SECRET"), "{config}\n{error}");
    }
}

#[test]
fn secrets_are_not_copied_and_run_points_to_the_import() {
    for config in [
        "listen a # SECRET\nstats auth a:SECRET\ncookie SECRET\nSECRET\nbalance hdr(SECRET)\n\
         option httpchk GET /SECRET\nserver s SECRET:1 check cookie SECRET SECRET",
        "upstream a { server h route=SECRET; hash SECRET; SECRET; } include SECRET;\n\
         server { location /SECRET { proxy_pass http://a/SECRET; auth_request SECRET; } }",
    ] {
        let dir = TestDir::new();
        dir.write("lb", config);
        let hint = dir.run_line("run lb").exits(2).err;
        assert_has(&hint, "new load-balancing --from lb");
        let CommandOutput { out, err, .. } = import(config, "").exits(0);
        assert!(
            ![&out, &err, &hint].iter().any(|text| text.contains("SECRET")),
            "{out}{err}{hint}"
        );
    }
}

#[test]
fn names_stay_text() {
    let name = "'a\"\nseed = 7\n\u{1b}\\\\'";
    let config = format!("upstream {name} {{ hash $uri consistent; server {name}; }}");
    let scenario = import(&config, "").exits(0).out;
    let table: toml::Table = scenario.parse().unwrap();
    assert!(!table.contains_key("seed") && !scenario.contains('\u{1b}'), "{scenario}");
    assert_eq!(table["load-balancing"]["addresses"][0].as_str(), Some("a\"\nseed = 7\n\u{1b}\\"));
}

/// Each line of `expected.tsv` has a file, its flags, the exit code and parts of the output.
#[test]
#[ignore = "full tier"]
fn public_configurations_import_or_name_the_cause() {
    let Some(folder) = path_or_skip("REHEARSAL_PUBLIC_HISTORIES") else { return };
    let folder = folder.join("balancer-configs");
    if !folder.exists() {
        return eprintln!("skipped: {} does not exist", folder.display());
    }
    let expected = std::fs::read_to_string(folder.join("expected.tsv")).unwrap();
    assert!(expected.lines().count() >= 20);
    for line in expected.lines() {
        let [file, flags, code, parts] = Vec::from_iter(line.split('\t'))[..] else {
            panic!("{line}")
        };
        let config = std::fs::read_to_string(folder.join(file)).unwrap();
        let CommandOutput { out, err, .. } = import(&config, flags).exits(code.parse().unwrap());
        assert_has(&(err + &out), parts);
    }
}
