"""Threads for handlers. The standard pool would keep the process alive for a handler that was given up."""

import asyncio
import queue
import threading
from collections.abc import Callable

from .._generated.work_pb2 import JobOutcome
from .._handling import raised

Task = Callable[[], JobOutcome]


class Threads:
    """Grows to as many threads as tasks run at once. Only the loop's thread calls it."""

    def __init__(self) -> None:
        self._tasks: queue.SimpleQueue[tuple[Task, asyncio.Future[JobOutcome]] | None] = queue.SimpleQueue()
        self._count = 0
        self._busy = 0

    async def run(self, task: Task) -> JobOutcome:
        if self._busy == self._count:
            try:
                threading.Thread(target=self._serve, name="slotcast-handler", daemon=True).start()
            except RuntimeError as error:  # the system has no more threads
                return raised(error)
            self._count += 1
        self._busy += 1
        done: asyncio.Future[JobOutcome] = asyncio.Future()
        self._tasks.put((task, done))
        result = await asyncio.shield(done)
        self._busy -= 1
        return result

    def close(self) -> None:
        for _ in range(self._count):
            self._tasks.put(None)

    def _serve(self) -> None:
        for task, done in iter(self._tasks.get, None):
            try:
                result = task()
            except BaseException as error:
                result = raised(error)
            done.get_loop().call_soon_threadsafe(done.set_result, result)
