#!/usr/bin/env python3
"""Searches the buggy release of each published bug, and replays the counterexample on the fixed one.

Needs Python 3.9, Cargo and Go, and `cargo build --release` for the Go and Python libraries. Reports
and scenarios go to `target/published/results`. `docs/guides/outside-implementations.md` has the results.
"""

from __future__ import annotations

import argparse
import re
import resource
from dataclasses import dataclass

from releases import WORK, Crate, Failure, Program, Release


def noraft(version: str, *features: str, package: str = "noraft") -> Crate:
    return Crate("noraft", package, version, "noraft_adapter.rs", "ReplicatedLog<adapter::Noraft>", features)


def raft_rs(version: str, *features: str) -> Crate:
    protocol = "ReplicatedLog<adapter::RaftRsBlocking>"
    # The code that 0.6.0 generates needs this feature, which it does not enable.
    others = 'slog = "2"\nprotobuf = { version = "2", features = ["bytes"] }'
    return Crate("raft", "raft", version, "raft_rs_blocking.rs", protocol, features, others=others)


def foca(version: str) -> Crate:
    others = 'rand = { version = "0.8", features = ["small_rng"] }\nschemars = "1"\nserde = "1"'
    options = 'features = ["postcard-codec"]'
    return Crate("foca", "foca", version, "foca_adapter.rs", "adapter::Member", (), options, others)


def etcd(version: str) -> Program:
    shim = "gogo.go" if version < "3.7" else "protobuf.go"
    return Program("go.etcd.io/raft/v3", version, "etcd", shims=(shim,))


def pysyncobj(version: str) -> Program:
    return Program("pysyncobj", version, "syncobj_node.py", ("network.connections=true",))


@dataclass
class Bug:
    """`symptom` matches the violations that the bug's report describes. The search never sees it."""

    buggy: Release
    fixed: Release
    symptom: str


LOST_ENTRIES = "leader_completeness|state_machine_safety|linearizable"
BUGS = {
    "B1": Bug(noraft("0.4.0"), noraft("0.5.0"), LOST_ENTRIES),
    "B3": Bug(noraft("0.5.1"), noraft("0.6.0"), "panicked.*last_common_position"),
    "B4": Bug(
        noraft("0.2.2", "no-generation", "owned-messages", package="raftbare"), noraft("0.3.0"), "panicked.*unreachable"
    ),
    "B5": Bug(etcd("3.6.0"), etcd("3.7.0"), "linearizable"),
    "B6": Bug(pysyncobj("0.3.15"), pysyncobj("0.3.16"), f"election_safety|{LOST_ENTRIES}"),
    "B7": Bug(pysyncobj("0.3.11"), pysyncobj("0.3.12"), "monotonic_commit"),
    "B8": Bug(pysyncobj("0.3.11"), pysyncobj("0.3.12"), LOST_ENTRIES),
    "B12": Bug(raft_rs("0.4.3", "raft-0-4"), raft_rs("0.6.0"), f"{LOST_ENTRIES}|panicked.*to_commit"),
    "B15": Bug(foca("0.11.0"), foca("0.12.0"), "message_storm"),
}

NEWEST: dict[str, Release] = {
    "noraft": noraft("0.7.1", "no-generation"),
    "raft-rs": Crate(
        "raft", "raft", "0.7.0", "raft_rs/mod.rs", "ReplicatedLog<adapter::RaftRs>", others='slog = "2"\nprotobuf = "2"'
    ),
    "omnipaxos": Crate(
        "omnipaxos",
        "omnipaxos",
        "0.2.4",
        "omni/mod.rs",
        "ReplicatedLog<adapter::Omni>",
        options="default-features = false",
        adjustments=".without(FaultKind::Reordering).without(FaultKind::Duplication)",
    ),
    "etcd": etcd("3.7.0"),
    "pysyncobj": pysyncobj("0.3.17"),
}


def cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def accepted_name(failure: Failure) -> str:
    """The property, and for a panic or an exit the start of its message."""
    name, _, message = failure.name.partition(": ")
    words = re.split(r"\d|\(at ", message.partition(": ")[2])[0]
    return f"{name}: {words}" if name in ("panicked", "node_alive") else name


def save(name: str, failure: Failure) -> None:
    (WORK / "results").mkdir(exist_ok=True)
    (WORK / "results" / f"{name}.toml").write_text(failure.scenario)
    (WORK / "results" / f"{name}.txt").write_text(failure.report)


def find(name: str, bug: Bug, seed: int, seconds: int, accepted: list[str]) -> str:
    """Searches until a failure has the bug's symptom. It adds any other to `accepted`, and starts again.

    Only the last search is timed. It repeats the runs of the earlier ones, as one campaign that continues would.
    """
    while True:
        start = cpu_seconds()
        found = bug.buggy.search(seed, seconds, accepted)
        if isinstance(found, str):
            break
        if not re.match(bug.symptom, found.name):
            save(f"{name}-other-{len(accepted) + 1}", found)
            accepted.append(accepted_name(found))
            continue
        time = cpu_seconds() - start
        found = bug.buggy.minimize(found)
        save(f"{name}-{seed}", found)
        remaining = bug.fixed.replay(WORK / "results" / f"{name}-{seed}.toml")
        cells = [
            f"{time:.0f} s",
            f"{found.scenario.count('[[fault]]')} faults" + " (unfinished)" * ("budget ran out" in found.scenario),
            f"FAILS on {bug.fixed} with {remaining[0].partition(':')[0]}" if remaining else f"passes on {bug.fixed}",
            found.name.partition(":")[0],
        ]
        return " | ".join(cells + [f"after accepting {accepted}"] * bool(accepted))
    return f"not found in {cpu_seconds() - start:.0f} s" + f" | accepted {accepted}" * bool(accepted)


def survey(name: str, release: Release, seed: int, seconds: int) -> None:
    """Reports each distinct failure of a release."""
    start = cpu_seconds()
    accepted: list[str] = []
    while (left := round(seconds - (cpu_seconds() - start))) > 0:
        found = release.search(seed + len(accepted), left, accepted)
        if isinstance(found, str):
            print(f"{release} | {found}", flush=True)
            return
        print(f"{release} | {cpu_seconds() - start:.0f} s | {found.name}", flush=True)
        paused = cpu_seconds()
        save(f"{name}-{seed}-{len(accepted) + 1}", release.minimize(found))
        start += cpu_seconds() - paused
        accepted.append(accepted_name(found))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"default: all bugs; or one of {', '.join(NEWEST)}")
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument("--seconds", type=int, default=180, help="per search; 0 is the default budget of a test")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(BUGS) - set(NEWEST):
        parser.error(f"unknown names: {', '.join(sorted(unknown))}")
    for name in arguments.names or BUGS:
        for release in [NEWEST[name]] if name in NEWEST else [BUGS[name].buggy, BUGS[name].fixed]:
            release.install()
        accepted: list[str] = []
        for seed in arguments.seeds:
            if name in NEWEST:
                survey(name, NEWEST[name], seed, arguments.seconds)
            else:
                result = find(name, BUGS[name], seed, arguments.seconds, accepted)
                print(f"{name} | {BUGS[name].buggy} | seed {seed} | {result}", flush=True)


if __name__ == "__main__":
    main()
