"""Translates `[load-balancing]` settings into the configuration of each product."""

from typing import Any

from backend import HEALTH_PATH

Settings = dict[str, Any]

HAPROXY_POLICIES = {
    "round_robin": "roundrobin",
    "haproxy_static_rr": "static-rr",
    "least_connections": "leastconn",
    "first": "first",
    "haproxy_random": "random",
    "hash_modulo": "uri",
    "hash_ring": "uri",
}
NGINX_POLICIES = {
    "round_robin": "",
    "least_connections": "least_conn;",
    "weighted_random": "random;",
    "power_of_d": "random two least_conn;",
    "hash_modulo": "hash $request_uri;",
    "hash_ring": "hash $request_uri consistent;",
}


def directives(settings: Settings, **templates: str) -> str:
    """Fills in the template of each key that is set and not false."""
    return " ".join(
        template.format(settings[key])
        for key, template in templates.items()
        if settings.get(key, False) is not False
    )


def haproxy(settings: Settings, addresses: list[str], folder: str) -> str:
    options = directives(
        settings,
        timeout="timeout server {}\n",
        connect_timeout="timeout connect {}\n",
        queue_timeout="timeout queue {}\n",
        retries="retries {}\n",
        redispatch="option redispatch\n",
        hash_balance_factor="hash-balance-factor {}\n",
        http_checks=f"option httpchk GET {HEALTH_PATH}\n",
    )
    options += directives(settings.get("checks", {}), timeout="timeout check {}\n")
    if "retry_on" in settings:
        options += f"retry-on {' '.join(settings['retry_on']).replace('http_', '') or 'none'}\n"
    if settings.get("retry_non_idempotent") is False:
        options += "http-request disable-l7-retry if METH_POST\n"
    if settings["policy"].startswith("hash"):
        method = "consistent" if settings["policy"] == "hash_ring" else "map-based"
        function = directives(settings, hash_function="{}", hash_avalanche="avalanche")
        options += f"hash-type {method} {function}"
    limits = directives(
        settings,
        max_connections="maxconn {}",
        slow_start="slowstart {}",
        checks="check inter {0[interval]} fall {0[fall]} rise {0[rise]}",
    )
    servers = "\n".join(
        f"server {name} {address} weight {weight} {limits}"
        for name, address, weight in zip("abc", addresses, settings["weights"], strict=False)
    )
    return f"""
        global
            nbthread 1
            maxconn 400
            stats socket {folder}/stats
        listen test
            mode http
            bind {folder}/front
            timeout client 1h
            http-after-response set-header X-Route "%s %rc"
            balance {HAPROXY_POLICIES[settings["policy"]]}
            {options}
            {servers}\n"""


def nginx(settings: Settings, addresses: list[str], folder: str) -> str:
    limits = directives(
        settings,
        max_connections="max_conns={}",
        max_fails="max_fails={}",
        fail_timeout="fail_timeout={}",
    )
    servers = " ".join(
        f"server {address} weight={weight} {limits};"
        for address, weight in zip(addresses, settings["weights"], strict=True)
    )
    retry_on = " ".join(settings.get("retry_on", ["error", "timeout"])) or "off"
    modules = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    return f"""
        daemon off;
        master_process off;
        pid {folder}/pid;
        error_log stderr emerg;
        events {{}}
        http {{
            access_log off;
            {" ".join(f"{module}_temp_path {folder}/temp;" for module in modules)}
            upstream none {{ {NGINX_POLICIES[settings["policy"]]} {servers} }}
            server {{
                listen unix:{folder}/front;
                add_header X-Route $upstream_addr always;
                proxy_read_timeout {settings["timeout"]};
                proxy_connect_timeout {settings.get("connect_timeout", settings["timeout"])};
                proxy_next_upstream {retry_on} {directives(settings, retry_non_idempotent="non_idempotent")};
                proxy_next_upstream_tries {settings.get("retries", -1) + 1};
                location / {{ proxy_pass http://none; }}
            }}
        }}"""
