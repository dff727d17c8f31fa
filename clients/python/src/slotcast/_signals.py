"""SIGTERM and SIGINT, for workers that run until they are told to stop."""

import asyncio
import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator
from typing import Any

_SIGNALS = (signal.SIGTERM, signal.SIGINT)
# The handlers that each running `on_signals` has replaced.
_replaced: list[dict[signal.Signals, Any]] = []
_forking = threading.local()


@contextlib.contextmanager
def on_signals(loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> Iterator[None]:
    """Calls `callback` on `loop`. Unlike `add_signal_handler`, this serves any loop and restores earlier handlers."""
    if threading.current_thread() is not threading.main_thread():
        raise RuntimeError("only the main thread gets signals: use wait() instead of run()")
    _replaced.append(earlier := {number: signal.getsignal(number) for number in _SIGNALS})
    try:
        for number in _SIGNALS:
            signal.signal(number, lambda *_: loop.call_soon_threadsafe(callback))
        yield
    finally:
        _restore(earlier)
        _replaced[:] = [other for other in _replaced if other is not earlier]


def _restore(handlers: dict[signal.Signals, Any]) -> None:
    for number, handler in handlers.items():
        signal.signal(number, handler or signal.SIG_DFL)


def _hold_back() -> None:
    """Python drops a signal that reaches a child before its handlers are restored."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)


def _let_through() -> None:
    signal.pthread_sigmask(signal.SIG_SETMASK, _forking.mask)


def _restore_in_child() -> None:
    while _replaced:
        _restore(_replaced.pop())
    _let_through()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold_back, after_in_parent=_let_through, after_in_child=_restore_in_child)
