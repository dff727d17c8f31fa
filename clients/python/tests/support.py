"""Waiting for a condition, and a node that answers what real ones seldom do."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Callable
from typing import Any

import grpc

import slotcast
from slotcast._generated.command_service_pb2 import Call, CallResult, SessionRequest, SessionResponse
from slotcast._generated.consume_pb2 import ConsumeRequest, ConsumeResponse
from slotcast._sync import loop

Outcome = dict[str, Any]


def until(holds: Callable[[], object], seconds: float = 10) -> None:
    end = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < end, "it did not happen in time"
        time.sleep(0.01)


async def soon(holds: Callable[[], object]) -> None:
    await asyncio.to_thread(until, holds)


def error(text: str, *, passes: bool = False, reason: str = "", delay: float = 0.001) -> Outcome:
    retry_delay = {"seconds": int(delay), "nanos": round(delay % 1 * 10**9)} if passes else None
    return {"error": {"code": text.split()[0], "text": text, "reason": reason, "retry_delay": retry_delay}}


def redirect(address: str, slot: int = 0, epoch: int = 1) -> Outcome:
    host, port = address.split(":")
    moved = {"slot": slot, "leader": {"host": host, "port": int(port)}, "config_epoch": epoch, "shard_id": 1}
    return {"redirect": {"text": "MOVED", "moved": {**moved, "range": {"last": 16383}}}}


class FakeNode:
    """Commands get the `outcomes`, where None is no answer, and then the reply 1. The test serves Consume itself."""

    def __init__(self) -> None:
        self.address = ""
        self.topology_delay = 0
        self.topology_calls = 0
        self.unrouted = 0  # So many calls for the topology end as at a proxy without a route.
        self.version = 0
        self.outcomes: list[Outcome | grpc.StatusCode | None] = []
        self.calls: list[Call] = []
        self.requests: list[ConsumeRequest] = []
        self.responses: asyncio.Queue[ConsumeResponse] = asyncio.Queue()

    def send(self, **frame: Any) -> None:
        self.responses.put_nowait(ConsumeResponse(**frame))

    def deliver(self, entry_id: str, deliveries_before: int = 0, **more: Any) -> None:
        entry = {"entry": {"id": entry_id}, "deliveries_before": deliveries_before, "lease": {"seconds": 60}}
        self.send(entries=[{"key": b"key", "entries": [entry], "resume_token": entry_id.encode()}], **more)

    async def sent(self, field: str, count: int = 1) -> list[Any]:
        """Waits for so many items of a repeated field of ConsumeRequest."""

        def items() -> list[Any]:
            return [item for request in self.requests for item in getattr(request, field)]

        await soon(lambda: len(items()) >= count)
        return items()

    async def topology(self, request: bytes, context: Any) -> bytes:
        self.topology_calls += 1
        if self.topology_calls <= self.unrouted:
            await context.abort(grpc.StatusCode.UNIMPLEMENTED, "no route")
        await asyncio.sleep(self.topology_delay)
        return b""

    async def session(self, frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for frame in frames:
            for call in SessionRequest.FromString(frame).calls:
                outcome: Outcome | grpc.StatusCode | None = {"reply": {"integer": 1}}
                if call.tag:
                    self.calls.append(call)
                    outcome = self.outcomes.pop(0) if self.outcomes else outcome
                if outcome == grpc.StatusCode.UNAUTHENTICATED:
                    await context.abort(outcome, "NOAUTH", (("slotcast-code", "NOAUTH"),))
                elif isinstance(outcome, grpc.StatusCode):
                    await context.abort(outcome, "ended")
                elif outcome:
                    results = [CallResult(tag=call.tag, **outcome)]
                    yield SessionResponse(results=results, cluster_version=self.version).SerializeToString()

    async def consume(self, frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async def read() -> None:
            async for frame in frames:
                self.requests.append(request := ConsumeRequest.FromString(frame))
                for claim in request.claims:
                    self.send(settled=[{"tag": claim.tag, "count": 0}])

        reading = asyncio.create_task(read())
        try:
            while True:
                yield (await self.responses.get()).SerializeToString()
        finally:
            reading.cancel()


@contextlib.asynccontextmanager
async def fake_node(host: str = "127.0.0.1", port: int = 0, **job_service: Any) -> AsyncIterator[FakeNode]:
    server, node = grpc.aio.server(), FakeNode()
    services: dict[str, Any] = {
        "ClusterService": {"GetTopology": grpc.unary_unary_rpc_method_handler(node.topology)},
        "CommandService": {"Session": grpc.stream_stream_rpc_method_handler(node.session)},
        "GroupService": {"Consume": grpc.stream_stream_rpc_method_handler(node.consume)},
        "JobService": job_service,
    }
    server.add_generic_rpc_handlers(
        [grpc.method_handlers_generic_handler(f"slotcast.v1.{name}", methods) for name, methods in services.items()]
    )
    node.address = f"{host}:{server.add_insecure_port(f'{host}:{port}')}"
    await server.start()
    try:
        yield node
    finally:
        await server.stop(None)


class Either:
    """A client of either API, which a test drives from its own thread."""

    def __init__(self, is_async: bool, addresses: str, **options: Any) -> None:
        self.is_async = is_async
        self.client = self.do(slotcast.aio.connect if is_async else slotcast.connect, addresses, **options)

    def do(self, function: Callable[..., Any], /, *args: Any, **options: Any) -> Any:
        return loop.call(function, *args, **options) if self.is_async else function(*args, **options)

    def close(self) -> None:
        self.do(self.client.close)
