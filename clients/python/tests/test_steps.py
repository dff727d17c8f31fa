"""What is particular to Python in steps, sleeps, signals and children. The contract has the rest."""

import asyncio
import contextlib
import gc
import logging
import math
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from typing import Any

import grpc
import pytest
from opentelemetry.trace import StatusCode
from support import Either, fake_node, soon, until
from test_tracing import Spans

import slotcast
from slotcast import Client, NewJob, aio
from slotcast._generated.work_pb2 import JobServiceWorkRequest, JobServiceWorkResponse

Connect = Callable[..., Either]


async def parked(queue: aio.Queue[Any], id: str) -> slotcast.JobInfo:
    while not ((job := await queue.get(id)) and job.waits_for):
        await asyncio.sleep(0.01)
    return job


def test_middleware_and_spans_see_no_failure_however_a_parked_handler_ends(
    either: Connect, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    spans, seen = Spans(), list[type]()

    class Watch(slotcast.Middleware):
        @contextlib.contextmanager
        def handling(self, handling: slotcast.Handling) -> Iterator[None]:
            try:
                yield
            except BaseException as error:
                seen.append(type(error))
                raise

    def in_thread(job: slotcast.Job[int]) -> float:
        with contextlib.suppress(slotcast.Parked):
            job.sleep("nap", timedelta(hours=1))
        return 1 / job.data

    async def in_task(job: aio.Job[int]) -> float:
        with contextlib.suppress(slotcast.Parked):
            await job.sleep("nap", timedelta(hours=1))
        return 1 / job.data

    api = either(middleware=[*spans.middleware, Watch()])
    queue = api.client.queue(name)
    api.do(queue.add_many, [NewJob(n, id=str(n)) for n in (0, 1)])
    api.do(queue.work, in_task if api.is_async else in_thread)
    until(lambda: all(api.do(queue.get, id).waits_for == "nap" for id in "01"))
    assert seen == [slotcast.Parked] * 2 and not issubclass(slotcast.Parked, Exception)
    for span in spans.named(f"process {name}", 2):
        assert (span.status.status_code, span.events) == (StatusCode.UNSET, ())
    assert [record for record in caplog.records if record.levelno >= logging.WARNING] == []
    [cell] = api.do(queue.get, "0").cells
    assert (cell.kind, cell.state, cell.due_at - cell.started_at) == ("sleep", "waiting", timedelta(hours=1))


async def test_a_task_group_that_parks_lets_its_steps_end(
    addresses: str, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    story: list[str] = []

    async def slow() -> tuple[int]:
        await asyncio.sleep(0.3)
        story.append("step")
        return (1,)

    async def handle(job: aio.Job[None]) -> object:
        asyncio.create_task(job.wait_for("never awaited", 0.001))  # noqa: RUF006
        try:
            async with asyncio.TaskGroup() as group:
                step = group.create_task(job.step("slow", slow))
                signal = group.create_task(job.wait_for("go", default="timed out"))
        finally:
            story.append("left")
        return step.result(), signal.result(), await job.wait_for("short", 0, default="timed out")

    async with aio.connect(addresses) as client:
        queue = client.queue(name)
        await queue.add(None, id="a", keep_result=True)
        queue.work(handle)
        await parked(queue, "a")
        assert story[:2] == ["step", "left"]
        assert await queue.signal("a", "go", None) == "accepted"
        assert await queue.wait("a", 10) == [[1], None, "timed out"]
    gc.collect()
    assert story.count("step") == 1
    assert [record for record in caplog.records if record.levelno >= logging.WARNING] == []


async def test_a_step_is_cancelled_with_its_caller_or_its_job(addresses: str, name: str) -> None:
    cancelled: list[str] = []

    async def handle(job: aio.Job[None]) -> object:
        async def hang() -> None:
            try:
                await asyncio.sleep(60)
            finally:
                cancelled.append(job.id)

        if job.id == "exit":
            await job.step("exit", sys.exit)
        if job.id == "limit":
            await asyncio.gather(job.step("hang", hang), job.sleep("nap", 60))
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(job.step("hang", hang), 0.5)
        return list(cancelled)

    async with aio.connect(addresses) as client:
        queue = client.queue(name)
        queue.work(handle, max_deliveries=1, on_failure=lambda *_: None)
        assert await queue.run(None, id="caller") == ["caller"]
        with pytest.raises(slotcast.JobError, match="timeout"):
            await queue.run(None, id="limit", timeout=0.5)
        await soon(lambda: cancelled == ["caller", "limit"])
        with pytest.raises(slotcast.JobError, match="SystemExit"):
            await queue.run(None, id="exit")


def test_a_job_waits_for_a_step_in_another_thread(client: Client, name: str) -> None:
    began: list[None] = []

    def slow() -> int:
        began.append(None)
        time.sleep(0.3)
        return 7

    def handle(job: slotcast.Job[None]) -> None:
        pool.submit(job.step, "slow", slow)
        until(lambda: began)
        job.wait_for("go")

    queue = client.queue(name)
    with ThreadPoolExecutor() as pool, queue.work(handle):
        queue.add(None, id="a")
        until(lambda: (job := queue.get("a")) and job.waits_for)
    assert (job := queue.get("a")) and {cell.name: cell.value for cell in job.cells} == {"slow": 7, "go": None}


def test_a_step_parks_with_a_call_inside_it_even_if_its_function_catches_that(either: Connect, name: str) -> None:
    def in_thread(job: slotcast.Job[None]) -> object:
        def inner() -> object:
            with contextlib.suppress(slotcast.Parked):
                return job.wait_for("go")
            return "fallback"

        def outer() -> object:
            with contextlib.suppress(slotcast.Parked):
                return job.step("inner", inner)
            return "fallback"

        return job.step("outer", outer)

    async def in_task(job: aio.Job[None]) -> object:
        async def inner() -> object:
            with contextlib.suppress(slotcast.Parked):
                return await job.wait_for("go")
            return "fallback"

        async def outer() -> object:
            with contextlib.suppress(slotcast.Parked):
                return await job.step("inner", inner)
            return "fallback"

        return await job.step("outer", outer)

    api = either()
    queue = api.client.queue(name)
    api.do(queue.add_many, [NewJob(None, id="a", keep_result=True)])
    api.do(queue.work, in_task if api.is_async else in_thread)
    until(lambda: api.do(queue.get, "a").waits_for)
    api.do(queue.signal, "a", "go", 7)
    assert api.do(queue.wait, "a", 10) == 7


def test_a_time_that_has_passed_is_over_and_an_infinite_timeout_is_none(client: Client, name: str) -> None:
    def handle(job: slotcast.Job[float]) -> object:
        job.sleep("until", job.data - time.time())
        job.children("none", name, [], wait_timeout=-1)
        return job.wait_for("late", timedelta(days=-1), default="timed out"), job.wait_for("go", math.inf)

    queue = client.queue(name)
    queue.add(time.time() + 0.2, id="a", keep_result=True)
    queue.signal("a", "go", 7)
    queue.work(handle, max_deliveries=1)
    assert queue.wait("a", 10) == ["timed out", 7]


def test_the_jobs_of_a_series_have_their_own_idempotency_keys_in_every_attempt(client: Client, name: str) -> None:
    keys: dict[int, list[str]] = {}

    def handle(job: slotcast.Job[int]) -> None:
        keys.setdefault(job.data, []).append(job.idempotency_key)
        if job.delivery == 1:
            raise RuntimeError("once more")

    queue = client.queue(name)
    queue.add_many(NewJob(n) for n in range(20))
    queue.work(handle, concurrency=20, backoff=(0.001, 0.001), on_failure=lambda *_: None)
    until(lambda: sum(map(len, list(keys.values()))) == 40)
    assert all(first == second for first, second in keys.values())
    assert len({first for first, _ in keys.values()}) == 20


def test_run_says_that_an_earlier_job_with_its_id_keeps_no_result(either: Connect, name: str) -> None:
    api = either()
    queue = api.client.queue(name)
    api.do(queue.add, None, id="a")
    api.do(queue.work, lambda job: 42)
    with pytest.raises(slotcast.JobError, match="without keep_result") as raised:
        api.do(queue.run, None, id="a")
    assert (raised.value.why, api.do(queue.wait, "a")) == ("dropped", None)


def test_a_signal_without_a_value_is_true(client: Client, name: str) -> None:
    queue = client.queue(name)
    queue.add(None, id="a", keep_result=True)
    client.command("XJOB", "SIGNAL", name, "ID", "a", "go", "")
    queue.work(lambda job: job.wait_for("go", 60))
    assert queue.wait("a", 10) is True


def test_children_continue_a_trace_that_their_parents_worker_does_not_record(either: Connect, name: str) -> None:
    spans = Spans()
    traced, plain = either(middleware=spans.middleware), either()
    traced.do(traced.client.queue(name).add, None)
    plain.do(plain.client.queue(name).work, lambda job: job.children("c", f"{name}-kids", [0]))
    traced.do(traced.client.queue(f"{name}-kids").work, lambda job: None)
    [send], [child] = spans.named(f"send {name}", 1), spans.named(f"process {name}-kids", 1)
    assert child.context.trace_id == send.context.trace_id


def test_a_bad_step_or_child_is_named(client: Client, name: str) -> None:
    calls: dict[str, Callable[[slotcast.Job[str]], object]] = {
        "the result of the step 'a' cannot be JSON": lambda job: job.step("a", lambda: math.nan),
        "a child cannot have an id": lambda job: job.children("a", name, [NewJob(1, id="own")]),
        "a schedule": lambda job: job.children("a", name, [NewJob(1, every=("daily", 60))]),
        "an async step needs": lambda job: job.step("a", lambda: asyncio.sleep(0)),
        "an item for each child, not a dict": lambda job: job.children("a", name, {"a": 1}),
        "unexpected keyword": lambda job: job.children("a", name, [], **dict[str, Any](tenant="t")),
        "invalid literal": lambda job: job.children("a", client.queue(name, validator=int), ["x"]),
    }
    permanent: list[bool] = []
    queue = client.queue(name)
    queue.work(
        lambda job: calls[job.data](job),
        max_deliveries=1,
        on_failure=lambda error, _: permanent.append(isinstance(error, slotcast.UnrecoverableError)),
    )
    for text in calls:
        with pytest.raises(slotcast.JobError, match=text):
            queue.run(text)
    assert permanent == [True] * 3 + [False] * 4


def test_children_have_their_options_and_pass_the_middleware(either: Connect, name: str) -> None:
    spans, at = Spans(), datetime(2100, 1, 1, tzinfo=UTC)
    api = either(middleware=spans.middleware)
    queue, kids = api.client.queue(name), api.client.queue(f"{name}-kids")
    items = [0, NewJob(1, order="own", at=at), NewJob(2, delay=0)]
    api.do(queue.work, lambda job: job.children("c", kids.name, items, order="all", delay=3600, wait_timeout=60))
    api.do(queue.add, None, id="a")
    until(lambda: api.do(queue.get, "a").waits_for)
    [cell] = api.do(queue.get, "a").cells
    assert cell.due_at - cell.started_at == timedelta(seconds=60)
    first, second = (api.do(kids.get, f"{cell.children.id_prefix}{n}") for n in range(2))
    assert (first.order, first.state, first.parent) == ("all", "delayed", slotcast.ParentInfo(queue=name, id="a"))
    assert (second.order, second.due_at) == ("own", at)
    api.do(kids.work, lambda job: None)
    [parent], sends = spans.named(f"process {name}", 1), spans.named(f"send {kids.name}", 3)
    assert {send.parent.span_id for send in sends} == {parent.context.span_id}
    assert spans.named(f"process {kids.name}", 1)[0].parent.span_id == sends[2].context.span_id


async def test_a_new_call_repeats_a_request_whose_answer_was_cut_off() -> None:
    frames: list[JobServiceWorkRequest] = []

    def part(request: Any, first: int, more: bool) -> bytes:
        children = {"first": first, "outcomes": [{"state": "done", "result": b"%d" % first}], "more": more}
        answer = {"token": request.token, "call": request.call, "children": children}
        return JobServiceWorkResponse(cells=[answer]).SerializeToString()

    async def work(incoming: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for raw in incoming:
            frames.append(frame := JobServiceWorkRequest.FromString(raw))
            if frame.HasField("open"):
                jobs = [] if frame.open.held else [{"token": "t", "queue": "q", "data": b"1", "keep_result": True}]
                yield JobServiceWorkResponse(jobs=jobs, serves_cells=True).SerializeToString()
            for request in frame.cells:
                yield part(request, 0, True)
                if not frame.open.held:
                    return
                yield part(request, 1, False)
            yield JobServiceWorkResponse(confirmed=[each.token for each in frame.outcomes]).SerializeToString()
            if frame.drain:
                return

    handler: Any = grpc.stream_stream_rpc_method_handler(work)
    async with fake_node(Work=handler) as node, aio.connect(node.address) as client:
        client.queue("q").work(lambda job: job.children("c", "kids", ["a", "b"]))
        await soon(lambda: any(frame.outcomes for frame in frames))
    first, second = (request for frame in frames for request in frame.cells)
    assert first == second
    assert [each.done for frame in frames for each in frame.outcomes] == [b"[0,1]"]


async def test_a_closed_worker_ends_a_request_that_has_no_answer() -> None:
    asked, errors = asyncio.Event(), list[BaseException]()

    async def work(incoming: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for raw in incoming:
            frame = JobServiceWorkRequest.FromString(raw)
            jobs = [{"token": "t", "queue": "q", "data": b"1"}] if frame.HasField("open") else []
            yield JobServiceWorkResponse(jobs=jobs, serves_cells=True).SerializeToString()
            if frame.cells:
                asked.set()
            if frame.outcomes:
                yield JobServiceWorkResponse(confirmed=["t"]).SerializeToString()
                return

    def run(address: str) -> None:
        with slotcast.connect(address) as client:
            worker = client.queue("q").work(lambda job: job.sleep("a", 1), on_failure=lambda e, _: errors.append(e))
            until(asked.is_set)
            worker.close(0)

    handler: Any = grpc.stream_stream_rpc_method_handler(work)
    async with fake_node(Work=handler) as node:
        await asyncio.to_thread(run, node.address)
    await soon(lambda: errors)
    assert "its worker was closed" in str(errors[0])


async def test_close_does_not_wait_for_ever_for_the_answer_of_a_cluster_that_is_gone() -> None:
    asked = asyncio.Event()

    async def work(incoming: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        async for raw in incoming:
            if (frame := JobServiceWorkRequest.FromString(raw)).cells:
                asked.set()
            jobs = [{"token": "t", "queue": "q", "data": b"1"}] if frame.HasField("open") else []
            yield JobServiceWorkResponse(jobs=jobs, serves_cells=True).SerializeToString()

    handler: Any = grpc.stream_stream_rpc_method_handler(work)
    async with fake_node(Work=handler) as node:
        client = await aio.connect(node.address, deadline=0.3)
        worker = client.queue("q").work(lambda job: job.sleep("a", 1))
        await asked.wait()
    try:
        await asyncio.wait_for(worker.close(), 10)
    finally:
        await worker.close(0)
        await client.close()
