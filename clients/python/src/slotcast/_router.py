"""Hands jobs to the lanes of their queue or its partitions, and keeps their order while those are looked up."""

import asyncio
import contextlib
import copy
import itertools
import math
import zlib
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass
from typing import NamedTuple
from weakref import WeakValueDictionary

from ._arguments import decode
from ._batch import Entry, Head
from ._command import size_of
from ._errors import DeadlineError, ReplyError
from ._generated.job_pb2 import NewJob
from ._lane import Lanes
from ._partitions import Layout, Locator
from ._schedules import add_schedule

_RELOCATIONS_MAX = 3
# Seconds. A lookup that has begun with a job ends first, since its error names the cause.
_LOOKUP_GRACE = 0.25
# The second item of the reply for a job with an id, where 0 is an added job.
_DUPLICATE, _REPLACED = 1, 2
_TOO_OLD = "adding jobs needs cluster version 14, which release 0.4 has. See `slotcast ctl upgrade`"


class _Pair(NamedTuple):
    entry_id: str
    """The job's entry ID, as `Queue.add` returns it. For a duplicate, it is the entry ID of the first job."""
    duplicate: bool
    """Whether the queue already knew the job's `id`, and so has not added the job again."""


class Added(_Pair):
    """The result of adding one job with `Queue.add_one` or `Queue.add_many`.

    You can pass it to `get`, `wait`, `retry`, `remove` and `signal` to name the job. It unpacks as the pair
    `entry_id, duplicate`.
    """

    id: str | None = None
    """The `id` that the job was added with, or `None`."""
    tenant: str | None = None
    """The tenant that the job was added with, or `None`."""
    replaced: bool = False
    """Whether the job has taken the place of a delayed job with the same `id`, because of the option `replace`."""

    def __repr__(self) -> str:
        return super().__repr__()[:-1] + (", replaced=True)" if self.replaced else ")")


@dataclass(slots=True)
class Caller:
    """What the jobs of one call share."""

    locator: Locator
    is_many: bool
    has_failed: bool = False


class _Order:
    """Exists while jobs with one `order` are on their way."""

    newest_stored = -1


class Addition(Entry):
    """A job. Its outcome is an `Added`, an error, or None if it was not sent because another job of its call failed."""

    router: _Router
    number: int
    prefix: str
    id: bytes | None
    tenant: bytes | None = None
    spread_by: bytes | None
    siblings: _Order | None = None
    turn: int | None = None
    lane_key = b""
    suffix = ""
    miss: bytes | ReplyError | None = None
    """The partition that was missing, or the refusal of a key that may be a list of partitions."""
    relocations = 0
    as_schedule: NewJob | None = None
    needs: tuple[int, str] | None = None
    """The cluster version that one of its options needs and that is not known yet, and the name of that option."""
    timer: asyncio.TimerHandle | None = None

    def __init__(self, caller: Caller, head: Head, fields: list[bytes], outcome: asyncio.Future[object]) -> None:
        super().__init__(head, fields, size_of(caller.locator.key, head, fields), outcome)
        self.caller = caller
        self.is_patient = caller.is_many
        self.plain_head = head

    def is_withdrawn(self) -> bool:
        return self.outcome.done() or self.caller.has_failed or self.router.is_recalling

    def on_withdrawn(self) -> None:
        self.router.take_back(self)

    def end(self, outcome: object) -> None:
        self.router.take(self, outcome)

    def aim(self, layout: Layout) -> None:
        if not layout.keys:
            self.lane_key, self.head, self.suffix = self.caller.locator.key, self.plain_head, ""
            return
        if self.turn is None:
            self.turn = zlib.crc32(self.spread_by) if self.spread_by else next(layout.turns)
        index = self.turn % len(layout.keys)
        self.lane_key, self.head, self.suffix = layout.keys[index], (b"NOMKSTREAM", *self.plain_head), f"@{index}"

    def succeed(self, value: object) -> None:
        entry_id, found = value if isinstance(value, list) else (f"{self.prefix}{value}", 0)
        added = Added(entry_id + self.suffix, found == _DUPLICATE)
        if self.id is not None:
            added.id = decode(self.id)
        if self.tenant:
            added.tenant = self.tenant.decode()
        if found == _REPLACED:
            added.replaced = True
        if self.siblings and not added.duplicate:
            self.siblings.newest_stored = max(self.siblings.newest_stored, self.number)
        self.outcome.set_result(added)

    def fail(self, error: Exception | None) -> None:
        if not self.outcome.done():
            self.caller.has_failed = True
            self.outcome.set_result(error)


