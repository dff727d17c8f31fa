"""Prints what programs may rely on in the package `slotcast` of a folder, one fact in a line: names.py FOLDER"""

import dis
import importlib
import inspect
import sys
from collections.abc import Callable


def show_function(path: str, function: Callable[..., object]) -> None:
    print(path, "is async:", inspect.iscoroutinefunction(function))
    required = []
    for position, one in enumerate(inspect.signature(function).parameters.values()):
        print(path, "takes", one.name)
        if one.kind <= one.VAR_POSITIONAL:
            print(path, "takes", one.name, "at", position)
        if one.default is one.empty and one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD):
            required.append(one.name)
    print(path, "requires", *required)


def show_class(path: str, cls: type) -> None:
    for base in cls.__mro__:
        print(path, "is a", base.__name__)
        if not base.__module__.startswith("slotcast"):
            continue
        fields = list(inspect.get_annotations(base))
        if inspect.isfunction(init := vars(base).get("__init__")):
            fields += [step.argval for step in dis.get_instructions(init) if step.opname == "STORE_ATTR"]
        for name in [*fields, *vars(base)]:
            member = getattr(cls, name, None)
            is_protocol = name.endswith("__") and inspect.isfunction(member)
            # Programs make only errors and plain values themselves.
            if name == "__init__":
                is_protocol = issubclass(cls, Exception) or hasattr(cls, "__dataclass_fields__")
            if is_protocol or not name.startswith("_"):
                show(f"{path}.{name}", member)


def show(path: str, value: object) -> None:
    print(path)
    if inspect.isclass(value):
        show_class(path, value)
    elif inspect.isfunction(value) or inspect.ismethod(value):
        show_function(path, value)


sys.path.insert(0, sys.argv[1])
for module in map(importlib.import_module, ("slotcast", "slotcast.aio")):
    assert str(module.__file__).startswith(sys.argv[1])
    for exported in module.__all__:
        show(f"{module.__name__}.{exported}", getattr(module, exported))
