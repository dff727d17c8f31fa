"""The requests of a worker's handlers for steps, sleeps, signals and children. They outlast a call of Work."""

import asyncio
import math
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from dataclasses import dataclass, field
from typing import Any

from . import _clock
from ._answers import Answer
from ._arguments import Name
from ._attempt import Attempt
from ._children import continue_trace, write_children
from ._errors import ReplyError, SlotcastError, UnrecoverableError, log
from ._generated.work_pb2 import (
    CellAnswer,
    CellRequest,
    ChildOutcome,
    JobServiceWorkRequest,
    JobServiceWorkResponse,
    LateBranch,
)
from ._journal import Journal
from ._link import Link
from ._new_job import NewJob
from ._process import refuse_inherited
from ._waits import QueueHandle

# A node takes frames of 32 MiB. A large request has a frame to itself, which adds only a few bytes.
_REQUEST_BYTES_MAX = 2**25 - 512
_TOO_OLD = "ERR this node has no steps, sleeps, signals and children: upgrade the nodes before the libraries"


@dataclass(eq=False, slots=True)
class _Open:
    """A request that has no whole answer yet."""

    journal: Journal
    request: CellRequest
    size: int
    answer: Future[Answer]
    outcomes: list[ChildOutcome] = field(default_factory=list)
    asked_at: float = field(default_factory=_clock.now)


class Cells:
    """Only `journal_of`, `post` and `post_late` may be called from other threads than that of the loop."""

    def __init__(self, link: Link, running: dict[str, Attempt], wake: Callable[[], None]) -> None:
        self.link = link
        self._running = running
        self._wake = wake
        self._loop = asyncio.get_running_loop()
        self._pid = os.getpid()
        self._lock = threading.Lock()
        self._open: dict[str, dict[int, _Open]] = {}  # by token and call
        self.late: list[LateBranch] = []
        # The state of the current call.
        self.unsent: dict[_Open, None] = {}
        self._is_served: bool | None = None

    def journal_of(self, attempt: Attempt) -> Journal:
        refuse_inherited(self._pid, "job")
        with self._lock:
            attempt.journal = attempt.journal or _WorkersJournal(self, attempt)
            return attempt.journal

    def post(self, attempt: Attempt, request: CellRequest, answer: Future[Answer]) -> None:
        refuse_inherited(self._pid, "job")
        request.token = attempt.token
        if (size := request.ByteSize()) > _REQUEST_BYTES_MAX:
            raise UnrecoverableError(
                f"the request for {request.name[:256]!r} has {size} bytes, and the limit is 32 MiB"
            )
        self._loop.call_soon_threadsafe(self._add, attempt, _Open(self.journal_of(attempt), request, size, answer))

    def post_late(self, late: LateBranch) -> None:
        refuse_inherited(self._pid, "job")
        self._loop.call_soon_threadsafe(self.late.append, late)
        self._loop.call_soon_threadsafe(self._wake)

    def end(self, attempt: Attempt) -> None:
        """Fails the requests of an attempt that is cancelled or over."""
        for each in list(self._open.get(attempt.token, {}).values()):
            self._close(each, _over(attempt))

    def give_up(self) -> None:
        """Cancels the attempts with a request older than the deadline, or `close` would never end without a node."""
        if self.link.deadline is None:
            return
        since = _clock.now() - self.link.deadline
        for token, calls in list(self._open.items()):
            if any(each.asked_at <= since for each in calls.values()):
                self._running[token].lose("closed")

    def repeat_all(self) -> None:
        self.unsent = {each: None for calls in self._open.values() for each in calls.values()}
        self._is_served = None
        for each in self.unsent:
            each.request.previous = each.journal.previous_of(each.request.call)

    def large_frame(self, room: int) -> JobServiceWorkRequest | None:
        """Returns a frame with only the next request, if that has more than `room` bytes."""
        if (first := next(iter(self.unsent))).size <= room:
            return None
        del self.unsent[first]
        return JobServiceWorkRequest(cells=[first.request])

    def fill(self, frame: JobServiceWorkRequest, room: int) -> None:
        taken = []
        for each in self.unsent:
            if (room := room - each.size) < 0:
                break
            taken.append(each)
        for each in taken:
            del self.unsent[each]
            frame.cells.append(each.request)

    def receive(self, frame: JobServiceWorkResponse) -> None:
        if self._is_served is None:
            self._is_served = frame.serves_cells
            if not self._is_served:
                for each in [each for calls in self._open.values() for each in calls.values()]:
                    self._close(each, _too_old())
        for answer in frame.cells:
            if asked := self._open.get(answer.token, {}).get(answer.call):
                self._take(asked, answer)

    def _add(self, attempt: Attempt, asked: _Open) -> None:
        if attempt.lost_reason or self._running.get(attempt.token) is not attempt:
            if not attempt.lost_reason and not asked.request.failed and not attempt.is_parked:
                log.warning("%s has not run %r, because its handler had ended", attempt, asked.request.name[:256])
            asked.answer.set_result(_over(attempt))
        elif self._is_served is False:
            asked.answer.set_result(_too_old())
        else:
            self._open.setdefault(attempt.token, {})[asked.request.call] = asked
            self.unsent[asked] = None
            self._wake()

    def _take(self, asked: _Open, answer: CellAnswer) -> None:
        if answer.HasField("children"):
            asked.outcomes[answer.children.first :] = answer.children.outcomes
            if answer.children.more:
                return
            answer = CellAnswer(children={"outcomes": asked.outcomes, "failure": answer.children.failure})
        self._close(asked, answer)

    def _close(self, asked: _Open, answer: Answer) -> None:
        calls = self._open[asked.request.token]
        del calls[asked.request.call]
        if not calls:
            del self._open[asked.request.token]
        self.unsent.pop(asked, None)
        asked.answer.set_result(answer)


class _WorkersJournal(Journal):
    def __init__(self, cells: Cells, attempt: Attempt) -> None:
        super().__init__()
        self._cells, self._attempt = cells, attempt

    def _send(self, request: CellRequest, answer: Future[Answer]) -> None:
        self._cells.post(self._attempt, request, answer)

    def _write_children(self, request: CellRequest, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
        write_children(request.children, self._cells.link, queue, jobs)
        continue_trace(request.children, self._attempt.further_fields())

    def _report_late(self, cell: str, seconds: float) -> None:
        late = LateBranch(token=self._attempt.token, cell=cell)
        late.after.FromMilliseconds(math.ceil(seconds * 1000))
        self._cells.post_late(late)

    async def paced[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        return await self._cells.link.pacer.run(work)


def _over(attempt: Attempt) -> SlotcastError:
    return SlotcastError(attempt.cancellation if attempt.lost_reason else f"the handler of {attempt} has ended")


def _too_old() -> ReplyError:
    return ReplyError(_TOO_OLD, reason="NOT_UPGRADED")
