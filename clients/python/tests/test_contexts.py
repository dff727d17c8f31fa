"""Each job has its own context variables, its errors keep their meaning, and its data stays out of logs."""

import asyncio
import contextlib
import contextvars
import importlib.util
import itertools
from collections.abc import Callable, Iterator
from typing import Any

import pydantic
import pytest
from support import Either, until

import slotcast
from slotcast import Client, NewJob, RetryLater, UnrecoverableError, aio
from slotcast._failure import describe
from slotcast._handling import raised

Connect = Callable[..., Either]
tenant = contextvars.ContextVar("tenant", default="nobody")


def test_nothing_that_a_job_sets_reaches_the_next(either: Connect, client: Client, name: str) -> None:
    api, seen = either(), list[str]()

    def handle(job: Any) -> None:
        seen.append(tenant.get())
        tenant.set("acme")

    client.queue(name).add_many(map(NewJob, range(10)))
    api.do(api.client.queue(name).work, handle)
    until(lambda: len(seen) == 10)
    assert seen == ["nobody"] * 10


def test_on_failure_sees_what_middleware_had_set(either: Connect, client: Client, name: str) -> None:
    class Tenants(slotcast.Middleware):
        @contextlib.contextmanager
        def handling(self, handling: slotcast.Handling) -> Iterator[None]:
            token = tenant.set(handling.job.data)
            try:
                yield
            finally:
                tenant.reset(token)

    api, seen = either(middleware=[Tenants()]), list[str]()
    client.queue(name).add_many(map(NewJob, ["acme", "zenith"]))
    api.do(
        api.client.queue(name).work,
        lambda job: 1 / 0,
        on_failure=lambda *_: seen.append(tenant.get()),
        max_deliveries=1,
    )
    until(lambda: len(seen) == 2)
    assert seen == ["acme", "zenith"]


async def test_errors_keep_their_meaning_in_a_task_group(addresses: str, name: str) -> None:
    deliveries, failures = list[int](), list[BaseException]()

    async def step() -> None:
        raise RetryLater(0) if len(deliveries) < 6 else UnrecoverableError("card declined")

    async def handle(job: aio.Job[int]) -> None:
        deliveries.append(job.delivery)
        async with asyncio.TaskGroup() as group:
            group.create_task(step())

    async with aio.connect(addresses) as client:
        client.queue(name).work(handle, max_deliveries=3, on_failure=lambda error, _: failures.append(error))
        with pytest.raises(slotcast.JobError, match="is dead: card declined"):
            await client.queue(name).run(1)
    assert (deliveries, len(failures)) == ([1] * 6, 1)


def test_the_meaning_of_groups_and_of_the_errors_of_another_copy() -> None:
    spec: Any = importlib.util.spec_from_file_location("slotcast._copy", slotcast._errors.__file__)
    spec.loader.exec_module(copy := importlib.util.module_from_spec(spec))

    def group(*members: Exception) -> Exception:
        return ExceptionGroup("some", members)

    assert raised(copy.RetryLater(2)).released.seconds == 2
    assert raised(copy.UnrecoverableError("no")).rejected == "no"
    assert raised(group(RetryLater(1), group(RetryLater(3)), RetryLater(2))).released.seconds == 3
    assert raised(group(RetryLater(1), UnrecoverableError("no"))).rejected == "no"
    assert raised(group(UnrecoverableError("no"), group(RetryLater(1), KeyError()))).failed


def test_a_long_chain_keeps_its_root() -> None:
    errors = [ValueError(n) for n in range(30)]
    for error, cause in itertools.pairwise(errors):
        error.__cause__ = cause
    failure = describe(errors[0])
    assert ([int(cause.message) for cause in failure.causes], failure.truncated) == ([1, 2, 3, 4, 26, 27, 28, 29], True)


def test_the_log_has_neither_data_nor_the_properties_of_an_error(
    either: Connect, client: Client, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    class Order(pydantic.BaseModel):
        item: str

    def handle(job: Any) -> None:
        error = OSError("status 503")
        vars(error)["headers"] = job.data.item
        raise error

    api = either()
    client.queue(name).add_many([NewJob({"card": "secret"}), NewJob({"item": "secret"})])
    api.do(api.client.queue(name, validator=Order.model_validate).work, handle, max_deliveries=1)
    until(lambda: len(client.queue(name).dead_letters()) == 2)
    assert "ValidationError" in caplog.text and "status 503" in caplog.text and "secret" not in caplog.text
