"""Runs the jobs of one or several queues."""

import asyncio
import math
from collections.abc import Sequence

from ._arguments import Duration, seconds, text_name, whole
from ._attempt import Attempt
from ._consumer import unique_name
from ._errors import log
from ._generated.work_pb2 import JobOutcome, WorkOpen
from ._handling import Runner
from ._link import Closable, Link
from ._partitions import Locator
from ._settings import QueueSettings, write_settings
from ._signals import on_signals
from ._work_call import WorkCall

_CONCURRENCY_MAX = 65_536


class Worker(Closable):
    """A running worker, which `Queue.work` returns.

    It takes jobs until you close it, or until it meets a permanent error such as a missing permission. It does not keep
    the process alive, so a program that only runs jobs should end with `run`.
    """

    def __init__(
        self,
        link: Link,
        queues: Sequence[Locator],
        runner: Runner,
        concurrency: int,
        group: str,
        settings: QueueSettings,
    ) -> None:
        self.name = unique_name()
        """The unique name under which the cluster knows this worker."""
        keys = [queue.key for queue in queues]
        opening = WorkOpen(
            queues=[key.decode(errors="backslashreplace") for key in keys],
            keys=keys,
            partitions=[queue.declared or 0 for queue in queues],
            group=text_name(group, "group"),
            worker=self.name,
            reports_starts=True,
            takes_series=True,
            takes_full_series=True,
            takes_cells=True,
            takes_step_errors=True,
            concurrency=min(whole(concurrency, "concurrency", 1), _CONCURRENCY_MAX),
            settings=write_settings("work", settings),
        )
        self._link = link
        self._runner, runner.on_end = runner, self._finish
        self._is_stopped = asyncio.Event()
        self._give_up_at = math.inf
        self._changed = asyncio.Event()
        link.register(self)
        self._call = WorkCall(link, queues[0].route(), opening, runner.begin, runner.time_out)
        self._call.task.add_done_callback(lambda _: self._stop(math.inf))
        self._life = asyncio.create_task(self._live())

    async def run(self, timeout: Duration | None = None) -> None:
        """Waits for SIGTERM or SIGINT, and then closes the worker as `close` does with this `timeout`.

        A second signal hands the running jobs to other workers at once. If a permanent error ends the worker, the call
        raises it.
        """
        with on_signals(asyncio.get_running_loop(), (shift := Shift([self], timeout)).interrupt):
            await shift.wait()

    async def wait(self) -> None:
        """Waits until the worker has ended. If an error has ended it, the call raises that error."""
        if error := await asyncio.shield(self._life):
            self._link.readers.discard(self)
            raise error

    async def close(self, timeout: Duration | None = None) -> None:
        """Stops taking jobs, and waits until the running ones are finished.

        By default it waits without a limit. After `timeout` seconds, the remaining handlers are asked to stop, and
        their jobs go to other workers. Those attempts do not count.
        """
        self._stop(_patience(timeout))
        await asyncio.shield(self._life)
        self._link.readers.discard(self)

    def _stop(self, timeout: float) -> None:
        self._call.drain()
        self._give_up_at = min(self._give_up_at, asyncio.get_running_loop().time() + timeout)
        self._is_stopped.set()
        self._changed.set()

    async def _live(self) -> Exception | None:
        await self._is_stopped.wait()
        loop = asyncio.get_running_loop()
        while self._runner.is_busy and loop.time() < self._give_up_at:
            self._changed.clear()
            timer = loop.call_at(min(self._give_up_at, loop.time() + 3600), self._changed.set)
            await self._changed.wait()
            timer.cancel()
        error = await self._call.close(self._link.deadline)
        self._runner.close()
        if error:
            log.error("%s has ended: %s", self._call.title, error)
        else:
            self._link.readers.discard(self)  # one that has failed stays for the client's `run` to report
        return error

    def _finish(self, attempt: Attempt, outcome: JobOutcome) -> None:
        self._call.finish(attempt, outcome)
        self._changed.set()


class Shift:
    """Workers that end together: at a signal, or when one of them ends."""

    def __init__(self, workers: Sequence[Worker], timeout: Duration | None) -> None:
        if not workers:
            raise RuntimeError("there is no worker to run: call work() on a queue first")
        self._workers = workers
        self._timeout = _patience(timeout)
        self._is_interrupted = False

    def interrupt(self) -> None:
        for worker in self._workers:
            worker._stop(0 if self._is_interrupted else self._timeout)
        self._is_interrupted = True

    async def wait(self) -> None:
        await asyncio.wait([worker._life for worker in self._workers], return_when=asyncio.FIRST_COMPLETED)
        await asyncio.gather(*(worker.close(self._timeout) for worker in self._workers))
        for worker in self._workers:
            await worker.wait()


def _patience(timeout: Duration | None) -> float:
    return math.inf if timeout is None else seconds(timeout, "timeout")
