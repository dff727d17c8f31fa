"""Steps and waits of a blocking handler."""

import inspect
import os
import time
from collections.abc import Callable, Generator
from typing import Any

from ._answers import Answer, signal_of
from ._arguments import check_callable
from ._blocks import block
from ._generated.work_pb2 import CellAnswer
from ._journal import Call, Journal
from ._process import end_if_child

# After the handler has ended, another thread gets this long to make its next call or to end with its error.
_LAST_CALL_SECONDS = 0.02


def step(journal: Journal, name: str, function: Callable[[], object]) -> Any:
    check_callable(function, "the function of a step")
    with _calling(journal, journal.step, name) as call:
        if (answer := _answer(call)).empty:
            answer = _run(call, function)
        return journal.result_of(call, answer, function)


def sleep(journal: Journal, *args: object) -> None:
    with _calling(journal, journal.sleep, *args) as call:
        _answer(call)


def wait_for(journal: Journal, *args: object, default: object) -> Any:
    with _calling(journal, journal.wait_for, *args) as call:
        return signal_of(_answer(call), default)


def children(journal: Journal, *args: object) -> list[Any]:
    with _calling(journal, journal.children, *args) as call:
        return journal.results_of(call, _answer(call))


def settle(journal: Journal, error: BaseException | None) -> None:
    """Waits for what the handler has left under way. `error` is what it has raised. The rest is as in `conclude`."""
    if journal.pid != os.getpid():
        return
    journal.note_handler_end(error)
    has_waited = False
    while True:
        changed = journal.changed
        if not journal.is_settled(error):
            changed.result()
            has_waited = True
            continue
        if has_waited or journal.branches.has_running_thread():
            time.sleep(_LAST_CALL_SECONDS)
        if not changed.done():
            return journal.conclude(error)


@block
def _calling(journal: Journal, begin: Callable[..., Call], *args: object) -> Generator[Call]:
    call = None
    try:
        yield (call := begin(*args))
    except BaseException as error:
        journal.note_raised(error)
        raise
    finally:
        if call:
            journal.leave(call)


def _run(call: Call, function: Callable[[], object]) -> CellAnswer:
    journal = call.journal
    try:
        with journal.inside(call):
            result = function()
        if inspect.iscoroutine(result):
            result.close()
            raise TypeError("an async step needs slotcast.aio.connect()")
        if call.has_calls:
            _wait_for_forgotten(call)
        journal.store(call, result)
        answer = _answer(call)
    except BaseException as error:
        end_if_child(journal.pid, error)
        journal.report_failure(call)
        _wait(call)
        journal.keep_error(call, error)
        raise
    journal.note_end(call)
    return answer


def _wait_for_forgotten(step: Call) -> None:
    for call in step.journal.forgotten_in(step):
        call.left.result()
    if step.branches.has_running_thread():
        time.sleep(_LAST_CALL_SECONDS)


def _answer(call: Call) -> CellAnswer:
    return call.journal.check(call, _wait(call))


def _wait(call: Call) -> Answer:
    answer = call.answer.result()
    call.turns.wait_in_thread(call.turn)
    return answer
