"""Addresses, slots and the keys of commands."""

import traceback
from typing import Any

import pytest

from slotcast import Tls
from slotcast._command import Command
from slotcast._generated.topology_pb2 import SlotMoved
from slotcast._slots import SlotMap, slot_of
from slotcast._target import Target, target_of


def test_addresses_and_urls() -> None:
    assert target_of() == Target(["127.0.0.1:7101"])
    assert target_of("a, b:2") == target_of(["a", "b:2"]) == Target(["a:7101", "b:2"])
    assert target_of("slotcasts://ann:p%40s/s@a:1,[::1]/3") == Target(["a:1", "[::1]:7101"], "ann", "p@s/s", 3, Tls())
    assert target_of("slotcast://:old@a/", password="new") == Target(["a:7101"], None, "new")
    assert "secret" not in repr(target_of("slotcast://ann:secret@a"))


@pytest.mark.parametrize(
    ("url", "cause"),
    [
        ("redis://ann:secret@a", "gRPC port, by default 7101"),
        ("http://ann:secret@a", "slotcast://"),
        ("slotcast://ann:secret", "address 1"),
        ("ann:secret@a", "address 1"),
        ("slotcast://ann:secret@a,b:65536", "address 2"),
        ("slotcast://a/0?password=secret", "database"),
        ("slotcast://ann:secret@a/16", "0 to 15"),
    ],
)
def test_a_wrong_url_is_explained_without_its_password(url: str, cause: str) -> None:
    with pytest.raises(ValueError, match=cause) as raised:
        target_of(url)
    assert "secret" not in "".join(traceback.format_exception(raised.value))


def test_slots_are_those_of_redis() -> None:
    assert slot_of(b"123456789") == 12739
    assert slot_of(b"{user1000}.following") == slot_of(b"user1000")
    assert slot_of(b"foo{{bar}}zap") == slot_of(b"{bar")
    assert slot_of(b"foo{bar}{zap}") == slot_of(b"bar")
    assert slot_of(b"foo{}{bar}") == 8363


@pytest.mark.parametrize(
    ("words", "key", "blocks"),
    [
        ("get k", b"k", False),
        ("PING k", None, False),
        ("EVAL script 1 k", b"k", False),
        ("EVAL script 0 k", None, False),
        ("BLPOP k 0", b"k", True),
        ("XREAD block 0 streams k $", b"k", True),
        ("XREADGROUP GROUP streams block STREAMS k >", b"k", False),
    ],
)
def test_the_key_of_a_command(words: str, key: bytes | None, blocks: bool) -> None:
    command = Command(words.split())
    assert (command.slot, command.blocks) == (key and slot_of(key), blocks)


def moved(host: str, epoch: int, last: int = 16383) -> SlotMoved:
    parts: dict[str, Any] = {"leader": {"host": host, "port": 1}, "range": {"last": last}}
    return SlotMoved(config_epoch=epoch, shard_id=1, **parts)


def test_a_redirect_that_is_older_than_the_map_is_not_followed() -> None:
    slots = SlotMap(["a:1"])
    slots.redirect(moved("b", 7), "a:1")
    slots.redirect(moved("c", 6), "b:1")
    assert slots.address_for(0) == "a:1"
    slots.redirect(moved("c", 7), "a:1")
    assert slots.address_for(0) == "c:1"


def test_a_new_cluster_is_followed_after_a_while(monkeypatch: pytest.MonkeyPatch) -> None:
    slots = SlotMap(["a:1"])
    slots.redirect(moved("b", 7), "a:1")
    monkeypatch.setattr("slotcast._slots.EPOCH_SECONDS", 0)
    slots.redirect(moved("c", 1), "b:1")
    assert slots.address_for(0) == "c:1"


def test_a_redirect_holds_for_its_range_only() -> None:
    slots = SlotMap(["a:1"])
    slots.redirect(moved("b", 1, last=5), "a:1")
    assert (slots.address_for(5), slots.address_for(6)) == ("b:1", "a:1")


def test_a_node_that_leads_no_more_is_asked_last() -> None:
    slots = SlotMap(["a:1", "b:1"])
    slots.redirect(moved("a", 1), "b:1")
    slots.redirect(SlotMoved(config_epoch=1), "a:1")
    assert slots.address_for(0) == "b:1"
