"""The acks, nacks and renewals of one stream that have no result yet. Each new call sends them again."""

import asyncio
import itertools
from collections.abc import Callable

from ._errors import SlotcastError
from ._generated.consume_pb2 import ConsumeAck, ConsumeClaim, ConsumeNack, ConsumeRequest, ConsumeSettled

Request = ConsumeAck | ConsumeNack | ConsumeClaim
Outcome = ConsumeSettled | SlotcastError

_REQUESTS_A_FRAME = 256


class Ledger:
    def __init__(self, wake: Callable[[], None]) -> None:
        self.is_empty = asyncio.Event()
        self.is_empty.set()
        self._wake = wake
        self._tags = itertools.count(1)
        self._open: dict[int, tuple[Request, Callable[[Outcome], None]]] = {}
        self._unsent: dict[int, Request] = {}

    def add(self, request: Request, done: Callable[[Outcome], None] = lambda _: None) -> None:
        """`done` is called while the result's frame is read, so it sees entries and results in their order."""
        request.tag = next(self._tags)
        self._open[request.tag] = request, done
        self.is_empty.clear()
        self.repeat(request.tag)

    def repeat(self, tag: int) -> None:
        if tag in self._open:
            self._unsent[tag] = self._open[tag][0]
            self._wake()

    def repeat_all(self) -> None:
        self._unsent = {tag: request for tag, (request, _) in self._open.items()}

    def next_frame(self) -> ConsumeRequest | None:
        requests = [self._unsent.pop(tag) for tag in list(itertools.islice(self._unsent, _REQUESTS_A_FRAME))]
        if not requests:
            return None
        return ConsumeRequest(
            acks=[request for request in requests if isinstance(request, ConsumeAck)],
            nacks=[request for request in requests if isinstance(request, ConsumeNack)],
            claims=[request for request in requests if isinstance(request, ConsumeClaim)],
        )

    def settle(self, tag: int, outcome: Outcome) -> None:
        self._unsent.pop(tag, None)
        if tag in self._open:
            self._open.pop(tag)[1](outcome)
        if not self._open:
            self.is_empty.set()

    def abandon(self, error: SlotcastError) -> None:
        for tag in list(self._open):
            self.settle(tag, error)
