"""Checks and encodes new jobs, and reads those of `add_many` in chunks."""

import asyncio
import contextlib
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, Self

from ._arguments import Duration, decode, encode, flag, milliseconds, name_of
from ._command import size_of
from ._errors import DeadlineError, SlotcastError, text_of
from ._job import Format
from ._link import Link
from ._middleware import Adding, OpenAdding
from ._partitions import Locator
from ._process import notice_fork
from ._router import Added, Addition, Caller
from ._settings import arrival

# Jobs wait in another stream, whose IDs may equal those of the queue.
LATER = "later:"
# A chunk is stored before the next is read. One that fills quickly may be larger, to have several batches in flight.
_CHUNK_JOBS, _CHUNK_BYTES = 256, 2**17
_QUICK_CHUNK_JOBS, _QUICK_CHUNK_BYTES = 2048, 3 * 2**20
_QUICK_SECONDS = 0.05
_NOT_SENT = "the job was not sent"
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
    """Serves one call. Only its async methods need the loop, so a blocking caller's code stays in its own thread."""

    def __init__(self, link: Link, queue: Locator, format: Format[Any], remember_ms: int | None, is_many: bool) -> None:
        notice_fork()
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
        self._in_middleware: deque[tuple[OpenAdding, Addition]] = deque()

    @property
    def added(self) -> list[Added]:
        return [outcome for outcome in self._outcomes if isinstance(outcome, Added)]

    def prepare(self, job: NewJob) -> Addition:
        """Enters the job's middleware, which lasts until `leave_middleware`."""
        if not isinstance(job, NewJob):
            raise TypeError(f"each job must be a slotcast.NewJob, not {type(job).__name__}")
        if not self._link.middleware.adding:
            return self._encode(job, None)
        around = OpenAdding(Adding(decode(self._key), job))
        try:
            around.enter(self._link.middleware)
            prepared = around.context.run(self._encode, job, around.adding.fields)
        except BaseException as error:
            around.leave(error)
            raise
        self._in_middleware.append((around, prepared))
        return prepared

    def leave_middleware(self, error: BaseException | None = None) -> None:
        """Tells the middleware of each prepared job how it has ended. `error` is what has stopped the call."""
        while self._in_middleware:
            around, job = self._in_middleware.popleft()
            outcome: object = error
            if job.outcome.done() and not job.outcome.cancelled():
                outcome = job.outcome.result()
            elif self._caller.is_many and isinstance(error, Exception):
                outcome = None
            if isinstance(outcome, Added):
                around.adding.added = outcome
                around.leave(None)
            else:
                around.leave(outcome if isinstance(outcome, BaseException) else NotSentError(_NOT_SENT))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, _: object, error: BaseException | None, frames: object) -> None:
        self.leave_middleware(error)

    async def add_one(self, job: Addition) -> str:
        routers = self._link.routers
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
                self.leave_middleware()
                is_full = self._fill(rest)
            chunk = self._send()
        await self._collect(chunk)

    def put(self, job: NewJob) -> bool:
        """Returns whether it is time to `flush`."""
        try:
            self._chunk.append(prepared := self.prepare(job))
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
            with self:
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
        self._outcomes += [outcome or NotSentError(_NOT_SENT) for outcome in outcomes]
        if self._caller.has_failed:
            raise next(outcome for outcome in outcomes if isinstance(outcome, Exception))
        self._quick_until = time.monotonic() + _QUICK_SECONDS

    def _encode(self, job: NewJob, further_fields: dict[str, str] | None) -> Addition:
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
            fields += self._format.write_fields(further_fields)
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
