"""What the broker tells of jobs and queues, as plain values."""

import math
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Literal, cast, get_args

from google.protobuf.duration_pb2 import Duration
from google.protobuf.timestamp_pb2 import Timestamp

from . import _json
from ._errors import JobError
from ._failure import FailedAttempt, Failure, read_failure
from ._generated.job_pb2 import JOB_STATE_DEAD, Job, JobCell, JobCounts, JobIds, TenantSettings, TenantStatus
from ._generated.job_service_pb2 import JobServiceDescribeResponse
from ._settings import GROUP, QueueSettings, Rate, Tenants

JobState = Literal["delayed", "waiting", "running", "done", "dead"]
"""The states that a job can be in."""
STATES: tuple[JobState, ...] = get_args(JobState)


@dataclass(frozen=True, kw_only=True)
class ChildrenInfo:
    """The progress of the children that one call of `Job.children` has added."""

    queue: str
    """The name of the children's queue."""
    id_prefix: str
    """The text with which each child's `id` begins. The child's index follows it."""
    count: int
    """The total number of children."""
    done: int
    """The number of children that are done."""
    failed: int
    """The number of children that have ended without being done."""


@dataclass(frozen=True, kw_only=True)
class CellInfo:
    """The record of one step, sleep, signal or set of children, as `JobInfo.cells` lists it."""

    name: str
    """The name of the step, the sleep, the signal or the set of children."""
    kind: Literal["step", "sleep", "signal", "children"]
    """The kind of call that this record belongs to."""
    state: Literal["waiting", "done", "timeout", "failed"]
    """The state of the call. Only a signal can have `"timeout"`, and only a step or children `"failed"`."""
    value: Any
    """The step's result or error, or the signal's value. It is `None` if there is none, or if it is above 1 KiB."""
    value_bytes: int
    """The size of that value as JSON, in bytes."""
    started_at: datetime | None
    """The time at which the record was made."""
    due_at: datetime | None
    """The time at which the sleep ends or the wait times out, or `None` if there is no such time."""
    ended_at: datetime | None
    """The time at which the step or the wait ended, or `None` while it is waiting."""
    children: ChildrenInfo | None
    """The progress of the children, or `None` for the other kinds."""


@dataclass(frozen=True, kw_only=True)
class ParentInfo:
    """The job that has added a child. A parent and its children have the same tenant."""

    queue: str
    """The name of the parent's queue."""
    id: str
    """The parent's `id`, or its entry ID if it has none."""


@dataclass(frozen=True, kw_only=True)
class JobInfo:
    """What the cluster knows about a job or a schedule, as `Queue.get`, `Queue.list` and `Queue.schedules` return it.

    An attribute is `None` if its value is unknown, does not apply, or is not valid JSON.
    """

    id: str | None
    """The `id` that the job was added with."""
    entry_id: str
    """The job's current entry ID. It changes when the job becomes due, dies, or is retried after its death."""
    state: JobState
    """The job's state. A schedule is always `"delayed"`."""
    data: Any
    """The job's decoded JSON, which has not passed the validator. It is `None` once a finished job is deleted."""
    order: str | None
    """The ordering key that the job was added with."""
    deliveries: int
    """The number of attempts that have begun."""
    worker: str | None
    """The name of the worker that has the job, or had it last."""
    progress: Any
    """The latest value that this attempt has passed to `Job.progress`."""
    result: Any
    """What the handler has returned, if the job is done and its result was kept."""
    error: str | None
    """The reason for the job's last failure. For a job that is done, it says why the result was dropped."""
    added_at: datetime | None
    """The time at which the job was added."""
    due_at: datetime | None
    """The time at which a delayed job is due, or at which a schedule adds its next job."""
    started_at: datetime | None
    """The time at which the running attempt or the final attempt began."""
    ended_at: datetime | None
    """The time at which the job was done or died."""
    schedule: str | None
    """The name of the schedule, if this is a schedule."""
    rule: float | str | None
    """The rule of a schedule, which is an interval in seconds or a cron rule."""
    failure: Failure | None = None
    """The error that ended the last failed attempt. It is `None` after a time limit or a lost lease."""
    attempts: list[FailedAttempt] = field(default_factory=list, hash=False)
    """The job's last failed attempts, up to eight, with the oldest first. A job that is done has none."""
    group: str = GROUP
    """The group of workers to which this state and these attempts belong."""
    tenant: str | None = None
    """The tenant that the job was added with."""
    waits_for: str | None = None
    """The name of the sleep, signal or children that a parked job waits for. A parked job is `"delayed"`."""
    cells: list[CellInfo] = field(default_factory=list, hash=False)
    """The job's steps and waits, with the oldest first. Only `get` returns them, and only until the job is done."""
    parent: ParentInfo | None = None
    """The job that has added this one as its child."""


