"""The cells that earlier runs have passed, from which an attempt answers its calls (docs/reference/job-service.md)."""

import zlib
from collections.abc import Iterable

from ._generated.work_pb2 import CellRequest, RecappedCell

PAGE_CALL = 0
"""No call of a handler has this number."""
NEVER_STORED = "@cancelled:"
"""The names of the steps that only keep a job from parking begin with this."""


class Recap:
    """Only the thread of the loop may use it."""

    def __init__(self, token: str) -> None:
        self.is_listed = False
        self.is_under_way = False
        """The last call that went anywhere was answered from here, and further recorded ones are likely to follow."""
        self._token = token
        self._cells: dict[str, RecappedCell] = {}  # those that are not used yet
        self._newest = ""
        self._wanted: set[str] = set()  # the cells whose answers have been asked for
        self._failed: set[str] = set()  # the failed children that were answered here, whose errors are stored already
        self._used: list[str] = []  # the names that the node has not been told

    def page_request(self, name: str) -> CellRequest:
        self._wanted.add(name)
        return CellRequest(token=self._token, call=PAGE_CALL, name=name, recap=True, recapped=self.take_used())

    def take_page(self, cells: Iterable[RecappedCell]) -> None:
        if not self.is_listed:
            self._cells = {cell.name: cell for cell in cells}
            self._newest = next(reversed(self._cells), "")
            self.is_listed, self.is_under_way = True, bool(self._cells)
            return
        for cell in cells:
            if cell.HasField("answer") and (listed := self._cells.get(cell.name)):
                # A message keeps its whole frame in memory, so the answer must not become a part of the first one.
                cell.kind, cell.after, cell.beside = listed.kind, listed.after, listed.beside
                self._cells[cell.name] = cell

    def is_urgent(self, request: CellRequest) -> bool:
        """Returns whether the node must have the request before any further call ends."""
        return request.name.startswith(NEVER_STORED) or any(each.name not in self._failed for each in request.caught)

    def has(self, request: CellRequest) -> bool:
        return request.name in self._cells

    def next_for(self, request: CellRequest) -> RecappedCell | None:
        """Returns the cell if it is its turn. One without an answer is returned only until its page is asked for."""
        cell = self._cells.get(request.name)
        if cell is None or cell.after in self._cells:
            return None
        is_coming = cell.HasField("answer") or cell.name not in self._wanted
        return cell if is_coming and cell.kind == _kind_of(request) else None

    def use(self, cell: RecappedCell) -> None:
        del self._cells[name := cell.name]
        self._used.append(name)
        if cell.answer.children.failure:
            self._failed.add(name)
        self.is_under_way = name != self._newest

    def release(self, request: CellRequest) -> None:
        """The request goes to the node."""
        request.recapped.extend(self.take_used())
        self._cells.pop(request.name, None)
        self.is_under_way = False

    def take_used(self) -> list[str]:
        used, self._used = self._used, []
        return used


def _kind_of(request: CellRequest) -> str:
    if (kind := request.WhichOneof("kind")) != "children":
        return "" if request.failed else kind or ""
    digest = 0
    for job in request.children.jobs:
        digest = zlib.crc32(job.data, zlib.crc32(b"%d" % len(job.data), digest))
    return f"children {len(request.children.jobs)} {digest} {request.children.queue}"
