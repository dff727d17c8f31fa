"""What queues, consumers and subscriptions need of their client."""

import asyncio
from typing import Any, Protocol

from ._arguments import Word
from ._cluster import Cluster
from ._command import Command, value_of
from ._dispatcher import Dispatcher
from ._errors import ClosedError, ReplyError
from ._lane import Lanes
from ._middleware import Chain
from ._pacer import Pacer
from ._partitions import Directory
from ._router import Routers

# A connection carries only so many calls, and waits for jobs must leave room for those that finish the jobs.
_WAITS_MAX = 1024


class Reader(Protocol):
    async def close(self) -> None: ...


class Link:
    def __init__(self, cluster: Cluster, deadline: float | None, middleware: Chain) -> None:
        self.cluster = cluster
        self.middleware = middleware
        self.dispatcher = Dispatcher(cluster)
        self.deadline = deadline
        self.lanes = Lanes(self.dispatcher, deadline)
        self.routers = Routers(self.lanes)
        self.directory = Directory(cluster, deadline)
        self.readers: set[Reader] = set()
        self.is_closing = False
        self.pacer = Pacer()
        self.waits = asyncio.Semaphore(_WAITS_MAX)

    async def ask(self, *words: Word) -> Any:
        """For reads, and for writes with small replies. Strings in the reply are text."""
        return value_of(await self.dispatcher.execute(Command(words), self.deadline, small_reply=True), False)

    async def require_version(self, version: int, what: str) -> None:
        """Older nodes ignore the fields of a request that they do not know, and would do something else."""
        if (self.cluster.version or 0) >= version:
            return
        try:
            await self.ask("PING")  # each answer tells the version, even a refusal
        except ReplyError:
            if self.cluster.version is None:
                raise
        if (self.cluster.version or 0) < version:
            text = f"ERR {what} needs cluster version {version}. See `slotcast ctl upgrade`"
            raise ReplyError(text, reason="NOT_UPGRADED")

    def register(self, reader: Reader) -> None:
        """The client closes its readers first."""
        if self.is_closing:
            raise ClosedError("the client is closed")
        self.readers.add(reader)
