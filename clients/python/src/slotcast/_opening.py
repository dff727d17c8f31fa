"""The result of a call that serves both `await` and `async with`."""

from collections.abc import Callable, Coroutine, Generator
from typing import Any

from ._link import Closable


class Opening[Opened: Closable]:
    def __init__(self, open: Callable[[], Coroutine[Any, Any, Opened]]) -> None:
        self._open = open

    def __await__(self) -> Generator[Any, None, Opened]:
        return self._open().__await__()

    async def __aenter__(self) -> Opened:
        self._opened = await self._open()
        return self._opened

    async def __aexit__(self, *_: object) -> None:
        await self._opened.close()
