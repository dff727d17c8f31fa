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
    """The base of the client's errors."""


class ConnectError(SlotcastError):
    """No node answered `connect`."""


class ReplyError(SlotcastError):
    """A node refused the command or the login."""

    def __init__(self, text: object = "", *more: object, reason: str = "") -> None:
        super().__init__(text, *more)
        self._reason = reason

    @property
    def reason(self) -> str:
        """Tells apart errors that share a `code`, such as `QUOTA`. docs/reference/errors.md lists the reasons."""
        if self._reason not in ("", self.code):
            return self._reason
        known = (reason for start, reason in _REASONS_OF_RELEASED_NODES.items() if str(self).startswith(start))
        return next(known, self.code)

    @property
    def code(self) -> str:
        """The first word of the error, such as `WRONGTYPE`."""
        return str(self).partition(" ")[0]


class DeadlineError(SlotcastError):
    """The deadline passed, and nothing was written."""


class InDoubtError(SlotcastError):
    """The write may or may not have happened."""


class ClosedError(SlotcastError):
    """The client or consumer is closed."""


class JobError(SlotcastError):
    """`wait` or `run` has no result for the job with this `id`. After `timeout`, the job may still run."""

    failure: Failure | None = None
    """The error of a dead job's handler, if the broker has it."""

    def __init__(self, id: str, why: Literal["dead", "unknown", "dropped", "timeout"], text: str) -> None:
        super().__init__(id, why, text)
        self.id = id
        self.why = why

    def __str__(self) -> str:
        return f"job {self.id!r} {self.args[2]}"


class UnrecoverableError(Exception):
    """Raised by a handler to make its job a dead letter at once."""

    _slotcast_meaning = "unrecoverable"


class RetryLater(Exception):
    """Raised by a handler to run its job again after `delay`. That is no failure, and the delivery does not count."""

    _slotcast_meaning = "retry later"
    _delay_ms = 0

    def __init__(self, delay: Duration) -> None:
        super().__init__(delay)
        self._delay_ms = milliseconds(delay, "the delay of RetryLater")


class Parked(BaseException):
    """Ends a handler whose job has to wait. It is no failure, and the job parks even if the handler catches it.

    Like `asyncio.CancelledError` it is no `Exception`, so that `except Exception` lets it pass.
    """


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
