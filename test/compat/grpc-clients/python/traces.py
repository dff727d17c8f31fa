"""A traced worker that passes jobs on: traces.py ADDRESS QUEUE [NEXT]"""

import json
import sys
from typing import Any

from opentelemetry import trace
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor

import slotcast
from slotcast.tracing import Tracing

address, queue, *following = sys.argv[1:]
provider = TracerProvider(resource=Resource.create({"service.name": "python"}))
provider.add_span_processor(BatchSpanProcessor(OTLPSpanExporter()))
trace.set_tracer_provider(provider)
tracer = trace.get_tracer("shop")


def say(word: str) -> None:
    sys.stdout.write(f"{word}\n")  # `print` writes twice, so the lines of two threads could mix
    sys.stdout.flush()


def handle(job: slotcast.Job[Any]) -> None:
    tracer.start_span("inside").end()
    if isinstance(job.data, dict) and "python" in job.data.get("failIn", ()) and job.delivery == 1:
        raise RuntimeError("cannot charge") from ConnectionResetError("connection reset")
    if following:
        client.queue(following[0]).add(job.data)
    say("handled")


with (
    slotcast.connect(address, middleware=[Tracing()]) as client,
    client.queue(queue).work(handle, backoff=(0.01, 0.01)),
):
    say("ready")
    for line in sys.stdin:
        with tracer.start_as_current_span("request"):
            client.queue(following[0]).add(json.loads(line))
        say("added")
provider.shutdown()
