"""The Python client of Slotcast, for job queues, streams and pub/sub.

This program connects to a cluster, adds a job to a queue, and runs a worker until you press Ctrl+C:

```python
import slotcast

def send(job: slotcast.Job):
    print("sending to", job.data["to"])

with slotcast.connect("127.0.0.1:7101") as client:
    mail = client.queue("mail")
    mail.add({"to": "ann@example.com"})
    mail.work(send, concurrency=5).run()
```

- `connect` returns a `Client`, whose calls block. `slotcast.aio` has the same calls for asyncio.
- A `Queue` adds jobs, looks them up, and starts a `Worker`, which calls your handler with each `Job`.
- `slotcast.testing` has jobs and clusters for your tests, and `slotcast.tracing` traces jobs with OpenTelemetry.

A length of time is always a number of seconds or a `timedelta`. An invalid argument raises `TypeError` or `ValueError`,
and the client's own errors are subclasses of `SlotcastError`. The library logs to the logger `slotcast`. The shorter
examples assume that you have a connected `client` and a `queue`.
"""

from . import aio
from ._adding import AddManyError, NotSentError
from ._answers import ChildOutcome, ChildrenFailed, PermanentReplyError
from ._errors import (
    ClosedError,
    ConnectError,
    DeadlineError,
    InDoubtError,
    JobError,
    Parked,
    ReplyError,
    RetryLater,
    SlotcastError,
    UnrecoverableError,
)
from ._failure import Cause, FailedAttempt, Failure
from ._job import DeadLetter, Propagator
from ._job_info import (
    CellInfo,
    ChildrenInfo,
    IdsInfo,
    JobInfo,
    JobState,
    ParentInfo,
    PartitionInfo,
    QueueInfo,
    TenantInfo,
)
from ._middleware import Adding, Handling, Middleware
from ._new_job import NewJob
from ._router import Added
from ._settings import Every, QueueSettings, Rate, Tenants
from ._subscription import Message
from ._sync.client import Client, connect
from ._sync.jobs import Job, Queue, Worker
from ._sync.readers import Consumer, Delivery, Subscription
from ._target import Tls
from ._tenants import JobFilter

# The API reference lists the names in this order.
__all__ = [  # noqa: RUF022
    "connect",
    "Client",
    "Queue",
    "Job",
    "Worker",
    "NewJob",
    "Added",
    "Every",
    "QueueSettings",
    "Rate",
    "Tenants",
    "JobFilter",
    "RetryLater",
    "UnrecoverableError",
    "Parked",
    "ChildrenFailed",
    "ChildOutcome",
    "JobInfo",
    "JobState",
    "Failure",
    "Cause",
    "FailedAttempt",
    "CellInfo",
    "ChildrenInfo",
    "ParentInfo",
    "DeadLetter",
    "QueueInfo",
    "PartitionInfo",
    "IdsInfo",
    "TenantInfo",
    "Consumer",
    "Delivery",
    "Subscription",
    "Message",
    "Tls",
    "Middleware",
    "Adding",
    "Handling",
    "Propagator",
    "SlotcastError",
    "ConnectError",
    "ReplyError",
    "PermanentReplyError",
    "DeadlineError",
    "InDoubtError",
    "ClosedError",
    "JobError",
    "AddManyError",
    "NotSentError",
    "aio",
]
