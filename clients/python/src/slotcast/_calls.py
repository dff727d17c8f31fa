"""The calls that a client has under way, and what `flush` and `close` do with them."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Protocol

from ._errors import ClosedError, DeadlineError, InDoubtError, log

CLOSE_SECONDS = 10.0


class Write(Protocol):
    """A call of `add`, `add_many` or `append`."""

    @property
    def unstored(self) -> int:
        """How many of its jobs or entries are not known to be stored."""


class Calls:
    """Only `begin` and `end` may be called from other threads than that of the loop."""

    def __init__(self, is_closing: bool) -> None:
        self.is_closing = is_closing
        self._loop: asyncio.AbstractEventLoop | None = None
        self._flush_loop: asyncio.AbstractEventLoop
        self._timers: set[asyncio.Timeout] = set()
        self._writes: set[Write] = set()
        self._flushes: dict[asyncio.Event, set[Write]] = {}
        self._given_up: list[int] = []

    def check_loop(self) -> None:
        """A client belongs to the loop in which it first reaches for the cluster."""
        self._loop = require_loop(self._loop)

    def admit(self) -> None:
        if self.is_closing:
            raise ClosedError("the client is closed")
        if asyncio.get_running_loop() is not self._loop:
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

    def begin(self, write: Write) -> None:
        # In this order, a write of another thread is either refused or seen by `finish`.
        self._writes.add(write)
        if self.is_closing:
            self.end(write, None)
            raise ClosedError("the client is closed")

    def end(self, write: Write, outcome: object) -> None:
        if self.is_closing and isinstance(outcome, DeadlineError | InDoubtError) and write in self._writes:
            self._given_up.append(write.unstored)
        self._writes.discard(write)
        if self._flushes:
            self._flush_loop.call_soon_threadsafe(self._notice_end, write)

    async def flush(self) -> None:
        self._flush_loop = asyncio.get_running_loop()
        # In this order, a write that ends in another thread is either not copied or noticed.
        left = self._flushes[done := asyncio.Event()] = set[Write]()
        left.update(self._writes.copy())
        try:
            if left:
                await done.wait()
        finally:
            del self._flushes[done]

    def refuse(self) -> None:
        """Refuses new calls, and ends those that are no writes."""
        self.is_closing = True
        for timer in self._timers:
            if not timer.expired():
                timer.reschedule(0)

    async def finish(self) -> None:
        """Waits for the writes that have begun. The warning also counts those whose deadlines pass meanwhile."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(CLOSE_SECONDS):
                await self.flush()
        if count := sum(self._given_up) + sum(write.unstored for write in self._writes.copy()):
            log.warning("the client has closed, and gave up %d adds and appends that may not be stored", count)

    def _notice_end(self, write: Write) -> None:
        for done, left in self._flushes.items():
            left.discard(write)
            if not left:
                done.set()


def require_loop(own: asyncio.AbstractEventLoop | None) -> asyncio.AbstractEventLoop:
    if (running := asyncio.get_running_loop()) is not own and own:
        raise RuntimeError("this client belongs to another event loop: connect once in each loop")
    return running
