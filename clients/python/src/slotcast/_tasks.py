"""Runs each handler of an asyncio worker in a task of its own."""

import asyncio
from inspect import isawaitable
from sys import getrefcount
from typing import Any

from . import _task_calls
from ._arguments import check_callable
from ._attempt import Attempt, released
from ._calls import complete
from ._errors import UnrecoverableError, is_retry_later, log
from ._generated.work_pb2 import JobOutcome
from ._handling import Formats, OnFailure, Runner, log_failure, raised, returned, unreadable
from ._job import Job
from ._link import Link
from ._middleware import Handler
from ._process import end_if_child
from ._turns import let_tasks_run

# Seconds in which a handler that watches `lost` can end by itself.
_CANCEL_AFTER = 0.1


class Tasks(Runner):
    def __init__(
        self, link: Link, formats: Formats, handler: Handler, on_failure: OnFailure | None, group: str
    ) -> None:
        check_callable(handler, "the handler")
        check_callable(report := on_failure or log_failure, "on_failure")
        self._report = report
        self._handler = link.middleware.around_task(handler, group)
        self._formats = formats
        self._pacer = link.pacer
        self._running: dict[asyncio.Task[None], Attempt] = {}

    @property
    def is_busy(self) -> bool:
        return bool(self._running)

    def begin(self, attempts: list[Attempt]) -> None:
        create_task, ended = asyncio.get_running_loop().create_task, self._ended
        for attempt in attempts:
            attempt.lost = asyncio.Event()
            attempt.task = task = create_task(self._work(attempt))
            self._running[task] = attempt
            task.add_done_callback(ended)

    def time_out(self, attempt: Attempt) -> None:
        assert attempt.task
        asyncio.get_running_loop().call_later(_CANCEL_AFTER, _cancel, attempt.task, attempt)

    def close(self) -> None:
        for task, attempt in self._running.items():
            _cancel(task, attempt)

    async def _work(self, attempt: Attempt) -> None:
        outcome = await self._pacer.run(self._handle(attempt))
        if task := attempt.task:  # an eager task may end before it is known
            task.remove_done_callback(self._ended)  # which saves a step of the loop
            del self._running[task]
        self.on_end(attempt, outcome)

    def _ended(self, task: asyncio.Task[None]) -> None:
        # Without an outcome, its lease would be renewed for ever.
        self.on_end(self._running.pop(task), JobOutcome(failed="the handler was cancelled"))

    async def _handle(self, attempt: Attempt) -> JobOutcome:
        if attempt.lost_reason:
            return released()  # while it waited for its turn
        lease = attempt.lease
        try:
            job = self._formats[lease.queue].read(attempt, Job)
        except UnrecoverableError as error:
            return unreadable(attempt, error)
        try:
            if lease.timeout is not None:
                attempt.start_clock()
                lease.call.report_start(attempt)
            try:
                holders = getrefcount(job)
                if isawaitable(result := self._handler(job)):
                    result = await result
                if getrefcount(job) > holders:  # a task that nobody awaits may not have begun its first step yet
                    await let_tasks_run()
            except BaseException as error:
                if attempt.journal:
                    await _task_calls.settle(attempt.journal, error)
                raise
            else:
                if attempt.journal:
                    await _task_calls.settle(attempt.journal, None)
            finally:
                attempt.stop_clock()
        except BaseException as error:
            end_if_child(lease.call.pid, error)
            outcome = raised(error)
            _pass_on_interruption(error)
            if not is_retry_later(error) and not attempt.is_parked:
                telling, context = self._tell(error, job), attempt.failed_in
                await (telling if context is None else asyncio.create_task(telling, context=context))
            return outcome
        return returned(attempt, result)

    async def _tell(self, error: BaseException, job: Job[Any]) -> None:
        try:
            await complete(self._report(error, job))
        except BaseException as second:
            _pass_on_interruption(second)
            log.exception("on_failure has failed")


def _cancel(task: asyncio.Task[None], attempt: Attempt) -> None:
    task.cancel(attempt.cancellation)
    if attempt.journal:
        _task_calls.cancel_steps(attempt.journal)


def _pass_on_interruption(error: BaseException) -> None:
    """A handler also gets CancelledError from other tasks that it awaits, which is a failure like any other."""
    is_cancelled = isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling()
    if is_cancelled or isinstance(error, KeyboardInterrupt | GeneratorExit):
        raise error
