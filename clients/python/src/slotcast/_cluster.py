"""The channels to the nodes, and the first contact."""

import asyncio
import contextlib
import copy
import weakref
from collections.abc import Sequence
from typing import Any, Self

import grpc
from google.protobuf.message import Message

from . import _process
from ._calls import Calls
from ._errors import ClosedError, ConnectError, ReplyError
from ._generated.cluster_service_pb2 import GetTopologyResponse
from ._grpc_copy import Options
from ._reach import UnreachedAddresses, may_use_proxy, proxy_note
from ._retry import Backoff, failure_of_status
from ._slots import SlotMap
from ._target import DEFAULT_PORT, Target

DIALLING = (grpc.ChannelConnectivity.IDLE, grpc.ChannelConnectivity.CONNECTING)
# Seconds. A dial of a machine or a pod that is gone gets no answer at all, so a call waits for it only this long.
_DIAL_PATIENCE = 1.0
_POLL_SECONDS = 0.01
_REDIS_PORTS = (":6379", ":7001", ":7002", ":7003")
_OPTIONS = (
    ("grpc.max_receive_message_length", -1),
    # By default, a node that was away for long is dialled only every two minutes.
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 1000),
    # This limits a dial. By default, one that hangs keeps a node that is back out of reach for 20 seconds.
    ("grpc.min_reconnect_backoff_ms", 3000),
    # By default, a name is resolved only every 30 seconds, and a node that restarts may get another IP address.
    ("grpc.dns_min_time_between_resolutions_ms", 500),
    # Replaces a connection that the network has dropped without a word.
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 10_000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.use_local_subchannel_pool", 1),
)


class Line:
    """A channel to one node. Use it within `async with`, which keeps it open."""

    def __init__(self, address: str, channel: grpc.aio.Channel) -> None:
        self.address = address
        self.channel = channel
        self.is_retired = False
        self.probing = asyncio.Lock()
        self.probed_at = 0.0
        self._users = 0

    async def __aenter__(self) -> Self:
        self._users += 1
        return self

    async def __aexit__(self, *_: object) -> None:
        self._users -= 1
        await self._close_if_over()

    async def retire(self) -> None:
        """Later calls dial again, since the network may have dropped the connection without a word.

        Its other calls go on, because the silence may only be that of a large message.
        """
        self.is_retired = True
        await self._close_if_over()

    async def _close_if_over(self) -> None:
        if self.is_retired and not self._users:
            await self.channel.close(None)


