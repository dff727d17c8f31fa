"""redis-py's Sentinel mode, as sentinel.test.ts describes.

    python3 redis_py_sentinel.py HOST:PORT[,HOST:PORT...] NAME      redis-py must be on PYTHONPATH
"""

import json
import os
import sys
import threading
import time

import redis
from redis.sentinel import Sentinel

PAUSE_S = 0.02
ADDRESSES = [(host, int(port)) for host, port in (each.rsplit(":", 1) for each in sys.argv[1].split(","))]
NAME = sys.argv[2]
ACCESS = {
    "username": os.environ["SLOTCAST_USER"],
    "password": os.environ["SLOTCAST_PASSWORD"],
    "ssl": True,
    "ssl_ca_certs": os.environ["SLOTCAST_CACERT"],
}

sentinel = Sentinel(ADDRESSES, min_other_sentinels=2, sentinel_kwargs=ACCESS, decode_responses=True, **ACCESS)
leader = sentinel.master_for("mymaster")
replica = sentinel.slave_for("mymaster")
popped, heard = set(), set()
acknowledged = 0


def again(attempt):
    """Does it again after an error that an application takes for passing. Any other ends the thread."""
    while True:
        try:
            return attempt()
        except (redis.ConnectionError, redis.TimeoutError, redis.ReadOnlyError, redis.exceptions.MasterDownError):
            time.sleep(PAUSE_S)


def write():
    global acknowledged
    while True:
        again(lambda: leader.rpush(f"{NAME}:log", acknowledged + 1))
        acknowledged += 1
        time.sleep(PAUSE_S)


def read():
    while True:
        popped.add(again(lambda: leader.blpop(f"{NAME}:jobs"))[1])


def listen():
    with leader.pubsub() as subscription:
        subscription.subscribe(f"{NAME}:news")
        for message in subscription.listen():
            heard.add(message["data"])


for work in (write, read, lambda: again(listen)):
    threading.Thread(target=work, daemon=True).start()
for line in sys.stdin:
    step, before = line.strip(), acknowledged
    while not (step in popped and step in heard and acknowledged > before):
        again(lambda: leader.rpush(f"{NAME}:jobs", step))
        again(lambda: leader.publish(f"{NAME}:news", step))
        time.sleep(PAUSE_S)
    count = str(acknowledged)
    again(lambda: leader.set(f"{NAME}:acknowledged", count))
    assert again(lambda: replica.get(f"{NAME}:acknowledged")) == count
    print(json.dumps({"step": step}), flush=True)
