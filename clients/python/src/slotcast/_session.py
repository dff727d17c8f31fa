"""Commands in flight to one node."""

import asyncio
import itertools
from collections import OrderedDict

from ._cluster import Cluster
from ._duplex import PATIENCE, Duplex
from ._errors import ClosedError, ReplyError
from ._generated.command_service_pb2 import Call, CallResult, SessionRequest, SessionResponse
from ._generated.producer_pb2 import Producer
from ._retry import Retry

_CALLS_A_FRAME = 64
# Sessions have no heartbeat. A ping after this many seconds tells a slow command from a hung node.
_PING_AFTER = 0.75
_PING = Call(tag=0, argv=[b"PING"])


class Attempt:
    """One sending of a command. It ends with the node's result, or with what ended the session."""

    def __init__(self, tag: int) -> None:
        self.tag = tag
        self.is_sent = False
        self.outcome: asyncio.Future[CallResult | Exception] = asyncio.Future()


class Session:
    def __init__(self, cluster: Cluster, address: str, patience: float = PATIENCE) -> None:
        self._duplex = Duplex(cluster, address, "CommandService/Session", SessionResponse, patience)
        self._tags = itertools.count(1)
        self._attempts: dict[int, Attempt] = {}
        self._unsent: OrderedDict[int, Call] = OrderedDict()
        self._was_served = False
        self.task = asyncio.create_task(self._run())

    def send(self, argv: list[bytes], mark: Producer | None) -> Attempt:
        attempt = Attempt(next(self._tags))
        self._attempts[attempt.tag] = attempt
        self._unsent[attempt.tag] = Call(tag=attempt.tag, argv=argv, producer=mark)
        self._duplex.wake()
        return attempt

    def forget(self, attempt: Attempt) -> None:
        self._attempts.pop(attempt.tag, None)
        self._unsent.pop(attempt.tag, None)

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
        calls = [self._unsent.popitem(last=False)[1] for _ in range(min(len(self._unsent), _CALLS_A_FRAME))]
        for call in calls:
            if call is not _PING:
                self._attempts[call.tag].is_sent = True
        return SessionRequest(calls=calls) if calls else None

    async def _receive(self, frame: SessionResponse) -> None:
        self._was_served = True
        for result in frame.results:
            attempt = self._attempts.pop(result.tag, None)
            if attempt and not attempt.outcome.done():
                attempt.outcome.set_result(result)

    def _expects_frame(self, quiet: float) -> bool:
        if quiet == _PING_AFTER:
            self._unsent[_PING.tag] = _PING
            self._duplex.wake()
        # Once begun, the count goes on, so that calls with short deadlines also find a hung node.
        return bool(self._attempts) or quiet > 0

    def _fail(self, error: Exception) -> None:
        self._unsent.clear()
        for attempt in self._attempts.values():
            if not attempt.outcome.done():
                attempt.outcome.set_result(error)
