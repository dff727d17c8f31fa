"""Consumers and subscriptions as iterators."""

from typing import Self

from .. import _consumer, _subscription
from .loop import Closing, Rooted, blocking, call


class Delivery(_consumer.Entry, Rooted[_consumer.Delivery]):
    """An entry of a stream that a `Consumer` has received.

    Finish it with `ack`, `nack` or `reject`. Until then, it counts towards the consumer's `prefetch`.
    """

    ack = blocking(_consumer.Delivery.ack)
    nack = blocking(_consumer.Delivery.nack)
    reject = blocking(_consumer.Delivery.reject)

    def __init__(self, core: _consumer.Delivery) -> None:
        _consumer.Entry.__init__(self, core._held)
        Rooted.__init__(self, core)
        self.lost = core._held.lost_for_threads
        """An event that is set when the lease on the entry is lost, so that another consumer may have it."""


class Consumer(Rooted[_consumer.Consumer], Closing[_consumer.Consumer]):
    """An iterator over the entries that a group delivers, which `Client.consume` returns.

    It ends when you close it. Several threads may iterate over it at once.
    """

    ready = blocking(_consumer.Consumer.ready)
    close = blocking(_consumer.Consumer.close)

    @property
    def name(self) -> str:
        """The consumer's name in its group."""
        return self._core.name

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Delivery:
        if (delivery := call(anext, self._core, None)) is None:
            raise StopIteration
        return Delivery(delivery)


class Subscription(Rooted[_subscription.Subscription], Closing[_subscription.Subscription]):
    """An iterator over published messages, which `Client.subscribe` returns. It ends when you close it."""

    close = blocking(_subscription.Subscription.close)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> _subscription.Message:
        while isinstance(event := call(self._core._next_event), str):
            self._core._on_subscribed(event)
        if not isinstance(event, _subscription.Message):
            raise StopIteration
        return event
