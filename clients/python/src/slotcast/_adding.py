"""Checks and encodes new jobs, and reads those of `add_many` in chunks."""

import asyncio
import contextlib
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any

from ._arguments import Duration, encode, flag, milliseconds, name_of
from ._command import size_of
from ._errors import DeadlineError, SlotcastError, text_of
from ._job import Format
from ._link import Link
from ._partitions import Locator
from ._router import Added, Addition, Caller
from ._settings import arrival

# Jobs wait in another stream, whose IDs may equal those of the queue.
LATER = "later:"
# A chunk is stored before the next is read. One that fills quickly may be larger, to have several batches in flight.
_CHUNK_JOBS, _CHUNK_BYTES = 256, 2**17
_QUICK_CHUNK_JOBS, _QUICK_CHUNK_BYTES = 2048, 3 * 2**20
_QUICK_SECONDS = 0.05
# The value of XADD JOB that asks for one day from when the job is due. Older clusters take it as a time.
REMEMBER_DEFAULT = 86_400_001


@dataclass(frozen=True, slots=True)
class NewJob:
    """A job for `add_many`, with the arguments of `add`."""

    data: object
    _: KW_ONLY
    id: str | None = None
    order: str | None = None
    delay: Duration | None = None
    at: datetime | float | None = None
    every: tuple[str, Duration | str] | None = None
    skip_if_waiting: bool = False
    timeout: Duration | None = None
    keep_result: bool = False


class AddManyError(SlotcastError):
    """`add_many` has stopped, at the error in `__cause__`."""

    outcomes: list[Added | SlotcastError]
    """Those of the first jobs, in their order. The other jobs were not sent."""


class NotSentError(SlotcastError):
    """An outcome of `add_many`: the job was not added, unlike a later one."""


