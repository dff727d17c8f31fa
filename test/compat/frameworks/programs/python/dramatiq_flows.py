"""Dramatiq, with its Redis broker and results."""

import threading
import time

import dramatiq
from dramatiq.brokers.redis import RedisBroker
from dramatiq.results import Results
from dramatiq.results.backends import RedisBackend

import target
from flows import PATIENCE, equal, flow, hang_at_first, kill_worker, main, note_run, runs, start_worker, until

client = target.connect()
# The script builds its keys from the namespace, so a hash tag keeps them in one slot.
broker = RedisBroker(client=client, namespace=f"{{{target.PREFIX}}}")
broker.add_middleware(Results(backend=RedisBackend(client=client), store_results=True))
dramatiq.set_broker(broker)


@dramatiq.actor(max_retries=2, min_backoff=50, max_backoff=100)
def failing(name, failures):
    count = note_run(name)
    if count <= failures:
        raise ValueError(f"run {count}")
    return count


@dramatiq.actor
def hanging(name):
    return hang_at_first(name)


def work():
    # A new process is a new worker.
    broker.broker_id = f"worker-{time.time_ns()}"
    dramatiq.Worker(broker, worker_threads=2, worker_timeout=100).start()
    threading.Event().wait()


def work_impatiently():
    """Takes back the messages of workers that were silent for a second."""
    broker.heartbeat_timeout = 1000
    broker.maintenance_chance = 1_000_000
    work()


def result_of(message):
    return message.get_result(block=True, timeout=PATIENCE * 1000)


@flow
def results():
    start_worker(work)
    messages = [failing.send(f"plain-{n}", 0) for n in range(20)]
    equal([result_of(message) for message in messages], [1] * 20)


@flow
def delay():
    start_worker(work)
    due = time.time() + 1
    equal(result_of(failing.send_with_options(args=("delayed", 0), delay=1000)), 1)
    assert runs("delayed")[0]["at"] >= due - 0.01, "the message ran early"


@flow
def retry():
    start_worker(work)
    equal(result_of(failing.send("recovers", 2)), 3)
    failing.send("hopeless", 9)
    until(lambda: client.zcard(f"{broker.namespace}:default.XQ") == 1, "the dead letter")
    equal(len(runs("hopeless")), 3)


@flow
def worker_killed():
    start_worker(work)
    message = hanging.send("abandoned")
    kill_worker(work, "abandoned")
    start_worker(work_impatiently)
    assert result_of(message) >= 2, "the first run gave the result"


main()
