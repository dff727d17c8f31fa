"""Lets the other tasks of a TaskGroup reach their next calls before Parked cancels them.

A node learns of a late branch only by its refused call. This module reads private attributes of asyncio.
"""

import asyncio
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any

from . import _clock
from ._unseen import awaiting_all

# A task may never make a call, and the job holds its worker meanwhile.
_PATIENCE_SECONDS = 2
_POLL_SECONDS = 0.01


class TaskGroups:
    def __init__(self) -> None:
        self.callers: set[asyncio.Future[Any]] = set()
        """The tasks that are in a call of the journal."""
        self._groups: set[Any] = set()
        self._waiting: asyncio.Task[None] | None = None

    async def wait_for_siblings(self) -> None:
        self._groups.update(_groups_around())
        if self._groups:
            self._waiting = self._waiting or asyncio.create_task(self._wait())
            await asyncio.shield(self._waiting)

    async def _wait(self) -> None:
        end = _clock.now() + _PATIENCE_SECONDS
        while _clock.now() < end and self._has_busy_task():
            await asyncio.sleep(_POLL_SECONDS)

    def _has_busy_task(self) -> bool:
        blocked = awaiting_all(self.callers)
        for group in self._groups:
            is_body_busy = not group._exiting and group._parent_task not in self.callers
            if not group._aborting and (is_body_busy or any(task not in blocked for task in group._tasks)):
                return True
        return False


def errors_of_failed_groups() -> list[list[BaseException]]:
    """Returns the growing list of errors of each group that is cancelling the current task."""
    groups: set[Any] = set(_groups_around())
    return [group._errors for group in groups if group._aborting and group._errors is not None]


def _groups_around() -> Iterator[asyncio.TaskGroup]:
    """Yields the groups that the current task has entered, and those that it belongs to."""
    task = asyncio.current_task()
    frame: FrameType | None = sys._getframe()
    while frame:
        groups: list[Any] = [each for each in frame.f_locals.values() if type(each) is asyncio.TaskGroup]
        yield from (group for group in groups if group._parent_task is task)
        frame = frame.f_back
    for future in awaiting_all([task] if task else []):
        for callback, _ in future._callbacks or ():
            if isinstance(group := getattr(callback, "__self__", None), asyncio.TaskGroup):
                yield group
