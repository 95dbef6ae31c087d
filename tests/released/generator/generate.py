"""Prints Rust that type-checks only while a released API remains compatible.

UNSTABLE is a file with the public path of one unstable item on each line, and `#` comments.
"""

import argparse
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from rustdoc import Api, Json, tagged
from syntax import IMPORTS, Generics, Printer, angled, tuple_of

UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# Stands for a unique name in each check.
NAME = "$name"
# A type without a public path. It can be inferred in a body, but not in a signature.
UNNAMEABLE = re.compile(r"(?<![\w'])_\b")


def function(generics: Generics, inputs: str, body: str, output: str = "()") -> str:
    """Returns a function that is type-checked and never called."""
    result = "" if output == "()" else f" -> {output}"
    return f"fn {NAME}{generics.declaration}({inputs}){result}{generics.where} {{ {body} }}"


def implements(generics: Generics, subject: str, bounds: str) -> str:
    """Checks that `subject` meets `bounds`."""
    sized = "?Sized" if re.fullmatch(r"\[[^;]*\]|str", subject) else "Sized"
    return function(generics, f"x: Box<{subject}>", "x", f"Box<impl {sized} + {bounds}>")


def children(printer: Printer, keys: list[int]) -> list[Json]:
    """Returns the public items among `keys`."""
    return [item for key in keys if (item := printer.api.get(printer.crate, key))]


def check_function(printer: Printer, outer: Generics, path: str, inner: Json) -> str:
    """Calls a function from a wrapper with its released signature, constness and bounds."""
    own, signature = printer.generics(inner["generics"]), inner["sig"]
    inputs = [printer.type(given) for _, given in signature["inputs"]]
    name, receiver = (signature["inputs"] or [("", {})])[0]
    if name == "self" and "borrowed_ref" in receiver:
        # A free function lacks the rule that elided output lifetimes come from `&self`.
        printer = replace(printer, elided=receiver["borrowed_ref"]["lifetime"] or "'this")
        outer += Generics((printer.elided,))
        inputs[0] = printer.type(receiver)
    output = printer.type(signature["output"])
    if explicit := angled(name for name in own.names if name[0] != "'"):
        path += f"::{explicit}"
    names = [f"a{index}" for index in range(len(inputs))]
    body = f"{path}({', '.join(names)})"
    declared = ", ".join(f"{name}: {given}" for name, given in zip(names, inputs, strict=True))
    if inner["header"]["is_async"]:
        return "async " + function(outer + own, declared, f"{body}.await", output)
    pointer = f"fn({', '.join(inputs)}) -> {output}"
    if UNNAMEABLE.search(pointer):
        return function(outer + own, "", f"let _: {pointer} = {path};")
    if "(impl " not in pointer:
        # A call alone would accept types that coerce to the released ones.
        body = f"let _: {pointer} = {path}; {body if inner['header']['is_const'] else 'loop {}'}"
    qualifier = "const " if inner["header"]["is_const"] else ""
    return qualifier + function(outer + own, declared, body, output)


def check_value(printer: Printer, generics: Generics, path: str, item: Json) -> Iterator[str]:
    """Checks a function, constant or static, whether free or associated."""
    kind, inner = tagged(item["inner"])
    if kind == "function":
        yield check_function(printer, generics, path, inner)
    elif kind in ("constant", "assoc_const", "static"):
        expected = replace(printer, elided="'static").type(inner["type"])
        value = path if kind == "static" else f"const {{ {path} }}"
        yield function(generics, "", f"let x = (&{value},); let _: (&{expected},) = x;")


def match_arm(printer: Printer, path: str, item: Json) -> str:
    """Destructures a struct or variant and checks the types of its public fields."""
    kind, shape = tagged(tagged(item["inner"])[1]["kind"])
    keys = shape if kind == "tuple" else shape["fields"] if shape else []
    fields = children(printer, keys)
    names = [f"a{index}" for index in range(len(fields))]
    parts = [f"{field['name']}: {name}" for field, name in zip(fields, names, strict=True)]
    has_private = None in keys if kind == "tuple" else shape and shape["has_stripped_fields"]
    if has_private or "non_exhaustive" in item["attrs"]:
        path += f" {{ {', '.join([*parts, '..'])} }}"
    elif kind == "tuple":
        path += tuple_of(names)
    elif shape:
        path += f" {{ {', '.join(parts)} }}"
    types = tuple_of("&" + printer.type(field["inner"]["struct_field"]) for field in fields)
    # The fields of a tuple variable do not coerce.
    body = f" let x = {tuple_of(names)}; let _: {types} = x; " if fields else ""
    return f"{path} => {{{body}}}"


