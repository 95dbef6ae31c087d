"""Prints rustdoc's types, bounds and generics as Rust."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from rustdoc import Api, Json, tagged

# Printed without their module, to keep the output short. The generated file imports them.
IMPORTS = {
    "std::clone": "Clone",
    "std::cmp": "Eq Ord PartialEq PartialOrd",
    "std::default": "Default",
    "std::fmt": "Debug",
    "std::hash": "Hash",
    "std::marker": "Copy Send Sized Sync Unpin",
    "std::option": "Option",
    "std::panic": "RefUnwindSafe UnwindSafe",
    "std::result": "Result",
    "std::string": "String",
    "std::vec": "Vec",
}


def angled(parts: Iterable[str]) -> str:
    """Returns `<a, b>`, or nothing for an empty list."""
    text = ", ".join(parts)
    return f"<{text}>" if text else ""


def tuple_of(parts: Iterable[str]) -> str:
    """Returns a tuple of any length."""
    return "(" + " ".join(f"{part}," for part in parts) + ")"


@dataclass(frozen=True)
class Generics:
    """Generic parameters, with all their bounds as `where` predicates."""

    params: tuple[str, ...] = ()
    predicates: tuple[str, ...] = ()

    def __add__(self, other: "Generics") -> "Generics":
        return Generics(
            tuple(dict.fromkeys(self.params + other.params)),
            tuple(dict.fromkeys(self.predicates + other.predicates)),
        )

    @property
    def declaration(self) -> str:
        """The parameter list, lifetimes first."""
        return angled(sorted(self.params, key=lambda param: param[0] != "'"))

    @property
    def names(self) -> list[str]:
        """The parameters as arguments."""
        return [param.removeprefix("const ").split(":")[0] for param in self.params]

    @property
    def where(self) -> str:
        """The `where` clause, if any."""
        return " where " + ", ".join(self.predicates) if self.predicates else ""


@dataclass(frozen=True)
class Printer:
    """Prints one crate's syntax so that it has the same meaning outside its `impl` or trait."""

    api: Api
    crate: str
    self_type: str = "Self"
    elided: str = "'_"  # replaces elided lifetimes
    enclosing: str | None = None  # replaces `&'_`, which an alias leaves in a function pointer
    associated: dict[str, str] = field(default_factory=dict)  # replaces `Self::Name`

    def type(self, value: Json) -> str:
        """Prints a type. None is the unit type."""
        kind, inner = tagged(value or {"tuple": []})
        match kind:
            case "resolved_path":
                return self.path(inner)
            case "generic" | "primitive":
                return {"Self": self.self_type, "never": "!"}.get(inner, str(inner))
            case "tuple":
                return tuple_of(map(self.type, inner))
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                name = self.enclosing if inner["lifetime"] == "'_" else inner["lifetime"]
                lifetime = f"{self._lifetime(name)} ".removeprefix("'_ ")
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "impl_trait":
                return f"(impl {self.bounds(inner)})"
            case "dyn_trait":
                parts = [self._binder(one) + self.path(one["trait"]) for one in inner["traits"]]
                parts += [self._lifetime(inner["lifetime"])] if inner["lifetime"] else []
                return f"(dyn {' + '.join(parts)})"
            case "function_pointer":
                inputs = [given for _, given in inner["sig"]["inputs"]]
                return f"{self._binder(inner)}fn{self._callable(inputs, inner['sig']['output'])}"
            case "qualified_path":
                return self._projection(inner)
        raise NotImplementedError(kind)

    def path(self, value: Json, constraints: Iterable[str] = ()) -> str:
        """Prints a type or trait with its arguments, followed by `constraints`."""
        path = self.api.path(self.crate, value["id"])
        if path == "_":
            return path
        module, name = path.rsplit("::", 1)
        path = name if name in IMPORTS.get(module, "").split() else path
        if not value["args"]:
            return path + angled(constraints)
        kind, inner = tagged(value["args"])
        if kind == "parenthesized":
            return path + self._callable(inner["inputs"], inner["output"])
        own = map(self._constraint, inner["constraints"])
        return path + angled([*map(self._argument, inner["args"]), *own, *constraints])

    def bounds(self, values: Json) -> str:
        """Prints `A + B + 'c`."""
        return " + ".join(map(self._bound, values))

    def generics(self, value: Json) -> Generics:
        """Converts generics, without defaults and `impl Trait` parameters."""
        params, bounded = [], []
        for param in value["params"]:
            name, (kind, inner) = param["name"], tagged(param["kind"])
            if kind == "const":
                params.append(f"const {name}: {self.type(inner['type'])}")
            elif kind == "lifetime":
                params.append(name)
                bounded.append((name, " + ".join(inner["outlives"])))
            elif not inner["is_synthetic"]:
                params.append(name)
                bounded.append((name, self.bounds(inner["bounds"])))
        for kind, inner in map(tagged, value["where_predicates"]):
            if kind == "lifetime_predicate":
                bounded.append((inner["lifetime"], " + ".join(inner["outlives"])))
            else:
                subject = self._binder(inner) + self.type(inner["type"])
                bounded.append((subject, self.bounds(inner["bounds"])))
        return Generics(tuple(params), tuple(f"{a}: {b}" for a, b in bounded if b))

    def _lifetime(self, name: str | None) -> str:
        return name if name and name != "'_" else self.elided

    def _binder(self, value: Json) -> str:
        params = angled(param["name"] for param in value["generic_params"])
        return f"for{params} " if params else ""

    def _callable(self, inputs: Json, output: Json) -> str:
        scope = replace(self, elided="'_", enclosing=self.elided)
        result = f" -> {scope.type(output)}" if output else ""
        return f"({', '.join(map(scope.type, inputs))}){result}"

    def _projection(self, value: Json) -> str:
        name, base = value["name"], self.type(value["self_type"])
        if value["self_type"] == {"generic": "Self"} and name in self.associated:
            return self.associated[name]
        if base.isidentifier() and not value["trait"]["path"]:
            return f"{base}::{name}"
        return f"<{base} as {self.path(value['trait'])}>::{name}"

    def _argument(self, value: Json) -> str:
        kind, inner = tagged(value)
        if kind == "const":
            return str(inner["expr"])
        return self._lifetime(inner) if kind == "lifetime" else self.type(inner)

    def _constraint(self, value: Json) -> str:
        kind, inner = tagged(value["binding"])
        if kind == "equality":
            return f"{value['name']} = {self.type(inner['type'])}"
        return f"{value['name']}: {self.bounds(inner)}"

    def _bound(self, value: Json) -> str:
        kind, inner = tagged(value)
        if kind == "outlives":
            return self._lifetime(inner)
        if kind == "use":
            return f"use<{', '.join(self._lifetime(tagged(one)[1]) for one in inner)}>"
        relaxed = "?" if inner["modifier"] == "maybe" else ""
        return self._binder(inner) + relaxed + self.path(inner["trait"])
