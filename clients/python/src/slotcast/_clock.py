"""A clock that keeps running while a test freezes `time.monotonic`, and while the machine sleeps."""

import functools
import time
from collections.abc import Callable

_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))

now: Callable[[], float] = (
    functools.partial(time.monotonic) if _CLOCK is None else functools.partial(time.clock_gettime, _CLOCK)
)
