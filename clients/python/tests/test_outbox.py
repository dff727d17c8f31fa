"""`add_in_transaction`, with the real drivers. These tests need PostgreSQL in DATABASE_URL, and SLOTCAST_BIN."""

import asyncio
import contextlib
import dataclasses
import os
import subprocess
import threading
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from importlib import import_module
from typing import Any
from wsgiref.simple_server import make_server

import pytest
from opentelemetry.trace import SpanKind
from support import until
from test_tracing import Spans

import slotcast
from slotcast._generated.job_options import OPTION_OF_FIELD, EntryOptions

# The library knows the drivers only by their methods, and mypy would take long to read them.
asyncpg, psycopg, psycopg2, orm, aio_orm, sqlalchemy = map(
    import_module, ("asyncpg", "psycopg", "psycopg2", "sqlalchemy.orm", "sqlalchemy.ext.asyncio", "sqlalchemy")
)
NOWHERE = "127.0.0.1:1"
DATA = {"text": "it's 100%s :name $1 \0 ü", "large": 2**70}


class Tenants(slotcast.Middleware):
    def __init__(self, **fields: str) -> None:
        self.fields, self.seen = fields, list[object]()

    @contextlib.contextmanager
    def adding(self, adding: slotcast.Adding, /) -> Iterator[None]:
        adding.fields.update(self.fields)
        yield

    @contextlib.contextmanager
    def handling(self, handling: slotcast.Handling, /) -> Iterator[None]:
        self.seen.append(handling.fields["tenant"])
        yield


@pytest.fixture(scope="module")
def url() -> str:
    url = os.environ.get("DATABASE_URL") or pytest.skip("DATABASE_URL is not set")
    with psycopg.connect(url) as db:
        db.execute(subprocess.check_output([os.environ["SLOTCAST_BIN"], "outbox", "schema"], text=True))
    return url.replace("postgres://", "postgresql://")


@pytest.fixture
def db(url: str) -> Iterator[Any]:
    with psycopg.connect(url, row_factory=psycopg.rows.dict_row) as db:
        yield db
        db.execute("DELETE FROM slotcast_outbox")


@pytest.fixture
def mail() -> Iterator[slotcast.Queue[Any]]:
    with slotcast.connect(NOWHERE, lazy=True) as client:
        yield client.queue("mail")


def rows(db: Any, columns: str = "id, data") -> list[tuple[Any, ...]]:
    return [tuple(row.values()) for row in db.execute(f"SELECT {columns} FROM slotcast_outbox ORDER BY position")]


def engine_of(url: str, make: Any = sqlalchemy.create_engine, driver: str = "psycopg") -> Any:
    return make(url.replace(":", f"+{driver}:", 1), poolclass=sqlalchemy.NullPool)


BLOCKING: dict[str, Callable[[str], Any]] = {
    "psycopg": psycopg.connect,
    "psycopg raw": lambda url: psycopg.connect(url, cursor_factory=psycopg.RawCursor),
    "psycopg2": psycopg2.connect,
    "Connection": lambda url: engine_of(url, driver="psycopg2").connect(),
    "Session": lambda url: orm.Session(engine_of(url)),
}


@pytest.mark.parametrize("driver", BLOCKING)
def test_a_row_commits_with_a_blocking_driver(driver: str, url: str, db: Any, mail: slotcast.Queue[Any]) -> None:
    with contextlib.closing(BLOCKING[driver](url)) as own:
        mail.add_in_transaction(own, "rolled back")
        own.rollback()
        first = mail.add_in_transaction(own, DATA, at=1, keep_result=True)
        mail.add_in_transaction(own.cursor() if hasattr(own, "cursor") else own, 2, id="%s")
        assert rows(db) == []
        own.commit()
    assert rows(db) == [(str(uuid.UUID(first)), DATA), ("%s", 2)]


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg", "AsyncSession"])
async def test_a_row_commits_with_an_asynchronous_driver(
    driver: str, url: str, db: Any, mail: slotcast.Queue[Any]
) -> None:
    async with slotcast.aio.connect(NOWHERE, lazy=True) as client, contextlib.AsyncExitStack() as stack:
        if driver == "psycopg":
            own = await stack.enter_async_context(await psycopg.AsyncConnection.connect(url))
        elif driver == "asyncpg":
            pool = await stack.enter_async_context(asyncpg.create_pool(url, min_size=1))
            with pytest.raises(TypeError, match="runs the transaction, not Pool"):
                await client.queue("mail").add_in_transaction(pool, 1)
            own = await stack.enter_async_context(pool.acquire())
        else:
            engine = engine_of(url, aio_orm.create_async_engine, "asyncpg")
            own = await stack.enter_async_context(aio_orm.AsyncSession(engine))
        async with own.begin() if driver == "AsyncSession" else own.transaction():
            with pytest.raises(TypeError, match=r"needs a queue of slotcast\.aio"):
                mail.add_in_transaction(own, 1)
            call = client.queue("mail").add_in_transaction(own, data := dict(DATA), at=1, keep_result=True)
            data.clear()
            id = await call
            assert rows(db) == []
    assert rows(db) == [(id, DATA)]


