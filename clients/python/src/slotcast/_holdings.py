"""The entries of one stream between their arrival and their ack, and the renewal of their leases."""

import asyncio
import threading
from collections.abc import Callable

from ._arguments import cut_reason
from ._errors import SlotcastError
from ._generated.consume_pb2 import (
    NACK_MODE_FAIL,
    NACK_MODE_FATAL,
    NACK_MODE_SILENT,
    ConsumeAck,
    ConsumeClaim,
    ConsumedEntry,
    ConsumeNack,
    ConsumeSettled,
)
from ._ledger import Ledger, Outcome

_RENEWALS_A_LEASE = 3


class Held:
    """One delivery of an entry."""

    def __init__(self, holdings: Holdings, consumed: ConsumedEntry) -> None:
        self.holdings = holdings
        self.id = consumed.entry.id
        self.fields: dict[str, bytes] = {}
        for field in consumed.entry.fields:
            self.fields.setdefault(field.name.decode(errors="surrogateescape"), field.value)
        self.redelivered = consumed.redelivered
        self.delivery = consumed.deliveries_before + 1 if consumed.HasField("deliveries_before") else None
        self.lost = asyncio.Event()
        self.lost_for_threads = threading.Event()
        self.request: ConsumeAck | ConsumeNack | None = None
        self.outcome: asyncio.Future[bool | SlotcastError] = asyncio.Future()

    def ack(self) -> None:
        self.holdings.finish(self, ConsumeAck())

    def nack(self, reason: str, delay_ms: int | None = None) -> None:
        request = ConsumeNack(mode=NACK_MODE_FAIL, reason=cut_reason(reason))
        if delay_ms is not None:
            request.delay.FromMilliseconds(delay_ms)
        self.holdings.finish(self, request)

    def reject(self, reason: str) -> None:
        self.holdings.finish(self, ConsumeNack(mode=NACK_MODE_FATAL, reason=cut_reason(reason)))

    def give_back(self) -> None:
        """Does not count as a delivery. In a plain group, the entry stays pending for this consumer's next run."""
        if self.holdings.lease is not None:
            self.holdings.finish(self, ConsumeNack(mode=NACK_MODE_SILENT))


class Holdings:
    def __init__(self, key: bytes, ledger: Ledger, wake: Callable[[], None]) -> None:
        self.key = key
        self.lease: float | None = None  # None in a plain group, 0 without a limit
        self.current: dict[str, Held] = {}
        self.unfinished: set[Held] = set()  # also those that are lost, since somebody still works on them
        self._ledger = ledger
        self._wake = wake
        self._timer: asyncio.TimerHandle | None = None
        self._renewing: set[str] | None = None
        self._end: SlotcastError | None = None

    def admit(self, consumed: ConsumedEntry) -> Held | None:
        """Returns None for an entry that is here already: a resumed stream sends all pending ones again."""
        self._learn(consumed.lease.ToMilliseconds() / 1000 if consumed.HasField("lease") else None)
        held = Held(self, consumed)
        if self._renewing:
            self._renewing.discard(held.id)  # it has a new lease, whatever that renewal says
        if earlier := self.current.get(held.id):
            if not isinstance(earlier.request, ConsumeNack) or (held.delivery or 0) <= (earlier.delivery or 0):
                earlier.delivery = held.delivery
                return None
            # The entry has failed and is back. If its nack were repeated, that would fail this delivery.
            self._ledger.settle(earlier.request.tag, ConsumeSettled(count=1))
        self.current[held.id] = held
        self.unfinished.add(held)
        return held

    def finish(self, held: Held, request: ConsumeAck | ConsumeNack) -> None:
        """Only the first request for a delivery counts."""
        if held.request is not None:
            return
        held.request = request
        request.key = self.key
        request.ids.append(held.id)
        if isinstance(request, ConsumeNack) and self.lease is None:
            request.ClearField("reason")  # a plain group refuses one
        if isinstance(request, ConsumeNack) and held.lost.is_set():
            # The node knows only the consumer's name, so it would apply this to a later delivery.
            self._finished(held, ConsumeSettled(count=0))
        elif self._end:
            self._finished(held, self._end)
        else:
            self._ledger.add(request, lambda outcome: self._finished(held, outcome))

    def lose(self, held: Held) -> None:
        if self.current.get(held.id) is held:
            del self.current[held.id]
        held.lost.set()
        held.lost_for_threads.set()

    def running(self) -> list[Held]:
        return [held for held in self.current.values() if held.request is None]

    def end(self, error: SlotcastError) -> None:
        """Nothing is sent any more, so the leases will run out."""
        self._end = self._end or error
        if self._timer:
            self._timer.cancel()
        self._ledger.abandon(error)
        if self.lease is not None:
            for held in self.running():
                self.lose(held)

    def _finished(self, held: Held, outcome: Outcome) -> None:
        if self.current.get(held.id) is held:
            del self.current[held.id]
        self.unfinished.discard(held)
        held.outcome.set_result(outcome.count > 0 if isinstance(outcome, ConsumeSettled) else outcome)
        self._wake()

    def _learn(self, lease: float | None) -> None:
        """A shorter lease applies at once, so it brings the next renewal forward."""
        self.lease = lease
        if not lease or self._end:
            return
        loop = asyncio.get_running_loop()
        due = loop.time() + lease / _RENEWALS_A_LEASE
        if self._timer is None or due < self._timer.when():
            if self._timer:
                self._timer.cancel()
            self._timer = loop.call_at(due, self._renew)

    def _renew(self) -> None:
        self._timer = None
        if self._renewing is None and (ids := {held.id for held in self.running()}):
            self._renewing = ids
            self._ledger.add(ConsumeClaim(key=self.key, ids=ids, renew=True), self._renewed)

    def _renewed(self, outcome: Outcome) -> None:
        asked, self._renewing = self._renewing or set(), None
        if isinstance(outcome, SlotcastError):
            return self._learn(self.lease)
        lost = asked.intersection(outcome.lost_ids)
        for held in self.running():
            if held.id in lost:
                self.lose(held)
        self._learn(outcome.lease.ToMilliseconds() / 1000 if outcome.HasField("lease") else None)
