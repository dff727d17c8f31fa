"""The client, for threads."""

from collections.abc import Callable, Sequence
from typing import Any, Unpack, overload

from .. import _client
from .._arguments import Duration, Name
from .._job import Data
from .._settings import GROUP, QueueSettings
from .jobs import Job, Queue, Worker, run_shift, start_worker
from .loop import Closing, background, blocking, call, facing, facing_function
from .readers import Consumer, Subscription


class Client(Closing[_client.Client]):
    """A connection to a cluster, made by `connect`. Any number of threads may share it."""

    command = blocking(_client.Client.command)
    append = blocking(_client.Client.append)
    consume = facing(_client.Client.consume, Consumer)
    publish = blocking(_client.Client.publish)
    subscribe = facing(_client.Client.subscribe, Subscription)
    flush = blocking(_client.Client.flush)
    close = blocking(_client.Client.close)

    def __init__(self, core: _client.Client) -> None:
        super().__init__(core)
        core._link.find_loop = background.loop  # jobs are prepared in their callers' threads

    @property
    def redirects(self) -> int:
        """How often a node has pointed to another."""
        return self._core.redirects

    @overload
    def queue(self, name: Name, *, remember_ids: Duration | None = ..., partitions: int | None = ...) -> Queue[Any]: ...
    @overload
    def queue(
        self,
        name: Name,
        *,
        validator: Callable[[Any], Data],
        remember_ids: Duration | None = ...,
        partitions: int | None = ...,
    ) -> Queue[Data]: ...
    def queue(self, name: Name, **options: Any) -> Queue[Any]:
        """A queue of jobs. `add` refuses data for which `validator` raises, and workers get what it returns.

        With `partitions`, its first call creates it with so many, or fails. Others then need only the name.
        """
        return Queue(self._core.queue(name, **options))

    def work(
        self,
        queues: Sequence[Name | Queue[Any]],
        handler: Callable[[Job[Any]], object],
        *,
        concurrency: int = 1,
        group: str = GROUP,
        on_failure: Callable[[BaseException, Job[Any]], object] | None = None,
        **settings: Unpack[QueueSettings],
    ) -> Worker:
        """Like `Queue.work`, for several queues or their names. Jobs of earlier ones come first."""
        each = self._core._queues(queues, lambda queue: queue._core if isinstance(queue, Queue) else queue)
        return start_worker(each, handler, on_failure, concurrency, group, settings)

    def run(self, timeout: Duration | None = None) -> None:
        """Like `Worker.run`, for all running workers of this client. If one of them ends, the others are closed."""
        run_shift(call(self._core._shift, timeout))


connect = facing_function(_client.connect, Client)
