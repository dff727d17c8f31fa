"""Queues, and workers whose handlers run in threads."""

import inspect
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Unpack

from .. import _queue, _worker
from .._arguments import Duration, check_callable
from .._errors import UnrecoverableError
from .._holdings import Held
from .._job import BaseJob, Data, log
from .._settings import QueueSettings
from .._signals import on_signals
from .loop import Closing, Face, background_loop, blocking, call
from .threads import Threads

_NEEDS_AIO = "an async handler needs slotcast.aio.connect()"


@dataclass(frozen=True)
class Job(BaseJob[Data]):
    lost: threading.Event
    """Set when the lease is lost: another worker may have the job."""


class Worker(Closing[_worker.Worker]):
    """Works from the moment that it is made until it is closed, or meets an error that will not pass."""

    wait = blocking(_worker.Worker.wait)
    close = blocking(_worker.Worker.close)

    @property
    def name(self) -> str:
        return self._core.name

    def run(self, timeout: Duration | None = None) -> None:
        """Works until SIGTERM or SIGINT, and then closes with `timeout`. A second signal ends the wait for jobs."""
        run_shift(_worker.Shift([self._core], timeout))


class Queue(Face[_queue.Queue[Data]]):
    add = blocking(_queue.Queue[Any].add)
    cancel = blocking(_queue.Queue[Any].cancel)
    dead_letters = blocking(_queue.Queue[Any].dead_letters)
    redrive = blocking(_queue.Queue[Any].redrive)

    @property
    def name(self) -> str:
        return self._core.name

    def work(
        self,
        handler: Callable[[Job[Data]], object],
        *,
        concurrency: int = 1,
        on_failure: Callable[[BaseException, Job[Data]], object] | None = None,
        **settings: Unpack[QueueSettings],
    ) -> Worker:
        """Starts a worker, which runs `handler` in up to `concurrency` threads.

        A job is acknowledged when the handler returns, and runs again if it raises. `on_failure` is then called,
        instead of the log `slotcast`.
        """
        check_callable(handler, "the handler")
        check_callable(report := on_failure or _queue.log_failure, "on_failure")
        if inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(report):
            raise TypeError(_NEEDS_AIO)

        def attempt(held: Held) -> BaseException | None:
            try:
                job: Job[Data] = self._core._format.read(held, Job, held.lost_for_threads)
            except UnrecoverableError as error:
                return _queue.log_unreadable(error, held)
            try:
                if inspect.iscoroutine(result := handler(job)):
                    result.close()
                    raise TypeError(_NEEDS_AIO)
            except BaseException as error:
                try:
                    report(error, job)
                except Exception:
                    log.exception("on_failure has failed")
                return error
            return None

        def start() -> Worker:
            threads = Threads()
            worker = self._core._start(lambda held: threads.run(lambda: attempt(held)), concurrency, settings)
            worker._life.add_done_callback(lambda _: threads.close())
            return Worker(worker)

        worker: Worker = call(start)
        return worker


def run_shift(shift: _worker.Shift) -> None:
    with on_signals(background_loop(), shift.interrupt):
        call(shift.wait)
