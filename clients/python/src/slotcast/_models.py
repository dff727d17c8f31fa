"""Finds what dataclasses and pydantic's models would lose on their way through JSON."""

import contextlib
import dataclasses
import functools
import inspect
import json
import math
from collections import deque
from collections.abc import Iterable, Mapping
from typing import Any

_MISSING = object()


def is_model(value: object) -> bool:
    return hasattr(value, "model_dump") and not isinstance(value, type)


def dump(model: Any) -> object:
    """Refuses the values for which pydantic writes a placeholder."""
    plain = model.model_dump(mode="json", by_alias=True)
    unseen: list[tuple[str, Any]] = [(type(model).__name__, model)]
    seen, has_subclass = {id(model)}, False
    while unseen:
        path, value = unseen.pop()
        has_subclass = has_subclass or (value is not model and _extends_a_model(value))
        if is_model(value) and getattr(value, "__pydantic_private__", None) and value.model_dump(mode="json") == {}:
            raise ValueError(f"{path} has only private attributes, which would not be stored")
        is_secret = hasattr(value, "get_secret_value") and value.get_secret_value()
        if is_secret and any(json.dumps(mask) in json.dumps(plain) for mask in ("*" * 10, str(value))):
            raise ValueError(f"{path} is a secret, and only its mask would be stored")
        if isinstance(value, float) and not math.isfinite(value) and "null" in json.dumps(plain):
            raise ValueError(f"{path} is {value}")
        for name, part in enumerate(value) if isinstance(value, set | frozenset) else (_parts(value) or {}).items():
            if not isinstance(part, str | int | None) and id(part) not in seen:
                seen.add(id(part))
                unseen.append((f"{path}.{name}", part))
    if has_subclass and "polymorphic_serialization" in inspect.signature(model.model_dump).parameters:
        whole = model.model_dump(mode="json", by_alias=True, polymorphic_serialization=True)
        _check_same_keys(whole, plain, type(model).__name__)
    return plain


def _extends_a_model(value: object) -> bool:
    return is_model(value) and sum(hasattr(base, "model_dump") for base in type(value).__mro__) > 2  # with BaseModel


def _check_same_keys(whole: object, plain: object, path: str) -> None:
    """Pydantic writes only the fields of the class that a field declares, even if its value is of a subclass."""
    if isinstance(whole, dict) and isinstance(plain, dict):
        for name, part in whole.items():
            if name not in plain:
                raise ValueError(f"{path}.{name} would not be stored, since its field declares a base class without it")
            _check_same_keys(part, plain[name], f"{path}.{name}")
    elif isinstance(whole, list) and isinstance(plain, list):
        for index, (part, written) in enumerate(zip(whole, plain, strict=False)):
            _check_same_keys(part, written, f"{path}.{index}")


def check_all_written(value: object, fields: dict[str, Any]) -> None:
    """Refuses a dataclass whose state lies outside its fields. What `__post_init__` derives from them may be lost."""
    kind = type(value)
    if fields and "__dataclass_fields__" in vars(kind):
        return
    for name in getattr(value, "__dict__", ()):
        is_derived = name.startswith("__") or isinstance(getattr(kind, name, None), functools.cached_property)
        if name not in fields and not is_derived and not (fields and hasattr(kind, "__post_init__")):
            raise ValueError(f"{kind.__name__}.{name} is no field of a dataclass, so it would not be stored")


def check_single_values(data: object) -> None:
    """The forms of Django and Werkzeug are dictionaries whose `items` has only one of the values of a key."""
    unseen: list[Any] = [data]
    while unseen:
        if isinstance(value := unseen.pop(), dict):
            getlist = getattr(type(value), "getlist", None)
            if getlist and any(len(getlist(value, key)) > 1 for key in value):
                raise ValueError(f"a {type(value).__name__} has several values for a key, and only one would be stored")
            unseen += value.values()
        elif isinstance(value, list | tuple):
            unseen += value
        elif not isinstance(value, str | int | float | None) and not is_model(value):
            unseen += (fields_of(value) or {}).values()


def check_unchanged(given: object, read: object, path: str = "data", in_model: bool = False) -> None:
    """A validator may make anything of the data. But if it makes the given model again, that must be equal."""
    with contextlib.suppress(TypeError, ValueError):  # arrays have no truth
        if given == read:
            return
    if is_model(given) and not in_model:
        if not isinstance(given, type(read)):
            return
        in_model = True
    before, after = _parts(given), _parts(read)
    is_retyped = is_model(given) and type(given) is not type(read)
    if in_model and (before is None or after is None or len(before) != len(after) or is_retyped):
        raise ValueError(f"{path} would reach the handler changed: its model does not read back what it writes as JSON")
    if before and after:
        for name, part in before.items():
            check_unchanged(part, after.get(name, _MISSING), f"{path}.{name}", in_model)


def fields_of(value: object) -> dict[str, Any] | None:
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return None


def _parts(value: Any) -> Mapping[Any, Any] | None:
    if is_model(value):
        fields = {name: getattr(value, name, None) for name in getattr(type(value), "model_fields", ())}
        return fields | (getattr(value, "model_extra", None) or {})
    if isinstance(value, list | tuple | deque):
        return dict(enumerate(value))
    if isinstance(value, Iterable) and hasattr(value, "tolist"):
        return _parts(value.tolist())
    return value if isinstance(value, Mapping) else fields_of(value)
