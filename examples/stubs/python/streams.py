"""Streams and pub/sub with only generated stubs: streams.py ADDRESS[,ADDRESS...] produce|consume|subscribe KEY

`produce` appends each line of its input once. `consume` prints the stream's entries as a consumer of the group
`printers`, and `subscribe` prints the messages of a sharded channel. All three go on when a node fails.
"""

import itertools
import sys
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from queue import SimpleQueue
from typing import Any

import grpc
from slotcast.v1 import consume_pb2, pubsub_pb2
from slotcast.v1.group_service_pb2_grpc import GroupServiceStub
from slotcast.v1.producer_pb2 import Producer
from slotcast.v1.pubsub_service_pb2_grpc import PubSubServiceStub
from slotcast.v1.stream_pb2 import Field
from slotcast.v1.stream_service_pb2 import StreamServiceAppendRequest
from slotcast.v1.stream_service_pb2_grpc import StreamServiceStub

HEARTBEAT = {"seconds": 2}
CREDIT = 100
REPEAT_S_MAX = 600  # A shard may forget a producer after this time.
OPTIONS = [("grpc.max_receive_message_length", 33 * 2**20)]


class Again(Exception):
    """The call has to be repeated: where the redirect says, or else at any node."""

    def __init__(self, redirect: str = "") -> None:
        self.redirect = redirect


def at_leader(nodes: list[str], attempt: Callable[[grpc.Channel], None]) -> None:
    others = itertools.cycle(nodes)
    address = next(others)
    while True:
        try:
            with grpc.insecure_channel(address, OPTIONS) as channel:
                return attempt(channel)
        except Again as again:
            redirect = again.redirect
        except grpc.RpcError as error:
            trailers = dict(error.trailing_metadata() or ())
            redirect = trailers.get("slotcast-redirect", "")  # MOVED 105 127.0.0.1:7102
            passes = error.code().name in ("UNAVAILABLE", "RESOURCE_EXHAUSTED", "UNKNOWN")  # INDOUBT is UNKNOWN.
            if "slotcast-code" in trailers and not redirect and not passes:
                raise
        address = redirect.split()[2] if redirect else next(others)
        time.sleep(0.1)  # The nodes name a dead leader until they have elected another.


def frames(method: Any, outbox: SimpleQueue[Any]) -> Iterator[Any]:
    """Yields the frames of a streaming call, until it ends or misses two heartbeats."""
    call = method(iter(outbox.get, None))
    try:
        while True:
            watch = threading.Timer(2 * HEARTBEAT["seconds"], call.cancel)
            watch.start()
            try:
                frame = next(call, None)
            finally:
                watch.cancel()
            if frame is None:
                raise Again
            yield frame
    finally:
        outbox.put(None)


def check(result: Any) -> None:
    """Raises if a part of a frame has a redirect or an error."""
    if result.HasField("redirect"):
        raise Again(result.redirect.text)
    if result.HasField("error"):
        passes = result.error.HasField("retry_delay") or result.error.code == "INDOUBT"
        raise Again if passes else RuntimeError(result.error.text)


def produce(nodes: list[str], key: bytes) -> None:
    name = f"stub-{uuid.uuid4()}"
    lines = enumerate(sys.stdin.buffer, start=1)
    unanswered: list[tuple[int, bytes]] = []
    since = 0.0

    def attempt(channel: grpc.Channel) -> None:
        nonlocal since
        streams = StreamServiceStub(channel)
        if unanswered and time.monotonic() > since + REPEAT_S_MAX:
            raise TimeoutError(f"line {unanswered[0][0]} may or may not be stored")
        for sequence, line in itertools.chain(unanswered[:], lines):
            if not unanswered:
                unanswered.append((sequence, line))
                since = time.monotonic()
            # A repetition has the same mark, so the shard stores the line once.
            mark = Producer(producer_id=name, sequence=sequence)
            fields = [Field(name=b"line", value=line.rstrip(b"\n"))]
            streams.Append(StreamServiceAppendRequest(key=key, fields=fields, producer=mark), timeout=5)
            unanswered.clear()

    at_leader(nodes, attempt)


def consume(nodes: list[str], key: bytes) -> None:
    opening = consume_pb2.ConsumeOpen(
        group=b"printers",
        consumer=f"stub-{uuid.uuid4()}".encode(),
        create_from="0",
        claim_min_idle={"seconds": 60},  # It takes over the entries of consumers that have died.
        heartbeat=HEARTBEAT,
    )
    stream = consume_pb2.ConsumeStream(key=key)
    acks: dict[int, consume_pb2.ConsumeAck] = {}  # They are repeated until the node has settled them.
    tags = itertools.count(1)

    def attempt(channel: grpc.Channel) -> None:
        outbox: SimpleQueue[consume_pb2.ConsumeRequest | None] = SimpleQueue()
        credit = {"entries": CREDIT}
        outbox.put(consume_pb2.ConsumeRequest(open=opening, add=[stream], credit=credit, acks=acks.values()))
        for frame in frames(GroupServiceStub(channel).Consume, outbox):
            for batch in frame.entries:
                for each in batch.entries:
                    print(*(field.value.decode(errors="replace") for field in each.entry.fields), flush=True)
                stream.resume_token = batch.resume_token
                if ids := [each.entry.id for each in batch.entries]:
                    ack = consume_pb2.ConsumeAck(tag=next(tags), key=key, ids=ids)
                    acks[ack.tag] = ack
                    outbox.put(consume_pb2.ConsumeRequest(acks=[ack], credit={"entries": len(ids)}))
            for settled in frame.settled:
                check(settled)
                del acks[settled.tag]
            for ended in frame.ended:
                check(ended)

    at_leader(nodes, attempt)


def subscribe(nodes: list[str], name: bytes) -> None:
    change = pubsub_pb2.SubscriptionChange(kind=pubsub_pb2.SUBSCRIPTION_KIND_SHARDED, subscribe=[name])

    def attempt(channel: grpc.Channel) -> None:
        outbox: SimpleQueue[pubsub_pb2.SubscribeRequest | None] = SimpleQueue()
        outbox.put(pubsub_pb2.SubscribeRequest(open={"heartbeat": HEARTBEAT}, changes=[change]))
        for frame in frames(PubSubServiceStub(channel).Subscribe, outbox):
            for event in frame.events:
                match event.WhichOneof("event"):
                    case "message":
                        print(event.message.payload.decode(errors="replace"), flush=True)
                    case "started":
                        print("subscribed; earlier messages are lost", file=sys.stderr)
                    case "refused":
                        check(event.refused)
                    case "moved":
                        raise Again

    at_leader(nodes, attempt)


if __name__ == "__main__":
    addresses, role, key = sys.argv[1:]
    {"produce": produce, "consume": consume, "subscribe": subscribe}[role](addresses.split(","), key.encode())
