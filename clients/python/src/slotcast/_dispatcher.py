"""Sends each command to the leader of its slot, until it has a reply or its deadline passes.

A command that may have been executed is sent again only if it just reads, or has a producer's mark.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from ._cluster import Cluster
from ._command import Command
from ._duplex import PATIENCE
from ._errors import ClosedError, DeadlineError, InDoubtError, ReplyError, SlotcastError
from ._generated.command_service_pb2 import CallResult
from ._generated.producer_pb2 import Producer as Mark
from ._generated.reply_pb2 import Reply
from ._producer import Producer
from ._retry import Backoff, Retry, Silence, failure_of
from ._session import Session

LARGE = 2**18
_SLOWEST_BYTES_A_SECOND = 2**20
# A shard may forget a producer after ten minutes, and would then execute its write again.
_DOUBT_SECONDS_MAX = 9 * 60
# Given before the shard looks for the reply to an earlier attempt, so they do not end a doubt.
_UNASKED = {"DENIED", "NOAUTH", "NOPERM", "WRONGPASS"}


@dataclass(slots=True)
class _Progress:
    command: Command
    slot: int | None
    outcome: Reply | SlotcastError | None = None
    mark: Mark | None = None
    doubt_since: float | None = None
    silences: int = 0
    last_failure: str = "no answer came"
    has_failed: bool = False
    is_forgotten: bool = False

    def doubt(self) -> None:
        self.doubt_since = self.doubt_since or time.monotonic()

    def give_up(self, error: SlotcastError) -> None:
        is_unknown = self.doubt_since and not self.command.reads
        self.outcome = InDoubtError(f"the write may or may not have happened: {error}") if is_unknown else error

    def note(self, retry: Retry) -> None:
        # A redirect must not hide why the leader that it names has failed.
        if not (str(retry).startswith("MOVED") and self.has_failed):
            self.last_failure, self.has_failed = str(retry), True
        self.silences += isinstance(retry, Silence)
        self.is_forgotten |= retry.reason == "REPLY_FORGOTTEN"
        if retry.in_doubt:
            self.doubt()

    def give_up_if_unsafe(self) -> None:
        if self.outcome is None and self.doubt_since and not self.command.reads:
            is_too_late = time.monotonic() - self.doubt_since > _DOUBT_SECONDS_MAX
            if not self.mark or self.is_forgotten or is_too_late:
                self.give_up(SlotcastError(self.last_failure))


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
        [outcome] = await self.execute_in_order([command], deadline, small_reply=small_reply)
        if isinstance(outcome, SlotcastError):
            raise outcome
        return outcome

    async def execute_in_order(
        self, commands: Sequence[Command], deadline: float | None, *, small_reply: bool
    ) -> list[Reply | SlotcastError]:
        """For writes to one key. Executes as many as the producer has room for, and at least the first."""
        self._cluster.check_open()
        first, producer = commands[0], None
        batch = [_Progress(first, first.slot)]
        try:
            async with asyncio.timeout(deadline) as timer:
                if first.is_marked and first.slot is not None:
                    producer = self._producers[self._cluster.slots.shard_of(first.slot), small_reply]
                    batch[0].mark = await producer.mark()
                    # Waiting for more room would never end if the marks that are taken here hold the window.
                    while len(batch) < len(commands) and producer.has_room:
                        batch.append(_Progress(commands[len(batch)], first.slot, mark=await producer.mark()))
                while unanswered := [progress for progress in batch if progress.outcome is None]:
                    if deadline and len(unanswered) < len(batch):
                        timer.reschedule(asyncio.get_running_loop().time() + deadline)
                    await self._repeat(unanswered)
        except TimeoutError:
            for progress in batch:
                if progress.outcome is None:
                    progress.give_up(DeadlineError(f"the deadline passed: {progress.last_failure}"))
        finally:
            for progress in batch:
                if producer and progress.mark:
                    producer.finish(progress.mark)
        return [progress.outcome for progress in batch if progress.outcome is not None]

    async def close(self) -> None:
        self._is_closed = True
        for session in self._sessions:
            session.close()
        await asyncio.gather(*(session.task for session in self._sessions), return_exceptions=True)

    async def _repeat(self, batch: list[_Progress]) -> None:
        """Sends all, and then the first that has failed alone: a node that is just recovering would take later ones."""
        backoff, sent = Backoff(), batch
        while True:
            delay = await self._attempt(sent)
            for progress in batch:
                progress.give_up_if_unsafe()
            if not (sent := [progress for progress in sent if progress.outcome is None][:1]):
                return
            await backoff.wait(delay)

    async def _attempt(self, batch: list[_Progress]) -> float:
        """Returns how long the node asks to wait."""
        if self._is_closed:
            for progress in batch:
                progress.give_up(ClosedError("the client is closed"))
            return 0
        first, size = batch[0], sum(progress.command.size for progress in batch)
        address = self._cluster.slots.address_for(first.slot)
        # Only the end of its session ends a command's wait. A large command, or one that meets silence again and
        # again because of a large reply, needs more patience than others should wait for.
        is_alone = first.command.blocks or size > LARGE or first.silences > 1
        if is_alone:
            session = self._open(address, PATIENCE * max(1, first.silences) + size / _SLOWEST_BYTES_A_SECOND)
        else:
            if address not in self._shared or self._shared[address].task.done():
                self._shared[address] = self._open(address, PATIENCE)
            session = self._shared[address]
        attempts = [session.send(progress.command.argv, progress.mark) for progress in batch]
        delay = 0.0
        try:
            for attempt in attempts:
                await attempt.outcome
        finally:
            if is_alone:
                session.task.cancel()
            for progress, attempt in zip(batch, attempts, strict=True):
                session.forget(attempt)
                attempt.outcome.cancel()
                result = None if attempt.outcome.cancelled() else attempt.outcome.result()
                if attempt.is_sent and not isinstance(result, CallResult | ReplyError):
                    progress.doubt()
                if attempt.is_sent and result is None and progress.last_failure.startswith("MOVED"):
                    progress.last_failure = f"no answer came after {progress.last_failure}"
                if result is not None:
                    delay = max(delay, self._take(progress, result, address))
        return delay

    def _take(self, progress: _Progress, result: CallResult | Exception, address: str) -> float:
        if isinstance(result, Exception):
            # Many commands share this error, and each `raise` would add to its traceback.
            failure = type(result)(*result.args)
            if isinstance(result, ReplyError):
                failure = ReplyError(str(result), reason=result.reason)
        elif result.HasField("reply"):
            progress.outcome = result.reply
            return 0
        elif result.HasField("redirect"):
            progress.slot = result.redirect.moved.slot
            failure = failure_of(result.redirect, self._cluster.slots, address)
        else:
            failure = failure_of(result.error, self._cluster.slots, address)
        if isinstance(failure, Retry):
            progress.note(failure)
            return failure.delay
        if not isinstance(failure, SlotcastError):
            raise failure
        if isinstance(failure, ReplyError) and failure.code not in _UNASKED:
            progress.outcome = failure
        else:
            progress.give_up(failure)
        return 0

    def _open(self, address: str, patience: float) -> Session:
        session = Session(self._cluster, address, patience)
        self._sessions.add(session)
        session.task.add_done_callback(lambda _: self._sessions.discard(session))
        return session
