"""Checks new jobs, and gathers them into batches."""

import contextlib
from collections.abc import Iterator
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any

from ._arguments import Duration, Word, encode, flag, milliseconds, name_of
from ._batches import Added, Addition, Sender
from ._command import Command
from ._dispatcher import LARGE
from ._errors import SlotcastError, text_of
from ._job import Format
from ._link import Link
from ._partitions import Locator
from ._settings import arrival

# Jobs wait in another stream, whose IDs may equal those of the queue.
LATER = "later:"
# Half of a producer's window, which leaves room for other calls.
_BATCH_JOBS = 256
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
    """An outcome of `add_many`: the job was not added, unlike a later one for another partition."""


class Adder:
    """Serves one call. `put` works in any thread, so a blocking caller's iterator stays in its own."""

    def __init__(self, link: Link, queue: Locator, format: Format[Any], remember_ms: int | None) -> None:
        self._sender = Sender(link, queue)
        self._key = queue.key
        self._format = format
        # A user's time that happens to be the mark of the default is shortened by a millisecond.
        self._remember_ms = REMEMBER_DEFAULT - 1 if remember_ms == REMEMBER_DEFAULT else remember_ms or REMEMBER_DEFAULT
        self._batch: list[Addition] = []
        self._bytes = 0
        self._outcomes: list[Added | SlotcastError] = []

    @property
    def added(self) -> list[Added]:
        return [outcome for outcome in self._outcomes if isinstance(outcome, Added)]

    def put(self, job: NewJob) -> bool:
        """Returns whether it is time to `flush`."""
        try:
            self._batch.append(prepared := self._prepare(job))
        except Exception as error:
            if index := len(self._outcomes) + len(self._batch):
                error.add_note(f"in the job at index {index}")
            raise
        self._bytes += prepared.command.size
        return len(self._batch) == _BATCH_JOBS or self._bytes > LARGE // 2

    async def flush(self) -> None:
        batch, self._batch, self._bytes = self._batch, [], 0
        try:
            if batch:
                await self._sender.send(batch)
        finally:
            while batch and batch[-1].outcome is None:
                batch.pop()
            self._outcomes += [job.outcome or NotSentError("the job was not sent") for job in batch]

    @contextlib.contextmanager
    def telling_outcomes(self) -> Iterator[None]:
        try:
            yield
        except Exception as cause:
            error = AddManyError(f"add_many has stopped after adding {len(self.added)} jobs: {text_of(cause)}")
            error.outcomes = self._outcomes
            raise error from cause

    def _prepare(self, job: NewJob) -> Addition:
        if not isinstance(job, NewJob):
            raise TypeError(f"each job must be a slotcast.NewJob, not {type(job).__name__}")
        options = arrival(job.delay, job.at, job.every)
        prefix = LATER if options else ""
        fields: list[Word] = ["data", self._format.write_data(job.data)]
        id = order = None
        if flag(job.skip_if_waiting, "skip_if_waiting"):
            if job.every is None:
                raise ValueError("skip_if_waiting needs every")
            options.append("SKIP")
        if job.id is not None:
            if job.every is not None:
                raise ValueError("a recurring job cannot have an id")
            options = ["JOB", self._remember_ms, *options]
            fields += ["id", id := name_of(job.id, "id")]
        if job.order is not None:
            fields += ["order", order := name_of(job.order, "order")]
        if job.timeout is not None:
            fields += ["timeout-ms", milliseconds(job.timeout, "timeout", 0.001)]
        if flag(job.keep_result, "keep_result"):
            if job.id is None:
                raise ValueError("keep_result needs an id")
            fields += ["keep-result", 1]
        # Other fields would replace a schedule, which adding it again must not do.
        if job.every is None:
            fields += self._format.write_context()
        command = Command(["XADD", self._key, *options, "*", *fields])
        schedule = encode(job.every[0]) if job.every else None
        return Addition(command, prefix, id, order, schedule, bool(id) or job.skip_if_waiting, job.keep_result)
