"""The Lock of redis-py, which releases and renews by scripts."""

from concurrent.futures import ThreadPoolExecutor

from redis.exceptions import LockNotOwnedError

import target
from flows import PATIENCE, equal, flow, main, until

client = target.connect()


def lock(name, seconds):
    return client.lock(f"{target.PREFIX}:{name}", timeout=seconds, sleep=0.005, blocking_timeout=PATIENCE)


@flow
def exclusion():
    counter = f"{target.PREFIX}:counter"

    def count(_):
        with lock("counter-lock", PATIENCE):
            client.set(counter, int(client.get(counter) or 0) + 1)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count, range(40)))
    equal(client.get(counter), b"40")


@flow
def renewal():
    held = lock("renewed", 1000)
    assert held.acquire()
    held.extend(5000)
    assert 5000 < client.ttl(held.name) <= 6000
    held.reacquire()
    assert 0 < client.ttl(held.name) <= 1000
    equal(lock("renewed", 1).acquire(blocking=False), False)
    held.release()
    equal(held.locked(), False)


@flow
def expiry():
    first, second = lock("expiring", 0.2), lock("expiring", PATIENCE)
    assert first.acquire()
    until(lambda: second.acquire(blocking=False), "the end of the first lock")
    for late in (first.reacquire, first.release):
        try:
            late()
            raise AssertionError(f"the former owner could {late.__name__}")
        except LockNotOwnedError:
            pass
    assert second.owned()


main()
