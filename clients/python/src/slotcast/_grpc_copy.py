"""A private copy of gRPC for each process, which other users of gRPC never see.

The native library keeps its threads, locks and pollers in global variables. Its support for forks breaks asyncio
channels, while other libraries depend on it. A copy of its file is another library to the system's loader, so it has
variables of its own and can do without that support.
"""

import ctypes
import importlib
import importlib.machinery
import importlib.util
import itertools
import operator
import os
import shutil
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from types import ModuleType
from typing import Any

import grpc

Pems = tuple[bytes | None, bytes | None, bytes | None]
Options = list[tuple[str, int | str]]
OpenChannel = Callable[[str, Options, Pems | None], grpc.aio.Channel]

_FORK_SUPPORT = "GRPC_ENABLE_FORK_SUPPORT"
_SHARED = importlib.import_module("grpc._cython.cygrpc")
_copy_numbers = itertools.count()


def open_shared_channel(address: str, options: Options, pems: Pems | None) -> grpc.aio.Channel:
    if pems:
        return grpc.aio.secure_channel(address, grpc.ssl_channel_credentials(*pems), options)
    return grpc.aio.insecure_channel(address, options)


def copy_grpc() -> OpenChannel:
    """Raises OSError or ImportError if this system or this build of grpcio allows no copy."""
    native: Any = _load_copy(str(_SHARED.__file__))
    # At exit, Python empties the listed modules before `sys`, and the destructors of channels rely on that order.
    sys.modules[f"{__name__}_{id(native)}"] = native
    _start_without_fork_support(native)
    calls = _run_again("grpc.aio._call", {"cygrpc": native, "AioRpcError": grpc.aio.AioRpcError})
    own = {name: calls[name] for name in ("UnaryUnaryCall", "StreamStreamCall")}
    channel: Callable[..., grpc.aio.Channel] = _run_again("grpc.aio._channel", {"cygrpc": native, **own})["Channel"]
    return lambda address, options, pems: channel(
        address, options, pems and native.SSLChannelCredentials(*pems), None, None
    )


def _start_without_fork_support(native: Any) -> None:
    """The copy reads this setting once, at its start, and only from the environment of C."""
    native._GRPC_ENABLE_FORK_SUPPORT = False
    given = os.environ.get(_FORK_SUPPORT)
    restore = partial(os.unsetenv, _FORK_SUPPORT) if given is None else partial(os.putenv, _FORK_SUPPORT, given)
    try:
        # No bytecode runs between these native calls, so no other thread of Python runs while the variable is set.
        list(map(operator.call, (partial(os.putenv, _FORK_SUPPORT, "0"), native.fork_handlers_and_grpc_init, restore)))
    except BaseException:
        restore()
        raise


def _run_again(name: str, replaced: dict[str, object]) -> dict[str, Any]:
    """Returns new globals of a module, which `sys.modules` does not list."""
    spec: Any = importlib.import_module(name).__spec__
    names = {"__name__": name, "__package__": spec.parent}
    exec(spec.loader.get_code(name), names)
    names.update(replaced)
    return names


def _load_copy(path: str) -> ModuleType:
    with open(path, "rb") as original:
        if hasattr(os, "memfd_create"):
            # Memory needs no folder that is writable and executable.
            with open(memory := os.memfd_create("cygrpc"), "wb", closefd=False) as file:
                shutil.copyfileobj(original, file)
            # The loader knows a library by its path, and a child that closes its files gets the same descriptor again.
            return _load(f"/proc/self/fd/{'./' * next(_copy_numbers)}{memory}", path)
        with tempfile.NamedTemporaryFile(suffix=".so") as copy:
            shutil.copyfileobj(original, copy)
            copy.flush()
            return _load(copy.name, path)


def _load(copy: str, original: str) -> ModuleType:
    if (start := _address_of_init(copy)) and start == _address_of_init(original):
        raise ImportError("unlike the wheels on PyPI, this build of grpcio uses a shared libgrpc")
    loader = importlib.machinery.ExtensionFileLoader(_SHARED.__name__, copy)
    module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec(_SHARED.__name__, loader, origin=copy))
    loader.exec_module(module)
    return module


def _address_of_init(path: str) -> int | None:
    function = getattr(ctypes.CDLL(path), "grpc_init", None)
    return None if function is None else ctypes.cast(function, ctypes.c_void_p).value
