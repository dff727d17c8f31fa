"""A job, and the entry that holds it."""

import asyncio
import inspect
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, ClassVar, Generic, Protocol, TypeVar, Unpack

from . import _json, _models
from ._arguments import Duration, Name, decode, encode
from ._attempt import Attempt, LostReason
from ._errors import UnrecoverableError, log, text_of
from ._failure import FailedAttempt, Failure, attempts_in, failure_in, mark_as_about_data
from ._generated.job_options import FURTHER_FIELDS_MAX, OWN_FIELDS
from ._journal import ChildKeywords, Journal, QueueHandle, answer_in_task, results_of, signal_of

Data = TypeVar("Data")
AnyJob = TypeVar("AnyJob")

# Nodes look for `traceparent` among the last four fields.
_LAST_FIELDS = ("traceparent", "tracestate", "baggage")
_PROGRESS_BYTES_MAX = 1024


class Propagator(Protocol):
    """Carries a trace context with each job. The module `opentelemetry.propagate` is one."""

    def inject(self, carrier: dict[str, str], /) -> object: ...

    def extract(self, carrier: dict[str, str], /) -> object: ...


@dataclass(frozen=True)
class BaseJob(Generic[Data]):
    data: Data
    id: str
    """The `id` of `add`, or else the entry's."""
    entry_id: str
    delivery: int
    """1 at first."""
    context: Any
    """What the client's propagator extracted, or None."""
    queue: str = field(default="", kw_only=True)
    """The name of its queue."""
    tenant: str | None = field(default=None, kw_only=True)
    """The `tenant` of `add`."""
    _attempt: ClassVar[Attempt | None] = None  # set on the job, but no field, so that `asdict` leaves it out

    @property
    def lost_reason(self) -> LostReason | None:
        """Why `lost` is set: `timeout`, `removed`, `lost` if the lease has ended, or `closed` if the worker has."""
        return self._attempt.lost_reason if self._attempt else None

    def __getstate__(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self).items() if name != "_attempt"}

    def _fields(self) -> dict[str, str]:
        return self._attempt.further_fields() if self._attempt else {}

    def _journal(self) -> Journal:
        if not self._attempt:
            raise RuntimeError("only a job that a worker or slotcast.testing has made has steps and waits, not a copy")
        return self._attempt.lease.call.cells.journal_of(self._attempt)

    def _report(self, progress: object) -> None:
        written = write_progress(progress)
        if self._attempt:
            self._attempt.lease.call.report(self._attempt, written)


@dataclass(frozen=True)
class Job(BaseJob[Data]):
    lost: asyncio.Event
    """Set when the handler should stop. `lost_reason` says why."""

    async def progress(self, value: object) -> None:
        """Stores up to 1 KiB of JSON for `get`, if the job has an `id`. It does not wait for the node."""
        self._report(value)
        await asyncio.sleep(0)

    async def step(self, name: str, function: Callable[[], object]) -> Any:
        """Runs `function` unless an earlier attempt has stored its result, and returns that result as JSON has kept it.

        If `function` raises, nothing is stored. It may run more than once, as after a crash.
        """
        return await self._journal().step_in_task(name, function)

    async def sleep(self, name: str, duration: Duration) -> None:
        """Parks the job until `duration` has passed since the first attempt came here."""
        await answer_in_task(self._journal().sleep, name, duration)

    async def wait_for(self, name: str, timeout: Duration | None = None, *, default: object = None) -> Any:
        """Parks the job until it has the signal `name`, and returns its value. After `timeout` it returns `default`."""
        return signal_of(await answer_in_task(self._journal().wait_for, name, timeout), default)

    async def children(
        self,
        name: str,
        queue: QueueHandle | Name,
        items: Iterable[object],
        *,
        wait_timeout: Duration | None = None,
        **options: Unpack[ChildKeywords],
    ) -> list[Any]:
        """Adds a job for each item once, parks until all have ended, and returns their results in order.

        An item is data, or a `NewJob` whose options win over `options`. There, `timeout` is the time limit of each
        child, whereas `wait_timeout` limits the whole wait. Raises `ChildrenFailed` unless all children are done.
        """
        return results_of(await answer_in_task(self._journal().children, name, queue, items, wait_timeout, options))


@dataclass(frozen=True)
class DeadLetter:
    id: str
    """Its ID among the dead letters, for `after`."""
    job_id: str
    entry_id: str
    data: Any
    """As it was added, without the validator. None if it is not JSON."""
    fields: dict[str, bytes]
    reason: str
    deliveries: int
    at: datetime
    history: list[str]
    """The last failures, each as `consumer unix-ms reason`."""
    failure: Failure | None = field(default=None, kw_only=True)
    """The error of the last attempt, if the broker has it."""
    attempts: list[FailedAttempt] = field(default_factory=list, kw_only=True)
    """The last failed attempts, the oldest first."""
    tenant: str | None = field(default=None, kw_only=True)


