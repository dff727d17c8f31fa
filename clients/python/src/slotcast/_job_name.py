"""How callers name a job, and which selector then finds it."""

import re
from collections.abc import Awaitable, Callable

from ._arguments import text_name
from ._errors import ReplyError
from ._generated.job_pb2 import JobSelector
from ._job_info import JobInfo
from ._partitions import split_entry
from ._router import Added
from ._settings import GROUP
from ._tenants import tenant_name

JobName = str | Added | JobInfo


def group_of(job: JobName, group: str | None) -> str:
    """A `JobInfo` brings its group along, since its entry may name another job in another group."""
    own = job.group if isinstance(job, JobInfo) else None
    if group is None:
        return own or GROUP
    if (group := text_name(group, "group")) != (own or group):
        raise ValueError(f"the job belongs to the group {own!r}, not to {group!r}: name it by its id instead")
    return group


def require_workers(job: JobName, what: str) -> None:
    if (group := group_of(job, None)) != GROUP:
        raise ValueError(f"only the group {GROUP!r} {what}, and this job is one of {group!r}")


def tenant_of(job: JobName, tenant: str | None) -> str | None:
    """An object brings its tenant along."""
    own = job.tenant if isinstance(job, Added | JobInfo) else None
    if tenant is not None and (tenant := tenant_name(tenant)) != (own or tenant):
        raise ValueError(f"the job belongs to the tenant {own!r}, not to {tenant!r}")
    return own or tenant or None


async def selector_of(
    job: JobName, tenant: str | None, get: Callable[[JobSelector], Awaitable[JobInfo | None]]
) -> JobSelector:
    """The broker takes a text as an `id`, or else as an entry.

    An object's entry changes when its job moves, and its `id` may since have been given to another job. So the `id`
    counts only if the job that has it now can be the same one.
    """
    if not isinstance(job, Added | JobInfo):
        return JobSelector(id=text_name(job, "id"), tenant=tenant)
    if isinstance(job, JobInfo) and job.schedule:
        return JobSelector(schedule=job.schedule)
    if job.id:
        try:
            holder = await get(by_id := JobSelector(id=text_name(job.id, "id"), tenant=tenant))
        except ValueError:  # an id that is not UTF-8 fits no selector
            holder = None
        except ReplyError as error:
            if error.code != "NOPERM":  # a user may have the right to change jobs, and none to read them
                raise
            holder = None
        if holder and _can_be_same(job, holder):
            return by_id
    return JobSelector(entry=job.entry_id)


def _can_be_same(job: Added | JobInfo, holder: JobInfo) -> bool:
    """A job never changes its partition, and none of its entries is older than its add."""
    if split_entry(job.entry_id)[1] != split_entry(holder.entry_id)[1]:
        return False
    if not holder.added_at:
        return True
    if isinstance(job, JobInfo) and job.added_at:
        return holder.added_at <= job.added_at
    entry_ms = re.search(r"(\d+)-\d+(@\d+)?$", job.entry_id)
    return entry_ms is not None and round(holder.added_at.timestamp() * 1000) <= int(entry_ms[1])
