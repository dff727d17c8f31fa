"""Finds and remembers the keys of partitioned queues."""

import asyncio
import itertools
import random
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakValueDictionary

from google.protobuf.message import Message

from ._arguments import text_name, whole
from ._cluster import Cluster
from ._errors import DeadlineError, ReplyError
from ._generated.job_service_pb2 import JobServiceLocateRequest, JobServiceLocateResponse
from ._job_service import Route, ask

_QUEUES_MAX = 1024


@dataclass(frozen=True)
class Layout:
    """A plain queue has no keys. `turns` numbers the jobs that may go to any partition."""

    keys: tuple[bytes, ...]
    turns: Iterator[int] = field(default_factory=lambda: itertools.count(random.getrandbits(30)))


_PLAIN = Layout(())


class _Lookups:
    """The calls of Locate for one name. They take turns, and those that wait with the same request share an answer."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.answers: dict[bytes, JobServiceLocateResponse] = {}


class Directory:
    """What all handles of a client share."""

    def __init__(self, cluster: Cluster, deadline: float | None) -> None:
        self.cluster = cluster
        self.deadline = deadline
        self.layouts: dict[bytes, Layout] = {}
        self.lookups: WeakValueDictionary[bytes, _Lookups] = WeakValueDictionary()

    def renew(self, cluster: Cluster) -> None:
        """The lookups that were under way at a fork never end in the child."""
        self.cluster, self.lookups = cluster, WeakValueDictionary()


class Locator:
    """Serves one handle of a queue, which may have `declared` a number of partitions."""

    def __init__(self, directory: Directory, key: bytes, declared: int | None) -> None:
        self._directory = directory
        self.key = key
        self.declared = declared
        self.is_unchecked = declared is not None
        if declared is not None:
            whole(declared, "partitions", 1, bits=32)
            text_name(key, "the name of a queue with partitions")

    @property
    def known(self) -> Layout:
        return self._directory.layouts.get(self.key, _PLAIN)

    def route(self) -> Route:
        return Route(self._directory.cluster, None if self.declared or self.known.keys else self.key)

    async def ask[Response: Message](
        self, method: str, request: Message, response: type[Response], **how: Any
    ) -> Response:
        return await ask(self.route(), method, request, response, self._directory.deadline, **how)

    async def declare(self) -> None:
        self._directory.cluster.calls.admit()
        if self.is_unchecked:
            await self.locate(self.declared)
            self.is_unchecked = False

    def for_adding(self) -> Layout | None:
        """None if it must be looked up. Keys with the declared count are trusted until an add finds them stale."""
        layout = self.known
        if self.declared and len(layout.keys) != self.declared:
            return None
        self.is_unchecked = False
        return layout

    async def after(self, wrong_type: ReplyError) -> Layout:
        """Raises the error again unless partitions explain it."""
        try:
            layout = await self.locate()
        except ValueError:
            raise wrong_type from None
        except ReplyError as error:
            if error.code == "WRONGTYPE":
                raise
            raise ReplyError(f"{wrong_type} (asked for its partitions: {error})") from None
        if not layout.keys:
            raise wrong_type
        return layout

    async def locate(self, partitions: int | None = None, missing: bytes = b"") -> Layout:
        name = text_name(self.key, "the name of a queue")
        found = await self._look_up(
            JobServiceLocateRequest(queue=name, partitions=partitions, missing=missing.decode())
        )
        keys = tuple(key.encode() for key in found.keys)
        layout = self.known if keys == self.known.keys else Layout(keys)
        # Otherwise the queue may be deleted, and its old keys keep an add from making a plain one.
        if keys or missing:
            self.forget()
        if keys:
            layouts = self._directory.layouts
            if len(layouts) == _QUEUES_MAX:
                del layouts[next(iter(layouts))]
            layouts[self.key] = layout
        return layout

    def forget(self) -> None:
        self._directory.layouts.pop(self.key, None)

    async def _look_up(self, request: JobServiceLocateRequest) -> JobServiceLocateResponse:
        lookups, question = self._directory.lookups.setdefault(self.key, _Lookups()), request.SerializeToString()
        stale = lookups.answers.get(question)
        try:
            async with asyncio.timeout(self._directory.deadline) as timer, lookups.lock:
                if lookups.answers.get(question) is stale:
                    left = (end := timer.when()) and end - asyncio.get_running_loop().time()
                    timer.reschedule(None)  # the call's own error names the cause
                    answer = await ask(self.route(), "Locate", request, JobServiceLocateResponse, left)
                    lookups.answers[question] = answer
                return lookups.answers[question]
        except TimeoutError:
            raise DeadlineError(f"the deadline passed: no node has named the partitions of {request.queue!r}") from None


def split_entry(entry_id: str) -> tuple[str, int | None]:
    """Its ID within the partition, and the partition's number."""
    found = re.fullmatch(r"(.+)@([0-9]{1,9})", entry_id, re.DOTALL)
    return (found[1], int(found[2])) if found else (entry_id, None)