def check_type(printer: Printer, path: str, item: Json) -> Iterator[str]:
    """Matches a struct or enum exhaustively, and checks its impls."""
    kind, inner = tagged(item["inner"])
    generics = printer.generics(inner["generics"])
    subject = path + angled(generics.names)
    printer = replace(printer, self_type=subject)
    if kind == "struct":
        arms = [match_arm(printer, path, item)]
    else:
        variants = children(printer, inner["variants"])
        arms = [match_arm(printer, f"{path}::{one['name']}", one) for one in variants]
        arms += ["_ => {}"] * ("non_exhaustive" in item["attrs"])
    body = f"match x {{ {' '.join(arms)} }}" if arms else "match *x {}"
    yield function(generics, f"x: &{subject}", body)
    yield from check_defaults(printer, path, inner["generics"])
    yield from check_impls(printer, generics, children(printer, inner["impls"]))


def check_defaults(printer: Printer, path: str, generics: Json) -> Iterator[str]:
    """Checks that a type's parameters keep their defaults."""
    defaults = [param["kind"].get("type", {}).get("default") for param in generics["params"]]
    if any(defaults):
        params = generics["params"][: defaults.count(None)]
        required = printer.generics({**generics, "params": params})
        full = angled([*required.names, *map(printer.type, filter(None, defaults))])
        yield function(required, f"x: {path}{angled(required.names)}", "x", path + full)


def check_impls(printer: Printer, declared: Generics, impls: list[Json]) -> Iterator[str]:
    """Checks inherent items, trait impls with their associated types, and auto traits."""
    traits: dict[tuple[Generics, str], list[str]] = defaultdict(list)
    for impl in (item["inner"]["impl"] for item in impls):
        trait = impl["trait"]
        if impl["blanket_impl"] or impl["is_negative"]:
            continue
        if trait and trait["path"].split("::")[-1] in UNSTABLE_TRAITS:
            continue
        header = replace(printer, elided="'outer")
        subject = header.type(impl["for"])
        scope = replace(printer, self_type=subject)
        generics = scope.generics(impl["generics"]) + Generics(("'outer",) * ("'outer" in subject))
        if impl["is_synthetic"]:
            generics += declared
        members = children(printer, impl["items"])
        if not trait:
            for one in members:
                yield from check_value(scope, generics, f"<{subject}>::{one['name']}", one)
            continue
        bound = replace(scope, elided="'outer").path(trait, associated_types(scope, members))
        generics += Generics(("'outer",) * ("'outer" in bound))
        if not UNNAMEABLE.search(f"{subject}: {bound}"):
            traits[generics, subject].append(bound)
    for (generics, subject), bounds in traits.items():
        yield implements(generics, subject, " + ".join(sorted(bounds)))


def associated_types(printer: Printer, members: list[Json]) -> Iterator[str]:
    """Yields `Name = Type` for each associated type of an impl that a user can name."""
    for member in members:
        inner = member["inner"].get("assoc_type")
        if inner and not UNNAMEABLE.search(value := printer.type(inner["type"])):
            yield f"{member['name']} = {value}"


def is_required(member: Json) -> bool:
    """Returns whether every impl must define this trait item."""
    _, inner = tagged(member["inner"])
    return not (inner.get("has_body") or inner.get("value"))


def define(printer: Printer, member: Json) -> str:
    """Defines a trait item inside an impl."""
    name, (kind, inner) = member["name"], tagged(member["inner"])
    if kind == "assoc_type":
        return f"type {name} = {printer.associated[name]};"
    if kind == "assoc_const":
        return f"const {name}: {printer.type(inner['type'])} = panic!();"
    inputs = ", ".join(
        f"{'self' if label == 'self' else '_'}: {printer.type(given)}"
        for label, given in inner["sig"]["inputs"]
    )
    output = printer.type(inner["sig"]["output"])
    body = "std::iter::empty()" if output.startswith("(impl std::iter::Iterator") else "loop {}"
    text = function(printer.generics(inner["generics"]), inputs, body, output).replace(NAME, name)
    return f"async {text}" if inner["header"]["is_async"] else text


def implement(printer: Printer, trait: str, inner: Json, members: list[Json]) -> str:
    """Implements a trait for a type of which only the released bounds are known."""
    types = {m["name"]: m["inner"]["assoc_type"] for m in members if "assoc_type" in m["inner"]}
    printer = replace(printer, associated={name: f"Any{name}" for name in types})
    params = ("This", *printer.associated.values())
    bounds = [f"Any{name}: {printer.bounds(one['bounds'])}" for name, one in types.items()]
    bounds.append(f"Self: {printer.bounds(inner['bounds'])}")
    generics = printer.generics(inner["generics"]) + Generics(params, tuple(bounds))
    subject = NAME + angled(params)
    body = " ".join(define(printer, member) for member in members)
    return (
        f"struct {subject}{tuple_of(f'Box<{param}>' for param in params)}; "
        f"impl{generics.declaration} {trait} for {subject}{generics.where} {{ {body} }}"
    )


