"""Jobs that need no cluster."""

import asyncio
import threading
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Self, get_args

from .. import _job, _json
from .._arguments import text_name, whole
from .._attempt import LostReason
from .._job import BaseJob
from .._sync.jobs import Job
from .journal import Asked, TestJournal

_ENTRY_ID = "1-0"


@dataclass(frozen=True)
class _Recording[Data](BaseJob[Data]):
    __test__ = False  # pytest would collect the subclasses for their names

    reported: list[Any] = field(default_factory=list, kw_only=True)
    """The values that the handler has passed to `progress`, as `Queue.get` would return them."""

    @property
    def lost_reason(self) -> LostReason | None:
        """The reason why the handler should stop, or `None` while it should go on.

        - `"timeout"` means that the attempt has reached its time limit.
        - `"removed"` means that someone has removed the job.
        - `"lost"` means that the worker's lease on the job has ended, so another worker may be running it.
        - `"closed"` means that the worker was closed before the job had finished.
        """
        return vars(self).get("_lost_reason")

    @property
    def asked(self) -> list[Asked]:
        """The handler's calls of `step`, `sleep`, `wait_for` and `children`, in the order in which it made them."""
        return self._journal().asked

    def _journal(self) -> TestJournal:
        journal: TestJournal = vars(self).setdefault("_answers", TestJournal({}, {}))
        return journal

    def _given(
        self, key: str | None, signals: Mapping[str, object] | None, children: Mapping[str, Sequence[object]] | None
    ) -> Self:
        vars(self)["_idempotency_key"] = str(uuid.uuid4()) if key is None else text_name(key, "idempotency_key")
        vars(self)["_answers"] = TestJournal(signals or {}, children or {})
        return self

    def _lose(self, reason: LostReason) -> None:
        if reason not in get_args(LostReason):
            raise ValueError(f"reason must be one of {', '.join(get_args(LostReason))}, not {reason!r}")
        vars(self).setdefault("_lost_reason", reason)

    def _record(self, progress: object) -> None:
        self.reported.append(_json.load(_job.write_progress(progress)))


@dataclass(frozen=True)
class TestJob[Data](Job[Data], _Recording[Data]):
    """A job for the unit test of a blocking handler, which `job` returns."""

    def progress(self, value: object) -> None:
        """Appends the value to `reported`. As in a worker, it must be JSON of up to 1 KiB."""
        self._record(value)

    def cancel(self, reason: LostReason = "removed") -> None:
        """Asks the handler to stop, by setting `lost` and `lost_reason`."""
        self._lose(reason)
        self.lost.set()


@dataclass(frozen=True)
class AioTestJob[Data](_job.Job[Data], _Recording[Data]):
    """A job for the unit test of an asyncio handler, which `aio_job` returns."""

    async def progress(self, value: object) -> None:
        """Appends the value to `reported`. As in a worker, it must be JSON of up to 1 KiB."""
        self._record(value)
        await asyncio.sleep(0)

    def cancel(self, reason: LostReason = "removed") -> None:
        """Asks the handler to stop, by setting `lost` and `lost_reason`. It does not cancel the handler's task."""
        self._lose(reason)
        self.lost.set()


def job[Data](
    data: Data,
    *,
    id: str = _ENTRY_ID,
    queue: str = "test",
    delivery: int = 1,
    context: object = None,
    tenant: str | None = None,
    idempotency_key: str | None = None,
    signals: Mapping[str, object] | None = None,
    children: Mapping[str, Sequence[object]] | None = None,
) -> TestJob[Data]:
    """Returns a job that a test can pass to a blocking handler, without a cluster.

    ```python
    from slotcast import testing

    def approve(job: slotcast.Job):
        return job.wait_for("approval")

    def test_an_approval():
        job = testing.job({"order": 7}, signals={"approval": "Ann"})
        assert approve(job) == "Ann"
        assert [call.name for call in job.asked] == ["approval"]
    ```

    The handler gets `data` unchanged, so pass what the queue's validator would return. `delivery` is the number of the
    attempt, and `idempotency_key` is random unless you pass one. The job runs its steps and ends its sleeps at once.

    - `signals` maps the name of each signal to its value. A wait for any other signal times out at once if it has a
      timeout, and otherwise raises `Parked`.
    - `children` maps the name of each set of children to a list with one item for each child. An item is the child's
      result, an exception for a dead child, or a `ChildOutcome`. A wait for any other children raises `Parked`.
    """
    _check(id, queue, delivery, tenant)
    made = TestJob(data, id, _ENTRY_ID, delivery, context, threading.Event(), queue=queue, tenant=tenant)
    return made._given(idempotency_key, signals, children)


def aio_job[Data](
    data: Data,
    *,
    id: str = _ENTRY_ID,
    queue: str = "test",
    delivery: int = 1,
    context: object = None,
    tenant: str | None = None,
    idempotency_key: str | None = None,
    signals: Mapping[str, object] | None = None,
    children: Mapping[str, Sequence[object]] | None = None,
) -> AioTestJob[Data]:
    """Returns a job that a test can pass to an asyncio handler, without a cluster.

    ```python
    from slotcast import testing

    async def export(job: slotcast.aio.Job):
        await job.progress({"percent": 50})

    async def test_the_progress():
        job = testing.aio_job("customers")
        await export(job)
        assert job.reported == [{"percent": 50}]
    ```

    The arguments are those of `job`.
    """
    _check(id, queue, delivery, tenant)
    made = AioTestJob(data, id, _ENTRY_ID, delivery, context, asyncio.Event(), queue=queue, tenant=tenant)
    return made._given(idempotency_key, signals, children)


def _check(id: str, queue: str, delivery: int, tenant: str | None) -> None:
    if tenant is not None:
        text_name(tenant, "tenant")
    text_name(id, "id")
    text_name(queue, "queue")
    whole(delivery, "delivery", 1)
