"""What gRPC needs of its process: real threads, and no use on both sides of a fork."""

import contextlib
import os
import sys
import traceback
from typing import Literal

_owner: int | None = None


def claim() -> None:
    """Comes before each use of gRPC, which would otherwise hang."""
    global _owner
    if _owner is None:
        refuse_patched("thread")
        # With it, gRPC restarts its threads in each child, where they abort or take the parent's events.
        os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
        _owner = os.getpid()
    if _owner != os.getpid():
        raise RuntimeError("gRPC does not survive a fork: connect only after it, or use the start method 'spawn'")


def end_if_child(error: BaseException | None) -> None:
    """A forked child that leaves its handler ends as a program would, and does not go on as a second worker."""
    if _owner == os.getpid():
        return
    code = error.code if isinstance(error, SystemExit) else error
    with contextlib.suppress(Exception):
        if not isinstance(code, int | None):
            traceback.print_exception(error)
        sys.stdout.flush()
        sys.stderr.flush()
    os._exit(code & 0xFF if isinstance(code, int) else int(code is not None))


def refuse_patched(module: Literal["thread", "select"]) -> None:
    gevent, eventlet = sys.modules.get("gevent.monkey"), sys.modules.get("eventlet.patcher")
    for name, has_patched in (
        ("gevent", gevent and gevent.is_module_patched("threading" if module == "thread" else module)),
        ("eventlet", eventlet and eventlet.is_monkey_patched(module)),
    ):
        if has_patched:
            raise RuntimeError(
                f"{name} has patched {module!r}, with which this client would hang:"
                " connect in a process without that patch, or add jobs with a Redis client"
            )
