"""Context managers that leave the error of a step as it is."""

import contextlib
from collections.abc import Callable, Generator


def block[**Args, Value](
    function: Callable[Args, Generator[Value]],
) -> Callable[Args, contextlib.AbstractContextManager[Value, None]]:
    """Like `contextlib.contextmanager`, which sets `__traceback__` and so fails on a frozen dataclass.

    The generator must not swallow an error.
    """
    return lambda *args, **options: _Block(function(*args, **options))


class _Block[Value]:
    def __init__(self, generator: Generator[Value]) -> None:
        self._generator = generator

    def __enter__(self) -> Value:
        return next(self._generator)

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is None:
            next(self._generator, None)
            return
        try:
            self._generator.throw(error)
        except BaseException as raised:
            # A generator turns StopIteration into the cause of a RuntimeError.
            if raised is not error and not (isinstance(error, StopIteration) and raised.__cause__ is error):
                raise
            BaseException.__setattr__(error, "__traceback__", traceback)
