"""Marks that let a shard recognize a write that is sent again."""

import asyncio
import secrets
from collections import OrderedDict, deque
from collections.abc import Callable

from ._generated.producer_pb2 import Producer as Mark

# A shard remembers 1,024 replies, so a write may run at most 511 ahead of the oldest unanswered one.
WINDOW = 512
# A shard also remembers only 256 KiB of replies, which hold those of this many entries.
_WINDOW_LOAD = 4096
WRITE_LOAD_MAX = 1024


class Producer:
    def __init__(self) -> None:
        self._id = secrets.token_hex(16)
        self._oldest = 1
        self._loads: deque[int] = deque()  # one for each sequence from the oldest on
        self._load = 0
        self._finished: set[int] = set()
        self._waiting: OrderedDict[Callable[[], None], None] = OrderedDict()
        self._is_serving = False

    @property
    def has_room(self) -> bool:
        """A newcomer finds no room while others wait for it."""
        is_next = self._is_serving or not self._waiting
        return is_next and len(self._loads) < WINDOW and self._load + WRITE_LOAD_MAX <= _WINDOW_LOAD

    def take(self, load: int = 1) -> Mark:
        """Needs `has_room`."""
        self._loads.append(load)
        self._load += load
        return Mark(producer_id=self._id, epoch=1, sequence=self._oldest + len(self._loads) - 1)

    def wait(self, on_room: Callable[[], None]) -> None:
        self._waiting[on_room] = None

    def stop_waiting(self, on_room: Callable[[], None]) -> None:
        self._waiting.pop(on_room, None)

    async def mark(self) -> Mark:
        if self.has_room:
            return self.take()
        granted: asyncio.Future[Mark] = asyncio.Future()

        def grant() -> None:
            if not granted.cancelled():
                granted.set_result(self.take())

        self.wait(grant)
        try:
            return await granted
        except asyncio.CancelledError:
            self.stop_waiting(grant)
            if not granted.cancelled():
                self.finish(granted.result())
            raise

    def finish(self, mark: Mark) -> None:
        """The write will not be sent again."""
        self._finished.add(mark.sequence)
        if self._waiting and mark.sequence == self._oldest:
            asyncio.get_running_loop().call_soon(self._serve)
        while self._oldest in self._finished:
            self._finished.remove(self._oldest)
            self._oldest += 1
            self._load -= self._loads.popleft()

    def _serve(self) -> None:
        self._is_serving = True
        try:
            while self._waiting and self.has_room:
                self._waiting.popitem(last=False)[0]()
        finally:
            self._is_serving = False
