"""The names of tenants, and the filters that choose jobs."""

from typing import TypedDict

from ._arguments import flag, text_name
from ._generated import job_pb2
from ._settings import refuse_options

TENANTS_VERSION = 16
PARKED_FILTER_VERSION = 17
_BYTES_MAX = 64


class JobFilter(TypedDict, total=False):
    """The keywords that filter `list`, `retry_all` and `remove_all`. A job must fit all that you pass."""

    tenant: str
    """Selects the jobs of this tenant. The empty name stands for the jobs without a tenant."""
    id_prefix: str
    """Selects the jobs whose `id` begins with this text."""
    error_contains: str
    """Selects the jobs whose last failure has a reason that contains this text."""
    parked: bool
    """Selects the jobs that are parked, or those that are not. Without it, `remove_all` leaves parked jobs alone."""


def tenant_name(name: str) -> str:
    """The cluster checks a name too, but the row of a transaction only after its commit."""
    if name != "" and len((name := text_name(name, "tenant")).encode()) > _BYTES_MAX:
        raise ValueError(f"the name of a tenant has at most {_BYTES_MAX} bytes")
    return name


def write_filter(function: str, given: JobFilter) -> job_pb2.JobFilter:
    """It refuses None, since a part that is None by mistake would choose the jobs of all tenants."""
    refuse_options(function, given.keys() - JobFilter.__optional_keys__)
    message = job_pb2.JobFilter()
    if "tenant" in given:
        message.tenant = tenant_name(given["tenant"])
    if "id_prefix" in given:
        message.id_prefix = text_name(given["id_prefix"], "id_prefix")
    if "error_contains" in given:
        message.error_contains = text_name(given["error_contains"], "error_contains")
    if "parked" in given:
        message.parked = flag(given["parked"], "parked")
    return message