def test_a_queue_of_asyncio_takes_a_blocking_connection_in_any_loop(db: Any) -> None:
    async def connect() -> slotcast.aio.Client:
        return await slotcast.aio.connect(NOWHERE, lazy=True)

    id = asyncio.run(asyncio.run(connect()).queue("mail").add_in_transaction(db, 1))
    assert rows(db) == [(id, 1)]


def test_a_row_has_every_option(db: Any, mail: slotcast.Queue[Any]) -> None:
    assert len(OPTION_OF_FIELD) == len(dataclasses.fields(EntryOptions))
    at = datetime(2030, 1, 2, 3, 4, 5, 678_000, UTC)
    mail.add_in_transaction(db, 1, order="ann", at=at, keep_result=False)
    mail.add_in_transaction(db, 1, delay=0, timeout=1.5, keep_result=True)
    mail.add_in_transaction(db, 1, id="a", unique="unfinished", replace=True, tenant="ë")
    mail.add_in_transaction(db, 1, every=("a", 60), skip_if_waiting=True)
    with slotcast.connect(NOWHERE, lazy=True, middleware=[Tenants(tenant="a\0", empty="")]) as client:
        client.queue("mail").add_in_transaction(db, 1, every=("b", "0 9 * * *"))
        client.queue("mail", remember_ids=90, partitions=4).add_in_transaction(db, 1, table="public.slotcast_outbox")
    assert rows(db, "order_key, run_at, options") == [
        ("ann", at, None),
        (None, None, {"delayMs": 0, "timeoutMs": 1500, "keepResult": True}),
        (None, None, {"unique": "unfinished", "replace": True, "tenant": "ë"}),
        (None, None, {"every": {"name": "a", "rule": 60_000}, "skipIfWaiting": True}),
        (None, None, {"every": {"name": "b", "rule": "0 9 * * *"}}),
        (None, None, {"rememberIdsMs": 90_000, "partitions": 4, "fields": {"tenant": "a\0", "empty": ""}}),
    ]


async def test_a_signal_and_a_removal_are_rows(db: Any, mail: slotcast.Queue[Any]) -> None:
    mail.signal_in_transaction(db, "a", "go")
    mail.remove_in_transaction(db, "a")
    async with slotcast.aio.connect(NOWHERE, lazy=True) as client:
        queue = client.queue("wide", partitions=4)
        await queue.signal_in_transaction(db, "b", "é", DATA, tenant="ë")
        await queue.remove_in_transaction(db, "b", tenant="ë", table="public.slotcast_outbox")
    bad: dict[str, tuple[str, str, object]] = {
        "id has a NUL": ("\0", "go", 1),
        "must not be empty": ("a", "", 1),
        "at most 256 bytes": ("a", "é" * 129, 1),
        "the limit is 1048576": ("a", "go", "x" * 2**20),
    }
    for message, arguments in bad.items():
        with pytest.raises(ValueError, match=message):
            mail.signal_in_transaction(db, *arguments)
    assert rows(db, "queue, id, data, data IS NULL AS lacks_data, options") == [
        ("mail", "a", True, False, {"signal": "go"}),
        ("mail", "a", None, False, {"remove": True}),
        ("wide", "b", DATA, False, {"signal": "é", "tenant": "ë", "partitions": 4}),
        ("wide", "b", None, False, {"remove": True, "tenant": "ë", "partitions": 4}),
    ]