def check_trait(printer: Printer, path: str, inner: Json) -> Iterator[str]:
    """Checks a trait from the side of its callers and of its implementors."""
    caller = replace(printer, self_type="This")
    own = caller.generics(inner["generics"])
    trait = path + angled(own.names)
    generics = own + Generics(("This",), (f"This: {trait}",))
    members, impls = children(printer, inner["items"]), children(printer, inner["implementations"])
    if inner["bounds"]:
        yield implements(generics, "This", caller.bounds(inner["bounds"]))
    constraints = []
    for member in members:
        qualified = f"<This as {trait}>::{member['name']}"
        yield from check_value(caller, generics, qualified, member)
        if associated := member["inner"].get("assoc_type"):
            constraints.append(f"{member['name']} = {qualified}")
            yield implements(generics, qualified, caller.bounds(associated["bounds"]))
    if inner["is_dyn_compatible"]:
        yield function(generics, f"x: &dyn {path}{angled(own.names + constraints)}", "")
    targets = [impl["inner"]["impl"]["for"] for impl in impls]
    # A blanket impl would conflict with ours. It is checked below, like any other impl.
    if not any("generic" in target for target in targets):
        yield implement(printer, trait, inner, list(filter(is_required, members)))
        yield implement(printer, trait, inner, members)
    for impl, target in zip(impls, targets, strict=True):
        # Impls for this crate's types are checked with those types.
        if not children(printer, [target.get("resolved_path", {}).get("id")]):
            yield from check_impls(printer, Generics(), [impl])


def check_item(printer: Printer, path: str, item: Json) -> Iterator[str]:
    """Checks a member of a module."""
    kind, inner = tagged(item["inner"])
    if kind in ("struct", "enum"):
        yield from check_type(printer, path, item)
    elif kind == "trait":
        yield from check_trait(printer, path, inner)
    elif kind == "type_alias":
        generics = printer.generics(inner["generics"])
        generics += Generics((), tuple(alias_bounds(printer, inner["type"])))
        alias = path + angled(generics.names)
        yield function(generics, f"x: Box<{alias}>", "x", f"Box<{printer.type(inner['type'])}>")
    elif kind in ("function", "constant", "static"):
        yield from check_value(printer, Generics(), path, item)
    elif kind not in ("module", "macro", "variant"):
        raise NotImplementedError(kind)


def alias_bounds(printer: Printer, value: Json) -> Iterator[str]:
    """Yields the bounds that the target of a type alias needs. Aliases do not declare them."""
    if isinstance(value, dict):
        if "generic" in value.get("self_type", {}):
            yield f"{printer.type(value['self_type'])}: {printer.path(value['trait'])}"
        if value.get("args") and (target := printer.api.get(printer.crate, value.get("id", ""))):
            params = tagged(target["inner"])[1]["generics"]["params"]
            for param, given in zip(params, value["args"]["angle_bracketed"]["args"], strict=False):
                if name := given.get("type", {}).get("generic"):
                    yield f"{name}: {printer.bounds(param['kind']['type']['bounds'])}"
        value = list(value.values())
    if isinstance(value, list):
        for part in value:
            yield from alias_bounds(printer, part)


def generate(files: list[Path], unstable: Iterable[str], only: str | None = None) -> str:
    """Returns the checks for the crates that `files` describe, one on each line."""
    api = Api(files, unstable, only)
    lines = ["// @generated by tests/released/generator/generate.py. Do not edit."]
    lines += [f"use {path}::{{{', '.join(names.split())}}};" for path, names in IMPORTS.items()]
    for path, names in sorted(api.modules.items()):
        lines.append(f"mod {NAME} {{ use {path}::{{{', '.join(names)}}}; }}")
    items = [one for one in api.paths if one.crate in api.roots and api.get(one.crate, one.id)]
    for item in sorted(items, key=lambda item: api.path(item.crate, item.id)):
        path = api.path(item.crate, item.id)
        lines += check_item(Printer(api, item.crate), path, api.get(item.crate, item.id))
    numbered = enumerate(dict.fromkeys(lines), start=1)
    return "".join(line.replace(NAME, f"c{number}") + "\n" for number, line in numbered)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", metavar="CRATE", help="use the others only to name types")
    parser.add_argument("unstable", metavar="UNSTABLE", type=Path)
    parser.add_argument("documents", metavar="RUSTDOC_JSON", type=Path, nargs="+")
    args = parser.parse_args()
    paths = re.sub("#.*", "", args.unstable.read_text()).split()
    sys.stdout.write(generate(args.documents, paths, args.only))
