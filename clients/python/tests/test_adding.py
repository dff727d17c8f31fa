"""A call stores what it was given, once, and ends at its deadline."""

import asyncio
import dataclasses
import inspect
import math
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import grpc
import pytest
from support import Either, error, fake_node, soon

import slotcast
from slotcast import AddManyError, Client, DeadlineError, InDoubtError, NewJob, ReplyError, _clock, aio
from slotcast._generated.job_service_pb2 import JobServiceLocateResponse
from slotcast._new_job import AddKeywords

STORED = {"reply": {"bulk": b"1-0"}}


@pytest.mark.parametrize(("count", "index", "partitions"), [(10, 7, None), (10, 0, None), (1000, 700, 2)])
def test_all_jobs_before_an_invalid_one_are_stored(
    either: Callable[..., Either], client: Client, name: str, count: int, index: int, partitions: int | None
) -> None:
    api, jobs = either(), [NewJob(math.nan if n == index else n) for n in range(count)]
    with pytest.raises(AddManyError, match="cannot be JSON") as raised:
        api.do(api.client.queue(name, partitions=partitions).add_many, jobs)
    stored = {job.data: job.entry_id for job in client.queue(name).list("waiting")}
    assert (raised.value.invalid_index, len(stored)) == (index, index)
    assert raised.value.outcomes == [(stored[n], False) for n in range(index)]


async def test_jobs_are_stored_although_their_iterator_raises(addresses: str, name: str) -> None:
    def rows() -> Iterator[NewJob]:
        yield from map(NewJob, range(300))
        raise KeyError("row")

    async def arriving() -> AsyncIterator[NewJob]:
        for job in rows():
            yield job

    async with aio.connect(addresses) as client:
        for jobs in (rows(), arriving()):
            with pytest.raises(AddManyError, match="after adding 300 jobs: KeyError") as raised:
                await client.queue(name).add_many(jobs)
            assert raised.value.invalid_index == 300
        assert await client.command("XLEN", name) == 600