class Routers:
    """A client's routers. Each serves one queue, and exists only while it has jobs."""

    def __init__(self, lanes: Lanes) -> None:
        self.lanes = lanes
        self.by_key: dict[bytes, _Router] = {}
        self._numbers = itertools.count()
        self._orders: WeakValueDictionary[tuple[bytes, bytes], _Order] = WeakValueDictionary()
        self._last_turns: dict[tuple[bytes, bytes], asyncio.Future[None]] = {}

    def add(self, job: Addition) -> None:
        key = job.caller.locator.key
        if (router := self.by_key.get(key)) is None:
            router = self.by_key[key] = _Router(self, key)
        job.router, job.number = router, next(self._numbers)
        if job.order:
            job.siblings = self._orders.setdefault((key, job.order), _Order())
        router.add(job)

    def is_taken(self, key: bytes, order: bytes | None) -> bool:
        return (key, order) in self._last_turns

    @contextlib.asynccontextmanager
    async def turn(self, key: bytes, orders: Iterable[bytes]) -> AsyncIterator[None]:
        """Lets a call add its jobs bit by bit, after earlier calls with these orders and before later ones."""
        names, turns = [(key, order) for order in orders], self._last_turns
        earlier = asyncio.gather(*{turns[name] for name in names if name in turns})
        turns.update(dict.fromkeys(names, own := self.lanes.loop.create_future()))

        def end(_: object = None) -> None:
            own.set_result(None)
            for name in names:
                if turns.get(name) is own:
                    del turns[name]

        try:
            await asyncio.shield(earlier)
            yield
        finally:
            if earlier.done():
                end()
            else:
                earlier.add_done_callback(end)


