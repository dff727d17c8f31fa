"""The client of Slotcast: job queues, streams and pub/sub. `slotcast.aio` has the same for asyncio."""

from . import aio
from ._adding import AddManyError, NotSentError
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
from ._journal import ChildOutcome, ChildrenFailed, PermanentReplyError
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

__all__ = [
    "AddManyError",
    "Added",
    "Adding",
    "Cause",
    "CellInfo",
    "ChildOutcome",
    "ChildrenFailed",
    "ChildrenInfo",
    "Client",
    "ClosedError",
    "ConnectError",
    "Consumer",
    "DeadLetter",
    "DeadlineError",
    "Delivery",
    "Every",
    "FailedAttempt",
    "Failure",
    "Handling",
    "IdsInfo",
    "InDoubtError",
    "Job",
    "JobError",
    "JobFilter",
    "JobInfo",
    "JobState",
    "Message",
    "Middleware",
    "NewJob",
    "NotSentError",
    "ParentInfo",
    "Parked",
    "PartitionInfo",
    "PermanentReplyError",
    "Propagator",
    "Queue",
    "QueueInfo",
    "QueueSettings",
    "Rate",
    "ReplyError",
    "RetryLater",
    "SlotcastError",
    "Subscription",
    "TenantInfo",
    "Tenants",
    "Tls",
    "UnrecoverableError",
    "Worker",
    "aio",
    "connect",
]
