"""The client, on asyncio."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any, Unpack, overload

from . import _process
from ._arguments import (
    Duration,
    Name,
    Word,
    check_callable,
    encode,
    encode_fields,
    flag,
    milliseconds,
    name_of,
    names_of,
    time_limit,
    whole,
)
from ._batch import Entry, Head
from ._calls import Pending, eager, raising
from ._cluster import Cluster
from ._command import Command, size_of, value_of
from ._consumer import Consumer, unique_name
from ._duplex import HEARTBEAT
from ._generated.consume_pb2 import ConsumeOpen
from ._job import Format, Job, Propagator
from ._link import Closable, Link
from ._middleware import Chain, Middleware
from ._opening import Opening
from ._queue import Queue
from ._settings import GROUP, QueueSettings
from ._signals import on_signals
from ._subscription import Subscription
from ._target import DEFAULT_ADDRESS, Tls, target_of
from ._tasks import Tasks
from ._worker import Shift, Worker


class Client(Closable):
    """A connection to a cluster, which `connect` returns. It belongs to one event loop."""

    def __init__(self, link: Link, propagator: Propagator | None) -> None:
        self._link = link
        link.propagator = propagator
        self._closing: asyncio.Task[None] | None = None

    @property
    def redirects(self) -> int:
        """The number of times that a node has redirected this client to another node."""
        return self._link.cluster.slots.redirects

    @eager
    def command(self, *words: Word, binary: bool = False, deadline: Duration | None = None) -> Pending[Any]:
        """Sends a Redis command, and returns its reply.

        ```python
        client.command("HSET", "user:1", "name", "Ann")
        print(client.command("HGETALL", "user:1"))  # {'name': 'Ann'}
        ```

        With `slotcast.aio`, await the call. Strings in the reply are `str`, or `bytes` if you pass `binary=True`.
        `deadline` replaces the client's deadline for this call, which a blocking command may need. Commands that need a
        connection of their own, such as `MULTI`, are refused.
        """
        return self._command(next(self._link.calls.numbers), words, binary, deadline)

    @eager
    def append(self, stream: Name, fields: Mapping[str, Word], *, maxlen: int | None = None) -> Pending[str]:
        """Appends an entry to a stream exactly once, and returns its entry ID.

        ```python
        entry_id = client.append("orders", {"item": "book"}, maxlen=100_000)
        ```

        With `slotcast.aio`, await the call. `maxlen` trims the stream to about that many entries. Concurrent appends to
        one stream are sent in batches, and are stored in the order of their calls.
        """
        try:
            words = encode_fields(fields)
            head = (b"*",) if maxlen is None else (b"MAXLEN", b"~", b"%d" % whole(maxlen, "maxlen"), b"*")
            key = name_of(stream, "the name of a stream")
            return self._append(key, head, words, size_of(key, head, words), next(self._link.calls.numbers))
        except Exception as error:
            return raising(error)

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
    def queue(
        self,
        name: Name,
        *,
        validator: Callable[[Any], Any] | None = None,
        remember_ids: Duration | None = None,
        partitions: int | None = None,
    ) -> Queue[Any]:
        """Returns the queue with this name. The call sends nothing to the cluster.

        ```python
        mail = client.queue("mail", remember_ids=3600)
        ```

        - `validator` is a function that takes a job's decoded JSON, and returns the data for the handler or raises an
          exception. `add` refuses data for which it raises, and a worker makes such a job dead at once.
        - `remember_ids` is how long the queue ignores further jobs with the same `id`, and how long it keeps the state
          and the result of a job that is done. The default is one day.
        - `partitions` spreads the queue over this many streams. The queue's first call creates them, and fails if the
          queue already has a different number. Other programs then need only the name.
        """
        if validator is not None:
            check_callable(validator, "validator")
        return Queue(self._link, name, Format(validator, self._link.propagator), remember_ids, partitions)

    def work(
        self,
        queues: Sequence[Name | Queue[Any]],
        handler: Callable[[Job[Any]], Awaitable[object]],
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
        each = self._queues(queues)
        tasks = Tasks(self._link, {queue.name: queue._format for queue in each}, handler, on_failure, group)
        return Worker(self._link, [queue._locator for queue in each], tasks, concurrency, group, settings)

    def consume(
        self,
        streams: Name | Iterable[Name],
        group: Name,
        consumer: Name | None = None,
        *,
        prefetch: int = 32,
        create_from: str | None = None,
        claim_min_idle: Duration | None = None,
    ) -> Consumer:
        """Reads one or more streams as a consumer of a group, and returns an iterator over the delivered entries.

        ```python
        with client.consume("orders", "billing", create_from="0") as consumer:
            for entry in consumer:
                print(entry.id, entry.fields)
                entry.ack()
        ```

        With `slotcast.aio`, use `async with` and `async for`, and await `ack`.

        - `consumer` is the consumer's name in the group. The default is a new, unique name.
        - `prefetch` is how many unfinished entries the consumer may hold from each stream. The default is 32.
        - `create_from` creates the group if it is missing. With `"0"` the group reads the stream from its start, and
          with `"$"` it reads the entries that are appended once `Consumer.ready` has returned.
        - `claim_min_idle` makes the consumer take over entries that have been unacknowledged for this long. It is for a
          plain group, which is a group without settings.
        """
        if not (keys := names_of(streams, "the name of a stream")):
            raise ValueError("consume needs at least one stream")
        name = name_of(unique_name() if consumer is None else consumer, "consumer")
        opening = ConsumeOpen(group=name_of(group, "group"), consumer=name, heartbeat=HEARTBEAT)
        if create_from is not None:
            opening.create_from = name_of(create_from, "create_from").decode()
        if claim_min_idle is not None:
            opening.claim_min_idle.FromMilliseconds(milliseconds(claim_min_idle, "claim_min_idle"))
        return Consumer(self._link, keys, opening, whole(prefetch, "prefetch", 1))

    async def publish(self, channel: Name, payload: Word, *, sharded: bool = False) -> int:
        """Publishes a message to the subscribers of a channel, at most once.

        It returns how many subscriptions on the publishing node got the message. Pass `sharded=True` for a sharded
        channel.
        """
        words = name_of(channel, "channel"), encode(payload, "payload")
        return int(await self._link.ask("SPUBLISH" if sharded else "PUBLISH", *words))

    def subscribe(
        self,
        channels: Name | Iterable[Name] = (),
        *,
        patterns: Name | Iterable[Name] = (),
        sharded: Name | Iterable[Name] = (),
        on_subscribed: Callable[[str], object] | None = None,
    ) -> Opening[Subscription]:
        """Subscribes to channels, and returns an iterator over their messages once the cluster has confirmed that.

        ```python
        with client.subscribe("news", patterns="alerts.*") as subscription:
            for message in subscription:
                print(message.channel, message.payload)
        ```

        With `slotcast.aio`, use `async with` and `async for`. `patterns` are glob patterns for the names of channels,
        and `sharded` names sharded channels.

        The subscription resumes by itself after a failover, but misses the messages that were published meanwhile.
        Whenever it begins or resumes, your loop calls `on_subscribed` with the name of each channel or pattern, so that
        you can reload your state.
        """
        names = names_of(channels, "a channel"), names_of(patterns, "a pattern"), names_of(sharded, "a channel")
        if not any(names):
            raise ValueError("subscribe needs at least one channel or pattern")
        if on_subscribed is not None:
            check_callable(on_subscribed, "on_subscribed")
        return Opening(lambda: Subscription(self._link, on_subscribed)._start(*names))

    async def run(self, timeout: Duration | None = None) -> None:
        """Waits for SIGTERM or SIGINT, and then closes all workers of this client, as `Worker.run` does for one.

        If one of the workers ends earlier, the others are closed too.
        """
        with on_signals(asyncio.get_running_loop(), (shift := self._shift(timeout)).interrupt):
            await shift.wait()

    async def flush(self) -> None:
        """Waits until all adds and appends that began before this call are stored or have failed.

        It does not raise their errors, because each of those calls raises its own.
        """
        self._link.calls.check_loop()
        await asyncio.sleep(0)  # tasks that were just created begin first
        await self._link.calls.flush()

    async def close(self) -> None:
        """Closes the client's workers, and then the client.

        Running jobs can use the client until they have ended. After that, the client refuses new calls with
        `ClosedError`, and ends its waits, consumers and subscriptions. Adds and appends that have begun get up to ten
        seconds to finish.
        """
        self._closing = self._closing or asyncio.create_task(self._close())
        await asyncio.shield(self._closing)

    async def _command(self, number: int, words: Sequence[Word], binary: bool, deadline: Duration | None) -> Any:
        await self._link.calls.start(number)
        limit = self._link.deadline if deadline is None else time_limit(deadline, "deadline")
        command = Command(words)
        self._link.calls.admit()
        turn = self._link.lanes.turn_after(command.key) if command.is_marked else None
        return value_of(await self._link.dispatcher.execute(command, limit, turn=turn), binary)

    async def _append(self, key: bytes, head: Head, words: list[bytes], size: int, number: int) -> str:
        lanes, calls, outcome = self._link.lanes, self._link.calls, None
        entry = Entry(head, words, size, asyncio.Future(loop=calls.loop))
        try:
            if not calls.enter(entry, number):
                await calls.start(number)
            lanes[key].add(entry)
            outcome = await entry.outcome
        except asyncio.CancelledError:
            lanes.notice_withdrawal(key)
            raise
        finally:
            if calls.flushes:  # otherwise nobody needs to hear of its end, and this path is hot
                calls.end(entry, outcome)
            else:
                calls.writes.discard(entry)
        if type(outcome) is str:
            return outcome
        if isinstance(outcome, Exception):
            raise outcome
        return str(outcome)

    def _queues(self, queues: Sequence[Any], core_of: Callable[[Any], Any] = lambda queue: queue) -> list[Queue[Any]]:
        if isinstance(queues, str | bytes) or not isinstance(queues, Sequence):
            raise TypeError(f"queues must be a list, with the most urgent first, not {type(queues).__name__}")
        each = [queue if isinstance(queue, Queue) else self.queue(queue) for queue in map(core_of, queues)]
        if any(queue._link is not self._link for queue in each):
            raise ValueError("a queue belongs to another client")
        if not each or len({queue.name for queue in each}) < len(each):
            raise ValueError("work needs at least one queue, and each only once")
        return each

    def _workers(self) -> list[Worker]:
        return [reader for reader in self._link.readers if isinstance(reader, Worker)]

    def _shift(self, timeout: Duration | None) -> Shift:
        return Shift(self._workers(), timeout)

    async def _close(self) -> None:
        await asyncio.gather(*(worker.close() for worker in self._workers()))
        await self._link.calls.refuse()
        await asyncio.gather(self._link.calls.finish(), *(reader.close() for reader in self._link.readers))
        self._link.lanes.close()
        await self._link.dispatcher.close()
        await self._link.cluster.close()


def connect(
    addresses: str | Iterable[str] = DEFAULT_ADDRESS,
    *,
    user: str | None = None,
    password: str | None = None,
    database: int | None = None,
    tls: Tls | bool | None = None,
    deadline: Duration = 10,
    connect_timeout: Duration = 10,
    lazy: bool = False,
    propagator: Propagator | None = None,
    middleware: Sequence[Middleware] = (),
) -> Opening[Client]:
    """Connects to a cluster, and returns a client.

    ```python
    with slotcast.connect("127.0.0.1:7101") as client:
        client.queue("mail").add({"to": "ann@example.com"})
    ```

    With `slotcast.aio`, use `async with`, or await the call. It raises `ConnectError` if no node answers in time, and
    `ReplyError` if the login is refused.

    - `addresses` names the gRPC addresses of some nodes, as a list or with commas between them. It can also be a URL
      such as `slotcast://user:password@host:port,host:port/database`. The default is `127.0.0.1:7101`.
    - `user` and `password` are the login. They override those of the URL.
    - `database` is the number of the Redis database in a cluster without slots. The default is 0.
    - `tls` turns on TLS if it is `True`. Pass a `Tls` to use your own certificates.
    - `deadline` is how long each call may take, including its retries. The default is 10 seconds, and `math.inf`
      removes the limit.
    - `connect_timeout` is how long `connect` waits for the first node to answer. The default is 10 seconds.
    - `lazy=True` makes `connect` return at once, even while the cluster is down. The first call then connects.
    - `propagator` passes a trace context along with each job, without creating spans.
    - `middleware` runs around the adding of each job and around each attempt. The first one in the list is the
      outermost.
    """
    target = target_of(addresses, user, password, database, tls)
    limit, patience = time_limit(deadline, "deadline"), time_limit(connect_timeout, "connect_timeout")
    if propagator is not None:
        for method in ("inject", "extract"):
            check_callable(getattr(propagator, method, None), f"propagator.{method}")
    chain, is_lazy = Chain(middleware, target.addresses[0]), flag(lazy, "lazy")

    async def open() -> Client:
        _process.refuse_patched("thread")
        _process.notice_fork()
        link = Link(cluster := Cluster(target), limit, chain)
        try:
            if not is_lazy:
                await cluster.discover(patience)
        except BaseException:
            await cluster.close()
            raise
        return Client(link, propagator)

    return Opening(open)
