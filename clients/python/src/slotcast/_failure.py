"""The error that has ended an attempt: how a worker describes it, and how it is read back."""

import contextlib
import itertools
import os
import re
import traceback
from dataclasses import dataclass
from datetime import UTC, datetime
from types import TracebackType

from . import _json
from ._arguments import encode
from ._generated.job_pb2 import JobFailure

# These bound only what is sent. The broker decides what is stored.
_CAUSES_MAX = 8
_CHAIN_MAX = 100_000
_TEXT_CHARACTERS_MAX = 8000
_CUT = "\n[... cut ...]\n"
_PACKAGE = os.path.dirname(__file__) + os.sep
# The library calls handlers and middleware, and waits for its own loop, through these modules.
_GO_BETWEENS = ("asyncio.", "concurrent.futures.", "contextlib")


@dataclass(frozen=True, kw_only=True)
class Cause:
    """An error that has led to a `Failure`. It may come from a worker in any language."""

    type: str
    """The name of the error's class or type."""
    message: str
    """The message of the error."""
    stack: str
    """The frames of the error's stack trace, as its language prints them."""

    def __str__(self) -> str:
        title = ": ".join(filter(None, (self.type, self.message)))
        return "\n".join(filter(None, (title, self.stack.rstrip("\n"))))


@dataclass(frozen=True, kw_only=True)
class Failure(Cause):
    """The error of a handler, as the cluster has stored it. `str(failure)` prints it with its stack and its causes."""

    causes: tuple[Cause, ...] = ()
    """The errors that have led to this one, with the nearest first.

    Of more than eight, the middle ones are left out.
    """
    truncated: bool = False
    """Whether some text or some causes were left out to save space."""

    def __str__(self) -> str:
        parts = [super().__str__(), *(f"Caused by: {cause}" for cause in self.causes)]
        return "\n".join([*parts, "(truncated)"] if self.truncated else parts)


@dataclass(frozen=True, kw_only=True)
class FailedAttempt:
    """One failed attempt in the history of a job."""

    worker: str
    """The name of the worker that ran the attempt."""
    started_at: datetime | None
    """The time at which the attempt began, or `None` if that is unknown."""
    ended_at: datetime | None
    """The time at which the attempt failed, or `None` if that is unknown."""
    reason: str
    """The reason why the attempt failed, such as the message of the handler's error, or `timeout`."""


def read_failure(failure: JobFailure) -> Failure:
    return Failure(
        type=failure.type,
        message=failure.message,
        stack=failure.stack,
        causes=tuple(Cause(type=each.type, message=each.message, stack=each.stack) for each in failure.causes),
        truncated=failure.truncated,
    )


def failure_in(notes: dict[str, str]) -> Failure | None:
    """Reads the note of a dead letter, which any client may have written."""
    if not isinstance(noted := _json.load_or_none(encode(notes.get("@failure", ""))), dict):
        return None

    def texts(part: dict[str, object]) -> dict[str, str]:
        return {name: text if isinstance(text := part.get(name), str) else "" for name in ("type", "message", "stack")}

    parts = noted["causes"] if isinstance(noted.get("causes"), list) else []
    causes = tuple(Cause(**texts(part)) for part in parts if isinstance(part, dict))
    return Failure(**texts(noted), causes=causes, truncated=noted.get("truncated") is True)


def attempts_in(notes: dict[str, str]) -> list[FailedAttempt]:
    """Reads the notes of a dead letter. Older clusters write no `@times`."""
    lines, times = notes.get("@history", "").split("\n"), notes.get("@times", "").split()
    attempts = []
    for number, (line, span) in enumerate(itertools.zip_longest(lines, times, fillvalue=""), 1):
        start, end = known.groups() if (known := re.fullmatch(r"(\d{1,13})-(\d{1,13})", span)) else ("0", r"\d{13}")
        if found := re.fullmatch(f"(.*?) ({end}) (.*)", line):
            # The last reason has a note of its own, which keeps its line breaks.
            reason = notes.get("@reason", found[3]) if number == len(lines) else found[3]
            started_at, ended_at = _time(start), _time(found[2])
            attempts.append(FailedAttempt(worker=found[1], started_at=started_at, ended_at=ended_at, reason=reason))
    return attempts


