"""The steps, sleeps, signals and children of one attempt. Any thread may use them.

This module has the rules. `_thread_calls` and `_task_calls` wait for the answers in their own ways.
"""

import asyncio
import contextlib
import itertools
import os
import sys
import threading
from collections.abc import Coroutine, Generator, Iterable
from concurrent.futures import Future
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from . import _clock, _json
from ._answers import Answer, ChildrenFailed, error_of, results_of, value_of
from ._arguments import Duration, Name
from ._blocks import block
from ._classes import ErrorClasses
from ._errors import Parked, SlotcastError, UnrecoverableError, is_retry_later, text_of, without_parked
from ._generated.work_pb2 import CaughtError, CellAnswer, CellRequest, JobOutcome
from ._new_job import NewJob
from ._recap import NEVER_STORED
from ._recorded_error import NEVER_RECORDED, Record, read_error, write_error
from ._step_errors import StepErrors
from ._task_groups import TaskGroups
from ._turns import Pauses, Turn, Turns, running_future
from ._unseen import Branches, current_branch, when_branch_ends
from ._waits import QueueHandle, children_of, write_sleep, write_timeout

_PARKED = "the job is parked, and its handler runs again when the wait is over"
_DROPPED = "the handler has ended without this wait"
# Code that has outlasted a wait gets more time than a late call, since it may be slower in the next run.
_OUTLASTING_SECONDS = 1

_ENCLOSING_STEP: ContextVar[Call | None] = ContextVar("slotcast_step", default=None)


@dataclass(eq=False)
class Call:
    """One call of `step`, `sleep`, `wait_for` or `children`."""

    journal: Journal
    first: CellRequest
    step: Call | None
    """The step whose function makes this call."""
    turns: Turns
    turn: Turn
    answer: Future[Answer] = field(default_factory=running_future)
    """That of its latest request."""
    left: Future[None] = field(default_factory=running_future)
    """It is done once the call is no longer open."""
    inner: Turns | None = None
    branches: Branches = field(default_factory=Branches)
    """Those that the function of this step has started."""
    has_calls: bool = False
    interruption: BaseException | None = None
    """A call inside this step has parked or closed the journal, so what its function makes of that is not stored."""
    is_dropped: bool = False
    group_errors: list[list[BaseException]] = field(default_factory=list)
    """Those of each TaskGroup that has cancelled this step."""

    @property
    def name(self) -> str:
        return self.first.name

    @property
    def previous(self) -> str:
        return self.turns.previous(self.turn)


