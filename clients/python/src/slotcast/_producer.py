"""Marks that let a shard recognize a write that is sent again."""

import asyncio
import secrets

from ._generated.producer_pb2 import Producer as Mark

# A shard remembers 1,024 replies, so a write may run at most 511 ahead of the oldest unanswered one.
WINDOW = 512


class Producer:
    def __init__(self) -> None:
        self._id = secrets.token_hex(16)
        self._room = asyncio.Semaphore(WINDOW)
        self._last = 0
        self._oldest = 1
        self._finished: set[int] = set()

    @property
    def has_room(self) -> bool:
        return not self._room.locked()

    async def mark(self) -> Mark:
        await self._room.acquire()
        self._last += 1
        return Mark(producer_id=self._id, epoch=1, sequence=self._last)

    def finish(self, mark: Mark) -> None:
        """The write will not be sent again."""
        self._finished.add(mark.sequence)
        while self._oldest in self._finished:
            self._finished.remove(self._oldest)
            self._oldest += 1
            self._room.release()
