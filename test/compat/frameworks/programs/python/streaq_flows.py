"""streaq, which needs functions. Every client and worker loads its library anew."""

import time

from streaq import Worker

import target
from flows import equal, flow, main, note_run, runs, start_worker


def connect():
    """Returns a worker, which is also the client, and its task."""
    if target.MODE == "sentinel":
        where = {"sentinel_nodes": target.ADDRESSES, "sentinel_master": target.MASTER}
    elif target.MODE == "cluster":
        where = {"cluster_nodes": target.ADDRESSES}
    else:
        where = {"redis_url": target.URL}
    # Its functions use several keys of a queue, so the name is a hash tag.
    worker = Worker(queue_name=f"{{{target.PREFIX}}}", **where)

    @worker.task(name="noted")
    async def noted(name):
        return note_run(name)

    return worker, noted


def work():
    connect()[0].run_sync()


async def result(task):
    outcome = await task.result(60)
    assert outcome.success, outcome
    return outcome.result


@flow
async def results():
    worker, noted = connect()
    async with worker:
        tasks = [await noted.enqueue(f"plain-{n}") for n in range(20)]
        equal([await result(task) for task in tasks], [1] * 20)


@flow
async def delay():
    worker, noted = connect()
    async with worker:
        due = time.time() + 1
        equal(await result(await noted.enqueue("delayed").start(delay=1)), 1)
        assert runs("delayed")[0]["at"] >= due - 0.01, "the task ran early"


@flow
async def dependencies():
    worker, noted = connect()
    async with worker:
        first = await noted.enqueue("first").start(delay=0.2)
        equal(await result(await noted.enqueue("second").start(after=first.id)), 1)
        assert runs("first")[0]["at"] <= runs("second")[0]["at"], "the second task ran first"


# A process that is forked within a flow would inherit its event loop.
start_worker(work)
main()