class Cluster:
    def __init__(self, target: Target) -> None:
        self.version: int | None = None
        """The highest cluster version that a session has shown. Nodes before 0.5 show 0."""
        self._given = target.addresses
        self._metadata = target.metadata()
        self._pems = target.tls._pems() if target.tls else None
        self._begin(target.addresses, is_closed=False)

    def successor(self, is_closed: bool) -> Cluster:
        """Serves a forked child. It also asks the nodes that are known by now, since the seeds may be gone."""
        successor = copy.copy(self)
        successor._begin(tuple(dict.fromkeys([*self.slots.addresses, *self._given])), is_closed)
        return successor

    def _begin(self, seeds: Sequence[str], is_closed: bool) -> None:
        self.slots = SlotMap(seeds)
        self.unreached = UnreachedAddresses(self._given)
        self.calls = Calls(is_closed)
        self._seeds = seeds
        self._lines: dict[str, Line] = {}
        self._all_lines: weakref.WeakSet[Line] = weakref.WeakSet()
        self._is_closed = is_closed
        self._is_discovered = False
        self._discovery: asyncio.Task[None] | None = None

    async def discover(self, timeout: float | None) -> None:
        """Asks all seeds at once, so that a hung one costs no time."""
        self.calls.check_loop()
        self._is_discovered = True
        reasons = dict.fromkeys(self._seeds, "no answer")
        asking = [asyncio.create_task(self._ask(seed, reasons)) for seed in self._seeds]
        try:
            done, _ = await asyncio.wait(asking, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in asking:
                task.cancel()
            await asyncio.gather(*asking, return_exceptions=True)
        if done:
            return done.pop().result()
        text = "; ".join(f"{seed}: {reason}{proxy_note(seed)}" for seed, reason in reasons.items())
        if any(seed.endswith(_REDIS_PORTS) for seed in self._seeds):
            text += f" (that looks like a Redis port; the gRPC port is {DEFAULT_PORT} by default)"
        raise ConnectError(f"no cluster answers: {text}")

    def line(self, address: str) -> Line:
        self.check_open()
        if address not in self._lines or self._lines[address].is_retired:
            options: Options = [*_OPTIONS, ("grpc.enable_http_proxy", int(may_use_proxy(address)))]
            if self._pems and (host := address.rpartition(":")[0]).endswith("."):
                options.append(("grpc.ssl_target_name_override", host[:-1]))  # TLS allows no final dot
            self._lines[address] = Line(address, _process.channel_opener()(address, options, self._pems))
            self._all_lines.add(self._lines[address])
        if not self._is_discovered:
            self._is_discovered, self._discovery = True, asyncio.create_task(self._discover_meanwhile())
        return self._lines[address]

    def call(self, line: Line, method: str, response: type[Message]) -> grpc.aio.StreamStreamCall[Any, Any]:
        self.check_open()
        begin = line.channel.stream_stream(f"/slotcast.v1.{method}", _serialize, response.FromString)
        return begin(metadata=self._metadata)

    async def ask[Response: Message](
        self, line: Line, method: str, request: Message, response: type[Response]
    ) -> Response:
        self.check_open()
        begin = line.channel.unary_unary(f"/slotcast.v1.{method}", _serialize, response.FromString)
        task = asyncio.current_task()
        assert task
        cancels = task.cancelling()
        try:
            answer: Response = await begin(request, metadata=self._metadata)
        except asyncio.CancelledError, grpc.aio.AioRpcError:
            # A call that fails just as it is cancelled swallows the cancellation.
            if task.cancelling() > cancels:
                raise asyncio.CancelledError from None
            if self._is_closed:
                raise ClosedError("the client is closed") from None
            raise
        self.unreached.reached(line.address)
        return answer

    async def dial(self, line: Line) -> grpc.ChannelConnectivity:
        """Waits for the outcome of a dial. One that hangs goes on, since the link may only be slow."""
        for _ in range(round(_DIAL_PATIENCE / _POLL_SECONDS)):
            self.check_open()
            if (state := line.channel.get_state(try_to_connect=True)) not in DIALLING:
                break
            await asyncio.sleep(_POLL_SECONDS)
        return state

    def check_open(self) -> None:
        if self._is_closed:
            raise ClosedError("the client is closed")

    async def close(self) -> None:
        self._is_closed = True
        if self._discovery:
            self._discovery.cancel()
            await asyncio.wait([self._discovery])
        await asyncio.gather(*(line.channel.close(None) for line in self._all_lines))

    async def _discover_meanwhile(self) -> None:
        """Calls find their nodes by redirects until it ends, and report a refused login themselves."""
        with contextlib.suppress(ReplyError, ClosedError):
            return await self.discover(None)
        self._is_discovered = False

    async def _ask(self, seed: str, reasons: dict[str, str]) -> None:
        method = "/slotcast.v1.ClusterService/GetTopology"
        backoff = Backoff()
        task = asyncio.current_task()
        # A call that fails just as it is cancelled swallows the cancellation.
        while task and not task.cancelling():
            await backoff.wait()
            try:
                async with self.line(seed) as line:
                    ask = line.channel.unary_unary(method, bytes, GetTopologyResponse.FromString)
                    return self.slots.load((await ask(b"", metadata=self._metadata)).topology, seed)
            except grpc.aio.AioRpcError as error:
                if isinstance(failure := failure_of_status(error, seed), ReplyError):
                    raise failure from None
                reasons[seed] = error.details() or error.code().name


def _serialize(frame: Message) -> bytes:
    return frame.SerializeToString()
