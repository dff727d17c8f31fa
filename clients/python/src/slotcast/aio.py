"""The client for asyncio. Errors and plain values, such as `Tls` and `Message`, are those of `slotcast`."""

from ._client import Client, connect
from ._consumer import Consumer, Delivery
from ._job import Job
from ._queue import Queue
from ._subscription import Subscription
from ._worker import Worker

__all__ = ["Client", "Consumer", "Delivery", "Job", "Queue", "Subscription", "Worker", "connect"]
