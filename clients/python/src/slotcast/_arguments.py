"""Checks the caller's arguments, and converts them to what nodes expect."""

import inspect
import math
from collections.abc import Iterable, Mapping
from datetime import timedelta

Word = str | bytes | int | float
Name = str | bytes
Duration = float | timedelta

_SECONDS_MAX = 100 * 365 * 86_400
_REASON_BYTES = 256


def encode(word: Word, what: str = "an argument") -> bytes:
    if isinstance(word, bytes):
        return word
    if isinstance(word, bool) or not isinstance(word, str | int | float):
        raise TypeError(f"{what} must be str, bytes or a number, not {type(word).__name__}")
    try:
        return (word if isinstance(word, str) else str(word)).encode(errors="surrogateescape")
    except UnicodeEncodeError:
        raise ValueError(f"{what} has a lone surrogate, which UTF-8 cannot hold") from None


def encode_fields(fields: Mapping[str, Word]) -> list[bytes]:
    if type(fields) is not dict and not isinstance(fields, Mapping):
        raise TypeError(f"fields must be a mapping, not {type(fields).__name__}")
    if not fields:
        raise ValueError("an entry needs at least one field")
    words: list[bytes] = []
    try:
        for name, value in fields.items():
            words.append(name.encode() if type(name) is str else encode(name))
            words.append(value if type(value) is bytes else value.encode() if type(value) is str else encode(value))
    except TypeError, ValueError:
        pass  # the slow way escapes surrogates, and names the field in an error
    else:
        return words
    return [encode(word, f"the field {field[0]!r}") for field in fields.items() for word in field]


def decode(word: bytes) -> str:
    """Loses nothing: `encode` restores bytes that are not UTF-8."""
    return word.decode(errors="surrogateescape")


def name_of(name: Name, what: str) -> bytes:
    if type(name) is str and name and name.isascii():
        return name.encode()
    if not isinstance(name, str | bytes):
        raise TypeError(f"{what} must be str or bytes, not {type(name).__name__}")
    if not name:
        raise ValueError(f"{what} must not be empty")
    return encode(name, what)


def text_name(name: Name, what: str) -> str:
    try:
        return name_of(name, what).decode()
    except UnicodeDecodeError:
        raise ValueError(f"{what} must be UTF-8, unlike {name!r}") from None


def names_of(names: Name | Iterable[Name], what: str) -> list[bytes]:
    """One name or many, each once."""
    many = names if isinstance(names, Iterable) and not isinstance(names, str | bytes) else [names]
    return list(dict.fromkeys(name_of(name, what) for name in many))


def cut_reason(reason: str) -> str:
    """Protobuf refuses lone surrogates, and half a character."""
    return reason[:_REASON_BYTES].encode(errors="backslashreplace")[:_REASON_BYTES].decode(errors="ignore")


def flag(value: bool, what: str) -> bool:
    if not isinstance(value, bool):
        raise TypeError(f"{what} must be a bool, not {type(value).__name__}")
    return value


def whole(number: int, what: str, least: int = 0, bits: int = 53) -> int:
    if isinstance(number, bool) or not isinstance(number, int):
        raise TypeError(f"{what} must be an int, not {type(number).__name__}")
    if number < least:
        raise ValueError(f"{what} must be at least {least}, not {number}")
    if number >= 2**bits:
        raise ValueError(f"{what} is too large: {number} does not fit in {bits} bits")
    return number


def seconds(duration: Duration, what: str, least: float = 0) -> float:
    if isinstance(duration, timedelta):
        duration = duration.total_seconds()
    if isinstance(duration, bool) or not isinstance(duration, int | float):
        raise TypeError(f"{what} must be seconds or a timedelta, not {type(duration).__name__}")
    if not duration >= least:
        raise ValueError(f"{what} must be at least {least} s, not {duration}")
    return duration


def time_limit(duration: Duration, what: str) -> float | None:
    """For `asyncio.timeout`, which has None for no limit."""
    limit = seconds(duration, what, 0.001)
    return None if limit == math.inf else limit


def milliseconds(duration: Duration, what: str, least: float = 0) -> int:
    time = seconds(duration, what, least)
    if time > _SECONDS_MAX:
        raise ValueError(f"{what} must be at most 100 years, not {time} s")
    return round(time * 1000)


def check_callable(function: object, what: str) -> None:
    if not callable(function):
        raise TypeError(f"{what} must be callable, not {type(function).__name__}")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError(f"{what} must not be a generator, since calling one runs nothing")
