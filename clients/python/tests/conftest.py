"""Tests with `client` or `addresses` need a cluster, whose gRPC addresses are in CLUSTER_ADDRESSES."""

import asyncio
import inspect
import os
import secrets
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from support import Either

import slotcast
from slotcast._sync.loop import call

TEST_SECONDS_MAX = 30


@pytest.fixture(scope="session")
def addresses() -> str:
    return os.environ.get("CLUSTER_ADDRESSES") or pytest.skip("CLUSTER_ADDRESSES is not set")


@pytest.fixture
def client(addresses: str) -> Iterator[slotcast.Client]:
    with slotcast.connect(addresses) as client:
        yield client


@pytest.fixture(params=["threads", "asyncio"])
def either(request: pytest.FixtureRequest, addresses: str) -> Iterator[Callable[..., Either]]:
    """Connects with the given options, once by each API."""
    opened: list[Either] = []

    def connect(**options: Any) -> Either:
        opened.append(Either(request.param == "asyncio", addresses, **options))
        return opened[-1]

    yield connect
    for each in opened:
        each.close()


@pytest.fixture
def name() -> str:
    return f"test-{secrets.token_hex(6)}"


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Runs async tests on the loop of the blocking API, since grpcio's loops disturb each other."""
    if not inspect.iscoroutinefunction(test := pyfuncitem.obj):
        return None
    arguments = {name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters}

    async def run() -> BaseException | None:
        try:
            await asyncio.wait_for(test(**arguments), TEST_SECONDS_MAX)
        except BaseException as error:  # pytest's own failures are no Exceptions
            return error
        return None

    if error := call(run):
        raise error
    return True
