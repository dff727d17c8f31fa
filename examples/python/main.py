"""The contract that every client keeps (test/compat/grpc-clients): appends and consumes, publishes and subscribes.

    pip install ./clients/python
    python examples/python/main.py ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE

Appends RATE entries a second and publishes until a line `stop` comes in; consumes and listens until `end` or
the end of the input. Tells what happens as lines of JSON; the last one counts them. Without a cluster, and when
something fails for good, it ends with status 1.
"""

import asyncio
import contextlib
import io
import itertools
import json
import os
import sys
import threading
import time
from collections import Counter

import slotcast
from slotcast.aio import Client, Consumer, Delivery, Subscription

AT_ONCE = 256
MESSAGES_A_SECOND = 20
DRAIN_S = 5
# The broker delivers an entry again if its consumer dies or nacks it. After the third failure it is a dead letter.
SETTINGS: list[str | int] = ["LEASE", 10_000, "MAXDELIVERIES", 3, "BACKOFF", 100, 5000]
COUNTED = ("appended", "settled", "published", "message")
told: Counter[str] = Counter()


def tell(event: str, **values: object) -> None:
    told[event] += 1
    print(json.dumps({"event": event, **values}), flush=event != "entry")


async def configure(client: Client, key: str, group: str) -> None:
    try:
        await client.command("XGROUP", "CREATE", key, group, 0, "MKSTREAM")
    except slotcast.ReplyError as error:
        if error.code != "BUSYGROUP":
            raise
    await client.command("XGROUP", "CFGSET", key, group, "RESET", *SETTINGS)


async def append_all(client: Client, keys: list[str], rate: float, stop: asyncio.Event) -> None:
    room = asyncio.Semaphore(AT_ONCE)
    begin = time.monotonic()

    async def append(key: str, value: str) -> None:
        tell("appended", key=key, id=await client.append(key, {"value": value}), value=value)
        room.release()

    async with asyncio.TaskGroup() as tasks:
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            await room.acquire()
            tasks.create_task(append(keys[number % len(keys)], f"python-{number}"))
            await asyncio.sleep(max(0.0, begin + number / rate - time.monotonic()))


async def publish_all(client: Client, channels: list[str], turn: int, stop: asyncio.Event) -> None:
    """The messages of one channel, one after the other: each waits for what became of the one before."""
    for number in itertools.count(turn, len(channels)):
        await asyncio.sleep(len(channels) / MESSAGES_A_SECOND)
        if stop.is_set():
            break
        channel, value = channels[turn], f"python-{number}"
        with contextlib.suppress(slotcast.InDoubtError):
            tell("published", key=channel, value=value, count=await client.publish(channel, value, sharded=True))


async def handle(entry: Delivery) -> None:
    about = {"key": entry.stream, "id": entry.id, "deliveries": entry.delivery}
    if "value" not in entry.fields:
        await entry.nack("it has no value")
        return tell("nacked", **about)
    tell("entry", **about, value=entry.fields["value"].decode(), redelivered=entry.redelivered)
    work_ms = entry.fields.get("work_ms", b"")
    await asyncio.sleep(int(work_ms) / 1000 if work_ms.isdigit() else 0)
    tell("settled", **about, count=int(await entry.ack()))


async def consume_all(consumer: Consumer) -> None:
    async with asyncio.TaskGroup() as tasks:
        async for entry in consumer:
            tasks.create_task(handle(entry))


async def hear_all(subscription: Subscription) -> None:
    async for message in subscription:
        tell("message", key=message.channel, value=message.payload.decode())


def read_lines() -> asyncio.Queue[bytes]:
    """In a thread, since asyncio cannot read from files and /dev/null."""
    lines: asyncio.Queue[bytes] = asyncio.Queue()
    loop = asyncio.get_running_loop()

    def read() -> None:
        for line in itertools.chain(io.FileIO(0, closefd=False), [b"end"]):
            loop.call_soon_threadsafe(lines.put_nowait, line.strip())

    threading.Thread(target=read, daemon=True).start()
    return lines


async def work(client: Client, keys: list[str], channels: list[str], group: str, rate: float) -> None:
    await asyncio.gather(*(configure(client, key, group) for key in keys))
    async with (
        asyncio.TaskGroup() as readers,
        client.consume(keys, group, "python", prefetch=AT_ONCE) as consumer,
        client.subscribe(sharded=channels, on_subscribed=lambda name: tell("subscribed", key=name)) as subscription,
    ):
        readers.create_task(consume_all(consumer))
        readers.create_task(hear_all(subscription))
        lines, stop = read_lines(), asyncio.Event()
        async with asyncio.TaskGroup() as writers:
            writers.create_task(append_all(client, keys, rate, stop))
            for turn in range(len(channels)):
                writers.create_task(publish_all(client, channels, turn, stop))
            while (line := await lines.get()) not in (b"stop", b"end"):
                pass
            stop.set()
        tell("stopped")
        while line != b"end":
            line = await lines.get()
        end = time.monotonic() + DRAIN_S  # others of the group may have some of it
        while told["settled"] < told["appended"] and time.monotonic() < end:
            await asyncio.sleep(0.05)


async def main(addresses: str, streams: str, channels: str, group: str, rate: str) -> None:
    ca = os.environ.get("SLOTCAST_CACERT")
    try:
        client = await slotcast.aio.connect(
            addresses,
            user=os.environ.get("SLOTCAST_USER"),
            password=os.environ.get("SLOTCAST_PASSWORD"),
            tls=slotcast.Tls(ca=ca) if ca else None,
            deadline=30,
            connect_timeout=3,
        )
    except slotcast.SlotcastError as error:
        sys.exit(str(error))
    async with client:
        try:
            await work(client, streams.split(","), channels.split(","), group, float(rate))
        except Exception as error:
            tell("failed", text=repr(error))
            raise
    tell("done", redirects=client.redirects, **{event: told[event] for event in COUNTED})


if __name__ == "__main__":
    if len(sys.argv) != 6:
        sys.exit(__doc__)
    asyncio.run(main(*sys.argv[1:]))