class Journal:
    """A subclass finds the answers."""

    def __init__(self) -> None:
        self.parked: list[str] = []
        """The names that have got the answer `park`."""
        self.errors = StepErrors()
        self.branches = Branches()
        self.groups = TaskGroups()
        self.tasks: set[asyncio.Task[Any]] = set()
        """Those of the steps of an asyncio handler."""
        self.stopped: Future[None] = running_future()
        """It is done once the job parks, or its attempt fails."""
        self.changed: Future[None] = running_future()
        """It is done, and replaced, whenever a call begins or ends."""
        self.pid = os.getpid()
        self.began_at = _clock.now()
        self._lock = threading.RLock()
        self._numbers = itertools.count(1)
        self._pauses = Pauses()
        self._turns = Turns(self._pauses)
        self._open: dict[int, Call] = {}
        self._timed_out: list[tuple[asyncio.Task[Any], str]] = []
        self._closed_by: BaseException | None = None
        self._failure: BaseException | None = None
        self._thrown: list[BaseException] = []
        self._runs_again = False
        self._parked_at: float | None = None  # only until a late branch is reported
        self._parked_calls: list[Call] = []
        self._got_parked: set[object] = set()
        self._cut_off: set[asyncio.Future[Any]] = set()

    def _send(self, request: CellRequest, answer: Future[Answer]) -> None:
        raise NotImplementedError

    def _write_children(self, request: CellRequest, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
        raise NotImplementedError

    def _report_late(self, cell: str, seconds: float) -> None:
        """A branch has made a call so long after the wait `cell` has parked."""

    async def paced[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        return await work

    # The handler begins a call.

    def step(self, name: str) -> Call:
        request = self._request(name)
        request.step = True
        return self._begin(request)

    def sleep(self, name: str, duration: Duration) -> Call:
        write_sleep(request := self._request(name), duration)
        return self._begin(request)

    def wait_for(self, name: str, timeout: Duration | None) -> Call:
        write_timeout((request := self._request(name)).signal, timeout, "timeout")
        return self._begin(request)

    def children(
        self, name: str, queue: QueueHandle | Name, items: Iterable[object], wait: Duration | None, of_all: Any
    ) -> Call:
        write_timeout((request := self._request(name)).children, wait, "wait_timeout")
        self._write_children(request, queue, children_of(items, of_all))
        return self._begin(request)

    def _request(self, name: str) -> CellRequest:
        if not isinstance(name, str):
            raise TypeError(f"the name must be a str, not {type(name).__name__}")
        for task, what in self._timed_out:
            if not task.done() and not task.cancelling():  # a timeout takes its cancellation back
                self.close(SlotcastError(f"a timeout of asyncio has cancelled {what}"))
        if self._closed_by is not None:
            raise _interrupt(self._enclosing_step(), self._closed_by)
        if self.parked:
            self._note_late(0)
            raise _interrupt(self._enclosing_step(), Parked(_PARKED))
        return CellRequest(call=next(self._numbers), name=name)

    def _note_outlasting(self, error: BaseException | None, step: Call | None) -> None:
        """A function may end without having seen Parked, because its wait had lost a race or was not awaited yet."""
        if not self.parked or self._runs_again or _comes_from_parked(error):
            return
        if error is not None and (_comes_from_parked(error.__context__) or self.errors.has_error_of_call(error)):
            return
        parked = [call for call in self._parked_calls if step is None or step.first.call in call.first.within]
        if parked and (error is not None or all(call.previous for call in parked)):
            self._note_late(_OUTLASTING_SECONDS)

    def watch_cut_off(self, awaiting: Iterable[asyncio.Future[Any]]) -> None:
        """A `gather` that has raised Parked swallows the later errors of its items, so another run must meet them."""

        def note_end(task: asyncio.Future[Any]) -> None:
            if task._exception is not None and not _comes_from_parked(task._exception):
                self._note_late(_OUTLASTING_SECONDS)

        for future in awaiting:
            if self.parked and future not in self._cut_off:
                self._cut_off.add(future)
                for task in getattr(future, "_children", ()):
                    if not task.done():
                        task.add_done_callback(note_end)

    def _note_late(self, margin: float) -> None:
        """A caller that has not caught Parked is a branch that the wait has cut off."""
        if current_branch() in self._got_parked or _comes_from_parked(sys.exception()):
            return
        with self._lock:
            parked_at, self._parked_at = self._parked_at, None
        if parked_at is not None:
            self._report_late(self.parked[0], _clock.now() - parked_at + margin)

    def note_raised(self, error: BaseException) -> None:
        """A call raises this error in the caller's thread or task."""
        if isinstance(error, Parked):
            self._got_parked.add(current_branch())
        elif isinstance(error, Exception):
            self.branches.watch(error)
            when_branch_ends(self.errors.note_replaced)
            if step := self._enclosing_step():
                step.branches.watch(error)

    def _enclosing_step(self) -> Call | None:
        step = _ENCLOSING_STEP.get()
        return step if step and step.journal is self else None

    def _begin(self, request: CellRequest) -> Call:
        step = self._enclosing_step()
        # Under the lock, no later call overtakes the errors that this one carries.
        with self._lock:
            turns = step.inner if step and step.inner else self._turns
            call = self._open[request.call] = Call(self, request, step, turns, turns.begin())
            request.within.extend([*step.first.within, step.first.call] if step else ())
            request.caught.extend(self.errors.pending())
            if self._ask(call, request):
                self.errors.note_sent(request.caught)
        if step:
            step.has_calls = True
        self._note_change()
        return call

    # The function of a step runs and ends.

    @block
    def inside(self, step: Call) -> Generator[None]:
        step.inner = Turns(self._pauses)
        token = _ENCLOSING_STEP.set(step)
        try:
            yield
        except Exception as error:
            self._note_outlasting(error, step)
            raise
        else:
            self._note_outlasting(None, step)
        finally:
            with contextlib.suppress(ValueError):  # the collector closes an abandoned task in another context
                _ENCLOSING_STEP.reset(token)

    def store(self, step: Call, result: object) -> Future[Answer]:
        if step.interruption is not None:
            raise step.interruption
        if unseen := step.branches.unseen():  # no later run would make those calls again
            raise unseen[0]
        try:
            written = b"" if result is None else _json.dump(result, f"the result of the step {step.name!r}")
        except (TypeError, ValueError) as error:
            raise UnrecoverableError(str(error)) from None
        return self._ask_again(step, CellRequest(result=written))

    def report_failure(self, step: Call) -> Future[Answer]:
        return self._ask_again(step, CellRequest(step=True, failed=True))

    def keep_error(self, step: Call, error: BaseException) -> None:
        """The step has failed in its turn."""
        if not isinstance(error, NEVER_RECORDED):
            self._keep(step, error, error, {})

    def keep_cancellation(self, step: Call, cancellation: BaseException, error: BaseException, notes: Record) -> None:
        """The step's caller has got `cancellation`, and its function has then ended with `error`."""
        self._keep(step, cancellation, error, notes)

    def _keep(self, step: Call, given: BaseException, error: BaseException, notes: Record) -> None:
        is_over = isinstance(step.answer.result(), BaseException) or self._closed_by is not None
        if is_over or step.interruption is not None or _comes_from_parked(error):
            return
        self.note_end(step)
        record = notes | {"nested": self.errors.recorded_in([error], step.first)}
        self.give(
            step, given, record, CaughtError(name=step.name, error=write_error(given, record), previous=step.previous)
        )

    def give(self, step: Call, error: BaseException, record: Record, new: CaughtError | None = None) -> None:
        """The handler gets the error of a step. No later run makes the calls inside it, so the record names them."""
        names = record.get("nested")
        nested = [name for name in names if isinstance(name, str)] if isinstance(names, list) else []
        self.errors.give(error, step.first, nested, new)
        if isinstance(cause := record.get("because"), str):
            self.errors.blame([step.name, *nested], cause)
        for errors in step.group_errors:
            self.errors.blame_group([step.name, *nested], errors)

    def note_end(self, step: Call) -> None:
        """The function of a step has ended. If the job parks already, its branch can only go on in another run."""
        if step.has_calls:
            self.errors.drop_inside(step.first)
        self._runs_again |= bool(self.parked)

    def forgotten_in(self, step: Call) -> list[Call]:
        """Returns the open steps and children that the function of `step` has left behind, but no loser of a race."""
        calls = [call for call in self._open.copy().values() if call.step is step and not call.previous]
        return [call for call in calls if call.first.step or call.first.HasField("children")]

    def hold_back_park(self, step: Call) -> tuple[Future[Answer], CellRequest]:
        """Begins a step that is never stored, since a node lets no wait park while a step runs.

        Returns its answer, and the request with which `release` then ends it.
        """
        number = next(self._numbers)
        request = CellRequest(call=number, name=f"{NEVER_STORED}{number}", step=True, within=step.first.within)
        self._send(request, answer := running_future())
        return answer, request

    def release(self, held: CellRequest) -> None:
        self._send(CellRequest(call=held.call, name=held.name, step=True, failed=True, within=held.within), Future())

    # The answers arrive, in the order in which the calls must end.

    def _ask_again(self, step: Call, request: CellRequest) -> Future[Answer]:
        request.call, request.name, request.previous = step.first.call, step.name, step.previous
        request.within.extend(step.first.within)
        step.answer = running_future()
        self._ask(step, request)
        return step.answer

    def _ask(self, call: Call, request: CellRequest) -> bool:
        """Returns whether the request is on its way."""
        arrival: Future[Answer] = Future()
        arrival.add_done_callback(lambda _: self._receive(call, request, arrival.result()))
        try:
            self._send(request, arrival)
        except Exception as error:
            arrival.set_result(error)
            return False
        return True

    def _receive(self, call: Call, request: CellRequest, answer: Answer) -> None:
        with self._lock:
            if isinstance(answer, CellAnswer) and answer.park:
                call.turns.follow(call.turn)
            elif isinstance(answer, CellAnswer):
                must_run = request.step and not request.failed and answer.empty
                if not must_run and not (request.HasField("result") and answer.HasField("error")):
                    call.turns.end(call.turn, call.name)
            if not call.is_dropped:
                call.answer.set_result(answer)

    def previous_of(self, number: int) -> str:
        return call.previous if (call := self._open.get(number)) else ""

    # The caller takes an answer.

    def check(self, call: Call, answer: Answer) -> CellAnswer:
        """Raises the error that the answer stands for, unless that is a recorded one."""
        if isinstance(answer, BaseException):
            raise answer
        if answer.park:
            with self._lock:
                if not call.is_dropped:
                    self._parked_at = self._parked_at if self.parked else _clock.now()
                    self.parked.append(call.name)
                    self._parked_calls.append(call)
                    self._stop()
            raise _interrupt(call.step, Parked(_DROPPED if call.is_dropped else _PARKED))
        if answer.HasField("error"):
            error = error_of(answer)
            raise _interrupt(call.step, self.close(error)) if answer.ends_attempt else error
        return answer

    def result_of(self, step: Call, answer: CellAnswer, function: object) -> Any:
        """It runs in the caller's frames, where a local class of the recorded error may be found."""
        if not answer.HasField("thrown"):
            return value_of(answer)
        record = record_in(answer)
        try:
            error = read_error(record, ErrorClasses(function))
        except Exception as why:
            title = f"{record.get('type')}: {record.get('message')}"[:400]
            how = f"has failed with an error that cannot be made again here ({title}): {text_of(why)}"
            raise self.diverge(step, how) from None
        self.give(step, error, record)
        raise error

    def results_of(self, call: Call, answer: CellAnswer) -> list[Any]:
        try:
            return results_of(answer)
        except ChildrenFailed as error:
            self.errors.give(error, call.first, [], CaughtError(name=call.name, previous=call.previous))
            raise

    def diverge(self, step: Call, how: str) -> BaseException:
        """The handler cannot take the path of its earlier run."""
        return _interrupt(step.step, self.close(UnrecoverableError(f"the step {step.name!r} {how}")))

    def interrupt(self, call: Call) -> BaseException:
        """The call cannot end in this run."""
        return _interrupt(call.step, Parked(_PARKED))

    def close(self, error: BaseException) -> BaseException:
        """The attempt ends with this error, whatever the handler makes of it."""
        with self._lock:
            if self._closed_by is None:
                self._closed_by = error
            self._stop()
        return error

    def leave(self, call: Call) -> None:
        call.turns.wake(call.turn)
        if self._open.pop(call.first.call, None):
            call.left.set_result(None)
        self._note_change()

    def refuse_timeout(self, what: str) -> None:
        """No other run would cancel this call. So if a timeout has, the handler must not go on to its fallback."""
        if task := asyncio.current_task():
            self._timed_out.append((task, what))

    def abandon(self, call: Call) -> None:
        """The caller of a wait is cancelled. A parent still waits for its children, and a job that parks for all."""
        call.turns.wake(call.turn)
        if not call.previous and not self.parked:
            self.refuse_timeout(f"the wait {call.name!r}, which cannot be recorded: give the wait its own timeout")

        def take(answer: Future[Answer]) -> None:
            with contextlib.suppress(BaseException):
                self.check(call, answer.result())
            self.leave(call)

        if not self.parked and not call.first.HasField("children"):
            call.is_dropped = True
            self.leave(call)
        else:
            call.answer.add_done_callback(take)

    def _stop(self) -> None:
        with self._lock:
            if not self.stopped.done():
                self.stopped.set_result(None)

    def _note_change(self) -> None:
        with self._lock:
            changed, self.changed = self.changed, running_future()
        changed.set_result(None)

    # The handler has ended.

    def note_handler_end(self, error: BaseException | None) -> None:
        self.errors.note_replaced(error)
        self._note_outlasting(error, None)

    def is_settled(self, error: BaseException | None) -> bool:
        """Drops the waits that no longer matter, and returns whether no other call is open."""
        parks = bool(self.parked) or isinstance(error, Parked)
        fails = self._closed_by is not None or (
            error is not None and (not parks or self.errors.has_error_of_call(error))
        )
        with self._lock:
            if fails:
                self._stop()
            calls = [call for call in self._open.copy().values() if not call.is_dropped]
            for call in calls:
                is_nested = call.step is not None and call.step.first.call in self._open
                has_lost = not parks and not is_nested and not call.first.HasField("children") and bool(call.previous)
                if not call.first.step and call.turn.previous is None and (fails or has_lost):
                    call.is_dropped = True
                    call.turns.wake(call.turn)  # or later calls would wait for its caller
                    if is_nested:
                        _release(call)
        return all(call.is_dropped for call in calls)

    def conclude(self, error: BaseException | None) -> None:
        """Raises the error that ends the attempt, or Parked, unless that is the handler's own `error`."""
        unseen = self.branches.unseen()
        self._thrown += [*unseen, *([] if error is None else [error])]
        own = None if error is None else without_parked(error)
        if own is not None and self.parked and not self.errors.has_error_of_call(own):
            own = None
        if unseen and (own is None or is_retry_later(own)):
            own = unseen[0]
        self._failure = next((each for each in (self._closed_by, own, self._failure) if each is not None), None)
        if self._failure is not None and self._failure is not error:
            raise self._failure
        if self.is_parked:
            raise Parked(_PARKED)

    @property
    def is_parked(self) -> bool:
        return bool(self.parked) and self._failure is None

    def complete(self, outcome: JobOutcome) -> JobOutcome:
        """Returns the outcome of the attempt, given that of its handler. The callers of dropped waits are let go."""
        for call in self._open.copy().values():
            if call.is_dropped:
                _release(call)
        if self.is_parked:
            caught = self.errors.pending()
            return JobOutcome(parked={"cells": self.parked, "caught": caught, "runs_again": self._runs_again})
        if outcome.WhichOneof("outcome") in ("failed", "rejected", "released"):
            outcome.rethrown.extend(
                self.errors.recorded_in([*self._thrown, *([self._closed_by] if self._closed_by else [])])
            )
        return outcome


def record_in(answer: CellAnswer) -> Record:
    return record if isinstance(record := _json.load_or_none(answer.thrown), dict) else {}


def _interrupt(step: Call | None, error: BaseException) -> BaseException:
    while step:
        step.interruption, step = error, step.step
    return error


def _release(dropped: Call) -> None:
    if not dropped.answer.done():
        dropped.answer.set_result(CellAnswer(park=True))


def _comes_from_parked(error: BaseException | None) -> bool:
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        if without_parked(error) is not error:
            return True
        seen.add(id(error))
        error = error.__cause__
    return False
