"""Writes the children of a job into a request, by the same code as `add`."""

from ._adding import Adder
from ._arguments import Name, decode, encode, name_of, text_name
from ._generated import job_pb2
from ._generated.job_options import FURTHER_FIELDS_MAX, OWN_FIELDS
from ._generated.work_pb2 import NewChildren
from ._job import Format
from ._link import Link
from ._middleware import Adding, OpenAdding
from ._new_job import NewJob, write_entry_options
from ._partitions import Locator
from ._settings import arrival
from ._waits import QueueHandle

_QUEUE = "the queue of the children"


def write_children(message: NewChildren, link: Link, queue: QueueHandle | Name, jobs: list[NewJob]) -> None:
    """A queue that is given by its name belongs to the client of `link`."""
    if hasattr(handle := getattr(queue, "_core", queue), "_locator"):
        link, locator, format = (getattr(handle, name) for name in ("_link", "_locator", "_format"))
        if remember_ms := getattr(handle, "_remember_ms", None):
            message.remember.FromMilliseconds(remember_ms)
    elif isinstance(queue, str | bytes):
        locator, format = Locator(link.directory, name_of(queue, _QUEUE), None), Format(None, link.propagator)
    else:
        raise TypeError(f"{_QUEUE} must be a queue or its name, not {type(queue).__name__}")
    message.queue = name = text_name(locator.key, _QUEUE)
    if locator.declared is not None:
        message.partitions = locator.declared
    adder, chain = Adder(link, locator, format, None, False), link.middleware
    for index, job in enumerate(jobs):
        around = OpenAdding(Adding(name, job := adder.capture(job), address=chain.address))
        try:
            around.enter(chain)
            _, fields = around.context.run(adder.words_of, job, around.adding.fields)
            _write(message.jobs.add(), job, fields)
        except BaseException as error:
            error.add_note(f"in the child at index {index}")
            around.leave(error)
            raise
        around.leave(None)


def continue_trace(message: NewChildren, parent: dict[str, str]) -> None:
    """The trace goes on also if this worker records none, or its handler has not made the job's context active."""
    if "traceparent" not in parent:
        return
    trace = {name.encode(): encode(parent[name]) for name in ("tracestate", "traceparent") if name in parent}
    for child in message.jobs:
        has_own = any(each.name in (b"traceparent", b"tracestate") for each in child.fields)
        if not has_own and len(child.fields) + len(trace) <= FURTHER_FIELDS_MAX:
            for name, value in trace.items():
                child.fields.add(name=name, value=value)


def _write(message: job_pb2.NewJob, job: NewJob, fields: list[bytes]) -> None:
    """It also writes the options that a child cannot have, so that the broker refuses them."""
    message.data = fields[1]
    write_entry_options(message, job)
    match arrival(job.delay, job.at, job.every):
        case [b"DELAY", ms]:
            message.delay.FromMilliseconds(int(ms))
        case [b"AT", ms]:
            message.at.FromMilliseconds(int(ms))
        case [b"EVERY", name, _]:
            message.every.name = name
    for name, value in zip(fields[2::2], fields[3::2], strict=True):
        if decode(name) not in OWN_FIELDS:
            message.fields.add(name=name, value=value)
