"""Ends the calls of one attempt in the order of their answers, so that a race has the same winner in every run."""

import asyncio
import itertools
import threading
import time
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any

from . import _clock

# The n-th pause since a call began takes this time divided by n, so many parallel calls still end soon.
_PAUSE_SECONDS = 0.01
# An earlier pause of the run counts only this much, so a late race still gets a real pause.
_EARLIER_PAUSE_WEIGHT = 1 / 20
# The loop rounds a shorter sleep up to this.
_TIMER_SECONDS = 0.001
# Each `gather`, `wait` or task between a call and its handler takes up to three.
_LOOP_TURNS = 12


def running_future() -> Future[Any]:
    """Returns a future that a cancelled caller leaves alone."""
    future: Future[Any] = Future()
    future.set_running_or_notify_cancel()
    return future


async def let_tasks_run() -> None:
    for _ in range(_LOOP_TURNS):
        await asyncio.sleep(0)


@dataclass
class Pauses:
    """The pauses of one run."""

    count: int = 0


@dataclass(eq=False)
class Turn:
    """The place of one call among those that have the same enclosing step."""

    began: int
    earlier_pauses: int
    after: Turn | None = None
    previous: str | None = None
    """It is fixed when the call ends."""
    woke: int = 0
    woken: Future[float] = field(default_factory=running_future)


class Turns:
    """The calls that have the same enclosing step, or none. Any thread may use it."""

    def __init__(self, pauses: Pauses) -> None:
        self._pauses = pauses
        self._lock = threading.Lock()
        self._ticks = itertools.count(1)
        self._last: Turn | None = None
        self._ended = (0, "")

    def begin(self) -> Turn:
        return Turn(next(self._ticks), self._pauses.count)

    def previous(self, turn: Turn) -> str:
        """Returns the name of the last call that has ended while this one was open."""
        tick, name = self._ended
        return turn.previous if turn.previous is not None else name if tick > turn.began else ""

    def follow(self, turn: Turn) -> None:
        """The call has the answer `park`. It waits for the calls that have ended, but no other call waits for it."""
        turn.after = self._last

    def end(self, turn: Turn, name: str) -> None:
        """The call has its final answer."""
        with self._lock:
            if turn.previous is not None:
                return
            turn.previous = self.previous(turn)
            self._ended = next(self._ticks), name
            if not turn.woke:
                turn.after, self._last = self._last, turn

    def wake(self, turn: Turn) -> None:
        """The caller has got its answer or has left, so the next call may end."""
        with self._lock:
            if turn.woke:
                return
            turn.woke, after, turn.after = next(self._ticks), turn.after, None
        if after and not after.woken.done():  # a cancelled caller has not waited for it
            after.woken.add_done_callback(lambda _: turn.woken.set_result(_clock.now()))
        else:
            turn.woken.set_result(_clock.now())

    def wait_in_thread(self, turn: Turn) -> None:
        if after := self._overlapping(turn):
            time.sleep(max(0, self._pause_of(turn, after.woken.result())))

    async def wait_in_task(self, turn: Turn) -> None:
        if after := self._overlapping(turn):
            if (pause := self._pause_of(turn, await asyncio.wrap_future(after.woken))) >= _TIMER_SECONDS:
                await asyncio.sleep(pause)
            await let_tasks_run()

    def _overlapping(self, turn: Turn) -> Turn | None:
        after = turn.after
        return after if after and (not after.woken.done() or after.woke > turn.began) else None

    def _pause_of(self, turn: Turn, woke_at: float) -> float:
        self._pauses.count += 1
        number = self._pauses.count - turn.earlier_pauses * (1 - _EARLIER_PAUSE_WEIGHT)
        return woke_at + _PAUSE_SECONDS / max(1, number) - _clock.now()
