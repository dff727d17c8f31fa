"""Writes a job, a signal or a removal as a row of an outbox table, on the caller's own connection to PostgreSQL."""

import contextlib
import inspect
import json
import re
import uuid
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from . import _json
from ._adding import Adder
from ._arguments import text_name
from ._calls import complete
from ._generated.job_options import FURTHER_FIELDS_MAX, OPTION_OF_FIELD
from ._job_info import JobInfo
from ._job_name import JobName, require_workers, tenant_of
from ._middleware import Adding, Chain, OpenAdding
from ._new_job import NewJob
from ._partitions import Locator
from ._router import Added
from ._settings import arrival

TABLE = "slotcast_outbox"
_TABLE_NAME = re.compile(r"(?:[\w-]{1,63}\.)?[\w-]{1,50}", re.ASCII)
_TYPES = {"data": "json", "run_at": "timestamptz", "options": "json"}
_ROW_BYTES_MAX = 16 * 2**20
_PARTITIONS_MAX = 64
_SIGNAL_NAME_BYTES_MAX, _SIGNAL_BYTES_MAX = 256, 2**20
_NEEDS_AIO = "an asynchronous connection needs a queue of slotcast.aio.connect()"

Row = dict[str, str | None]


class Transaction:
    """The caller's connection. Its driver is recognized by name, so that none has to be installed."""

    def __init__(self, db: Any, table: str) -> None:
        if not isinstance(table, str) or not _TABLE_NAME.fullmatch(table):
            raise ValueError("table must be NAME or SCHEMA.NAME, of letters, digits, _ and -, with at most 50 in NAME")
        if hasattr(db, "acquire") or not (hasattr(db, "execute") or hasattr(db, "cursor")):
            raise TypeError(
                "the first argument must be the connection, cursor or session that runs the transaction,"
                f" not {type(db).__name__}"
            )
        self._db, self._table = db, '"' + table.replace(".", '"."') + '"'
        self._packages = {each.__module__.partition(".")[0] for each in type(db).__mro__}
        self.is_async = "asyncpg" in self._packages or inspect.iscoroutinefunction(getattr(db, "execute", None))

    def insert(self, row: Row) -> object:
        """Returns an awaitable if the driver is asynchronous."""
        db, values = self._db, [*row.values()]
        if "sqlalchemy" in self._packages:
            return db.execute(__import__("sqlalchemy").text(self._statement(row, ":{name}")), row)
        if "asyncpg" in self._packages:
            return db.execute(self._statement(row, "${number}"), *values)
        cursors = getattr(getattr(db, "cursor_factory", type(db)), "__mro__", ())
        is_raw = any(each.__name__ in ("RawCursor", "AsyncRawCursor") for each in cursors)
        statement = self._statement(row, "${number}" if is_raw else "%s")
        if hasattr(db, "execute"):
            return db.execute(statement, values)
        with contextlib.closing(db.cursor()) as cursor:
            return cursor.execute(statement, values)

    def insert_blocking(self, row: Row) -> None:
        if self.is_async:
            raise TypeError(_NEEDS_AIO)
        if inspect.iscoroutine(result := self.insert(row)):  # a wrapper has hidden that it is asynchronous
            result.close()
            raise TypeError(_NEEDS_AIO)

    async def insert_async(self, row: Row) -> None:
        await complete(self.insert(row))

    def _statement(self, row: Row, mark: str) -> str:
        """Each parameter has the type text, since some drivers would encode the value for a `json` once more."""
        marks = []
        for number, name in enumerate(row, 1):
            text = f"CAST({mark.format(name=name, number=number)} AS text)"
            marks.append(f"CAST({text} AS {_TYPES[name]})" if name in _TYPES else text)
        return f"INSERT INTO {self._table} ({', '.join(row)}) VALUES ({', '.join(marks)})"


