//! The options of HAProxy's `server` and `default-server`.

use std::time::Duration;

use rehearsal_experiments::error::Failure;

use crate::balancer::directive::{Site, is_in};
use crate::balancer::pool::{Notes, Settings, Unmodelled, time};

const UNMODELLED: &Unmodelled = &[
    ("backup", "the server is omitted"),
    ("fastinter downinter", "checks always use `inter`"),
    ("maxqueue", "a limit on the balancer's queue"),
    ("minconn", "dynamic connection limits"),
    ("observe", "HAProxy's passive health checks"),
    ("on-marked-down on-marked-up", "closing open connections"),
    ("agent-check track", "health from another source"),
    ("resolvers", "servers that change with DNS"),
    ("redir", "redirects"),
    ("id hash-key", "positions on the hash ring"),
];

/// Other options with a value, which must not be read as a keyword: `cookie backup`.
const WITH_VALUE: &str = "agent-addr agent-inter agent-port agent-send alpn ca-file check-alpn \
    check-proto check-sni ciphers ciphersuites cookie crl-file crt downinter error-limit fastinter \
    hash-key id init-addr interface max-reuse maxqueue minconn namespace npn observe on-error \
    on-marked-down on-marked-up pool-low-conn pool-max-conn pool-purge-delay proto proxy-v2-options \
    redir resolve-net resolve-opts resolve-prefer resolvers sni socks4 source ssl-max-ver \
    ssl-min-ver tcp-ut track usesrc verify verifyhost ws";
const FLAGS: &str = "agent-check allow-0rtt check-send-proxy check-ssl check-via-socks4 \
    force-tlsv12 force-tlsv13 non-stick send-proxy send-proxy-v2 send-proxy-v2-ssl \
    send-proxy-v2-ssl-cn ssl ssl-reuse sslv3 stick tfo tls-tickets tlsv10 tlsv11";

#[derive(Clone, Copy)]
pub(super) struct Options<'a> {
    pub(super) weight: u32,
    pub(super) is_backup: bool,
    pub(super) is_disabled: bool,
    pub(super) is_checked: bool,
    pub(super) inter: Duration,
    check_host: Option<&'a str>,
    check_port: Option<&'a str>,
    fall: u32,
    rise: u32,
    maxconn: u32,
    slowstart: Duration,
}

impl<'a> Options<'a> {
    pub(super) const DEFAULT: Options<'static> = Options {
        weight: 1,
        is_backup: false,
        is_disabled: false,
        is_checked: false,
        inter: Duration::from_secs(2),
        check_host: None,
        check_port: None,
        fall: 3,
        rise: 2,
        maxconn: 0,
        slowstart: Duration::ZERO,
    };

    pub(super) fn with(
        mut self,
        words: &[&'a str],
        site: &Site,
        notes: &mut Notes,
    ) -> Result<Self, Failure> {
        let mut words = words.iter().copied();
        while let Some(keyword) = words.next() {
            notes.add_listed(site, keyword, UNMODELLED);
            let mut value = || words.next().unwrap_or_default();
            match keyword {
                "backup" | "no-backup" => self.is_backup = keyword == "backup",
                "disabled" | "enabled" => self.is_disabled = keyword == "disabled",
                "check" | "no-check" => self.is_checked = keyword == "check",
                "addr" => self.check_host = Some(value()),
                "port" => self.check_port = Some(value()),
                "weight" => self.weight = site.number(keyword, value())?,
                "fall" => self.fall = site.number(keyword, value())?,
                "rise" => self.rise = site.number(keyword, value())?,
                "maxconn" => self.maxconn = site.number(keyword, value())?,
                "inter" => self.inter = site.time(keyword, value(), "ms")?,
                "slowstart" => self.slowstart = site.time(keyword, value(), "ms")?,
                _ if is_in(keyword, WITH_VALUE) => _ = value(),
                _ if is_in(keyword.trim_start_matches("no-"), FLAGS) => {}
                _ => notes.add(site, "an unknown server option is ignored"),
            }
        }
        Ok(self)
    }

    /// Whether checks go to another host or port than the requests for `address`.
    pub(super) fn checks_elsewhere(&self, address: &str) -> bool {
        let Some((host, port)) = address.rsplit_once(':') else { return false };
        (self.check_host.unwrap_or(host), self.check_port.unwrap_or(port)) != (host, port)
    }

    pub(super) fn settings(&self, check_timeout: Duration) -> Settings {
        let mut settings = Settings::new();
        if self.is_checked {
            let [interval, timeout] = [self.inter, check_timeout].map(time);
            let counts = format!("fall = {}, rise = {}", self.fall, self.rise);
            settings.insert(
                "checks",
                format!("{{ interval = {interval}, timeout = {timeout}, {counts} }}"),
            );
        }
        if self.maxconn > 0 {
            settings.insert("max_connections", self.maxconn.to_string());
        }
        if !self.slowstart.is_zero() {
            settings.insert("slow_start", time(self.slowstart));
        }
        settings
    }
}
