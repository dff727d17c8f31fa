"""The contract that every client keeps (test/compat/grpc-clients): appends and consumes, publishes and subscribes.

    main.py ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE

Appends RATE entries a second and publishes until a line `stop` comes in; consumes and listens until `end` or
the end of the input. Tells what happens as lines of JSON; the last one counts them. Without a cluster, and when
something fails for good, it ends with status 1.
"""

import asyncio
import base64
import io
import itertools
import json
import os
import pathlib
import sys
import threading
import time
from collections import Counter

import grpc

sys.path.insert(0, str(pathlib.Path(__file__).parent / "gen"))

from slotcast.v1.cluster_service_pb2 import GetTopologyRequest  # noqa: E402
from slotcast.v1.cluster_service_pb2_grpc import ClusterServiceStub  # noqa: E402
from slotcast.v1.consume_pb2 import ConsumedEntry  # noqa: E402
from slotcast_client import IN_DOUBT, Consumer, Slotcast, Subscriber  # noqa: E402

AT_ONCE = 256
MESSAGES_A_SECOND = 20
FIRST_ANSWER_S = 5
DRAIN_S = 5
# The broker delivers an entry again if its consumer dies or nacks it. After the third failure it is a dead letter.
SETTINGS = {
    "lease": {"seconds": 10},
    "max_deliveries": 3,
    "backoff": {"min": {"nanos": 100_000_000}, "max": {"seconds": 5}},
}
COUNTED = ("appended", "settled", "published", "message")
told: Counter[str] = Counter()


def tell(event: str, **values: object) -> None:
    told[event] += 1
    print(json.dumps({"event": event, **values}), flush=event != "entry")


def credentials() -> grpc.ChannelCredentials | None:
    """For TLS, SLOTCAST_CACERT names the file with the authority that signs the nodes' certificates."""
    path = os.environ.get("SLOTCAST_CACERT")
    return grpc.ssl_channel_credentials(pathlib.Path(path).read_bytes()) if path else None


def login() -> list[tuple[str, str]]:
    """Names the user SLOTCAST_USER in each call, if there is a SLOTCAST_PASSWORD."""
    user, password = os.environ.get("SLOTCAST_USER", "default"), os.environ.get("SLOTCAST_PASSWORD")
    token = base64.b64encode(f"{user}:{password}".encode()).decode()
    return [("authorization", f"Basic {token}")] if password else []


async def find_cluster(client: Slotcast, addresses: list[str]) -> None:
    """Ends the program with one line when no node answers."""

    async def ask(address: str) -> str | None:
        stub = ClusterServiceStub(client.channel(address))
        try:
            await stub.GetTopology(GetTopologyRequest(), timeout=FIRST_ANSWER_S, metadata=client.metadata)
        except grpc.aio.AioRpcError as error:
            return f"{address}: {error.details()}"

    silent = await asyncio.gather(*map(ask, addresses))
    if all(silent):
        sys.exit(f"no cluster answers: {'; '.join(silent)}")


async def append_all(client: Slotcast, keys: list[bytes], rate: float, stop: asyncio.Event) -> None:
    room = asyncio.Semaphore(AT_ONCE)
    begin = time.monotonic()

    async def append(key: bytes, value: str) -> None:
        try:
            entry_id = await client.append(key, {b"value": value.encode()})
            tell("appended", key=key.decode(), id=entry_id, value=value)
        finally:
            room.release()

    async with asyncio.TaskGroup() as tasks:
        for number in itertools.count():
            if stop.is_set():
                break
            await room.acquire()
            tasks.create_task(append(keys[number % len(keys)], f"python-{number}"))
            await asyncio.sleep(max(0.0, begin + number / rate - time.monotonic()))


