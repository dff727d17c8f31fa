"""The Python side of the contract for jobs. It takes orders and tells what happens, both as lines of JSON.

Usage: jobs.py sync|asyncio ADDRESS[,ADDRESS...]
"""

import asyncio
import contextlib
import contextvars
import json
import os
import queue
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import slotcast

ADDS_AT_ONCE = 64
Order = dict[str, Any]
AnyJob = slotcast.Job[Any] | slotcast.aio.Job[Any]

traceparent: contextvars.ContextVar[str | None] = contextvars.ContextVar("traceparent", default=None)
printing = threading.Lock()


class Propagator:
    def inject(self, carrier: dict[str, str]) -> None:
        if value := traceparent.get():
            carrier["traceparent"] = value

    def extract(self, carrier: dict[str, str]) -> str | None:
        return carrier.get("traceparent")


def tell(event: str, **values: object) -> None:
    with printing:
        print(json.dumps({"event": event, **values}), flush=True)


@contextlib.contextmanager
def telling_failure(**about: object) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        tell("failed", **about, text=str(error))


def take_orders(take: Callable[[Order | None], object]) -> None:
    """Ends with None, at SIGTERM or the end of the input."""

    def read() -> None:
        # A thread that waits in sys.stdin would abort the interpreter's exit.
        with open(0, "rb", closefd=False) as lines:
            for line in filter(bytes.strip, lines):
                take(json.loads(line))
        take(None)

    signal.signal(signal.SIGTERM, lambda *_: take(None))
    threading.Thread(target=read, daemon=True).start()
    tell("ready")


def connect_options() -> dict[str, Any]:
    ca = os.environ.get("SLOTCAST_CACERT")
    login = {"user": os.environ.get("SLOTCAST_USER"), "password": os.environ.get("SLOTCAST_PASSWORD")}
    return {**login, "tls": slotcast.Tls(ca=ca) if ca else None, "propagator": Propagator()}


def add_options(order: Order) -> dict[str, Any]:
    options = {"id": order.get("id"), "order": order.get("order")}
    if "delayMs" in order:
        options["delay"] = order["delayMs"] / 1000
    if every := order.get("every"):
        rule = every["rule"]
        options["every"] = slotcast.Every(every["name"], rule if isinstance(rule, str) else rule / 1000)
    return options


def work_options(order: Order) -> dict[str, Any]:
    options = {"concurrency": order.get("concurrency", 1), "on_failure": lambda error, job: None}
    if "leaseMs" in order:
        options["lease"] = order["leaseMs"] / 1000
    if "maxDeliveries" in order:
        options["max_deliveries"] = order["maxDeliveries"]
    if "backoffMs" in order:
        options["backoff"] = tuple(ms / 1000 for ms in order["backoffMs"])
    if "rate" in order:
        options["rate"] = slotcast.Rate(order["rate"]["count"], order["rate"]["perMs"] / 1000)
    return options


def begin(name: str, job: AnyJob) -> float:
    """Returns how long the job sleeps."""
    about = {"queue": name, "id": job.id, "entryId": job.entry_id}
    tell("started", **about, delivery=job.delivery, data=job.data, traceparent=job.context)
    return float(job.data.get("sleepMs", 0)) / 1000 if isinstance(job.data, dict) else 0


def end(name: str, job: AnyJob, is_lost: bool) -> None:
    if is_lost:
        tell("lost", queue=name, entryId=job.entry_id)
        return
    if isinstance(job.data, dict) and "fail" in job.data:
        raise RuntimeError(job.data["fail"])
    if isinstance(job.data, dict) and "reject" in job.data:
        raise slotcast.UnrecoverableError(job.data["reject"])
    tell("finished", queue=name, entryId=job.entry_id)


def with_threads(addresses: str) -> None:
    def add(order: Order) -> None:
        traceparent.set(order.get("traceparent"))
        with telling_failure(tag=order["tag"]):
            entry_id = client.queue(order["queue"]).add(order["data"], **add_options(order))
            tell("added", tag=order["tag"], entryId=entry_id)

    def work(order: Order) -> None:
        def handle(job: slotcast.Job[Any]) -> None:
            sleep = begin(order["queue"], job)
            end(order["queue"], job, sleep > 0 and job.lost.wait(sleep))

        with telling_failure():
            worker = client.queue(order["queue"]).work(handle, **work_options(order))
            threading.Thread(target=telling_failure()(worker.wait)).start()

    orders: queue.SimpleQueue[Order | None] = queue.SimpleQueue()
    with slotcast.connect(addresses, **connect_options()) as client, ThreadPoolExecutor(ADDS_AT_ONCE) as adding:
        take_orders(orders.put)
        for order in iter(orders.get, None):
            if order["do"] == "add":
                adding.submit(add, order)
            else:
                work(order)


async def with_asyncio(addresses: str) -> None:
    async def add(order: Order) -> None:
        traceparent.set(order.get("traceparent"))
        with telling_failure(tag=order["tag"]):
            entry_id = await client.queue(order["queue"]).add(order["data"], **add_options(order))
            tell("added", tag=order["tag"], entryId=entry_id)

    async def work(order: Order) -> None:
        async def handle(job: slotcast.aio.Job[Any]) -> None:
            is_lost = False
            if sleep := begin(order["queue"], job):
                with contextlib.suppress(TimeoutError):
                    is_lost = await asyncio.wait_for(job.lost.wait(), sleep)
            end(order["queue"], job, is_lost)

        with telling_failure():
            await client.queue(order["queue"]).work(handle, **work_options(order)).wait()

    orders: asyncio.Queue[Order | None] = asyncio.Queue()
    loop = asyncio.get_running_loop()
    async with (
        asyncio.TaskGroup() as working,
        slotcast.aio.connect(addresses, **connect_options()) as client,
        asyncio.TaskGroup() as adding,
    ):
        take_orders(lambda order: loop.is_closed() or loop.call_soon_threadsafe(orders.put_nowait, order))
        while order := await orders.get():
            if order["do"] == "add":
                adding.create_task(add(order))
            else:
                working.create_task(work(order))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["sync", addresses]:
            with_threads(addresses)
        case ["asyncio", addresses]:
            asyncio.run(with_asyncio(addresses))
        case _:
            sys.exit(__doc__)
