"""The background loop, and the means to give asyncio's methods a blocking face."""

import asyncio
import contextlib
import functools
import inspect
import os
import threading
from collections.abc import Awaitable, Callable
from typing import Any, Concatenate, Self

from .. import _clock, _process
from .._link import Closable


class _Background:
    """All clients of a process share one loop, because grpcio's loops disturb each other."""

    def __init__(self) -> None:
        self.renew()
        _process.renew_after_fork(self)

    def renew(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None
        self._lock = threading.Lock()
        self.thread: threading.Thread | None = None

    def loop(self) -> asyncio.AbstractEventLoop:
        _process.notice_fork()
        with self._lock:
            if self._loop is None:
                _process.refuse_patched("thread")
                _process.refuse_patched("select")  # a green selector belongs to one thread
                loop = asyncio.new_event_loop()
                if isinstance(loop, asyncio.BaseEventLoop):  # uvloop's clock cannot be frozen
                    vars(loop)["time"] = _clock.now
                self.thread = threading.Thread(target=loop.run_forever, name="slotcast", daemon=True)
                self.thread.start()
                self._loop = loop
            return self._loop


background = _Background()


def background_loop() -> asyncio.AbstractEventLoop:
    loop = background.loop()
    if background.thread is threading.current_thread():
        raise RuntimeError("the blocking client cannot be used in its own background thread")
    return loop


def call(function: Callable[..., Any], /, *args: Any, **options: Any) -> Any:
    """Calls `function` on the loop, with the caller's context variables, and awaits its result if it can be awaited."""

    async def complete() -> Any:
        result = function(*args, **options)
        return await result if inspect.isawaitable(result) else result

    loop = background_loop()
    future = asyncio.run_coroutine_threadsafe(complete(), loop)
    try:
        # An endless wait would miss a signal that the system gives to another thread.
        while not future.done():
            with contextlib.suppress(TimeoutError):
                future.exception(0.5)
        return future.result()
    finally:
        future.cancel()  # after KeyboardInterrupt


class Face[Core]:
    def __init__(self, core: Core) -> None:
        self._core = core


class Rooted[Core](Face[Core]):
    """The face of something that runs, and so stays in its process at a fork."""

    def __init__(self, core: Core) -> None:
        self._own, self._pid = core, os.getpid()

    @property
    def _core(self) -> Core:  # type: ignore[override]
        _process.refuse_inherited(self._pid, type(self).__name__.lower())
        return self._own


class Closing[Core: Closable](Face[Core]):
    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        call(self._core.close)


def blocking[Core, **Params, Result](
    method: Callable[Concatenate[Core, Params], Awaitable[Result]],
) -> Callable[Concatenate[Face[Core], Params], Result]:
    """A method of a face that waits for this method of its core."""
    return facing(method, lambda result: result)


def facing[Core, **Params, Result](
    method: Callable[Concatenate[Core, Params], object], face: Callable[[Any], Result]
) -> Callable[Concatenate[Face[Core], Params], Result]:
    """Like `blocking`, for a method whose result needs a face too."""

    def wait(self: Face[Core], /, *args: Params.args, **options: Params.kwargs) -> Result:
        return face(call(method, self._core, *args, **options))

    return _named_after(method, wait)


def like[Core, **Params, Result](
    method: Callable[Concatenate[Core, Params], Awaitable[Result]],
) -> Callable[[Callable[..., Result]], Callable[Concatenate[Face[Core], Params], Result]]:
    """Gives a method of a face the signature and the docstring of this method of its core."""
    return lambda own: _named_after(method, own)


def _named_after[Method: Callable[..., Any]](method: Callable[..., object], own: Method) -> Method:
    """The attributes of `method` stay behind, since they may mark it as a coroutine function."""
    functools.update_wrapper(own, method, updated=())
    return own


def facing_function[**Params, Result](
    function: Callable[Params, object], face: Callable[[Any], Result]
) -> Callable[Params, Result]:
    @functools.wraps(function)
    def wait(*args: Params.args, **options: Params.kwargs) -> Result:
        return face(call(function, *args, **options))

    return wait
