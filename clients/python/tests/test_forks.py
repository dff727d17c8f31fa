"""Clients that are made before a fork."""

import subprocess
import sys
from pathlib import Path

import pytest

import slotcast


def jobs_after(program: str, client: slotcast.Client, addresses: str, name: str) -> list[str]:
    command = [sys.executable, str(Path(__file__).with_name("forks.py")), program, addresses, name]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert ended.returncode == 0, ended.stderr
    return [job.data for job in client.queue(name).list("waiting")]


@pytest.mark.parametrize("program", ["eager", "lazy"])
def test_each_process_stores_each_write_once(client: slotcast.Client, addresses: str, name: str, program: str) -> None:
    writers = "before", "busy", "a", "b", "grandchild", "after"
    expected = [f"{who} {number}" for who in writers for number in range(10)]
    assert sorted(jobs_after(program, client, addresses, name)) == sorted(expected)
    assert client.command("GET", f"{name}:count") == "60"


def test_an_asyncio_client_moves_to_the_loop_of_a_child(client: slotcast.Client, addresses: str, name: str) -> None:
    assert jobs_after("asyncio", client, addresses, name) == ["before", "inherited", "own", "after"]


def test_a_child_may_close_the_files_of_its_parent(client: slotcast.Client, addresses: str, name: str) -> None:
    assert jobs_after("daemon", client, addresses, name) == ["parent", "daemon"]


def test_the_child_of_a_handler_gets_the_client_but_not_the_worker(
    client: slotcast.Client, addresses: str, name: str
) -> None:
    assert jobs_after("handler", client, addresses, name) == ["from the child"]
