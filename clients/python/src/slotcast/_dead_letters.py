"""Reads and redrives the dead letters of a queue."""

import math
from typing import Any

from ._arguments import decode, text_name
from ._errors import ReplyError
from ._generated.job_service_pb2 import JobServiceRedriveRequest, JobServiceRedriveResponse
from ._job import DeadLetter, read_dead_letter
from ._link import Link
from ._partitions import Locator, split_entry
from ._settings import GROUP
from ._slots import companion

_PAGES_VERSION = 15
# One XGROUP REDRIVE moves and searches at most so many entries.
_REDRIVE_MOVES = 1000
_REDRIVE_SEARCHES = 10_000


async def read(link: Link, queue: Locator, group: str, count: int, after: str | None) -> list[DeadLetter]:
    after, first = (None, None) if after is None else split_entry(after)
    streams = await _streams(link, queue, group)
    if after is not None and first not in streams:
        raise ValueError("after must be the id of a dead letter of this queue")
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
    await queue.declare()
    moved = 0
    try:
        name = text_name(queue.key, "the name of a queue")
        await link.require_version(_PAGES_VERSION, "a redrive in pages")
        request = JobServiceRedriveRequest(queue=name, group=group, page_token="")
        while moved < wanted:
            request.count = int(min(wanted - moved, _REDRIVE_MOVES))
            # A token bounds only the stream that it names. Without a bound, a repetition would take the jobs that have
            # died again. It also moves a further page, which a caller's count does not allow.
            is_bounded = request.page_token and split_entry(request.page_token)[1] is None and wanted == math.inf
            ends_doubt = (lambda _: True) if is_bounded else None
            page = await queue.ask("Redrive", request, JobServiceRedriveResponse, ends_doubt=ends_doubt)
            moved, request.page_token = moved + page.count, page.next_page_token
            if not page.next_page_token:
                break
        return moved
    except ReplyError as error:
        if moved or (error.code != "NOPERM" and error.reason != "NOT_UPGRADED"):
            raise
    except ValueError:
        pass  # a name that is not UTF-8 fits no request
    # A job that dies again comes behind those that its stream has now, so the count leaves it out.
    for key, settings in (await _streams(link, queue, group)).values():
        dead = settings.get("dead", 0)
        most, searches = min(wanted, moved + dead), math.ceil(dead / _REDRIVE_SEARCHES)
        while moved < most and searches:
            some = await link.ask("XGROUP", "REDRIVE", key, group, "COUNT", min(most - moved, _REDRIVE_MOVES))
            moved, searches = moved + some, searches - (not some)
    return moved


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
