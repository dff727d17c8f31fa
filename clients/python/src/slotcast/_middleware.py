"""Middleware: context managers around the adding and the handling of each job."""

import contextlib
import contextvars
import inspect
from collections.abc import Callable, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from types import TracebackType
from typing import Any

from . import _task_calls, _thread_calls
from ._calls import complete
from ._errors import log
from ._job import BaseJob
from ._journal import Journal
from ._new_job import NewJob
from ._router import Added

Handler = Callable[[Any], object]

_ASYNC_ADDING = "adding() cannot be async, since jobs must keep the order of their calls"
_ASYNC_HANDLING = "an async handling() needs slotcast.aio.connect()"


@dataclass(slots=True)
class Adding:
    """A job that is being added, as `Middleware.adding` receives it."""

    queue: str
    """The name of the queue to which the job is added."""
    job: NewJob
    """The job's data and options."""
    fields: dict[str, str] = field(default_factory=dict)
    """Up to 64 additional fields to store with the job, which a middleware may set before its `yield`.

    A schedule does not store them.
    """
    added: Added | None = None
    """The result of the add, once the job is stored. It stays `None` for a child, which the cluster adds later."""
    address: str = ""
    """The first address that the client was given, as `host:port`."""


@dataclass(slots=True)
class Handling:
    """An attempt of a job, as `Middleware.handling` receives it."""

    job: BaseJob[Any]
    """The job that the handler receives."""
    group: str
    """The name of the worker's group."""
    fields: dict[str, str]
    """The additional fields that were stored with the job, such as those of `Adding.fields`."""
    result: Any = None
    """What the handler has returned. It is `None` until then."""
    address: str = ""
    """The first address that the client was given, as `host:port`."""


class Middleware:
    """The base class for code that runs around the adding of each job, and around each attempt.

    ```python
    class Logging(slotcast.Middleware):
        @contextlib.contextmanager
        def handling(self, handling: slotcast.Handling):
            print("starting", handling.job.id)
            yield
            print("finished with", handling.result)

    client = slotcast.connect("127.0.0.1:7101", middleware=[Logging()])
    ```

    Override `adding`, `handling` or both. A middleware cannot suppress an error: the add or the attempt fails even if
    you catch the exception.
    """

    def adding(self, adding: Adding, /) -> AbstractContextManager[object]:
        """Returns a context manager that surrounds the adding of one job, in the caller's thread or task.

        It also runs for children, and for jobs that go into the outbox. If it raises an exception when it is entered,
        the job is not added. An exception when it is left is only logged, because the job has been sent by then.
        """
        return nullcontext()

    def handling(self, handling: Handling, /) -> AbstractContextManager[object] | AbstractAsyncContextManager[object]:
        """Returns a context manager that surrounds one attempt, in the handler's thread or task.

        An exception that it raises counts as raised by the handler. With `slotcast.aio`, the context manager may be
        asynchronous.
        """
        return nullcontext()


class Chain:
    """A client's middleware, the outermost first."""

    def __init__(self, middleware: Sequence[Middleware], address: str = "") -> None:
        if not isinstance(middleware, Sequence):
            raise TypeError(f"middleware must be a list, not {type(middleware).__name__}")
        for each in middleware:
            _check(each)
        self.address = address
        self.adding = [each.adding for each in middleware if _overrides(each, "adding")]
        self._handling = [each.handling for each in middleware if _overrides(each, "handling")]

    def around_thread(self, handler: Handler, group: str) -> Handler:
        if not self._handling:
            return handler
        if any(map(_is_async, self._handling)):
            raise TypeError(_ASYNC_HANDLING)

        def run(handling: Handling, depth: int) -> None:
            if depth == len(self._handling):
                try:
                    handling.result = handler(handling.job)
                except BaseException as error:
                    if journal := _journal_of(handling):
                        _thread_calls.settle(journal, error)
                    raise
                if journal := _journal_of(handling):
                    _thread_calls.settle(journal, None)
                return
            hook = self._handling[depth]
            with _Blame(hook), _blocking(hook(handling), _ASYNC_HANDLING), _Witness(handling) as inner:
                run(handling, depth + 1)
            inner.raise_again()

        def wrapped(job: BaseJob[Any]) -> object:
            run(handling := Handling(job, group, job._fields(), address=self.address), 0)
            return handling.result

        return wrapped

    def around_task(self, handler: Handler, group: str) -> Handler:
        if not self._handling:
            return handler

        async def run(handling: Handling, depth: int) -> None:
            if depth == len(self._handling):
                try:
                    handling.result = await complete(handler(handling.job))
                except BaseException as error:
                    if journal := _journal_of(handling):
                        await _task_calls.settle(journal, error)
                    raise
                if journal := _journal_of(handling):
                    await _task_calls.settle(journal, None)
                return
            with _Blame(hook := self._handling[depth]):
                if isinstance(manager := hook(handling), AbstractAsyncContextManager):
                    async with manager:
                        with _Witness(handling) as inner:
                            await run(handling, depth + 1)
                else:
                    with _blocking(manager, _ASYNC_HANDLING), _Witness(handling) as inner:
                        await run(handling, depth + 1)
            inner.raise_again()

        async def wrapped(job: BaseJob[Any]) -> object:
            await run(handling := Handling(job, group, job._fields(), address=self.address), 0)
            return handling.result

        return wrapped


