"""A queue of jobs: a stream or several partitions, and the managed group `workers`."""

import asyncio
import builtins
import contextlib
import functools
import math
import operator
import re
import uuid
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Iterable, MutableSequence
from datetime import datetime
from typing import Any, Literal, Never, Unpack, cast

from google.protobuf.message import Message

from . import _clock, _dead_letters, _json
from ._adding import LATER, REMEMBER_DEFAULT, Adder
from ._arguments import Duration, Name, decode, flag, milliseconds, name_of, names_of, seconds, text_name, whole
from ._calls import Pending, eager, raising
from ._duplex import PATIENCE
from ._errors import DeadlineError, JobError, ReplyError, SlotcastError, log
from ._generated import job_service_pb2 as wire
from ._generated.job_options import RunKeywords
from ._generated.job_pb2 import JOB_STATE_DEAD, JOB_STATE_DONE, JobSelector
from ._generated.job_pb2 import Job as JobMessage
from ._job import DeadLetter, Format, Job
from ._job_info import STATES, JobInfo, JobState, QueueInfo, TenantInfo, read_job, read_queue, read_result, read_tenant
from ._job_name import JobName, group_of, require_workers, selector_of, tenant_of
from ._link import Link
from ._new_job import AddKeywords, NewJob, check_keywords, showing_keywords
from ._outbox import TABLE, Insertion, Transaction, removal_row, signal_row
from ._partitions import Locator, split_entry
from ._router import Added
from ._settings import GROUP, QueueSettings, Tenants, unix_ms, write_limits, write_settings
from ._slots import HASH_TAG, companion
from ._tasks import Tasks
from ._tenants import PARKED_FILTER_VERSION, TENANTS_VERSION, JobFilter, tenant_name, write_filter
from ._worker import Worker

# Seconds. A wait comes in slices, and in short ones while other waits have no room.
_WAIT_SLICE = 1.5
_CROWDED_WAIT_SLICE = 0.25
_RUN_REMEMBERED_MS = 60_000
# A call that returns an incomplete page of tenants has counted for 5 seconds.
_COUNTING_CALLS_MAX = 60
# From this cluster version on, requests may name a group or ask for the newest jobs first.
_GROUPS_VERSION = 15
_SIGNALS_VERSION = 16

SignalOutcome = Literal["accepted", "duplicate", "late"]