@dataclass(frozen=True, kw_only=True)
class TenantInfo:
    """The numbers of jobs and the limits of one tenant, as `Queue.tenants` yields them."""

    name: str
    """The tenant's name. The empty name stands for the jobs without a tenant."""
    waiting: int
    """The number of the tenant's jobs that wait for their turn, for their ordering key or for a retry."""
    running: int
    """The number of the tenant's jobs that are running."""
    dead: int
    """The number of the tenant's dead jobs."""
    oldest_wait: float | None
    """The seconds since the tenant's oldest waiting job was added or became due, or `None` if no job waits."""
    settings: Tenants
    """The limits that apply to the tenant, whether they are its own or those of the queue."""
    paused_for: float | None
    """The seconds that remain of a pause that was set with `paused_for`, or `None` without such a pause."""


@dataclass(frozen=True, kw_only=True)
class PartitionInfo:
    """One partition of a queue, as `QueueInfo.partitions` lists it."""

    key: str
    """The key of the stream that holds the partition."""
    counts: dict[str, int]
    """The partition's share of `QueueInfo.counts`."""


@dataclass(frozen=True, kw_only=True)
class IdsInfo:
    """The number of ids that a queue remembers, and the space that they take on each replica."""

    count: int
    """The number of ids that the queue remembers."""
    memory_bytes: int
    """The memory that the ids take on each replica, in bytes."""
    disk_bytes: int
    """The disk space that the ids take on each replica, in bytes."""
    strings: int
    """The number of ids that are stored as string keys, which may be an estimate.

    Such ids take far more memory than those in the queue's table of ids.
    """


@dataclass(frozen=True, kw_only=True)
class QueueInfo:
    """The settings of a queue and its numbers of jobs, as `Queue.describe` returns them."""

    counts: dict[str, int]
    """The number of jobs under the name of each state, and the number of schedules under `"schedules"`.

    `"done"` also counts jobs that the queue has since forgotten.
    """
    settings: QueueSettings | None
    """The queue's settings, or `None` until a worker or `configure` has set up the queue."""
    paused: bool
    """Whether the group `workers` is paused."""
    retention: float
    """The age in seconds until which finished jobs are kept, or 0 if they are not kept by age."""
    groups: list[str]
    """The names of the additional groups, which are all groups except `workers`."""
    partitions: list[PartitionInfo]
    """The queue's partitions. The list is empty for a queue without partitions."""
    dead_of_groups: dict[str, int] = field(default_factory=dict)
    """The number of dead jobs in each additional group."""
    ids: IdsInfo | None = field(default=None, compare=False)
    """The ids that the queue remembers, or `None` below cluster version 16. Comparisons ignore this attribute."""
    max_running: int = 0
    """The number of jobs that all workers together may run at once, or 0 if there is no limit."""
    tenants: Tenants = field(default_factory=lambda: _limits(TenantSettings()))
    """The limits of every tenant that has none of its own."""


def read_job(job: Job) -> JobInfo:
    return JobInfo(
        id=job.id or None,
        entry_id=job.entry,
        state=STATES[job.state - 1],
        data=_json.load_or_none(job.data),
        order=job.order or None,
        deliveries=job.deliveries,
        worker=job.worker or None,
        progress=_json.load_or_none(job.progress),
        result=_json.load_or_none(job.result),
        error=job.error or None,
        added_at=_time(job.add_time),
        due_at=_time(job.due_time),
        started_at=_time(job.start_time),
        ended_at=_time(job.end_time),
        schedule=job.schedule or None,
        rule=int(job.rule) / 1000 if job.rule.isdecimal() else job.rule or None,
        failure=_failure(job),
        attempts=[
            FailedAttempt(
                worker=each.worker, started_at=_time(each.start_time), ended_at=_time(each.end_time), reason=each.reason
            )
            for each in job.attempts
        ],
        group=job.group or GROUP,
        tenant=job.tenant or None,
        waits_for=job.waits_for or None,
        cells=[_cell(cell) for cell in job.cells],
        parent=ParentInfo(queue=job.parent.queue, id=job.parent.id) if job.HasField("parent") else None,
    )


