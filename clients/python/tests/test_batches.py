"""How appends and jobs gather into batches, beside a node that refuses or ignores some of them."""

import asyncio
import contextlib
import math
from collections.abc import AsyncIterator, Iterable
from typing import Any

import grpc
import pytest
from support import FakeNode, Outcome, error, fake_node, redirect, soon

from slotcast import AddManyError, ClosedError, DeadlineError, InDoubtError, NewJob, ReplyError, aio
from slotcast._generated.job_service_pb2 import JobServiceLocateResponse

FULL = error("OOM full", passes=True)
OUT_OF_ORDER = error("TRYAGAIN too early", passes=True, reason="OUT_OF_ORDER", delay=60)
NULL: Outcome = {"reply": {"null_value": {}}}
ONE: Outcome = {"reply": {"bulk": b"1-0"}}


def reply_of(value: Any) -> dict[str, Any]:
    if isinstance(value, list):
        return {"array": {"items": [reply_of(item) for item in value]}}
    return value if isinstance(value, dict) else {"integer": value} if type(value) is int else {"bulk": value.encode()}


def runs(*items: Any) -> Outcome:
    return {"reply": reply_of(list(items))}


def sent(node: FakeNode) -> list[str]:
    return [f"{call.producer.sequence}: {b' '.join(call.argv).decode()}" for call in node.calls]


@contextlib.asynccontextmanager
async def batching(deadline: float = 10) -> AsyncIterator[tuple[FakeNode, aio.Client]]:
    """The client knows that the node has XADDMANY. A queue that is looked up has the one partition `p`."""

    async def locate(request: bytes, context: Any) -> bytes:
        return JobServiceLocateResponse(keys=["p"]).SerializeToString()

    handler: Any = grpc.unary_unary_rpc_method_handler(locate)
    async with fake_node(Locate=handler) as node, aio.connect(node.address, deadline=deadline) as client:
        node.version = 15
        await client.command("PING", deadline=10)
        node.calls.clear()
        yield node, client
        await soon(lambda: not client._link.lanes and not client._link.routers.by_key)


def appends(client: aio.Client, numbers: Iterable[int], maxlen: int | None = None) -> list[asyncio.Task[str]]:
    return [asyncio.create_task(client.append("k", {"n": n}, maxlen=maxlen)) for n in numbers]


async def test_a_new_client_sends_one_append_to_learn_the_version() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        node.version, node.outcomes = 15, [FULL, ONE, runs(2, "1-9")]
        assert await asyncio.gather(*appends(client, range(3))) == ["1-0", "1-9", "1-10"]
        assert sent(node) == ["1: XADD k * n 0", "1: XADD k * n 0", "2: XADDMANY k 2 * 1 n 1 1 n 2"]


async def test_a_bad_entry_fails_alone_and_another_head_begins_a_batch() -> None:
    async with batching() as (node, client):
        node.outcomes = [runs(2, "1-0"), runs(1, "1-2")]
        fields: list[Any] = [{"a": 1}, {}, {"a": None}, {"a": b"x" * (2**24 + 1)}, {"a": "é", b"b": 2.5}]
        calls = [*(client.append("k", each) for each in fields), client.append("k", {"a": 3}, maxlen=7)]
        outcomes = await asyncio.gather(*calls, return_exceptions=True)
        kinds = [each if isinstance(each, str) else type(each) for each in outcomes]
        assert kinds == ["1-0", ValueError, TypeError, ValueError, "1-1", "1-2"]
        assert sent(node) == ["1: XADDMANY k 2 * 1 a 1 2 a é b 2.5", "2: XADDMANY k 1 AFTER 1 MAXLEN ~ 7 * 1 a 3"]


async def test_each_job_gets_its_part_of_the_reply() -> None:
    async with batching() as (node, client):
        node.outcomes = [runs(2, ["later:5-9", 0], 1, error("ERR bad"), 2, ["later:1-0", 1])]
        with pytest.raises(AddManyError, match="ERR bad") as raised:
            await client.queue("q").add_many(NewJob(1, id=id, delay=1) for id in "abcde")
        outcomes: list[Any] = raised.value.outcomes
        assert outcomes.pop(2).code == "ERR"
        assert outcomes == [("later:5-9", False), ("later:5-10", False), ("later:1-0", True), ("later:1-1", True)]
        assert [each.id for each in outcomes] == list("abde")


