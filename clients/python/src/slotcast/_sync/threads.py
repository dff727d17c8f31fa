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
        # A queue would wake a thread for each job, which costs more than a short job. None ends a thread.
        self._waiting: deque[Attempt | None] = deque()
        self._wakings: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._is_thread_woken = False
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
            self._waiting.append(attempt)
        self._wake_thread()

    def close(self) -> None:
        self._waiting.extend([None] * self._count)
        self._wake_thread()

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

    def _wake_thread(self) -> None:
        if self._waiting and not self._is_thread_woken:
            self._is_thread_woken = True
            # A woken thread may wait long for the interpreter's lock, so each wakes two and their number doubles.
            for _ in range(min(2, len(self._waiting))):
                self._wakings.put(None)

    def _take_attempt(self) -> Attempt | None:
        while True:
            try:
                attempt = self._waiting.popleft()
            except IndexError:
                self._wakings.get()
                # In this order, a thread either finds a new job or is woken again.
                self._is_thread_woken = False
            else:
                # The handler may block, so the jobs that are left need another thread.
                self._wake_thread()
                return attempt

    def _serve(self) -> None:
        while attempt := self._take_attempt():
            try:
                # The thread goes on to other jobs, which must not see the variables of this one.
                outcome = contextvars.Context().run(self._handle, attempt, self)
            except BaseException as error:
                outcome = raised(error)
            self.tell(attempt, outcome)
            del attempt  # or an idle thread would keep a whole series in memory
