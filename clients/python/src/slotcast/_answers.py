"""What the answers to steps, waits and children mean to a handler."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Literal

from . import _json
from ._errors import ReplyError, UnrecoverableError
from ._generated.work_pb2 import CellAnswer

# An error is a result too, since asyncio would log an exception that a cancelled caller has left behind.
Answer = CellAnswer | BaseException


@dataclass(frozen=True, kw_only=True)
class ChildOutcome:
    """The outcome of one child job, as `ChildrenFailed` lists it."""

    state: Literal["done", "dead", "removed", "lost", "timeout"]
    """The way in which the child has ended. Every state except `"done"` is a failure.

    `"lost"` means that its queue no longer has the child, or has dropped its result. `"timeout"` means that the child
    had not ended when the parent's `wait_timeout` passed.
    """
    result: Any = None
    """The child's result if it is done, and otherwise `None`."""
    error: str | None = None
    """The reason why the child is not done, or `None` if it is done."""
    id: str = ""
    """The `id` that the child has in its queue."""


class ChildrenFailed(UnrecoverableError):
    """`Job.children` raises this if at least one child has ended without being done.

    The parent job is dead at once, unless its handler catches the exception.
    """

    _slotcast_meaning = UnrecoverableError._slotcast_meaning

    def __init__(self, text: str, outcomes: Iterable[ChildOutcome] = ()) -> None:
        super().__init__(text)
        self.outcomes = list(outcomes)
        """The outcome of each child, in the order of the items."""


class PermanentReplyError(ReplyError, UnrecoverableError):
    """A node has refused a step or a wait, and no retry would help, for example because a name is used twice.

    The job is dead at once, unless its handler catches the exception.
    """

    _slotcast_meaning = UnrecoverableError._slotcast_meaning


def value_of(answer: CellAnswer) -> Any:
    return _json.load(answer.value or b"null", "the stored value")


def signal_of(answer: CellAnswer, after_timeout: object) -> Any:
    """A stub can send a signal without a value, which must not look like a timeout."""
    return after_timeout if answer.empty else _json.load(answer.value or b"true", "the stored value")


def results_of(answer: CellAnswer) -> list[Any]:
    given = answer.children.outcomes
    results = [_json.load(each.result or b"null", "the result of a child") for each in given]
    if not answer.children.failure:
        return results
    outcomes = (
        ChildOutcome(state=each.state, result=result, error=each.error or None, id=each.id)  # type: ignore[arg-type]
        for each, result in zip(given, results, strict=True)
    )
    raise ChildrenFailed(answer.children.failure, outcomes)


def error_of(answer: CellAnswer) -> ReplyError:
    return (PermanentReplyError if answer.permanent else ReplyError)(answer.error.text, reason=answer.error.reason)
