"""Finds the errors of a handler's tasks and threads that nobody has looked at.

Python has no public way to ask for that, so this module reads private attributes of asyncio and concurrent.futures.
"""

import asyncio
import contextlib
import functools
import sys
import threading
import traceback
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from types import FrameType
from typing import Any

from ._errors import Parked, without_parked

# These functions catch what leaves a pool's task or a thread.
_RUNS_WORK_ITEM = "_WorkItem.run"
_RUNS_THREAD = "Thread._bootstrap_inner"
_YIELDS_RESULTS_OF_MAP = "Executor.map.<locals>.result_iterator"


class _WatchedFuture(Future[Any]):
    """Notes that its exception was read, also by a call of `result` that began before the future got this class."""

    @property
    def _exception(self) -> BaseException | None:
        error: BaseException | None = vars(self)["_exception"]
        vars(self)["_slotcast_is_seen"] = error is not None
        return error

    @_exception.setter
    def _exception(self, error: BaseException | None) -> None:
        vars(self)["_exception"] = error


class Branches:
    """The tasks, futures and threads into which a call of the journal has raised an error."""

    def __init__(self) -> None:
        self._tasks: dict[asyncio.Future[Any], None] = {}
        self._futures: dict[Future[Any], None] = {}
        self._threads: dict[threading.Thread, BaseException] = {}

    def watch(self, error: BaseException) -> None:
        """The error may leave the current branch, and go on to whatever awaits that."""
        if isinstance(branch := current_branch(), threading.Thread):
            self._threads[branch] = error
        elif not isinstance(branch, Future):
            self._tasks |= awaiting_all([branch])
        elif type(branch) in (Future, _WatchedFuture):
            branch.__class__ = _WatchedFuture
            self._futures[branch] = None

    def has_running_thread(self) -> bool:
        own = current_branch()
        has_thread = any(each.is_alive() for each in self._threads.copy() if each is not own)
        return has_thread or not all(each.done() for each in self._futures.copy() if each is not own)

    def unseen(self) -> list[BaseException]:
        """Returns each error once, since it then counts as seen."""
        errors = [task.exception() for task in self._tasks if task.done() and task._log_traceback]
        done = [each for each in self._futures.copy() if each.done()]
        dropped = {other for each in done for other in _dropped_by_map(vars(each)["_exception"])}
        errors += [each.exception() for each in done if each not in dropped and not vars(each).get("_slotcast_is_seen")]
        for each, error in self._threads.copy().items():
            if error.__traceback__ and error.__traceback__.tb_frame.f_code.co_qualname == _RUNS_THREAD:
                errors.append(self._threads.pop(each))
        rest = (without_parked(each) for each in errors if each is not None)
        return [each for each in rest if each is not None and not isinstance(each, asyncio.CancelledError)]


def current_branch() -> asyncio.Future[Any] | Future[Any] | threading.Thread:
    """Returns the task, the future of a pool, or else the thread that is running."""
    if asyncio._get_running_loop() and (task := asyncio.current_task()):
        return task
    frame: FrameType | None = sys._getframe()
    while frame and frame.f_code.co_qualname != _RUNS_WORK_ITEM:
        frame = frame.f_back
    future = getattr(frame.f_locals.get("self"), "future", None) if frame else None
    return future if isinstance(future, Future) else threading.current_thread()


def awaiting_all(futures: Iterable[asyncio.Future[Any]]) -> dict[asyncio.Future[Any], None]:
    """Returns these futures, and all that await them directly or through others."""
    found, rest = dict[asyncio.Future[Any], None](), list(futures)
    for future in rest:
        if future not in found:
            found[future] = None
            rest += _awaiting(future)
    return found


def when_branch_ends(tell: Callable[[BaseException | None], None]) -> None:
    """Calls `tell` with the error of the current task or future, which does not count as seen for that."""
    if isinstance(branch := current_branch(), Future):
        branch.add_done_callback(lambda future: tell(vars(future)["_exception"]))
    elif not isinstance(branch, threading.Thread):
        branch.add_done_callback(lambda task: tell(task._exception))


def quiet_if_parked() -> None:
    """A parked handler awaits none of its other tasks, and asyncio would log that nobody has seen their errors."""
    if task := asyncio.current_task():
        for future in (task, *_awaiting(task)):
            future.add_done_callback(_see_parked)


def _dropped_by_map(error: BaseException | None) -> Iterator[Future[Any]]:
    """A pool's `map` raises only its first error, which stands for the others, since no caller can reach those."""
    if error is not None and without_parked(error) is not None:
        for frame, _ in traceback.walk_tb(error.__traceback__):
            if frame.f_code.co_qualname == _YIELDS_RESULTS_OF_MAP:
                yield from frame.f_locals.get("fs", ())


def _see_parked(future: asyncio.Future[Any]) -> None:
    if isinstance(future._exception, Parked):
        future.exception()


def _awaiting(future: asyncio.Future[Any]) -> Iterator[asyncio.Future[Any]]:
    """Yields the tasks that await `future`, and the futures that `gather` and `shield` have made for it."""
    yield from getattr(future, "_asyncio_awaited_by", None) or ()
    for callback, _ in future._callbacks or ():
        function = callback.func if isinstance(callback, functools.partial) else callback
        for cell in getattr(function, "__closure__", None) or ():
            with contextlib.suppress(ValueError):  # the variable has no value yet
                if asyncio.isfuture(cell.cell_contents):
                    yield cell.cell_contents
