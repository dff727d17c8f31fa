"""What one task starts is stored once and in the order of its calls, on real nodes that refuse some of it."""

import asyncio
import json
from typing import Any

import pytest

from slotcast import NewJob, aio


async def stored(client: aio.Client, key: str) -> list[tuple[str, int]]:
    return [(id, json.loads(fields[1])) for id, fields in await client.command("XRANGE", key, "-", "+")]


async def test_appends_and_jobs_keep_their_order_under_a_quota(addresses: str, name: str) -> None:
    async def check(kind: str, partitions: int | None, has_ids: bool) -> None:
        user = key = f"{name}-{kind}"
        await admin.command("ACL", "SETUSER", user, "on", ">secret", "~*", "+@all")
        await admin.command("ACL", "QUOTA", user, "commands", 300)
        if partitions:
            await admin.queue(key, partitions=partitions).configure()
        async with aio.connect(addresses, user=user, password="secret", deadline=25) as client:
            # Each change of the head begins a batch.
            if kind == "appends":
                calls = [client.append(key, {"n": n}, maxlen=9999 if n // 50 % 2 else None) for n in range(450)]
            else:
                queue = client.queue(key)
                calls = [queue.add(n, order="a", id=str(n) if has_ids and n // 50 % 2 else None) for n in range(450)]
            ids = await asyncio.gather(*calls)
        if partitions:
            key = (await admin.command("LRANGE", key, 0, -1))[int(ids[0].partition("@")[2])]
        assert await stored(admin, key) == [(id.partition("@")[0], n) for n, id in enumerate(ids)]

    async with aio.connect(addresses) as admin:
        kinds = [("appends", None, False), ("plain", None, False), ("ids", None, True), ("partitions", 2, True)]
        await asyncio.gather(*(check(*kind) for kind in kinds))


@pytest.mark.parametrize("partitions", [None, 1])
async def test_a_long_add_many_keeps_its_place(addresses: str, name: str, partitions: int | None) -> None:
    def jobs(start: int, end: int) -> list[NewJob]:
        return [NewJob(n, order="a" if n >= 300 else None) for n in range(start, end)]

    async with aio.connect(addresses) as client:
        queue = client.queue(name, partitions=partitions)
        calls: list[Any] = [queue.add_many(jobs(0, 700)), queue.add(700, order="a")]
        await asyncio.gather(*calls, queue.add_many(iter(jobs(701, 1000))), queue.add_many(jobs(1000, 1002)))
        key = (await client.command("LRANGE", name, 0, 0))[0] if partitions else name
        assert [n for _, n in await stored(client, key)] == list(range(1002))
        assert not client._link.routers._last_turns


async def test_duplicates_within_a_batch_and_across_batches(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        added = await client.queue(name).add_many(NewJob(n, id=str(n // 2 % 200)) for n in range(800))
        firsts = await stored(client, name)
        assert [n for _, n in firsts] == list(range(0, 400, 2))
        assert added == [(firsts[n // 2 % 200][0], n % 2 == 1 or n >= 400) for n in range(800)]


async def test_large_entries_keep_their_places_among_small_ones(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        entries = ({"n": n, "padding": b"x" * (400_000 if n % 7 == 3 else 1)} for n in range(30))
        ids = await asyncio.gather(*(client.append(name, fields) for fields in entries))  # type: ignore[arg-type]
        assert await stored(client, name) == [(id, n) for n, id in enumerate(ids)]
