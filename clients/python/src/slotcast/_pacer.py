"""Lets acks and renewals leave between handlers that block the event loop.

The loop runs all ready tasks before it looks at the network, so many short blocks would add up to a long one.
"""

import asyncio
import types
from collections.abc import Coroutine, Generator
from typing import Any

from . import _clock

_BUSY_SECONDS_MAX = 0.1
# A frame takes several turns of the loop, and one of gRPC's threads.
_NAPS = 6
_NAP_SECONDS = 0.001


class Pacer:
    def __init__(self) -> None:
        self._busy = 0.0
        self._pause: asyncio.Task[None] | None = None

    @types.coroutine
    def run[Result](self, work: Coroutine[Any, Any, Result]) -> Generator[Any, None, Result]:
        """Like `await work`, but it begins and resumes only outside a pause."""
        thrown: BaseException | None = None
        awaited: tuple[object, ...] = ()
        while True:
            try:
                yield from awaited
                while self._pause:
                    yield from asyncio.shield(self._pause)
            except BaseException as error:
                thrown = error
            began = _clock.now()
            try:
                awaited = (work.send(None) if thrown is None else work.throw(thrown),)
            except StopIteration as end:
                self._count(began)
                result: Result = end.value
                return result
            thrown = None
            self._count(began)

    def _count(self, began: float) -> None:
        self._busy += _clock.now() - began
        if self._busy > _BUSY_SECONDS_MAX and not self._pause:
            self._pause = asyncio.create_task(self._rest())

    async def _rest(self) -> None:
        try:
            for _ in range(_NAPS):
                await asyncio.sleep(_NAP_SECONDS)
        finally:
            self._busy, self._pause = 0, None