def test_a_bad_job_leaves_the_transaction_usable(db: Any, mail: slotcast.Queue[Any]) -> None:
    bad: dict[str, dict[str, Any]] = {
        "id has a NUL": {"id": "\0"},
        "id must not be empty": {"id": ""},
        "order has a NUL": {"order": "\0"},
        "must be UTF-8": {"order": b"\xff"},
        "at must be a time": {"at": 1e15},
        "cannot have an id": {"id": "a", "every": ("a", 1)},
        "replace needs an id": {"replace": True},
        "unique must be 'unfinished'": {"id": "a", "unique": "always"},
        "at most 64 bytes": {"tenant": "ë" * 33},
        "table must be": {"table": 'a"; --'},
        "unexpected keyword": {"priority": 1},
        "cannot be JSON": {"data": object()},
        "the limit is 16777216": {"data": "x" * 2**24},
    }
    for message, options in bad.items():
        with pytest.raises((TypeError, ValueError), match=message):
            mail.add_in_transaction(db, options.pop("data", 1), **options)
    with slotcast.connect(NOWHERE, lazy=True, middleware=[Tenants(data="x")]) as client:
        with pytest.raises(ValueError, match="cannot set the field 'data'"):
            client.queue("mail").add_in_transaction(db, 1)
        with pytest.raises(ValueError, match="invalid literal"):
            client.queue("mail", validator=int).add_in_transaction(db, "x")
    with slotcast.connect(NOWHERE, lazy=True) as client, pytest.raises(ValueError, match="at most 64 partitions"):
        client.queue("mail", partitions=65).add_in_transaction(db, 1)
    db.execute("CREATE TEMPORARY TABLE old AS SELECT queue, data, id, order_key, run_at FROM slotcast_outbox")
    mail.add_in_transaction(db, 1, table="old")
    assert rows(db) == []
    with pytest.raises(psycopg.errors.UndefinedColumn), db.transaction():
        mail.add_in_transaction(db, 1, table="old", timeout=1)


def test_one_trace_runs_from_a_request_through_the_outbox(url: str, db: Any, addresses: str, name: str) -> None:
    spans, tenants, ids = Spans(), Tenants(tenant="ann"), list[str]()

    def view(request: Any, respond: Any) -> list[bytes]:
        with spans.tracer.start_as_current_span("GET /", kind=SpanKind.SERVER), db.transaction():
            with db.transaction(force_rollback=True):
                queue.add_in_transaction(db, "rolled back")
            ids.append(queue.add_in_transaction(db, "quick", keep_result=True))
            ids.append(queue.add_in_transaction(db, "slow", timeout=0.05))
        respond("204 No Content", [])
        return []

    with contextlib.ExitStack() as stack:
        client = stack.enter_context(slotcast.connect(addresses, middleware=[*spans.middleware, tenants]))
        queue, server = client.queue(name), stack.enter_context(make_server("127.0.0.1", 0, view))
        command = [os.environ["SLOTCAST_BIN"], "outbox", "run", url, "--address", addresses]
        stack.callback(stack.enter_context(subprocess.Popen(command)).terminate)
        threading.Thread(target=server.handle_request, daemon=True).start()
        urllib.request.urlopen(f"http://127.0.0.1:{server.server_port}", timeout=30).close()
        queue.work(lambda job: job.data.upper() if job.data == "quick" else job.lost.wait(10), max_deliveries=1)
        until(lambda: queue.get(ids[1]), seconds=60)
        assert queue.wait(ids[0], 30) == "QUICK"
        with pytest.raises(slotcast.JobError):
            queue.wait(ids[1], 30)
        [request], [_, *sent] = spans.named("GET /", 1), spans.named(f"send {name}", 3)
        attempts = spans.named(f"process {name}", 2)
    assert {span.context.trace_id for span in attempts} == {request.context.trace_id}
    assert [span.parent.span_id for span in sent] == [request.context.span_id] * 2
    assert [span.parent.span_id for span in attempts] == [span.context.span_id for span in sent]
    assert [span.attributes["messaging.message.id"] for span in sent + attempts] == ids * 2
    assert [span.attributes.get("error.type") for span in attempts] == [None, "timeout"]
    assert tenants.seen == ["ann"] * 2