class OpenAdding:
    """The middleware around one new job.

    The jobs of `add_many` overlap in one thread, so each has its own copy of the caller's context variables.
    """

    def __init__(self, adding: Adding) -> None:
        self.adding = adding
        self.context = contextvars.copy_context()
        self._entered: list[tuple[object, AbstractContextManager[object]]] = []

    def enter(self, chain: Chain) -> None:
        for hook in chain.adding:
            manager = _blocking(self.context.run(hook, self.adding), _ASYNC_ADDING)
            with _Blame(hook):
                self.context.run(manager.__enter__)
            self._entered.append((hook, manager))

    def leave(self, error: BaseException | None) -> None:
        frames = None if error is None else error.__traceback__
        while self._entered:
            hook, manager = self._entered.pop()
            try:
                with _Blame(hook):
                    self.context.run(manager.__exit__, None if error is None else type(error), error, frames)
            except Exception as second:
                if second is not error:
                    log.exception("a middleware has failed after a job was sent to %r", self.adding.queue)
            if error is not None:
                error.__traceback__ = frames  # the jobs of a batch share their error


class _Blame:
    """Names the middleware whose generator does not yield exactly once, which the error of contextlib leaves out."""

    def __init__(self, hook: object) -> None:
        self._hook = hook

    def __enter__(self) -> None:
        pass

    def __exit__(self, _: object, error: BaseException | None, frames: TracebackType | None) -> None:
        # An error of the middleware's own code, or of the handler's, has further frames.
        callee = frames.tb_next if frames else None
        if (
            type(error) is RuntimeError
            and callee
            and not callee.tb_next
            and callee.tb_frame.f_globals is vars(contextlib)
        ):
            name = getattr(self._hook, "__qualname__", str(self._hook)).rpartition("<locals>.")[2]
            error.args = (f"the middleware {name}() must yield exactly once: {error}",)


class _Witness:
    """Remembers an error that a middleware may swallow, which would acknowledge a job that has failed."""

    _error: BaseException | None = None

    def __init__(self, handling: Handling) -> None:
        self._attempt = handling.job._attempt

    def __enter__(self) -> _Witness:
        return self

    def __exit__(self, _: object, error: BaseException | None, frames: object) -> None:
        self._error = error
        if error is not None and self._attempt and self._attempt.failed_in is None:
            self._attempt.failed_in = contextvars.copy_context()

    def raise_again(self) -> None:
        if self._error is not None:
            raise self._error


def _journal_of(handling: Handling) -> Journal | None:
    """A journal settles inside of the middleware, which then sees Parked, whatever the handler has made of it."""
    return attempt.journal if (attempt := handling.job._attempt) else None


def _check(middleware: object) -> None:
    if not isinstance(middleware, Middleware):
        raise TypeError(f"each middleware must be an instance of slotcast.Middleware, not {middleware!r}")
    name = type(middleware).__name__
    if not _overrides(middleware, "adding") and not _overrides(middleware, "handling"):
        raise TypeError(f"the middleware {name} must override adding(), handling() or both")
    if _is_async(middleware.adding):
        raise TypeError(f"{name}.{_ASYNC_ADDING}")
    for method in ("adding", "handling"):
        if inspect.isgeneratorfunction(hook := getattr(middleware, method)):
            raise TypeError(f"{name}.{method}() needs @contextlib.contextmanager")
        if inspect.isasyncgenfunction(hook) or inspect.iscoroutinefunction(hook):
            raise TypeError(f"{name}.{method}() needs @contextlib.asynccontextmanager, and one yield")


def _overrides(middleware: Middleware, method: str) -> bool:
    return getattr(getattr(middleware, method), "__func__", None) is not getattr(Middleware, method)


def _is_async(hook: Callable[..., object]) -> bool:
    return inspect.isasyncgenfunction(hook := inspect.unwrap(hook)) or inspect.iscoroutinefunction(hook)


def _blocking(manager: object, if_async: str) -> AbstractContextManager[object]:
    if isinstance(manager, AbstractContextManager):
        return manager
    if isinstance(manager, AbstractAsyncContextManager):
        raise TypeError(if_async)
    raise TypeError(f"a middleware must return a context manager, not {type(manager).__name__}")