def read_tenant(status: TenantStatus) -> TenantInfo:
    return TenantInfo(
        name=status.name,
        waiting=status.waiting,
        running=status.running,
        dead=status.dead,
        oldest_wait=_seconds(status.oldest_wait) if status.HasField("oldest_wait") else None,
        settings=_limits(status.settings),
        paused_for=_seconds(status.settings.paused_for) or None,
    )


def read_result(id: str, job: Job) -> Any:
    """Of a job that has ended."""
    if job.state == JOB_STATE_DEAD:
        dead = JobError(id, "dead", f"is dead: {job.error}")
        dead.failure = _failure(job)
        raise dead
    if job.error:
        raise JobError(id, "dropped", f"is done, but its result was dropped: {job.error}")
    try:
        return _json.load(job.result or b"null", "its result")
    except ValueError as error:
        raise JobError(id, "dropped", f"is done, but {error}") from None


def read_queue(queue: JobServiceDescribeResponse) -> QueueInfo:
    stored = queue.settings
    settings = QueueSettings(
        lease=_seconds(stored.lease),
        max_deliveries=stored.max_deliveries,
        backoff=(_seconds(stored.backoff.min), _seconds(stored.backoff.max)),
        rate=Rate(stored.rate.count, _seconds(stored.rate.period)) if stored.rate.count else None,
        keep_finished=math.inf if stored.keep_finished < 0 else stored.keep_finished,
        timeout=_seconds(stored.timeout) or None,
    )
    return QueueInfo(
        counts=_counts(queue.counts),
        settings=settings if queue.HasField("settings") else None,
        paused=stored.paused,
        retention=_seconds(stored.retention),
        groups=list(stored.groups),
        partitions=[PartitionInfo(key=each.key, counts=_counts(each.counts)) for each in queue.partitions],
        dead_of_groups=dict(queue.dead_of_groups),
        ids=_ids(queue.ids) if queue.HasField("ids") else None,
        max_running=stored.max_running,
        tenants=_limits(stored.tenants),
    )


def _cell(cell: JobCell) -> CellInfo:
    of = cell.children
    children = ChildrenInfo(queue=of.queue, id_prefix=of.id_prefix, count=of.count, done=of.done, failed=of.failed)
    return CellInfo(
        name=cell.name,
        kind=cast(Any, cell.kind),
        state=cast(Any, cell.state),
        value=_json.load_or_none(cell.value),
        value_bytes=cell.value_bytes,
        started_at=_time(cell.start_time),
        due_at=_time(cell.due_time),
        ended_at=_time(cell.end_time),
        children=children if cell.HasField("children") else None,
    )


def _limits(stored: TenantSettings) -> Tenants:
    rate = Rate(stored.rate.count, _seconds(stored.rate.period)) if stored.rate.count else None
    return Tenants(concurrency=stored.concurrency, rate=rate, weight=stored.weight or 1, paused=stored.paused)


def _ids(ids: JobIds) -> IdsInfo:
    return IdsInfo(count=ids.count, memory_bytes=ids.memory_bytes, disk_bytes=ids.disk_bytes, strings=ids.strings)


def _failure(job: Job) -> Failure | None:
    return read_failure(job.failure) if job.HasField("failure") else None


def _counts(counts: JobCounts) -> dict[str, int]:
    return {name: getattr(counts, name) for name in (*STATES, "schedules")}


def _seconds(duration: Duration) -> float:
    return duration.ToMilliseconds() / 1000


def _time(time: Timestamp) -> datetime | None:
    try:
        return time.ToDatetime(UTC) if time.ByteSize() else None
    except OverflowError, ValueError:  # an entry's ID may lie beyond the year 9999
        return None
