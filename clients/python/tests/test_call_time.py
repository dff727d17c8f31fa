"""A call of the asyncio API stores what it was given when it was made, although its coroutine starts later."""

import asyncio
import contextlib
import dataclasses
import inspect
import json
from collections.abc import Iterator
from typing import Any
from unittest import mock

import pytest

import slotcast
from slotcast import AddManyError, NewJob, aio


class Stamping(slotcast.Middleware):
    @contextlib.contextmanager
    def adding(self, adding: slotcast.Adding) -> Iterator[None]:
        data: Any = adding.job.data
        data.stamps.append(data.n)
        yield


@dataclasses.dataclass
class Row:
    n: int
    stamps: list[int]


async def stored(client: aio.Client, name: str) -> list[Any]:
    return [json.loads(fields[1]) for _, fields in await client.command("XRANGE", name, "-", "+")]


@pytest.mark.parametrize("has_middleware", [False, True])
@pytest.mark.parametrize("method", ["add", "add_many", "run"])
async def test_data_may_be_reused(addresses: str, name: str, method: str, has_middleware: bool) -> None:
    async with aio.connect(addresses, middleware=[Stamping()] if has_middleware else []) as client:
        queue, row, calls = client.queue(name), Row(0, []), []
        given = {"add": row, "run": row, "add_many": (jobs := [NewJob(row)])}[method]
        for row.n in range(3):
            calls.append(asyncio.create_task(getattr(queue, method)(given)))
        row.n = -1
        jobs.clear()
        await client.flush()
        assert await stored(client, name) == [{"n": n, "stamps": [n] * has_middleware} for n in range(3)]
        for call in calls:
            call.cancel()


async def test_the_later_chunks_of_a_list_are_read_at_the_call(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        rows = [[n] for n in range(600)]
        adding = asyncio.create_task(client.queue(name).add_many([NewJob(row) for row in rows]))
        await asyncio.sleep(0)
        rows[-1].clear()
        await adding
        assert await stored(client, name) == [[n] for n in range(600)]


async def test_fields_and_a_rule_may_be_reused(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        fields, calls = {"n": 0}, []
        every: Any = ["", 3600]
        for n in range(3):
            fields["n"], every[0] = n, str(n)
            calls += [client.append(f"{name}:log", fields), client.queue(name).add(1, every=every)]
        await asyncio.gather(*calls)
        assert await stored(client, f"{name}:log") == [0, 1, 2]
        assert len(await client.queue(name).schedules()) == 3


async def test_an_awaited_call_does_not_overtake_a_task(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client, asyncio.TaskGroup() as tasks:
        queue = client.queue(name)
        tasks.create_task(queue.add(0, order="a"))
        await queue.add(1, order="a")
        tasks.create_task(asyncio.wait_for(queue.add(2, order="a"), 10))
        await queue.add_many([NewJob(3, order="a")])
        tasks.create_task(client.append(name, {"n": 4}))
        await client.append(name, {"n": 5})
        queue.add("never awaited").close()
        await asyncio.gather(client.append(name, {"n": 6}), client.command("XADD", name, "*", "n", 7))
        assert await stored(client, name) == list(range(8))


@pytest.mark.parametrize("end", ["flush", "close"])
async def test_flush_and_close_include_tasks_that_have_not_started(addresses: str, name: str, end: str) -> None:
    async with aio.connect(addresses) as client, aio.connect(addresses) as other:
        call: Any = client.queue(name).add(1)
        for _ in range(3):
            call = asyncio.wait_for(call, 10)
        task = asyncio.create_task(call)
        await getattr(client, end)()
        assert await stored(other, name) == [1]
        await task


async def test_errors_arise_at_the_await(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        queue: Any = client.queue(name)
        calls = [queue.add(object()), queue.add(1, eta=1), queue.run(1, wait="a"), client.append(name, {})]
        calls += [client.command(), queue.add_many([NewJob(1), NewJob(object()), NewJob(3)]), queue.add_many([2])]
        errors = await asyncio.gather(*calls, return_exceptions=True)
        assert list(map(type, errors)) == [TypeError] * 3 + [ValueError] * 2 + [AddManyError] * 2
        assert await stored(client, name) == [1]


@pytest.mark.parametrize("api", [aio, slotcast])
def test_only_the_methods_of_asyncio_are_coroutine_functions(api: Any) -> None:
    for kind, names in ((api.Queue, ("add", "add_many", "run")), (api.Client, ("append", "command"))):
        assert {inspect.iscoroutinefunction(getattr(kind, name)) for name in names} == {api is aio}
    result = mock.create_autospec(api.Queue, instance=True).add(1, id="a")
    assert inspect.iscoroutine(result) == (api is aio)
    result.close()
