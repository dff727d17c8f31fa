"""Reads and redrives the dead letters of a queue."""

import math
from typing import Any

from ._arguments import decode
from ._errors import ReplyError, log
from ._generated.job_service_pb2 import JobServiceRedriveRequest, JobServiceRedriveResponse
from ._job import DeadLetter, read_dead_letter
from ._link import Link
from ._partitions import Locator, split_entry
from ._settings import GROUP
from ._slots import companion

_PAGES_VERSION = 15
_SUPERSEDED_VERSION = 17
# One XGROUP REDRIVE moves and searches at most so many entries.
_REDRIVE_MOVES = 1000
_REDRIVE_SEARCHES = 10_000


async def read(link: Link, queue: Locator, group: str, count: int, after: str | None) -> list[DeadLetter]:
    after, first = (None, None) if after is None else split_entry(after)
    streams = await _streams(link, queue, group)
    if after is not None and first not in streams:
        raise ValueError("after must be the id of an item that dead_letters has returned for this queue")
    letters: list[DeadLetter] = []
    page = count
    for index, (key, settings) in list(streams.items())[first or 0 :]:
        stream = settings.get("deadletter") or companion(key, b"dead:" + group.encode())
        while len(letters) < count:
            try:
                rows = await link.ask("XRANGE", stream, "-" if after is None else f"({after}", "+", "COUNT", page)
            except ReplyError as error:
                if page == 1 or error.reason != "REPLY_TOO_LARGE":
                    raise
                page = math.ceil(page / 8)
                continue
            if not (after := rows[-1][0] if rows else None):
                break
            for letter_id, words in rows:
                notes, letter = read_dead_letter(letter_id, words, "" if index is None else f"@{index}")
                if (notes.get("@key"), notes.get("@group")) == (decode(key), group):  # groups may share the stream
                    letters.append(letter)
    return letters[:count]


async def redrive(link: Link, queue: Locator, group: str, wanted: float) -> int:
    streams = await _streams(link, queue, group)  # its answers tell the cluster version
    moved, superseded, token = 0, 0, ""
    if (link.cluster.version or 0) >= _PAGES_VERSION:
        while moved < wanted and any(settings for _, settings in streams.values()):
            count = int(min(wanted - moved, _REDRIVE_MOVES))
            if None in streams:  # a command's mark carries it through a failover, where JobService ends in doubt
                words = ("XGROUP", "REDRIVE", queue.key, group, "COUNT", count, "CURSOR", token or "0")
                further = ["WITHSUPERSEDED"] if (link.cluster.version or 0) >= _SUPERSEDED_VERSION else []
                token, some, *left = await link.ask(*words, *further)
            else:
                request = JobServiceRedriveRequest(queue=decode(queue.key), group=group, count=count, page_token=token)
                page = await queue.ask("Redrive", request, JobServiceRedriveResponse)
                token, some, left = page.next_page_token, page.count, [page.superseded]
            moved, superseded = moved + some, superseded + sum(left)
            if token in ("", "0"):
                break
        warn_of_superseded(queue.key, superseded)
        return moved
    # A job that dies again comes behind those that its stream has now, so the count leaves it out.
    for key, settings in streams.values():
        dead = settings.get("dead", 0)
        most, searches = min(wanted, moved + dead), math.ceil(dead / _REDRIVE_SEARCHES)
        while moved < most and searches:
            some = await link.ask("XGROUP", "REDRIVE", key, group, "COUNT", min(most - moved, _REDRIVE_MOVES))
            moved, searches = moved + some, searches - (not some)
    return moved


def warn_of_superseded(queue: bytes, count: int) -> None:
    if count:
        log.warning("%d dead jobs of %r were not retried, since newer jobs have their ids", count, decode(queue))


async def _streams(link: Link, queue: Locator, group: str) -> dict[int | None, tuple[bytes, dict[str, Any]]]:
    """Returns each partition's key with the group's settings. The number of a plain queue's only stream is None."""
    await queue.declare()
    try:
        return {None: (queue.key, await _group_settings(link, queue.key, group))}
    except ReplyError as error:
        if error.code != "WRONGTYPE":
            raise
        keys = (await queue.after(error)).keys
    return {index: (key, await _group_settings(link, key, group)) for index, key in enumerate(keys)}


async def _group_settings(link: Link, key: bytes, group: str) -> dict[str, Any]:
    """`workers` has none before its first worker has started. Any other group that is missing may be misspelt."""
    try:
        reply = await link.ask("XINFO", "SETTINGS", key, group)
    except ReplyError as error:
        if group == GROUP and error.reason in ("NOGROUP", "NO_SUCH_KEY", "NO_SUCH_STREAM"):
            return {}
        raise
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))
