"""A job, and the entry that holds it."""

import asyncio
import contextlib
import inspect
import logging
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Generic, Protocol, TypeVar

from . import _json
from ._arguments import Word, decode, encode
from ._errors import UnrecoverableError
from ._holdings import Held

Data = TypeVar("Data")
AnyJob = TypeVar("AnyJob")

log = logging.getLogger("slotcast")
_OWN_FIELDS = ("data", "id", "order")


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


@dataclass(frozen=True)
class Job(BaseJob[Data]):
    lost: asyncio.Event
    """Set when the lease is lost: another worker may have the job."""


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


class Format(Generic[Data]):
    """Writes and reads the fields of a queue's entries."""

    def __init__(self, validator: Callable[[Any], Data] | None, propagator: Propagator | None) -> None:
        if inspect.iscoroutinefunction(validator):
            raise TypeError("the validator cannot be async")
        self._validator = validator
        self._propagator = propagator

    def write_data(self, data: object) -> bytes:
        written = _json.dump(data)
        if self._validator:
            self._validator(_json.load(written))  # what a worker will see
        return written

    def write_context(self) -> list[Word]:
        carrier: dict[str, str] = {}
        if self._propagator:
            self._propagator.inject(carrier)
        return [word for field in carrier.items() if field[0] not in _OWN_FIELDS for word in field]

    def read(self, held: Held, job: Callable[..., AnyJob], lost: object) -> AnyJob:
        """Raises UnrecoverableError if no handler could use the entry."""
        if "data" not in held.fields:
            raise UnrecoverableError("the entry has no field data")
        try:
            data = _json.load(held.fields["data"])
        except ValueError as error:
            raise UnrecoverableError(str(error)) from None
        try:
            data = self._validator(data) if self._validator else data
        except Exception as error:
            raise UnrecoverableError(f"the data is not valid: {text_of(error)}") from None
        job_id = decode(held.fields.get("id", b"")) or held.id
        return job(data, job_id, held.id, held.delivery or 1, self._read_context(held), lost)

    def _read_context(self, held: Held) -> object:
        if not self._propagator:
            return None
        try:
            return self._propagator.extract({k: decode(v) for k, v in held.fields.items() if k not in _OWN_FIELDS})
        except Exception:
            log.exception("the trace context of job %s is unreadable", held.id)
            return None


def text_of(error: BaseException) -> str:
    with contextlib.suppress(Exception):
        return str(error) or type(error).__name__
    return type(error).__name__


def read_dead_letter(letter_id: str, words: list[str]) -> tuple[dict[str, str], DeadLetter]:
    """Returns its notes too. The last note counts the others, so the job's own fields may have any names."""
    pairs = list(zip(words[::2], words[1::2], strict=True))
    name, count = pairs[-1]
    own = len(pairs) - (int(count) + 1 if name == "@notes" and count.isdecimal() else 0)
    notes = dict(pairs[own:])
    fields = {name: encode(value) for name, value in reversed(pairs[:own])}
    data = None
    with contextlib.suppress(ValueError):
        data = _json.load(fields.get("data", b""))
    return notes, DeadLetter(
        id=letter_id,
        job_id=decode(fields.get("id", b"")) or notes.get("@id", ""),
        entry_id=notes.get("@id", ""),
        data=data,
        fields=fields,
        reason=notes.get("@reason", ""),
        deliveries=int(notes.get("@deliveries", 0)),
        at=datetime.fromtimestamp(int(notes.get("@at", 0)) / 1000, UTC),
        history=notes.get("@history", "").splitlines(),
    )
