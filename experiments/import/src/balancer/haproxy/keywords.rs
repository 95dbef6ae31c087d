//! Classifies the HAProxy directives that have no counterpart in the model.

use crate::balancer::directive::{Directive, is_in};
use crate::balancer::pool::{Notes, Unmodelled};

/// These also matter in `global` and in a frontend.
pub(super) const ADMISSION: &Unmodelled = &[
    ("maxconn backlog", "a limit on client connections"),
    ("rate-limit maxconnrate maxsessrate maxsslrate", "rate limiting"),
    ("deny reject tarpit silent-drop block reqdeny reqideny", "rules that reject requests"),
    ("cache-use", "caching"),
    ("set-priority-class set-priority-offset", "priorities in the balancer's queue"),
    ("set-timeout set-retries", "rules for some requests"),
    ("disable-l7-retry", "if this rule covers POST requests, set `retry_non_idempotent = false`"),
    ("spread-checks", "jitter between health checks"),
];

const BACKEND: &Unmodelled = &[
    ("cookie stick appsession persist force-persist prefer-last-server", "sticky sessions"),
    ("use-server dispatch transparent", "routing that bypasses the policy"),
    ("fullconn", "dynamic connection limits"),
    ("abortonclose", "dropping queued requests whose client has left"),
    ("http-reuse", "connection pools"),
    ("disabled", "the backend is simulated as enabled"),
    (
        "external-check ldap-check mysql-check pgsql-check redis-check smtpchk spop-check \
         ssl-hello-chk tcp-check",
        "these checks bypass the queue unless you set `http_checks`",
    ),
];

/// Directives that do not affect balancing, except in the forms above.
const IRRELEVANT: &str = "acl bind bind-process capture clitimeout compression declare \
    default_backend description email-alert enabled error-log-format errorfile errorfiles errorloc \
    errorloc302 errorloc303 filter grace http-after-response http-check http-error http-request \
    http-response http-send-name-header id load-server-state-from-file log log-format log-format-sd \
    log-tag monitor monitor-net monitor-uri no option redirect reqadd reqdel reqidel reqirep reqrep \
    rspadd rspdel rspidel rspirep rsprep source stats stick-table tcp-request tcp-response \
    unique-id-format unique-id-header use_backend";

/// The word that identifies a directive, an option or a rule's action.
pub(super) fn keyword(line: &Directive) -> &str {
    match line.word(0) {
        "option" | "http-request" => line.word(1),
        "tcp-request" => line.word(2),
        first => first,
    }
}

/// Notes a line of a backend that was not imported, unless it is known to be irrelevant.
pub(super) fn note(line: &Directive, notes: &mut Notes) {
    let is_irrelevant = match line.word(0) {
        "timeout" => is_in(
            line.word(1),
            "client client-fin client-hs http-keep-alive http-request server-fin tarpit tunnel",
        ),
        first => is_in(first, IRRELEVANT),
    };
    let mut tables = [ADMISSION, BACKEND].into_iter();
    if !tables.any(|table| notes.add_listed(&line.site, keyword(line), table)) && !is_irrelevant {
        notes.add(&line.site, "an unknown directive is ignored");
    }
}