class Adder:
    """Serves one call. `put` works in any thread, so a blocking caller's iterator stays in its own."""

    def __init__(self, link: Link, queue: Locator, format: Format[Any], remember_ms: int | None, is_many: bool) -> None:
        self._link = link
        self._caller = Caller(queue, is_many)
        self._key = queue.key
        self._format = format
        # A user's time that happens to be the mark of the default is shortened by a millisecond.
        self._remember_ms = REMEMBER_DEFAULT - 1 if remember_ms == REMEMBER_DEFAULT else remember_ms or REMEMBER_DEFAULT
        self._chunk: list[Addition] = []
        self._bytes = 0
        self._quick_until = 0.0
        self._outcomes: list[Added | SlotcastError] = []

    @property
    def added(self) -> list[Added]:
        return [outcome for outcome in self._outcomes if isinstance(outcome, Added)]

    async def add_one(self, new: NewJob) -> str:
        job, routers = self._prepare(new), self._link.routers
        self._link.cluster.check_open()
        if job.order and routers.is_taken(self._key, job.order):
            try:
                async with asyncio.timeout(self._link.deadline), routers.turn(self._key, [job.order]):
                    routers.add(job)
            except TimeoutError:
                raise DeadlineError("the deadline passed: an earlier add_many has jobs with the same order") from None
        else:
            routers.add(job)
        await self._wait([job])
        if isinstance(outcome := job.outcome.result(), Exception):
            raise outcome
        assert isinstance(outcome, Added)
        return outcome.entry_id

    async def add_all(self, jobs: Iterable[NewJob]) -> None:
        """Later calls wait for the orders that are known to come: all of a list, or else those of the first chunk."""
        is_full = self._fill(rest := iter(jobs))
        orders = self._orders() | (_orders_of(jobs) if is_full and isinstance(jobs, Sequence) else set())
        async with self._link.routers.turn(self._key, orders):
            while is_full:
                await self._collect(self._send())
                is_full = self._fill(rest)
            chunk = self._send()
        await self._collect(chunk)

    def put(self, job: NewJob) -> bool:
        """Returns whether it is time to `flush`."""
        try:
            self._chunk.append(prepared := self._prepare(job))
        except Exception as error:
            if index := len(self._outcomes) + len(self._chunk):
                error.add_note(f"in the job at index {index}")
            raise
        self._bytes += prepared.size
        if time.monotonic() < self._quick_until:
            return len(self._chunk) >= _QUICK_CHUNK_JOBS or self._bytes > _QUICK_CHUNK_BYTES
        return len(self._chunk) >= _CHUNK_JOBS or self._bytes > _CHUNK_BYTES

    async def flush(self) -> None:
        async with self._link.routers.turn(self._key, self._orders()):
            chunk = self._send()
        await self._collect(chunk)

    @contextlib.contextmanager
    def telling_outcomes(self) -> Iterator[None]:
        try:
            yield
        except Exception as cause:
            error = AddManyError(f"add_many has stopped after adding {len(self.added)} jobs: {text_of(cause)}")
            error.outcomes = self._outcomes
            raise error from cause

    def _fill(self, jobs: Iterator[NewJob]) -> bool:
        """Returns whether there may be more."""
        return any(self.put(job) for job in jobs)

    def _orders(self) -> set[bytes]:
        return {job.order for job in self._chunk if job.order}

    def _send(self) -> list[Addition]:
        chunk, self._chunk, self._bytes = self._chunk, [], 0
        if chunk:
            self._link.cluster.check_open()
        for job in chunk:
            self._link.routers.add(job)
        return chunk

    async def _wait(self, jobs: list[Addition]) -> None:
        try:
            for job in reversed(jobs):
                await job.outcome
        except asyncio.CancelledError:
            for job in jobs:
                job.outcome.cancel()
                self._link.lanes.notice_withdrawal(job.lane_key)
            raise

    async def _collect(self, chunk: list[Addition]) -> None:
        """Raises the first failure."""
        await self._wait(chunk)
        outcomes: list[Any] = [job.outcome.result() for job in chunk]
        while outcomes and outcomes[-1] is None:
            outcomes.pop()
        self._outcomes += [outcome or NotSentError("the job was not sent") for outcome in outcomes]
        if self._caller.has_failed:
            raise next(outcome for outcome in outcomes if isinstance(outcome, Exception))
        self._quick_until = time.monotonic() + _QUICK_SECONDS

    def _prepare(self, job: NewJob) -> Addition:
        if not isinstance(job, NewJob):
            raise TypeError(f"each job must be a slotcast.NewJob, not {type(job).__name__}")
        options = [encode(word) for word in arrival(job.delay, job.at, job.every)]
        prefix = LATER if options else ""
        fields = [b"data", self._format.write_data(job.data)]
        id = order = None
        if flag(job.skip_if_waiting, "skip_if_waiting"):
            if job.every is None:
                raise ValueError("skip_if_waiting needs every")
            options.append(b"SKIP")
        if job.id is not None:
            if job.every is not None:
                raise ValueError("a recurring job cannot have an id")
            options = [b"JOB", b"%d" % self._remember_ms, *options]
            fields += [b"id", id := name_of(job.id, "id")]
        if job.order is not None:
            fields += [b"order", order := name_of(job.order, "order")]
        if job.timeout is not None:
            fields += [b"timeout-ms", b"%d" % milliseconds(job.timeout, "timeout", 0.001)]
        if flag(job.keep_result, "keep_result"):
            if job.id is None:
                raise ValueError("keep_result needs an id")
            fields += [b"keep-result", b"1"]
        # Other fields would replace a schedule, which adding it again must not do.
        if job.every is None:
            fields += map(encode, self._format.write_context())
        head, outcome = (*options, b"*"), self._link.lanes.loop.create_future()
        schedule = encode(job.every[0]) if job.every else None
        size = size_of(self._key, head, fields)
        return Addition(self._caller, head, fields, size, outcome, prefix, id, order, schedule)


def _orders_of(jobs: Sequence[NewJob]) -> set[bytes]:
    """Leaves out a bad order, whose job fails when it is read."""
    orders = set()
    for order in {job.order for job in jobs if isinstance(job, NewJob) and isinstance(job.order, str | bytes)}:
        with contextlib.suppress(ValueError):
            orders.add(encode(order))
    return orders
