"""A consumer of a group, for any streams."""

import asyncio
import os
import secrets
import socket
from collections import deque
from typing import Self

from ._arguments import Duration, decode, milliseconds
from ._calls import require_loop
from ._errors import InDoubtError, ReplyError, SlotcastError
from ._feed import Feed
from ._generated.consume_pb2 import ConsumeOpen
from ._holdings import Held
from ._link import Closable, Link

# No pending entry follows this ID, so a read from it only checks the group.
_LAST_ID = "18446744073709551615-18446744073709551613"


def unique_name() -> str:
    return f"{socket.gethostname()}-{os.getpid()}-{secrets.token_hex(4)}"


class Entry:
    """An entry of a stream, as a group has delivered it."""

    def __init__(self, held: Held) -> None:
        self.stream = decode(held.holdings.key)
        """The name of the entry's stream."""
        self.id = held.id
        """The entry ID, which is the entry's position in its stream."""
        self.fields = held.fields
        """The entry's fields, whose values are `bytes`."""
        self.redelivered = held.redelivered
        """Whether this consumer or another one may have received the entry before."""
        self.delivery = held.delivery
        """The number of this delivery, starting at 1. It is `None` in a plain group without `claim_min_idle`."""

    def __repr__(self) -> str:
        return f"<Delivery {self.id} of {self.stream!r}>"


class Delivery(Entry):
    """An entry of a stream that a `Consumer` has received.

    Finish it with `ack`, `nack` or `reject`. Until then, it counts towards the consumer's `prefetch`.
    """

    def __init__(self, held: Held, deadline: float | None) -> None:
        super().__init__(held)
        self.lost = held.lost
        """An event that is set when the lease on the entry is lost, so that another consumer may have it."""
        self._held = held
        self._deadline = deadline

    async def ack(self) -> bool:
        """Acknowledges that the entry has been processed, and returns whether it was still pending."""
        self._in_loop().ack()
        return await self._outcome()

    async def nack(self, reason: str = "", *, delay: Duration | None = None) -> bool:
        """Reports that the entry has failed, and returns whether it was still pending.

        A managed group, which is a group with settings, delivers the entry again after its backoff, or after `delay`
        seconds. A plain group cannot take a `delay`.
        """
        if delay is not None and self._held.holdings.lease is None:
            raise ValueError("a delay needs a managed group")
        self._in_loop().nack(str(reason), None if delay is None else milliseconds(delay, "delay"))
        return await self._outcome()

    async def reject(self, reason: str = "") -> bool:
        """Reports that the entry can never succeed, and returns whether it was still pending.

        A managed group makes the entry a dead letter at once.
        """
        self._in_loop().reject(str(reason))
        return await self._outcome()

    def _in_loop(self) -> Held:
        require_loop(self._held.outcome.get_loop())
        return self._held

    async def _outcome(self) -> bool:
        await asyncio.wait([self._held.outcome], timeout=self._deadline)
        if not self._held.outcome.done():
            raise InDoubtError("no answer came before the deadline; the consumer keeps trying")
        if isinstance(outcome := self._held.outcome.result(), SlotcastError):
            raise type(outcome)(*outcome.args)
        return outcome


class Consumer(Closable):
    """An iterator over the entries that a group delivers, which `Client.consume` returns.

    It ends when you close it. Several tasks may iterate over it at once.
    """

    def __init__(self, link: Link, keys: list[bytes], opening: ConsumeOpen, prefetch: int) -> None:
        link.register(self)
        self.name = decode(opening.consumer)
        """The consumer's name in its group."""
        self._link = link
        self._keys = keys
        self._opening = opening
        self._arrived: deque[Held] = deque()
        self._changed = asyncio.Event()
        self._error: Exception | None = None
        self._closing: asyncio.Task[None] | None = None
        self._feeds = [Feed(link, key, opening, prefetch, self._deliver) for key in keys]
        for feed in self._feeds:
            feed.task.add_done_callback(self._feed_ended)

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Delivery:
        while not self._error and not self._closing:
            while self._arrived:
                held = self._arrived.popleft()
                if not held.lost.is_set():
                    return Delivery(held, self._link.deadline)
                held.give_back()
            self._changed.clear()
            await self._changed.wait()
        if self._error:
            await self.close()
            raise self._error
        raise StopAsyncIteration

    async def ready(self) -> None:
        """Waits until the group exists in every stream, even if your loop has not begun.

        With `create_from="$"`, the group gets every entry that is appended after that. Like a command, the call raises
        an exception at the client's deadline, or after a permanent error such as `NOGROUP`.
        """
        # A Consume call does not confirm that its group exists, so a command finds it out.
        opening = self._opening
        for key in self._keys:
            try:
                if opening.HasField("create_from"):
                    await self._link.ask("XGROUP", "CREATE", key, opening.group, opening.create_from, "MKSTREAM")
                else:
                    await self._link.ask("XREADGROUP", "GROUP", opening.group, self.name, "STREAMS", key, _LAST_ID)
            except ReplyError as error:
                if error.code != "BUSYGROUP":
                    raise

    async def close(self) -> None:
        """Stops reading, and waits until the cluster has answered all acknowledgements.

        In a managed group, entries that your loop has not received go back to the group, and those that you have
        received but not finished count as failed. In a plain group, both kinds stay pending.
        """
        self._closing = self._closing or asyncio.create_task(self._close())
        await asyncio.shield(self._closing)

    async def _close(self) -> None:
        self._changed.set()
        for feed in self._feeds:
            feed.stop_reading()
        while self._arrived:
            self._arrived.popleft().give_back()
        await asyncio.gather(*(feed.close() for feed in self._feeds))
        self._link.readers.discard(self)

    def _deliver(self, held: Held) -> None:
        self._arrived.append(held)
        self._changed.set()

    def _feed_ended(self, task: asyncio.Task[Exception]) -> None:
        if not task.cancelled() and not self._closing:
            self._error = self._error or task.result()
            self._changed.set()
