"""The client beside nodes that answer INDOUBT, fall silent, or move a stream at a bad moment."""

import asyncio
from typing import Any

import pytest
from grpc import StatusCode
from support import error, fake_node, redirect, soon

from slotcast import ClosedError, ConnectError, DeadlineError, InDoubtError, ReplyError
from slotcast.aio import connect

INDOUBT = error("INDOUBT the leader has changed")


async def test_an_append_in_doubt_is_repeated_with_the_same_mark() -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [INDOUBT, StatusCode.UNAVAILABLE]
        await client.append("key", {"a": "b"})
        await client.append("key", {"a": "b"})
        assert [call.producer.sequence for call in node.calls] == [1, 1, 1, 2]
        assert len({call.producer.producer_id for call in node.calls}) == 1


@pytest.mark.parametrize(
    ("outcomes", "raised"),
    [
        ([INDOUBT, error("NOPERM no")], InDoubtError),
        ([StatusCode.UNAVAILABLE, StatusCode.UNAUTHENTICATED], InDoubtError),
        ([error("INDOUBT the reply to this producer sequence is no longer remembered")], InDoubtError),
        ([None], InDoubtError),
        ([INDOUBT, error("WRONGTYPE no")], ReplyError),
        ([error("NOPERM no")], ReplyError),
    ],
)
async def test_how_an_append_fails(outcomes: list[Any], raised: type[Exception]) -> None:
    async with fake_node() as node, connect(node.address, deadline=1 if None in outcomes else 10) as client:
        node.outcomes = list(outcomes)
        with pytest.raises(raised):
            await client.append("key", {"a": "b"})
        assert len(node.calls) == len(outcomes)


async def test_a_write_that_was_always_refused_is_not_in_doubt() -> None:
    async with fake_node() as node, connect(node.address, deadline=1) as client:
        node.outcomes = [{"error": {"code": "OOM", "text": "OOM full", "retry_delay": {"seconds": 9}}}]
        with pytest.raises(DeadlineError, match="OOM full"):
            await client.append("key", {"a": "b"})


@pytest.mark.parametrize("outcome", [StatusCode.UNAVAILABLE, INDOUBT, error("INDOUBT later", passes=True)])
async def test_a_publish_is_repeated_only_if_it_was_refused(outcome: Any) -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [error("CLUSTERDOWN no leader", passes=True), error("TRYAGAIN later", passes=True), outcome]
        with pytest.raises(InDoubtError):
            await client.publish("channel", "message", sharded=True)
        assert len(node.calls) == 3


async def test_silence_after_a_redirect_is_not_blamed_on_the_redirect() -> None:
    async with fake_node() as first, fake_node() as second, connect(first.address, deadline=1) as client:
        first.outcomes, second.outcomes = [redirect(second.address)], [None]
        with pytest.raises(InDoubtError, match="no answer came after MOVED"):
            await client.append("key", {"a": "b"})


async def test_a_redirect_is_followed_and_remembered() -> None:
    async with fake_node() as first, fake_node() as second, connect(first.address) as client:
        first.outcomes = [redirect(second.address)]
        await client.append("key", {"a": "b"})
        await client.append("key", {"a": "b"})
        assert (len(first.calls), len(second.calls), client.redirects) == (1, 2, 1)


async def test_no_write_runs_more_than_511_ahead_of_an_unanswered_one() -> None:
    async with fake_node() as node, connect(node.address) as client:
        await client.command("GET", "key")
        node.outcomes = [None]
        oldest, *others = [asyncio.create_task(client.append("key", {"a": "b"})) for _ in range(600)]
        await asyncio.gather(*others[:511])
        await client.command("GET", "key")
        assert max(call.producer.sequence for call in node.calls) == 512
        oldest.cancel()
        await asyncio.gather(*others)


async def test_closing_ends_the_calls_that_wait() -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [None, None]
        calls = asyncio.gather(client.command("GET", "key"), client.command("INCR", "key"), return_exceptions=True)
        await soon(lambda: len(node.calls) == 2)
        await client.close()
        assert [type(outcome) for outcome in await calls] == [ClosedError, InDoubtError]


async def test_connect_names_the_nodes_that_do_not_answer() -> None:
    async with fake_node() as node:
        pass
    with pytest.raises(ConnectError, match=node.address):
        await connect(node.address, connect_timeout=0.1)


async def test_an_ack_in_doubt_is_repeated_and_its_entry_not_delivered_twice() -> None:
    async with fake_node() as node, connect(node.address) as client, client.consume("key", "group") as consumer:
        node.deliver("1-1")
        acking = asyncio.create_task((await anext(consumer)).ack())
        [ack] = await node.sent("acks")
        node.deliver("1-1", settled=[{"tag": ack.tag, **INDOUBT}])
        await node.sent("acks", 2)
        node.deliver("2-2", settled=[{"tag": ack.tag, "count": 1}] * 2)
        assert await acking
        assert (await anext(consumer)).id == "2-2"
        closing = asyncio.create_task(consumer.close())
        [nack] = await node.sent("nacks")
        node.send(settled=[{"tag": nack.tag, "count": 1}])
        await closing


async def test_an_entry_that_returns_before_the_result_of_its_nack_is_delivered() -> None:
    async with fake_node() as node, connect(node.address) as client:
        consumer = client.consume("key", "group")
        node.deliver("1-1")
        nacking = asyncio.create_task((await anext(consumer)).nack())
        await node.sent("nacks")
        node.deliver("1-1", deliveries_before=1)
        again = await anext(consumer)
        assert await nacking and again.delivery == 2
        acking = asyncio.create_task(again.ack())
        [ack] = await node.sent("acks")
        node.send(settled=[{"tag": ack.tag, "count": 1}])
        assert await acking


async def test_a_stream_that_moves_under_an_ack_is_added_once_and_resumed() -> None:
    async with fake_node() as first, fake_node() as second, connect(first.address) as client:
        consumer = client.consume("key", "group")
        first.deliver("1-1")
        acking = asyncio.create_task((await anext(consumer)).ack())
        [ack] = await first.sent("acks")
        away = redirect(second.address)
        first.send(settled=[{"tag": ack.tag, **away}], ended=[{"key": b"key", **away}])
        [ack] = await second.sent("acks")
        second.send(settled=[{"tag": ack.tag, "count": 1}])
        assert await acking
        assert [stream.resume_token for stream in await second.sent("add")] == [b"1-1"]


async def test_a_node_that_falls_silent_is_given_up() -> None:
    async with fake_node() as first, fake_node() as second, connect([first.address, second.address]) as client:
        client.consume("key", "group")
        await soon(lambda: first.requests and second.requests)


async def test_a_consumer_closes_although_frames_keep_arriving() -> None:
    async with fake_node() as node, connect(node.address) as client:
        for turns in range(0, 40, 4):
            async with client.consume("key", "group"):
                for _ in range(turns):
                    node.send()
                    await asyncio.sleep(0)
