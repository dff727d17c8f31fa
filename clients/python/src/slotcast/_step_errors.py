"""The errors that a handler has got from its steps and children: which it has gone on past, and which it rethrows."""

import threading
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ._generated.work_pb2 import CaughtError, CellRequest

_WALKED_MAX = 100_000
# A request must fit into a frame. The next one carries the rest.
_CAUGHT_BYTES_MAX = 2**24


class _Given(NamedTuple):
    error: BaseException  # it is held, so that no other object gets the same id
    names: list[str]
    within: Sequence[int]


class StepErrors:
    """Any thread may use it. A call is known by its first request."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pending: dict[str, tuple[CaughtError, Sequence[int]]] = {}
        self._never_stored: set[str] = set()
        self._given: dict[int, list[_Given]] = {}
        self._cancelled_by: dict[str, list[str]] = {}
        self._cancelled_by_group: list[tuple[list[str], list[BaseException]]] = []

    def give(self, error: BaseException, call: CellRequest, nested: list[str], new: CaughtError | None = None) -> None:
        """`nested` names the calls inside this one that the error comes from."""
        with self._lock:
            self._given.setdefault(id(error), []).append(_Given(error, [call.name, *nested], call.within))
            if new is not None:
                self._pending[call.name] = new, call.within

    def note_replaced(self, raised: BaseException | None) -> None:
        """A branch that raises another error while the step's is pending has not gone on past that one."""
        if raised is None or self.has_error_of_call(raised):
            return
        with self._lock:
            if (given := self._given.get(id(raised.__context__))) and given[-1].names[0] in self._pending:
                self._given[id(raised)] = [given[-1]._replace(error=raised)]

    def blame(self, cancelled: Iterable[str], cause: str) -> None:
        """A TaskGroup cancels its other steps when one fails. They run again if that one does."""
        with self._lock:
            self._cancelled_by.setdefault(cause, []).extend(cancelled)

    def blame_group(self, cancelled: list[str], errors: list[BaseException]) -> None:
        """The same holds if the TaskGroup has failed outside of steps. It may still add to its `errors`."""
        with self._lock:
            self._cancelled_by_group.append((cancelled, errors))

    def drop_inside(self, step: CellRequest) -> None:
        """The end of a step stands for all that has happened inside it."""
        with self._lock:
            for name, (caught, within) in list(self._pending.items()):
                if step.call in within:
                    del self._pending[name]
                    self._never_stored.update([name] if caught.error else [])

    def pending(self) -> list[CaughtError]:
        with self._lock:
            found, size = [], 0
            for caught, _ in self._pending.values():
                if (size := size + len(caught.error)) <= _CAUGHT_BYTES_MAX:
                    found.append(caught)
            return found

    def note_sent(self, caught: Iterable[CaughtError]) -> None:
        with self._lock:
            for each in caught:
                self._pending.pop(each.name, None)

    def has_error_of_call(self, error: BaseException) -> bool:
        return any(True for _ in self._walk(error, None, set()))

    def recorded_in(self, errors: Sequence[BaseException], step: CellRequest | None = None) -> list[str]:
        """Names the calls, inside `step` if it is given, whose errors are among these and may be stored."""
        parts: set[int] = set()
        names = [name for error in errors for name in self._walk(error, step, parts)]
        with self._lock:
            names += [other for name in names for other in self._cancelled_by.get(name, ())]
            for cancelled, of_group in self._cancelled_by_group:
                names += cancelled if not parts.isdisjoint(map(id, of_group)) else ()
            # An earlier run may have caught the error of children, although it is pending again.
            unstored = self._never_stored | {name for name, (caught, _) in self._pending.items() if caught.error}
        return [name for name in dict.fromkeys(names) if name not in unstored]

    def _walk(self, error: BaseException, step: CellRequest | None, seen: set[int]) -> Iterator[str]:
        """It follows explicit causes and groups. Several steps may raise one object, so the latest counts."""
        found = [error]
        while found and len(seen) < _WALKED_MAX:
            if id(each := found.pop()) in seen:
                continue
            seen.add(id(each))
            if given := [one for one in self._given.get(id(each), ()) if step is None or step.call in one.within]:
                yield from given[-1].names
                continue
            found += each.exceptions if isinstance(each, BaseExceptionGroup) else ()
            found += () if each.__cause__ is None else (each.__cause__,)
