"""Runs the jobs of a queue."""

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence
from typing import Self

from ._arguments import Duration, Word, decode, seconds
from ._consumer import unique_name
from ._duplex import HEARTBEAT
from ._errors import DeadlineError, InDoubtError, ReplyError, UnrecoverableError
from ._feed import Feed
from ._generated.consume_pb2 import ConsumeOpen
from ._holdings import Held
from ._job import log, text_of
from ._link import Link
from ._retry import Backoff
from ._settings import GROUP
from ._signals import on_signals

# Runs one job, and returns how it failed. Not all exceptions can pass through a future.
Attempt = Callable[[Held], Awaitable[BaseException | None]]


class Worker:
    """Works from the moment that it is made until it is closed, or meets an error that will not pass."""

    def __init__(self, link: Link, key: bytes, setup: list[list[Word]], concurrency: int, attempt: Attempt) -> None:
        link.register(self)
        self.name = unique_name()
        self._link = link
        self._key = key
        self._setup = setup
        self._attempt = attempt
        self._running: set[asyncio.Task[None]] = set()
        self._is_stopped = asyncio.Event()
        self._give_up_at = math.inf
        self._changed = asyncio.Event()
        opening = ConsumeOpen(group=GROUP.encode(), consumer=self.name.encode(), heartbeat=HEARTBEAT)
        self._feed = Feed(link, key, opening, concurrency, self._begin, self._create_group)
        self._feed.task.add_done_callback(lambda _: self._stop(math.inf))
        self._life = asyncio.create_task(self._live())

    async def run(self, timeout: Duration | None = None) -> None:
        """Works until SIGTERM or SIGINT, and then closes with `timeout`. A second signal ends the wait for jobs."""
        with on_signals(asyncio.get_running_loop(), (shift := Shift([self], timeout)).interrupt):
            await shift.wait()

    async def wait(self) -> None:
        """Returns when the worker is closed. Raises the error that has ended it."""
        if error := await asyncio.shield(self._life):
            self._link.readers.discard(self)
            raise error

    async def close(self, timeout: Duration | None = None) -> None:
        """Takes no more jobs, and waits for the running ones. After `timeout`, they go to another worker."""
        self._stop(_patience(timeout))
        await asyncio.shield(self._life)
        self._link.readers.discard(self)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def _stop(self, timeout: float) -> None:
        self._feed.stop_reading()
        self._give_up_at = min(self._give_up_at, asyncio.get_running_loop().time() + timeout)
        self._is_stopped.set()
        self._changed.set()

    async def _live(self) -> Exception | None:
        await self._is_stopped.wait()
        loop = asyncio.get_running_loop()
        while self._running and loop.time() < self._give_up_at:
            self._changed.clear()
            timer = loop.call_at(min(self._give_up_at, loop.time() + 3600), self._changed.set)
            await self._changed.wait()
            timer.cancel()
        await self._feed.close()
        for task in self._running:
            task.cancel()
        if self._feed.task.cancelled():
            self._link.readers.discard(self)  # one that has failed stays for the client's `run` to report
            return None
        log.error("the worker of %r has ended: %s", decode(self._key), self._feed.task.result())
        return self._feed.task.result()

    async def _create_group(self) -> None:
        backoff = Backoff()
        while True:
            try:
                for command in self._setup:
                    await self._ask_unless_done(command)
                return
            except (DeadlineError, InDoubtError) as error:
                log.warning("the worker of %r cannot begin yet: %s", decode(self._key), error)
            except ReplyError as error:
                if not is_missing(error):  # else the queue was deleted just now
                    raise
            await backoff.wait()

    async def _ask_unless_done(self, command: list[Word]) -> None:
        try:
            await self._link.ask(*command)
        except ReplyError as error:
            if error.code != "BUSYGROUP":
                raise

    def _begin(self, held: Held) -> None:
        def ended(task: asyncio.Task[None]) -> None:
            if held.request is None:  # or its lease would be renewed for ever
                held.nack("the handler was cancelled")
            self._running.discard(task)
            self._changed.set()

        task = asyncio.create_task(self._work(held))
        self._running.add(task)
        task.add_done_callback(ended)

    async def _work(self, held: Held) -> None:
        error = await self._attempt(held)
        if held.lost.is_set():
            return  # the handler may have returned early because of that, with the work undone
        if error is None:
            held.ack()
        elif isinstance(error, UnrecoverableError):
            held.reject(text_of(error))
        else:
            held.nack(text_of(error))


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


def is_missing(error: ReplyError) -> bool:
    """Whether it says that the stream or its group does not exist."""
    return error.code == "NOGROUP" or any(words in str(error) for words in ("no such key", "requires the key to exist"))


def _patience(timeout: Duration | None) -> float:
    return math.inf if timeout is None else seconds(timeout, "timeout")
