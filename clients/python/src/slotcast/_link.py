"""What queues, consumers and subscriptions need of their client."""

import asyncio
from collections.abc import Callable
from typing import Any, Self

from . import _process
from ._arguments import Word
from ._cluster import Cluster
from ._command import Command, value_of
from ._dispatcher import Dispatcher
from ._errors import ReplyError
from ._job import Propagator
from ._lane import Lanes
from ._middleware import Chain
from ._pacer import Pacer
from ._partitions import Directory
from ._router import Routers

# A connection carries only so many calls, and waits for jobs must leave room for those that finish the jobs.
_WAITS_MAX = 1024


class Closable:
    async def close(self) -> None:
        raise NotImplementedError

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class Link:
    def __init__(self, cluster: Cluster, deadline: float | None, middleware: Chain) -> None:
        self.middleware = middleware
        self.propagator: Propagator | None = None
        self.deadline = deadline
        self.directory = Directory(cluster, deadline)
        self.find_loop: Callable[[], asyncio.AbstractEventLoop] = asyncio.get_running_loop
        self._begin(cluster)
        _process.renew_after_fork(self)

    def renew(self) -> None:
        """A child gets its own producers, or a shard would take its writes for repetitions of the parent's."""
        self._begin(self.cluster.successor(is_closed=self.calls.is_closing))
        self.directory.renew(self.cluster)

    def _begin(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.calls = cluster.calls
        self.dispatcher = Dispatcher(cluster)
        self.lanes = Lanes(self.dispatcher, self.deadline, lambda: self.find_loop())
        self.routers = Routers(self.lanes)
        self.readers: set[Closable] = set()
        self.pacer = Pacer()
        self._version_checks = 0
        self._first_check: asyncio.Event | None = None
        self.waits = asyncio.Semaphore(_WAITS_MAX)

    async def ask(self, *words: Word, outlasts_close: bool = False) -> Any:
        """For reads, and for writes with small replies. Strings in the reply are text."""
        reply = self.dispatcher.execute(Command(words), self.deadline, small_reply=True, outlasts_close=outlasts_close)
        return value_of(await reply, False)

    def has_version(self, version: int) -> bool:
        """Whether a call can skip `require_version`. It must not overtake the calls that are still in there."""
        return (self.cluster.version or 0) >= version and not self._version_checks

    async def require_version(self, version: int, what: str) -> None:
        """Older nodes ignore the fields of a request that they do not know, and would do something else.

        Concurrent calls wait for the answer to the first one, and then go on in their order.
        """
        self._version_checks += 1
        try:
            if self._version_checks > 1:
                await (self._first_check.wait() if self._first_check else asyncio.sleep(0))
                return await self._check_version(version, what)
            self._first_check = first = asyncio.Event()
            try:
                await self._check_version(version, what)
            finally:
                self._first_check = None
                first.set()
        finally:
            self._version_checks -= 1

    async def _check_version(self, version: int, what: str) -> None:
        if (self.cluster.version or 0) >= version:
            return
        try:
            await self.ask("PING", outlasts_close=True)  # each answer tells the version, even a refusal
        except ReplyError:
            if self.cluster.version is None:
                raise
        if (self.cluster.version or 0) < version:
            text = f"ERR {what} needs cluster version {version}. See `slotcast ctl upgrade`"
            raise ReplyError(text, reason="NOT_UPGRADED")

    def register(self, reader: Closable) -> None:
        """The client closes its readers first."""
        self.calls.admit()
        self.readers.add(reader)
