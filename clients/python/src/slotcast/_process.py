"""What gRPC needs of its process: real threads, and a new beginning after a fork."""

import contextlib
import ctypes
import os
import sys
import threading
import traceback
import weakref
from typing import Literal, Protocol

from ._grpc_copy import OpenChannel, copy_grpc, open_shared_channel


class Renewable(Protocol):
    def renew(self) -> None:
        """Replaces what belongs to the parent's threads. It must use neither gRPC nor an event loop."""


_pid = os.getpid()
_copies: dict[int, OpenChannel | Exception] = {}  # by process, with the reason where it has none
_user_of_shared: int | None = None
_renewables: weakref.WeakSet[Renewable] = weakref.WeakSet()
_locks: dict[int, threading.RLock] = {}


def renew_after_fork(renewable: Renewable) -> None:
    _renewables.add(renewable)


def notice_fork() -> None:
    """Calls also come here, since a server that is written in C, such as uWSGI, forks without Python's hooks."""
    global _pid
    if _pid == os.getpid():
        return
    with lock():
        if _pid != os.getpid():
            _copies.pop(os.getpid(), None)  # an ancestor that has ended may have had this process's ID
            for renewable in list(_renewables):
                # A destructor would wait for the parent's threads, or end its connections, so none may ever run.
                ctypes.pythonapi.Py_IncRef(ctypes.py_object(dict(vars(renewable))))
                renewable.renew()
            _pid = os.getpid()


def lock() -> threading.RLock:
    """Each process has its own, since a thread of the parent may have held one during the fork."""
    return _locks.setdefault(os.getpid(), threading.RLock())


def own_grpc() -> OpenChannel | Exception:
    """Returns this process's copy of gRPC, or the reason why it has none."""
    with lock():
        if (pid := os.getpid()) not in _copies:
            refuse_patched("thread")
            try:
                # Windows has no forks, and needs no copy.
                _copies[pid] = copy_grpc() if hasattr(os, "fork") else open_shared_channel
            except (OSError, ImportError) as error:
                _copies[pid] = error
        return _copies[pid]


def channel_opener() -> OpenChannel:
    """Without a copy, one process can use the shared gRPC. Its children would hang."""
    global _user_of_shared
    if not isinstance(own := own_grpc(), Exception):
        return own
    if (_user_of_shared := _user_of_shared or os.getpid()) != os.getpid():
        raise RuntimeError(
            f"gRPC was used before this process forked, and cannot be loaded again: {own}. Connect with lazy=True"
            " and make no call before the fork, or use the start method 'spawn'"
        ) from own
    return open_shared_channel


def refuse_inherited(pid: int, what: str) -> None:
    if pid != os.getpid():
        raise RuntimeError(f"this {what} belongs to the process {pid}: only clients and queues work after a fork")


def end_if_child(pid: int, error: BaseException | None) -> None:
    """A forked child that leaves its handler ends as a program would, and does not go on as a second worker."""
    if pid == os.getpid():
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


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=notice_fork)
