"""Jobs that need no cluster."""

import asyncio
import threading
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Self, get_args

from .. import _job, _json
from .._arguments import text_name, whole
from .._attempt import LostReason
from .._job import BaseJob, Data
from .._sync.jobs import Job
from .journal import Asked, TestJournal

_ENTRY_ID = "1-0"


@dataclass(frozen=True)
class _Recording(BaseJob[Data]):
    __test__ = False  # pytest would collect the subclasses for their names

    reported: list[Any] = field(default_factory=list, kw_only=True)
    """Each value that the handler has passed to `progress`, as `get` would show it."""

    @property
    def lost_reason(self) -> LostReason | None:
        return vars(self).get("_lost_reason")

    @property
    def asked(self) -> list[Asked]:
        """The handler's calls of `step`, `sleep`, `wait_for` and `children`, in their order."""
        return self._journal().asked

    def _journal(self) -> TestJournal:
        journal: TestJournal = vars(self).setdefault("_answers", TestJournal({}, {}))
        return journal

    def _given(self, signals: Mapping[str, object] | None, children: Mapping[str, Sequence[object]] | None) -> Self:
        vars(self)["_answers"] = TestJournal(signals or {}, children or {})
        return self

    def _lose(self, reason: LostReason) -> None:
        if reason not in get_args(LostReason):
            raise ValueError(f"reason must be one of {', '.join(get_args(LostReason))}, not {reason!r}")
        vars(self).setdefault("_lost_reason", reason)

    def _record(self, progress: object) -> None:
        self.reported.append(_json.load(_job.write_progress(progress)))


@dataclass(frozen=True)
class TestJob(Job[Data], _Recording[Data]):
    """Made by `job`."""

    def progress(self, value: object) -> None:
        self._record(value)

    def cancel(self, reason: LostReason = "removed") -> None:
        """Sets `lost` and `lost_reason`."""
        self._lose(reason)
        self.lost.set()


@dataclass(frozen=True)
class AioTestJob(_job.Job[Data], _Recording[Data]):
    """Made by `aio_job`."""

    async def progress(self, value: object) -> None:
        self._record(value)
        await asyncio.sleep(0)

    def cancel(self, reason: LostReason = "removed") -> None:
        """Sets `lost` and `lost_reason`. It does not cancel the handler's task."""
        self._lose(reason)
        self.lost.set()


def job(
    data: Data,
    *,
    id: str = _ENTRY_ID,
    queue: str = "test",
    delivery: int = 1,
    context: object = None,
    tenant: str | None = None,
    signals: Mapping[str, object] | None = None,
    children: Mapping[str, Sequence[object]] | None = None,
) -> TestJob[Data]:
    """A job for a handler that runs in a thread. It gets `data` as it is, so pass what the validator would return.

    Its steps run and its sleeps end at once. `signals` has the value for each name. `children` has a list for each
    name, with a result, an exception or a `ChildOutcome` for each child. A wait for another signal times out if it has
    a timeout. Any other wait raises `Parked`.
    """
    _check(id, queue, delivery, tenant)
    made = TestJob(data, id, _ENTRY_ID, delivery, context, threading.Event(), queue=queue, tenant=tenant)
    return made._given(signals, children)


def aio_job(
    data: Data,
    *,
    id: str = _ENTRY_ID,
    queue: str = "test",
    delivery: int = 1,
    context: object = None,
    tenant: str | None = None,
    signals: Mapping[str, object] | None = None,
    children: Mapping[str, Sequence[object]] | None = None,
) -> AioTestJob[Data]:
    """Like `job`, for a handler of `slotcast.aio`."""
    _check(id, queue, delivery, tenant)
    made = AioTestJob(data, id, _ENTRY_ID, delivery, context, asyncio.Event(), queue=queue, tenant=tenant)
    return made._given(signals, children)


def _check(id: str, queue: str, delivery: int, tenant: str | None) -> None:
    if tenant is not None:
        text_name(tenant, "tenant")
    text_name(id, "id")
    text_name(queue, "queue")
    whole(delivery, "delivery", 1)
