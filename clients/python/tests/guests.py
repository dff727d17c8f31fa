"""Programs in which the client shares its process, for test_guest.py: guests.py NAME ADDRESSES QUEUE [ARGUMENT...]"""

import asyncio
import atexit
import contextlib
import ctypes
import os
import sys
from typing import Any

import slotcast

_, program, addresses, name, *arguments = sys.argv


def seen_by_others() -> object:
    getenv = ctypes.CDLL(None).getenv
    getenv.restype = ctypes.c_char_p
    modules = "grpc", "grpc._channel", "grpc._cython", "grpc._cython.cygrpc", "grpc.aio._call", "grpc.aio._channel"
    loaded = [{key: id(value) for key, value in vars(sys.modules[each]).items()} for each in modules]
    return dict(os.environ), getenv(b"GRPC_ENABLE_FORK_SUPPORT"), loaded


def beside_an_exporter(collector: str, *steps: str) -> None:
    """Forks two children, as `gunicorn --preload` does. Each adds two jobs, and exports a span for each."""
    from opentelemetry.exporter.otlp.proto.grpc.trace_exporter import OTLPSpanExporter
    from opentelemetry.sdk.trace import TracerProvider
    from opentelemetry.sdk.trace.export import SimpleSpanProcessor

    __import__("grpc._channel")
    provider, before = TracerProvider(), seen_by_others()
    for step in steps:
        if step == "exporter":
            provider.add_span_processor(SimpleSpanProcessor(OTLPSpanExporter(collector, insecure=True)))
        else:
            queue = slotcast.connect(addresses, lazy=step == "lazy").queue(name)
    for _ in range(2):
        if not (child := os.fork()):
            for _ in range(2):
                with provider.get_tracer("test").start_as_current_span("request"):
                    queue.add(1)
            assert seen_by_others() == before
            sys.exit()
        assert os.waitpid(child, 0)[1] == 0
    assert seen_by_others() == before


def at_exit(api: str) -> None:
    async def connect() -> Any:
        return (await slotcast.aio.connect(addresses, lazy=api != "late")).queue(name)

    async def connect_and_add() -> None:
        await (await connect()).add(1)

    if api == "threads":
        atexit.register(slotcast.connect(addresses, lazy=True).queue(name).add, 1)
    elif api == "asyncio":
        atexit.register(lambda queue: asyncio.run(queue.add(1)), asyncio.run(connect()))
    else:
        atexit.register(lambda: asyncio.run(connect_and_add()))


def frozen() -> None:
    import freezegun

    with freezegun.freeze_time("2020-01-01"), slotcast.connect(addresses, lazy=True) as client:
        client.queue(name).add(1)
        client.queue(f"{name}:run").work(lambda job: job.data + 1)
        assert client.queue(f"{name}:run").run(1) == 2
        with contextlib.suppress(slotcast.JobError):
            client.queue(f"{name}:idle").run(1, wait=0.1)


globals()[program](*arguments)
