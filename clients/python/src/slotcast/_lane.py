"""Sends the appends and jobs for one stream in batches, in the order of their calls.

A lane runs on callbacks and has one timer for all deadlines, so that an entry costs little more than its future.
"""

import asyncio
import copy
import functools
import itertools
import math
from collections import deque
from collections.abc import Callable

from ._batch import BATCH_VERSION, ENTRIES_MAX, Batch, Entry
from ._command import LARGE
from ._dispatcher import Dispatcher, needs_own_session, patience_for
from ._errors import ClosedError
from ._generated.command_service_pb2 import CallResult
from ._generated.reply_pb2 import Reply
from ._producer import WINDOW, WRITE_LOAD_MAX
from ._progress import Cause, Progress, in_doubt
from ._retry import Backoff, Retry
from ._session import Session
from ._slots import slot_of

# Seconds. A sweep visits every entry of its lane, so calls that end one after another share one.
_SWEEP_GAP = 0.025


class Lanes(dict[bytes, "Lane"]):
    """A client's lanes by their keys. Each exists only while it has entries."""

    def __init__(
        self, dispatcher: Dispatcher, deadline: float | None, find_loop: Callable[[], asyncio.AbstractEventLoop]
    ) -> None:
        self.dispatcher = dispatcher
        self.deadline = deadline or math.inf
        self._find_loop = find_loop
        self._loop: asyncio.AbstractEventLoop | None = None
        self.batches_stored = 0

    @property
    def loop(self) -> asyncio.AbstractEventLoop:
        """A forked child has none until its first call."""
        self._loop = self._loop or self._find_loop()
        return self._loop

    def __missing__(self, key: bytes) -> Lane:
        return self.setdefault(key, Lane(self, key))

    def turn_after(self, key: bytes | None) -> asyncio.Future[object] | None:
        """What another write must await, in order not to overtake the entries that were started before it."""
        lane = self.get(key) if key else None
        return lane.turn() if lane else None

    def notice_withdrawal(self, key: bytes) -> None:
        if lane := self.get(key):
            lane.sweep_at(self.loop.time())

    def close(self) -> None:
        for lane in list(self.values()):
            lane.close()