async def publish_all(client: Slotcast, channels: list[bytes], stop: asyncio.Event) -> None:
    async def publish(turn: int) -> None:
        """The messages of one channel, one after the other: each waits for what became of the one before."""
        for number in itertools.count(turn, len(channels)):
            await asyncio.sleep(len(channels) / MESSAGES_A_SECOND)
            if stop.is_set():
                break
            channel, value = channels[turn], f"python-{number}"
            try:
                count = await client.publish(channel, value.encode())
                tell("published", key=channel.decode(), value=value, count=count)
            except grpc.aio.AioRpcError as error:
                if error.code().name not in IN_DOUBT:
                    raise

    async with asyncio.TaskGroup() as tasks:
        for turn in range(len(channels)):
            tasks.create_task(publish(turn))


async def consume_all(consumer: Consumer) -> None:
    room = asyncio.Semaphore(AT_ONCE)

    async def handle(key: bytes, consumed: ConsumedEntry) -> None:
        fields = {field.name: field.value for field in consumed.entry.fields}
        about = {"key": key.decode(), "id": consumed.entry.id, "deliveries": consumed.deliveries_before + 1}
        try:
            if b"value" not in fields:
                await consumer.nack(key, consumed.entry.id, "it has no value")
                return tell("nacked", **about)
            tell("entry", **about, value=fields[b"value"].decode(), redelivered=consumed.redelivered)
            work_ms = fields.get(b"work_ms", b"")
            await asyncio.sleep(int(work_ms) / 1000 if work_ms.isdigit() else 0)
            tell("settled", **about, count=await consumer.ack(key, consumed.entry.id))
        finally:
            room.release()

    async with asyncio.TaskGroup() as tasks:
        async for key, consumed in consumer:
            await room.acquire()
            tasks.create_task(handle(key, consumed))


async def hear_all(subscriber: Subscriber) -> None:
    async for event in subscriber:
        if event.HasField("started"):
            tell("subscribed", key=event.started.name.decode())
        else:
            tell("message", key=event.message.channel.decode(), value=event.message.payload.decode())


async def main(addresses: str, streams: str, channels: str, group: str, rate: str) -> None:
    keys = [key.encode() for key in streams.split(",")]
    names = [name.encode() for name in channels.split(",")]
    lines: asyncio.Queue[bytes] = asyncio.Queue()
    loop = asyncio.get_running_loop()
    stop = asyncio.Event()

    def read() -> None:
        """In a thread, since asyncio cannot read from files and /dev/null."""
        for line in itertools.chain(io.FileIO(0, closefd=False), [b"end"]):
            loop.call_soon_threadsafe(lines.put_nowait, line.strip())

    def complain(task: asyncio.Task) -> None:
        if not task.cancelled() and task.exception():
            tell("failed", text=repr(task.exception()))
            lines.put_nowait(b"end")

    def start(work) -> asyncio.Task:
        task = asyncio.create_task(work)
        task.add_done_callback(complain)
        return task

    options = {"group": group.encode(), "consumer": b"python"}
    async with Slotcast(addresses.split(","), credentials(), login()) as client:
        await find_cluster(client, addresses.split(","))
        await asyncio.gather(*(client.configure(key, group.encode(), **SETTINGS) for key in keys))
        async with Consumer(client, keys, **options) as consumer, Subscriber(client, names) as subscriber:
            listening = [start(consume_all(consumer)), start(hear_all(subscriber))]
            working = [
                start(append_all(client, keys, float(rate), stop)),
                start(publish_all(client, names, stop)),
            ]

            async def stop_working() -> None:
                if not stop.is_set():
                    stop.set()
                    await asyncio.wait(working)
                    tell("stopped")

            threading.Thread(target=read, daemon=True).start()
            while (line := await lines.get()) != b"end":
                if line == b"stop":
                    await stop_working()
            if told["failed"]:
                sys.exit(1)
            await stop_working()
            end = time.monotonic() + DRAIN_S  # others of the group may have some of it
            while told["settled"] < told["appended"] and time.monotonic() < end:
                await asyncio.sleep(0.05)
            for task in listening:
                task.cancel()
        tell("done", redirects=client.redirects, **{event: told[event] for event in COUNTED})


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    asyncio.run(main(*sys.argv[1:]))
