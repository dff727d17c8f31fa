"""A real cluster for a test."""

import base64
import os
import threading
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self
from urllib.parse import quote

from .._arguments import Duration, Name, encode, milliseconds
from .._errors import ClosedError
from .._sync.client import Client, connect
from .._sync.loop import call
from .program import Program, find_program

# Seconds. A handler that hangs must not keep a test from ending.
_HANDLER_PATIENCE = 5


@dataclass(frozen=True)
class TestNode:
    __test__ = False  # pytest would collect it for its name

    name: str
    host: str
    port: int
    """With `host`, the address for Redis clients."""
    grpc_address: str
    http_url: str
    """The console, the JSON API and the metrics."""
    log_file: Path


class TestCluster:
    """Made by `start_cluster`. It stops at the end of a `with` block, and at the latest when this process ends."""

    __test__ = False

    def __init__(self, program: Program, report: dict[str, Any], password: str | None, timeout: Duration) -> None:
        self.nodes = [_node(each) for each in report["nodes"]]
        self.addresses: list[str] = report["seeds"]
        """The gRPC addresses."""
        login = "" if password is None else f"default:{quote(password, safe='')}@"
        self.url = f"slotcast://{login}{','.join(self.addresses)}"
        """The addresses and the password, for `slotcast.connect` or `slotcast.aio.connect`."""
        self.redis_url: str = report["redisUrl"]
        self.data_dir = Path(report["dataDir"])
        """It is deleted when the cluster stops."""
        self._program = program
        self._timeout = timeout
        self._clients: list[Client] = []
        self._stopping = threading.Lock()
        self._is_stopped = False

    def connect(self, **options: Any) -> Client:
        """A blocking client, with the options of `slotcast.connect`. `stop` closes it."""
        self._check_running()
        self._clients.append(client := connect(self.url, **{"connect_timeout": self._timeout, **options}))
        return client

    def kill_leader(self, key: Name) -> TestNode:
        """Kills the node that leads the shard of `key`, and returns it once the shard has a leader again.

        The node restarts a second later. With asyncio, call this through `asyncio.to_thread`.
        """
        self._check_running()
        request = {"command": "killLeader", "keyBase64": base64.b64encode(encode(key, "key")).decode()}
        return _node(self._program.ask(request)["node"])

    def stop(self) -> None:
        """Closes the clients of `connect`, ends the nodes, and deletes their data."""
        with self._stopping:
            if self._is_stopped:
                return
            self._is_stopped = True
            try:
                for client in self._clients:
                    for worker in call(client._core._workers):
                        call(worker.close, _HANDLER_PATIENCE)
                    client.close()
            finally:
                self._program.stop()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _check_running(self) -> None:
        if self._is_stopped:
            raise ClosedError("the cluster is stopped")


def start_cluster(
    *,
    nodes: int = 3,
    slots: bool | None = None,
    password: str | None = None,
    env: Mapping[str, str] | None = None,
    timeout: Duration = 30,
    program: str | os.PathLike[str] | None = None,
) -> TestCluster:
    """Starts 1 or 3 nodes on free ports of 127.0.0.1, with their data in a temporary folder, and waits for them.

    `env` has their settings. `timeout` limits the start and each `kill_leader`. `program` is the path of `slotcast`,
    which is otherwise SLOTCAST_BIN, or is found on the PATH or in a `node_modules/.bin` from here upwards.
    """
    limit, settings = milliseconds(timeout, "timeout", 0.001), dict(env) if isinstance(env, Mapping) else env
    running = Program(find_program(program))
    try:
        options = {"nodes": nodes, "slots": slots, "password": password, "env": settings, "timeoutMs": limit}
        return TestCluster(running, running.ask(options), password, timeout)
    except BaseException:
        running.stop()
        raise


def _node(node: dict[str, Any]) -> TestNode:
    return TestNode(
        node["name"], node["host"], node["port"], node["grpcAddress"], node["httpUrl"], Path(node["logFile"])
    )
