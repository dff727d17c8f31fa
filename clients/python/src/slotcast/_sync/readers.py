"""Consumers and subscriptions as iterators."""

from typing import Self

from .. import _consumer, _subscription
from .loop import Closing, Rooted, blocking, call


class Delivery(_consumer.Entry, Rooted[_consumer.Delivery]):
    """Takes up `prefetch` until its `ack`, `nack` or `reject`. They return whether the entry was still pending."""

    ack = blocking(_consumer.Delivery.ack)
    nack = blocking(_consumer.Delivery.nack)
    reject = blocking(_consumer.Delivery.reject)

    def __init__(self, core: _consumer.Delivery) -> None:
        _consumer.Entry.__init__(self, core._held)
        Rooted.__init__(self, core)
        self.lost = core._held.lost_for_threads
        """Set when the lease is lost: another consumer may have the entry."""


class Consumer(Rooted[_consumer.Consumer], Closing[_consumer.Consumer]):
    """Iterates over deliveries until it is closed. Several threads may iterate at once."""

    close = blocking(_consumer.Consumer.close)

    @property
    def name(self) -> str:
        return self._core.name

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Delivery:
        if (delivery := call(anext, self._core, None)) is None:
            raise StopIteration
        return Delivery(delivery)


class Subscription(Rooted[_subscription.Subscription], Closing[_subscription.Subscription]):
    """Iterates over messages until it is closed."""

    close = blocking(_subscription.Subscription.close)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> _subscription.Message:
        while isinstance(event := call(self._core._next_event), str):
            self._core._on_subscribed(event)
        if not isinstance(event, _subscription.Message):
            raise StopIteration
        return event
