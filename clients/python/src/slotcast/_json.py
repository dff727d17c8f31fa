"""JSON as the other clients read and write it. Python's own also has NaN and Infinity."""

import json
import math
from typing import Any

from . import _models


def dump(data: object, what: str = "the data", bytes_max: float = math.inf) -> bytes:
    try:
        text = json.dumps(data, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)
    except (TypeError, ValueError, RecursionError) as error:
        raise (TypeError if isinstance(error, TypeError) else ValueError)(f"{what} cannot be JSON: {error}") from None
    # UTF-8 cannot hold a lone surrogate. Python's escape for one is also JSON's.
    written = text.encode(errors="backslashreplace")
    if len(written) > bytes_max:
        raise ValueError(f"{what} has {len(written)} bytes, and the limit is {bytes_max}")
    return written


def load(data: bytes, what: str = "the data") -> Any:
    try:
        return json.loads(data.decode(), parse_constant=_finite, parse_float=_finite)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"{what} is not JSON: {error}") from None


def load_or_none(data: bytes) -> Any:
    try:
        return load(data) if data else None
    except ValueError:
        return None


def _plain(value: object) -> object:
    if _models.is_model(value):
        return _models.dump(value)
    if (fields := _models.fields_of(value)) is None:
        raise TypeError(f"it has a value of type {type(value).__name__}")
    return fields


def _finite(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text[:32]} is not a finite number")
    return number
