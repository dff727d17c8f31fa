"""A call that streams both ways, and ends when its node falls silent."""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from typing import NoReturn

import grpc
from google.protobuf.duration_pb2 import Duration
from google.protobuf.message import Message

from ._cluster import DIALLING, Cluster
from ._retry import Retry, Silence, failure_of_status

HEARTBEAT = Duration(seconds=1)
# Seconds. By then the other replicas have elected the successor of a hung leader.
PATIENCE = 2.5
_TICK = 0.25


class Duplex[Frame: Message]:
    def __init__(self, cluster: Cluster, address: str, method: str, response: type[Frame], patience: float) -> None:
        self.address = address
        self._cluster = cluster
        self._method = method
        self._response = response
        self.patience = patience
        self._has_frames = asyncio.Event()
        self._quiet = 0.0
        self._is_reading = True

    def wake(self) -> None:
        """There is something to send."""
        self._has_frames.set()

    async def run(
        self,
        next_frame: Callable[[], Message | None],
        receive: Callable[[Frame], Awaitable[None]],
        expects_frame: Callable[[float], bool] = lambda quiet: True,
        explain_end: Callable[[grpc.aio.AioRpcError | None, str], Exception] | None = None,
    ) -> NoReturn:
        """Raises Retry or ReplyError when the call ends, and whatever `receive` raises."""
        unreached = self._cluster.unreached
        explain = explain_end or self._explain_end

        async def write() -> None:
            # The reader reports how the call has ended.
            with contextlib.suppress(grpc.aio.AioRpcError, asyncio.InvalidStateError):
                await call.wait_for_connection()
                while not call.done():
                    self._has_frames.clear()
                    frame = next_frame()
                    await (self._has_frames.wait() if frame is None else call.write(frame))

        async def read() -> Exception:
            try:
                while isinstance(frame := await call.read(), self._response):
                    self._quiet, self._is_reading = 0, False
                    unreached.reached(self.address)
                    await receive(frame)
                    self._is_reading = True
            except grpc.aio.AioRpcError as error:
                return explain(error, self.address)
            except Exception as error:
                return error
            return explain(None, self.address)

        async with self._cluster.line(self.address) as line:
            if await self._cluster.dial(line) in DIALLING:
                self._cluster.slots.suspect(self.address)
                raise Retry(unreached.explain(self.address, f"{self.address} cannot be reached"))
            call = self._cluster.call(line, self._method, self._response)
            writer, reader = asyncio.create_task(write()), asyncio.create_task(read())
            try:
                # Counts ticks and not time, or a blocked event loop would look like a silent node.
                while self._quiet < self.patience:
                    await asyncio.wait([reader], timeout=_TICK)
                    if reader.done():
                        raise Retry(f"{self.address}: the call is cancelled") if reader.cancelled() else reader.result()
                    self._quiet = self._quiet + _TICK if self._is_reading and expects_frame(self._quiet) else 0
                self._cluster.slots.suspect(self.address)
                await line.retire()
                raise Silence(unreached.explain(self.address, f"{self.address} does not answer"))
            finally:
                call.cancel()
                writer.cancel()
                reader.cancel()

    def _explain_end(self, error: grpc.aio.AioRpcError | None, address: str) -> Exception:
        self._cluster.slots.suspect(address)
        if error is None:
            return Retry(f"{address} ended the call")
        failure = failure_of_status(error, address)
        return Retry(self._cluster.unreached.explain(address, str(failure))) if isinstance(failure, Retry) else failure
