"""A middleware that does not yield exactly once is named."""

import contextlib
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

import pytest
from support import Either

import slotcast
from slotcast import testing
from slotcast._middleware import Chain


class Yields(slotcast.Middleware):
    def __init__(self, times: int) -> None:
        self.times = times

    @contextlib.contextmanager
    def adding(self, adding: slotcast.Adding) -> Iterator[None]:
        yield from [None] * self.times

    @contextlib.contextmanager
    def handling(self, handling: slotcast.Handling) -> Iterator[None]:
        yield from [None] * self.times


class Sound(slotcast.Middleware):
    @contextlib.contextmanager
    def handling(self, handling: slotcast.Handling) -> Iterator[None]:
        yield


class Waits(slotcast.Middleware):
    @contextlib.asynccontextmanager
    async def handling(self, handling: slotcast.Handling) -> AsyncIterator[None]:
        yield
        yield


@pytest.mark.parametrize("times", [0, 2])
async def test_around_a_handler(times: int) -> None:
    chain, named = Chain([Sound(), Yields(times), Sound()]), r"^the middleware Yields.handling\(\) must yield exactly"
    with pytest.raises(RuntimeError, match=named):
        chain.around_thread(id, "workers")(testing.job(1))
    for each, pattern in (chain, named), (Chain([Waits()]), "^the middleware Waits.handling"):
        wrapped: Any = each.around_task(id, "workers")
        with pytest.raises(RuntimeError, match=pattern):
            await wrapped(testing.aio_job(1))


def test_the_same_mistake_of_a_handler_is_not_the_middlewares() -> None:
    def handle(job: Any) -> None:
        with Yields(0).handling(job):
            pass

    with pytest.raises(RuntimeError, match=r"^generator didn't yield"):
        Chain([Sound()]).around_thread(handle, "workers")(testing.job(1))


def test_around_an_add(either: Callable[..., Either], name: str, caplog: pytest.LogCaptureFixture) -> None:
    never, twice = either(middleware=[Yields(0)]), either(middleware=[Yields(2)])
    with pytest.raises(RuntimeError, match=r"Yields.adding\(\) must yield exactly once"):
        never.do(never.client.queue(name).add, 1)
    twice.do(twice.client.queue(name).add, 1)
    assert "Yields.adding() must yield exactly once" in caplog.text
