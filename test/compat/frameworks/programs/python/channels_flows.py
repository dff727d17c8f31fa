"""Django Channels, with both layers of channels_redis."""

import asyncio

from channels.exceptions import ChannelFull
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer

import target
from flows import equal, flow, main

if target.MODE == "sentinel":
    HOST = {"sentinels": target.ADDRESSES, "master_name": target.MASTER, "db": target.DATABASE}
else:
    HOST = {"address": target.URL}
# A receiver waits for as long as redis-py does by default.
HOST["socket_timeout"] = None


def layer(kind, name, **options):
    return kind(hosts=[HOST], prefix=f"{target.PREFIX}-{name}", **options)


async def send_to_groups(sender, receiver, is_listening=lambda: True):
    """Two members get a message of their group. One that has left gets only its own."""
    staying, leaving = await receiver.new_channel(), await receiver.new_channel()
    for channel in (staying, leaving):
        await receiver.group_add("room", channel)
    while not is_listening():
        await asyncio.sleep(0.05)
    await sender.group_send("room", {"type": "first"})
    equal([await receiver.receive(channel) for channel in (staying, leaving)], [{"type": "first"}] * 2)
    await receiver.group_discard("room", leaving)
    await sender.group_send("room", {"type": "second"})
    await sender.send(leaving, {"type": "own"})
    equal(await receiver.receive(staying), {"type": "second"})
    equal(await receiver.receive(leaving), {"type": "own"})


@flow
async def core_layer():
    sender, receiver = (layer(RedisChannelLayer, "core", capacity=3) for _ in range(2))
    for n in range(3):
        await sender.send("tasks", {"type": "task", "n": n})
    try:
        await sender.send("tasks", {"type": "task"})
        raise AssertionError("a full channel took a message")
    except ChannelFull:
        pass
    equal([(await receiver.receive("tasks"))["n"] for _ in range(3)], [0, 1, 2])
    await sender.send("tasks", {"type": "flushed"})
    await sender.flush()
    equal(target.connect().keys(f"{sender.prefix}*"), [])


@flow
async def groups():
    await send_to_groups(*(layer(RedisChannelLayer, "groups") for _ in range(2)))


@flow
async def pubsub_layer():
    sender, receiver = (layer(RedisPubSubChannelLayer, "pubsub") for _ in range(2))
    # The layer does not wait for the reply to SUBSCRIBE, and a message before it is lost.
    client = target.connect()
    await send_to_groups(sender, receiver, lambda: len(client.pubsub_channels(f"{target.PREFIX}-pubsub*")) == 3)


@flow
async def expiry():
    brief = layer(RedisChannelLayer, "expiry", expiry=1, group_expiry=1)
    lasting = layer(RedisChannelLayer, "expiry")
    await brief.group_add("room", "member")
    await brief.send("member", {"type": "expired"})
    client = target.connect()
    while client.keys(f"{brief.prefix}*"):
        await asyncio.sleep(0.1)
    await lasting.group_send("room", {"type": "for nobody"})
    await lasting.send("member", {"type": "fresh"})
    equal(await lasting.receive("member"), {"type": "fresh"})


main()