def describe(error: BaseException, hides_data: bool = False) -> JobFailure:
    """It never raises. A part of the error that cannot be read stays empty.

    With `hides_data`, a chain that has an error about a job's data loses all messages, since others may quote that one.
    """
    chain, parts = _chain_of(error), {"type": type_of, "message": _message_of, "stack": _stack_of}
    if hides_data and any(map(_is_about_data, chain)):
        del parts["message"]
    failure = JobFailure(truncated=len(chain) > 1 + _CAUSES_MAX)
    if failure.truncated:
        del chain[1 + _CAUSES_MAX // 2 : -_CAUSES_MAX // 2]
    for index, each in enumerate(chain):
        part = failure.causes.add() if index else failure
        for field, read in parts.items():
            with contextlib.suppress(BaseException):
                text = read(each)
                # An escape is longer than its surrogate, so the text may have to be cut again.
                setattr(part, field, _cut(escaped := valid_text(_cut(text))))
                failure.truncated |= max(len(text), len(escaped)) > _TEXT_CHARACTERS_MAX
    return failure


def mark_as_about_data(error: BaseException) -> None:
    vars(error)["_slotcast_is_about_data"] = True


def _is_about_data(error: BaseException) -> bool:
    """A handler may call a validator itself. Pydantic, marshmallow, msgspec and jsonschema all use this name."""
    return "_slotcast_is_about_data" in vars(error) or type(error).__name__ == "ValidationError"


def valid_text(text: str) -> str:
    """Escapes lone surrogates, which protobuf refuses."""
    return text.encode(errors="backslashreplace").decode()


def users_frames(error: BaseException) -> TracebackType | None:
    """Returns the error's traceback without the frames of this library."""
    kept: list[TracebackType] = []
    step, is_inside = error.__traceback__, False
    while step:
        frame = step.tb_frame
        is_inside = frame.f_code.co_filename.startswith(_PACKAGE) or (
            is_inside and str(frame.f_globals.get("__name__")).startswith(_GO_BETWEENS)
        )
        if not is_inside:
            kept.append(step)
        step = step.tb_next
    for each in reversed(kept):
        step = TracebackType(step, each.tb_frame, each.tb_lasti, each.tb_lineno or 0)
    return step


def _time(unix_ms: str) -> datetime | None:
    return datetime.fromtimestamp(int(unix_ms) / 1000, UTC) if int(unix_ms) else None


def _chain_of(error: BaseException) -> list[BaseException]:
    """Returns the error, and then each of its causes once, the nearest first."""
    found, seen = [error], {id(error)}
    for each in found:
        with contextlib.suppress(BaseException):
            members = each.exceptions if isinstance(each, BaseExceptionGroup) else ()
            cause = each.__cause__ if each.__cause__ is not None or each.__suppress_context__ else each.__context__
            for other in itertools.chain(members, [cause]):
                if isinstance(other, BaseException) and id(other) not in seen and len(found) < _CHAIN_MAX:
                    seen.add(id(other))
                    found.append(other)
    return found


def type_of(error: BaseException) -> str:
    module, name = type(error).__module__, type(error).__qualname__
    if module in ("builtins", "__main__"):
        return name
    return f"slotcast.{name}" if module.startswith("slotcast._") else f"{module}.{name}"


def _message_of(error: BaseException) -> str:
    lines = ["<str() has failed>"]
    with contextlib.suppress(BaseException):
        lines[0] = str(error)
        lines += map(str, error.__notes__[:_TEXT_CHARACTERS_MAX])
    return "\n".join(lines)


def _stack_of(error: BaseException) -> str:
    return "".join(traceback.format_tb(users_frames(error))).rstrip("\n")


def _cut(text: str) -> str:
    if len(text) <= _TEXT_CHARACTERS_MAX:
        return text
    half = (_TEXT_CHARACTERS_MAX - len(_CUT)) // 2
    return text[:half] + _CUT + text[-half:]
