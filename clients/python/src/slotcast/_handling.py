"""Calls a handler, and turns its end into the outcome of its job."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from . import _json
from ._arguments import check_callable, cut_reason
from ._errors import UnrecoverableError, is_retry_later, log, text_of, verdict_of
from ._failure import describe, users_frames
from ._generated.work_pb2 import JobOutcome
from ._job import BaseJob, Format, Job
from ._link import Link
from ._middleware import Handler, complete
from ._process import end_if_child
from ._work_call import Attempt, released

Handle = Callable[[Attempt], Awaitable[JobOutcome]]
Formats = Mapping[str, Format[Any]]
OnFailure = Callable[[BaseException, Any], object]

_RESULT_BYTES_MAX = 2**20


def in_tasks(link: Link, formats: Formats, handler: Handler, on_failure: OnFailure | None, group: str) -> Handle:
    check_callable(handler, "the handler")
    check_callable(report := on_failure or log_failure, "on_failure")
    handler, pacer = link.middleware.around_task(handler, group), link.pacer

    async def tell(error: BaseException, job: Job[Any]) -> None:
        try:
            await complete(report(error, job))
        except BaseException as second:
            _pass_on_interruption(second)
            log.exception("on_failure has failed")

    async def handle(attempt: Attempt) -> JobOutcome:
        if attempt.lost.is_set():
            return released()  # while it waited for its turn
        try:
            job = formats[attempt.queue].read(attempt, Job, attempt.lost)
        except UnrecoverableError as error:
            return unreadable(attempt, error)
        try:
            with attempt.timed():
                result = await complete(handler(job))
        except BaseException as error:
            end_if_child(attempt.call.pid, error)
            outcome = raised(error)
            _pass_on_interruption(error)
            if not is_retry_later(error):
                context = attempt.failed_in
                await (tell(error, job) if context is None else asyncio.create_task(tell(error, job), context=context))
            return outcome
        return returned(attempt, result)

    return lambda attempt: pacer.run(handle(attempt))


def returned(attempt: Attempt, result: object) -> JobOutcome:
    end_if_child(attempt.call.pid, None)
    if not attempt.job.keep_result or result is None:
        return JobOutcome(done=b"")
    try:
        return JobOutcome(done=_json.dump(result, "the result", _RESULT_BYTES_MAX))
    except Exception as error:
        log.warning("%s is done, but its result is dropped: %s", attempt, error)
        return JobOutcome(done_without_result=cut_reason(text_of(error)))


def raised(error: BaseException) -> JobOutcome:
    verdict = verdict_of(error)
    if is_retry_later(error):
        return released(verdict._delay_ms)
    if verdict is None:
        return JobOutcome(failed=cut_reason(text_of(error)), failure=describe(error))
    return JobOutcome(rejected=cut_reason(text_of(verdict)), failure=describe(error))


def unreadable(attempt: Attempt, error: UnrecoverableError) -> JobOutcome:
    # The error may quote the data, so only the dead letter has its text.
    why = f"is not valid ({type(error.__cause__).__name__})" if error.__cause__ is not None else "is not JSON"
    log.warning("%s becomes a dead letter: the data %s", attempt, why)
    end_if_child(attempt.call.pid, error)
    return raised(error)


def log_failure(error: BaseException, job: BaseJob[Any]) -> None:
    shown = type(error), error, users_frames(error)
    log.warning("job %r of %r has failed in delivery %d", job.id, job.queue, job.delivery, exc_info=shown)


def _pass_on_interruption(error: BaseException) -> None:
    """A handler also gets CancelledError from other tasks that it awaits, which is a failure like any other."""
    is_cancelled = isinstance(error, asyncio.CancelledError) and (task := asyncio.current_task()) and task.cancelling()
    if is_cancelled or isinstance(error, KeyboardInterrupt | GeneratorExit):
        raise error
