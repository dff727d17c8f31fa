"""Programs that fork, for test_forks.py: forks.py NAME ADDRESSES QUEUE"""

import asyncio
import gc
import os
import signal
import sys
import threading
from collections.abc import Callable

import pytest

import slotcast

_, program, addresses, name = sys.argv


def in_child(function: Callable[..., object], *args: object) -> int:
    """The child ends as a server's worker does, with Python's whole shutdown."""
    if not (child := os.fork()):
        gc.collect()
        function(*args)
        sys.exit()
    return child


def join(*children: int) -> None:
    assert [os.waitpid(child, 0)[1] for child in children] == [0] * len(children)


def preload(is_lazy: bool) -> None:
    client = slotcast.connect(addresses, lazy=is_lazy)
    queue = client.queue(name)

    def add(who: str) -> None:
        for number in range(10):
            queue.add(f"{who} {number}")
            client.command("INCR", f"{name}:count")

    def child(who: str) -> None:
        add(who)
        if who == "a":
            join(in_child(add, "grandchild"))
        else:
            client.close()

    busy = threading.Thread(target=add, args=("busy",))
    if not is_lazy:
        add("before")
        busy.start()
    join(in_child(child, "a"), in_child(child, "b"))
    if is_lazy:
        add("before")
        busy.start()
    add("after")
    busy.join()


def as_daemon() -> None:
    queue = slotcast.connect(addresses).queue(name)
    queue.add("parent")
    if not (child := os.fork()):
        signal.alarm(30)
        os.closerange(3, 1024)
        queue.add("daemon")
        os._exit(0)
    join(child)


def with_asyncio() -> None:
    async def connect() -> slotcast.aio.Queue[str]:
        queue = (await slotcast.aio.connect(addresses)).queue(name)
        await queue.add("before")
        return queue

    async def add() -> None:
        await queue.add("inherited")
        async with slotcast.aio.connect(addresses) as client:
            await client.queue(name).add("own")

    with asyncio.Runner() as runner:
        queue = runner.run(connect())
        if not (child := os.fork()):
            asyncio.run(add())
            os._exit(0)
        join(child)
        runner.run(queue.add("after"))


def in_handler() -> None:
    def child(job: slotcast.Job[str]) -> None:
        client.queue(name).add("from the child")
        with pytest.raises(RuntimeError, match="this worker belongs to the process"):
            worker.close()
        with pytest.raises(RuntimeError, match="this job belongs to the process"):
            job.progress(1)

    def handle(job: slotcast.Job[str]) -> str:
        join(in_child(child, job))
        return "done"

    with slotcast.connect(addresses) as client:
        worker = client.queue(f"{name}:first").work(handle)
        assert client.queue(f"{name}:first").run("job") == "done"


programs: dict[str, Callable[[], None]] = {
    "eager": lambda: preload(False),
    "lazy": lambda: preload(True),
    "daemon": as_daemon,
    "asyncio": with_asyncio,
    "handler": in_handler,
}
programs[program]()
