"""Partitioned queues, where the contract of all libraries does not lead."""

import asyncio
import contextlib
import zlib
from collections.abc import AsyncIterator
from datetime import datetime
from typing import Any

import grpc
import pytest
from support import FakeNode, Outcome, error, fake_node, soon, until

import slotcast
from slotcast import Added, AddManyError, NewJob, NotSentError, ReplyError, aio
from slotcast._generated.job_service_pb2 import JobServiceLocateRequest, JobServiceLocateResponse
from slotcast._generated.work_pb2 import JobServiceWorkRequest, JobServiceWorkResponse, WorkOpen

NULL: Outcome = {"reply": {"null_value": {}}}
ADDED: Outcome = {"reply": {"bulk": b"1-0"}}


@contextlib.asynccontextmanager
async def two_partitions() -> AsyncIterator[tuple[FakeNode, aio.Client, list[str]]]:
    """Also yields the `missing` of each Locate. The order `d` is in the partition p0, and `a` in p1."""
    asked: list[str] = []

    async def locate(request: bytes, context: Any) -> bytes:
        asked.append(JobServiceLocateRequest.FromString(request).missing)
        return JobServiceLocateResponse(keys=["p0", "p1"]).SerializeToString()

    handler: Any = grpc.unary_unary_rpc_method_handler(locate)
    async with fake_node(Locate=handler) as node, aio.connect(node.address) as client:
        yield node, client, asked


async def test_handles_share_one_lookup_and_plain_queues_need_none(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("slotcast._partitions._QUEUES_MAX", 2)
    async with two_partitions() as (_, client, asked):
        assert (await client.queue("plain").add(1), asked) == ("1", [])
        added = await asyncio.gather(*(client.queue("q", partitions=2).add(n) for n in range(20)))
        assert (added.count("1@0"), added.count("1@1"), asked) == (10, 10, [""])
        for name in "rs":
            await client.queue(name, partitions=2).add(1)
        assert (list(client._link.directory.layouts), len(client._link.directory.lookups)) == ([b"r", b"s"], 0)


async def test_a_key_keeps_its_order_while_its_partition_is_found_and_made_again() -> None:
    async with two_partitions() as (node, client, asked):
        node.outcomes = [error("WRONGTYPE list"), NULL]
        await client.queue("q").add_many([NewJob(1, order="a"), NewJob(2, order="a")])
        assert [call.argv[1] + b" " + call.argv[-3] for call in node.calls] == [b"q 1", b"p1 1", b"p1 1", b"p1 2"]
        assert asked == ["", "p1"]


async def test_a_job_keeps_its_partition_for_a_few_attempts() -> None:
    async with two_partitions() as (node, client, _):
        node.outcomes = [NULL] * 9
        with pytest.raises(ReplyError, match="deleted again"):
            await client.queue("q", partitions=2).add(1)
        assert [call.argv[1] for call in node.calls] == [node.calls[0].argv[1]] * 4


async def test_outcomes_keep_their_places_when_one_partition_fails() -> None:
    async with two_partitions() as (node, client, _):
        node.outcomes = [error("ERR no"), ADDED]
        with pytest.raises(AddManyError, match="ERR no") as raised:
            await client.queue("q", partitions=2).add_many(NewJob(1, order=order) for order in "aada")
        assert list(map(type, raised.value.outcomes)) == [ReplyError, NotSentError, Added]
        assert len(node.calls) == 2


@pytest.mark.parametrize("key", ["q", b"\xff"])
async def test_wrongtype_stays_if_no_node_can_be_asked(key: str | bytes) -> None:
    async def locate(request: bytes, context: Any) -> None:
        await context.abort(grpc.StatusCode.PERMISSION_DENIED, "NOPERM no", (("slotcast-code", "NOPERM no"),))

    handler: Any = grpc.unary_unary_rpc_method_handler(locate)
    async with fake_node(Locate=handler) as node, aio.connect(node.address) as client:
        node.outcomes = [error("WRONGTYPE list")]
        with pytest.raises(ReplyError, match=r"^WRONGTYPE list"):
            await client.queue(key).add(1)


async def test_workers_learn_of_partitions_and_spread(caplog: pytest.LogCaptureFixture) -> None:
    openings: list[list[WorkOpen]] = [[], []]

    def serve(number: int) -> Any:
        async def work(frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
            if (opening := JobServiceWorkRequest.FromString(await anext(frames)).open).relocates:
                yield JobServiceWorkResponse(partitions=[4]).SerializeToString()
                await context.abort(grpc.StatusCode.UNAVAILABLE, "TRYAGAIN", (("slotcast-code", "TRYAGAIN"),))
            openings[number].append(opening)
            await anext(frames)

        return fake_node(Work=grpc.stream_stream_rpc_method_handler(work))

    async with serve(0) as one, serve(1) as two, aio.connect([one.address, two.address]) as client:
        for _ in range(4):
            client.queue("q").work(lambda job: asyncio.sleep(0))
        await soon(lambda: sum(map(len, openings)) >= 4)
        assert [[list(opening.partitions) for opening in each] for each in openings] == [[[4], [4]]] * 2
    assert "worker" not in caplog.text


def test_wrong_arguments_create_nothing(client: slotcast.Client, name: str) -> None:
    for count in list[Any]([0, 2**32, True, 2.0, "2"]):
        with pytest.raises((TypeError, ValueError), match="partitions"):
            client.queue(name, partitions=count)
    queue: Any = client.queue(name, partitions=2)
    wrong: list[tuple[Any, dict[str, object], str]] = [
        (queue.add, {"data": 1, "partitions": 2}, "client.queue"),
        (queue.work, {"handler": print, "retention": 1}, "configure"),
        (queue.work, {"handler": print, "group": ""}, "group"),
        (queue.configure, {"retention": 0.0001}, "retention"),
        (queue.configure, {"groups": [1]}, "group"),
        (queue.seek, {"group": "a", "time": datetime(2020, 1, 1)}, "time zone"),
        (queue.delete_group, {"name": ""}, "empty"),
        (queue.cancel, {"entry_id": "later:1-0@"}, "cancel takes"),
    ]
    for method, arguments, text in wrong:
        with pytest.raises((TypeError, ValueError), match=text):
            method(**arguments)
    assert client.command("EXISTS", name) == 0


def test_stale_keys_hide_no_job(client: slotcast.Client, addresses: str, name: str) -> None:
    old = client.queue(name, partitions=2)
    old.add(1)
    with slotcast.connect(addresses) as other:
        new = other.queue(name, partitions=3)
        assert other.queue(name).delete()
        later, dead = new.add(1, delay=3600, order="a"), new.add(2)
    assert later.endswith(f"@{zlib.crc32(b'a') % 3}")
    queue = client.queue(name)
    assert (queue.cancel(later), queue.cancel("later:1-0@3")) == (True, False)
    with pytest.raises(ReplyError, match="3 partitions"):
        old.add(1)
    with queue.work(lambda job: 1 / 0, max_deliveries=1):
        until(queue.dead_letters)
    assert [(letter.entry_id, letter.job_id) for letter in queue.dead_letters()] == [(dead, dead)]
    for after in ("1-0", "1-0@3"):
        with pytest.raises(ValueError, match="after"):
            queue.dead_letters(after=after)
    queue.seek("audit", 0)
    queue.configure(**queue.describe().settings or {}, retention=0)
    assert queue.describe().groups == ["audit"]
