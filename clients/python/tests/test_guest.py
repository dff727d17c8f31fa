"""The client leaves the rest of its process alone, and works whatever that does with forks, clocks and its exit."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
import pytest

from slotcast import Client


def run(*arguments: str, **variables: str) -> str:
    """Returns what the program has written to stderr."""
    command = [sys.executable, str(Path(__file__).with_name("guests.py")), *arguments]
    ended = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, timeout=60)
    assert ended.returncode == 0, ended.stderr
    return ended.stderr


@pytest.mark.parametrize(
    ("steps", "variables"),
    [
        ("lazy exporter", {}),
        ("exporter lazy", {}),
        ("eager exporter", {}),
        ("exporter eager", {"GRPC_ENABLE_FORK_SUPPORT": "1"}),
    ],
)
def test_children_add_jobs_and_export_spans(
    client: Client, addresses: str, name: str, steps: str, variables: dict[str, str]
) -> None:
    exports: list[bytes] = []

    def export(request: bytes, context: object) -> bytes:
        exports.append(request)
        return b""

    methods: Any = {"Export": grpc.unary_unary_rpc_method_handler(export)}
    service = grpc.method_handlers_generic_handler("opentelemetry.proto.collector.trace.v1.TraceService", methods)
    collector = grpc.server(ThreadPoolExecutor(1), [service])
    address = f"127.0.0.1:{collector.add_insecure_port('127.0.0.1:0')}"
    collector.start()
    try:
        run("beside_an_exporter", addresses, name, address, *steps.split(), **variables)
    finally:
        collector.stop(None).wait()
    assert (client.command("XLEN", name), len(exports)) == (4, 4)


@pytest.mark.parametrize("api", ["threads", "asyncio"])
def test_the_first_call_of_a_lazy_client_may_come_at_exit(client: Client, addresses: str, name: str, api: str) -> None:
    assert "Traceback" not in run("at_exit", addresses, name, api)
    assert client.command("XLEN", name) == 1


def test_a_client_may_connect_at_exit(client: Client, addresses: str, name: str) -> None:
    assert "Traceback" not in run("at_exit", addresses, name, "late")
    assert client.command("XLEN", name) == 1


def test_a_blocking_client_works_under_a_frozen_clock(client: Client, addresses: str, name: str) -> None:
    run("frozen", addresses, name)
    assert client.command("XLEN", name) == 1
