"""The options of a new job. Those that its entry stores as fields are generated from job.proto."""

import inspect
from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, fields
from datetime import datetime
from typing import Any

from ._arguments import Duration, milliseconds
from ._generated import job_pb2
from ._generated.job_options import EntryKeywords, EntryOptions
from ._settings import refuse_options


@dataclass(frozen=True, slots=True)
class NewJob(EntryOptions):
    """A job with its options, for `Queue.add_many` and `Job.children`. The options are those of `Queue.add`."""

    data: object
    """The job's data, which can be a dataclass, a pydantic model, or anything that JSON can hold."""
    _: KW_ONLY
    delay: Duration | None = None
    """The number of seconds for which the job is held back."""
    at: datetime | float | None = None
    """The time until which the job is held back, as a `datetime` with a time zone or a Unix time in seconds."""
    every: tuple[str, Duration | str] | None = None
    """The schedule by which the job is added again and again, as an `Every`."""
    skip_if_waiting: bool = False
    """Whether the schedule skips a run while its previous job is still waiting."""


class AddKeywords(EntryKeywords, total=False):
    delay: Duration | None
    at: datetime | float | None
    every: tuple[str, Duration | str] | None
    skip_if_waiting: bool


def write_entry_options(message: job_pb2.NewJob, job: NewJob) -> None:
    """Raises ValueError for a text that is not UTF-8."""
    for option in fields(EntryOptions):
        if not (value := getattr(job, option.name)):
            continue
        if message.DESCRIPTOR.fields_by_name[option.name].message_type:
            getattr(message, option.name).FromMilliseconds(milliseconds(value, option.name))
        else:
            setattr(message, option.name, value)


def check_keywords(function: str, known: Any, misplaced: tuple[object, ...], given: Any) -> None:
    """`known` is a TypedDict."""
    if misplaced:
        raise TypeError(
            f"{function}() takes only the data by position, and jobs have no name: use a queue for each kind of job, or"
            f" put the kind into the data. Options are keywords, as in {function}({{'kind': 'welcome'}}, id='ann')"
        )
    if given:
        refuse_options(function, [name for name in given if name not in known.__optional_keys__])


def showing_keywords[Method: Callable[..., Any]](known: Any) -> Callable[[Method], Method]:
    """Lists the keys of a TypedDict in the signature of a method that unpacks it, for `help` and for mocks."""

    def show(method: Method) -> Method:
        signature, make = inspect.signature(method), inspect.Parameter
        own = [each for each in signature.parameters.values() if each.kind != each.VAR_KEYWORD]
        options = [each for each in fields(NewJob) if each.name in known.__optional_keys__]
        own += [make(each.name, make.KEYWORD_ONLY, default=each.default, annotation=each.type) for each in options]
        vars(method)["__signature__"] = signature.replace(parameters=[*own, make("unknown", make.VAR_KEYWORD)])
        return method

    return show
