"""The journal of a job that needs no cluster. It answers at once, with what the test has given."""

from collections.abc import Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any, Literal

from .. import _json
from .._answers import Answer, ChildOutcome
from .._arguments import Name, text_name
from .._errors import text_of
from .._generated.work_pb2 import CellAnswer, CellRequest, ChildOutcomes
from .._journal import Journal
from .._new_job import NewJob
from .._waits import QueueHandle


@dataclass(frozen=True)
class Asked:
    """One call of `step`, `sleep`, `wait_for` or `children` that a handler has made on a test job."""

    kind: Literal["step", "sleep", "signal", "children"]
    """The kind of the call. A call of `wait_for` has the kind `"signal"`."""
    name: str
    """The name that the handler has passed to the call."""
    seconds: float | None = None
    """The length of a sleep or the timeout of a wait in seconds, or `None` if the call has neither."""
    queue: str | None = None
    """The name of the children's queue, or `None` for the other kinds."""
    jobs: list[NewJob] = field(default_factory=list)
    """The children that the handler has asked for, with their options."""


class TestJournal(Journal):
    def __init__(self, signals: Mapping[str, object], children: Mapping[str, Sequence[object]]) -> None:
        super().__init__()
        self.asked: list[Asked] = []
        self._signals = {name: _json.dump(value, f"the signal {name!r}") for name, value in signals.items()}
        self._outcomes = {name: _outcomes_of(name, given) for name, given in children.items()}
        self._jobs: dict[int, list[NewJob]] = {}

    def _write_children(self, request: CellRequest, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
        request.children.queue = text_name(queue if isinstance(queue, str | bytes) else queue.name, "the queue")
        for job in jobs:
            _json.dump(job.data)
        self._jobs[request.call] = jobs

    def _send(self, request: CellRequest, answer: Future[Answer]) -> None:
        answer.set_result(self._answer_to(request))

    def _answer_to(self, request: CellRequest) -> CellAnswer:
        name = request.name
        match request.WhichOneof("kind"):
            case "result":
                return CellAnswer(value=request.result)
            case "step":
                if not request.failed:
                    self.asked.append(Asked("step", name))
            case "sleep":
                self.asked.append(Asked("sleep", name, request.sleep.ToMilliseconds() / 1000))
            case "signal":
                self.asked.append(Asked("signal", name, timeout := _timeout_of(request.signal)))
                if name in self._signals:
                    return CellAnswer(value=self._signals[name])
                if timeout is None:
                    return CellAnswer(park=True)
            case _:
                return self._children(request, self._jobs.pop(request.call))
        return CellAnswer(empty=True)

    def _children(self, request: CellRequest, jobs: list[NewJob]) -> CellAnswer:
        name = request.name
        self.asked.append(Asked("children", name, _timeout_of(request.children), request.children.queue, jobs))
        if jobs and name not in self._outcomes:
            return CellAnswer(park=True)
        if (count := len((given := self._outcomes.get(name, ChildOutcomes())).outcomes)) != len(jobs):
            raise ValueError(f"the handler has {len(jobs)} children named {name!r}, but the test has given {count}")
        return CellAnswer(children=given)


def _timeout_of(wait: Any) -> float | None:
    return wait.timeout.ToMilliseconds() / 1000 if wait.HasField("timeout") else None


def _outcomes_of(name: str, given: Sequence[object]) -> ChildOutcomes:
    message, failures = ChildOutcomes(), []
    for index, each in enumerate(given):
        if isinstance(each, Exception):
            each = ChildOutcome(state="dead", error=text_of(each))
        elif not isinstance(each, ChildOutcome):
            each = ChildOutcome(state="done", result=each)
        result = _json.dump(each.result, "the result of a child")
        message.outcomes.add(state=each.state, result=result, error=each.error, id=each.id or f"{name}:{index}")
        if each.state != "done":
            failures.append(f"child {index} ({each.state}): {each.error or ''}")
    if failures:
        message.failure = f"{len(failures)} of the {len(given)} children of '{name}' failed: {'; '.join(failures[:3])}"
    return message
