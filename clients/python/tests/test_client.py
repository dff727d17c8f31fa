"""Commands, consumers and subscriptions on real nodes."""

import time
from collections.abc import Callable
from itertools import islice
from typing import Any

import pytest
from support import until

import slotcast
from slotcast import Client


def managed(client: Client, key: str, *settings: str | int) -> None:
    client.command("XGROUP", "CREATE", key, "group", 0, "MKSTREAM")
    client.command("XGROUP", "CFGSET", key, "group", "BACKOFF", 0, 0, *settings)


def test_replies(client: Client, name: str) -> None:
    assert client.command("HSET", name, "text", "grün", "bytes", b"\xff", "number", 1.5) == 3
    assert client.command("HGETALL", name) == {"text": "grün", "bytes": "\udcff", "number": "1.5"}
    assert client.command("HMGET", name, "bytes", "none", binary=True) == [b"\xff", None]
    with pytest.raises(slotcast.ReplyError) as raised:
        client.append(name, {"a": "b"})
    assert raised.value.code == "WRONGTYPE"
    client.close()
    with pytest.raises(slotcast.ClosedError):
        client.command("PING")


def test_a_blocking_command_outlasts_silence_and_takes_nothing_after_its_deadline(client: Client, name: str) -> None:
    with pytest.raises(slotcast.InDoubtError, match="no answer came"):
        client.command("BLPOP", name, 0, deadline=2.9)
    time.sleep(0.2)
    client.command("RPUSH", name, "element")
    assert client.command("LLEN", name) == 1


def test_a_login(client: Client, addresses: str, name: str) -> None:
    client.command("ACL", "SETUSER", name, "on", ">p@ss", "~*", "+@all", "-xgroup")
    with pytest.raises(slotcast.ReplyError, match="WRONGPASS"):
        slotcast.connect(addresses, user=name, password="wrong")
    with slotcast.connect(f"slotcast://{name}:p%40ss@{addresses}") as limited:
        assert limited.command("ACL", "WHOAMI") == name
        with pytest.raises(slotcast.ReplyError, match="NOPERM"):
            limited.queue(name).work(print).wait()


@pytest.mark.parametrize(
    ("use", "cause"),
    [
        (lambda client: client.command("SET", "key", None), "not NoneType"),
        (lambda client: client.command("multi"), "use a script"),
        (lambda client: client.command("GET", "key", deadline="1"), "deadline must be seconds"),
        (lambda client: client.append("key", {}), "at least one field"),
        (lambda client: client.append("key", {"a": {}}), "the field 'a'"),
        (lambda client: client.consume([], "group"), "at least one stream"),
        (lambda client: client.subscribe(), "at least one channel"),
        (lambda client: client.queue(""), "must not be empty"),
        (lambda client: client.queue("a}"), "hash tag"),
        (lambda client: client.queue("q").add(float("nan")), "cannot be JSON"),
        (lambda client: client.queue("q").add({1, 2}), "type set"),
        (lambda client: client.queue("q").add({1: "a", "1": "b"}), "both become the string '1'"),
        (lambda client: client.queue("q").add([{"a": {"null": 1, None: 2}}]), "both become the string 'null'"),
        (lambda client: client.queue("q").add({-1e-09: 1, "-1e-09": 2}), "both become the string '-1e-09'"),
        (lambda client: client.queue("q").add("x" * 2**24), "16 MiB"),
        (lambda client: client.queue("q").add(1, delay=-1), "delay must be at least 0"),
        (lambda client: client.queue("q").add(1, delay=1, at=1), "only one of"),
        (lambda client: client.queue("q").add(1, id="a", every=("n", 1)), "cannot have an id"),
        (lambda client: client.queue("q").add(1, priority=1), "a queue for each priority"),
        (lambda client: client.queue("q").add(1, ttl=1), "'ttl'$"),
        (lambda client: client.queue("q").add(1, keep_result=True), "needs an id"),
        (lambda client: client.queue("q").list("failed"), "one of delayed"),
        (lambda client: client.work("mail", print), "must be a list"),
        (lambda client: client.queue("q").work(print, concurrency=0), "concurrency"),
        (lambda client: client.queue("q").work(print, backoff=1), "backoff must be a pair"),
        (lambda client: client.queue("q").work(print, lease_ms=1), "lease_ms"),
        (lambda client: client.queue("q").work(slotcast.aio.Client.close), "slotcast.aio"),
    ],
)
def test_a_wrong_argument_is_named(client: Client, use: Callable[[Any], object], cause: str) -> None:
    with pytest.raises((TypeError, ValueError), match=cause):
        use(client)


