"""Appends by the library for Python. appends.ts explains the arguments and the lines."""

import asyncio
import json
import sys
import time

import slotcast.aio


async def main(address: str, in_flight: int, value: bytes) -> None:
    fields = {"item": value}

    async def append(stream: str, until: float) -> int:
        count = 0
        while time.monotonic() < until:
            await client.append(stream, fields)
            count += 1
        return count

    async with await slotcast.aio.connect(address) as client:
        while line := await asyncio.to_thread(sys.stdin.readline):
            stream, seconds = line.split()
            since = time.monotonic()
            counts = await asyncio.gather(*(append(stream, since + float(seconds)) for _ in range(in_flight)))
            print(json.dumps({"commands": sum(counts), "seconds": time.monotonic() - since}), flush=True)


asyncio.run(main(sys.argv[1], int(sys.argv[2]), b"x" * int(sys.argv[3])))
