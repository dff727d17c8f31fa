"""A contender for the Lock of redis-py in a campaign.

Contender 0 keeps its connection, as a service does. Contender 1 connects for each attempt, as a new process does.
"""

import math
import sys
import time
import uuid

from redis.exceptions import LockNotOwnedError, RedisClusterException, RedisError

import campaign
import target

NAME = f"{{{target.PREFIX}-jobs}}:lock"
LOCK_SECONDS = 10
ERRORS = (RedisError, RedisClusterException)


def release(lock, token):
    """Tries until the server has answered. An attempt whose reply was lost may have got the lock, too."""
    while True:
        try:
            return lock.do_release(token)
        except LockNotOwnedError:
            return
        except ERRORS:
            time.sleep(0.1)


def attempt(client):
    lock, token = client.lock(NAME, timeout=LOCK_SECONDS), uuid.uuid4().hex
    end = time.time() + LOCK_SECONDS
    try:
        if lock.acquire(blocking=False, token=token):
            since = time.time()
            time.sleep(0.1)
            # An owner may count on the lock only for the time that it has asked for.
            if since < end:
                campaign.note("held", math.ceil(since * 1000), min(time.time(), end))
        elif client.get(NAME) != token.encode():
            return
    except ERRORS as error:
        print(time.time(), repr(error), flush=True)
    release(lock, token)


client = None
while True:
    try:
        client = client or target.connect(timeout=2)
        attempt(client)
    except ERRORS as error:
        print(time.time(), repr(error), flush=True)
    if client and sys.argv[2] == "1":
        client.close()
        client = None
    time.sleep(0.07)
