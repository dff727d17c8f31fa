"""Steps and waits of an asyncio handler, whose callers may be cancelled."""

import asyncio
import contextlib
import os
from collections.abc import Callable, Generator
from typing import Any

from . import _clock
from ._answers import Answer, signal_of
from ._arguments import check_callable
from ._blocks import block
from ._calls import complete
from ._errors import Parked
from ._generated.work_pb2 import CellAnswer
from ._journal import Call, Journal, record_in
from ._process import end_if_child
from ._recorded_error import Record
from ._task_groups import errors_of_failed_groups
from ._turns import let_tasks_run
from ._unseen import awaiting_all, quiet_if_parked

# A step that was cancelled waits twice as long for that to happen again, and these seconds more.
_CANCEL_SLACK_SECONDS = 5


async def step(journal: Journal, name: str, function: Callable[[], object]) -> Any:
    check_callable(function, "the function of a step")
    with _watching(journal):
        call = journal.step(name)
        try:
            return journal.result_of(call, await _Step(call, function).end(), function)
        finally:
            journal.leave(call)


async def sleep(journal: Journal, *args: Any) -> None:
    with _watching(journal):
        await _waited(journal.sleep(*args))


async def wait_for(journal: Journal, *args: Any, default: object) -> Any:
    with _watching(journal):
        return signal_of(await _waited(journal.wait_for(*args)), default)


async def children(journal: Journal, *args: Any) -> list[Any]:
    with _watching(journal):
        return journal.results_of(call := journal.children(*args), await _waited(call))


async def settle(journal: Journal, error: BaseException | None) -> None:
    """Waits for what the handler has left under way. `error` is what it has raised. The rest is as in `conclude`."""
    if isinstance(error, KeyboardInterrupt | GeneratorExit) or journal.pid != os.getpid():
        return
    journal.note_handler_end(error)
    while True:
        changed = journal.changed
        if not journal.is_settled(error):
            await asyncio.wrap_future(changed)
            continue
        await let_tasks_run()  # another task may be about to make its next call, or to end with its error
        if not changed.done():
            return journal.conclude(error)


def cancel_steps(journal: Journal) -> None:
    for task in journal.tasks:
        task.cancel()


class _Step:
    """A step has a task of its own, since a TaskGroup cancels its other tasks when one of them parks.

    A handler learns something from a step that it cancels, as with `asyncio.timeout`. So that is recorded like an
    error, and in later runs the call waits until it is cancelled again.
    """

    def __init__(self, call: Call, function: Callable[[], object]) -> None:
        self._call, self._journal, self._function = call, call.journal, function
        self._cancellation: asyncio.CancelledError | None = None
        self._notes: Record = {}
        self._is_cancellable = False

    async def end(self) -> CellAnswer:
        journal, work = self._journal, self._caught()
        journal.tasks.add(task := asyncio.create_task(journal.paced(work)))
        task.add_done_callback(journal.tasks.discard)
        task.add_done_callback(lambda _: work.close())  # a task that is cancelled at once never begins it
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError as cancellation:
            if not journal.parked:
                self._cancellation, self._call.group_errors = cancellation, errors_of_failed_groups()
                self._notes = {"cancelled": _clock.now() - journal.began_at, "because": self._call.previous}
                if self._is_cancellable:
                    task.cancel()
            # The caller waits all the same, so that it does not close what the step uses.
            while not task.done():
                try:
                    await asyncio.wait([task])
                except asyncio.CancelledError:
                    if self._is_cancellable and not journal.parked:
                        task.cancel()
            if self._notes.get("because") == "" and not task.cancelled() and isinstance(task.result(), CellAnswer):
                journal.refuse_timeout(f"the step {self._call.name!r}, which has ended all the same")
            raise
        if isinstance(end := task.result(), BaseException):
            raise end
        return end

    async def _caught(self) -> Answer:
        """It returns its error, since a SystemExit that leaves a task would stop the loop."""
        try:
            if (answer := await _answer(self._call)).empty:
                return await self._run()
            if answer.thrown and isinstance((record := record_in(answer)).get("cancelled"), float):
                await self._await_cancellation(record)
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            return error
        return answer

    async def _run(self) -> CellAnswer:
        call, journal = self._call, self._journal
        try:
            with self._cancellable(), journal.inside(call):
                result = await complete(self._function())
            await self._wait_for_forgotten()
            journal.store(call, result)
            answer = await _answer(call)
        except KeyboardInterrupt, GeneratorExit:
            raise
        except BaseException as error:
            end_if_child(journal.pid, error)
            journal.report_failure(call)
            await _wait(call)
            if self._cancellation is None:
                journal.keep_error(call, error)
            elif not journal.stopped.done():
                journal.keep_cancellation(call, self._cancellation, error, self._notes)
            raise
        journal.note_end(call)
        return answer

    async def _wait_for_forgotten(self) -> None:
        await asyncio.sleep(0)  # a task that the function has started makes its first call now
        while self._call.has_calls:
            forgotten = self._journal.forgotten_in(self._call)
            for call in forgotten:
                await asyncio.wrap_future(call.left)
            await let_tasks_run()
            if not forgotten:
                return

    async def _await_cancellation(self, record: Record) -> None:
        call, journal = self._call, self._journal
        call.turns.wake(call.turn)
        begun, held = journal.hold_back_park(call)
        await asyncio.wrap_future(begun)
        try:
            with self._cancellable(), contextlib.suppress(TimeoutError):
                async with asyncio.timeout(2 * record["cancelled"] + _CANCEL_SLACK_SECONDS):
                    await asyncio.wrap_future(journal.stopped)
        except asyncio.CancelledError:
            if self._cancellation is not None:
                journal.give(call, self._cancellation, record)
            raise
        finally:
            journal.release(held)
        if journal.stopped.done():
            raise journal.interrupt(call)
        error = journal.diverge(call, "was cancelled in an earlier run, but is not in this one")
        journal.give(call, error, record)  # so a retry of the dead job runs the step
        raise error

    @block
    def _cancellable(self) -> Generator[None]:
        """Only the function is cancelled. The node must still learn how the step has ended."""
        if self._cancellation is not None:
            raise asyncio.CancelledError
        self._is_cancellable = True
        try:
            yield
        finally:
            self._is_cancellable = False


@block
def _watching(journal: Journal) -> Generator[None]:
    caller = {task} if (task := asyncio.current_task()) else set()
    journal.groups.callers |= caller
    try:
        yield
    except (Exception, Parked) as error:
        journal.note_raised(error)
        if isinstance(error, Parked):
            quiet_if_parked()
            journal.watch_cut_off(awaiting_all(caller))
        raise
    finally:
        journal.groups.callers -= caller


async def _waited(call: Call) -> CellAnswer:
    journal = call.journal
    try:
        answer = await journal.paced(_wait(call))
    except asyncio.CancelledError:
        journal.abandon(call)
        raise
    try:
        return journal.check(call, answer)
    except Parked:
        if not call.is_dropped:
            await journal.groups.wait_for_siblings()
        raise
    finally:
        journal.leave(call)


async def _answer(call: Call) -> CellAnswer:
    return call.journal.check(call, await _wait(call))


async def _wait(call: Call) -> Answer:
    answer = await asyncio.wrap_future(call.answer)
    await call.turns.wait_in_task(call.turn)
    return answer