class Lane:
    def __init__(self, lanes: Lanes, key: bytes) -> None:
        self._lanes = lanes
        self._loop = lanes.loop
        self._dispatcher = lanes.dispatcher
        self._key = key
        self._slot = slot_of(key)
        self._producer = self._dispatcher.producer_for(self._slot, True)
        self._waiting: deque[Entry] = deque()
        self._parked: dict[bytes, deque[Entry]] = {}  # they wait for a job of their order, and let others pass
        self._batches: deque[Batch] = deque()  # they have marks and no outcomes, and the oldest comes first
        self._turns: list[Entry] = []
        self._session: Session | None = None
        self._owns_session = False
        self._is_flush_due = False
        self._asks_version = False
        # Only so many of the oldest batches may be sent. A failure makes it 1, and each outcome adds 1.
        self._reach = WINDOW
        self._cause = Cause()
        self._backoff = Backoff()
        self._pause: asyncio.TimerHandle | None = None
        self._sweeper: asyncio.TimerHandle | None = None
        self._swept_at = -math.inf
        self._patient_until = -math.inf
        self._stored_at_quota = 0

    def add(self, entry: Entry) -> None:
        if entry.expires and not entry.is_patient:
            self.sweep_at(entry.expires)  # it has spent some of its time elsewhere
        else:
            entry.expires = self._loop.time() + self._lanes.deadline
        self._waiting.append(entry)
        if not self._is_flush_due:
            self._flush_soon()
        if self._sweeper is None:
            self.sweep_at(entry.expires)

    def turn(self) -> asyncio.Future[object] | None:
        if not self._waiting:
            return None
        turn = Entry((), [], 0, self._loop.create_future())
        turn.expires = math.inf
        self._turns.append(turn)
        self.add(turn)
        return turn.outcome

    def sweep_at(self, time: float) -> None:
        time = max(time, self._swept_at + _SWEEP_GAP)
        if time < (self._sweeper.when() if self._sweeper else math.inf):
            if self._sweeper:
                self._sweeper.cancel()
            self._sweeper = self._loop.call_at(time, self._sweep)

    def close(self) -> None:
        self._unpark()
        for batch in list(self._batches):
            self._give_up(batch, ClosedError("the client is closed"))
        while self._waiting:
            self._waiting.popleft().end(ClosedError("the client is closed"))
        self._retire()

    def _flush_soon(self) -> None:
        """Calls that are made in this iteration of the loop still join the batch."""
        if not self._is_flush_due:
            self._is_flush_due = True
            self._loop.call_soon(self._flush_when_due)

    def _flush_when_due(self) -> None:
        self._is_flush_due = False
        self._flush()

    def _flush(self) -> None:
        if self._dispatcher.is_closed:
            return self.close()
        keeps_turns = not self._pause and self._send_again() and self._send_new()
        if self._turns and not keeps_turns:
            # No write waits for entries that are held up, since it may be the XTRIM that makes room for them.
            for turn in self._turns:
                turn.end(None)
            self._turns.clear()
        if not self._waiting and not self._batches and not self._parked:
            self._retire()

    def _send_again(self) -> bool:
        """Sends the batches that have failed, oldest first. Returns whether none is left."""
        if all(batch.attempt for batch in self._batches):
            return True
        self._take_back(lambda entry: entry.is_withdrawn())
        before = None
        for batch in list(itertools.islice(self._batches, self._reach)):
            if not batch.attempt:
                batch.progress.give_up_if_unsafe()
                if batch.progress.outcome is not None:
                    self._finish(batch)
                    continue
                if not (session := self._session_for(batch.size, batch.progress.silences)):
                    return False
                self._send(batch, before, session)
            before = batch
        return all(batch.attempt for batch in self._batches)

    def _send_new(self) -> bool:
        """Returns whether other writes should go on waiting for their turns."""
        if (self._dispatcher.cluster.version or 0) >= BATCH_VERSION:
            self._unpark()
        # Without XADDMANY, a node may refuse one job and take the next, so each order has only one job in flight.
        busy = {batch.entries[0].order for batch in self._batches if not batch.is_ordered}
        for order, line in list(self._parked.items()):
            self._send_from(line, busy)
            if not line:
                del self._parked[order]
        return self._send_from(self._waiting, busy)

    def _send_from(self, waiting: deque[Entry], busy: set[bytes | None]) -> bool:
        batches, version = self._batches, self._dispatcher.cluster.version
        is_ordered = (version or 0) >= BATCH_VERSION
        while waiting:
            if (first := waiting[0]).is_withdrawn():
                waiting.popleft().on_withdrawn()
                continue
            if not first.head:
                waiting.popleft().end(None)
                self._turns.remove(first)
                self._flush_soon()  # after the write whose turn it is
                return True
            before = batches[-1] if batches else None
            if before and (version is None or before.is_ordered != is_ordered):
                return True
            if len(batches) >= self._reach:
                return False
            if first.order and waiting is self._waiting and (first.order in busy or first.order in self._parked):
                self._parked.setdefault(first.order, deque()).append(waiting.popleft())
                continue
            if first.order and first.order in busy:
                return False
            if not before:
                self._producer = self._dispatcher.producer_for(self._slot, True)
            if not self._producer.has_room:
                self._producer.wait(self._flush)
                return False
            if not (session := self._session_for(first.size, 0)):
                return False
            if version is None and first.has_id:
                self._ask_version(session)
                return True
            entries, size = self._cut(waiting, ENTRIES_MAX if is_ordered else 1)
            batch = Batch(entries, size, Progress(self._slot, self._cause), self._producer, version or 0, not before)
            batches.append(batch)
            if not is_ordered:
                busy.add(first.order)
            self._send(batch, before, session)
        return False

    def _ask_version(self, session: Session) -> None:
        """The version decides whether an id goes into the table. Each answer tells it, even a refusal."""
        if not self._asks_version:
            self._asks_version = True
            session.send([b"PING"], 0, None, self._take_version, math.inf)

    def _take_version(self, result: CallResult | Exception) -> None:
        self._asks_version = False
        if isinstance(result, Retry):
            self._cause.note(result)
            return self._slow_down(result, True)
        if isinstance(result, Exception):  # such as a refused login
            for _ in range(len(self._waiting)):
                if (entry := self._waiting.popleft()).head:
                    entry.end(copy.copy(result))
                else:
                    self._waiting.append(entry)
        self._flush_soon()

    def _cut(self, waiting: deque[Entry], most: int) -> tuple[list[Entry], int]:
        """Takes the first waiting entry, and those that can share its batch. Returns their size too."""
        entries = [first := waiting.popleft()]
        head, size, room = first.head, first.size, WRITE_LOAD_MAX - first.load
        while waiting and len(entries) < most and (entry := waiting[0]).head == head and size + entry.size <= LARGE:
            if (room := room - entry.load) < 0:
                break
            waiting.popleft()
            if entry.is_withdrawn():
                entry.on_withdrawn()
            else:
                entries.append(entry)
                size += entry.size
        return entries, size

    def _session_for(self, size: int, silences: int) -> Session | None:
        """None while batches are on their way in another session, since a batch that overtook them would be refused."""
        session, address = self._session, self._dispatcher.cluster.slots.address_for(self._slot)
        is_alone = needs_own_session(size, silences)
        if not session or session.task.done() or session.address != address or (is_alone and not self._owns_session):
            if any(batch.attempt for batch in self._batches):
                return None
            self._leave_session()
            dispatcher, self._owns_session = self._dispatcher, is_alone
            session = dispatcher.open_session(address, 0) if is_alone else dispatcher.shared_session(address)
            self._session = session
        if self._owns_session:
            session.extend_patience(patience_for(size, silences))
        return session

    def _leave_session(self) -> None:
        if self._session and self._owns_session:
            self._session.task.cancel()
            self._asks_version = False  # a cancelled session answers nothing
        self._session = None

    def _send(self, batch: Batch, before: Batch | None, session: Session) -> None:
        on_result = functools.partial(self._take, batch)
        argv = batch.argv(self._key, before)
        batch.attempt = session.send(argv, batch.size, batch.mark, on_result, batch.progress.safe_until)

    def _take(self, batch: Batch, result: CallResult | Exception) -> None:
        attempt, progress, batch.attempt = batch.attempt, batch.progress, None
        assert attempt
        retry = progress.take(attempt, result, self._dispatcher.cluster.slots)
        self._slot = self._slot if progress.slot is None else progress.slot
        if batch.is_early(progress.outcome):
            self._cause.note(retry := Retry(str(progress.outcome)))
            progress.outcome = None
        if retry:
            self._slow_down(retry, batch is self._batches[0])
        else:
            if isinstance(progress.outcome, Reply):
                self._lanes.batches_stored += 1
                self._patient_until = max(self._patient_until, self._loop.time() + self._lanes.deadline)
            if not self._pause:
                self._cause.text = ""
                self._backoff.reset()
            self._finish(batch)

    def _slow_down(self, retry: Retry, is_oldest: bool) -> None:
        self._reach = 1
        self._flush_soon()
        if retry.reason == "OUT_OF_ORDER":
            return
        end = self._loop.time() + retry.delay + (self._backoff.next() if is_oldest else 0)
        if retry.reason == "QUOTA" and self._stored_at_quota != self._lanes.batches_stored:
            # A quota admits a whole batch and then makes up for it, which may take longer than a deadline.
            self._stored_at_quota = self._lanes.batches_stored
            self._patient_until = max(self._patient_until, end + self._lanes.deadline)
        if self._pause is None or is_oldest:
            if self._pause:
                self._pause.cancel()
            self._pause = self._loop.call_at(end, self._resume)

    def _resume(self) -> None:
        self._pause = None
        self._flush()

    def _finish(self, batch: Batch) -> None:
        self._batches.remove(batch)
        self._reach += 1
        batch.stop()
        batch.tell_outcome()
        self._flush_soon()  # after the callers, whose next entries then need no further iteration of the loop

    def _give_up(self, batch: Batch, error: Exception | None = None) -> None:
        """The default error is that of the deadline."""
        self._batches.remove(batch)
        batch.stop()
        batch.progress.give_up(error or self._cause.deadline_error())
        batch.tell_outcome()

    def _take_back(self, leaves: Callable[[Entry], bool]) -> None:
        """Dissolves batches that cannot have been stored, so that entries can leave them.

        The other entries get new marks. Sequences rise along the lane, so all later batches are dissolved too.
        """
        unstored = itertools.takewhile(lambda batch: batch.is_unstored, reversed(self._batches))
        left = (count for count, batch in enumerate(unstored, 1) if any(map(leaves, batch.entries)))
        for _ in range(max(left, default=0)):
            self._unpark()
            (batch := self._batches.pop()).stop()
            self._waiting.extendleft(reversed(batch.entries))

    def _unpark(self) -> None:
        while self._parked:
            self._waiting.extendleft(reversed(self._parked.popitem()[1]))

    def _end_of(self, entry: Entry) -> float:
        return max(entry.expires, self._patient_until) if entry.is_patient else entry.expires

    def _sweep(self) -> None:
        """Ends the calls whose deadlines have passed, and drops the entries for which nobody waits."""
        self._sweeper, self._swept_at = None, (now := self._loop.time())
        self._take_back(lambda entry: entry.is_withdrawn() or self._end_of(entry) <= now)
        ends = []
        for batch in list(self._batches):
            awaited = [entry for entry in batch.entries if not entry.outcome.done()]
            if not (later := [end for end in map(self._end_of, awaited) if end > now]):
                self._give_up(batch)
                continue
            ends.append(min(later))
            for entry in awaited:
                if self._end_of(entry) <= now:
                    entry.end(in_doubt(self._cause.deadline_error()))
        self._unpark()
        waiting, self._waiting = self._waiting, deque()
        for entry in waiting:
            if entry.is_withdrawn():
                entry.on_withdrawn()
            elif (end := self._end_of(entry)) <= now:
                entry.end(self._cause.deadline_error())
            else:
                self._waiting.append(entry)
                ends.append(end)
        # An entry that comes later may have an earlier end than a patient one.
        self.sweep_at(min(*ends, now + self._lanes.deadline) if ends else math.inf)
        self._flush()

    def _retire(self) -> None:
        if self._lanes.get(self._key) is self:
            del self._lanes[self._key]
        self._producer.stop_waiting(self._flush)
        self._leave_session()
        for timer in (self._pause, self._sweeper):
            if timer:
                timer.cancel()
