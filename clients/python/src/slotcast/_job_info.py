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
STATES: tuple[JobState, ...] = get_args(JobState)


@dataclass(frozen=True, kw_only=True)
class ChildrenInfo:
    """How far the children of one call have come."""

    queue: str
    id_prefix: str
    """The `id` of each child is this and its index."""
    count: int
    done: int
    failed: int


@dataclass(frozen=True, kw_only=True)
class CellInfo:
    """A step, a sleep, a signal or a set of children."""

    name: str
    kind: Literal["step", "sleep", "signal", "children"]
    state: Literal["waiting", "done", "timeout", "failed"]
    value: Any
    """The step's result or the signal's value. None if it has more than 1 KiB."""
    value_bytes: int
    started_at: datetime | None
    due_at: datetime | None
    """When the sleep ends, or the wait times out."""
    ended_at: datetime | None
    children: ChildrenInfo | None


@dataclass(frozen=True, kw_only=True)
class ParentInfo:
    """The job that has added a child. It has the child's tenant."""

    queue: str
    id: str


@dataclass(frozen=True, kw_only=True)
class JobInfo:
    """A job or a schedule. What is unknown, or is not JSON, is None."""

    id: str | None
    entry_id: str
    """It changes when the job arrives, dies or is retried."""
    state: JobState
    data: Any
    """As it was added, without the validator."""
    order: str | None
    deliveries: int
    worker: str | None
    progress: Any
    result: Any
    error: str | None
    """The reason of its last failure. For a job that is done: why its result was not kept."""
    added_at: datetime | None
    due_at: datetime | None
    started_at: datetime | None
    ended_at: datetime | None
    schedule: str | None
    """The name of a schedule."""
    rule: float | str | None
    """The rule of a schedule: seconds, or cron fields."""
    failure: Failure | None = None
    """The error of its last failed attempt, if the broker has it. A time limit or a lost lease leaves none."""
    attempts: list[FailedAttempt] = field(default_factory=list, hash=False)
    """Its last failed attempts, the oldest first."""
    group: str = GROUP
    """The group whose view this is."""
    tenant: str | None = None
    waits_for: str | None = None
    """The name of a sleep, a signal or children for which it is parked. Its state is then `delayed`."""
    cells: list[CellInfo] = field(default_factory=list, hash=False)
    """Its steps and waits, the oldest first. Only `get` has them, and only until the job is done."""
    parent: ParentInfo | None = None


@dataclass(frozen=True, kw_only=True)
class TenantInfo:
    """How one tenant of a queue stands."""

    name: str
    """Empty for the jobs without a tenant."""
    waiting: int
    """Its jobs that wait for their turn, for their `order` or for a retry."""
    running: int
    dead: int
    oldest_wait: float | None
    """Seconds since its oldest waiting job was added or became due. None if none waits."""
    settings: Tenants
    """The limits that apply to it."""
    paused_for: float | None
    """The seconds that are left of such a pause."""


@dataclass(frozen=True, kw_only=True)
class PartitionInfo:
    key: str
    """The key of its stream."""
    counts: dict[str, int]


@dataclass(frozen=True, kw_only=True)
class IdsInfo:
    """The ids that a queue remembers, and what they cost on each replica."""

    count: int
    memory_bytes: int
    disk_bytes: int
    strings: int
    """How many of them are strings, which take far more memory than ids in the table. It may be an estimate."""


@dataclass(frozen=True, kw_only=True)
class QueueInfo:
    counts: dict[str, int]
    """For each state, and for `schedules`."""
    settings: QueueSettings | None
    """None until a worker or `configure` has set up the queue."""
    paused: bool
    retention: float
    """Seconds. 0 if finished jobs are not kept by age."""
    groups: list[str]
    """Those beside `workers`."""
    partitions: list[PartitionInfo]
    """Empty for a plain queue."""
    dead_of_groups: dict[str, int] = field(default_factory=dict)
    """How many dead jobs each of `groups` has."""
    ids: IdsInfo | None = field(default=None, compare=False)
    """None below cluster version 16. Comparisons leave it out."""
    max_running: int = 0
    """0 if the running jobs have no limit."""
    tenants: Tenants = field(default_factory=lambda: _limits(TenantSettings()))
    """The limits of each tenant that has none of its own."""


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
    except (OverflowError, ValueError):  # an entry's ID may lie beyond the year 9999
        return None