class _Router:
    def __init__(self, routers: Routers, key: bytes) -> None:
        self._routers = routers
        self._lanes = routers.lanes
        self._key = key
        self._routed: set[Addition] = set()  # they are in lanes, which `_layout` has chosen
        self._layout: Layout | None = None
        self._held: list[Addition] = []
        self._task: asyncio.Task[None] | None = None
        self._drained: asyncio.Future[None] | None = None
        self._last_schedule: asyncio.Task[None] | None = None
        self._is_waiting = False
        self.is_recalling = False
        """Jobs may be in the wrong lanes. All come back or end before any is routed again, which keeps their order."""

    def add(self, job: Addition) -> None:
        layout = None if self._task else job.caller.locator.for_adding()
        if layout and not self._is_change(layout):
            return self._route(job, layout)
        if self._is_waiting and job.is_patient:
            # The lookup that is under way may take all its time before this job's own begins.
            self._fail_at(job, self._lanes.loop.time() + self._lanes.deadline)
        self._hold(job)

    def take(self, job: Addition, outcome: object) -> None:
        if job.outcome.done():
            pass
        elif outcome is None:
            self._miss(job, job.lane_key)
        elif not isinstance(outcome, Exception):
            job.succeed(outcome)
        elif isinstance(outcome, ReplyError) and outcome.code == "WRONGTYPE" and not job.suffix:
            self._miss(job, outcome)
        else:
            job.fail(self._explain(job, outcome))
        self._release(job)

    def take_back(self, job: Addition) -> None:
        if job.outcome.done() or job.caller.has_failed:
            job.fail(None)
        else:
            self._hold(job)
        self._release(job)

    def _release(self, job: Addition) -> None:
        self._routed.discard(job)
        if not self._routed:
            if self._drained and not self._drained.done():
                self._drained.set_result(None)
            self._retire_if_idle()

    def _is_change(self, layout: Layout) -> bool:
        return layout is not self._layout and bool(self._routed)

    def _route(self, job: Addition, layout: Layout) -> None:
        self._layout = layout
        self._routed.add(job)
        if job.as_schedule and layout.keys:
            self._last_schedule = asyncio.create_task(self._add_schedule(job, job.as_schedule, self._last_schedule))
        else:
            job.aim(layout)
            self._lanes[job.lane_key].add(job)

    async def _add_schedule(self, job: Addition, message: NewJob, earlier: asyncio.Task[None] | None) -> None:
        """Schedules take turns, so that the later of two with one name wins."""
        if not job.is_patient:
            job.expires = job.expires or self._lanes.loop.time() + self._lanes.deadline
        if earlier:
            await asyncio.wait([earlier])
        if job.is_withdrawn():
            return job.on_withdrawn()
        expires = self._lanes.loop.time() + self._lanes.deadline if job.is_patient else job.expires
        try:
            job.end([await add_schedule(job.caller.locator, message, expires), 0])
        except Exception as error:
            job.end(error)

    def _fail_at(self, job: Addition, time: float) -> None:
        if time < math.inf:
            late = DeadlineError(f"the deadline passed: no node has named the partitions of {decode(self._key)!r}")
            job.timer = self._lanes.loop.call_at(time, job.fail, late)

    def _hold(self, job: Addition) -> None:
        if not job.is_patient:
            job.expires = job.expires or self._lanes.loop.time() + self._lanes.deadline
            self._fail_at(job, job.expires + _LOOKUP_GRACE)
        self._held.append(job)
        self._task = self._task or asyncio.create_task(self._relocate())

    def _miss(self, job: Addition, miss: bytes | ReplyError) -> None:
        job.miss, self.is_recalling = miss, True
        self._hold(job)

    async def _relocate(self) -> None:
        try:
            while self._held:
                self._is_waiting = True
                if self.is_recalling:
                    await self._drain()
                jobs, self._held = sorted(self._held, key=lambda job: job.number), []
                layout = await self._look_up(jobs)
                self.is_recalling |= self._is_change(layout)
                if self.is_recalling:
                    self._held += jobs
                    continue
                for job in jobs:
                    self._route_again(job, layout)
        finally:
            self._task, self._is_waiting = None, False
            self._retire_if_idle()

    async def _drain(self) -> None:
        if self._routed:
            for key in {job.lane_key for job in self._routed}:
                self._lanes.notice_withdrawal(key)
            self._drained = self._lanes.loop.create_future()
            await self._drained
        self.is_recalling = False

    async def _look_up(self, jobs: list[Addition]) -> Layout:
        """Asks each question once, and fails the jobs whose question gets an error."""
        layout = jobs[0].caller.locator.known
        errors: dict[object, Exception | None] = {}
        for job in jobs:
            locator, miss, job.miss = job.caller.locator, job.miss, None
            if job.outcome.done() or job.caller.has_failed:
                continue
            job.relocations += miss is not None
            if job.relocations > _RELOCATIONS_MAX and miss is not None:
                job.fail(miss if isinstance(miss, ReplyError) else _deleted(miss, "is deleted again and again"))
                continue
            if (question := (locator.declared, miss if isinstance(miss, bytes) else miss is None)) not in errors:
                errors[question] = None
                try:
                    if isinstance(miss, ReplyError):
                        layout = layout if layout.keys else await locator.after(miss)
                    elif miss in layout.keys:
                        layout = await locator.locate(locator.declared, miss)
                    elif locator.declared not in (None, len(layout.keys)):
                        layout = await locator.locate(locator.declared)
                except Exception as error:
                    errors[question] = error
            if failure := errors[question]:
                job.fail(copy.copy(failure))
        return layout

    def _route_again(self, job: Addition, layout: Layout) -> None:
        if job.timer:
            job.timer.cancel()
        if job.outcome.done() or job.caller.has_failed:
            job.fail(None)
        elif job.siblings and job.siblings.newest_stored > job.number:
            # Another client has made the partition between two batches.
            job.fail(_deleted(job.lane_key, "was missing, and then took a later job with the same order"))
        else:
            job.caller.locator.is_unchecked = False
            self._route(job, layout)

    def _explain(self, job: Addition, error: Exception) -> Exception:
        """A node before release 0.4 takes JOB or SKIP for a bad ID. Like one of 0.4, it tells no version."""
        if not isinstance(error, ReplyError):
            return error
        is_unknown = not self._lanes.dispatcher.cluster.version and (job.id or job.head[-2:] == (b"SKIP", b"*"))
        if error.reason == "NOT_UPGRADED" or (error.reason == "ERR" and is_unknown):
            return ReplyError(f"{error} ({_TOO_OLD})", reason="NOT_UPGRADED")
        return error

    def _retire_if_idle(self) -> None:
        if not self._routed and not self._task and self._routers.by_key.get(self._key) is self:
            del self._routers.by_key[self._key]


def _deleted(partition: bytes, what: str) -> ReplyError:
    return ReplyError(f"ERR the partition {decode(partition)} {what}")
