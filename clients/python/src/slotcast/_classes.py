"""Finds a class by the names that a recorded error has stored. Those names are untrusted."""

import contextlib
import functools
import importlib
import importlib.machinery
import re
import sys
from collections.abc import Iterator
from types import FrameType, FunctionType, MethodType

_SEARCHED_MAX = 10_000
_TWINS_MAX = 64


class NoSuchClass(Exception):
    pass


def name_of_class(kind: type) -> str:
    return f"{'__main__' if kind.__module__ == '__mp_main__' else kind.__module__}:{kind.__qualname__}"


def named_class(name: str) -> type | None:
    """Returns the class if its module has it under this name. It runs no property and no `__getattr__`."""
    module, _, path = name.partition(":")
    if "<" in path:
        return None
    if module not in sys.modules and _defines(module, path.partition(".")[0]):
        importlib.import_module(module)  # the function of the step may have imported it
    found: object = sys.modules.get(module)
    for part in path.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    return found if isinstance(found, type) and name_of_class(found) == name else None


def subclass(name: str, bases: list[type], attributes: dict[str, object]) -> type:
    """Makes a class that is called `name`, and that `except` takes for each of its bases."""
    module, _, path = name.partition(":")
    needed = [base for base in bases if not any(other is not base and issubclass(other, base) for other in bases)]
    names = {"__module__": module, "__qualname__": path, "_slotcast_is_made": True}
    return type(path.rpartition(".")[2], tuple(dict.fromkeys(needed)), attributes | names)


class ErrorClasses:
    """A class that is defined in a function is new in each run, so the one in the handler's reach comes first."""

    def __init__(self, function: object) -> None:
        self._function = function
        self._frame = sys._getframe(1)

    def find(self, names: list[str]) -> type:
        """`names` has the name of the class, and then those of all its bases."""
        if found := named_class(names[0]) or self._in_reach.get(names[0]):
            return found
        twins = self._twins(names[0])
        if len(twins) > _TWINS_MAX or not (twins or "<locals>" in names[0]):
            raise NoSuchClass(f"this program has no class {names[0].replace(':', '.')}")
        bases = [base for name in names[1:] for base in self._all_named(name)]
        if len(twins) == 1 and all(issubclass(twins[0], base) for base in bases):
            return twins[0]
        # A local class without a twin is defined by the function of the step, so only its bases can be caught.
        return subclass(names[0], [*twins, *bases], {})

    def _all_named(self, name: str) -> list[type]:
        return [found] if (found := named_class(name) or self._in_reach.get(name)) else self._twins(name)

    def _twins(self, name: str) -> list[type]:
        kinds: list[type] = [BaseException]
        seen = set(kinds)
        for kind in kinds:
            children: list[type] = type.__subclasses__(kind)
            new = [each for each in children if each not in seen]
            seen.update(new)
            kinds += new
        return [kind for kind in kinds if name_of_class(kind) == name and "_slotcast_is_made" not in vars(kind)]

    @functools.cached_property
    def _in_reach(self) -> dict[str, type]:
        values, seen, found = [self._function, *_variables(self._frame)], set[int](), dict[str, type]()
        for value in values:
            if id(value) not in seen and len(seen) < _SEARCHED_MAX:
                seen.add(id(value))
                if issubclass(type(value), type):
                    found.setdefault(name_of_class(value), value)  # type: ignore[arg-type]
                values += _held_by(value)
        return found


def _variables(frame: FrameType | None) -> Iterator[object]:
    while frame:
        yield from list(frame.f_locals.values())
        frame = frame.f_back


def _held_by(value: object) -> Iterator[object]:
    if type(value) is FunctionType:
        yield from value.__defaults__ or ()
        for cell in value.__closure__ or ():
            with contextlib.suppress(ValueError):  # the variable has no value yet
                yield cell.cell_contents
    elif type(value) is functools.partial:
        yield from (value.func, *value.args, *value.keywords.values())
    elif type(value) is MethodType:
        yield value.__func__


def _defines(module: str, name: str) -> bool:
    """An import runs code, so only a module whose source shows such a class is imported."""
    parts, spec = module.split("."), None
    if not all(map(str.isidentifier, parts)) or "__main__" in parts or not name.lstrip("_")[:1].isupper():
        return False
    for count in range(1, len(parts) + 1):
        if spec and not spec.submodule_search_locations:
            return False
        if not (spec := _spec_of(parts[:count], spec.submodule_search_locations if spec else None)):
            return False
    assert spec
    if module in sys.stdlib_module_names and f"_{module}" in sys.stdlib_module_names:
        return True  # a module such as sqlite3 has its classes in C
    if not isinstance(spec.loader, importlib.machinery.SourceFileLoader):
        return spec.origin == "built-in" or isinstance(spec.loader, importlib.machinery.ExtensionFileLoader)
    name = re.escape(name)
    return bool(re.search(rf"\bclass {name}[(\[]|[\"']{name}[\"'],", spec.loader.get_source(spec.name) or ""))


def _spec_of(parts: list[str], places: list[str] | None) -> importlib.machinery.ModuleSpec | None:
    try:
        return next(filter(None, (each.find_spec(".".join(parts), places) for each in sys.meta_path)), None)
    except ModuleNotFoundError, KeyError:  # under its full name, a namespace package needs its parent imported
        return importlib.machinery.PathFinder.find_spec(parts[-1], places)