class Format(Generic[Data]):
    """Writes and reads the fields of a queue's entries."""

    def __init__(self, validator: Callable[[Any], Data] | None, propagator: Propagator | None) -> None:
        if inspect.iscoroutinefunction(validator):
            raise TypeError("the validator cannot be async")
        self._validator = validator
        self._propagator = propagator

    def write_data(self, data: object) -> bytes:
        try:
            written = _json.dump(data)
            if self._validator:
                _models.check_unchanged(data, self._validator(_json.load(written)))  # what a worker will see
        except Exception as error:
            mark_as_about_data(error)
            raise
        return written

    def write_fields(self, of_middleware: dict[str, str] | None) -> list[bytes]:
        """Writes the further fields. Those of the middleware win over those of the propagator."""
        carrier: dict[str, str] = {}
        if self._propagator:
            self._propagator.inject(carrier)
        if of_middleware:
            carrier = _merge(carrier, of_middleware)
        return [encode(word) for pair in carrier.items() if pair[0] not in OWN_FIELDS for word in pair]

    def read(self, attempt: Attempt, kind: type[AnyJob]) -> AnyJob:
        """Raises UnrecoverableError if no handler could use the entry."""
        try:
            data = _json.load(attempt.data)
        except ValueError as error:
            raise UnrecoverableError(str(error)) from None
        try:
            data = self._validator(data) if self._validator else data
        except (Exception, SystemExit) as error:
            raise UnrecoverableError(f"the data is not valid: {text_of(error)}") from error
        # The constructor of a frozen dataclass takes three times as long.
        job = object.__new__(kind)
        vars(job).update(
            data=data,
            id=attempt.id,
            entry_id=attempt.entry,
            delivery=attempt.lease.delivery,
            context=self._read_context(attempt, self._propagator) if self._propagator else None,
            queue=attempt.lease.queue,
            tenant=attempt.lease.tenant,
            lost=attempt.lost,
            _attempt=attempt,
        )
        return job

    def _read_context(self, attempt: Attempt, propagator: Propagator) -> object:
        try:
            return propagator.extract(attempt.further_fields())
        except (Exception, SystemExit):
            log.exception("the trace context of %s is unreadable", attempt)
            return None


def write_progress(progress: object) -> bytes:
    return _json.dump(progress, "the progress", _PROGRESS_BYTES_MAX)


def _merge(propagated: dict[str, str], of_middleware: dict[str, str]) -> dict[str, str]:
    for name, value in of_middleware.items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"the name and the value of the field {name!r} must be str")
        if name in OWN_FIELDS:
            raise ValueError(f"a middleware cannot set the field {name!r}, which is one of the job's own")
    if "traceparent" in of_middleware:
        propagated.pop("tracestate", None)  # it belongs to the other traceparent
    fields = propagated | of_middleware
    if len(fields) > FURTHER_FIELDS_MAX:
        raise ValueError(f"a job may have {FURTHER_FIELDS_MAX} further fields, and this one has {len(fields)}")
    last = {name: fields.pop(name) for name in _LAST_FIELDS if name in fields}
    return fields | last


def read_dead_letter(letter_id: str, words: list[str], suffix: str) -> tuple[dict[str, str], DeadLetter]:
    """Returns its notes too. The last note counts the others, so the job's own fields may have any names."""
    pairs = list(zip(words[::2], words[1::2], strict=True))
    name, count = pairs[-1]
    own = len(pairs) - (int(count) + 1 if name == "@notes" and count.isdecimal() else 0)
    notes = dict(pairs[own:])
    fields = {name: encode(value) for name, value in reversed(pairs[:own])}
    entry_id = notes.get("@id", "") + suffix
    return notes, DeadLetter(
        id=letter_id + suffix,
        job_id=decode(fields.get("id", b"")) or entry_id,
        entry_id=entry_id,
        data=_json.load_or_none(fields.get("data", b"")),
        fields=fields,
        reason=notes.get("@reason", ""),
        deliveries=int(notes.get("@deliveries", 0)),
        at=datetime.fromtimestamp(int(notes.get("@at", 0)) / 1000, UTC),
        history=notes.get("@history", "").splitlines(),
        failure=failure_in(notes),
        attempts=attempts_in(notes),
        tenant=decode(fields.get("@tenant", b"")) or None,
    )
