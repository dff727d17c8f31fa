"""SIGTERM and SIGINT, for workers that run until they are told to stop."""

import asyncio
import contextlib
import signal
import threading
from collections.abc import Callable, Iterator


@contextlib.contextmanager
def on_signals(loop: asyncio.AbstractEventLoop, callback: Callable[[], None]) -> Iterator[None]:
    """Calls `callback` on `loop`. Unlike `add_signal_handler`, this serves any loop and restores earlier handlers."""
    if threading.current_thread() is not threading.main_thread():
        raise RuntimeError("only the main thread gets signals: use wait() instead of run()")
    earlier = {
        number: signal.signal(number, lambda *_: loop.call_soon_threadsafe(callback))
        for number in (signal.SIGTERM, signal.SIGINT)
    }
    try:
        yield
    finally:
        for number, handler in earlier.items():
            signal.signal(number, handler or signal.SIG_DFL)
