"""A working gRPC for the child of a process that has used it.

The native library keeps its threads, locks and pollers in global variables, and its own support for forks does not
cover asyncio. A copy of its file is another library to the system's loader, and so has new variables.
"""

import ctypes
import importlib.machinery
import importlib.util
import os
import shutil
import sys
import tempfile
from types import ModuleType

_NAME = "grpc._cython.cygrpc"


def load_grpc_again() -> None:
    old = sys.modules[_NAME]
    try:
        new = _load_copy(str(old.__file__))
    except (OSError, ImportError) as error:
        raise RuntimeError(
            f"gRPC was used before this process forked, and cannot be loaded again: {error}. Connect with lazy=True"
            " and make no call before the fork, or use the start method 'spawn'"
        ) from error
    new.__file__ = old.__file__  # for the children of this process
    sys.modules[_NAME] = new
    for name, module in list(sys.modules.items()):
        if name.partition(".")[0] == "grpc":
            vars(module).update({key: new for key, value in vars(module).items() if value is old})


def _load_copy(path: str) -> ModuleType:
    with open(path, "rb") as original:
        if sys.platform == "linux":
            # Memory needs no folder that is writable and executable. It stays open, so that no later copy has its path.
            with open(memory := os.memfd_create("cygrpc"), "wb", closefd=False) as file:
                shutil.copyfileobj(original, file)
            return _load(f"/proc/self/fd/{memory}", path)
        with tempfile.NamedTemporaryFile(suffix=".so") as copy:
            shutil.copyfileobj(original, copy)
            copy.flush()
            return _load(copy.name, path)


def _load(copy: str, original: str) -> ModuleType:
    if (start := _address_of_init(copy)) and start == _address_of_init(original):
        raise ImportError("unlike the wheels on PyPI, this build of grpcio uses a shared libgrpc")
    loader = importlib.machinery.ExtensionFileLoader(_NAME, copy)
    module = importlib.util.module_from_spec(importlib.machinery.ModuleSpec(_NAME, loader, origin=copy))
    loader.exec_module(module)
    return module


def _address_of_init(path: str) -> int | None:
    function = getattr(ctypes.CDLL(path), "grpc_init", None)
    return None if function is None else ctypes.cast(function, ctypes.c_void_p).value
