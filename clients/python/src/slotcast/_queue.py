"""A queue of jobs: a stream, and its managed group `workers`."""

import asyncio
import inspect
import math
import re
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Any, Generic, Unpack

from ._arguments import Duration, Name, Word, check_callable, decode, milliseconds, name_of, whole
from ._errors import ReplyError, UnrecoverableError
from ._holdings import Held
from ._job import BaseJob, Data, DeadLetter, Format, Job, log, read_dead_letter
from ._link import Link
from ._settings import GROUP, QueueSettings, arrival, setup_commands
from ._slots import HASH_TAG
from ._worker import Attempt, Worker, is_missing

_ADD_ONCE = """local first = redis.call('GET', KEYS[2])
if first then return first end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return added"""
# Jobs wait in another stream, whose IDs may equal those of the queue.
_LATER = "later:"
# One XGROUP REDRIVE moves and searches at most so many entries.
_REDRIVE_MOVES = 1000
_REDRIVE_SEARCHES = 10_000


class Queue(Generic[Data]):
    def __init__(self, link: Link, name: Name, format: Format[Data], remember_ids: Duration) -> None:
        self._key = name_of(name, "the name of a queue")
        has_tag = HASH_TAG.match(self._key)
        if b"}" in self._key and not has_tag:
            raise ValueError(f"the name of a queue may have a }} only with a hash tag, not as in {name!r}")
        self.name = decode(self._key)
        self._prefix = self._key if has_tag else b"{%b}" % self._key
        self._link = link
        self._format = format
        self._remember_ms = milliseconds(remember_ids, "remember_ids", 0.001)

    async def add(
        self,
        data: object,
        *,
        id: str | None = None,
        order: str | None = None,
        delay: Duration | None = None,
        at: datetime | float | None = None,
        every: tuple[str, Duration | str] | None = None,
    ) -> str:
        """Adds a job exactly once, and returns the ID of its entry.

        A job with an `id` that the queue remembers is not added again. Jobs with the same `order` run one at a time.
        A job arrives after `delay`, `at` a time, or again and again by the `Every` in `every`. Its ID then begins with
        `later:`, and is only for `cancel`.
        """
        words: list[Word] = [*arrival(delay, at, every), "*", "data", self._format.write_data(data)]
        command: list[Word] = ["XADD", self._key]
        prefix = "" if (delay, at, every) == (None, None, None) else _LATER
        if id is not None:
            if every is not None:
                raise ValueError("a recurring job cannot have an id")
            words += ["id", job_id := name_of(id, "id")]
            marker = b"%b:id:%b" % (self._prefix, job_id)
            command = ["EVAL", _ADD_ONCE, 2, self._key, marker, self._remember_ms, prefix]
        if order is not None:
            words += ["order", name_of(order, "order")]
        # Other fields would replace a schedule, which adding it again must not do.
        if every is None:
            words += self._format.write_context()
        added = str(await self._link.ask(*command, *words))
        return prefix + added if id is None else added

    async def cancel(self, entry_id: str) -> bool:
        """Removes a delayed job that has not arrived, or ends a recurring one. Returns whether there was one."""
        if not re.fullmatch(rb"(later:)?\d+-\d+", name_of(entry_id, "entry_id")):
            raise ValueError("cancel takes the ID that add has returned")
        if not entry_id.startswith(_LATER):
            return False
        return bool(await self._link.ask("XDEL", self._prefix + b":later", entry_id.removeprefix(_LATER)))

    async def dead_letters(self, count: int = 100, *, after: str | None = None) -> list[DeadLetter]:
        """The oldest dead letters, or those after the one with the `id` in `after`."""
        whole(count, "count", 1)
        start = b"-" if after is None else b"(" + name_of(after, "after")
        key = (await self._describe()).get("deadletter") or self._prefix + b":dead:" + GROUP.encode()
        letters: list[DeadLetter] = []
        while len(letters) < count and (rows := await self._link.ask("XRANGE", key, start, "+", "COUNT", count)):
            for notes, letter in (read_dead_letter(*row) for row in rows):
                if (notes.get("@key"), notes.get("@group")) == (self.name, GROUP):  # groups may share the stream
                    letters.append(letter)
            start = f"({rows[-1][0]}".encode()
        return letters[:count]

    async def redrive(self, count: int | None = None) -> int:
        """Returns dead letters to the queue, oldest first: `count`, or all that there are now. Returns how many."""
        wanted = math.inf if count is None else whole(count, "count")
        dead = (await self._describe()).get("dead", 0)
        wanted, moved = min(wanted, dead), 0
        searches = math.ceil(dead / _REDRIVE_SEARCHES)
        while moved < wanted and searches:
            some = min(wanted - moved, _REDRIVE_MOVES)
            found = await self._link.ask("XGROUP", "REDRIVE", self._key, GROUP, "COUNT", some)
            moved += found
            searches -= not found
        return moved

    def work(
        self,
        handler: Callable[[Job[Data]], Awaitable[object]],
        *,
        concurrency: int = 1,
        on_failure: Callable[[BaseException, Job[Data]], object] | None = None,
        **settings: Unpack[QueueSettings],
    ) -> Worker:
        """Starts a worker, which runs `handler` for up to `concurrency` jobs at a time.

        A job is acknowledged when the handler returns, and runs again if it raises. `on_failure` is then called,
        instead of the log `slotcast`.
        """
        check_callable(handler, "the handler")
        check_callable(report := on_failure or log_failure, "on_failure")

        async def attempt(held: Held) -> BaseException | None:
            try:
                job: Job[Data] = self._format.read(held, Job, held.lost)
            except UnrecoverableError as error:
                return log_unreadable(error, held)
            try:
                await _complete(handler(job))
            except (Exception, asyncio.CancelledError) as error:
                # A handler also gets CancelledError from other tasks that it awaits.
                if (task := asyncio.current_task()) and task.cancelling():
                    raise
                try:
                    await _complete(report(error, job))
                except Exception:
                    log.exception("on_failure has failed")
                return error
            return None

        return self._start(attempt, concurrency, settings)

    def _start(self, attempt: Attempt, concurrency: int, settings: QueueSettings) -> Worker:
        setup = setup_commands(self._key, **settings)
        return Worker(self._link, self._key, setup, whole(concurrency, "concurrency", 1), attempt)

    async def _describe(self) -> dict[str, Any]:
        """The group's settings. There are none before the first worker has started."""
        try:
            reply = await self._link.ask("XINFO", "SETTINGS", self._key, GROUP)
        except ReplyError as error:
            if is_missing(error):
                return {}
            raise
        return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def log_failure(error: BaseException, job: BaseJob[Any]) -> None:
    log.warning("job %s has failed in delivery %d", job.id, job.delivery, exc_info=error)


def log_unreadable(error: UnrecoverableError, held: Held) -> UnrecoverableError:
    log.warning("job %s becomes a dead letter: %s", held.id, error)
    return error


async def _complete(result: object) -> None:
    if inspect.isawaitable(result):
        await result
