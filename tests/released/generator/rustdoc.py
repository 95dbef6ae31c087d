"""Loads rustdoc JSON and finds the public paths of its items, across crates."""

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any

# Rustdoc reports where a foreign item is defined, which is often a private module. The public
# path is usually `std::module::Name` or `crate::Name`. These are the exceptions.
FOREIGN_PATHS = {
    "AsyncRead": "tokio::io",
    "AsyncSeek": "tokio::io",
    "AsyncWrite": "tokio::io",
    "Connection": "hyper_util::client::legacy::connect",
    "Connected": "tonic::transport::server",
    "DeserializeOwned": "serde::de",
    "Interest": "tokio::io",
    "Listener": "axum::serve",
    "ReadBuf": "tokio::io",
    "Ready": "tokio::io",
    "Strategy": "proptest::strategy",
    "Stream": "futures_core",
    "TcpConnectInfo": "tonic::transport::server",
    "TokioIo": "hyper_util::rt",
}


def tagged(value: Json) -> tuple[str, Json]:
    """Splits a serialized Rust enum into its variant and content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


@dataclass(frozen=True)
class Item:
    """Identifies an item. Ids are unique only within one crate's JSON."""

    crate: str
    id: str


class Api:
    """The public items of a set of crates, except those at the paths in `unstable`."""

    def __init__(self, files: list[Path], unstable: Iterable[str], only: str | None) -> None:
        self.crates = {file.stem: json.loads(file.read_bytes()) for file in sorted(files)}
        self.definitions = {
            (summary["kind"], *summary["path"]): Item(name, key)
            for name, crate in self.crates.items()
            for key, summary in crate["paths"].items()
            if summary["crate_id"] == 0
        }
        self.unstable: set[Item] = set()
        self.unstable.update([self._resolve(path) for path in unstable])
        self.modules: dict[str, list[str]] = {}
        self.paths: dict[Item, list[str]] = defaultdict(list)
        self.roots = [only] if only else list(self.crates)
        for name in self.roots:
            self._walk(name, Item(name, str(self.crates[name]["root"])))

    def get(self, crate: str, key: int | str) -> Json:
        """Returns an item's description, or None if it is private, unstable or foreign."""
        if Item(crate, str(key)) in self.unstable:
            return None
        return self.crates[crate]["index"].get(str(key))

    def path(self, crate: str, key: int | str) -> str:
        """Returns a path by which another crate can name the item, or `_` if there is none."""
        item = self._definition(crate, key)
        if item in self.paths and self.get(item.crate, item.id):
            return min(self.paths[item], key=lambda p: (not p.startswith(item.crate), len(p), p))
        summary = self.crates[crate]["paths"].get(str(key))
        if not summary or summary["path"][0] in self.crates:
            return "_"
        root, *modules, name = summary["path"]
        if name in FOREIGN_PATHS:
            return f"{FOREIGN_PATHS[name]}::{name}"
        if root in ("core", "alloc", "std"):
            return f"std::{modules[0]}::{name}"
        return f"{root.removesuffix('_core').removesuffix('_builder')}::{name}"

    def _definition(self, crate: str, key: int | str) -> Item:
        item = Item(crate, str(key))
        summary = self.crates[crate]["paths"].get(item.id)
        return self.definitions.get((summary["kind"], *summary["path"]), item) if summary else item

    def _resolve(self, path: str) -> Item:
        """Finds a member of a module, a trait or an inherent impl by its public path."""
        crate, *names = path.split("::")
        item = Item(crate, str(self.crates[crate]["root"]))
        for name in names:
            _, content = tagged(self.get(item.crate, item.id)["inner"])
            parents = [Item(item.crate, str(key)) for key in content.get("impls", [item.id])]
            members = {label: one for parent in parents for label, one in self._members(parent)}
            if name not in members:
                raise LookupError(f"{path} is not a public path")
            item = members[name]
        return item

    def _members(self, module: Item) -> Iterator[tuple[str, Item]]:
        _, content = tagged(self.get(module.crate, module.id)["inner"])
        for key in content.get("items", content.get("variants")):
            if not (member := self.get(module.crate, key)):
                continue
            kind, inner = tagged(member["inner"])
            if kind != "use":
                yield member["name"], Item(module.crate, str(key))
            elif inner["is_glob"]:
                yield from self._members(self._definition(module.crate, inner["id"]))
            elif inner["name"] != "_":
                yield inner["name"], self._definition(module.crate, inner["id"])

    def _walk(self, path: str, module: Item) -> None:
        members = [(name, one) for name, one in self._members(module) if one not in self.unstable]
        if module.crate in self.roots:
            self.modules[path] = sorted({name for name, _ in members})
        for name, item in members:
            self.paths[item].append(f"{path}::{name}")
            found = self.get(item.crate, item.id)
            # Rustdoc also lists a private module that has the name of a re-exported function.
            if found and "module" in found["inner"] and found["visibility"] == "public":
                self._walk(f"{path}::{name}", item)
