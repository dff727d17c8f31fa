"""A client that is made without a broker."""

import asyncio
import socket
from collections.abc import Callable

import pytest
from support import Either, fake_node, soon, until

import slotcast
from slotcast import aio


async def test_calls_fail_until_the_broker_is_there() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        client = await aio.connect(f"127.0.0.1:{port}", lazy=True, deadline=0.2)
        worker = client.queue("mail").work(lambda job: asyncio.sleep(0))
        with pytest.raises(slotcast.DeadlineError):
            await client.queue("mail").add(1)
        await worker.close()
    async with fake_node(port=port) as node, client:
        assert await client.command("INCR", "key", deadline=20) == 1
        await soon(lambda: len(node.calls) == 1)


def test_one_live_seed_leads_to_all_nodes(addresses: str, name: str) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with slotcast.connect([f"127.0.0.1:{closed.getsockname()[1]}", addresses.split(",")[0]], lazy=True) as client:
            client.queue(name).work(lambda job: job.data + 1)
            assert client.queue(name).run(1) == 2
            until(lambda: set(client._core._link.cluster.slots.addresses) >= set(addresses.split(",")))


async def test_the_first_writes_keep_their_order(addresses: str, name: str) -> None:
    async with aio.connect(addresses, lazy=True) as client:
        queues = [client.queue(f"{name}-{number}") for number in range(6)]
        await asyncio.gather(*(queue.add(number, order="one") for number in range(300) for queue in queues))
        for queue in queues:
            entries = await client.command("XRANGE", queue.name, "-", "+")
            assert [int(words[words.index("data") + 1]) for _, words in entries] == list(range(300))


def test_a_call_reports_a_refused_login(either: Callable[..., Either], name: str) -> None:
    lazy = either(lazy=True, user="nobody", password="wrong")
    with pytest.raises(slotcast.ReplyError, match="WRONGPASS"):
        lazy.do(lazy.client.queue(name).add, 1)
