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
    JobOutcome,
    JobServiceWorkRequest,
    JobServiceWorkResponse,
    LateBranch,
)
from ._journal import Journal
from ._link import Link
from ._new_job import NewJob
from ._process import refuse_inherited
from ._recap import PAGE_CALL, Recap
from ._waits import QueueHandle

# A node takes frames of 32 MiB. A large request has a frame to itself, which adds only a few bytes.
_REQUEST_BYTES_MAX = 2**25 - 512
# Requests wait so long for the next recorded call, which a changed handler may never make.
_HOLD_SECONDS = 0.05
# Other threads and tasks get so long to begin the calls that were open beside a recorded one.
_GATHER_SECONDS = 0.001
_TOO_OLD = "ERR this node has no steps, sleeps, signals and children: upgrade the nodes before the libraries"


@dataclass(eq=False, slots=True)
class _Open:
    """A request that has no whole answer yet."""

    journal: _WorkersJournal
    request: CellRequest
    size: int
    answer: Future[Answer]
    outcomes: list[ChildOutcome] = field(default_factory=list)
    asked_at: float = field(default_factory=_clock.now)

    @property
    def is_held(self) -> bool:
        return self in self.journal.held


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

    def post(self, journal: _WorkersJournal, request: CellRequest, answer: Future[Answer]) -> None:
        refuse_inherited(self._pid, "job")
        attempt = journal.attempt
        request.token = attempt.token
        if (size := request.ByteSize()) > _REQUEST_BYTES_MAX:
            raise UnrecoverableError(
                f"the request for {request.name[:256]!r} has {size} bytes, and the limit is 32 MiB"
            )
        self._loop.call_soon_threadsafe(self._add, attempt, _Open(journal, request, size, answer))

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
        self.unsent = {each: None for calls in self._open.values() for each in calls.values() if not each.is_held}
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
            if recap := asked.journal.recap:
                asked.journal.held[asked] = None
                self._advance(asked.journal, recap)
            else:
                self._send(asked)

    def _send(self, asked: _Open) -> None:
        self.unsent[asked] = None
        self._wake()

    def _advance(self, journal: _WorkersJournal, recap: Recap) -> None:
        """Answers the held requests that it can, and sends the others once no recorded call is likely to follow."""
        while (held := journal.held) and PAGE_CALL not in (calls := self._open[journal.attempt.token]):
            # Only the node can order the calls that it knows.
            if len(held) < len(calls) or any(recap.is_urgent(each.request) for each in held):
                return self._release(journal, recap)
            if not recap.is_listed:
                return self._ask_for_page(journal, recap.page_request(""))
            found = next(((each, cell) for each in held if (cell := recap.next_for(each.request))), None)
            if found is None:
                return self._hold_or_release(journal, recap)
            asked, cell = found
            journal.stop_holding()
            if not cell.HasField("answer"):
                return self._ask_for_page(journal, recap.page_request(cell.name))
            if cell.beside and _clock.now() - asked.asked_at < _GATHER_SECONDS:
                self._loop.call_later(_GATHER_SECONDS, self._advance, journal, recap)
                return None
            recap.use(cell)
            self._close(asked, cell.answer)
        return None

    def _ask_for_page(self, journal: _WorkersJournal, request: CellRequest) -> None:
        asked = self._open[request.token][PAGE_CALL] = _Open(journal, request, request.ByteSize(), Future())
        self._send(asked)

    def _hold_or_release(self, journal: _WorkersJournal, recap: Recap) -> None:
        if not recap.is_under_way and not any(recap.has(each.request) for each in journal.held):
            self._release(journal, recap)
        elif journal.hold_timer is None:
            journal.hold_timer = self._loop.call_later(_HOLD_SECONDS, self._release, journal, recap)

    def _release(self, journal: _WorkersJournal, recap: Recap) -> None:
        journal.stop_holding()
        held, journal.held = journal.held, {}
        for each in held:
            recap.release(each.request)
            each.request.previous = journal.previous_of(each.request.call)
            each.size = each.request.ByteSize()
            self._send(each)

    def _take(self, asked: _Open, answer: CellAnswer) -> None:
        if asked.request.recap and (recap := asked.journal.recap):
            self._close(asked, answer)
            recap.take_page(answer.recap.cells)
            self._advance(asked.journal, recap)
            return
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
        asked.journal.held.pop(asked, None)
        asked.answer.set_result(answer)


class _WorkersJournal(Journal):
    def __init__(self, cells: Cells, attempt: Attempt) -> None:
        super().__init__()
        self._cells, self.attempt = cells, attempt
        # Only the thread of the loop uses these.
        self.recap = Recap(attempt.token) if attempt.lease.has_recap else None
        self.held: dict[_Open, None] = {}
        """The open requests that the recap may answer, or that wait for its end."""
        self.hold_timer: asyncio.TimerHandle | None = None

    def stop_holding(self) -> None:
        if self.hold_timer:
            self.hold_timer.cancel()
            self.hold_timer = None

    def complete(self, outcome: JobOutcome) -> JobOutcome:
        outcome = super().complete(outcome)
        if self.recap and outcome.WhichOneof("outcome") in ("failed", "rejected", "released"):
            outcome.recapped.extend(self.recap.take_used())
        return outcome

    def _send(self, request: CellRequest, answer: Future[Answer]) -> None:
        self._cells.post(self, request, answer)

    def _write_children(self, request: CellRequest, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
        write_children(request.children, self._cells.link, queue, jobs)
        continue_trace(request.children, self.attempt.further_fields())

    def _report_late(self, cell: str, seconds: float) -> None:
        late = LateBranch(token=self.attempt.token, cell=cell)
        late.after.FromMilliseconds(math.ceil(seconds * 1000))
        self._cells.post_late(late)

    async def paced[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        return await self._cells.link.pacer.run(work)


def _over(attempt: Attempt) -> SlotcastError:
    return SlotcastError(attempt.cancellation if attempt.lost_reason else f"the handler of {attempt} has ended")


def _too_old() -> ReplyError:
    return ReplyError(_TOO_OLD, reason="NOT_UPGRADED")
