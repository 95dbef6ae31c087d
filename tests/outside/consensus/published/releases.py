"""Installs one release of a library with its adapter, and searches it or replays a scenario on it."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[3]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
WORK = TARGET / "published"
REHEARSAL = os.environ.get("REHEARSAL", str(TARGET / "release" / "rehearsal"))


@dataclass
class Failure:
    """A violation, as `PROPERTY: MESSAGE`, with its minimized scenario and the full report."""

    name: str
    scenario: str
    report: str


class Release(Protocol):
    """One release of a library, with its adapter."""

    def install(self) -> None: ...

    def search(self, seed: int, seconds: int, accepted: list[str]) -> Failure | str:
        """Returns the first failure that is not accepted, or a summary. 0 seconds is the default budget."""

    def minimize(self, failure: Failure) -> Failure: ...

    def replay(self, file: Path) -> list[str]:
        """Returns the violations."""


def names(violations: list[dict[str, Any]]) -> list[str]:
    return [f"{one['property']}: {one['message']}" for one in violations]


def output(*command: object, env: dict[str, str] | None = None) -> Any:
    """Runs a command that prints JSON. Exit codes 1 and 3 are verdicts, and not errors."""
    words = [str(word) for word in command]
    result = subprocess.run(words, stdout=subprocess.PIPE, cwd=WORK, env=env, check=False)
    if result.returncode not in (0, 1, 3):
        sys.exit(f"{' '.join(words)} exited with {result.returncode}")
    return json.loads(result.stdout)


@dataclass
class Crate:
    """A Rust crate. `dependency` is its name in the adapter."""

    dependency: str
    package: str
    version: str
    adapter: str
    protocol: str
    features: tuple[str, ...] = ()
    options: str = ""
    others: str = ""
    adjustments: str = ""
    last_search: tuple[int, list[str]] = (0, [])

    def __str__(self) -> str:
        return f"{self.package} {self.version}"

    @property
    def name(self) -> str:
        return f"{self.package}-{self.version}-{self.adapter.split('/')[0].removesuffix('.rs')}".replace(".", "_")

    def install(self) -> None:
        folder, source = WORK / self.name, HERE.parent / "src"
        folder.mkdir(parents=True, exist_ok=True)
        modules = {"adapter": self.adapter, "ids": "ids.rs", "search": "search.rs"}
        main = "".join(f"#[path = {json.dumps(str(source / file))}] mod {name};\n" for name, file in modules.items())
        main += f"""
use {self.dependency};
use rehearsal::{{essentials::*, replicated_log::ReplicatedLog}};
fn main() {{ search::main(CatalogEntry::shared::<{self.protocol}>(), |test| test{self.adjustments}) }}
"""
        manifest = f"""
package = {{ name = "{self.name}", edition = "2024" }}
bin = [{{ name = "{self.name}", path = "main.rs" }}]
features = {{ default = {json.dumps(self.features)}, {", ".join(f"{name} = []" for name in self.features)} }}
lints.rust.warnings = "allow"
profile.dev = {{ opt-level = 2, debug = false }}
[workspace]
[dependencies]
{self.dependency} = {{ package = "{self.package}", version = "={self.version}", {self.options} }}
rehearsal = {{ path = {json.dumps(str(ROOT))}, default-features = false, features = ["prop"] }}
serde_json = "1"
{self.others}
"""
        for name, text in (("main.rs", main), ("Cargo.toml", manifest.replace(",  }", " }"))):
            if not (folder / name).exists() or (folder / name).read_text() != text:
                (folder / name).write_text(text)
        subprocess.run(["cargo", "build", "--quiet", "--target-dir", WORK / "target"], cwd=folder, check=True)

    def search(self, seed: int, seconds: int, accepted: list[str]) -> Failure | str:
        self.last_search = (seed, accepted)
        return self.run(seed, seconds, accepted, {"REHEARSAL_SHRINK_RUNS": "0"})

    def minimize(self, failure: Failure) -> Failure:
        """Repeats the search that found the failure, with the default shrinking budget."""
        seed, accepted = self.last_search
        again = self.run(seed, 3600, accepted, {})
        return again if isinstance(again, Failure) else sys.exit(f"{self} is not deterministic: {again}")

    def run(self, seed: int, seconds: int, accepted: list[str], env: dict[str, str]) -> Failure | str:
        command = (WORK / "target/debug" / self.name, "search", seed, seconds, *accepted)
        result = output(*command, env={**os.environ, **env})
        if not result.get("property"):
            return str(result["text"])
        message = result["text"].split("  what:", 1)[1].splitlines()[0].strip()
        return Failure(f"{result['property']}: {message}", result["scenario"], result["text"])

    def replay(self, file: Path) -> list[str]:
        return names(output(WORK / "target/debug" / self.name, "replay", file)["violations"])


@dataclass
class Program:
    """A Go module or a Python package, whose adapter runs with `--bin`."""

    package: str
    version: str
    adapter: str
    settings: tuple[str, ...] = ()
    #: Further Go files for this release.
    shims: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.package} {self.version}"

    @property
    def folder(self) -> Path:
        return WORK / f"{Path(self.adapter).stem}-{self.version}"

    @property
    def program(self) -> Path:
        return self.folder / self.adapter if self.adapter.endswith(".py") else self.folder

    def install(self) -> None:
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        if self.adapter.endswith(".py"):
            shutil.copy(HERE / self.adapter, self.folder)
            pip = [sys.executable, "-m", "pip", "install", "--quiet", "--target", "."]
            commands = [[*pip, f"{self.package}=={self.version}"]]
        else:
            for file in ("main.go", *self.shims):
                text = (HERE / self.adapter / file).read_text()
                (self.folder / file).write_text(text.replace("//go:build ignore\n", ""))
            get = ["go", "get", f"{self.package}@v{self.version}"]
            build = [REHEARSAL, "run", "maelstrom/explore", "--bin", ".", "--set", "swarm.families=[]", "--json"]
            commands = [["go", "mod", "init", "adapter"], get, ["go", "mod", "tidy"], build]
        for command in commands:
            result = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
            if result.returncode == 2 or (result.returncode != 0 and command[0] != REHEARSAL):
                sys.exit(result.stderr)

    def search(self, seed: int, seconds: int, accepted: list[str]) -> Failure | str:
        flags = [f"--set={setting}" for setting in self.settings] + [f"--accept={name}" for name in accepted]
        flags += [f"--budget={seconds}s"] if seconds else []
        command = ("explore", "maelstrom/explore", "--bin", self.program, "--seed", seed, "--jobs", 1)
        result = output(REHEARSAL, *command, *flags, "--json")
        if not result["counterexample"]:
            return f"{result['verdict']} after {result['runs']} runs"
        scenario = (WORK / result["counterexample"]["file"]).read_text()
        return Failure(names(result["violations"])[0], scenario, f"found in run {result['runs']}")

    def minimize(self, failure: Failure) -> Failure:
        file = self.folder / "found.toml"
        file.write_text(failure.scenario)
        small = self.folder / "minimal.toml"
        small.unlink(missing_ok=True)
        output(REHEARSAL, "shrink", file, "--bin", self.program, "--out", small, "--json")
        return Failure(failure.name, small.read_text(), f"{failure.report}\n{small.read_text()}")

    def replay(self, file: Path) -> list[str]:
        return names(output(REHEARSAL, "run", file, "--bin", self.program, "--no-trace", "--json")["violations"])
