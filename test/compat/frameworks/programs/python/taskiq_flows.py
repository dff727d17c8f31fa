"""taskiq, with the brokers, results and schedules of taskiq-redis."""

import asyncio
import time
from datetime import UTC, datetime, timedelta

import taskiq_redis as parts
from taskiq import SimpleRetryMiddleware, TaskiqScheduler
from taskiq.api import run_receiver_task, run_scheduler_task

import target
from flows import PATIENCE, equal, flow, hang_at_first, kill_worker, main, note_run, runs, start_worker

if target.MODE == "sentinel":
    WHERE, OPTIONS = (target.ADDRESSES, target.MASTER), {"db": target.DATABASE}
    Lists, Streams = parts.ListQueueSentinelBroker, parts.RedisStreamSentinelBroker
    Results, Schedules = parts.RedisAsyncSentinelResultBackend, parts.RedisSentinelScheduleSource
elif target.MODE == "cluster":
    WHERE, OPTIONS = (target.URL,), {}
    Lists, Streams = parts.ListQueueClusterBroker, parts.RedisStreamClusterBroker
    Results, Schedules = parts.RedisAsyncClusterResultBackend, parts.RedisClusterScheduleSource
else:
    WHERE, OPTIONS = (target.URL,), {}
    Lists, Streams = parts.ListQueueBroker, parts.RedisStreamBroker
    Results, Schedules = parts.RedisAsyncResultBackend, parts.ListRedisScheduleSource
# The brokers wait longer than redis-py does by default.
OPTIONS["socket_timeout"] = None


async def failing(name, failures):
    count = note_run(name)
    if count <= failures:
        raise ValueError(f"run {count}")
    return count


async def hanging(name):
    return hang_at_first(name)


# taskiq renames a function when it registers it.
TASKS = {"failing": failing, "hanging": hanging}


async def start(broker):
    """Completes and starts `broker`. Returns its tasks `failing` and `hanging`."""
    broker.with_result_backend(Results(*WHERE, **OPTIONS))
    broker.add_middlewares(SimpleRetryMiddleware(default_retry_count=3))
    tasks = [broker.register_task(task, name, retry_on_error=True) for name, task in TASKS.items()]
    await broker.startup()
    return tasks


async def serve(kind, queue):
    """Runs a worker in this process. Returns its broker and the task `failing`."""
    broker = kind(*WHERE, queue_name=f"{target.PREFIX}-{queue}", **OPTIONS)
    task, _ = await start(broker)
    broker.worker = asyncio.create_task(run_receiver_task(broker))
    return broker, task


async def result_of(handle):
    return (await handle.wait_result(check_interval=0.05, timeout=PATIENCE)).raise_for_error().return_value


@flow
async def results():
    for kind in (Lists, Streams):
        _, task = await serve(kind, kind.__name__)
        handles = [await task.kiq(f"{kind.__name__}-{n}", 0) for n in range(20)]
        equal([await result_of(handle) for handle in handles], [1] * 20)


@flow
async def retry():
    _, task = await serve(Streams, "retry")
    equal(await result_of(await task.kiq("recovers", 2)), 3)


@flow
async def delay():
    broker, task = await serve(Lists, "delay")
    source = Schedules(*WHERE, prefix=f"{target.PREFIX}-schedule", **OPTIONS)
    due = datetime.now(UTC) + timedelta(seconds=2)
    await task.schedule_by_time(source, due, "delayed", 0)
    scheduler = asyncio.create_task(run_scheduler_task(TaskiqScheduler(broker, [source]), interval=timedelta(seconds=1)))
    while not runs("delayed") or await source.get_schedules():
        await asyncio.sleep(0.1)
    scheduler.cancel()
    assert runs("delayed")[0]["at"] >= due.timestamp() - 0.01, "the task ran early"


def claiming_broker():
    """Only the broker for one address takes back tasks, so it gets the address of the queue's leader."""
    queue = f"{{{target.PREFIX}}}"
    host, port = target.HOST, target.PORT
    if target.MODE == "sentinel":
        host, port = target.connect().connection_pool.get_master_address()
    elif target.MODE == "cluster":
        port = target.connect().get_node_from_key(queue).port
    url = f"redis://{host}:{port}/{target.DATABASE}"
    return parts.RedisStreamBroker(url, queue, idle_timeout=500, socket_timeout=None)


def work():
    async def run():
        broker = claiming_broker()
        await start(broker)
        await run_receiver_task(broker)

    asyncio.run(run())


@flow
async def worker_killed():
    plain, slow = await start(claiming_broker())
    start_worker(work)
    handle = await slow.kiq("abandoned")
    kill_worker(work, "abandoned")
    start_worker(work)
    # A worker looks for abandoned tasks only after it has got a new one.
    while not await handle.is_ready():
        await result_of(await plain.kiq(f"new-{time.time_ns()}", 0))
    assert await result_of(handle) >= 2, "the first run gave the result"


main()
