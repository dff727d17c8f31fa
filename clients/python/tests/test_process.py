"""Forks and green threads."""

import os
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

import slotcast

FORKING = """
import asyncio, multiprocessing, os, signal, sys, time, slotcast
forking = multiprocessing.get_context("fork")

def handle(job):
    with forking.Pool(2) as pool:
        total = sum(pool.map(abs, range(10)))
    sleeper = forking.Process(target=time.sleep, args=(5,))
    sleeper.start()
    sleeper.terminate()
    sleeper.join()
    if not (child := os.fork()):
        sys.exit(3)
    print(total, sleeper.exitcode, os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), flush=True)
    if job.data == 9:
        os.kill(os.getpid(), signal.SIGTERM)

async def work():
    async with slotcast.aio.connect(sys.argv[1]) as client:
        await client.queue(sys.argv[2]).work(handle).run()

if sys.argv[3] == "asyncio":
    asyncio.run(work())
else:
    with slotcast.connect(sys.argv[1]) as client:
        client.queue(sys.argv[2]).work(handle).run()
"""

POOL = """
import multiprocessing, sys, slotcast
queue = slotcast.connect(sys.argv[1]).queue(sys.argv[2])

def add(data):
    return queue.add(data)

if __name__ == "__main__":
    with multiprocessing.get_context(sys.argv[3]).Pool(2) as pool:
        pool.map(add, range(4))
"""


@pytest.mark.parametrize("api", ["threads", "asyncio"])
def test_a_handler_may_fork(client: slotcast.Client, addresses: str, name: str, api: str) -> None:
    client.queue(name).add_many(map(slotcast.NewJob, range(10)))
    variables = {key: value for key, value in os.environ.items() if key != "GRPC_ENABLE_FORK_SUPPORT"}
    command = [sys.executable, "-c", FORKING, addresses, name, api]
    ended = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=30)
    assert (ended.returncode, ended.stdout) == (0, "45 -15 3\n" * 10), ended.stderr
    assert client.queue(name).describe().counts["done"] == 10


@pytest.mark.parametrize("method", ["forkserver", "spawn"])
def test_a_pool_may_use_a_global_client(
    client: slotcast.Client, addresses: str, name: str, method: str, tmp_path: Path
) -> None:
    (program := tmp_path / "pool.py").write_text(POOL)
    subprocess.run([sys.executable, program, addresses, name, method], check=True, timeout=30)
    assert client.command("XLEN", name) == 4


def test_gevent_is_named(addresses: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "gevent.monkey", SimpleNamespace(is_module_patched=lambda name: True))
    with pytest.raises(RuntimeError, match="gevent has patched"):
        slotcast.connect(addresses)
