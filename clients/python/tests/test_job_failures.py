"""Queues beside nodes that are old, or that fail at a bad moment."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import grpc
import pytest
from google.protobuf.message import Message
from support import Outcome, error, fake_node, soon

from slotcast import InDoubtError, NewJob, ReplyError
from slotcast._generated import job_service_pb2 as wire
from slotcast._generated.work_pb2 import JobServiceWorkRequest, JobServiceWorkResponse, LeasedJob
from slotcast.aio import connect


def entry(entry_id: bytes) -> Outcome:
    return {"reply": {"bulk": entry_id}}


@pytest.mark.parametrize("refusal", ["ERR not before all nodes are upgraded", "ERR in any words"])
async def test_a_cluster_that_is_too_old_for_a_job_is_named(refusal: str) -> None:
    async with fake_node() as node, connect(node.address) as client:
        await client.command("PING")
        node.outcomes = [error(refusal), error(refusal), error("ERR other"), error("ERR other")]
        for options in list[Any]([{"id": "a"}, {"every": ("a", 1), "skip_if_waiting": True}]):
            with pytest.raises(ReplyError, match=f"{refusal}.*cluster version 14") as raised:
                await client.queue("q").add(1, **options)
            assert raised.value.reason == "NOT_UPGRADED"
        with pytest.raises(ReplyError, match=r"^ERR other$"):
            await client.queue("q").add(1)
        node.version = 15
        with pytest.raises(ReplyError, match=r"^ERR other$"):
            await client.queue("q").add(1, id="a")


async def test_single_commands_are_repeated_in_order_with_their_marks() -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [entry(b"1-0"), grpc.StatusCode.UNAVAILABLE, error("TRYAGAIN later", passes=True)]
        assert len(await client.queue("q").add_many(map(NewJob, range(1, 5)))) == 4
        assert [(call.producer.sequence, int(call.argv[-1])) for call in node.calls] == [
            (n, n) for n in (1, 2, 2, 2, 3, 4)
        ]


async def test_no_job_overtakes_one_of_its_order() -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [error("OOM full", passes=True), entry(b"1-9"), entry(b"1-10")]
        await client.queue("q").add_many([NewJob(1, order="a"), NewJob(2, order="a")])
        assert [call.argv[4] for call in node.calls] == [b"1", b"1", b"2"]


async def test_a_removal_is_repeated_only_if_it_was_refused() -> None:
    trailers = [(("slotcast-code", "CLUSTERDOWN"),), (), ()]

    async def remove(request: bytes, context: Any) -> None:
        await context.abort(grpc.StatusCode.UNAVAILABLE, "CLUSTERDOWN", trailers.pop(0))

    async with fake_node(Remove=grpc.unary_unary_rpc_method_handler(remove)) as node, connect(node.address) as client:
        with pytest.raises(InDoubtError):
            await client.queue("q").remove("a")
    assert len(trailers) == 1


def answering(*answers: Message | grpc.StatusCode) -> tuple[Any, list[bytes]]:
    """Returns a handler that gives these answers in turn, and the list of its requests."""
    requests: list[bytes] = []

    async def handle(request: bytes, context: Any) -> bytes:
        requests.append(request)
        if isinstance(answer := answers[len(requests) - 1], grpc.StatusCode):
            await context.abort(answer, "ERR no")
        assert isinstance(answer, Message)
        return answer.SerializeToString()

    return grpc.unary_unary_rpc_method_handler(handle), requests


@pytest.mark.parametrize("name", ["UNIMPLEMENTED", "UNAUTHENTICATED", "PERMISSION_DENIED", "FAILED_PRECONDITION"])
async def test_the_status_of_a_proxy_is_a_broken_call(name: str) -> None:
    status = grpc.StatusCode[name]
    get, _ = answering(status, status, wire.JobServiceGetResponse())
    remove, removals = answering(status)
    async with fake_node(Get=get, Remove=remove) as node, connect(node.address) as client:
        assert await client.queue("q").get("a") is None
        with pytest.raises(InDoubtError):
            await client.queue("q").remove("a")
    assert len(removals) == 1


async def test_a_wait_outlasts_the_deadline_of_its_client(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("slotcast._queue._WAIT_SLICE", 0)
    is_back = asyncio.Event()

    async def wait(request: bytes, context: Any) -> bytes:
        if not is_back.is_set():
            await context.abort(grpc.StatusCode.UNIMPLEMENTED, "no route")
        return wire.JobServiceWaitResponse(job={"state": "JOB_STATE_DONE", "result": b"7"}).SerializeToString()

    handler: Any = grpc.unary_unary_rpc_method_handler(wait)
    async with fake_node(Wait=handler) as node, connect(node.address, deadline=1) as client:
        asyncio.get_running_loop().call_later(1.2, is_back.set)
        assert await client.queue("q").wait("a") == 7


async def test_cancel_is_repeated_and_in_doubt_only_if_that_removes_nothing() -> None:
    lost, refused = grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.INVALID_ARGUMENT
    found, missing = wire.JobServiceRemoveResponse(removed=True), wire.JobServiceRemoveResponse()
    handler, requests = answering(lost, found, lost, missing, lost, refused)
    async with fake_node(Remove=handler) as node, connect(node.address) as client:
        assert await client.queue("q").cancel("later:1-0")
        for _ in range(2):
            with pytest.raises(InDoubtError):
                await client.queue("q").cancel("later:1-0")
    assert (len(requests), node.calls) == (6, [])


async def test_a_worker_leaves_a_silent_call_with_its_unconfirmed_outcomes(caplog: pytest.LogCaptureFixture) -> None:
    calls: list[list[JobServiceWorkRequest]] = []
    confirmed: list[str] = []

    async def work(frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        calls.append(received := [])
        if is_first := len(calls) == 1:
            jobs = [LeasedJob(token=token, queue="q", data=b"1", keep_result=True) for token in "abcd"]
            response = JobServiceWorkResponse(jobs=jobs, ready=True, warnings=["no memory"])
            response.ping.FromMilliseconds(500)
            yield response.SerializeToString()
        async for frame in frames:
            received.append(request := JobServiceWorkRequest.FromString(frame))
            if request.drain:
                return
            if not is_first:
                confirmed.extend(tokens := [outcome.token for outcome in request.outcomes])
                yield JobServiceWorkResponse(confirmed=tokens).SerializeToString()

    async with fake_node(Work=grpc.stream_stream_rpc_method_handler(work)) as node, connect(node.address) as client:
        worker = client.queue("q").work(lambda job: asyncio.sleep(0, "x" * 900_000), concurrency=4)
        await soon(lambda: len(confirmed) == 4)
    opening = calls[1][0].open
    assert (opening.worker, opening.resumes, opening.settings.ListFields()) == (worker.name, True, [])
    assert list(opening.held) == confirmed == list("abcd")
    assert max(request.ByteSize() for request in calls[1]) < 2**21
    assert "no memory" in caplog.text


async def test_large_dead_letters_are_read_in_smaller_pages() -> None:
    async with fake_node() as node, connect(node.address) as client:
        node.outcomes = [error("NOGROUP no"), *[error("ERR the reply is too large")] * 4]
        with pytest.raises(ReplyError, match="too large"):
            await client.queue("q").dead_letters()
        assert [int(call.argv[-1]) for call in node.calls[1:]] == [100, 13, 2, 1]


@pytest.mark.parametrize(("topology_delay", "attempts"), [(0, 1), (9, 2)])
async def test_a_call_leaves_a_hung_node_but_not_a_slow_one(
    monkeypatch: pytest.MonkeyPatch, topology_delay: int, attempts: int
) -> None:
    monkeypatch.setattr("slotcast._job_service.PATIENCE", 0.75)
    monkeypatch.setattr("slotcast._job_service._PROBE_AFTER", 0.1)
    peers: list[str] = []

    async def configure(request: bytes, context: Any) -> bytes:
        peers.append(context.peer())
        await asyncio.sleep(1.2 + topology_delay if len(peers) == 1 else 0)
        return b""

    handler: Any = grpc.unary_unary_rpc_method_handler(configure)
    async with fake_node(Configure=handler) as node, connect(node.address) as client:
        node.topology_delay = topology_delay
        await client.queue("q").configure(paused=True)
    assert len(peers) == len(set(peers)) == attempts, "each attempt has a new connection"


async def test_waits_share_a_probe_that_does_not_wait_for_their_slices(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("slotcast._queue._WAIT_SLICE", 60)
    monkeypatch.setattr("slotcast._job_service._PROBE_AFTER", 0.1)

    async def wait(request: bytes, context: Any) -> None:
        await asyncio.sleep(60)

    async with fake_node(Wait=grpc.unary_unary_rpc_method_handler(wait)) as node, connect(node.address) as client:
        node.topology_calls, node.topology_delay = 0, 9
        waits = asyncio.gather(*(client.queue("q").wait(f"{n}", timeout=60) for n in range(20)))
        await soon(lambda: node.topology_calls)
        await asyncio.sleep(0.2)
        assert node.topology_calls == 1
        waits.cancel()
        with pytest.raises(asyncio.CancelledError):
            await waits


async def test_connect_outlasts_a_proxy_without_a_route() -> None:
    async with fake_node() as node:
        node.unrouted = 3
        async with connect(node.address):
            assert node.topology_calls == 4


async def test_a_new_call_repeats_the_starts_of_its_jobs() -> None:
    starts: list[dict[str, float]] = []

    async def work(frames: AsyncIterator[bytes], context: Any) -> AsyncIterator[bytes]:
        seen: dict[str, float] = {}
        starts.append(seen)
        if len(starts) == 1:
            jobs = [LeasedJob(token=token, queue="q", id=token, data=b"1") for token in ("free", "quick", "slow")]
            for job in jobs[1:]:
                job.timeout.FromSeconds(60)
            yield JobServiceWorkResponse(jobs=jobs, ready=True).SerializeToString()
        async for frame in frames:
            request = JobServiceWorkRequest.FromString(frame)
            seen.update((start.token, start.elapsed.ToMilliseconds()) for start in request.started)
            if request.drain:
                yield JobServiceWorkResponse(confirmed=["free", "quick", "slow"]).SerializeToString()
            elif len(starts) == 1 and len(seen) == 2:
                await asyncio.sleep(0.3)
                return

    async def handle(job: Any) -> None:
        if job.id == "slow":
            await soon(lambda: len(starts) == 2 and len(starts[1]) == 2)

    async with fake_node(Work=grpc.stream_stream_rpc_method_handler(work)) as node, connect(node.address) as client:
        worker = client.queue("q").work(handle, concurrency=3)
        await soon(lambda: len(starts) == 2 and len(starts[1]) == 2)
        await worker.close(0)
    assert starts[1].keys() == {"quick", "slow"}
    assert starts[1]["quick"] == starts[0]["quick"]
    assert starts[1]["slow"] >= starts[0]["slow"] + 299


async def test_an_error_has_the_reason_of_its_node() -> None:
    async with fake_node() as node, connect(node.address) as client:
        reworded = {"error": {"code": "INDOUBT", "text": "INDOUBT other words", "reason": "REPLY_FORGOTTEN"}}
        node.outcomes = [reworded, {"error": {"code": "ERR", "text": "ERR new", "reason": "NEW"}}]
        node.outcomes += [error("ERR no such key"), error("ERR other")]
        with pytest.raises(InDoubtError):
            await client.command("INCR", "n")
        for reason in ("NEW", "NO_SUCH_KEY", "ERR"):
            with pytest.raises(ReplyError) as refusal:
                await client.command("INCR", "n")
            assert refusal.value.reason == reason
