"""arq, which needs sorted sets and WATCH, and no scripts."""

import asyncio
import time

from arq import Retry, Worker, create_pool
from arq.connections import RedisSettings
from arq.worker import func

import target
from flows import equal, flow, hang_at_first, kill_worker, main, note_run, runs, start_worker

if target.MODE == "sentinel":
    SETTINGS = RedisSettings(target.ADDRESSES, sentinel=True, sentinel_master=target.MASTER, database=target.DATABASE)
else:
    SETTINGS = RedisSettings(target.HOST, target.PORT, database=target.DATABASE)
SETTINGS.conn_timeout = 60


async def failing(context, name, failures):
    count = note_run(name)
    if count <= failures:
        raise Retry(defer=0.1)
    return count


async def hanging(context, name):
    return hang_at_first(name)


def work():
    asyncio.set_event_loop(asyncio.new_event_loop())
    # The job of a dead worker is free again 10 s after the longest timeout.
    functions = [func(failing, timeout=5), func(hanging, timeout=5)]
    Worker(functions, queue_name=target.PREFIX, redis_settings=SETTINGS, poll_delay=0.05).run()


async def connect():
    start_worker(work)
    return await create_pool(SETTINGS, default_queue_name=target.PREFIX)


@flow
async def results():
    pool = await connect()
    jobs = [await pool.enqueue_job("failing", f"plain-{n}", 0) for n in range(20)]
    equal([await job.result(poll_delay=0.05) for job in jobs], [1] * 20)
    equal(await pool.enqueue_job("failing", "again", 0, _job_id=jobs[0].job_id), None)


@flow
async def busy():
    """enqueue_job watches a missing key, and adds nothing if its transaction is aborted."""
    pool = await create_pool(SETTINGS, default_queue_name=target.PREFIX)
    others = {f"{target.PREFIX}:other:{n}": 1 for n in range(200)}

    async def add():
        job, *_ = await asyncio.gather(pool.enqueue_job("failing"), pool.delete(*others), pool.mset(others))
        return job

    equal([await add() for _ in range(150)].count(None), 0)


@flow
async def delay():
    pool = await connect()
    due = time.time() + 1
    job = await pool.enqueue_job("failing", "delayed", 0, _defer_by=1)
    equal(await job.result(), 1)
    assert runs("delayed")[0]["at"] >= due - 0.01, "the job ran early"


@flow
async def retry():
    job = await (await connect()).enqueue_job("failing", "recovers", 2)
    equal(await job.result(), 3)


@flow
async def worker_killed():
    job = await (await connect()).enqueue_job("hanging", "abandoned")
    kill_worker(work, "abandoned")
    start_worker(work)
    equal(await job.result(), 2)


main()