@pytest.mark.parametrize("failure", [FULL, error("INDOUBT lost"), error("ERR not yet", reason="NOT_UPGRADED")])
async def test_batches_are_repeated_oldest_first_and_linked_anew(failure: Outcome) -> None:
    async with batching() as (node, client):
        node.outcomes = [failure, OUT_OF_ORDER, OUT_OF_ORDER, failure, runs(2, "1-0"), runs(1, "1-2"), runs(1, "1-3")]
        await asyncio.gather(*appends(client, [0, 1]), *appends(client, [2], 5), *appends(client, [3]))
        first = "1: XADDMANY k 2 * 1 n 0 1 n 1"
        last = "3: XADDMANY k 1 AFTER 2 * 1 n 3"
        second = "2: XADDMANY k 1 {}MAXLEN ~ 5 * 1 n 2".format
        assert sent(node) == [first, second("AFTER 1 "), last, first, first, second(""), last]


async def test_the_batches_of_a_stream_that_moves_keep_their_producer() -> None:
    async with batching() as (first, client), fake_node() as second:
        first.outcomes = [redirect(second.address)] * 2
        second.outcomes = [ONE, runs(1, "1-1")]
        assert await asyncio.gather(*appends(client, [0]), *appends(client, [1], 5)) == ["1-0", "1-1"]
        assert [call.producer for call in second.calls] == [call.producer for call in first.calls]


async def test_a_cancelled_call_leaves_a_batch_that_is_unsent_or_refused() -> None:
    async with batching() as (node, client):
        node.outcomes = [error("OOM full", passes=True, delay=60), OUT_OF_ORDER, runs(2, "1-0"), ONE]
        calls = appends(client, range(4)) + appends(client, [4], 5)
        await asyncio.sleep(0)
        calls.pop(0).cancel()
        lane = client._link.lanes[b"k"]
        await soon(lambda: len(node.calls) == 2 and not any(batch.attempt for batch in list(lane._batches)))
        calls.pop(1).cancel()
        lane._resume()
        assert await asyncio.gather(*calls) == ["1-0", "1-1", "1-0"]
        assert sent(node)[::2] == ["1: XADDMANY k 3 * 1 n 1 1 n 2 1 n 3", "3: XADDMANY k 2 * 1 n 1 1 n 3"]


async def test_a_batch_in_doubt_stays_the_same_when_a_caller_leaves() -> None:
    async with batching() as (node, client):
        node.outcomes = [error("INDOUBT lost", passes=True, delay=0.2), runs(2, "1-0")]
        leaving, staying = appends(client, range(2))
        await soon(lambda: node.calls)
        leaving.cancel()
        assert await staying == "1-1"
        assert sent(node) == ["1: XADDMANY k 2 * 1 n 0 1 n 1"] * 2


async def test_a_batch_is_given_up_with_its_last_caller() -> None:
    async with batching(math.inf) as (node, client):
        node.outcomes = [None, OUT_OF_ORDER, runs(1, "1-0")]
        *leaving, staying = appends(client, range(2)) + appends(client, [2], 5)
        await soon(lambda: len(node.calls) == 2)
        for call in leaving:
            call.cancel()
        assert await staying == "1-0"
        assert sent(node)[2:] == ["2: XADDMANY k 1 MAXLEN ~ 5 * 1 n 2"]


