"""A job, and the entry that holds it."""

import asyncio
import inspect
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, ClassVar, Protocol, Unpack

from . import _json, _models, _task_calls
from ._arguments import Duration, Name, decode, encode
from ._attempt import Attempt, LostReason
from ._errors import ReplyError, UnrecoverableError, log, text_of
from ._failure import FailedAttempt, Failure, attempts_in, failure_in, mark_as_about_data
from ._generated.job_options import FURTHER_FIELDS_MAX, OWN_FIELDS
from ._journal import Journal
from ._waits import ChildKeywords, QueueHandle

# Nodes look for `traceparent` among the last four fields.
_LAST_FIELDS = ("traceparent", "tracestate", "baggage")
_PROGRESS_BYTES_MAX = 1024
_NO_KEYS = "ERR this node gives jobs no idempotency key: upgrade the nodes before the libraries"


class Propagator(Protocol):
    """An object that passes a trace context along with each job, such as the module `opentelemetry.propagate`."""

    def inject(self, carrier: dict[str, str], /) -> object:
        """Writes the current context into `carrier`, whose items are stored with the job that is being added."""

    def extract(self, carrier: dict[str, str], /) -> object:
        """Reads a context from a job's fields in `carrier`. The handler finds the result in `Job.context`."""


@dataclass(frozen=True)
class BaseJob[Data]:
    """The attributes that a job has both in the blocking client and in the client for asyncio."""

    data: Data
    """The job's data, decoded from JSON. If the queue has a validator, this is what the validator has returned."""
    id: str
    """The `id` that the job was added with, or its entry ID if it has none."""
    entry_id: str
    """The job's entry ID, which is its position in the stream that holds the queue."""
    delivery: int
    """The number of this attempt, starting at 1."""
    context: Any
    """The trace context that the client's `propagator` has extracted from the job, or `None` without one."""
    queue: str = field(default="", kw_only=True)
    """The name of the job's queue."""
    tenant: str | None = field(default=None, kw_only=True)
    """The tenant that the job was added with, or `None`."""
    _attempt: ClassVar[Attempt | None] = None  # set on the job, but no field, so that `asdict` leaves it out

    @property
    def lost_reason(self) -> LostReason | None:
        """The reason why the handler should stop, or `None` while it should go on.

        - `"timeout"` means that the attempt has reached its time limit.
        - `"removed"` means that someone has removed the job.
        - `"lost"` means that the worker's lease on the job has ended, so another worker may be running it.
        - `"closed"` means that the worker was closed before the job had finished.
        """
        return self._attempt.lost_reason if self._attempt else None

    @property
    def idempotency_key(self) -> str:
        """A text that no other job has. Pass it to a service that must act only once for this job.

        It stays the same through retries, restores and slot moves, and a replay of the job gets a new one.
        """
        if key := self._key():
            return key
        if self._attempt:
            raise ReplyError(_NO_KEYS, reason="NOT_UPGRADED")
        raise RuntimeError("only a job that a worker or slotcast.testing has made has an idempotency key")

    def __getstate__(self) -> dict[str, Any]:
        state = {name: value for name, value in vars(self).items() if name != "_attempt"}
        return state | {"_idempotency_key": self._key()}

    def _key(self) -> str:
        return self._attempt.idempotency_key if self._attempt else str(vars(self).get("_idempotency_key", ""))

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
class Job[Data](BaseJob[Data]):
    """One attempt of a job, as a worker passes it to your handler."""

    lost: asyncio.Event
    """An event that is set when the handler should stop working on the job. `lost_reason` says why."""

    async def progress(self, value: object) -> None:
        """Reports the job's progress, which can be any JSON value of up to 1 KiB.

        `Queue.get` returns the latest value. Progress is stored only for a job with an `id`, and the call does not wait
        until it is stored.
        """
        self._report(value)
        await asyncio.sleep(0)

    async def step(self, name: str, function: Callable[[], object]) -> Any:
        """Runs `function` as a named step, records its result with the job, and returns that result.

        ```python
        async def fulfil(job: slotcast.aio.Job):
            receipt = await job.step("charge", lambda: charge(job.data, key=job.idempotency_key))
        ```

        If an earlier attempt has recorded the step, the call returns that result without running `function`. The
        function may return an awaitable. The result is JSON of up to 1 MiB, so a tuple comes back as a list.

        If the function raises an exception and the handler goes on past it, later runs get that exception again. If the
        exception ends the attempt, the next attempt runs the function again.

        The function can still run twice, if the worker dies before the result is stored. A handler may use each name
        only once.
        """
        return await _task_calls.step(self._journal(), name, function)

    async def sleep(self, name: str, duration: Duration) -> None:
        """Parks the job for `duration` seconds, counted from the job's first call with this name.

        ```python
        async def remind(job: slotcast.aio.Job):
            await job.sleep("cool-off", 86_400)
            print("reminding", job.data["to"])
        ```

        A parked job holds no worker. The call ends the handler by raising `Parked`, and the handler runs again from its
        first line when the time is over. So put earlier effects into a `step`.
        """
        await _task_calls.sleep(self._journal(), name, duration)

    async def wait_for(self, name: str, timeout: Duration | None = None, *, default: object = None) -> Any:
        """Parks the job until `Queue.signal` sends it the signal with this name, and returns the signal's value.

        ```python
        async def publish(job: slotcast.aio.Job):
            approval = await job.wait_for("approval", timeout=86_400)
            print("nobody has answered" if approval is None else "approved")
        ```

        After `timeout` seconds, the call returns `default`. Without a timeout, it waits without a limit. As with
        `sleep`, the handler runs again from its first line after the wait.
        """
        return await _task_calls.wait_for(self._journal(), name, timeout, default=default)

    async def children(
        self,
        name: str,
        queue: QueueHandle | Name,
        items: Iterable[object],
        *,
        wait_timeout: Duration | None = None,
        **options: Unpack[ChildKeywords],
    ) -> list[Any]:
        """Adds a child job for each item, parks the job until all have ended, and returns their results in order.

        ```python
        async def count_words(job: slotcast.aio.Job):
            counts = await job.children("count", "lines", job.data.splitlines())
            return sum(counts)
        ```

        `queue` is the children's queue or its name. Each child is added only once, although the handler runs again from
        its first line after the wait. Unless all children are done, the call raises `ChildrenFailed`.

        The options `order`, `delay`, `at` and `timeout` are as in `Queue.add`, and apply to each child. An item is the
        child's data, or a `NewJob` with options of its own. `wait_timeout` limits the whole wait, in seconds, and by
        default there is no limit.
        """
        return await _task_calls.children(self._journal(), name, queue, items, wait_timeout, options)