class Insertion:
    """Serves one call of `add_in_transaction`. It needs neither the cluster nor the client's loop."""

    def __init__(self, chain: Chain, queue: str, of_queue: dict[str, int | None], adder: Adder, job: NewJob) -> None:
        self._chain, self._queue, self._of_queue, self._adder, self._job = chain, queue, of_queue, adder, job
        self._id = text_name(job.id or str(uuid.uuid4()), "id")

    def run(self, transaction: Transaction) -> str:
        if transaction.is_async:
            raise TypeError(_NEEDS_AIO)
        with self._in_middleware() as row:
            transaction.insert_blocking(row)
        return self._id

    async def run_async(self, transaction: Transaction) -> str:
        with self._in_middleware() as row:
            await transaction.insert_async(row)
        return self._id

    @contextlib.contextmanager
    def _in_middleware(self) -> Iterator[Row]:
        around = OpenAdding(adding := Adding(self._queue, self._job, address=self._chain.address))
        try:
            around.enter(self._chain)
            yield around.context.run(self._row, adding.fields)
        except BaseException as error:
            around.leave(error)
            raise
        adding.added = Added(self._id, False)
        adding.added.id, adding.added.tenant = self._id, self._job.tenant
        around.leave(None)

    def _row(self, of_middleware: dict[str, str]) -> Row:
        """Refuses what would abort the transaction, and what is too large for the relay."""
        job, (_, words) = self._job, self._adder.words_of(self._job, of_middleware)
        options: dict[str, Any] = {key: value for key, value in self._of_queue.items() if value is not None}
        for field, word in zip(words[2::2], words[3::2], strict=True):
            name = text_name(field, "the name of a field")
            text = text_name(word, f"the field {name!r}") if word else ""
            if name in OPTION_OF_FIELD:
                key, read = OPTION_OF_FIELD[name]
                options[key] = read(text)
            else:
                options.setdefault("fields", {})[name] = text
        if len(options.get("fields", ())) > FURTHER_FIELDS_MAX:
            raise ValueError(f"a job may have {FURTHER_FIELDS_MAX} additional fields")
        if options.get("unique", "unfinished") != "unfinished":
            raise ValueError(f"unique is {options['unique'][:40]!r}, and can only be 'unfinished'")
        options.pop("id", None)
        order, run_at = options.pop("order", None), None
        match arrival(job.delay, job.at, job.every):
            case [b"DELAY", ms]:
                options["delayMs"] = int(ms)
            case [b"AT", ms]:
                run_at = (datetime.fromtimestamp(0, UTC) + timedelta(milliseconds=int(ms))).isoformat()
            case [b"EVERY", schedule, word]:
                rule = int(word) if word.isdigit() else text_name(word, "the rule of every")
                options["every"] = {"name": text_name(schedule, "the name of every"), "rule": rule}
        if job.skip_if_waiting:
            options["skipIfWaiting"] = True
        row = {"queue": self._queue, "data": words[1].decode(), "id": self._id, "order_key": order, "run_at": run_at}
        return _completed(row, options)


def signal_row(queue: Locator, job: JobName, tenant: str | None, name: str, value: object) -> Row:
    """The cluster checks the name and the value too, but only after the commit."""
    if len((name := text_name(name, "the name of a signal")).encode()) > _SIGNAL_NAME_BYTES_MAX:
        raise ValueError(f"the name of a signal has at most {_SIGNAL_NAME_BYTES_MAX} bytes")
    data = _json.dump(value, "the value of the signal", _SIGNAL_BYTES_MAX).decode()
    return _row_about(queue, job, tenant, data, {"signal": name})


def removal_row(queue: Locator, job: JobName, tenant: str | None) -> Row:
    return _row_about(queue, job, tenant, "null", {"remove": True})


def _row_about(queue: Locator, job: JobName, tenant: str | None, data: str, options: dict[str, Any]) -> Row:
    require_workers(job, "can be reached through the outbox")
    id = text_name((job.id or job.entry_id) if isinstance(job, Added | JobInfo) else job, "id")
    if tenant := tenant_of(job, tenant):
        options["tenant"] = tenant
    if queue.declared is not None:
        options["partitions"] = queue.declared
    return _completed({"queue": text_name(queue.key, "the name of a queue"), "data": data, "id": id}, options)


def _completed(row: Row, options: dict[str, Any]) -> Row:
    """Adds the options, and checks what all kinds of rows have."""
    if options.get("partitions", 1) > _PARTITIONS_MAX:
        raise ValueError(f"a queue has at most {_PARTITIONS_MAX} partitions")
    for what, column in ("the name of a queue", "queue"), ("id", "id"), ("order", "order_key"):
        if "\0" in (row.get(column) or ""):
            raise ValueError(f"{what} has a NUL character, which PostgreSQL cannot store")
    if options:  # a table of release 0.5 lacks this column
        row["options"] = json.dumps(options, ensure_ascii=False, separators=(",", ":"))
    if (size := sum(len(text.encode()) for text in row.values() if text)) > _ROW_BYTES_MAX:
        raise ValueError(f"the job has {size} bytes, and the limit is {_ROW_BYTES_MAX}")
    return row
