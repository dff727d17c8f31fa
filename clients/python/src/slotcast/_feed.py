"""Reads one stream for one consumer, on a Consume call that follows the stream's leader."""

import asyncio
import contextlib
from collections.abc import Callable
from typing import NoReturn

from ._duplex import PATIENCE, Duplex
from ._errors import ClosedError, InDoubtError, ReplyError, SlotcastError
from ._generated.consume_pb2 import (
    NACK_MODE_SILENT,
    ConsumeClaim,
    ConsumeCredit,
    ConsumedEntries,
    ConsumeNack,
    ConsumeOpen,
    ConsumeRequest,
    ConsumeResponse,
    ConsumeSettled,
    ConsumeStream,
)
from ._holdings import Held, Holdings
from ._ledger import Ledger
from ._link import Link
from ._retry import ELSEWHERE, Backoff, Retry, Silence, failure_of
from ._slots import slot_of

_NO_ID = "0-0"
_PAGE = 1000
_REPEAT_AFTER = 0.05


class Feed:
    def __init__(
        self, link: Link, key: bytes, opening: ConsumeOpen, limit: int, deliver: Callable[[Held], None]
    ) -> None:
        """At most `limit` entries are unfinished."""
        self._link = link
        self._key = key
        self._opening = opening
        self._limit = limit
        self._deliver = deliver
        self._ledger = Ledger(self._wake)
        self._holdings = Holdings(key, self._ledger, self._wake)
        self._token = b""
        self._wants_entries = True
        self._was_read = False
        self._backoff = Backoff()
        self._silences = 0
        self._sweep: asyncio.Task[None] | None = None
        # The state of the current call.
        self._duplex: Duplex[ConsumeResponse] | None = None
        self._is_open = self._is_added = False
        self._credit = 0
        # Ends with the error that will not pass, unless the feed is closed.
        self.task = asyncio.create_task(self._run())

    def stop_reading(self) -> None:
        """Acks and renewals go on."""
        if self._wants_entries:
            self._wants_entries = False
            self._wake()
            self._sweep = asyncio.create_task(self._give_back_strays())

    async def close(self) -> None:
        """Fails what is unfinished, so that others get it at once, and waits for all results until the deadline."""
        self.stop_reading()
        if self._holdings.lease is not None:
            for held in self._holdings.running():
                held.nack("stopped", delay_ms=0)
                self._holdings.lose(held)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(self._link.deadline):
                if self._sweep:
                    await self._sweep
                await self._ledger.is_empty.wait()
        self.task.cancel()
        await asyncio.wait([self.task])
        self._ledger.abandon(InDoubtError("the consumer was closed before an answer came"))
        self._holdings.end(ClosedError("the consumer is closed"))

    def _wake(self) -> None:
        if self._duplex:
            self._duplex.wake()

    async def _run(self) -> Exception:
        try:
            await self._follow_leader()
        except Exception as error:
            self._holdings.end(error if isinstance(error, SlotcastError) else ClosedError("the consumer has failed"))
            return error

    async def _follow_leader(self) -> NoReturn:
        cluster = self._link.cluster
        while True:
            address = cluster.slots.address_for(slot_of(self._key))
            # Silence again and again may be a large entry on a slow network.
            patience = PATIENCE * max(1, self._silences)
            self._duplex = Duplex(cluster, address, "GroupService/Consume", ConsumeResponse, patience)
            self._is_open, self._is_added, self._credit = False, False, 0
            self._ledger.repeat_all()
            try:
                await self._duplex.run(self._next_frame, self._receive)
            except Retry as retry:
                self._silences = min(self._silences + isinstance(retry, Silence), 12)
                await self._backoff.wait(retry.delay)

    def _next_frame(self) -> ConsumeRequest | None:
        if not self._is_open:
            self._is_open = True
            return ConsumeRequest(open=self._opening)
        if self._is_added and not self._wants_entries:
            self._is_added = False
            return ConsumeRequest(remove=[self._key])
        # Before the stream is added, so that the node does not send again what is finished.
        if frame := self._ledger.next_frame():
            return frame
        if not self._wants_entries:
            return None
        if not self._is_added:
            self._is_added = self._was_read = True
            return ConsumeRequest(add=[ConsumeStream(key=self._key, resume_token=self._token)])
        room = self._limit - len(self._holdings.unfinished) - self._credit
        if room <= 0:
            return None
        self._credit += room
        return ConsumeRequest(credit=ConsumeCredit(entries=room))

    async def _receive(self, frame: ConsumeResponse) -> None:
        assert self._duplex
        for batch in frame.entries:
            self._take(batch)
        failures = [self._settle(settled, self._duplex.address) for settled in frame.settled]
        for ended in frame.ended:
            reason = ended.redirect if ended.HasField("redirect") else ended.error
            failures.append(failure_of(reason, self._link.cluster.slots, self._duplex.address))
        for failure in filter(None, failures):
            raise failure
        if any(batch.entries for batch in frame.entries) or not frame.ListFields():
            self._backoff.reset()
            self._silences = 0

    def _take(self, batch: ConsumedEntries) -> None:
        self._token = batch.resume_token
        self._credit -= len(batch.entries)
        self._wake()
        for consumed in batch.entries:
            if not (held := self._holdings.admit(consumed)):
                continue
            if consumed.entry.deleted:
                held.ack()  # nothing is left of it, and in a plain group it would stay pending
            elif self._wants_entries:
                self._deliver(held)
            else:
                held.give_back()

    def _settle(self, settled: ConsumeSettled, address: str) -> Exception | None:
        """Returns what ends the call."""
        if settled.HasField("count"):
            self._ledger.settle(settled.tag, settled)
            return None
        is_moved = settled.HasField("redirect")
        failure = failure_of(settled.redirect if is_moved else settled.error, self._link.cluster.slots, address)
        if isinstance(failure, ReplyError):
            self._ledger.settle(settled.tag, failure)
        elif not is_moved and settled.error.code not in ELSEWHERE:
            asyncio.get_running_loop().call_later(failure.delay + _REPEAT_AFTER, self._ledger.repeat, settled.tag)
            return None
        return failure

    async def _give_back_strays(self) -> None:
        """Entries that the node read just as reading ended never arrive, and would fail when their leases end."""
        if not self._was_read or self.task.done():
            return
        # This renewal follows the last read in the shard's log, and tells whether the group is managed.
        barrier: asyncio.Queue[object] = asyncio.Queue(1)
        self._ledger.add(ConsumeClaim(key=self._key, ids=[_NO_ID], renew=True), barrier.put_nowait)
        outcome = await barrier.get()
        if not isinstance(outcome, ConsumeSettled) or not outcome.HasField("lease"):
            return
        pending, consumer, start = ("XPENDING", self._key, self._opening.group), self._opening.consumer, "-"
        with contextlib.suppress(SlotcastError):
            while rows := await self._link.ask(*pending, start, "+", _PAGE, consumer, outlasts_close=True):
                ids = [row[0] for row in rows if row[0] not in self._holdings.current]
                if ids and not self.task.done():
                    self._ledger.add(ConsumeNack(key=self._key, ids=ids, mode=NACK_MODE_SILENT))
                start = f"({rows[-1][0]}"
