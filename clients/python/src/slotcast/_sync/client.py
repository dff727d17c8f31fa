"""The client, for threads."""

from collections.abc import Callable, Sequence
from typing import Any, Unpack, overload

from .. import _client
from .._arguments import Duration, Name
from .._settings import GROUP, QueueSettings
from .jobs import Job, Queue, Worker, run_shift, start_worker
from .loop import Closing, background, blocking, call, facing, facing_function
from .readers import Consumer, Subscription


class Client(Closing[_client.Client]):
    """A connection to a cluster, which `connect` returns.

    Any number of threads may share a client. It keeps working when a node fails. Close it with `close`, or use it in a
    `with` block.
    """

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
        """The number of times that a node has redirected this client to another node."""
        return self._core.redirects

    @overload
    def queue(self, name: Name, *, remember_ids: Duration | None = ..., partitions: int | None = ...) -> Queue[Any]: ...
    @overload
    def queue[Data](
        self,
        name: Name,
        *,
        validator: Callable[[Any], Data],
        remember_ids: Duration | None = ...,
        partitions: int | None = ...,
    ) -> Queue[Data]: ...
    def queue(self, name: Name, **options: Any) -> Queue[Any]:
        """Returns the queue with this name. The call sends nothing to the cluster.

        ```python
        mail = client.queue("mail", remember_ids=3600)
        ```

        The options are keywords:

        - `validator` is a function that takes a job's decoded JSON, and returns the data for the handler or raises an
          exception. `add` refuses data for which it raises, and a worker makes such a job dead at once.
        - `remember_ids` is how long the queue ignores further jobs with the same `id`, and how long it keeps the state
          and the result of a job that is done. The default is one day.
        - `partitions` spreads the queue over this many streams. The queue's first call creates them, and fails if the
          queue already has a different number. Other programs then need only the name.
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
        """Starts one worker for several queues, and returns it.

        `queues` lists up to 64 queues or their names. The worker prefers the jobs of queues that come earlier in the
        list. The other arguments are those of `Queue.work`.
        """
        each = self._core._queues(queues, lambda queue: queue._core if isinstance(queue, Queue) else queue)
        return start_worker(each, handler, on_failure, concurrency, group, settings)

    def run(self, timeout: Duration | None = None) -> None:
        """Waits for SIGTERM or SIGINT, and then closes all workers of this client, as `Worker.run` does for one.

        If one of the workers ends earlier, the others are closed too.
        """
        run_shift(call(self._core._shift, timeout))


connect = facing_function(_client.connect, Client)
