"""JSON as the other clients read and write it. Python's own also has NaN and Infinity."""

import dataclasses
import json
import math
from typing import Any


def dump(data: object) -> bytes:
    try:
        text = json.dumps(data, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_plain)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"the data cannot be JSON: {error}") from None
    # UTF-8 cannot hold a lone surrogate. Python's escape for one is also JSON's.
    return text.encode(errors="backslashreplace")


def load(data: bytes) -> Any:
    try:
        return json.loads(data.decode(), parse_constant=_finite, parse_float=_finite)
    except (ValueError, RecursionError) as error:
        raise ValueError(f"the data is not JSON: {error}") from None


def _plain(value: Any) -> object:
    if hasattr(value, "model_dump"):
        return value.model_dump(mode="json", by_alias=True)
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError(f"the data cannot be JSON: it has a value of type {type(value).__name__}")


def _finite(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text[:32]} is not a finite number")
    return number
