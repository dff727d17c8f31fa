"""A queue of jobs: a stream, and its managed group `workers`."""

import asyncio
import builtins
import contextlib
import math
import re
import time
import uuid
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Iterable
from datetime import datetime
from typing import Any, Generic, Never, Unpack

from google.protobuf.message import Message

from ._adding import LATER, Added, Adder, NewJob
from ._arguments import Duration, Name, decode, flag, milliseconds, name_of, seconds, text_name, whole
from ._cluster import Response
from ._duplex import PATIENCE
from ._errors import DeadlineError, JobError, ReplyError
from ._generated import job_service_pb2 as wire
from ._generated.job_pb2 import JOB_STATE_DEAD, JOB_STATE_DONE, JobSelector
from ._handling import in_tasks
from ._job import Data, DeadLetter, Format, Job, read_dead_letter
from ._job_info import STATES, JobInfo, JobState, QueueInfo, read_job, read_queue, read_result, selector_of
from ._job_service import ask
from ._link import Link
from ._settings import GROUP, QueueSettings, refuse_options, write_settings
from ._slots import HASH_TAG
from ._worker import Worker

# Seconds. A wait comes in slices, which show a hung node, and in short ones while other waits have no room.
_WAIT_SLICE = 2.0
_CROWDED_WAIT_SLICE = 0.25
_RUN_REMEMBERED_MS = 60_000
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
        /,
        data: object,
        *,
        id: str | None = None,
        order: str | None = None,
        delay: Duration | None = None,
        at: datetime | float | None = None,
        every: tuple[str, Duration | str] | None = None,
        skip_if_waiting: bool = False,
        timeout: Duration | None = None,
        keep_result: bool = False,
        **unknown: Never,
    ) -> str:
        """Adds a job exactly once, and returns the ID of its entry.

        A job with an `id` that the queue remembers is not added again. Jobs with the same `order` run one at a time.
        A job arrives after `delay`, `at` a time, or again and again by the `Every` in `every`. Its ID then begins with
        `later:`, and is only for `cancel`. An attempt fails after `timeout`. `keep_result` stores what the handler
        returns, for `get` and `wait`.
        """
        refuse_options("add", unknown)
        job = NewJob(
            data,
            id=id,
            order=order,
            delay=delay,
            at=at,
            every=every,
            skip_if_waiting=skip_if_waiting,
            timeout=timeout,
            keep_result=keep_result,
        )
        return await self._add(job)

    async def add_many(self, jobs: Iterable[NewJob] | AsyncIterable[NewJob]) -> builtins.list[Added]:
        """Adds any number of jobs in their order, and takes them only as fast as they are stored.

        It is not atomic: an `AddManyError` tells which were added.
        """
        adder = self._adder()
        with adder.telling_outcomes():
            if isinstance(jobs, AsyncIterable):
                async for job in jobs:
                    if adder.put(job):
                        await adder.flush()
            else:
                for job in jobs:
                    if adder.put(job):
                        await adder.flush()
            await adder.flush()
        return adder.added

    async def run(
        self,
        /,
        data: object,
        *,
        wait: Duration = 30,
        id: str | None = None,
        order: str | None = None,
        timeout: Duration | None = None,
        **unknown: Never,
    ) -> Any:
        """Adds a job, and returns its handler's result. Raises `JobError` if there is none within `wait`."""
        refuse_options("run", unknown)
        remember_ms = milliseconds(wait, "wait") + _RUN_REMEMBERED_MS
        if id is None:
            id = str(uuid.uuid4())
        else:
            id, remember_ms = text_name(id, "id"), max(remember_ms, self._remember_ms)
        await self._add(NewJob(data, id=id, order=order, timeout=timeout, keep_result=True), remember_ms)
        return await self.wait(id, wait)

    async def get(self, job: str | JobInfo) -> JobInfo | None:
        """The job with this `id`, or None if its state is unknown."""
        request = wire.JobServiceGetRequest(queue=self._text, job=selector_of(job))
        found = await self._ask("Get", request, wire.JobServiceGetResponse)
        return read_job(found.job) if found.HasField("job") else None

    async def wait(self, id: str, timeout: Duration | None = None) -> Any:
        """Waits until the job is done, and returns its result if that is kept. Raises `JobError` at any other end."""
        request = wire.JobServiceWaitRequest(queue=self._text, id=text_name(id, "id"))
        limit = math.inf if timeout is None else seconds(timeout, "timeout")
        end, last = time.monotonic() + limit, "no answer came"
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if limit == math.inf else limit + PATIENCE):
                while True:
                    try:
                        found = await self._wait_a_while(request, end)
                    except DeadlineError as error:
                        if limit == math.inf:
                            raise
                        last = str(error)
                        continue
                    if not found.HasField("job"):
                        raise JobError(id, "unknown", "is unknown: it was removed, is forgotten, or was never added")
                    if found.job.state in (JOB_STATE_DONE, JOB_STATE_DEAD):
                        return read_result(id, found.job)
                    last = f"it is {read_job(found.job).state}"
                    if time.monotonic() >= end:
                        break
        raise JobError(id, "timeout", f"has not ended within {limit} s: {last}")

    def list(self, state: JobState) -> AsyncIterator[JobInfo]:
        """Iterates over the jobs with this state. Of those that are done, only jobs with an `id` are known."""
        pages = self._pages_of(state)
        return (job async for page in pages for job in page)

    async def schedules(self) -> builtins.list[JobInfo]:
        """The recurring jobs."""
        request = wire.JobServiceListRequest(queue=self._text, schedules=True)
        return [job async for page in self._pages(request) for job in page]

    async def retry(self, job: str | JobInfo) -> bool:
        """Lets a dead or delayed job run now, by its `id` or as it was listed. Returns whether there was one."""
        request = wire.JobServiceRetryRequest(queue=self._text, job=selector_of(job))
        return (await self._ask("Retry", request, wire.JobServiceRetryResponse)).retried

    async def remove(self, job: str | JobInfo) -> bool:
        """Deletes a job and frees its `id`. A running handler gets `lost`. Returns whether there was such a job."""
        return await self._remove(selector_of(job))

    async def remove_schedule(self, name: str) -> bool:
        """Ends a recurring job. Returns whether there was one."""
        return await self._remove(JobSelector(schedule=text_name(name, "the name of a schedule")))

    async def configure(self, *, paused: bool | None = None, **settings: Unpack[QueueSettings]) -> None:
        """Stores these settings, which the defaults of workers then leave alone."""
        request = wire.JobServiceConfigureRequest(queue=self._text, settings=write_settings("configure", settings))
        if paused is not None:
            request.settings.paused = flag(paused, "paused")
        await self._ask("Configure", request, wire.JobServiceConfigureResponse)

    async def describe(self) -> QueueInfo:
        """The settings, and the numbers of jobs by state."""
        request = wire.JobServiceDescribeRequest(queue=self._text)
        return read_queue(await self._ask("Describe", request, wire.JobServiceDescribeResponse))

    async def cancel(self, entry_id: str) -> bool:
        """Removes a delayed job that has not arrived, or ends a recurring one. Returns whether there was one."""
        if not re.fullmatch(rb"(later:)?\d+-\d+", name_of(entry_id, "entry_id")):
            raise ValueError("cancel takes the ID that add has returned: use remove for an id, or remove_schedule")
        if not entry_id.startswith(LATER):
            return False
        return bool(await self._link.ask("XDEL", self._prefix + b":later", entry_id.removeprefix(LATER)))

    async def dead_letters(self, count: int = 100, *, after: str | None = None) -> builtins.list[DeadLetter]:
        """The oldest dead letters, or those after the one with the `id` in `after`."""
        whole(count, "count", 1)
        start = b"-" if after is None else b"(" + name_of(after, "after")
        key = (await self._group_settings()).get("deadletter") or self._prefix + b":dead:" + GROUP.encode()
        letters: list[DeadLetter] = []
        page = count
        while len(letters) < count:
            try:
                rows = await self._link.ask("XRANGE", key, start, "+", "COUNT", page)
            except ReplyError as error:
                if page == 1 or "too large" not in str(error):
                    raise
                page = math.ceil(page / 8)
                continue
            if not rows:
                break
            for notes, letter in (read_dead_letter(*row) for row in rows):
                if (notes.get("@key"), notes.get("@group")) == (self.name, GROUP):  # groups may share the stream
                    letters.append(letter)
            start = f"({rows[-1][0]}".encode()
        return letters[:count]

    async def redrive(self, count: int | None = None) -> int:
        """Returns dead letters to the queue, oldest first: `count`, or all that there are now. Returns how many."""
        wanted = math.inf if count is None else whole(count, "count")
        dead = (await self._group_settings()).get("dead", 0)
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
        handle = in_tasks({self.name: self._format}, handler, on_failure, self._link.pacer)
        return Worker(self._link, [self.name], handle, concurrency, settings)

    @property
    def _text(self) -> str:
        return text_name(self._key, "the name of a queue")

    def _adder(self, remember_ms: int | None = None) -> Adder:
        return Adder(self._link, self._key, self._prefix, self._format, remember_ms or self._remember_ms)

    async def _add(self, job: NewJob, remember_ms: int | None = None) -> str:
        adder = self._adder(remember_ms)
        adder.put(job)
        await adder.flush()
        return adder.added[0].entry_id

    async def _ask(self, method: str, request: Message, response: type[Response], blocks: float = 0) -> Response:
        return await ask(self._link.cluster, self._key, method, request, response, self._link.deadline, blocks)

    async def _wait_a_while(self, request: wire.JobServiceWaitRequest, end: float) -> wire.JobServiceWaitResponse:
        async with self._link.waits:
            longest = _CROWDED_WAIT_SLICE if self._link.waits.locked() else _WAIT_SLICE
            blocks = max(0, min(longest, end - time.monotonic()))
            request.timeout.FromMilliseconds(math.ceil(blocks * 1000))
            return await self._ask("Wait", request, wire.JobServiceWaitResponse, blocks)

    def _pages_of(self, state: JobState) -> AsyncIterator[builtins.list[JobInfo]]:
        if state not in STATES:
            raise ValueError(f"state must be one of {', '.join(STATES)}, not {state!r}")
        return self._pages(wire.JobServiceListRequest(queue=self._text, state=f"JOB_STATE_{state.upper()}"))

    async def _pages(self, request: wire.JobServiceListRequest) -> AsyncIterator[builtins.list[JobInfo]]:
        while True:
            page = await self._ask("List", request, wire.JobServiceListResponse)
            yield [read_job(job) for job in page.jobs]
            if not page.next_page_token:
                return
            request.page_token = page.next_page_token

    async def _remove(self, job: JobSelector) -> bool:
        request = wire.JobServiceRemoveRequest(queue=self._text, job=job)
        return (await self._ask("Remove", request, wire.JobServiceRemoveResponse)).removed

    async def _group_settings(self) -> dict[str, Any]:
        """The group's settings. There are none before the first worker has started."""
        try:
            reply = await self._link.ask("XINFO", "SETTINGS", self._key, GROUP)
        except ReplyError as error:
            if _is_missing(error):
                return {}
            raise
        return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def _is_missing(error: ReplyError) -> bool:
    """Whether it says that the stream or its group does not exist."""
    return error.code == "NOGROUP" or any(words in str(error) for words in ("no such key", "requires the key to exist"))
