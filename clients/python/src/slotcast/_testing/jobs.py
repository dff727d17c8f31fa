"""Jobs that need no cluster."""

import asyncio
import threading
from dataclasses import dataclass, field
from typing import Any, get_args

from .. import _job, _json
from .._arguments import text_name, whole
from .._attempt import LostReason
from .._job import BaseJob, Data
from .._sync.jobs import Job

_ENTRY_ID = "1-0"


@dataclass(frozen=True)
class _Recording(BaseJob[Data]):
    __test__ = False  # pytest would collect the subclasses for their names

    reported: list[Any] = field(default_factory=list, kw_only=True)
    """Each value that the handler has passed to `progress`, as `get` would show it."""

    @property
    def lost_reason(self) -> LostReason | None:
        return vars(self).get("_lost_reason")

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
) -> TestJob[Data]:
    """A job for a handler that runs in a thread. It gets `data` as it is, so pass what the validator would return."""
    _check(id, queue, delivery, tenant)
    return TestJob(data, id, _ENTRY_ID, delivery, context, threading.Event(), queue=queue, tenant=tenant)


def aio_job(
    data: Data,
    *,
    id: str = _ENTRY_ID,
    queue: str = "test",
    delivery: int = 1,
    context: object = None,
    tenant: str | None = None,
) -> AioTestJob[Data]:
    """Like `job`, for a handler of `slotcast.aio`."""
    _check(id, queue, delivery, tenant)
    return AioTestJob(data, id, _ENTRY_ID, delivery, context, asyncio.Event(), queue=queue, tenant=tenant)


def _check(id: str, queue: str, delivery: int, tenant: str | None) -> None:
    if tenant is not None:
        text_name(tenant, "tenant")
    text_name(id, "id")
    text_name(queue, "queue")
    whole(delivery, "delivery", 1)