@pytest.mark.parametrize(
    ("code", "raised", "again"),
    [("OOM", DeadlineError, "3: XADDMANY k 2 * 1 n 1 1 n 2"), ("INDOUBT", InDoubtError, "1: XADDMANY k 3 * 1 n 0")],
)
async def test_a_late_call_names_the_first_refusal_and_fails_no_other(code: str, raised: type, again: str) -> None:
    async def append(n: int, deadline: float, maxlen: int | None = None) -> str:
        client._link.lanes.deadline = deadline
        return await client.append("k", {"n": n}, maxlen=maxlen)

    async with batching() as (node, client):
        node.outcomes = [error(f"{code} first", passes=True, delay=60), OUT_OF_ORDER]
        node.outcomes.append(runs(2, "1-1") if code == "OOM" else runs(3, "1-0"))
        calls = [asyncio.create_task(each) for each in (append(0, 1), append(1, 60), append(2, 60), append(3, 1, 5))]
        outcomes = await asyncio.gather(calls[0], calls[3], return_exceptions=True)
        assert list(map(type, outcomes)) == [raised, DeadlineError]
        assert all(f"{code} first" in str(each) for each in outcomes)
        client._link.lanes[b"k"]._resume()
        assert await asyncio.gather(*calls[1:3]) == ["1-1", "1-2"]
        assert len(node.calls) == 3 and sent(node)[2].startswith(again)


@pytest.mark.parametrize(("options", "batches"), [({}, 7), ({"id": "a"}, 4), ({"data": "x" * 200_000}, 16)])
async def test_what_is_in_flight_is_bounded_and_closing_ends_all(
    options: dict[str, Any],
    batches: int,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("slotcast._calls.CLOSE_SECONDS", 0)
    async with batching() as (node, client):
        node.outcomes = [None] * 99
        count, queue = 20 if "data" in options else 4200, client.queue("q")
        calls = asyncio.gather(*(queue.add(**{"data": 1, **options}) for _ in range(count)), return_exceptions=True)
        await soon(lambda: len(node.calls) >= batches)
        await client.close()
        in_flight = batches * (1 if "data" in options else 512)
        assert list(map(type, await calls)) == [InDoubtError] * in_flight + [ClosedError] * (count - in_flight)


async def test_another_write_keeps_its_place_but_waits_for_no_refused_append() -> None:
    async with batching() as (node, client):
        node.outcomes = [runs(2, "1-0"), ONE, runs(1, "1-2")]
        await asyncio.gather(*appends(client, [0, 1]), client.command("DEL", "k"), client.append("k", {"n": 2}))
        assert [call.argv[0] for call in node.calls][:2] == [b"XADDMANY", b"DEL"]
        node.outcomes = [error("OOM full", passes=True, delay=60)]
        calls = appends(client, [3])
        await soon(lambda: not node.outcomes and client._link.lanes[b"k"]._pause)
        calls += appends(client, [4])
        assert await asyncio.create_task(client.command("XTRIM", "k", "MAXLEN", 0)) == 1
        for call in calls:
            call.cancel()


async def test_add_many_outlasts_the_delay_that_its_own_batch_has_earned() -> None:
    async with batching(1) as (node, client):
        quota = error("TRYAGAIN used up", passes=True, reason="QUOTA", delay=1.1)
        node.outcomes = [runs(256, "1-0"), quota, runs(44, "2-0")]
        assert len(await client.queue("q").add_many(map(NewJob, range(300)))) == 300


async def test_jobs_keep_their_order_while_their_partition_is_found_and_made_again() -> None:
    async with batching() as (node, client):
        node.outcomes = [error("WRONGTYPE list"), FULL, NULL, NULL, runs(2, "1-0"), runs(1, "1-0")]
        queue = client.queue("q")
        calls = [queue.add(0, order="a"), queue.add(1, order="a"), queue.add(2, order="a", delay=1)]
        assert await asyncio.gather(*calls) == ["1-0@0", "1-1@0", "later:1-0@0"]
        assert [call.argv[1] + call.argv[-3] for call in node.calls] == [b"q1", b"q2", b"p1", b"p2", b"p1", b"p2"]


async def test_a_job_is_not_stored_behind_a_later_one_of_its_order() -> None:
    async with batching() as (node, client):
        node.outcomes = [NULL, runs(1, ["1-0", 0]), ONE]
        queue = client.queue("q", partitions=1)
        calls = [queue.add(0, order="a"), queue.add(1, order="b"), queue.add(2, order="a", id="x")]
        overtaken, *others = await asyncio.gather(*calls, return_exceptions=True)
        assert isinstance(overtaken, ReplyError) and "later job with the same order" in str(overtaken)
        assert others == ["1-0@0", "1-0@0"]
