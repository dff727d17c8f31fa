"""Sends each command to the leader of its slot, until it has a reply or its deadline passes.

A command that may have been executed is sent again only if it just reads, or has a producer's mark.
"""

import asyncio
import time
from collections import defaultdict
from dataclasses import dataclass

from ._cluster import Cluster
from ._command import Command
from ._duplex import PATIENCE
from ._errors import ClosedError, DeadlineError, InDoubtError, ReplyError
from ._generated.command_service_pb2 import CallResult
from ._generated.producer_pb2 import Producer as Mark
from ._generated.reply_pb2 import Reply
from ._producer import Producer
from ._retry import Backoff, Retry, Silence, failure_of
from ._session import Session

_LARGE = 2**18
_SLOWEST_BYTES_A_SECOND = 2**20
# A shard may forget a producer after ten minutes, and would then execute its write again.
_DOUBT_SECONDS_MAX = 9 * 60
# Given before the shard looks for the reply to an earlier attempt, so they do not end a doubt.
_UNASKED = {"DENIED", "NOAUTH", "NOPERM", "WRONGPASS"}


@dataclass(slots=True)
class _Progress:
    slot: int | None
    mark: Mark | None = None
    doubt_since: float | None = None
    silences: int = 0
    last_failure: str = "no answer came"
    has_failed: bool = False

    def doubt(self) -> None:
        self.doubt_since = self.doubt_since or time.monotonic()


class Dispatcher:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._shared: dict[str, Session] = {}
        self._sessions: set[Session] = set()
        # One for each shard, so that a shard without a leader does not fill the window of the others. Large replies
        # push others out of a shard's memory, so commands that are known to have small ones keep apart.
        self._producers: defaultdict[tuple[int, bool], Producer] = defaultdict(Producer)
        self._is_closed = False

    async def execute(self, command: Command, deadline: float | None, *, small_reply: bool = False) -> Reply:
        progress = _Progress(command.slot)
        producer = None
        try:
            async with asyncio.timeout(deadline):
                if command.is_marked and command.slot is not None:
                    producer = self._producers[self._cluster.slots.shard_of(command.slot), small_reply]
                    progress.mark = await producer.mark()
                return await self._repeat(command, progress)
        except TimeoutError:
            error: Exception = DeadlineError(f"the deadline passed: {progress.last_failure}")
        except ClosedError as closed:
            error = closed
        except ReplyError as refusal:
            if refusal.code not in _UNASKED:
                raise
            error = refusal
        finally:
            if producer and progress.mark:
                producer.finish(progress.mark)
        if progress.doubt_since and not command.reads:
            raise InDoubtError(f"the write may or may not have happened: {error}")
        raise error

    async def close(self) -> None:
        self._is_closed = True
        for session in self._sessions:
            session.close()
        await asyncio.gather(*(session.task for session in self._sessions), return_exceptions=True)

    async def _repeat(self, command: Command, progress: _Progress) -> Reply:
        backoff = Backoff()
        while True:
            try:
                return await self._attempt(command, progress)
            except Retry as retry:
                delay = retry.delay
                # A redirect must not hide why the leader that it names has failed.
                if not (str(retry).startswith("MOVED") and progress.has_failed):
                    progress.last_failure, progress.has_failed = str(retry), True
                progress.silences += isinstance(retry, Silence)
                if retry.in_doubt:
                    progress.doubt()
            if progress.doubt_since and not command.reads:
                is_forgotten = "no longer remembered" in progress.last_failure
                if not progress.mark or is_forgotten or time.monotonic() - progress.doubt_since > _DOUBT_SECONDS_MAX:
                    raise InDoubtError(f"the write may or may not have happened: {progress.last_failure}")
            await backoff.wait(delay)

    async def _attempt(self, command: Command, progress: _Progress) -> Reply:
        if self._is_closed:
            raise ClosedError("the client is closed")
        address = self._cluster.slots.address_for(progress.slot)
        # Only the end of its session ends a command's wait. A large command, or one that meets silence again and
        # again because of a large reply, needs more patience than others should wait for.
        is_alone = command.blocks or command.size > _LARGE or progress.silences > 1
        if is_alone:
            session = self._open(address, PATIENCE * max(1, progress.silences) + command.size / _SLOWEST_BYTES_A_SECOND)
        else:
            if address not in self._shared or self._shared[address].task.done():
                self._shared[address] = self._open(address, PATIENCE)
            session = self._shared[address]
        attempt, result = session.send(command.argv, progress.mark), None
        try:
            result = await attempt.outcome
        finally:
            session.forget(attempt)
            if attempt.is_sent and not isinstance(result, CallResult | ReplyError):
                progress.doubt()
            if is_alone:
                session.close()
        if isinstance(result, Exception):
            # Many commands share this error, and each `raise` would add to its traceback.
            raise type(result)(*result.args)
        if result.HasField("reply"):
            return result.reply
        if result.HasField("redirect"):
            progress.slot = result.redirect.moved.slot
            raise failure_of(result.redirect, self._cluster.slots, address)
        raise failure_of(result.error, self._cluster.slots, address)

    def _open(self, address: str, patience: float) -> Session:
        session = Session(self._cluster, address, patience)
        self._sessions.add(session)
        session.task.add_done_callback(lambda _: self._sessions.discard(session))
        return session
