"""Threads for handlers. The standard pool would keep the process alive for a handler that was given up."""

import asyncio
import contextvars
import queue
import threading
from collections import deque
from collections.abc import Callable

from .._attempt import Attempt
from .._generated.work_pb2 import JobOutcome
from .._handling import Runner, raised


class Threads(Runner):
    """Grows to as many threads as jobs run at once."""

    def __init__(self, handle: Callable[[Attempt, Threads], JobOutcome]) -> None:
        self._handle = handle
        self._loop = asyncio.get_running_loop()
        self._waiting: queue.SimpleQueue[Attempt | None] = queue.SimpleQueue()
        self._count = 0
        self._busy = 0
        # Waking the loop costs more than a short job, so it takes all news at once. None stands for a start.
        self._news: deque[tuple[Attempt, JobOutcome | None]] = deque()
        self._is_loop_woken = False

    @property
    def is_busy(self) -> bool:
        return self._busy > 0

    def begin(self, attempts: list[Attempt]) -> None:
        for attempt in attempts:
            attempt.lost = threading.Event()
            if self._busy == self._count:
                try:
                    threading.Thread(target=self._serve, name="slotcast-handler", daemon=True).start()
                except RuntimeError as error:  # the system has no more threads
                    self.on_end(attempt, raised(error))
                    continue
                self._count += 1
            self._busy += 1
            self._waiting.put(attempt)

    def close(self) -> None:
        for _ in range(self._count):
            self._waiting.put(None)

    def tell(self, attempt: Attempt, outcome: JobOutcome | None) -> None:
        """Handlers' threads call only this method."""
        # In this order, the loop either finds the news or is woken again.
        self._news.append((attempt, outcome))
        if not self._is_loop_woken:
            self._is_loop_woken = True
            self._loop.call_soon_threadsafe(self._take_news)

    def _take_news(self) -> None:
        self._is_loop_woken = False
        for _ in range(len(self._news)):
            attempt, outcome = self._news.popleft()
            if outcome is None:
                attempt.lease.call.report_start(attempt)
            else:
                self._busy -= 1
                self.on_end(attempt, outcome)

    def _serve(self) -> None:
        while attempt := self._waiting.get():
            try:
                # The thread goes on to other jobs, which must not see the variables of this one.
                outcome = contextvars.Context().run(self._handle, attempt, self)
            except BaseException as error:
                outcome = raised(error)
            self.tell(attempt, outcome)
            del attempt  # or an idle thread would keep a whole series in memory
