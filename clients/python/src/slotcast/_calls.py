"""The calls that a client has under way, and what `flush` and `close` do with them."""

import asyncio
import contextlib
import inspect
import itertools
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from threading import get_ident
from typing import Any, Never, Protocol

from ._errors import ClosedError, DeadlineError, InDoubtError, log

type Pending[Result] = Coroutine[Any, Any, Result]

CLOSE_SECONDS = 10.0
# A task starts in the next iteration of the loop. Each wrapper such as `wait_for` may add one.
_START_ITERATIONS = 4


class Write(Protocol):
    """A call of `add`, `add_many` or `append`."""

    @property
    def unstored(self) -> int:
        """How many of its jobs or entries are not known to be stored."""


class Calls:
    """Only `begin` and `end` may be called from other threads than that of the loop."""

    def __init__(self, is_closing: bool) -> None:
        self.is_closing = is_closing
        self.numbers = itertools.count(1)
        """Numbers the writes as they are called, which may be before their coroutines start."""
        self._started = 0
        self.loop: asyncio.AbstractEventLoop | None = None
        self._flush_loop: asyncio.AbstractEventLoop
        self._timers: set[asyncio.Timeout] = set()
        self.writes: set[Write] = set()
        self.flushes: dict[asyncio.Event, set[Write]] = {}
        self._given_up: list[int] = []

    def check_loop(self) -> None:
        """A client belongs to the loop in which it first reaches for the cluster."""
        self.loop = require_loop(self.loop)

    def admit(self) -> None:
        if self.is_closing:
            raise ClosedError("the client is closed")
        self.check_loop()

    @contextlib.asynccontextmanager
    async def timeout(self, seconds: float | None, outlasts_close: bool) -> AsyncIterator[None]:
        """Limits a call that is no `Write`. It ends with ClosedError at `refuse`, unless closing needs the call."""
        if outlasts_close:
            self.check_loop()
        else:
            self.admit()
        try:
            async with asyncio.timeout(seconds) as timer:
                if not outlasts_close:
                    self._timers.add(timer)
                yield
        except TimeoutError:
            if self.is_closing and not outlasts_close:
                raise ClosedError("the client is closed") from None
            raise
        finally:
            self._timers.discard(timer)

    def enter(self, write: Write, number: int) -> bool:
        """Does `admit`, `begin` and the usual case of `start` in one step. Returns False if `start` must follow."""
        # This spares the system call of `get_running_loop` where the loop tells in which thread it runs.
        if self.is_closing or getattr(self.loop, "_thread_id", None) != get_ident():
            self.admit()
        self.writes.add(write)
        if is_next := number == self._started + 1:
            self._started = number
        return is_next

    async def start(self, number: int) -> None:
        """Lets the tasks of earlier calls start first. It waits only briefly, since nobody may ever await those."""
        for _ in range(_START_ITERATIONS):
            if number <= self._started + 1:
                break
            await asyncio.sleep(0)
        self._started = max(self._started, number)

    def begin(self, write: Write) -> None:
        # In this order, a write of another thread is either refused or seen by `finish`.
        self.writes.add(write)
        if self.is_closing:
            self.end(write, None)
            raise ClosedError("the client is closed")

    def end(self, write: Write, outcome: object) -> None:
        if self.is_closing and isinstance(outcome, DeadlineError | InDoubtError) and write in self.writes:
            self._given_up.append(write.unstored)
        self.writes.discard(write)
        if self.flushes:
            self._flush_loop.call_soon_threadsafe(self._notice_end, write)

    async def flush(self) -> None:
        await self.start(next(self.numbers))
        self._flush_loop = asyncio.get_running_loop()
        # In this order, a write that ends in another thread is either not copied or noticed.
        left = self.flushes[done := asyncio.Event()] = set[Write]()
        left.update(self.writes.copy())
        try:
            if left:
                await done.wait()
        finally:
            del self.flushes[done]

    async def refuse(self) -> None:
        """Refuses new calls, and ends those that are no writes."""
        await self.start(next(self.numbers))
        self.is_closing = True
        for timer in self._timers:
            if not timer.expired():
                timer.reschedule(0)

    async def finish(self) -> None:
        """Waits for the writes that have begun. The warning also counts those whose deadlines pass meanwhile."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(CLOSE_SECONDS):
                await self.flush()
        if count := sum(self._given_up) + sum(write.unstored for write in self.writes.copy()):
            log.warning("the client has closed, and gave up %d adds and appends that may not be stored", count)

    def _notice_end(self, write: Write) -> None:
        for done, left in self.flushes.items():
            left.discard(write)
            if not left:
                done.set()


def eager[Method: Callable[..., Any]](method: Method) -> Method:
    """Marks a method that reads its arguments at once and returns a coroutine, so that mocks take it for async."""
    return inspect.markcoroutinefunction(method)


async def raising(error: Exception) -> Never:
    """The error of an `eager` method arises where its call is awaited."""
    raise error


async def complete(result: object | Awaitable[object]) -> object:
    return await result if inspect.isawaitable(result) else result


def require_loop(own: asyncio.AbstractEventLoop | None) -> asyncio.AbstractEventLoop:
    if (running := asyncio.get_running_loop()) is not own and own:
        raise RuntimeError("this client belongs to another event loop: connect once in each loop")
    return running
