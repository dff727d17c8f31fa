"""A worker's call of JobService.Work, which is opened again after each break."""

import asyncio
import os
from collections import deque
from collections.abc import Callable, Iterator
from typing import cast

import grpc

from . import _clock
from ._arguments import decode
from ._attempt import DONE, Attempt, LostReason, attempts_of, released
from ._cells import Cells
from ._duplex import PATIENCE, Duplex
from ._errors import log
from ._generated.work_pb2 import JobOutcome, JobServiceWorkRequest, JobServiceWorkResponse, WorkOpen
from ._job_service import Route
from ._link import Link
from ._process import refuse_inherited
from ._reach import WARN_AFTER, WARN_EVERY
from ._retry import Backoff, Retry, Silence

# The outcome that crosses it adds at most as much again.
_FRAME_BYTES = 2**20
# After a blocked event loop a ping may wait behind other frames, so a heartbeat that is this old is repeated unasked.
_BEAT_SECONDS = 0.5
# So many pings show that a call works, even if it brings no job.
_PINGS_OF_A_SOUND_CALL = 4
# Then the loop gets a turn, so that the node can store the first outcomes while the next jobs run.
_JOBS_A_TURN = 128


class WorkCall:
    def __init__(
        self,
        link: Link,
        route: Route,
        opening: WorkOpen,
        begin: Callable[[list[Attempt]], None],
        time_out: Callable[[Attempt], None],
    ) -> None:
        self.title = f"the worker of {', '.join(map(repr, opening.queues))}"
        self.pid = os.getpid()
        self._cluster = route.cluster
        self.names = dict(zip(opening.queues, map(decode, opening.keys), strict=True))
        self._route = route
        self._opening = opening
        self._begin = begin
        self._time_out = time_out
        self._running: dict[str, Attempt] = {}
        self._unconfirmed: dict[str, Attempt] = {}
        self._progress: dict[str, bytes] = {}
        self._started: dict[str, Attempt] = {}
        self.cells = Cells(link, self._running, self._wake)
        self._is_draining = False
        self._backoff = Backoff()
        self._silences = 0
        self._warn_at: float | None = None
        # The state of the current call.
        self._duplex: Duplex[JobServiceWorkResponse] | None = None
        self._unsent: deque[Attempt] = deque()
        self._unsent_done: dict[str, list[int]] = {}  # the numbers of jobs of a series, by its pattern
        self._unsent_progress: set[str] = set()
        self._unsent_starts: set[str] = set()
        self._is_open = self._has_sent_drain = False
        self._pings = 0
        self._beat_at = 0.0
        # Ends when the worker has drained, or with the error that will not pass.
        self.task = asyncio.create_task(self._run())

    def report(self, attempt: Attempt, progress: bytes) -> None:
        refuse_inherited(self.pid, "job")
        if attempt.token in self._running:
            self._progress[attempt.token] = progress
            self._unsent_progress.add(attempt.token)
            self._wake()

    def report_start(self, attempt: Attempt) -> None:
        if attempt.token in self._running:
            self._started[attempt.token] = attempt
            self._unsent_starts.add(attempt.token)
            self._wake()

    def finish(self, attempt: Attempt, outcome: JobOutcome) -> None:
        """Only the first outcome counts."""
        if not self._running.pop(token := attempt.token, None):
            return
        if attempt.journal:
            outcome = attempt.journal.complete(outcome)
            self.cells.end(attempt)
        if attempt.lost_reason:
            outcome = released()  # the handler may have returned early because of that, with the work undone
        attempt.outcome = outcome
        self._unconfirmed[token] = attempt
        if not self._unsent and not self._unsent_done:
            self._wake()
        lease = attempt.lease
        if outcome is not DONE or not lease.pattern or token in self._progress:
            self._unsent.append(attempt)
        elif lease.timeout is None or self._drop_start(attempt, lease.timeout):
            self._unsent_done.setdefault(lease.pattern, []).append(attempt.number)
        else:
            self._unsent.append(attempt)

    def drain(self) -> None:
        self._is_draining = True
        self._wake()

    async def close(self, deadline: float | None) -> Exception | None:
        """Releases the jobs that still run, and waits for all confirmations until the deadline."""
        self._give_up()
        if self._is_open or self._unconfirmed:
            await asyncio.wait([self.task], timeout=deadline)
        self.task.cancel()
        await asyncio.wait([self.task])
        if self._unconfirmed:
            log.warning("%s could not report on %d jobs, which may run again", self.title, len(self._unconfirmed))
        return None if self.task.cancelled() else self.task.result()

    def _give_up(self) -> None:
        for attempt in list(self._running.values()):
            attempt.lose("closed")
            self.finish(attempt, released())

    def _drop_start(self, attempt: Attempt, timeout: float) -> bool:
        """The node need not learn of a start if the job is done in time. Returns whether it will not."""
        if attempt.token not in self._unsent_starts or attempt.elapsed > timeout:
            return False
        self._unsent_starts.remove(attempt.token)
        del self._started[attempt.token]
        return True

    def _wake(self) -> None:
        if self._duplex:
            self._duplex.wake()

    async def _run(self) -> Exception | None:
        while self._running or self._unconfirmed or not self._is_draining:
            await self._backoff.wait()
            address, patience = self._route.next_address(), self._stretched(PATIENCE)
            self._duplex = Duplex(self._cluster, address, "JobService/Work", JobServiceWorkResponse, patience)
            try:
                await self._duplex.run(self._next_frame, self._receive, explain_end=self._explain_end)
            except Retry as retry:
                self._is_open, self._has_sent_drain, self._pings = False, False, 0
                self._silences = min(self._silences + isinstance(retry, Silence), 12)
                self._warn_if_lasting(retry)
                if self._is_draining:
                    self.cells.give_up()
            except Exception as error:
                self._give_up()
                return error
        return None

    def _stretched(self, patience: float) -> float:
        """Silence again and again may be a large job on a slow network."""
        return patience * max(1, self._silences)

    def _explain_end(self, error: grpc.aio.AioRpcError | None, address: str) -> Exception:
        return self._route.failure(error, address) if error else Retry(f"{address} ended the call")

    def _warn_if_lasting(self, retry: Retry) -> None:
        now = _clock.now()
        self._warn_at = self._warn_at or now + WARN_AFTER
        if now >= self._warn_at and not self._is_draining:
            self._warn_at = now + WARN_EVERY
            log.warning("%s finds no node that serves it, and keeps trying: %s", self.title, retry)

    def _next_frame(self) -> JobServiceWorkRequest | None:
        # A heartbeat that is due goes first, or a row of large requests would let the leases run out.
        may_be_large = self.cells.unsent and self._is_open and _clock.now() < self._beat_at
        if may_be_large and (large := self.cells.large_frame(_FRAME_BYTES)):
            return large
        frame, size = JobServiceWorkRequest(), 0
        if not self._is_open:
            self._is_open = True
            frame.open.CopyFrom(self._opening)
            frame.open.relocates = self._route.slot is not None
            frame.open.held.extend([*self._unconfirmed, *self._running])
            self._unsent, self._unsent_progress = deque(self._unconfirmed.values()), set(self._progress)
            self._unsent_starts, self._unsent_done = set(self._started), {}
            self.cells.repeat_all()
        while self._unsent_starts:
            attempt = self._started[self._unsent_starts.pop()]
            frame.started.add(token=attempt.token).elapsed.FromMilliseconds(int(attempt.elapsed * 1000))
        if self._is_draining and not self._has_sent_drain:
            frame.drain = self._has_sent_drain = True
        while self._unsent_done and size < _FRAME_BYTES:
            pattern, numbers = self._unsent_done.popitem()
            for first, count in _runs(numbers):
                size += frame.done.add(pattern=pattern, first=first, count=count).ByteSize()
        while self._unsent and size < _FRAME_BYTES:
            attempt = self._unsent.popleft()
            (outcome := frame.outcomes.add(token=(token := attempt.token))).MergeFrom(attempt.outcome)
            size += outcome.ByteSize()
            if token in self._unsent_progress:
                self._unsent_progress.remove(token)
                size += frame.progress.add(token=token, value=self._progress[token]).ByteSize()
        if (now := _clock.now()) >= self._beat_at:
            self._beat_at = now + _BEAT_SECONDS
            # Outcomes may have to wait for later frames.
            frame.running.extend([*self._running, *(self._unconfirmed if self._unsent or self._unsent_done else ())])
        while self._unsent_progress and size < _FRAME_BYTES:
            token = self._unsent_progress.pop()
            size += frame.progress.add(token=token, value=self._progress[token]).ByteSize()
        if self.cells.unsent:
            self.cells.fill(frame, _FRAME_BYTES)
        if self.cells.late:
            frame.late.extend(self.cells.late)
            self.cells.late.clear()
        return frame if frame.ListFields() else None

    async def _receive(self, frame: JobServiceWorkResponse) -> None:
        assert self._duplex
        self._forget_confirmed(frame)
        for cancelled in frame.cancelled:
            if (attempt := self._running.get(cancelled.token)) and not attempt.lost_reason:
                attempt.lose(cast(LostReason, cancelled.reason or "lost"))
                if cancelled.reason == "timeout":
                    self._time_out(attempt)
        self.cells.receive(frame)
        await self._take_jobs(frame)
        if frame.HasField("ping"):
            self._pings, self._beat_at = self._pings + 1, 0
            self._duplex.patience = self._stretched(frame.ping.ToMilliseconds() / 1000)
        if frame.jobs or self._pings == _PINGS_OF_A_SOUND_CALL:
            self._route.reached(self._duplex.address)
            self._backoff.reset()
            self._silences, self._warn_at = 0, None
        if frame.partitions:
            self._opening.partitions[:] = frame.partitions
            if frame.partitions[0] and self._route.slot is not None:  # the node now ends the call
                self._route, self._warn_at = Route(self._cluster, None), None
                self._backoff.reset()
        if frame.ready:
            self._opening.resumes = True
        for warning in frame.warnings:
            log.warning("%s: %s", self.title, warning)
        if _clock.now() >= self._beat_at:
            self._wake()

    async def _take_jobs(self, frame: JobServiceWorkResponse) -> None:
        count = 0
        for job in frame.jobs:
            if count >= _JOBS_A_TURN:
                count = 0
                await asyncio.sleep(0)
            attempts = attempts_of(self, job)
            count += len(attempts)
            for attempt in attempts:
                self._running[attempt.token] = attempt
                if self._is_draining:
                    self.finish(attempt, released())
            if not self._is_draining:
                self._begin(attempts)

    def _forget_confirmed(self, frame: JobServiceWorkResponse) -> None:
        for token in frame.confirmed:
            self._unconfirmed.pop(token, None)
            self._progress.pop(token, None)
            self._started.pop(token, None)
            self._unsent_starts.discard(token)
        for tokens in frame.confirmed_series:  # these jobs have neither progress nor starts
            before, _, after = tokens.pattern.partition("*")
            for number in range(tokens.first, tokens.first + tokens.count):
                self._unconfirmed.pop(f"{before}{number}{after}", None)


def _runs(numbers: list[int]) -> Iterator[tuple[int, int]]:
    """Yields the first number and the count of each run of consecutive ones."""
    numbers.sort()
    begin = 0
    for end in range(1, len(numbers) + 1):
        if end == len(numbers) or numbers[end] != numbers[end - 1] + 1:
            yield numbers[begin], end - begin
            begin = end
