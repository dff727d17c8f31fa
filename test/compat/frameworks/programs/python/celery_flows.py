"""Celery, with the server as its broker and as the store of its results."""

import time
from datetime import UTC, datetime

from celery import Celery, chain, chord, group

import target
from flows import PATIENCE, equal, flow, hang_at_first, kill_worker, main, note_run, runs, start_worker, until

app = Celery("flows")
app.conf.update(target.celery_settings(), task_default_queue="tasks", worker_proc_alive_timeout=PATIENCE)


@app.task
def add(a, b):
    return a + b


@app.task
def total(numbers):
    return sum(numbers)


@app.task
def noted(name):
    return note_run(name)


@app.task(bind=True, max_retries=2)
def failing(self, name, failures):
    count = note_run(name)
    if count <= failures:
        raise self.retry(exc=ValueError(f"run {count}"), countdown=0.1)
    return count


@app.task(acks_late=True)
def hanging(name):
    return hang_at_first(name)


def work(name="main", *options):
    quiet = ["--without-mingle", "--without-gossip", "--loglevel=CRITICAL"]
    app.worker_main(["--quiet", "worker", "--concurrency=1", f"--hostname={name}@flows", *quiet, *options])


def work_impatiently():
    """Takes back the tasks that were not acknowledged for a second."""
    app.conf.broker_transport_options.update(
        visibility_timeout=1,
        unacked_restore_interval=0.2,
        unacked_restore_throttle=1,
        # Tasks of the other worker are left alone.
        unacked_key="late-unacked",
        unacked_index_key="late-index",
        unacked_mutex_key="late-mutex",
    )
    work("heir", "--queues=late", "--pool=solo")


def work_until_killed():
    app.conf.broker_transport_options.update(unacked_key="late-unacked", unacked_index_key="late-index")
    work("doomed", "--queues=late", "--pool=solo")


@flow
def results():
    start_worker(work)
    sums = [add.delay(n, n) for n in range(20)]
    equal([result.get(PATIENCE) for result in sums], [2 * n for n in range(20)])
    equal(app.AsyncResult(sums[3].id).state, "SUCCESS")
    sums[3].forget()
    equal(app.AsyncResult(sums[3].id).state, "PENDING")


@flow
def eta():
    start_worker(work)
    due = time.time() + 1
    equal(noted.apply_async(["eta"], eta=datetime.fromtimestamp(due, UTC)).get(PATIENCE), 1)
    assert runs("eta")[0]["at"] >= due - 0.1, "the task ran early"


@flow
def retry():
    start_worker(work)
    equal(failing.delay("recovers", 2).get(PATIENCE), 3)
    hopeless = failing.delay("hopeless", 9)
    equal(repr(hopeless.get(PATIENCE, propagate=False)), "ValueError('run 3')")
    equal(hopeless.state, "FAILURE")


@flow
def chord_and_group():
    start_worker(work)
    equal(group(add.s(n, 1) for n in range(5))().get(PATIENCE), [1, 2, 3, 4, 5])
    equal(chord(add.s(n, n) for n in range(10))(total.s()).get(PATIENCE), 90)
    equal(chain(add.s(1, 2), add.s(3), add.s(4))().get(PATIENCE), 10)


@flow
def remote_control():
    start_worker(work)
    replies = until(lambda: app.control.ping(["main@flows"], timeout=2), "a reply to ping")
    equal(replies, [{"main@flows": {"ok": "pong"}}])


@flow
def worker_killed():
    start_worker(work_until_killed)
    result = hanging.apply_async(["late"], queue="late")
    kill_worker(work_until_killed, "late")
    start_worker(work_impatiently)
    assert result.get(PATIENCE) >= 2, "the first run gave the result"


main()
