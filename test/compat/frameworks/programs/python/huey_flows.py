"""Huey, with priorities, which it keeps in a sorted set. It does not take back the task of a dead worker."""

import time

from huey import PriorityRedisHuey, RedisHuey
from huey.exceptions import TaskException, TaskLockedException

import target
from flows import PATIENCE, equal, flow, main, note_run, runs, start_worker

client = target.connect()
huey = RedisHuey(target.PREFIX, connection_pool=client.connection_pool)
ranked = PriorityRedisHuey(f"{target.PREFIX}-ranked", connection_pool=client.connection_pool)


@huey.task(retries=2)
def failing(name, failures):
    count = note_run(name)
    if count <= failures:
        raise ValueError(f"run {count}")
    return count


@ranked.task()
def place():
    return note_run("place")


def work():
    huey.create_consumer(workers=2, periodic=False).run()


def work_by_rank():
    ranked.create_consumer(workers=1, periodic=False).run()


def result_of(handle):
    """Waits for the first run that does not fail."""
    while True:
        try:
            return handle.get(blocking=True, timeout=PATIENCE)
        except TaskException as error:
            if error.metadata["retries"] == 0:
                raise
            handle.reset()


@flow
def results():
    start_worker(work)
    handles = [failing(f"plain-{n}", 0) for n in range(20)]
    equal([result_of(handle) for handle in handles], [1] * 20)


@flow
def delay():
    start_worker(work)
    due = time.time() + 1
    revoked = failing.schedule(("revoked", 0), delay=3600)
    revoked.revoke()
    equal(result_of(failing.schedule(("delayed", 0), delay=1)), 1)
    assert runs("delayed")[0]["at"] >= due - 0.01, "the task ran early"
    assert revoked.is_revoked()


@flow
def retry():
    start_worker(work)
    equal(result_of(failing("recovers", 2)), 3)


@flow
def priority():
    handles = [place(priority=priority) for priority in (1, 9, 5)]
    start_worker(work_by_rank)
    equal([result_of(handle) for handle in handles], [3, 1, 2])


@flow
def lock():
    with huey.lock_task("report"):
        try:
            with huey.lock_task("report"):
                raise AssertionError("the lock has two owners")
        except TaskLockedException:
            pass
    equal(huey.lock_task("report").is_locked(), False)


main()
