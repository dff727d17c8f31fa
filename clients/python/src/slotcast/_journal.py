"""The steps, sleeps, signals and children of one attempt, as its handler sees them. Any thread may use them."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import inspect
import itertools
import math
import os
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from concurrent.futures import Future
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal, Protocol, TypedDict

from . import _json
from ._arguments import Duration, Name, check_callable, milliseconds, seconds
from ._calls import complete
from ._errors import Parked, ReplyError, UnrecoverableError
from ._generated.work_pb2 import CellAnswer, CellRequest
from ._new_job import NewJob
from ._process import end_if_child
from ._settings import refuse_options

# An error is a result too, since asyncio would log an exception that a cancelled caller has left behind.
Answer = CellAnswer | Exception

_PARKED = "the job is parked, and its handler runs again when the wait is over"

# Each step whose function is running here collects the names that the calls inside it may park for.
_ENCLOSING_STEPS: ContextVar[tuple[set[str], ...]] = ContextVar("slotcast_steps", default=())


class QueueHandle(Protocol):
    """A queue of either API."""

    @property
    def name(self) -> str: ...


class ChildKeywords(TypedDict, total=False):
    """The options of `Job.children` that apply to each child. They have the same meaning as in `Queue.add`."""

    order: str | None
    delay: Duration | None
    at: datetime | float | None
    timeout: Duration | None


@dataclass(frozen=True, kw_only=True)
class ChildOutcome:
    """The outcome of one child job, as `ChildrenFailed` lists it."""

    state: Literal["done", "dead", "removed", "lost", "timeout"]
    """The way in which the child has ended. Every state except `"done"` is a failure.

    `"lost"` means that its queue no longer has the child, or has dropped its result. `"timeout"` means that the child
    had not ended when the parent's `wait_timeout` passed.
    """
    result: Any = None
    """The child's result if it is done, and otherwise `None`."""
    error: str | None = None
    """The reason why the child is not done, or `None` if it is done."""
    id: str = ""
    """The `id` that the child has in its queue."""


class ChildrenFailed(UnrecoverableError):
    """`Job.children` raises this if at least one child has ended without being done.

    The parent job is dead at once, unless its handler catches the exception.
    """

    _slotcast_meaning = UnrecoverableError._slotcast_meaning

    def __init__(self, text: str, outcomes: Iterable[ChildOutcome] = ()) -> None:
        super().__init__(text)
        self.outcomes = list(outcomes)
        """The outcome of each child, in the order of the items."""


class PermanentReplyError(ReplyError, UnrecoverableError):
    """A node has refused a step or a wait, and no retry would help, for example because a name is used twice.

    The job is dead at once, unless its handler catches the exception.
    """

    _slotcast_meaning = UnrecoverableError._slotcast_meaning


