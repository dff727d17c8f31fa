"""Workers that get their jobs in series."""

import asyncio
import contextlib
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import grpc
import pytest
from support import Either, fake_node, soon, until

import slotcast
from slotcast import Client, NewJob, aio
from slotcast._generated.stream_pb2 import PackedFields
from slotcast._generated.work_pb2 import JobServiceWorkRequest, JobServiceWorkResponse, LeasedJob

Connect = Callable[..., Either]


@pytest.mark.parametrize(("has_ids", "timeout"), [(False, None), (True, None), (True, 60)])
def test_each_job_of_a_series_has_its_own_values_and_outcome(
    either: Connect, name: str, has_ids: bool, timeout: float | None
) -> None:
    seen: dict[int, tuple[object, ...]] = {}
    in_series: list[bool] = []

    class Tenants(slotcast.Middleware):
        @contextlib.contextmanager
        def adding(self, adding: Any) -> Iterator[None]:
            adding.fields["tenant"] = f"t{len(adding.job.data)}"
            yield

        @contextlib.contextmanager
        def handling(self, handling: Any) -> Iterator[None]:
            job = handling.job
            seen[len(job.data)] = job.id, job.entry_id, job.delivery, job.queue, handling.fields
            in_series.append(bool(job._attempt.lease.pattern))
            yield

    api = either(middleware=[Tenants()])
    queue = api.client.queue(name, partitions=2)
    jobs = [NewJob("x" * n, id=f"ä{n}" if has_ids else None, timeout=timeout) for n in range(400)]
    added = api.do(queue.add_many, jobs)
    options = {"concurrency": 200, "max_deliveries": 1, "on_failure": lambda *_: None}
    worker = api.do(queue.work, lambda job: 1 / (len(job.data) % 7), **options)
    until(lambda: len(seen) == 400)
    api.do(worker.close)
    assert seen == {
        n: (each.id or each.entry_id, each.entry_id, 1, name, {"tenant": f"t{n}"}) for n, each in enumerate(added)
    }
    assert len(in_series) == 400 and any(in_series)
    assert sorted(len(letter.data) for letter in api.do(queue.dead_letters)) == list(range(0, 400, 7))
    counts = api.do(queue.describe).counts
    assert (counts["waiting"], counts["running"]) == (0, 0)


def test_a_job_of_a_series_has_progress_and_a_time_limit_and_can_be_removed(client: Client, name: str) -> None:
    queue, reasons, waits = client.queue(name), dict[str, object](), threading.Event()

    def handle(job: slotcast.Job[int]) -> None:
        if job.id == "1":
            job.progress("half")
        if job.id == "2":
            waits.set()
        if job.id in ("2", "3"):
            job.lost.wait(10)
        reasons[job.id] = job.lost_reason

    queue.add_many(NewJob(n, id=str(n), timeout=2) for n in range(8))
    with queue.work(handle, concurrency=8, max_deliveries=1, lease=1):
        assert waits.wait(10) and queue.remove("2")
        until(lambda: len(reasons) == 8)
    assert {id: reason for id, reason in reasons.items() if reason} == {"2": "removed", "3": "timeout"}
    assert [(job.id, job.error) for job in queue.list("dead")] == [("3", "timeout")]
    assert {job.id: job.progress for job in queue.list("done")} == {**dict.fromkeys("04567"), "1": "half"}


async def test_a_job_of_a_series_that_blocks_the_loop_beyond_its_time_limit_fails(addresses: str, name: str) -> None:
    ran: list[int] = []

    async def handle(job: aio.Job[int]) -> None:
        time.sleep(0.6 if job.data == 2 else 0)
        ran.append(job.data)

    async with aio.connect(addresses) as client:
        queue = client.queue(name)
        await queue.add_many([NewJob(n, timeout=0.5) for n in range(8)])
        async with queue.work(handle, concurrency=8, max_deliveries=1):
            await soon(lambda: len(ran) == 8)
        assert [(letter.data, letter.reason) for letter in await queue.dead_letters()] == [(2, "timeout")]


def series(values: bytes, count: int) -> bytes:
    packed = PackedFields(count=count, names=[b"data"], values=values)
    job = LeasedJob(token="t*x", queue="q", entry="1-*", delivery=1, first=9, series=packed)
    return JobServiceWorkResponse(jobs=[job], ready=True).SerializeToString()


async def test_a_new_call_holds_and_repeats_what_is_not_confirmed_of_a_series() -> None:
    calls: list[list[JobServiceWorkRequest]] = []
    go = asyncio.Event()

    async def work(frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        calls.append(own := [])
        async for frame in frames:
            own.append(request := JobServiceWorkRequest.FromString(frame))
            if len(calls) > 1:
                tokens = [each.token for each in request.outcomes]
                yield JobServiceWorkResponse(confirmed=tokens, confirmed_series=request.done).SerializeToString()
                go.set()
                if request.drain:
                    return
            elif request.HasField("open"):
                yield series(b"".join(b"\x81\x01\0\0\x01%d" % n for n in range(5)), 5)
            elif request.done:
                yield JobServiceWorkResponse(confirmed_series=request.done[:1]).SerializeToString()
                return

    async def handle(job: aio.Job[int]) -> None:
        if job.data == 2:
            await go.wait()

    handler: Any = grpc.stream_stream_rpc_method_handler(work)
    async with fake_node(Work=handler) as node, aio.connect(node.address) as client:
        client.queue("q").work(handle, concurrency=5)
        await soon(lambda: calls[1:] and any(request.done for request in calls[1]))
    assert [(each.pattern, each.first, each.count) for each in calls[0][-1].done] == [("t*x", 9, 2), ("t*x", 12, 2)]
    assert sorted(calls[1][0].open.held) == ["t11x", "t12x", "t13x"]
    assert [each.token for each in calls[1][0].outcomes] == ["t12x", "t13x"]
    assert [(each.first, each.count) for request in calls[1] for each in request.done] == [(11, 1)]
    assert len(calls) == 2


@pytest.mark.parametrize("values", [b"\0\0\0\x051", b"\0\0", b"\0\0\0\x0111"])
async def test_a_malformed_series_ends_the_worker(values: bytes) -> None:
    async def work(frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for _ in frames:
            yield series(values, 1)

    handler: Any = grpc.stream_stream_rpc_method_handler(work)
    async with fake_node(Work=handler) as node, aio.connect(node.address) as client:
        with pytest.raises(slotcast.SlotcastError, match="malformed series"):
            await client.queue("q").work(lambda job: asyncio.sleep(0)).wait()
