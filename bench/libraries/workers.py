"""A worker of the library for Python: `workers.py ADDRESS QUEUE CONCURRENCY threads|asyncio`.

For each line `work COUNT` it runs so many jobs that wait already, with or without ids, and prints a `Driven`. The time
includes the worker's start, and its last acks. It also runs with the library of release 0.5.
"""

import asyncio
import itertools
import json
import sys
import threading
import time
from collections.abc import Iterator

import slotcast

SECONDS_MAX = 120


def rounds() -> Iterator[int]:
    for line in sys.stdin:
        count, since = int(line.split()[1]), time.monotonic()
        yield count
        print(json.dumps({"commands": count, "seconds": time.monotonic() - since}), flush=True)


def in_threads(address: str, name: str, concurrency: int) -> None:
    def work(count: int) -> None:
        numbers, done = itertools.count(1), threading.Event()

        def handle(job: slotcast.Job[object]) -> None:
            if next(numbers) == count:
                done.set()

        with client.queue(name).work(handle, concurrency=concurrency):
            if not done.wait(SECONDS_MAX):
                raise TimeoutError(f"only {next(numbers) - 1} of {count} jobs were done")

    with slotcast.connect(address) as client:
        for count in rounds():
            work(count)


async def in_tasks(address: str, name: str, concurrency: int) -> None:
    async def work(count: int) -> None:
        numbers, done = itertools.count(1), asyncio.Event()

        async def handle(job: slotcast.aio.Job[object]) -> None:
            if next(numbers) == count:
                done.set()

        async with client.queue(name).work(handle, concurrency=concurrency):
            await asyncio.wait_for(done.wait(), SECONDS_MAX)

    async with slotcast.aio.connect(address) as client:
        counts = rounds()
        while count := await asyncio.to_thread(next, counts, 0):
            await work(count)


match sys.argv[1:]:
    case [address, name, concurrency, "threads"]:
        in_threads(address, name, int(concurrency))
    case [address, name, concurrency, "asyncio"]:
        asyncio.run(in_tasks(address, name, int(concurrency)))
    case _:
        sys.exit(__doc__)
