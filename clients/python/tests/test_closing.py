"""What `close` and `flush` do with the calls that are under way."""

import asyncio
import contextlib
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from support import Either, fake_node, soon, until

import slotcast
from slotcast import AddManyError, Client, ClosedError, DeadlineError, InDoubtError, NewJob, aio

STORED = {"reply": {"bulk": b"1-0"}}


@pytest.mark.parametrize("partitions", [None, 2])
async def test_close_stores_what_has_begun(
    addresses: str, name: str, partitions: int | None, caplog: pytest.LogCaptureFixture
) -> None:
    client = await aio.connect(addresses, lazy=True)
    queue = client.queue(name, partitions=partitions)
    calls: list[asyncio.Task[Any]] = [asyncio.create_task(queue.add_many([NewJob(1, order="a")] * 3000))]
    calls += [asyncio.create_task(queue.add(n, order="a" if n % 2 else None)) for n in range(1000)]
    calls += [asyncio.create_task(client.append(f"{name}:log", {"n": n})) for n in range(1000)]
    await client.close()
    assert all(call.done() and call.result() for call in calls)
    assert not caplog.records
    async with aio.connect(addresses) as other:
        assert (await other.queue(name).describe()).counts["waiting"] == 4000
        assert await other.command("XLEN", f"{name}:log") == 1000


def test_close_waits_for_an_add_in_middleware_but_ends_and_refuses_other_calls(
    client: Client, addresses: str, name: str
) -> None:
    entered, go_on = threading.Event(), threading.Event()

    class Slow(slotcast.Middleware):
        @contextlib.contextmanager
        def adding(self, adding: slotcast.Adding) -> Iterator[None]:
            entered.set()
            go_on.wait()
            yield

    client.queue(name).add(0, id="a")
    own = slotcast.connect(addresses, middleware=[Slow()])
    queue, subscription = own.queue(name), own.subscribe(name)
    with ThreadPoolExecutor(5) as pool:
        try:
            add, wait = pool.submit(queue.add, 1), pool.submit(queue.wait, "a")
            read = pool.submit(own.command, "XREAD", "BLOCK", 0, "STREAMS", f"{name}:none", "$", deadline=60)
            messages = pool.submit(lambda: list(subscription))
            until(entered.is_set)
            closing = pool.submit(own.close)
            assert (type(wait.exception(5)), type(read.exception(5))) == (ClosedError, ClosedError)
            assert messages.result(5) == []
            calls: list[Callable[[], object]] = [lambda: queue.add(2), lambda: own.append(name, {"a": 1})]
            calls += [queue.describe, queue.redrive, lambda: own.publish(name, 1)]
            for call in calls:
                with pytest.raises(ClosedError):
                    call()
            assert not closing.done()
        finally:
            go_on.set()
    assert add.result() == client.command("XRANGE", name, "-", "+")[-1][0]


@pytest.mark.parametrize(("deadline", "patience"), [(60, 0.2), (0.5, 10)])
async def test_close_logs_once_how_many_it_gave_up(
    deadline: float, patience: float, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr("slotcast._calls.CLOSE_SECONDS", patience)
    async with fake_node() as node:
        node.outcomes = [None] * 100
        client = await aio.connect(node.address, deadline=deadline)
        queue = client.queue("q")
        calls = asyncio.gather(
            queue.add_many([NewJob(1)] * 1000), queue.add(1), client.append("k", {"a": 1}), return_exceptions=True
        )
        await client.close()
        many, *others = await calls
    assert isinstance(many, AddManyError)
    assert all(isinstance(each, ClosedError | DeadlineError | InDoubtError) for each in others)
    assert caplog.messages == ["the client has closed, and gave up 1002 adds and appends that may not be stored"]


def test_a_handler_adds_while_close_waits_for_it(either: Callable[..., Either], client: Client, name: str) -> None:
    api, began = either(), threading.Event()

    def handle(job: Any) -> Any:
        began.set()
        until(worker._is_stopped.is_set)
        return api.client.queue(f"{name}:next").add(1)

    async def handle_in_task(job: Any) -> None:
        await (await asyncio.to_thread(handle, job))

    worker = api.do(api.client.queue(name).work, handle_in_task if api.is_async else handle)
    worker = worker if api.is_async else worker._core
    client.queue(name).add(1)
    until(began.is_set)
    api.close()
    assert client.command("XLEN", f"{name}:next") == 1


async def test_flush_waits_for_earlier_calls_only_and_raises_nothing() -> None:
    async with fake_node() as node, aio.connect(node.address, deadline=60) as client:
        await client.flush()
        node.outcomes = [STORED, {"error": {"code": "ERR", "text": "ERR no"}}, None]
        calls = asyncio.gather(client.queue("q").add(1), client.append("k", {"a": 1}), return_exceptions=True)
        flushing = asyncio.create_task(client.flush())
        await soon(lambda: node.calls)
        later = asyncio.create_task(client.append("later", {"a": 1}))
        await flushing
        await asyncio.sleep(0)
        assert [type(outcome) for outcome in calls.result()] == [str, slotcast.ReplyError]
        assert not later.done()
        later.cancel()


def test_flush_waits_for_the_add_many_of_another_thread(client: Client, name: str) -> None:
    began = threading.Event()

    def jobs() -> Iterator[NewJob]:
        began.set()
        yield from map(NewJob, range(3000))

    with ThreadPoolExecutor(1) as pool:
        pool.submit(client.queue(name).add_many, jobs())
        until(began.is_set)
        client.flush()
        assert client.command("XLEN", name) == 3000
