"""JSON as the other clients read and write it. Python's own also has NaN and Infinity."""

import json
import marshal
import math
import re
from typing import Any

from . import _models

# Only a key that was a number, a boolean or None can have become equal to another, so other texts are not read again.
_CONVERTED_KEY = re.compile(r'"(?:-?[0-9][-+.e0-9]*|true|false|null)":')


def dump(data: object, what: str = "the data", bytes_max: float = math.inf) -> bytes:
    try:
        text = _ENCODER.encode(data)
        _check_subclasses(data)
        if _CONVERTED_KEY.search(text):
            json.loads(text, object_pairs_hook=_check_keys)
    except (TypeError, ValueError, RecursionError) as error:
        raise (TypeError if isinstance(error, TypeError) else ValueError)(f"{what} cannot be JSON: {error}") from None
    # UTF-8 cannot hold a lone surrogate. Python's escape for one is also JSON's.
    written = text.encode(errors="backslashreplace")
    if len(written) > bytes_max:
        raise ValueError(f"{what} has {len(written)} bytes, and the limit is {bytes_max}")
    return written


def load(data: bytes, what: str = "the data") -> Any:
    try:
        text = data.decode()
        if not text[:1].isspace():  # `decode` looks for spaces at both ends, which takes as long as a small value
            value, end = _DECODER.raw_decode(text)
            if end == len(text):
                return value
        return _DECODER.decode(text)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"{what} is not JSON: {error}") from None


def load_or_none(data: bytes) -> Any:
    try:
        return load(data) if data else None
    except ValueError:
        return None


def _check_subclasses(data: Any) -> None:
    """The encoder has no hook for a subclass of dict. marshal refuses subclasses, and is much faster than a walk."""
    try:
        marshal.dumps(data)
    except ValueError:
        _models.check_single_values(data)


def _plain(value: object) -> object:
    if _models.is_model(value):
        return _models.dump(value)
    if (fields := _models.fields_of(value)) is None:
        raise TypeError(f"it has a value of type {type(value).__name__}")
    _models.check_all_written(value, fields)
    return fields


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)


def _check_keys(pairs: list[tuple[str, object]]) -> None:
    seen: set[str] = set()
    for key, _ in pairs:
        if key in seen:
            raise ValueError(f"two keys of a dictionary both become the string {key[:32]!r}")
        seen.add(key)


def _finite(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text[:32]} is not a finite number")
    return number


_DECODER = json.JSONDecoder(parse_constant=_finite, parse_float=_finite)
