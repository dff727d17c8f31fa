"""Entries for one stream that travel as one command, and what its reply means for each."""

import asyncio
import copy
from collections.abc import Sequence

from ._command import value_of
from ._errors import ReplyError
from ._generated.reply_pb2 import Reply
from ._producer import WRITE_LOAD_MAX, Producer
from ._progress import Progress, in_doubt
from ._session import Attempt

ENTRIES_MAX = 512
BATCH_VERSION = 15
TABLE_VERSION = 16

Head = tuple[bytes, ...]
"""The words of XADD between its key and its fields."""


class Entry:
    """One caller's XADD. `outcome` gets the reply or the error, both as its result."""

    __slots__ = ("expires", "fields", "head", "outcome", "size")
    unstored = 1
    order: bytes | None = None
    has_id = False
    """It is a job with an `id`, so its head has JOB."""
    load = 1
    """The room that its reply takes in the memory of a shard, in units of 32 bytes."""
    is_patient = False
    """Its deadline starts again whenever its lane makes progress."""

    def __init__(self, head: Head, fields: list[bytes], size: int, outcome: asyncio.Future[object]) -> None:
        self.expires = 0.0
        self.head = head
        self.fields = fields
        self.size = size
        self.outcome = outcome

    def is_withdrawn(self) -> bool:
        """Whether it should stay unsent, where that is still possible."""
        return self.outcome.done()

    def on_withdrawn(self) -> None:
        """It has left its lane, and was not stored unless its caller is in doubt already."""

    def end(self, outcome: object) -> None:
        if not self.outcome.done():
            self.outcome.set_result(outcome)


class Batch:
    """Has one mark, under which only its AFTER may change."""

    __slots__ = ("_head", "_is_many", "_producer", "attempt", "entries", "is_ordered", "mark", "progress", "size")

    def __init__(
        self, entries: list[Entry], size: int, progress: Progress, producer: Producer, version: int, is_first: bool
    ) -> None:
        self.entries = entries
        self.size = size
        self.progress = progress
        self.is_ordered = version >= BATCH_VERSION
        """The cluster has XADDMANY, so a later batch can name this one."""
        self.attempt: Attempt | None = None
        self._is_many = self.is_ordered and (len(entries) > 1 or not is_first)
        self._producer = producer
        self._head = head = entries[0].head
        if entries[0].has_id and version >= TABLE_VERSION:
            at = head.index(b"JOB") + 2
            self._head = (*head[:at], b"TABLE", *head[at:])
        # A KiB counts as an entry, to bound the bytes in flight.
        load = max(sum([entry.load for entry in entries]), size // 1024)
        self.mark = progress.mark = producer.take(min(load, WRITE_LOAD_MAX))

    @property
    def is_unstored(self) -> bool:
        """Whether it is certain that no attempt so far can store it."""
        return not self.progress.doubt_since and not (self.attempt and self.attempt.sent_at)

    def argv(self, key: bytes, before: Batch | None) -> list[bytes]:
        head = self._head
        if not self._is_many:
            return [b"XADD", key, *head, *self.entries[0].fields]
        after = (b"AFTER", b"%d" % before.mark.sequence) if before else ()
        argv = [b"XADDMANY", key, b"%d" % len(self.entries), *after, *head]
        count, pairs = 0, b""
        for entry in self.entries:
            if len(fields := entry.fields) != count:
                count, pairs = len(fields), b"%d" % (len(fields) // 2)
            argv.append(pairs)
            argv += fields
        return argv

    def is_early(self, outcome: object) -> bool:
        """Whether the refusal comes from a node that has yet to learn of the cluster's version."""
        is_new = self._is_many or self._head != self.entries[0].head
        return is_new and isinstance(outcome, ReplyError) and outcome.reason == "NOT_UPGRADED"

    def stop(self) -> None:
        """It will not be sent again under its mark."""
        if self.attempt:
            self.progress.abandon(self.attempt)
            self.attempt = None
        self._producer.finish(self.mark)

    def tell_outcome(self) -> None:
        outcome, count = self.progress.outcome, len(self.entries)
        value = value_of(outcome, False) if isinstance(outcome, Reply) else outcome
        if self._is_many and isinstance(value, list):
            if len(values := _expand(value)) != count:
                values = [in_doubt(ValueError(f"the reply is for {len(values)} of {count} entries"))] * count
        else:
            # Each `raise` of a shared error would add to its traceback.
            values = [value, *(copy.copy(value) for _ in range(count - 1))]
        for entry, each in zip(self.entries, values, strict=True):
            entry.end(each)


def _expand(runs: Sequence[object]) -> list[object]:
    """A run is a count and the first of so many replies, whose IDs rise by one."""
    values: list[object] = []
    for count, first in zip(runs[::2], runs[1::2], strict=False):
        if count == 1 or not isinstance(count, int):
            values.append(first)
            continue
        time, _, number = str(first[0] if isinstance(first, list) else first).rpartition("-")
        ids = [f"{time}-{each}" for each in range(int(number), int(number) + count)]
        values += [[id, first[1]] for id in ids] if isinstance(first, list) else ids
    return values
