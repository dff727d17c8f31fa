"""Ids go into the table, with the options `unique` and `replace`."""

import asyncio
import dataclasses
import pickle
import socket
from collections.abc import Callable
from queue import SimpleQueue

import grpc
import pytest
from support import Either, error, fake_node, soon, until

import slotcast
from slotcast import Added, Client, DeadlineError, NewJob, ReplyError, aio

Connect = Callable[..., Either]
STORED = {"reply": {"array": {"items": [{"bulk": b"1-0"}, {"integer": 0}]}}}


def test_the_first_add_of_a_client_uses_the_table(either: Connect, name: str) -> None:
    api = either(lazy=True)
    queue = api.client.queue(name)
    first, again = api.do(queue.add_one, 1, id="a"), api.do(queue.add_one, 2, id="a")
    assert (first.duplicate, first.replaced, first.id) == (False, False, "a")
    assert (again, again.replaced) == ((first.entry_id, True), False)
    api.do(queue.add_many, [NewJob(n, id=str(n)) for n in range(9)])
    assert api.do(queue.get, again).data == 1
    info = api.do(queue.describe)
    assert (info.ids.count, info.ids.strings) == (10, 0) and info.ids.memory_bytes > 0
    assert info == dataclasses.replace(info, ids=None)


@pytest.mark.parametrize("partitions", [None, 3])
def test_replace_keeps_the_last_data(either: Connect, name: str, partitions: int | None) -> None:
    api = either()
    queue = api.client.queue(name, partitions=partitions)
    added = [api.do(queue.add_one, 0, id="a", delay=60, replace=True)]
    added += api.do(queue.add_many, [NewJob(n, id="a", delay=60, replace=True) for n in (1, 2)])
    assert [(each.duplicate, each.replaced) for each in added] == [(False, False), (False, True), (False, True)]
    assert (api.do(queue.get, "a").data, api.do(queue.describe).counts["delayed"]) == (2, 1)
    copy = pickle.loads(pickle.dumps(added[1]))
    assert (copy, copy.replaced) == (Added(added[1].entry_id, False), True)
    assert repr(added[0]).endswith("duplicate=False)") and repr(copy).endswith("duplicate=False, replaced=True)")


async def test_the_last_of_concurrent_replacements_wins(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        queue = client.queue(name)
        many = queue.add_many([NewJob(n, id="a", delay=60, replace=True) for n in range(300)])
        await asyncio.gather(many, *(queue.add(n, id="a", delay=60, replace=True) for n in range(300, 320)))
        assert [job.data async for job in queue.list("delayed")] == [319]


def test_a_unique_id_is_free_once_its_job_is_done(client: Client, name: str) -> None:
    queue, jobs = client.queue(name), SimpleQueue[slotcast.Job[int]]()
    assert [queue.add_one(n, id="a", unique="unfinished").duplicate for n in (1, 2)] == [False, True]
    with queue.work(jobs.put):
        until(lambda: (job := queue.get("a")) and job.state == "done")
        assert not queue.add_one(3, id="a", unique="unfinished").duplicate
        assert [jobs.get(timeout=10).data for _ in range(2)] == [1, 3]
    for wrong in ("always", True):
        with pytest.raises(ValueError, match="unique must be 'unfinished'"):
            queue.add(4, id="b", unique=wrong)  # type: ignore[arg-type]


def test_the_options_need_an_id_of_the_caller(client: Client, name: str) -> None:
    queue = client.queue(name)
    for add in (queue.add, queue.add_one, queue.run):
        with pytest.raises(ValueError, match="unique needs an id"):
            add(1, unique="unfinished")
        with pytest.raises(ValueError, match="replace needs an id"):
            add(1, replace=True)


async def test_the_version_is_asked_for_until_a_node_tells_it() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        node.version = 16
        early = error("ERR not yet", reason="NOT_UPGRADED")
        node.outcomes = [grpc.StatusCode.UNAVAILABLE, error("NOPERM no ping"), early, STORED]
        assert await client.queue("q", remember_ids=5).add(1, id="a", delay=1) == "1-0"
        add = b"XADD q JOB 5000 TABLE DELAY 1000 * data 1 id a"
        assert [b" ".join(call.argv) for call in node.calls] == [b"PING", b"PING", add, add]


async def test_an_add_that_cannot_learn_the_version_names_the_cause() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        node.outcomes = [grpc.StatusCode.UNAUTHENTICATED]
        with pytest.raises(ReplyError, match="NOAUTH"):
            await client.queue("q").add(1, id="a")
    with socket.socket() as unserved:
        unserved.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unserved.getsockname()[1]}"
        async with aio.connect(address, lazy=True, deadline=0.5) as client:
            with pytest.raises(DeadlineError, match=address):
                await client.queue("q").add(1, id="a")


async def test_the_version_is_asked_for_again_when_a_large_job_leaves_its_session() -> None:
    async with fake_node() as one, fake_node() as two:
        # The question and the two jobs may reach the second node in any order.
        one.outcomes, two.outcomes, two.version = [None], [STORED, STORED, STORED], 16
        # A late topology would bring the first node back into favour.
        one.topology_delay = two.topology_delay = 9
        async with aio.connect(f"{one.address},{two.address}", lazy=True, deadline=2) as client:
            queue = client.queue("q")
            large = asyncio.ensure_future(queue.add("x" * 2**19, id="a"))
            await soon(lambda: one.calls)
            client._link.cluster.slots.suspect(one.address)  # as any other call does that fails there
            assert (await asyncio.gather(large, queue.add(1)))[0] == "1-0"
