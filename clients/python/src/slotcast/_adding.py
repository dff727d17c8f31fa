"""Adds jobs by commands, in their order."""

import contextlib
from collections.abc import Iterator
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import Any, NamedTuple

from ._arguments import Duration, Word, flag, milliseconds, name_of
from ._command import Command, value_of
from ._dispatcher import LARGE
from ._errors import ReplyError, SlotcastError, text_of
from ._job import Format
from ._link import Link
from ._settings import arrival

# Jobs wait in another stream, whose IDs may equal those of the queue.
LATER = "later:"
# Stands in for XADD JOB below cluster version 11.
_ADD_ONCE = """local first = redis.call('GET', KEYS[2])
if first then return {first, 1} end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return {added, 0}"""
_NOT_UPGRADED = "not before all nodes are upgraded"
# Half of a producer's window, which leaves room for other calls.
_BATCH_JOBS = 256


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


class Added(NamedTuple):
    entry_id: str
    """What `add` returns."""
    duplicate: bool
    """The queue remembers the job's `id`, and has not added it again."""


class AddManyError(SlotcastError):
    """`add_many` has stopped, at the error in `__cause__`."""

    outcomes: list[Added | SlotcastError]
    """Those of the first jobs, in their order. The other jobs were not sent."""


class _Prepared(NamedTuple):
    job: NewJob
    command: Command
    prefix: str

    @property
    def needs_upgrade(self) -> bool:
        return self.job.id is not None or self.job.skip_if_waiting


class Adder:
    """Serves one call. `put` works in any thread, so a blocking caller's iterator stays in its own."""

    def __init__(self, link: Link, key: bytes, companions: bytes, format: Format[Any], remember_ms: int) -> None:
        self._link = link
        self._key = key
        self._companions = companions
        self._format = format
        self._remember_ms = remember_ms
        self._batch: list[_Prepared] = []
        self._bytes = 0
        self._outcomes: list[Added | SlotcastError] = []
        self._uses_script = False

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
        while batch:
            outcomes = await self._send(batch)
            self._outcomes += outcomes
            for outcome in outcomes:
                if isinstance(outcome, SlotcastError):
                    raise outcome
            del batch[: len(outcomes)]

    @contextlib.contextmanager
    def telling_outcomes(self) -> Iterator[None]:
        try:
            yield
        except Exception as cause:
            error = AddManyError(f"add_many has stopped after adding {len(self.added)} jobs: {text_of(cause)}")
            error.outcomes = self._outcomes
            raise error from cause

    def _prepare(self, job: NewJob) -> _Prepared:
        if not isinstance(job, NewJob):
            raise TypeError(f"each job must be a slotcast.NewJob, not {type(job).__name__}")
        options = arrival(job.delay, job.at, job.every)
        prefix = LATER if options else ""
        fields: list[Word] = ["data", self._format.write_data(job.data)]
        if flag(job.skip_if_waiting, "skip_if_waiting"):
            if job.every is None:
                raise ValueError("skip_if_waiting needs every")
            options.append("SKIP")
        if job.id is not None:
            if job.every is not None:
                raise ValueError("a recurring job cannot have an id")
            options = ["JOB", self._remember_ms, *options]
            fields += ["id", name_of(job.id, "id")]
        if job.order is not None:
            fields += ["order", name_of(job.order, "order")]
        if job.timeout is not None:
            fields += ["timeout-ms", milliseconds(job.timeout, "timeout", 0.001)]
        if flag(job.keep_result, "keep_result"):
            if job.id is None:
                raise ValueError("keep_result needs an id")
            fields += ["keep-result", 1]
        # Other fields would replace a schedule, which adding it again must not do.
        if job.every is None:
            fields += self._format.write_context()
        return _Prepared(job, Command(["XADD", self._key, *options, "*", *fields]), prefix)

    async def _send(self, batch: list[_Prepared]) -> list[Added | SlotcastError]:
        """Sends the first jobs. One that the cluster may be too old for comes last, so that none overtakes it."""
        link, commands = self._link, []
        orders: set[str | None] = set()
        for each in batch:
            # A node at a limit may put off one job and take the next.
            if each.job.order is not None and each.job.order in orders:
                break
            orders.add(each.job.order)
            script = self._script(each) if self._uses_script else None
            commands.append(script or each.command)
            if each.needs_upgrade and not script and not link.is_upgraded:
                break
        replies = await link.dispatcher.execute_in_order(commands, link.deadline, small_reply=True)
        outcomes: list[Added | SlotcastError] = []
        for each, command, reply in zip(batch, commands, replies, strict=False):
            is_new = each.needs_upgrade and command is each.command
            if not isinstance(reply, SlotcastError):
                link.is_upgraded |= is_new
                value = value_of(reply, False)
                entry_id, duplicate = (f"{each.prefix}{value}", 0) if each.job.id is None else value
                outcomes.append(Added(entry_id, bool(duplicate)))
            elif is_new and _is_too_old(reply):
                link.is_upgraded, self._uses_script = False, True
                if command is not commands[-1] or not self._script(each):
                    needs = "run, keep_result and skip_if_waiting need cluster version 11. See `slotcast ctl upgrade`"
                    outcomes.append(ReplyError(f"ERR {_NOT_UPGRADED}: {needs}"))
            else:
                outcomes.append(reply)
        return outcomes

    def _script(self, each: _Prepared) -> Command | None:
        if each.job.id is None or each.job.keep_result:
            return None
        marker = b"%b:id:%b" % (self._companions, name_of(each.job.id, "id"))
        _xadd, key, _job, remember_ms, *rest = each.command.argv
        return Command(["EVAL", _ADD_ONCE, 2, key, marker, remember_ms, each.prefix, *rest])


def _is_too_old(error: SlotcastError) -> bool:
    return isinstance(error, ReplyError) and (_NOT_UPGRADED in str(error) or "Invalid stream ID" in str(error))
