"""The spans of `slotcast.tracing`, as OpenTelemetry's SDK records them."""

import contextvars
import importlib
import sys
from collections.abc import Callable
from typing import Any

import pydantic
import pytest
from opentelemetry import baggage, context, propagate
from opentelemetry.exporter.otlp.proto.common.trace_encoder import encode_spans
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import SpanKind, StatusCode, get_current_span
from support import Either, until

import slotcast
from slotcast.tracing import Tracing

Connect = Callable[..., Either]


class Spans:
    def __init__(self) -> None:
        self.exporter, provider = InMemorySpanExporter(), TracerProvider(shutdown_on_exit=False)
        provider.add_span_processor(SimpleSpanProcessor(self.exporter))
        self.tracer, self.middleware = provider.get_tracer("test"), [Tracing(provider)]

    def named(self, name: str, count: int) -> list[Any]:
        def found() -> list[Any]:
            return [span for span in self.exporter.get_finished_spans() if span.name == name]

        until(lambda: len(found()) == count)
        return found()


def test_a_trace_runs_through_all_attempts_of_a_job(either: Connect, addresses: str, name: str) -> None:
    spans, seen = Spans(), list[object]()

    def handle(job: Any) -> None:
        spans.tracer.start_span("inside").end()
        seen.append(baggage.get_baggage("tenant"))
        if len(seen) == 1:
            raise KeyError("card") from OSError("reset \ud800" + "x" * 10**6)
        if len(seen) == 2:
            raise slotcast.RetryLater(0)

    def request() -> Any:
        context.attach(baggage.set_baggage("tenant", "ann"))
        with spans.tracer.start_as_current_span("request"):
            return api.do(api.client.queue(name).add, "secret")

    api = either(middleware=spans.middleware)
    api.do(api.client.queue(name).work, handle, backoff=(0, 0), on_failure=lambda *_: None)
    entry_id = contextvars.copy_context().run(request)
    [parent], [send] = spans.named("request", 1), spans.named(f"send {name}", 1)
    attempts = spans.named(f"process {name}", 3)
    assert (send.kind, send.parent.span_id) == (SpanKind.PRODUCER, parent.context.span_id)
    assert {(span.kind, span.parent.span_id) for span in attempts} == {(SpanKind.CONSUMER, send.context.span_id)}
    assert [span.parent for span in spans.named("inside", 3)] == [span.context for span in attempts]
    assert [[link.context.span_id for link in span.links] for span in attempts] == [[send.context.span_id]] * 3
    assert send.links == ()
    assert seen == ["ann"] * 3
    assert [span.status.status_code for span in attempts] == [StatusCode.ERROR, StatusCode.UNSET, StatusCode.UNSET]
    common = {"system": "slotcast", "destination.name": name, "message.id": entry_id}
    server = {"server.address": "127.0.0.1", "server.port": int(addresses.split(",")[0].split(":")[1])}

    def messaging(operation: str, more: dict[str, str]) -> dict[str, object]:
        every = {**common, **more, "operation.name": operation, "operation.type": operation}
        return {f"messaging.{key}": value for key, value in every.items()} | server

    assert send.attributes == messaging("send", {})
    of_first = {"slotcast.delivery": 1, "error.type": "KeyError"}
    assert attempts[0].attributes == messaging("process", {"consumer.group.name": "workers"}) | of_first
    assert "Caused by: OSError: reset" in attempts[0].events[0].attributes["exception.stacktrace"]
    assert len(encode_spans(attempts).SerializeToString()) < 20_000


def test_the_jobs_of_add_many_are_siblings(either: Connect, name: str) -> None:
    spans = Spans()
    api = either(middleware=spans.middleware)
    with spans.tracer.start_as_current_span("request") as request:
        api.do(api.client.queue(name).add_many, [slotcast.NewJob(1, id=id) for id in "abc"])
        with pytest.raises(TypeError):
            api.do(api.client.queue(name).add, object())
        assert get_current_span() is request
    sent = spans.named(f"send {name}", 4)
    assert {span.parent.span_id for span in sent} == {request.get_span_context().span_id}
    assert [span.attributes.get("messaging.message.id") for span in sent] == [*"abc", None]
    assert [span.attributes.get("error.type") for span in sent] == [None, None, None, "TypeError"]


def test_a_job_without_a_valid_context_begins_a_trace(either: Connect, client: slotcast.Client, name: str) -> None:
    spans = Spans()
    api = either(middleware=spans.middleware)
    client.append(name, {"data": 1})
    client.append(name, {"data": 1, "traceparent": b"00-\xff", "baggage": b"\xff"})
    with spans.tracer.start_as_current_span("start-up"):
        api.do(api.client.queue(name).work, lambda job: None)
    assert [(span.parent, span.links) for span in spans.named(f"process {name}", 2)] == [(None, ())] * 2


def test_an_attempt_that_returns_after_its_time_limit_has_failed(either: Connect, name: str) -> None:
    spans = Spans()
    api = either(middleware=spans.middleware)
    api.do(api.client.queue(name).work, lambda job: job.lost.wait(), max_deliveries=1, timeout=0.01)
    api.do(api.client.queue(name).add, 1)
    [span] = spans.named(f"process {name}", 1)
    assert (span.status.description, span.attributes["error.type"]) == ("its time limit has passed", "timeout")


def test_the_producer_span_wins_over_a_propagator(either: Connect, client: slotcast.Client, name: str) -> None:
    class Own:
        extract = staticmethod(propagate.extract)

        def inject(self, carrier: dict[str, str]) -> None:
            carrier.update(traceparent="other", tracestate="other=1", a="", b="", c="", d="")

    spans, contexts = Spans(), list[Any]()
    api = either(middleware=spans.middleware, propagator=Own())
    api.do(api.client.queue(name).add, 1)
    [(_, words)] = client.command("XRANGE", name, "-", "+")
    assert words[::2] == ["data", *"abcd", "traceparent"]
    api.do(api.client.queue(name).work, lambda job: contexts.append(job.context))
    until(lambda: contexts)
    [send] = spans.named(f"send {name}", 1)
    assert get_current_span(contexts[0]).get_span_context().span_id == send.context.span_id


def test_without_opentelemetry_the_import_says_what_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "opentelemetry", None)
    monkeypatch.delitem(sys.modules, "slotcast.tracing")
    with pytest.raises(ImportError, match="install opentelemetry-api"):
        importlib.import_module("slotcast.tracing")


def test_no_span_quotes_the_data_that_a_validator_refuses(either: Connect, name: str) -> None:
    class Order(pydantic.BaseModel):
        item: str

    def strict(data: object) -> None:
        raise ValueError(f"not an order: {data}")

    spans, card = Spans(), {"card": "secret"}
    api = either(middleware=spans.middleware)
    for validator in (Order.model_validate, strict):
        with pytest.raises(ValueError, match="secret"):
            api.do(api.client.queue(name, validator=validator).add, card)
    adds_many = api.client.queue(f"{name}:next", validator=strict).add_many
    api.do(
        api.client.queue(name).work,
        lambda job: Order.model_validate(job.data) if job.delivery == 1 else adds_many([slotcast.NewJob(job.data)]),
        backoff=(0, 0),
        max_deliveries=2,
    )
    api.do(api.client.queue(name).add, card)
    failed = [*spans.named(f"send {name}", 3)[:2], *spans.named(f"process {name}", 2)]
    kinds = [span.status.description.rpartition(".")[2] for span in failed]
    assert kinds == ["ValidationError", "ValueError", "ValidationError", "AddManyError"]
    assert b"secret" not in encode_spans(spans.exporter.get_finished_spans()).SerializeToString()
