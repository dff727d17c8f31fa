"""Reads and redrives the dead letters of a queue."""

import math
from typing import Any

from ._arguments import decode
from ._errors import ReplyError
from ._generated import job_service_pb2 as wire
from ._job import DeadLetter, read_dead_letter
from ._link import Link
from ._partitions import Locator, split_entry
from ._settings import GROUP
from ._slots import companion

# One XGROUP REDRIVE moves and searches at most so many entries.
_REDRIVE_MOVES = 1000
_REDRIVE_SEARCHES = 10_000


async def read(link: Link, queue: Locator, group: str, count: int, after: str | None) -> list[DeadLetter]:
    after, first = (None, None) if after is None else split_entry(after)
    keys, settings = await _survey(link, queue, group)
    if after is not None and first not in (range(len(keys)) or [None]):
        raise ValueError("after must be the id of a dead letter of this queue")
    if not keys:
        return await _read_stream(link, queue.key, group, settings, count, after, "")
    letters: list[DeadLetter] = []
    for index in range(first or 0, len(keys)):
        if wanted := count - len(letters):
            settings = await _group_settings(link, keys[index], group)
            letters += await _read_stream(link, keys[index], group, settings, wanted, after, f"@{index}")
            after = None
    return letters


async def redrive(link: Link, queue: Locator, group: str, wanted: float) -> int:
    keys, settings = await _survey(link, queue, group)
    name, dead = decode(queue.key), settings.get("dead", 0)
    if keys and group == GROUP:
        found = await queue.ask("Describe", wire.JobServiceDescribeRequest(queue=name), wire.JobServiceDescribeResponse)
        dead = found.counts.dead
    elif keys:  # older nodes do not count the dead jobs of further groups in Describe
        dead = sum([(await _group_settings(link, key, group)).get("dead", 0) for key in keys])

    async def move(count: int) -> int:
        if not keys:
            return int(await link.ask("XGROUP", "REDRIVE", queue.key, group, "COUNT", count))
        request = wire.JobServiceRedriveRequest(queue=name, group=group, count=count)
        return (await queue.ask("Redrive", request, wire.JobServiceRedriveResponse)).count

    most, moved = int(min(wanted, dead)), 0
    searches = math.ceil(dead / _REDRIVE_SEARCHES)
    while moved < most and searches:
        moved += (some := await move(min(most - moved, _REDRIVE_MOVES)))
        searches -= not some
    return moved


async def _survey(link: Link, queue: Locator, group: str) -> tuple[tuple[bytes, ...], dict[str, Any]]:
    """The keys of the partitions, or else the settings of the group. Reads would not notice stale keys."""
    await queue.declare()
    try:
        return (), await _group_settings(link, queue.key, group)
    except ReplyError as error:
        if error.code != "WRONGTYPE":
            raise
        return (await queue.after(error)).keys, {}


async def _read_stream(
    link: Link, key: bytes, group: str, settings: dict[str, Any], count: int, after: str | None, suffix: str
) -> list[DeadLetter]:
    stream = settings.get("deadletter") or companion(key, b"dead:" + group.encode())
    letters: list[DeadLetter] = []
    page = count
    while len(letters) < count:
        try:
            rows = await link.ask("XRANGE", stream, "-" if after is None else f"({after}", "+", "COUNT", page)
        except ReplyError as error:
            if page == 1 or error.reason != "REPLY_TOO_LARGE":
                raise
            page = math.ceil(page / 8)
            continue
        if not rows:
            break
        for notes, letter in (read_dead_letter(letter_id, words, suffix) for letter_id, words in rows):
            if (notes.get("@key"), notes.get("@group")) == (decode(key), group):  # groups may share the stream
                letters.append(letter)
        after = rows[-1][0]
    return letters[:count]


async def _group_settings(link: Link, key: bytes, group: str) -> dict[str, Any]:
    """`workers` has none before its first worker has started. Any other group that is missing may be misspelt."""
    try:
        reply = await link.ask("XINFO", "SETTINGS", key, group)
    except ReplyError as error:
        if group == GROUP and _is_missing(error):
            return {}
        raise
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


def _is_missing(error: ReplyError) -> bool:
    """Whether it says that the stream or its group does not exist."""
    return error.reason in ("NOGROUP", "NO_SUCH_KEY", "NO_SUCH_STREAM")
