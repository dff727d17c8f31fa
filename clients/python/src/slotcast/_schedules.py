"""Adds a recurring job to a queue with partitions. Only JobService removes its namesakes from the other partitions."""

import asyncio
import math

from ._arguments import text_name
from ._errors import ClosedError, DeadlineError, ReplyError
from ._generated import job_pb2
from ._generated.job_service_pb2 import JobServiceAddRequest, JobServiceAddResponse
from ._job_service import ask
from ._new_job import NewJob, write_entry_options
from ._partitions import Locator
from ._progress import in_doubt
from ._retry import Backoff, is_passing


def message_of(job: NewJob, data: bytes, name: bytes, rule: bytes) -> job_pb2.NewJob | None:
    """Returns None for a job with a text that is not UTF-8, which only XADD can take."""
    try:
        message = job_pb2.NewJob(data=data, every={"name": name}, skip_if_waiting=job.skip_if_waiting)
        if rule.isdigit():
            message.every.interval.FromMilliseconds(int(rule))
        else:
            message.every.cron = rule.decode()
        write_entry_options(message, job)
    except ValueError:
        return None
    return message


async def add_schedule(queue: Locator, job: job_pb2.NewJob, expires: float) -> str:
    """It needs no producer's mark, since adding the same schedule again changes nothing."""
    name = text_name(queue.key, "the name of a queue")
    request = JobServiceAddRequest(queue=name, jobs=[job], partitions=queue.declared, was_partitioned=True)
    loop, backoff, is_in_doubt = asyncio.get_running_loop(), Backoff(), False
    while True:
        left = None if expires == math.inf else expires - loop.time()
        try:
            [added] = (await ask(queue.route(), "Add", request, JobServiceAddResponse, left)).jobs
            if not added.HasField("error"):
                return added.entry
            if not is_passing(error := added.error):
                raise ReplyError(error.text, reason=error.reason)
            is_in_doubt |= error.code == "INDOUBT"
            await asyncio.sleep(min(error.retry_delay.ToMilliseconds() / 1000 + backoff.next(), expires - loop.time()))
            if loop.time() >= expires:
                raise DeadlineError(f"the deadline passed: {error.text}")
        except (DeadlineError, ClosedError) as end:
            raise (in_doubt(end) if is_in_doubt else end) from None
