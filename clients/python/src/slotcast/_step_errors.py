"""The errors that a handler has got from its steps and children: which it has gone on past, and which it rethrows."""

import threading
from collections.abc import Iterable, Iterator

from ._generated.work_pb2 import CaughtError

_WALKED_MAX = 100_000


class StepErrors:
    """Any thread may use it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._pending: list[CaughtError] = []
        # Each item holds its error, so that no other object gets the same id.
        self._given: dict[int, tuple[BaseException, list[str]]] = {}
        self._cancelled_by: dict[str, list[str]] = {}

    def give(self, error: BaseException, names: Iterable[str], pending: CaughtError | None = None) -> None:
        """`names` are those of the call, and of the calls inside it that the error comes from."""
        with self._lock:
            self._given.setdefault(id(error), (error, []))[1].extend(names)
            if pending is not None:
                self._pending.append(pending)

    def blame(self, cancelled: Iterable[str], cause: str) -> None:
        """A TaskGroup cancels its other steps when one fails. They run again if that one does."""
        with self._lock:
            self._cancelled_by.setdefault(cause, []).extend(cancelled)

    def take_pending(self) -> list[CaughtError]:
        with self._lock:
            taken, self._pending = self._pending, []
            return taken

    def put_back(self, unsent: Iterable[CaughtError]) -> None:
        with self._lock:
            self._pending[:0] = unsent

    def names_in(self, error: BaseException) -> list[str]:
        """Returns the names of the calls whose errors are `error`, its explicit causes or members of its groups."""
        return list(dict.fromkeys(self._walk(error)))

    def rethrown(self, errors: Iterable[BaseException]) -> list[str]:
        """Leaves out the steps whose errors are pending, since nothing is stored for those."""
        names = [name for error in errors for name in self._walk(error)]
        names += [other for name in names for other in self._cancelled_by.get(name, ())]
        unstored = {each.name for each in self._pending if each.error}
        return [name for name in dict.fromkeys(names) if name not in unstored]

    def _walk(self, error: BaseException) -> Iterator[str]:
        found, seen = [error], set[int]()
        while found and len(seen) < _WALKED_MAX:
            if id(each := found.pop()) in seen:
                continue
            seen.add(id(each))
            if given := self._given.get(id(each)):
                yield from given[1]
                continue
            found += each.exceptions if isinstance(each, BaseExceptionGroup) else ()
            found += () if each.__cause__ is None else (each.__cause__,)
