"""Sends jobs as commands to their queue or its partitions, in their order."""

import asyncio
import zlib
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from ._arguments import decode
from ._command import Command, value_of
from ._errors import ReplyError, SlotcastError
from ._link import Link
from ._partitions import Layout, Locator
from ._slots import companion

# Stands in for XADD JOB below cluster version 11.
_ADD_ONCE = """local first = redis.call('GET', KEYS[2])
if first then return {first, 1} end
local added = ARGV[2] .. redis.call('XADD', KEYS[1], unpack(ARGV, 3))
redis.call('SET', KEYS[2], added, 'PX', ARGV[1])
return {added, 0}"""
_RELOCATIONS_MAX = 3


class _Pair(NamedTuple):
    entry_id: str
    """What `add` returns."""
    duplicate: bool
    """The queue remembers the job's `id`, and has not added it again."""


class Added(_Pair):
    """A job of `add_many`, which `get`, `wait`, `retry` and `remove` take."""

    id: str | None = None
    """The `id` that it was given. It is no item of the tuple, which programs unpack as a pair."""


@dataclass(slots=True)
class Addition:
    """A job, with its command for a plain queue."""

    command: Command
    prefix: str
    id: bytes | None
    order: bytes | None
    schedule: bytes | None
    needs_upgrade: bool
    keeps_result: bool
    turn: int | None = None
    outcome: Added | SlotcastError | None = None

    @property
    def key(self) -> bytes | None:
        return self.order or self.id or self.schedule

    def partition_in(self, layout: Layout) -> int:
        if self.turn is None:
            self.turn = zlib.crc32(self.key) if self.key else next(layout.turns)
        return self.turn % len(layout.keys)

    def take(self, value: object, suffix: str = "") -> None:
        entry_id, duplicate = value if isinstance(value, list) else (f"{self.prefix}{value}", 0)
        self.outcome = Added(entry_id + suffix, bool(duplicate))
        self.outcome.id = None if self.id is None else decode(self.id)

    def script(self) -> Command | None:
        if self.id is None or self.keeps_result:
            return None
        _xadd, key, _job, remember_ms, *rest = self.command.argv
        return Command(["EVAL", _ADD_ONCE, 2, key, companion(key, b"id:" + self.id), remember_ms, self.prefix, *rest])


class Sender:
    """Serves one call."""

    def __init__(self, link: Link, queue: Locator) -> None:
        self._link = link
        self._queue = queue
        self._uses_script = False

    async def send(self, jobs: list[Addition]) -> None:
        """Raises the first failure. The jobs that it then leaves without an outcome are not added."""
        queue, layout, relocations = self._queue, await self._queue.for_adding(), 0
        while True:
            missing = []
            if layout.keys:
                missing = await self._to_partitions(jobs, layout)
            else:
                await self._to_stream(jobs)
            if not (jobs := [job for job in jobs if not isinstance(job.outcome, Added)]):
                return
            wrong_type = None
            for error in (job.outcome for job in jobs if isinstance(job.outcome, SlotcastError)):
                if layout.keys or not isinstance(error, ReplyError) or error.code != "WRONGTYPE":
                    raise error
                wrong_type = error
            if (relocations := relocations + 1) > _RELOCATIONS_MAX:
                raise wrong_type or ReplyError(f"ERR the partition {missing[0].decode()} is deleted again and again")
            if wrong_type:
                layout = queue.known if queue.known.keys else await queue.after(wrong_type)
            for key in missing:
                if key in layout.keys:
                    layout = await queue.locate(queue.declared, key)
            for job in jobs:
                job.outcome = None

    async def _to_partitions(self, jobs: list[Addition], layout: Layout) -> list[bytes]:
        """Returns the keys of those that have not taken all their jobs. Unless a job has failed, they are missing."""
        lanes: defaultdict[int, list[tuple[Addition, Command]]] = defaultdict(list)
        for job in jobs:
            index = job.partition_in(layout)
            lanes[index].append((job, Command([b"XADD", layout.keys[index], b"NOMKSTREAM", *job.command.argv[2:]])))
        sending = [self._to_partition(lane, f"@{index}") for index, lane in lanes.items()]
        added = [await sending[0]] if len(sending) == 1 else await asyncio.gather(*sending)
        return [layout.keys[index] for index, has_all in zip(lanes, added, strict=True) if not has_all]

    async def _to_partition(self, lane: list[tuple[Addition, Command]], suffix: str) -> bool:
        """Returns whether all were added."""
        link = self._link
        while lane:
            commands = [command for _, command in lane[: _distinct(job.key for job, _ in lane)]]
            try:
                replies = await link.dispatcher.execute_in_order(commands, link.deadline, small_reply=True)
            except SlotcastError as error:  # the other partitions must still tell their outcomes
                replies = [error]
            sent, lane = [job for job, _ in lane[: len(replies)]], lane[len(replies) :]
            for job, reply in zip(sent, replies, strict=True):
                if isinstance(reply, SlotcastError):
                    job.outcome = reply
                elif (value := value_of(reply, False)) is not None:
                    job.take(value, suffix)
            if not all(isinstance(job.outcome, Added) for job in sent):
                return False
        return True

    async def _to_stream(self, jobs: list[Addition]) -> None:
        while jobs:
            ended = await self._first_to_stream(jobs[: _distinct(job.order for job in jobs)])
            if any(isinstance(job.outcome, SlotcastError) for job in jobs[:ended]):
                return
            jobs = jobs[ended:]

    async def _first_to_stream(self, jobs: list[Addition]) -> int:
        """Returns how many have an outcome. One that the cluster may be too old for goes last, so none overtakes it."""
        link, commands = self._link, []
        for job in jobs:
            script = job.script() if self._uses_script else None
            commands.append(script or job.command)
            if job.needs_upgrade and not script and not link.is_upgraded:
                break
        replies = await link.dispatcher.execute_in_order(commands, link.deadline, small_reply=True)
        for job, command, reply in zip(jobs, commands, replies, strict=False):
            is_new = job.needs_upgrade and command is job.command
            if not isinstance(reply, SlotcastError):
                link.is_upgraded |= is_new
                job.take(value_of(reply, False))
            elif is_new and _is_too_old(reply):
                link.is_upgraded, self._uses_script = False, True
                if command is commands[-1] and job.script():
                    return len(replies) - 1
                needs = "run, keep_result and skip_if_waiting need cluster version 11. See `slotcast ctl upgrade`"
                job.outcome = ReplyError(f"ERR not before all nodes are upgraded: {needs}", reason="NOT_UPGRADED")
            else:
                job.outcome = reply
        return len(replies)


def _distinct(keys: Iterable[bytes | None]) -> int | None:
    """Where a key first repeats. A node may refuse one job and take the next, so such jobs cannot go together."""
    seen = set()
    for index, key in enumerate(keys):
        if key in seen:
            return index
        if key:
            seen.add(key)
    return None


def _is_too_old(error: SlotcastError) -> bool:
    """A node of release 0.3 takes an option that it does not know for the entry's ID."""
    return isinstance(error, ReplyError) and (error.reason == "NOT_UPGRADED" or "Invalid stream ID" in str(error))