class Queue[Data]:
    """A named queue of jobs, which `Client.queue` returns.

    Several methods take a `job`. That can be the job's `id`, the entry ID that `add` has returned, a result of
    `add_one` or `add_many`, or a job that `list` has returned. If you name a job by its `id`, also pass the `tenant`
    that it was added with, if any.

    Methods with the argument `group` act on the default group of workers, which is named `workers`, unless you name an
    additional group. A job that `list` has returned remembers its group.
    """

    def __init__(
        self, link: Link, name: Name, format: Format[Data], remember_ids: Duration | None, partitions: int | None
    ) -> None:
        self._key = name_of(name, "the name of a queue")
        if b"}" in self._key and not HASH_TAG.match(self._key):
            raise ValueError(f"the name of a queue may have a }} only with a hash tag, not as in {name!r}")
        self.name = decode(self._key)
        """The name of the queue."""
        self._locator = Locator(link.directory, self._key, partitions)
        self._link = link
        self._format = format
        self._remember_ms = None if remember_ids is None else milliseconds(remember_ids, "remember_ids", 0.001)

    @eager
    @showing_keywords(AddKeywords)
    def add(self, /, data: object, *misplaced: Never, **options: Unpack[AddKeywords]) -> Pending[str]:
        """Adds a job to the queue exactly once, and returns its entry ID.

        ```python
        queue.add({"to": "ann@example.com"})
        queue.add({"to": "bob@example.com"}, id="reminder-bob", delay=3600)
        queue.add({"report": "sales"}, every=slotcast.Every("nightly", "0 3 * * *"))
        ```

        With `slotcast.aio`, await each call. `data` can be a dataclass, a pydantic model, or anything that JSON can
        hold. The entry ID of a delayed job or a schedule begins with `later:`. All options are off by default:

        - `id` names the job. If the queue still remembers that id, which it does for one day by default, the call adds
          nothing and returns the entry ID of the first job. Only a job with an id has progress and a result.
        - `keep_result=True` stores what the handler returns, for `get` and `wait`. It needs an `id`.
        - `order` is an ordering key. Jobs with the same key run one at a time, in the order of their arrival.
        - `delay` holds the job back for this many seconds.
        - `at` holds the job back until this time, which is a `datetime` with a time zone or a Unix time in seconds.
        - `every` makes a schedule, which adds the job again and again. Pass an `Every`. A schedule cannot have an `id`,
          and a job can have only one of `delay`, `at` and `every`.
        - `skip_if_waiting=True` makes a schedule skip a run while its previous job is still waiting.
        - `timeout` is the time limit of each attempt, in seconds. Without it, the limit of the group or queue applies.
        - `unique="unfinished"` keeps the `id` taken only while its job is delayed, waiting or running.
        - `replace=True` debounces the job: it takes the place of a delayed job with the same `id`, or else is added.
          The `id` is then also the default `order`.
        - `tenant` names the tenant that the job belongs to, in at most 64 bytes. Tenants take turns, and each has its
          own ids and ordering keys.
        """
        try:
            check_keywords("add", AddKeywords, misplaced, options)
            adder = self._adder()
            return adder.add(adder.capture(NewJob(data, **options)), next(self._link.calls.numbers))
        except Exception as error:
            return raising(error)

    @eager
    @showing_keywords(AddKeywords)
    def add_one(self, /, data: object, *misplaced: Never, **options: Unpack[AddKeywords]) -> Pending[Added]:
        """Adds a job as `add` does, and also tells whether it was a `duplicate` or has `replaced` another job."""
        try:
            check_keywords("add_one", AddKeywords, misplaced, options)
            adder = self._adder()
            return adder.add_one(adder.capture(NewJob(data, **options)), next(self._link.calls.numbers))
        except Exception as error:
            return raising(error)

    @eager
    @showing_keywords(AddKeywords)
    def add_in_transaction(
        self, db: object, /, data: object, *misplaced: Never, table: str = TABLE, **options: Unpack[AddKeywords]
    ) -> Pending[str]:
        """Writes a job into the outbox in PostgreSQL, so that the job exists only if your transaction commits.

        ```python
        with db.transaction():
            db.execute("INSERT INTO orders (item) VALUES ('book')")
            id = queue.add_in_transaction(db, {"to": "ann@example.com"})
        ```

        With `slotcast.aio`, await the call before the transaction ends. It returns the job's `id`, which is a random
        UUID unless you pass one. It never talks to the cluster, because the relay adds the job after the commit.

        `db` is a connection, cursor or session of psycopg, psycopg2, asyncpg, Django or SQLAlchemy. `table` is the name
        of the outbox table, which is `slotcast_outbox` by default. The other options are those of `add`.
        """
        try:
            transaction = Transaction(db, table)
            return self._insertion(data, misplaced, options).run_async(transaction)
        except Exception as error:
            return raising(error)

    @eager
    def signal_in_transaction(
        self,
        db: object,
        /,
        job: JobName,
        name: str,
        value: object = True,
        *,
        tenant: str | None = None,
        table: str = TABLE,
    ) -> Pending[None]:
        """Writes a signal into the outbox, so that the job gets it only if your transaction commits.

        ```python
        with db.transaction():
            db.execute("UPDATE orders SET approved = true WHERE id = 7")
            queue.signal_in_transaction(db, "order-7", "approval", {"by": "ann"})
        ```

        With `slotcast.aio`, await the call before the transaction ends. `db` and `table` are as in
        `add_in_transaction`, and the other arguments are as in `signal`.
        """
        try:
            return Transaction(db, table).insert_async(signal_row(self._locator, job, tenant, name, value))
        except Exception as error:
            return raising(error)

    @eager
    def remove_in_transaction(
        self, db: object, /, job: JobName, *, tenant: str | None = None, table: str = TABLE
    ) -> Pending[None]:
        """Writes the removal of a job into the outbox, so that the job is removed only if your transaction commits.

        ```python
        with db.transaction():
            db.execute("DELETE FROM orders WHERE id = 7")
            queue.remove_in_transaction(db, "order-7")
        ```

        With `slotcast.aio`, await the call before the transaction ends. `db` and `table` are as in
        `add_in_transaction`, and the other arguments are as in `remove`.
        """
        try:
            return Transaction(db, table).insert_async(removal_row(self._locator, job, tenant))
        except Exception as error:
            return raising(error)

    @eager
    def add_many(self, jobs: Iterable[NewJob] | AsyncIterable[NewJob]) -> Pending[builtins.list[Added]]:
        """Adds any number of jobs in batches, and returns an `Added` for each job, in the same order.

        ```python
        jobs = [slotcast.NewJob(name, id=f"news-{name}") for name in ["ann", "bob"]]
        added = await queue.add_many(jobs)
        ```

        An iterator is read only as fast as the cluster stores the jobs. The call is not atomic: if it stops, it raises
        an `AddManyError` that tells which jobs were added. If a job is invalid, all jobs before it are sent, and none
        after it.
        """
        adder = self._adder(is_many=True)
        if isinstance(jobs, MutableSequence | tuple):
            jobs = tuple(map(adder.capture, jobs))
        return adder.add_many(jobs, next(self._link.calls.numbers))

    @eager
    @showing_keywords(RunKeywords)
    def run(
        self, /, data: object, *misplaced: Never, wait: Duration = 30, **options: Unpack[RunKeywords]
    ) -> Pending[Any]:
        """Adds a job, waits until it is done, and returns the result of its handler.

        ```python
        words = queue.run("the quick brown fox", wait=10)
        ```

        With `slotcast.aio`, await the call. `wait` is how long the call waits, which is 30 seconds by default. If there
        is no result by then, or the job is dead, the call raises `JobError`. A job that takes too long is not
        cancelled, and may still run.

        The other options are as in `add`. Without an `id`, the job gets a random one.
        """
        try:
            job, adder = self._begin_run(data, misplaced, wait, options)
            return self._run(adder, adder.capture(job), next(self._link.calls.numbers), wait)
        except Exception as error:
            return raising(error)

    async def get(self, job: JobName, *, group: str | None = None, tenant: str | None = None) -> JobInfo | None:
        """Returns what the cluster knows about a job, or `None` if the job is unknown.

        ```python
        info = queue.get("export-2031")
        if info is not None:
            print(info.state, info.progress, info.result)
        ```

        With `slotcast.aio`, await the call. `job` is the job's `id`, its entry ID, or what `add_one`, `add_many` or
        `list` has returned. An `id` needs the `tenant` that it was added with, if any. `group` defaults to the group of
        a listed job, and otherwise to `workers`.
        """
        return await self._get(*await self._select(job, group, tenant))

    async def wait(self, id: JobName, timeout: Duration | None = None, *, tenant: str | None = None) -> Any:
        """Waits until a job is done, and returns its result, or `None` if it was added without `keep_result`.

        ```python
        queue.add("customers", id="export-2031", keep_result=True)
        result = queue.wait("export-2031", timeout=60)
        ```

        With `slotcast.aio`, await each call. `timeout` is in seconds, and by default the call waits without a limit. It
        raises `JobError` if the timeout passes, if the job is dead or unknown, or if its result was dropped.
        """
        return read_result(*await self._wait_for_end(id, timeout, tenant))

    def list(
        self, state: JobState, *, group: str = GROUP, newest_first: bool = False, **filter: Unpack[JobFilter]
    ) -> AsyncIterator[JobInfo]:
        """Iterates over the jobs in one state, and fetches them page by page.

        `state` is `"delayed"`, `"waiting"`, `"running"`, `"done"` or `"dead"`. The list of done jobs has only jobs with
        an `id`. With `newest_first=True`, dead or done jobs begin with the one that ended last. The keywords of
        `JobFilter` filter the jobs.
        """
        pages = self._pages_of(state, group, newest_first, filter)
        return (job async for page in pages for job in page)

    async def schedules(self) -> builtins.list[JobInfo]:
        """Returns the schedules of the queue, which `add` has made with its option `every`."""
        request = wire.JobServiceListRequest(queue=self._text, schedules=True)
        return [job async for page in self._pages(request) for job in page]

    async def retry(self, job: JobName, *, group: str | None = None, tenant: str | None = None) -> bool:
        """Makes a dead or delayed job ready to run now, and returns whether there was such a job.

        ```python
        queue.retry("welcome-ann")
        ```

        With `slotcast.aio`, await the call. A dead job joins the end of the queue, and gets all its attempts again. The
        arguments name the job as in `get`. If a newer job has taken the `id` of a dead one through `unique` or
        `replace`, the call raises a `ReplyError` with the reason `JOB_SUPERSEDED`.
        """
        selector, group = await self._select(job, group, tenant)
        request = wire.JobServiceRetryRequest(queue=self._text, job=selector, group=group)
        return (await self._ask("Retry", request, wire.JobServiceRetryResponse)).retried

    async def remove(self, job: JobName, *, group: str | None = None, tenant: str | None = None) -> bool:
        """Deletes a job in any state, frees its `id`, and returns whether there was such a job.

        ```python
        queue.remove("reminder-bob")
        ```

        With `slotcast.aio`, await the call. If the job is running, its handler is asked to stop through `Job.lost`. The
        arguments name the job as in `get`. In an additional group, the call deletes only a job that is dead in that
        group.
        """
        return await self._remove(*await self._select(job, group, tenant))

    async def signal(
        self, job: JobName, name: str, value: object = True, *, tenant: str | None = None
    ) -> SignalOutcome:
        """Sends a signal to a job, whose handler gets `value` from `Job.wait_for` with the same `name`.

        ```python
        queue.signal("order-7", "approval", {"by": "ann"})
        ```

        With `slotcast.aio`, await the call. A signal that comes before its wait is kept, and the call is safe to
        repeat. It returns one of these:

        - `"accepted"` means that the job has this value.
        - `"duplicate"` means that the job keeps another value, which came first.
        - `"late"` means that the job's wait has already timed out.

        If the job is unknown or done, the call raises a `ReplyError` with the reason `NO_SUCH_JOB`.
        """
        require_workers(job, "takes signals")
        name, written = text_name(name, "the name of a signal"), _json.dump(value, "the value of the signal")
        await self._link.require_version(_SIGNALS_VERSION, "signal")
        selector, _ = await self._select(job, None, tenant)
        request = wire.JobServiceSignalRequest(queue=self._text, job=selector, name=name, value=written)
        return cast(SignalOutcome, (await self._ask("Signal", request, wire.JobServiceSignalResponse)).outcome)

    async def retry_all(
        self, state: Literal["dead", "delayed"], *, group: str = GROUP, **filter: Unpack[JobFilter]
    ) -> int:
        """Makes all dead or all delayed jobs ready to run now, and returns their number.

        The keywords of `JobFilter` limit the call to the jobs that fit. A job stays dead if a newer job has taken its
        `id` through `unique` or `replace`, and the call then logs a warning.
        """
        request = wire.JobServiceRetryMatchingRequest(filter=write_filter("retry_all", filter))
        return await self._change_all("RetryMatching", request, wire.JobServiceRetryMatchingResponse, state, group)

    async def remove_all(self, state: JobState, *, group: str = GROUP, **filter: Unpack[JobFilter]) -> int:
        """Deletes all jobs in one state, and returns their number.

        The keywords of `JobFilter` limit the call to the jobs that fit. Parked jobs need `parked=True`.
        """
        request = wire.JobServiceRemoveMatchingRequest(filter=write_filter("remove_all", filter))
        return await self._change_all("RemoveMatching", request, wire.JobServiceRemoveMatchingResponse, state, group)

    async def remove_schedule(self, name: str) -> bool:
        """Removes the schedule with this name, and returns whether there was one. Jobs that it has added stay."""
        return await self._remove(JobSelector(schedule=text_name(name, "the name of a schedule")))

    async def configure(
        self,
        *,
        paused: bool | None = None,
        retention: Duration | None = None,
        groups: Iterable[str] = (),
        max_running: int | None = None,
        tenants: Tenants | None = None,
        **settings: Unpack[QueueSettings],
    ) -> None:
        """Stores settings of the queue in the cluster. Settings that you leave out stay as they are.

        ```python
        queue.configure(max_deliveries=10, rate=slotcast.Rate(100, per=60))
        ```

        With `slotcast.aio`, await the call. A worker changes these settings only if you pass it other values. Besides
        the keywords of `QueueSettings`, the call takes these:

        - `paused=True` keeps the group `workers` from starting jobs, and `False` resumes it.
        - `retention` keeps finished jobs until they are this many seconds old, so that `seek` can replay them. The
          value 0 turns that off.
        - `groups` names additional groups, each of which gets every job. A missing group is created and begins with the
          oldest job. Groups that you leave out stay.
        - `max_running` limits how many jobs all workers together run at once. The value 0 removes the limit.
        - `tenants` sets the limits of every tenant that has none of its own.
        """
        stored = write_settings("configure", settings)
        if paused is not None:
            stored.paused = flag(paused, "paused")
        if retention is not None:
            stored.retention.FromMilliseconds(milliseconds(retention, "retention", 0.001 if retention else 0))
        stored.groups.extend(text_name(group, "a group") for group in names_of(groups, "a group"))
        if max_running is not None:
            stored.max_running = whole(max_running, "max_running", bits=32)
        if tenants is not None:
            stored.tenants.CopyFrom(write_limits("Tenants", tenants))
        for name in filter(stored.HasField, ("max_running", "tenants")):
            await self._link.require_version(TENANTS_VERSION, name)
        request = wire.JobServiceConfigureRequest(queue=self._text, settings=stored, partitions=self._locator.declared)
        await self._locator.ask("Configure", request, wire.JobServiceConfigureResponse)
        self._locator.is_unchecked = False

    async def configure_tenant(
        self, name: str, *, paused_for: Duration | None = None, reset: bool = False, **limits: Unpack[Tenants]
    ) -> None:
        """Gives one tenant its own limits, in place of those that `configure` has set for all tenants.

        The limits are the keywords of `Tenants`. `paused_for` pauses the tenant for this many seconds, and `reset=True`
        forgets its earlier settings first. The empty name stands for the jobs without a tenant.
        """
        settings = write_limits("configure_tenant", limits)
        settings.reset = flag(reset, "reset")
        if paused_for is not None:
            settings.paused_for.FromMilliseconds(milliseconds(paused_for, "paused_for", 0.001))
        request = wire.JobServiceConfigureTenantRequest(
            queue=self._text, tenant=tenant_name(name), settings=settings, partitions=self._locator.declared
        )
        await self._link.require_version(TENANTS_VERSION, "configure_tenant")
        await self._locator.ask("ConfigureTenant", request, wire.JobServiceConfigureTenantResponse)
        self._locator.is_unchecked = False

    def tenants(self, *, group: str = GROUP) -> AsyncIterator[TenantInfo]:
        """Iterates over the tenants that have jobs or settings in this queue, in the order of their names."""
        pages = self._pages_of_tenants(text_name(group, "group"))
        return (tenant async for page in pages for tenant in page)

    async def seek(self, group: str, time: datetime | float) -> None:
        """Moves a group to a point in time, so that its workers get all kept jobs that have arrived since then.

        `time` is a `datetime` with a time zone, or a Unix time in seconds. A missing group is created. To keep finished
        jobs for such a replay, set `retention` with `configure`.
        """
        request = wire.JobServiceSeekRequest(queue=self._text, group=text_name(group, "group"))
        request.time.FromMilliseconds(unix_ms(time, "time"))
        await self._ask("Seek", request, wire.JobServiceSeekResponse)

    async def delete(self) -> bool:
        """Deletes the queue with all its jobs and ids, and returns whether it existed.

        Stop its workers first, because a running worker creates the queue again. If the call fails, repeat it.
        """
        request = wire.JobServiceDeleteRequest(queue=self._text, partitions=self._locator.declared)
        response = await self._locator.ask("Delete", request, wire.JobServiceDeleteResponse)
        self._locator.forget()
        return response.deleted

    async def delete_group(self, name: str) -> bool:
        """Deletes an additional group, and returns whether it existed. The group `workers` cannot be deleted."""
        group = text_name(name, "the name of a group")
        request = wire.JobServiceDeleteRequest(queue=self._text, group=group, partitions=self._locator.declared)
        return (await self._ask("Delete", request, wire.JobServiceDeleteResponse)).deleted

    async def describe(self) -> QueueInfo:
        """Returns the queue's settings, its numbers of jobs in each state, and the space that its ids take."""
        request = wire.JobServiceDescribeRequest(queue=self._text)
        return read_queue(await self._ask("Describe", request, wire.JobServiceDescribeResponse))

    async def cancel(self, entry_id: str) -> bool:
        """Deletes a delayed job that is not due yet, or a schedule, and returns whether there was one.

        `entry_id` is what `add` has returned. The job's `id` stays taken. To stop a job that is waiting or running, use
        `remove`.
        """
        if not re.fullmatch(rb"(?s)(later:|tenant:.+:)?\d+-\d+(@\d{1,9})?", name_of(entry_id, "entry_id")):
            raise ValueError("cancel takes the entry ID from add: use remove for an id, or remove_schedule for a name")
        await self._locator.declare()
        is_later = entry_id.startswith(LATER)
        if is_later and await self._cancel(entry_id):
            return True
        if not is_later or await self._has_arrived(entry_id):
            advice = "cancel() removes only jobs that have not arrived yet: use remove() for one that waits or runs"
            log.warning("job %r of %r is not cancelled, since %s", entry_id, self.name, advice)
        return False

    async def dead_letters(
        self, count: int = 100, *, after: str | None = None, group: str = GROUP
    ) -> builtins.list[DeadLetter]:
        """Returns up to `count` dead jobs, beginning with the oldest. The default is 100.

        To read the next page, pass the `id` of the last `DeadLetter` as `after`. A queue with partitions is read one
        partition after the other. `list("dead")` iterates over the same jobs, and fetches the pages for you.
        """
        after = None if after is None else decode(name_of(after, "after"))
        group = text_name(group, "group")
        return await _dead_letters.read(self._link, self._locator, group, whole(count, "count", 1), after)

    async def redrive(self, count: int | None = None, *, group: str = GROUP) -> int:
        """Retries dead jobs, beginning with the oldest, and returns how many it has retried.

        It retries up to `count` jobs, or by default all that are dead now.
        """
        wanted = math.inf if count is None else whole(count, "count")
        return await _dead_letters.redrive(self._link, self._locator, text_name(group, "group"), wanted)

    def work(
        self,
        handler: Callable[[Job[Data]], Awaitable[object]],
        *,
        concurrency: int = 1,
        group: str = GROUP,
        on_failure: Callable[[BaseException, Job[Data]], object] | None = None,
        **settings: Unpack[QueueSettings],
    ) -> Worker:
        """Starts a worker in the background, and returns it. The worker runs `handler` in a task for each job.

        ```python
        async def send(job: slotcast.aio.Job):
            print("sending to", job.data["to"])

        worker = queue.work(send, concurrency=5, max_deliveries=10)
        await worker.run()  # This works until SIGTERM or SIGINT.
        ```

        If the handler returns, the job is done. If it raises an exception, the job is retried until it has used up its
        attempts, and is then dead. A job may run more than once, so write handlers that are safe to repeat.

        - `concurrency` is how many jobs this worker runs at a time. The default is 1.
        - `group` is the worker's group. Each group gets every job, but only the default group, `workers`, decides a
          job's state and result.
        - `on_failure` is called with the exception and the job when the handler fails. By default, the worker logs the
          exception.
        - The other keywords are those of `QueueSettings`. They are stored in the cluster, and apply to all workers of
          the group.
        """
        tasks = Tasks(self._link, {self.name: self._format}, handler, on_failure, group)
        return Worker(self._link, [self._locator], tasks, concurrency, group, settings)

    @property
    def _text(self) -> str:
        return text_name(self._key, "the name of a queue")

    def _adder(self, remember_ms: int | None = None, *, is_many: bool = False) -> Adder:
        return Adder(self._link, self._locator, self._format, remember_ms or self._remember_ms, is_many)

    def _insertion(self, data: object, misplaced: Any, options: Any) -> Insertion:
        check_keywords("add_in_transaction", AddKeywords, misplaced, options)
        if options.get("id") is None and options.get("every") is None:
            _refuse_random_id(options)
            options["id"] = str(uuid.uuid4())
        adder, of_queue = self._adder(), {"rememberIdsMs": self._remember_ms, "partitions": self._locator.declared}
        return Insertion(self._link.middleware, self._text, of_queue, adder, adder.capture(NewJob(data, **options)))

    def _begin_run(self, data: object, misplaced: Any, wait: Duration, options: Any) -> tuple[NewJob, Adder]:
        """Returns the job, and an adder that has its `id` remembered for longer than the wait."""
        check_keywords("run", RunKeywords, misplaced, options)
        if (id := options.pop("id", None)) is None:
            _refuse_random_id(options)
        remember_ms = milliseconds(wait, "wait") + _RUN_REMEMBERED_MS
        is_own_enough = id is not None and remember_ms < (self._remember_ms or REMEMBER_DEFAULT)
        id = str(uuid.uuid4()) if id is None else text_name(id, "id")
        return NewJob(data, id=id, keep_result=True, **options), self._adder(None if is_own_enough else remember_ms)

    async def _run(self, adder: Adder, job: NewJob, number: int, wait: Duration) -> Any:
        await adder.add_one(job, number)
        return await self._result_of(job, wait)

    async def _result_of(self, job: NewJob, wait: Duration) -> Any:
        id, ended = await self._wait_for_end(str(job.id), wait, job.tenant)
        if ended.state == JOB_STATE_DONE and ended.discards_result:
            raise JobError(id, "dropped", "is done, but has no result: it was added earlier without keep_result")
        return read_result(id, ended)

    async def _cancel(self, entry_id: str) -> bool:
        # XDEL needs fewer rights, takes any name, and finds nothing where the call refuses the ID of an earlier queue.
        with contextlib.suppress(ReplyError, ValueError):
            request = wire.JobServiceRemoveRequest(queue=self._text, job={"entry": entry_id}, before_arrival=True)
            found = operator.attrgetter("removed")
            return (await self._ask("Remove", request, wire.JobServiceRemoveResponse, ends_doubt=found)).removed
        entry, index = split_entry(entry_id.removeprefix(LATER))
        keys = [self._key] if index is None else (await self._locator.locate()).keys[index : index + 1]
        return any([await self._link.ask("XDEL", companion(key, b"later"), entry) for key in keys])

    async def _has_arrived(self, entry_id: str) -> bool:
        """It only decides on a line of the log, so it never raises."""
        try:
            job = await self._get(JobSelector(entry=entry_id))
        except (SlotcastError, ValueError) as error:
            return isinstance(error, ReplyError) and error.reason == "JOB_NEEDS_ID"
        return job is not None and job.state not in ("done", "dead")

    async def _ask[Response: Message](
        self, method: str, request: Message, response: type[Response], **how: Any
    ) -> Response:
        await self._locator.declare()
        return await self._locator.ask(method, request, response, **how)

    async def _wait_for_end(self, id: JobName, timeout: Duration | None, tenant: str | None) -> tuple[str, JobMessage]:
        limit = math.inf if timeout is None else seconds(timeout, "timeout")
        require_workers(id, "has results to wait for")
        selector, _ = await self._select(id, None, tenant)
        if selector.schedule:
            raise ValueError("a schedule has no end to wait for")
        id = selector.id or selector.entry
        request = wire.JobServiceWaitRequest(queue=self._text, id=id, tenant=selector.tenant or None)
        end, last = _clock.now() + limit, "no answer came"
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(None if limit == math.inf else limit + PATIENCE):
                while True:
                    try:
                        found = await self._wait_a_while(request, end)
                    except DeadlineError as error:
                        last = str(error)
                        continue
                    if not found.HasField("job"):
                        raise JobError(id, "unknown", "is unknown: it was removed, is forgotten, or was never added")
                    if found.job.state in (JOB_STATE_DONE, JOB_STATE_DEAD):
                        return id, found.job
                    last = f"it is {read_job(found.job).state}"
                    if _clock.now() >= end:
                        break
        raise JobError(id, "timeout", f"has not ended within {limit} s: {last}")

    async def _wait_a_while(self, request: wire.JobServiceWaitRequest, end: float) -> wire.JobServiceWaitResponse:
        async with self._link.waits:
            longest = _CROWDED_WAIT_SLICE if self._link.waits.locked() else _WAIT_SLICE
            blocks = max(0, min(longest, end - _clock.now()))
            request.timeout.FromMilliseconds(math.ceil(blocks * 1000))
            return await self._ask("Wait", request, wire.JobServiceWaitResponse, blocks=blocks)

    def _pages_of(
        self, state: JobState, group: str, newest_first: bool, filter: JobFilter
    ) -> AsyncIterator[builtins.list[JobInfo]]:
        fitting = write_filter("list", filter) if filter else None
        request = wire.JobServiceListRequest(queue=self._text, state=_state_name(state), filter=fitting)
        if (group := text_name(group, "group")) != GROUP:
            request.group = group
        if flag(newest_first, "newest_first"):
            request.newest_first = True
        return self._pages(request)

    async def _pages(self, request: wire.JobServiceListRequest) -> AsyncIterator[builtins.list[JobInfo]]:
        if request.HasField("filter"):
            await self._require_filters(request.filter.HasField("parked"))
        if request.group or request.newest_first:
            what = f"the group {request.group!r}" if request.group else "newest_first"
            await self._link.require_version(_GROUPS_VERSION, what)
        async for page in self._answers("List", request, wire.JobServiceListResponse):
            yield [read_job(job) for job in page.jobs]

    async def _pages_of_tenants(self, group: str) -> AsyncIterator[builtins.list[TenantInfo]]:
        request = wire.JobServiceListTenantsRequest(queue=self._text, group=group)
        await self._link.require_version(TENANTS_VERSION, "tenants")
        async for page in self._answers("ListTenants", request, wire.JobServiceListTenantsResponse):
            yield [read_tenant(status) for status in page.tenants]

    async def _change_all(self, method: str, request: Any, response: type[Message], state: JobState, group: str) -> int:
        request.MergeFrom(type(request)(queue=self._text, state=_state_name(state), group=text_name(group, "group")))
        await self._require_filters(request.filter.HasField("parked"))
        count = superseded = 0
        async for page in self._answers(method, request, response):
            count, superseded = count + page.count, superseded + getattr(page, "superseded", 0)
        _dead_letters.warn_of_superseded(self._key, superseded)
        return count

    async def _require_filters(self, has_parked: bool) -> None:
        await self._link.require_version(TENANTS_VERSION, "a filter")
        if has_parked:
            await self._link.require_version(PARKED_FILTER_VERSION, "the filter parked")

    async def _answers(self, method: str, request: Any, response: type[Message]) -> AsyncIterator[Any]:
        """Asks for one page after the other."""
        incomplete = 0
        while True:
            page: Any = await self._ask(method, request, response)
            incomplete = incomplete + 1 if getattr(page, "incomplete", False) else 0
            if incomplete >= _COUNTING_CALLS_MAX:
                raise DeadlineError("the cluster is still counting the jobs of the tenants; ask again")
            if incomplete:
                continue  # a shard is still counting, and goes on with that at the next call
            yield page
            if not page.next_page_token:
                return
            request.page_token = page.next_page_token

    async def _select(self, job: JobName, group: str | None, tenant: str | None) -> tuple[JobSelector, str | None]:
        """Returns the group too, or None for `workers`."""
        if tenant := tenant_of(job, tenant):
            await self._link.require_version(TENANTS_VERSION, "tenant")
        if (group := group_of(job, group)) == GROUP:
            return await selector_of(job, tenant, self._get), None
        await self._link.require_version(_GROUPS_VERSION, f"the group {group!r}")
        return await selector_of(job, tenant, functools.partial(self._get, group=group)), group

    async def _get(self, job: JobSelector, group: str | None = None) -> JobInfo | None:
        request = wire.JobServiceGetRequest(queue=self._text, job=job, group=group)
        found = await self._ask("Get", request, wire.JobServiceGetResponse)
        return read_job(found.job) if found.HasField("job") else None

    async def _remove(self, job: JobSelector, group: str | None = None) -> bool:
        request = wire.JobServiceRemoveRequest(queue=self._text, job=job, group=group)
        return (await self._ask("Remove", request, wire.JobServiceRemoveResponse)).removed


def _state_name(state: JobState) -> str:
    if state not in STATES:
        raise ValueError(f"state must be one of {', '.join(STATES)}, not {state!r}")
    return f"JOB_STATE_{state.upper()}"


def _refuse_random_id(options: dict[str, Any]) -> None:
    """No other job would ever have such an id, so these options would silently do nothing."""
    for name in ("unique", "replace"):
        if options.get(name):
            raise ValueError(f"{name} needs an id")
