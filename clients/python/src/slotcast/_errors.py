"""What the client raises. Wrong arguments get Python's own TypeError and ValueError."""

import contextlib
import logging
import math
from typing import Any, Literal

from ._arguments import Duration, milliseconds
from ._failure import Failure

log = logging.getLogger("slotcast")

# Nodes before 0.5 send no reason, or only the code. These answers of theirs are fixed.
_REASONS_OF_RELEASED_NODES = {
    "TRYAGAIN the quota of user ": "QUOTA",
    "INDOUBT the reply to this producer sequence is no longer remembered": "REPLY_FORGOTTEN",
    "ERR not before all nodes are upgraded": "NOT_UPGRADED",
    "ERR no such key": "NO_SUCH_KEY",
    "ERR The XGROUP subcommand requires the key to exist": "NO_SUCH_STREAM",
    "ERR the reply is too large": "REPLY_TOO_LARGE",
}


class SlotcastError(Exception):
    """The base class of the client's errors. An invalid argument raises `TypeError` or `ValueError` instead."""


class ConnectError(SlotcastError):
    """`connect` could not reach any node. The message gives the reason for each node."""


class ReplyError(SlotcastError):
    """A node has refused the call or the login. `code` and `reason` say why."""

    def __init__(self, text: object = "", *more: object, reason: str = "") -> None:
        super().__init__(text, *more)
        self._reason = reason

    @property
    def reason(self) -> str:
        """A fixed word for what has happened, such as `QUOTA`, which tells apart errors that share a `code`.

        docs/reference/errors.md lists the reasons.
        """
        if self._reason not in ("", self.code):
            return self._reason
        known = (reason for start, reason in _REASONS_OF_RELEASED_NODES.items() if str(self).startswith(start))
        return next(known, self.code)

    @property
    def code(self) -> str:
        """The first word of the error's message, such as `WRONGTYPE`."""
        return str(self).partition(" ")[0]


class DeadlineError(SlotcastError):
    """The call's deadline has passed, and nothing was written. It is safe to repeat the call."""


class InDoubtError(SlotcastError):
    """The client cannot tell whether its write has happened. It is safe to repeat an `add` with a plain `id`."""


class ClosedError(SlotcastError):
    """The client or the consumer is closed."""


class JobError(SlotcastError):
    """`Queue.run` or `Queue.wait` could not return a job's result. The attribute `why` gives the reason."""

    failure: Failure | None = None
    """The error that a dead job's handler has raised, or `None` if the cluster has not stored one."""

    def __init__(self, id: str, why: Literal["dead", "unknown", "dropped", "timeout"], text: str) -> None:
        super().__init__(id, why, text)
        self.id = id
        """The id of the job, with which you can look it up or wait for it again."""
        self.why = why
        """The reason why there is no result.

        - `"dead"` means that the job has failed for good.
        - `"timeout"` means that the caller has stopped waiting. The job may still run.
        - `"unknown"` means that the job was never added, was removed, or has been forgotten.
        - `"dropped"` means that the job is done, but its result was too large, was not JSON, or could not be stored.
          `run` also says so if it has found a job with its `id` that was added without `keep_result`.
        """

    def __str__(self) -> str:
        return f"job {self.id!r} {self.args[2]}"


class UnrecoverableError(Exception):
    """Raise this in a handler to make the job dead at once, even if it has attempts left."""

    _slotcast_meaning = "unrecoverable"


class RetryLater(Exception):
    """Raise this in a handler to run the job again after `delay` seconds.

    The attempt does not count as a failure, so a job can be postponed any number of times.
    """

    _slotcast_meaning = "retry later"
    _delay_ms = 0

    def __init__(self, delay: Duration) -> None:
        super().__init__(delay)
        self._delay_ms = milliseconds(delay, "the delay of RetryLater")


class Parked(BaseException):
    """The exception with which `sleep`, `wait_for` and `children` end a handler whose job has to wait.

    It is not a failure, and the job parks even if the handler catches it. Like `asyncio.CancelledError`, it derives
    from `BaseException`, so `except Exception` lets it pass.
    """


def without_parked(error: BaseException) -> BaseException | None:
    """A TaskGroup puts Parked into one group with the errors of its other tasks."""
    if isinstance(error, BaseExceptionGroup) and error.subgroup(Parked) is not None:
        return error.split(Parked)[1]
    return None if isinstance(error, Parked) else error


def verdict_of(error: BaseException) -> Any:
    """Returns the `UnrecoverableError` or the longest `RetryLater`, if the error is one or a group of only those.

    They are known by a mark, since they may come from another copy of this library.
    """
    members, leaves = [error], []
    while members:
        if isinstance(each := members.pop(), BaseExceptionGroup) and not _meaning_of(each):
            members += reversed(each.exceptions)
        elif _meaning_of(each):
            leaves.append(each)
        else:
            return None
    return max(leaves, key=lambda each: getattr(each, "_delay_ms", math.inf))


def is_retry_later(error: BaseException) -> bool:
    return _meaning_of(verdict_of(error)) == RetryLater._slotcast_meaning


def _meaning_of(error: object) -> str | None:
    return getattr(type(error), "_slotcast_meaning", None)


def text_of(error: BaseException) -> str:
    """Begins with the type, unless that says nothing. The text of a KeyError is only the key."""
    name, text = type(error).__name__, ""
    with contextlib.suppress(BaseException):
        text = str(error)
    is_plain = type(error) in (Exception, RuntimeError, ValueError) or "_slotcast_meaning" in vars(type(error))
    if text and not is_plain:
        return f"{name}: {text}"
    return text or name
