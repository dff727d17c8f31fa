"""Writes the error of a step as JSON, and makes it again. No constructor runs, and no function that the JSON names."""

import base64
import contextlib
import dataclasses
import enum
import importlib
import itertools
import json
import math
import pathlib
import types
from collections.abc import Callable, Iterator
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, Never
from uuid import UUID

from ._classes import ErrorClasses, NoSuchClass, name_of_class, named_class, subclass
from ._errors import Parked, UnrecoverableError
from ._failure import type_of

Record = dict[str, Any]

# These end a run from outside. Any other exception is the outcome of its step, even SystemExit.
NEVER_RECORDED = (Parked, KeyboardInterrupt, GeneratorExit)

_BYTES_MAX = 2**16
# Each try allows a field or a message fewer characters, and a group fewer members of one class.
_TRIES = ((16_000, 256), (4000, 32), (400, 4), (40, 1))
_DEPTH_MAX = 16
_ERRORS_MAX = 512
_NOT_FIELDS = ("args", "message", "exceptions")
_COLLECTIONS: dict[str, Any] = {kind.__name__: kind for kind in (tuple, set, frozenset)}
_TEXTS: dict[type, tuple[Callable[[Any], str], Callable[[str], object]]] = {
    bytes: (lambda value: base64.b64encode(value).decode(), base64.b64decode),
    timedelta: (
        lambda value: str(value // timedelta(microseconds=1)),
        lambda text: timedelta(microseconds=int(text)),
    ),
    **{kind: (kind.isoformat, kind.fromisoformat) for kind in (datetime, date, time)},
    **{kind: (str, kind) for kind in (float, Decimal, UUID, type(pathlib.Path()))},
}


class Unrecorded:
    """Stands for a field that was no plain data. It has the object's numbers and flags, and any other use fails."""

    def __init__(self, path: str, numbers: dict[str, object], has_text: bool = False) -> None:
        vars(self).update(numbers, _path=path, _has_text=has_text)

    def __str__(self) -> str:
        """A handler may branch on an object's own text. Without one, it can only want to log the object."""
        return self._refuse() if self._has_text else repr(self)

    def __repr__(self) -> str:
        return f"<{self._path}, which was not recorded>"

    def __getattr__(self, name: str) -> Never:
        if name.startswith("_"):
            raise AttributeError(name)
        self._refuse()

    def _refuse(self, *_: object) -> Never:
        raise UnrecoverableError(
            f"{self._path} is not recorded with the error of a step, because it is too large or no plain data:"
            " read it inside the function of the step"
        )

    __bool__ = __eq__ = __len__ = __iter__ = __getitem__ = __contains__ = __call__ = _refuse
    __hash__ = object.__hash__


def write_error(error: BaseException, notes: Record) -> bytes:
    """It never raises. An error that cannot be written leaves a record that `read_error` refuses."""
    for characters, twins in _TRIES:
        with contextlib.suppress(Exception):
            title = {"type": type_of(error), "message": _text_of(error)[:characters]}
            python = _Writer(characters, twins).error(error, ())
            if len(written := _dump(title | notes | {"python": python})) <= _BYTES_MAX:
                return written
    return _dump({"type": type_of(error)[:400], "message": _text_of(error)[:400], "python": None})


def read_error(record: Record, classes: ErrorClasses) -> BaseException:
    """Raises any exception if the error cannot be made again."""
    if "python" not in record:
        raise ValueError("a worker in another language has recorded it")
    if record["python"] is None:
        raise ValueError("it was too large")
    if "cancelled" in record:
        raise ValueError("a handler with asyncio has cancelled the step")
    if isinstance(error := _Reader(classes).error(record["python"]), NEVER_RECORDED):
        raise TypeError("no step ends with such an error")
    return error


class _TooLarge(Exception):
    pass


class _Writer:
    def __init__(self, characters: int, twins: int) -> None:
        self._characters, self._twins = characters, twins
        self._room = self._errors = 0
        self._owner: BaseException | None = None

    def error(self, error: BaseException, outer: tuple[int, ...]) -> Record:
        self._errors += 1
        if self._errors > _ERRORS_MAX or len(outer) > 2 * _DEPTH_MAX:
            raise _TooLarge
        outer = (*outer, id(error))
        names = [name_of_class(kind) for kind in type(error).__mro__[:-2] or [BaseException]]
        record: Record = {"class": names, "text": _text_of(error)[: self._characters]}
        if isinstance(error, BaseExceptionGroup):
            record["title"] = error.message[: self._characters]
            record["members"] = [self.error(each, outer) for each in self._members(error)]
        else:
            record["args"] = [self._field(each, outer) for each in error.args[:32]]
        if names[0].startswith("pydantic_core") and hasattr(error, "from_exception_data"):
            record["pydantic"] = self._of_pydantic(error, outer)
        record["fields"] = {name: self._field(value, outer, error) for name, value in _fields_of(error)}
        if (cause := error.__cause__) is not None and id(cause) not in outer and len(outer) < _DEPTH_MAX:
            record["cause"] = self.error(cause, outer)
        return record

    def _members(self, group: BaseExceptionGroup[Any]) -> Iterator[BaseException]:
        """Each class keeps a member, so `except*` takes the same branches."""
        counts: dict[type, int] = {}
        for each in group.exceptions:
            counts[type(each)] = count = counts.get(type(each), 0) + 1
            if count <= self._twins or isinstance(each, BaseExceptionGroup):
                yield each

    def _of_pydantic(self, error: Any, outer: tuple[int, ...]) -> object:
        """Pydantic's errors are written in Rust, and keep nothing in attributes."""
        parts = ("type", "msg", "loc", "input")
        lines = [[self._field(line[part], outer) for part in parts] for line in error.errors()[: self._twins]]
        return [error.title, lines]

    def _field(self, value: object, outer: tuple[int, ...], owner: BaseException | None = None) -> object:
        before, self._room, self._owner = (self._room, self._owner), self._characters, owner
        try:
            return self._value(value, outer)
        except _TooLarge:
            return _unrecorded(value, {})
        finally:
            self._room, self._owner = before

    def _value(self, value: Any, outer: tuple[int, ...]) -> object:
        self._room -= 2 + (len(value) if isinstance(value, str | bytes) else 0)
        if value is not None and value is self._owner:  # Django's ValidationError lists itself
            return {"owner": None}
        if self._room < 0 or len(outer) > 3 * _DEPTH_MAX or id(value) in outer:
            raise _TooLarge
        kind, inner = type(value), (*outer, id(value))
        if isinstance(value, enum.Enum):
            return {"enum": [name_of_class(kind), self._value(value.value, inner)]}
        if value is None or isinstance(value, str | int) or (kind is float and math.isfinite(value)):
            return value
        if kind in _TEXTS:
            return {kind.__name__: _TEXTS[kind][0](value)}
        if isinstance(value, list):
            return [self._value(each, inner) for each in value]
        if kind in _COLLECTIONS.values():
            return {kind.__name__: [self._value(each, inner) for each in value]}
        if isinstance(value, dict):
            return {"dict": [[self._value(part, inner) for part in pair] for pair in value.items()]}
        if isinstance(value, BaseException):
            return {"error": self.error(value, outer)}
        if dataclasses.is_dataclass(kind):
            fields = {
                each.name: self._value(getattr(value, each.name, None), inner) for each in dataclasses.fields(kind)
            }
            return {"dataclass": [name_of_class(kind), fields]}
        # The texts of an object such as a request may be secrets.
        attributes = itertools.islice(getattr(value, "__dict__", {}).items(), 64)
        numbers = {name: each for name, each in attributes if _is_public_number(name, each)}
        return _unrecorded(value, numbers)


class _Reader:
    def __init__(self, classes: ErrorClasses) -> None:
        self._classes = classes
        self._owners: list[BaseException] = []

    def error(self, record: Record) -> BaseException:
        if not issubclass(kind := self._classes.find(record["class"]), BaseException):
            raise NoSuchClass(f"{kind.__qualname__} is no exception")
        args = tuple(self._value(each, f"{kind.__name__}.args") for each in record.get("args", ()))
        members = [self.error(each) for each in record.get("members", ())]
        if "pydantic" in record:
            error = self._of_pydantic(*record["pydantic"])
        else:
            args = (record["title"], members) if members else args
            error, shadows = self._instance(kind, args, record["fields"])
            if not _text_of(error).startswith(text := str(record["text"])):
                shadows["__str__"] = lambda _: text
            if shadows:
                error, _ = self._instance(subclass(name_of_class(kind), [kind], shadows), args, record["fields"])
        if "cause" in record:
            BaseException.__setattr__(error, "__cause__", self.error(record["cause"]))
        return error

    def _instance(self, kind: type, args: tuple[object, ...], written: Record) -> tuple[BaseException, Record]:
        """Also returns the fields that are read-only, which only a subclass can have."""
        self._owners.append(error := _blank(kind, args))
        fields = {name: self._value(each, f"{kind.__name__}.{name}") for name, each in written.items()}
        self._owners.pop()
        return error, _set_fields(error, fields)

    def _of_pydantic(self, title: str, lines: list[list[object]]) -> BaseException:
        core = importlib.import_module("pydantic_core")
        read = ([self._value(part, "the input of a ValidationError") for part in line] for line in lines)
        details = [{"type": core.PydanticCustomError(a, b), "loc": loc, "input": given} for a, b, loc, given in read]
        error: BaseException = core.ValidationError.from_exception_data(title, details)
        return error

    def _value(self, value: Any, path: str) -> object:
        if isinstance(value, list):
            return [self._value(each, path) for each in value]
        if not isinstance(value, dict):
            return value
        [(tag, content)] = value.items()
        match tag:
            case "error":
                return self.error(content)
            case "owner":
                return self._owners[-1]
            case "dict":
                return {self._value(key, path): self._value(each, path) for key, each in content}
            case "enum" if (kind := named_class(content[0])) and issubclass(kind, enum.Enum):
                return kind(self._value(content[1], path))
            case "dataclass" if (kind := named_class(content[0])) and _is_plain_dataclass(kind):
                made: object = object.__new__(kind)
                for field in dataclasses.fields(kind):
                    if field.name in content[1]:
                        object.__setattr__(made, field.name, self._value(content[1][field.name], path))
                return made
            case "enum" | "dataclass":
                return Unrecorded(path, {})
            case "unrecorded" | "unrecorded_text":
                numbers = {name: each for name, each in content.items() if _is_public_number(name, each)}
                return Unrecorded(path, numbers, tag == "unrecorded_text")
        if tag in _COLLECTIONS:
            return _COLLECTIONS[tag](self._value(content, path))
        [read] = [read for kind, (_, read) in _TEXTS.items() if kind.__name__ == tag]
        return read(content)


def _unrecorded(value: object, numbers: Record) -> Record:
    return {"unrecorded" if type(value).__str__ is object.__str__ else "unrecorded_text": numbers}


def _blank(kind: type, args: tuple[object, ...]) -> BaseException:
    base: Any = next(each for each in kind.__mro__ if isinstance(vars(each).get("__new__"), types.BuiltinFunctionType))
    # With arguments, OSError would choose a subclass.
    error: BaseException = base.__new__(kind, *(args if issubclass(kind, BaseExceptionGroup) else ()))
    BaseException.__setattr__(error, "args", args)
    return error


def _set_fields(error: BaseException, fields: Record) -> Record:
    """Returns those that are read-only."""
    slots, fixed = dict(_slots_of(type(error))), {}
    for name, value in fields.items():
        if name not in slots:
            vars(error)[name] = value
            continue
        try:
            slots[name].__set__(error, value)
        except AttributeError, TypeError:
            fixed[name] = value
    return fixed


def _slots_of(kind: type) -> Iterator[tuple[str, Any]]:
    """Yields the attributes that `__slots__` or a class written in C keeps outside `__dict__`."""
    for base in kind.__mro__:
        for name, slot in vars(base).items():
            is_slot = isinstance(slot, types.MemberDescriptorType | types.GetSetDescriptorType)
            is_special = name.startswith("__") or (name in _NOT_FIELDS and base.__module__ == "builtins")
            if is_slot and not is_special:
                yield name, slot


def _fields_of(error: BaseException) -> Iterator[tuple[str, object]]:
    yield from list(vars(error).items())
    for name, slot in _slots_of(type(error)):
        with contextlib.suppress(AttributeError):
            # C shows a missing value as None, but OSError would print a filename that is set to None.
            if (value := slot.__get__(error)) is not None or hasattr(slot.__objclass__, "__slots__"):
                yield name, value


def _is_plain_dataclass(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) and kind.__new__ is object.__new__ and not hasattr(kind, "__del__")


def _is_public_number(name: object, value: object) -> bool:
    return isinstance(name, str) and not name.startswith("_") and isinstance(value, int)


def _text_of(error: BaseException) -> str:
    with contextlib.suppress(Exception):
        return str(error)
    return ""


def _dump(record: Record) -> bytes:
    return json.dumps(record, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace")
