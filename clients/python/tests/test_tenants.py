"""What the contract for tenants leaves out: the commands, the order of calls, and mistakes."""

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import grpc
import pytest
from support import fake_node, until

import slotcast
from slotcast import Client, NewJob, Rate, Tenants, aio, testing
from slotcast._generated.job_service_pb2 import JobServiceListTenantsResponse


def runs(*replies: tuple[int, str]) -> dict[str, Any]:
    items: list[object] = []
    for count, entry in replies:
        items += {"integer": count}, {"array": {"items": [{"bulk": entry.encode()}, {"integer": 0}]}}
    return {"reply": {"array": {"items": items}}}


async def test_the_first_jobs_share_one_question_and_one_batch() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        node.version, queue = 16, client.queue("q")
        node.outcomes = [{"reply": {"integer": 1}}, runs((1, "1-0"), (2, "tenant:ë-1:1-9"))]
        added = await asyncio.gather(*(queue.add_one(n, tenant=name) for n, name in enumerate(["a", "ë-1", "ë-1"])))
        assert [b" ".join(call.argv).decode() for call in node.calls] == [
            "PING",
            "XADDMANY q 3 TENANTS * 2 data 0 @tenant a 2 data 1 @tenant ë-1 2 data 2 @tenant ë-1",
        ]
        assert [each.entry_id for each in added] == ["1-0", "tenant:ë-1:1-9", "tenant:ë-1:1-10"]
        assert [each.tenant for each in added] == ["a", "ë-1", "ë-1"]


async def test_a_batch_is_shorter_if_its_reply_repeats_long_names() -> None:
    async with fake_node() as node, aio.connect(node.address) as client:
        node.version, queue = 16, client.queue("q")
        node.outcomes = [{"reply": {"integer": 1}}, runs((256, "1-0")), runs((44, "2-0"))]
        await asyncio.gather(*(queue.add(n, tenant="x" * 64) for n in range(300)))
        assert [call.argv[2] for call in node.calls[1:]] == [b"256", b"44"]


async def test_a_page_of_tenants_is_asked_for_until_it_is_complete() -> None:
    pages = [JobServiceListTenantsResponse(tenants=[{"name": "a", "dead": n}], incomplete=n < 2) for n in (1, 2)]

    async def answer(request: bytes, context: Any) -> bytes:
        return pages.pop(0).SerializeToString()

    async with fake_node(ListTenants=grpc.unary_unary_rpc_method_handler(answer)) as node:
        node.version = 16
        async with aio.connect(node.address) as client:
            assert [each.dead async for each in client.queue("q").tenants()] == [2]


async def test_a_page_of_tenants_that_stays_incomplete_ends_with_an_error() -> None:
    pages = [JobServiceListTenantsResponse(incomplete=n < 99) for n in range(100)]

    async def answer(request: bytes, context: Any) -> bytes:
        return pages.pop(0).SerializeToString()

    async with fake_node(ListTenants=grpc.unary_unary_rpc_method_handler(answer)) as node:
        node.version = 16
        async with aio.connect(node.address) as client:
            with pytest.raises(slotcast.DeadlineError):
                await anext(aiter(client.queue("q").tenants()), None)
    assert len(pages) == 40


async def test_no_call_overtakes_those_that_have_waited_for_the_version(addresses: str, name: str) -> None:
    async with aio.connect(addresses, lazy=True) as client:
        queue, calls = client.queue(name), list[asyncio.Future[str]]()
        while len(calls) < 50 or not calls[0].done():
            calls.append(asyncio.ensure_future(queue.add(len(calls), tenant="a")))
            await asyncio.sleep(0 if len(calls) < 900 else 0.05)
        await asyncio.gather(*calls)
        assert [job.data async for job in queue.list("waiting")] == list(range(len(calls)))


def test_middleware_handlers_and_dead_letters_have_the_tenant(addresses: str, name: str) -> None:
    seen: list[object] = []

    class Seeing(slotcast.Middleware):
        @contextlib.contextmanager
        def adding(self, adding: slotcast.Adding) -> Iterator[None]:
            yield
            seen.append((adding.job.tenant, adding.added and adding.added.tenant))

        @contextlib.contextmanager
        def handling(self, handling: slotcast.Handling) -> Iterator[None]:
            seen.append((handling.job.tenant, handling.fields))
            raise slotcast.UnrecoverableError("no")
            yield

    with slotcast.connect(addresses, middleware=[Seeing()]) as client:
        queue = client.queue(name)
        queue.add_many([NewJob(1, tenant="a", order="k")])
        with queue.work(print, on_failure=lambda *_: None):
            until(queue.dead_letters)
        assert seen == [("a", "a"), ("a", {})]
        assert [letter.tenant for letter in queue.dead_letters()] == ["a"]
    assert (testing.job(1).tenant, testing.job(1, tenant="a").tenant) == (None, "a")
    assert testing.aio_job(1, tenant="a").tenant == "a"


def test_a_tenant_tells_its_limits_and_its_pause(client: Client, name: str) -> None:
    queue = client.queue(name)
    queue.configure(tenants=Tenants(rate=Rate(5, per=1)))
    queue.configure_tenant("a", weight=3, paused_for=60)
    [info] = queue.tenants()
    assert (info.settings["rate"], info.settings["weight"], info.oldest_wait) == (Rate(5, 1), 3, None)
    assert info.paused_for and 30 < info.paused_for <= 60


def test_a_mistake_removes_nothing(client: Client, name: str) -> None:
    queue: Any = client.queue(name)
    added = queue.add_one(1, id="x", tenant="a")
    mistakes: dict[str, Callable[[], object]] = {
        "tenant must not be empty": lambda: queue.add(1, tenant=""),
        "belongs to the tenant 'a', not to 'b'": lambda: queue.remove(added, tenant="b"),
        "tenant must be str or bytes, not NoneType": lambda: queue.remove_all("waiting", tenant=None),
        "id_prefix must not be empty": lambda: queue.remove_all("waiting", id_prefix=""),
        "unexpected keyword argument 'tennant'": lambda: queue.remove_all("waiting", tennant="b"),
        "give it to configure_tenant": lambda: queue.configure(tenants={"paused_for": 1}),
        "'max_running': give it to configure": lambda: queue.work(print, max_running=1),
        "'tenants': give it to configure": lambda: queue.work(print, tenants={}),
    }
    for text, call in mistakes.items():
        with pytest.raises((TypeError, ValueError), match=text):
            call()
    assert queue.describe().counts["waiting"] == 1
