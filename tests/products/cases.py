"""The cases that are recorded. README.md explains the notation for phases."""

from collections.abc import Iterator
from dataclasses import dataclass

from configs import HAPROXY_POLICIES, NGINX_POLICIES, Settings

# A timeout that no case reaches.
NEVER = "3600s"
RANDOM = {"haproxy_random", "weighted_random", "power_of_d"}


@dataclass
class Case:
    name: str
    phases: str
    settings: Settings
    # Seconds between requests, for cases that depend on it.
    pace: int = 0


def case(name: str, phases: str, base: Settings, pace: int = 0, **more: object) -> Case:
    settings = {"weights": [3, 2, 1], "timeout": NEVER} | base | more
    return Case(f"{base['profile']}/{base['policy']}/{name}", phases, settings, pace)


def haproxy(policy: str) -> Iterator[Case]:
    base: Settings = {"profile": "haproxy-2.6", "policy": policy, "connect_timeout": "200ms"}
    if policy == "first":
        base["max_connections"] = 100
    checks = {"interval": "500ms", "fall": 2, "rise": 2}
    yield case("single", "r:2 s:2 u:2", base, weights=[1], redispatch=True)
    if policy in RANDOM:
        base["weights"] = [1, 1, 1]
        yield case("refusal", "ruu:40", base)
        yield case("refusal-redispatch", "ruu:60", base, redispatch=True)
        yield case("silence-redispatch", "suu:60", base, redispatch=True)
        yield case("slowness", "huu:40", base, timeout="1s")
        yield case("recovery", "ruu:20 uuu:40", base, checks=checks)
        return
    for name, state in [("refusal", "r"), ("silence", "s")]:
        phases = "uuu:3 xuu:10 xxu:6 xxx:3 uuu:8".replace("x", state)
        yield case(name, phases, base, retries=2)
        yield case(f"{name}-redispatch", phases, base, redispatch=True)
    yield case("slowness", "huu:8 hhh:2 uuu:6", base, timeout="1s", redispatch=True)
    full = base | {"max_connections": 2}
    yield case("queue", "huu:10 hhh:14 hhu:4 huu:4 uuu:6", full, queue_timeout=NEVER)
    yield case("queue-timeout", "huu:10 hhh:10 hhu:0 huu:0 uuu:6", full)
    yield case("recovery", "uuu:5 ruu:9 rsu:4 rsr:2 rur:3 uur:9 uuu:12", base, checks=checks)
    yield case("slow-start", "uuu:4 ruu:6 uuu:50", base, checks=checks, slow_start="36000s")
    if policy == "hash_ring":
        yield case("bounded", "hhh:30 uuu:5", base, hash_balance_factor=125)
    if policy.startswith("hash"):
        for function in ["sdbm", "djb2", "wt6", "crc32"]:
            hashed = base | {"hash_function": function}
            yield case(function, "uuu:30", hashed)
            yield case(f"{function}-avalanche", "uuu:30", hashed, hash_avalanche=True)


def nginx(policy: str) -> Iterator[Case]:
    base: Settings = {"profile": "nginx-1.22", "policy": policy, "fail_timeout": NEVER}
    failures: list[tuple[str, str, Settings]] = [
        ("refusal", "r", base),
        ("silence", "s", base | {"connect_timeout": "200ms"}),
        ("slowness", "h", base | {"timeout": "1s"}),
    ]
    for name, state, settings in failures:
        if policy in RANDOM:
            yield case(name, f"{state}u:30 uu:20", settings, weights=[1, 1], max_fails=0)
            continue
        phases = "uuu:3 xuu:8 xxu:4 xxx:2 uuu:8".replace("x", state)
        for max_fails in [0, 1, 3]:
            yield case(f"{name}-max-fails-{max_fails}", phases, settings, max_fails=max_fails)
    yield case("single", "r:2 s:1 h:1 u:2", base, weights=[1], timeout="1s")
    if policy not in RANDOM:
        mixed = base | {"timeout": "1s", "connect_timeout": "200ms", "max_fails": 0}
        yield case("mixed", "hrr:4 srr:6 uuu:3", mixed)
        yield case("one-retry", "rru:8 ssu:8", mixed, retries=1)
        yield case("full", "huu:10 hhh:10 hhu:4 huu:4 uuu:6", base, max_connections=2)
        yield case("recovery", "ruu:5 uuu:6", base, pace=3, fail_timeout="4s")


def retry_conditions_and_http_checks() -> Iterator[Case]:
    phases = "huu:4 ruu:4 suu:4 hrr:3 uuu:3"
    common: Settings = {"policy": "round_robin", "timeout": "1s", "connect_timeout": "200ms"}
    base = common | {"profile": "nginx-1.22", "max_fails": 0}
    yield case("post", phases, base, non_idempotent=1)
    yield case("post-repeated", phases, base, non_idempotent=1, retry_non_idempotent=True)
    for conditions in [["error"], ["timeout"], []]:
        yield case(f"retry-on-{''.join(conditions) or 'none'}", phases, base, retry_on=conditions)
    base = common | {"profile": "haproxy-2.6", "redispatch": True}
    post = base | {"retry_on": ["conn-failure", "response-timeout"], "non_idempotent": 1}
    yield case("post", phases, post, retry_non_idempotent=False)
    yield case("post-repeated", phases, post)
    yield case("post-repeated-in-place", phases, post, redispatch=False, retries=2)
    yield case("retry-on-none", phases, base, retry_on=[])
    checks = {"interval": "500ms", "fall": 2, "rise": 2}
    yield case("http-checks", "uuu:4 huu:6 hru:3 uru:6 uuu:6", base, checks=checks, http_checks=True)


def blind_round() -> Iterator[Case]:
    common: Settings = {"timeout": "1s", "connect_timeout": "200ms", "weights": [2, 3, 1]}
    base = common | {"profile": "haproxy-2.6", "policy": "hash_ring", "redispatch": True}
    phases = "uhu:6 rhu:5 ush:5 uuu:4"
    yield case("blind-timeouts", phases, base, retries=2, retry_on=["conn-failure", "response-timeout"])
    base |= {"policy": "least_connections", "retry_on": ["response-timeout"], "non_idempotent": 1}
    yield case("blind-no-reconnect", "huu:5 hru:6 hhs:4 hhh:1 uuu:5", base)
    base = common | {"profile": "nginx-1.22", "policy": "least_connections", "fail_timeout": NEVER}
    yield case("blind-post", "uhu:4 ruu:4 ush:7 hur:6 uuu:5", base, non_idempotent=1, max_fails=4)
    base |= {"policy": "hash_modulo", "retry_on": ["timeout"], "retries": 1, "max_fails": 5}
    yield case("blind-timeouts", "hsu:5 urh:7 suu:6 uuu:6", base)


CASES = [
    *(one for policy in NGINX_POLICIES for one in nginx(policy)),
    *(one for policy in HAPROXY_POLICIES for one in haproxy(policy)),
    *retry_conditions_and_http_checks(),
    *blind_round(),
]