class Journal:
    """A subclass finds the answers."""

    def __init__(self) -> None:
        self.parked: list[str] = []
        """The names that have got the answer `park`."""
        self._pid = os.getpid()
        self._numbers = itertools.count(1)
        self._under_way: set[Future[Any]] = set()
        self._steps: set[asyncio.Task[object]] = set()

    def _send(self, request: CellRequest, answer: Future[Answer]) -> None:
        raise NotImplementedError

    def _write_children(self, request: CellRequest, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
        raise NotImplementedError

    def _start(self, step: Coroutine[Any, Any, object]) -> asyncio.Task[object]:
        return asyncio.create_task(step)

    def sleep(self, name: str, duration: Duration) -> Future[Answer]:
        request = self._request(name)
        request.sleep.FromMilliseconds(_wait_ms(duration, "the time of a sleep"))
        return self._ask(request)

    def wait_for(self, name: str, timeout: Duration | None) -> Future[Answer]:
        request = self._request(name)
        request.signal.SetInParent()
        if timeout is not None and timeout != math.inf:
            request.signal.timeout.FromMilliseconds(_wait_ms(timeout, "timeout"))
        return self._ask(request)

    def children(
        self, name: str, queue: QueueHandle | Name, items: Iterable[object], wait: Duration | None, of_all: Any
    ) -> Future[Answer]:
        refuse_options("children", [option for option in of_all if option not in ChildKeywords.__optional_keys__])
        if isinstance(items, str | bytes | Mapping):
            raise TypeError(f"children() takes a list with an item for each child, not a {type(items).__name__}")
        request = self._request(name)
        if wait is not None and wait != math.inf:
            request.children.timeout.FromMilliseconds(_wait_ms(wait, "wait_timeout"))
        self._write_children(request, queue, [_child_of(item, of_all) for item in items])
        return self._ask(request)

    def step_in_thread(self, name: str, function: Callable[[], object]) -> Any:
        check_callable(function, "the function of a step")
        request = self._request(name)
        with self._running():
            request.step = True
            if (answer := answer_in_thread(self._ask(request))).empty:
                with self._inside_step():
                    result = function()
                if inspect.iscoroutine(result):
                    result.close()
                    raise TypeError("an async step needs slotcast.aio.connect()")
                answer = answer_in_thread(self._store(request, result))
            return value_of(answer)

    async def step_in_task(self, name: str, function: Callable[[], object]) -> Any:
        """A step has a task of its own, since a TaskGroup cancels its other tasks when one of them parks."""
        check_callable(function, "the function of a step")
        with _quiet_if_parked():
            request = self._request(name)
            with self._running():
                self._steps.add(task := self._start(self._step(request, function)))
                task.add_done_callback(self._steps.discard)
                try:
                    await asyncio.wait([task])
                except asyncio.CancelledError:
                    await self._outlast(task)
                    raise
            if isinstance(end := task.result(), BaseException):
                raise end
            assert isinstance(end, CellAnswer)
            return value_of(end)

    def cancel_steps(self) -> None:
        for task in self._steps:
            task.cancel()

    def settle_thread(self) -> None:
        """Waits for what the handler has left under way. Raises Parked if the job parks, however it has ended."""
        while self._pid == os.getpid() and (rest := self._unfinished()):
            concurrent.futures.wait(rest)
        self._raise_if_parked()

    async def settle_task(self, error: BaseException | None) -> None:
        """Like `settle_thread`. `error` is what the handler has raised."""
        if isinstance(error, KeyboardInterrupt | GeneratorExit) or self._pid != os.getpid():
            return
        while rest := [*self._steps, *map(asyncio.wrap_future, self._unfinished())]:
            await asyncio.wait(rest)
        self._raise_if_parked()

    async def _step(self, request: CellRequest, function: Callable[[], object]) -> CellAnswer | BaseException:
        """It returns its error, since a SystemExit that leaves a task would stop the loop."""
        try:
            request.step = True
            if (answer := _checked(await asyncio.wrap_future(self._ask(request)))).empty:
                with self._inside_step():
                    result = await complete(function())
                answer = _checked(await asyncio.wrap_future(self._store(request, result)))
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            end_if_child(self._pid, error)
            return error
        return answer

    async def _outlast(self, step: asyncio.Task[object]) -> None:
        """The step's caller was cancelled. It waits all the same, so that it does not close what the step uses."""
        if not self.parked:
            step.cancel()
        await asyncio.wait([step])

    def _request(self, name: str) -> CellRequest:
        if not isinstance(name, str):
            raise TypeError(f"the name must be a str, not {type(name).__name__}")
        awaited = self.parked[:1]
        for names in _ENCLOSING_STEPS.get():
            names.update(awaited or [name])
        if awaited:
            raise Parked(_PARKED)
        return CellRequest(call=next(self._numbers), name=name)

    @contextlib.contextmanager
    def _inside_step(self) -> Iterator[None]:
        """A step parks with any call inside it, or a function that catches Parked would store its fallback for good."""
        names: set[str] = set()
        token = _ENCLOSING_STEPS.set((*_ENCLOSING_STEPS.get(), names))
        try:
            yield
        finally:
            with contextlib.suppress(ValueError):  # the collector closes an abandoned task in another context
                _ENCLOSING_STEPS.reset(token)
        if not names.isdisjoint(self.parked):
            raise Parked(_PARKED)

    def _store(self, step: CellRequest, result: object) -> Future[Answer]:
        try:
            written = b"" if result is None else _json.dump(result, f"the result of the step {step.name!r}")
        except (TypeError, ValueError) as error:
            raise UnrecoverableError(str(error)) from None
        return self._ask(CellRequest(call=step.call, name=step.name, result=written))

    def _ask(self, request: CellRequest) -> Future[Answer]:
        answer = self._begin()
        try:
            self._send(request, answer)
        except Exception as error:
            answer.set_result(error)
        return answer

    def _begin(self) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_running_or_notify_cancel()  # a cancelled caller then leaves it alone
        self._under_way.add(future)
        future.add_done_callback(self._under_way.discard)
        return future

    @contextlib.contextmanager
    def _running(self) -> Iterator[None]:
        end = self._begin()
        try:
            yield
        finally:
            end.set_result(None)

    def _unfinished(self) -> list[Future[Any]]:
        return [future for future in self._under_way.copy() if not future.done()]

    def _raise_if_parked(self) -> None:
        if self.parked:
            raise Parked(_PARKED)


def answer_in_thread(answer: Future[Answer]) -> CellAnswer:
    return _checked(answer.result())


async def answer_in_task(ask: Callable[..., Future[Answer]], *args: object) -> CellAnswer:
    with _quiet_if_parked():
        return _checked(await asyncio.wrap_future(ask(*args)))


def value_of(answer: CellAnswer) -> Any:
    return _json.load(answer.value or b"null", "the stored value")


def signal_of(answer: CellAnswer, after_timeout: object) -> Any:
    """A stub can send a signal without a value, which must not look like a timeout."""
    return after_timeout if answer.empty else _json.load(answer.value or b"true", "the stored value")


def results_of(answer: CellAnswer) -> list[Any]:
    given = answer.children.outcomes
    results = [_json.load(each.result or b"null", "the result of a child") for each in given]
    if not answer.children.failure:
        return results
    outcomes = (
        ChildOutcome(state=each.state, result=result, error=each.error or None, id=each.id)  # type: ignore[arg-type]
        for each, result in zip(given, results, strict=True)
    )
    raise ChildrenFailed(answer.children.failure, outcomes)


def _wait_ms(duration: Duration, what: str) -> int:
    """A time such as `due_at - time.time()` is negative when the handler runs again, so that counts as 0."""
    return milliseconds(max(0, seconds(duration, what, -math.inf)), what)


def _checked(answer: Answer) -> CellAnswer:
    if isinstance(answer, Exception):
        raise answer
    if answer.park:
        raise Parked(_PARKED)
    if answer.HasField("error"):
        raise (PermanentReplyError if answer.permanent else ReplyError)(answer.error.text, reason=answer.error.reason)
    return answer


@contextlib.contextmanager
def _quiet_if_parked() -> Iterator[None]:
    """A parked handler awaits none of its other tasks, and asyncio would log that nobody has seen their errors."""
    try:
        yield
    except Parked:
        if task := asyncio.current_task():
            task.add_done_callback(lambda task: task.cancelled() or task.exception())
        raise


def _child_of(item: object, of_all: dict[str, Any]) -> NewJob:
    if not isinstance(item, NewJob):
        return NewJob(item, **of_all)
    has_time = item.delay is not None or item.at is not None
    unset = [name for name in of_all if getattr(item, name) is None and not (has_time and name in ("delay", "at"))]
    # The broker keeps the result of every child.
    return dataclasses.replace(item, keep_result=False, **{name: of_all[name] for name in unset})