def test_nack_and_reject(client: Client, name: str) -> None:
    managed(client, name, "LEASE", 60_000)
    client.append(name, {"a": "b"})
    with client.consume(name, "group") as consumer:
        assert next(consumer).nack("once", delay=0)
        again = next(consumer)
        assert (again.stream, again.fields, again.delivery, again.redelivered) == (name, {"a": b"b"}, 2, True)
        assert again.reject("for good")
    assert "for good" in client.command("XRANGE", f"{{{name}}}:dead:group", "-", "+")[0][1]


def test_a_plain_group_keeps_entries_for_the_same_consumer_or_a_claim(client: Client, name: str) -> None:
    ids = [client.append(name, {"n": n}) for n in range(2)]
    with client.consume(name, "group", "first", create_from="0") as consumer:
        assert next(consumer).id == ids[0]
    with client.consume(name, "group", "first") as consumer:
        assert next(consumer).nack("no use here")
    with client.consume(name, "group", "second", claim_min_idle=0.05) as consumer:
        taken = [next(consumer), next(consumer)]
        assert sorted(entry.id for entry in taken if entry.ack()) == sorted(ids)


def test_a_consumer_that_is_ready_misses_no_entry_of_any_stream(client: Client, name: str) -> None:
    streams = [f"{name}-{n}" for n in range(3)]
    with client.consume(streams, "group") as consumer, pytest.raises(slotcast.ReplyError, match="NOGROUP"):
        consumer.ready()
    client.append(streams[0], {"age": "old"})
    for create_from in ("$", "$", None):
        with client.consume(streams, "group", create_from=create_from) as consumer:
            consumer.ready()
            added = {(stream, client.append(stream, {"age": "new"})) for stream in reversed(streams)}
            assert {(entry.stream, entry.id) for entry in islice(consumer, 3) if entry.ack()} == added


def test_a_successor_gets_what_a_dead_consumer_left(client: Client, name: str) -> None:
    managed(client, name, "LEASE", 200)
    client.append(name, {"a": "b"})
    client.command("XREADGROUP", "GROUP", "group", "dead", "STREAMS", name, ">")
    with client.consume(name, "group") as consumer:
        entry = next(consumer)
        assert entry.redelivered and entry.ack()


def test_closing_gives_back_what_was_not_taken_without_counting_it(client: Client, name: str) -> None:
    managed(client, name, "LEASE", 60_000)
    ids = [client.append(name, {"n": n}) for n in range(4)]
    # As if it were in transit: it is this consumer's, and never arrives.
    client.command("XREADGROUP", "GROUP", "group", "first", "COUNT", 1, "STREAMS", name, ">")
    with client.consume(name, "group", "first") as consumer:
        taken = next(consumer)
    assert taken.lost.is_set()
    with client.consume(name, "group") as consumer:
        deliveries = {entry.id: entry.delivery for entry in (next(consumer) for _ in ids)}
    assert [deliveries[id] for id in ids] == [1, 2, 1, 1]


def test_a_missing_group_ends_the_iteration(client: Client, name: str) -> None:
    with pytest.raises(slotcast.ReplyError, match="NOGROUP"):
        next(client.consume(name, "group"))


def test_both_kinds_of_channel(client: Client, name: str) -> None:
    begun: list[str] = []
    with client.subscribe(name, patterns=f"{name}.*", sharded=name, on_subscribed=begun.append) as subscription:
        until(lambda: client.publish(name, "plain"))
        client.publish(f"{name}.a", b"\xff")
        client.publish(name, "sharded", sharded=True)
        messages = {(m.channel, m.payload, m.pattern, m.sharded) for m in (next(subscription) for _ in range(3))}
    assert messages == {
        (name, b"plain", None, False),
        (f"{name}.a", b"\xff", f"{name}.*", False),
        (name, b"sharded", None, True),
    }
    assert sorted(begun) == [name, name, f"{name}.*"]
    assert list(subscription) == []
