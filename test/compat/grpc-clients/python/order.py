"""Starts appends and jobs of one order without waiting for them, until its input ends.

It then checks that each stream has them once, in the order of the calls, and under the IDs that the calls returned.
"""

import asyncio
import sys
from collections.abc import Callable, Coroutine
from typing import Any

import slotcast

# Calls that start together. A cluster without batches takes one job of an order for each round trip.
WAVE = int(sys.argv[2])
UNANSWERED_MAX = 25 * WAVE


async def fill(
    client: slotcast.aio.Client, key: str, start: Callable[[int], Coroutine[Any, Any, str]], end: asyncio.Task[str]
) -> None:
    calls: list[asyncio.Task[str]] = []
    while not end.done():
        calls += [asyncio.create_task(start(n)) for n in range(len(calls), len(calls) + WAVE)]
        await calls[max(0, len(calls) - UNANSWERED_MAX)]
        await asyncio.sleep(0.02)
    ids = await asyncio.gather(*calls)
    if "@" in ids[0]:
        key = await client.command("LINDEX", key, ids[0].partition("@")[2])
    stored = [(id, int(fields[1])) for id, fields in await client.command("XRANGE", key, "-", "+")]
    assert stored == [(id.partition("@")[0], n) for n, id in enumerate(ids)], key


async def main(addresses: str) -> None:
    async with slotcast.aio.connect(addresses, deadline=60) as client:
        end = asyncio.create_task(asyncio.to_thread(sys.stdin.read))
        plain, spread = client.queue("{order}:jobs"), client.queue("order-spread", partitions=2)

        def id_of(n: int) -> str | None:
            """Each change between jobs with and without an id begins a batch."""
            return str(n) if n // 25 % 2 else None

        await asyncio.gather(
            fill(client, "order", lambda n: client.append("order", {"n": n}), end),
            fill(client, plain.name, lambda n: plain.add(n, order="a", id=id_of(n)), end),
            fill(client, spread.name, lambda n: spread.add(n, order="a", id=id_of(n)), end),
        )


asyncio.run(main(sys.argv[1]))