@dataclass(frozen=True)
class DeadLetter:
    """A dead job, as `Queue.dead_letters` returns it."""

    id: str
    """The job's entry ID among the dead jobs. Pass it as `after` to read the next page."""
    job_id: str
    """The `id` that the job was added with, or its `entry_id` if it has none."""
    entry_id: str
    """The entry ID that the job had in the queue before it died."""
    data: Any
    """The job's decoded JSON, which has not passed the validator. It is `None` if the data is not JSON."""
    fields: dict[str, bytes]
    """The raw fields of the job's entry, including its data and its options."""
    reason: str
    """The reason why the job's last attempt failed."""
    deliveries: int
    """The number of attempts that the job has had."""
    at: datetime
    """The time at which the job died."""
    history: list[str]
    """The job's last failures as lines of text, each with the worker, the Unix time in milliseconds and the reason."""
    failure: Failure | None = field(default=None, kw_only=True)
    """The error that ended the job's last attempt, or `None` if the cluster has not stored one."""
    attempts: list[FailedAttempt] = field(default_factory=list, kw_only=True)
    """The job's last failed attempts, with the oldest first."""
    tenant: str | None = field(default=None, kw_only=True)
    """The tenant that the job was added with, or `None`."""


class Format[Data]:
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

    def read[AnyJob](self, attempt: Attempt, kind: type[AnyJob]) -> AnyJob:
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
        except Exception, SystemExit:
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
        raise ValueError(f"a job may have {FURTHER_FIELDS_MAX} additional fields, and this one has {len(fields)}")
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
