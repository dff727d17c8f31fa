"""Sends each command to the leader of its slot, until it has a reply or its deadline passes."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable

from ._cluster import Cluster
from ._command import LARGE, Command
from ._duplex import PATIENCE
from ._errors import ClosedError
from ._generated.command_service_pb2 import CallResult
from ._generated.reply_pb2 import Reply
from ._producer import Producer
from ._progress import Cause, Progress
from ._retry import Backoff, Retry
from ._session import Session

_SLOWEST_BYTES_A_SECOND = 2**20


def needs_own_session(size: int, silences: int) -> bool:
    """A large command, or one that meets silence again and again, needs more patience than others should wait for."""
    return size > LARGE or silences > 1


def patience_for(size: int, silences: int) -> float:
    return PATIENCE * max(1, silences) + size / _SLOWEST_BYTES_A_SECOND


class Dispatcher:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.is_closed = False
        self._shared: dict[str, Session] = {}
        self._sessions: set[Session] = set()
        # One for each shard, so that a shard without a leader does not fill the window of the others. Large replies
        # push others out of a shard's memory, so commands that are known to have small ones keep apart.
        self._producers: defaultdict[tuple[int, bool], Producer] = defaultdict(Producer)

    async def execute(
        self,
        command: Command,
        deadline: float | None,
        *,
        small_reply: bool = False,
        outlasts_close: bool = False,
        turn: Awaitable[object] | None = None,
    ) -> Reply:
        self.cluster.check_open()
        progress, producer, backoff = Progress(command.slot, Cause(), command.reads), None, Backoff()
        try:
            async with self.cluster.calls.timeout(deadline, outlasts_close):
                if turn is not None:
                    await turn
                if command.is_marked and command.slot is not None:
                    producer = self.producer_for(command.slot, small_reply)
                    progress.mark = await producer.mark()
                while retry := await self._attempt(command, progress):
                    await backoff.wait(retry.delay)
        except (TimeoutError, ClosedError) as end:
            if progress.outcome is None:
                progress.give_up(end if isinstance(end, ClosedError) else progress.cause.deadline_error())
        finally:
            if producer and progress.mark:
                producer.finish(progress.mark)
        if isinstance(progress.outcome, Exception):
            raise progress.outcome
        assert progress.outcome is not None
        return progress.outcome

    def producer_for(self, slot: int, small_reply: bool) -> Producer:
        return self._producers[self.cluster.slots.shard_of(slot), small_reply]

    def shared_session(self, address: str) -> Session:
        if address not in self._shared or self._shared[address].task.done():
            self._shared[address] = self.open_session(address, PATIENCE)
        return self._shared[address]

    def open_session(self, address: str, patience: float) -> Session:
        session = Session(self.cluster, address, patience)
        self._sessions.add(session)
        session.task.add_done_callback(lambda _: self._sessions.discard(session))
        return session

    async def close(self) -> None:
        self.is_closed = True
        for session in self._sessions:
            session.close()
        await asyncio.gather(*(session.task for session in self._sessions), return_exceptions=True)

    async def _attempt(self, command: Command, progress: Progress) -> Retry | None:
        if self.is_closed:
            progress.give_up(ClosedError("the client is closed"))
            return None
        address = self.cluster.slots.address_for(progress.slot)
        # Only the end of its session ends a command's wait.
        is_alone = command.blocks or needs_own_session(command.size, progress.silences)
        patience = patience_for(command.size, progress.silences)
        session = self.open_session(address, patience) if is_alone else self.shared_session(address)
        result: asyncio.Future[CallResult | Exception] = asyncio.Future()

        def on_end(ended: CallResult | Exception) -> None:
            if not result.done():
                result.set_result(ended)

        attempt = session.send(command.argv, command.size, progress.mark, on_end, progress.safe_until)
        try:
            await result
        finally:
            if is_alone:
                session.task.cancel()
            result.cancel()
            if result.cancelled():
                progress.abandon(attempt)
            else:
                retry = progress.take(attempt, result.result(), self.cluster.slots)
        return retry
