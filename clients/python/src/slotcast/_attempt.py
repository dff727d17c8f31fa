"""One delivery of a job, as a node has sent it: alone, or in a series."""

import asyncio
import contextvars
import threading
from typing import Literal

from . import _clock
from ._arguments import decode
from ._errors import SlotcastError, log
from ._generated.job_options import OWN_FIELDS
from ._generated.stream_pb2 import PackedFields
from ._generated.work_pb2 import JobOutcome, LeasedJob
from ._journal import Journal
lazy from ._work_call import WorkCall  # which imports this module

LostReason = Literal["timeout", "removed", "lost", "closed"]
_LOSSES = {
    "timeout": "its time limit has passed",
    "removed": "it was removed",
    "lost": "its lease has ended, so another worker may have it",
    "closed": "its worker was closed before it ended, so it goes back to the queue",
}
# The varints before the values of each entry of a series.
_SKIPPED = 3

DONE = JobOutcome(done=b"")
"""All jobs that are done without a result share it, so it must not be changed."""


def released(delay_ms: int = 0) -> JobOutcome:
    outcome = JobOutcome()
    outcome.released.FromMilliseconds(delay_ms)
    return outcome


def explain_loss(reason: str) -> str:
    return _LOSSES.get(reason, reason)


class Lease:
    """What the jobs of one message share. Each read of a message's field would make a new object."""

    def __init__(self, call: WorkCall, job: LeasedJob) -> None:
        self.call = call
        self.queue = call.names[job.queue]
        self.tenant = job.tenant or None
        self.delivery = job.delivery
        self.keep_result = job.keep_result
        self.timeout = job.timeout.ToMilliseconds() / 1000 if job.HasField("timeout") else None
        self.pattern = ""
        """That of the tokens of a series."""
        self.names: list[bytes] = []
        self.values: list[bytes] = []
        """For each job in turn, one for each name."""
        self.first = job.first
        self.idempotency_key = job.idempotency_key
        self.has_recap = job.has_recap


class Attempt:
    __slots__ = (
        *("data", "ended_at", "entry", "failed_in", "id", "journal", "lease", "lost"),
        *("lost_reason", "number", "outcome", "started_at", "task", "token"),
    )

    lost: asyncio.Event | threading.Event
    """The runner of its handler sets this attribute."""
    outcome: JobOutcome

    def __init__(self, lease: Lease, number: int, token: str, entry: str, id: str, data: bytes) -> None:
        self.lease = lease
        self.number = number
        self.token = token
        self.entry = entry
        self.id = id or entry
        self.data = data
        self.lost_reason: LostReason | None = None
        self.failed_in: contextvars.Context | None = None
        """The context variables at its failure, before any middleware has reset them."""
        self.started_at: float | None = None  # only a job with a time limit has one
        self.ended_at: float | None = None
        self.task: asyncio.Task[None] | None = None
        self.journal: Journal | None = None
        """Its first step or wait makes it."""

    def __str__(self) -> str:
        whose = f" of the tenant {self.lease.tenant!r}" if self.lease.tenant else ""
        return f"job {self.id!r}{whose} of {self.lease.queue!r}"

    @property
    def cancellation(self) -> str:
        return f"{self} is cancelled: {explain_loss(self.lost_reason or 'closed')}"

    @property
    def idempotency_key(self) -> str:
        key = self.lease.idempotency_key
        return key.replace("*", str(self.number), 1) if self.lease.pattern else key

    @property
    def is_parked(self) -> bool:
        return self.journal is not None and self.journal.is_parked

    def start_clock(self) -> None:
        """The job's time limit counts from here."""
        self.started_at = _clock.now()

    def stop_clock(self) -> None:
        if self.started_at is not None:
            self.ended_at = _clock.now()

    @property
    def elapsed(self) -> float:
        """How long the handler of a job with a time limit has run. The time that its outcome waits does not count."""
        return 0 if self.started_at is None else (self.ended_at or _clock.now()) - self.started_at

    def lose(self, reason: LostReason) -> None:
        """Only the first reason counts."""
        if self.lost_reason is None:
            self.lost_reason = reason
            log.warning("%s", self.cancellation)
            self.lost.set()
            if self.journal:
                self.lease.call.cells.end(self)

    def further_fields(self) -> dict[str, str]:
        """Of two fields with one name, the first counts."""
        lease = self.lease
        at = (self.number - lease.first) * len(lease.names)
        names = [(decode(name), place) for place, name in enumerate(lease.names, at)]
        return {name: decode(lease.values[place]) for name, place in reversed(names) if name not in OWN_FIELDS}


def attempts_of(call: WorkCall, job: LeasedJob) -> list[Attempt]:
    lease = Lease(call, job)
    if job.HasField("series"):
        return _of_series(lease, job)
    for field in job.fields:
        lease.names.append(field.name)
        lease.values.append(field.value)
    if "\ufffd" in (id := job.id) and b"id" in lease.names:
        id = decode(lease.values[lease.names.index(b"id")])
    return [Attempt(lease, lease.first, job.token, job.entry, id, job.data)]


def _of_series(lease: Lease, job: LeasedJob) -> list[Attempt]:
    names, values, count = list(job.series.names), _unpack(job.series), job.series.count
    lease.pattern, lease.names, lease.values = job.token, names, values
    data = values[names.index(b"data") :: len(names)]
    ids = map(decode, values[names.index(b"id") :: len(names)]) if b"id" in names else [""] * count
    token, _, token_end = job.token.partition("*")
    entry, _, entry_end = job.entry.partition("*")
    return [
        Attempt(lease, number, f"{token}{number}{token_end}", f"{entry}{number}{entry_end}", id, each)
        for number, id, each in zip(range(job.first, job.first + count), ids, data, strict=True)
    ]


def _unpack(series: PackedFields) -> list[bytes]:
    packed, at, values = series.values, 0, []
    skipped, fields = range(_SKIPPED), range(len(series.names))
    try:
        for _ in range(series.count):
            for _ in skipped:
                while packed[at] > 0x7F:
                    at += 1
                at += 1
            for _ in fields:
                length = shift = 0
                while (byte := packed[at]) > 0x7F:
                    length, shift, at = length | (byte & 0x7F) << shift, shift + 7, at + 1
                begin = at + 1
                at = begin + (length | byte << shift)
                values.append(packed[begin:at])
    except IndexError:
        at = -1
    if at != len(packed) or b"data" not in series.names:
        raise SlotcastError("a node has sent a malformed series of jobs")
    return values
