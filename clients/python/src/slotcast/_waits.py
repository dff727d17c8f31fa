"""Writes the requests for sleeps, signals and children."""

import dataclasses
import math
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Protocol, TypedDict

from ._arguments import Duration, milliseconds, seconds
from ._generated.work_pb2 import CellRequest
from ._new_job import NewJob
from ._settings import refuse_options


class QueueHandle(Protocol):
    """A queue of either API."""

    @property
    def name(self) -> str: ...


class ChildKeywords(TypedDict, total=False):
    """The options of `Job.children` that apply to each child. They have the same meaning as in `Queue.add`."""

    order: str | None
    delay: Duration | None
    at: datetime | float | None
    timeout: Duration | None


def write_sleep(request: CellRequest, duration: Duration) -> None:
    request.sleep.FromMilliseconds(_wait_ms(duration, "the time of a sleep"))


def write_timeout(wait: Any, timeout: Duration | None, what: str) -> None:
    wait.SetInParent()
    if timeout is not None and timeout != math.inf:
        wait.timeout.FromMilliseconds(_wait_ms(timeout, what))


def children_of(items: Iterable[object], of_all: Any) -> list[NewJob]:
    refuse_options("children", [option for option in of_all if option not in ChildKeywords.__optional_keys__])
    if isinstance(items, str | bytes | Mapping):
        raise TypeError(f"children() takes a list with an item for each child, not a {type(items).__name__}")
    return [_child_of(item, of_all) for item in items]


def _wait_ms(duration: Duration, what: str) -> int:
    """A time such as `due_at - time.time()` is negative when the handler runs again, so that counts as 0."""
    return milliseconds(max(0, seconds(duration, what, -math.inf)), what)


def _child_of(item: object, of_all: dict[str, Any]) -> NewJob:
    if not isinstance(item, NewJob):
        return NewJob(item, **of_all)
    has_time = item.delay is not None or item.at is not None
    unset = [name for name in of_all if getattr(item, name) is None and not (has_time and name in ("delay", "at"))]
    # The broker keeps the result of every child.
    return dataclasses.replace(item, keep_result=False, **{name: of_all[name] for name in unset})
