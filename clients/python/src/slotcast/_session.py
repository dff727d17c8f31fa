"""Commands in flight to one node."""

import asyncio
import itertools
from collections import OrderedDict
from collections.abc import Callable

from . import _clock
from ._cluster import Cluster
from ._command import LARGE
from ._duplex import Duplex
from ._errors import ClosedError, ReplyError
from ._generated.command_service_pb2 import Call, CallResult, SessionRequest, SessionResponse
from ._generated.producer_pb2 import Producer
from ._retry import Retry

_CALLS_A_FRAME = 64
# Sessions have no heartbeat. A ping after this many seconds tells a slow command from a hung node.
_PING_AFTER = 0.75
_PING = Call(tag=0, argv=[b"PING"])

OnEnd = Callable[[CallResult | Exception], object]


class Attempt:
    """One sending of a command. `on_end` gets the node's result, or what has ended the session."""

    __slots__ = ("_session", "address", "expires", "on_end", "sent_at", "tag")

    def __init__(self, session: Session, tag: int, on_end: OnEnd, expires: float) -> None:
        self._session = session
        self.address = session.address
        self.tag = tag
        self.on_end = on_end
        self.expires = expires
        """It is not sent after this time."""
        self.sent_at: float | None = None

    def forget(self) -> None:
        self._session.forget(self.tag)


class Session:
    def __init__(self, cluster: Cluster, address: str, patience: float) -> None:
        self.address = address
        self._cluster = cluster
        self._duplex = Duplex(cluster, address, "CommandService/Session", SessionResponse, patience)
        self._tags = itertools.count(1)
        self._attempts: dict[int, Attempt] = {}
        self._unsent: OrderedDict[int, tuple[Call, int]] = OrderedDict()  # calls with their sizes
        self._was_served = False
        self.task = asyncio.create_task(self._run())

    def send(self, argv: list[bytes], size: int, mark: Producer | None, on_end: OnEnd, expires: float) -> Attempt:
        attempt = Attempt(self, next(self._tags), on_end, expires)
        self._attempts[attempt.tag] = attempt
        self._unsent[attempt.tag] = Call(tag=attempt.tag, argv=argv, producer=mark), size
        self._duplex.wake()
        return attempt

    def forget(self, tag: int) -> None:
        self._attempts.pop(tag, None)
        self._unsent.pop(tag, None)

    def extend_patience(self, patience: float) -> None:
        self._duplex.patience = max(self._duplex.patience, patience)

    def close(self) -> None:
        self.task.cancel()
        self._fail(ClosedError("the client is closed"))

    async def _run(self) -> None:
        try:
            await self._duplex.run(self._next_frame, self._receive, self._expects_frame)
        except ReplyError as refusal:
            # Only a session that was refused from the start has certainly executed nothing.
            self._fail(Retry(str(refusal)) if self._was_served else refusal)
        except Exception as error:
            self._fail(error)

    def _next_frame(self) -> SessionRequest | None:
        calls: list[Call] = []
        # A node answers nothing of a frame until all of it has arrived, so a large one would look like silence.
        room, now = LARGE, _clock.now()
        while self._unsent and len(calls) < _CALLS_A_FRAME and room > 0:
            tag, (call, size) = self._unsent.popitem(last=False)
            if call is not _PING:
                if now > self._attempts[tag].expires:
                    self._attempts.pop(tag).on_end(Retry("it is too late to send it again"))
                    continue
                self._attempts[tag].sent_at = now
            calls.append(call)
            room -= size
        return SessionRequest(calls=calls) if calls else None

    async def _receive(self, frame: SessionResponse) -> None:
        self._was_served = True
        self._cluster.version = max(self._cluster.version or 0, frame.cluster_version)
        for result in frame.results:
            if attempt := self._attempts.pop(result.tag, None):
                attempt.on_end(result)

    def _expects_frame(self, quiet: float) -> bool:
        if quiet == _PING_AFTER:
            self._unsent[_PING.tag] = _PING, 0
            self._duplex.wake()
        # Once begun, the count goes on, so that calls with short deadlines also find a hung node.
        return bool(self._attempts) or quiet > 0

    def _fail(self, error: Exception) -> None:
        self._unsent.clear()
        attempts, self._attempts = self._attempts, {}
        for attempt in attempts.values():
            attempt.on_end(error)