async def test_changes_after_a_call_has_begun_are_not_stored(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        data, jobs = {"n": "before"}, [NewJob(n) for n in range(1000)]
        calls = asyncio.gather(
            client.queue(name).add(data), client.append(f"{name}:log", data), client.queue(name).add_many(jobs)
        )
        await asyncio.sleep(0)
        data["n"] = "after"
        jobs.clear()
        await calls
        assert [job.data async for job in client.queue(name).list("waiting")] == [{"n": "before"}, *range(1000)]
        assert (await client.command("XRANGE", f"{name}:log", "-", "+"))[0][1] == ["n", "before"]
        with pytest.raises(TypeError, match="not bytearray"):
            await client.publish(name, bytearray(1))  # type: ignore[arg-type]


async def test_a_call_from_another_loop_queues_nothing(addresses: str, name: str) -> None:
    async with aio.connect(addresses) as client:
        queue = client.queue(name)

        async def work() -> None:
            queue.work(asyncio.sleep)  # type: ignore[arg-type]

        calls: list[Any] = [queue.add(1), queue.add_many([NewJob(1)]), queue.run(1), queue.describe(), work()]
        for call in [*calls, client.append(name, {"a": 1}), client.command("SET", name, 1), client.flush()]:
            with pytest.raises(RuntimeError, match="another event loop"):
                await asyncio.to_thread(asyncio.run, call)
        await client.flush()
        assert await client.command("EXISTS", name) == 0


async def test_without_batches_a_waiting_order_holds_up_no_other() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        await client.command("PING")
        node.outcomes = [None, *[STORED] * 297]
        orders = [str(n // 3) for n in range(300)]
        calls = [asyncio.create_task(client.queue("q").add(n, order=order)) for n, order in enumerate(orders)]
        await asyncio.gather(*calls[3:])
        sent = [int(call.argv[4]) for call in node.calls[1:]]
        assert sent[:100] == list(range(0, 300, 3))
        assert sorted(sent, key=lambda n: n // 3) == [0, *range(3, 300)]
        for call in calls[:3]:
            call.cancel()


async def test_a_lookup_of_partitions_counts_towards_the_deadline() -> None:
    async def locate(request: bytes, context: Any) -> bytes:
        await asyncio.sleep(0.5)
        return JobServiceLocateResponse(keys=["p"]).SerializeToString()

    handler: Any = grpc.unary_unary_rpc_method_handler(locate)
    async with fake_node(Locate=handler) as node, aio.connect(node.address, deadline=1) as client:
        node.outcomes = [error("OOM full", passes=True, delay=60)]
        call = asyncio.create_task(client.queue("q", partitions=1).add(1))
        # The loop runs its timers in their order, however slow the machine is.
        await asyncio.sleep(0)
        await asyncio.sleep(1.4)
        await asyncio.sleep(0.01)
        assert call.done() and isinstance(call.exception(), DeadlineError | InDoubtError)


@pytest.mark.parametrize("is_command", [False, True])
@pytest.mark.parametrize("pause", ["before the failure", "before the retry"])
async def test_a_write_is_not_sent_again_after_a_long_pause(
    is_command: bool, pause: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with fake_node() as node, aio.connect(node.address, deadline=math.inf) as client:
        node.outcomes = [None if pause == "before the failure" else error("INDOUBT lost", passes=True, delay=0.5)]
        call = asyncio.create_task(client.command("INCR", "k") if is_command else client.append("k", {"a": 1}))
        await soon(lambda: node.calls)
        await client.command("PING")
        real = _clock.now
        monkeypatch.setattr(_clock, "now", lambda: real() + 3600)
        if pause == "before the failure":
            node.outcomes = [grpc.StatusCode.UNAVAILABLE]
            await client.command("GET", "k")
        with pytest.raises(InDoubtError):
            await call
        assert sum(each.HasField("producer") for each in node.calls) == 1
        assert await client.command("INCR", "k") == 1


async def test_an_option_that_the_cluster_would_ignore_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("slotcast._adding.version_needed", lambda job: (99, "timeout") if job.timeout else None)
    async with fake_node() as node, aio.connect(node.address) as client:
        with pytest.raises(ReplyError, match="timeout needs cluster version 99") as refused:
            await client.queue("q").add(1, timeout=1)
        assert refused.value.reason == "NOT_UPGRADED"
        with pytest.raises(AddManyError, match="needs cluster version 99") as raised:
            await client.queue("q").add_many([NewJob(2), NewJob(3, timeout=1), NewJob(4)])
        assert (raised.value.invalid_index, len(raised.value.outcomes)) == (1, 1)
        node.version = 99
        await client.queue("q").add(5, timeout=1)
        assert [call.argv[4] for call in node.calls if call.argv[0] == b"XADD"] == [b"2", b"5"]


def test_add_takes_the_options_of_a_new_job() -> None:
    options = {field.name for field in dataclasses.fields(NewJob)} - {"data"}
    assert options == AddKeywords.__optional_keys__ < inspect.signature(slotcast.Queue.add).parameters.keys()


@pytest.mark.parametrize("declared", [8, None])
async def test_a_schedule_replaces_its_namesake_in_another_partition(
    addresses: str, name: str, declared: int | None
) -> None:
    async with aio.connect(addresses) as admin, aio.connect(addresses) as client:
        await admin.queue(name, partitions=8).configure()
        queue, nightly = client.queue(name, partitions=declared), ("nightly", "0 3 * * *")
        await asyncio.gather(
            queue.add(0, every=nightly),
            queue.add_many(NewJob(1, every=nightly, order=order) for order in "abc"),
        )
        entry = await queue.add(2, every=("nightly", 3600), order="d", timeout=5, skip_if_waiting=True)
        assert [(each.entry_id, each.data, each.order, each.rule) for each in await queue.schedules()] == [
            (entry, 2, "d", 3600)
        ]
        with pytest.raises(ReplyError):
            await queue.add(3, every=("nightly", "no rule"))
        assert (await queue.remove_schedule("nightly"), await queue.remove_schedule("nightly")) == (True, False)
