"""RQ, with its forking worker and its scheduler."""

import time
from datetime import UTC, datetime

from rq import Queue, Retry, Worker
from rq.exceptions import DuplicateJobError

import target
from flows import PATIENCE, equal, flow, kill_worker, main, runs, start_worker, until
from rq_jobs import add, failing, hanging

connection = target.connect()
queue = Queue(target.PREFIX, connection=connection)
doomed = Queue(f"{target.PREFIX}-doomed", connection=connection)


def work():
    Worker([queue], connection=connection).work(with_scheduler=True, logging_level="CRITICAL")


def work_on_doomed():
    Worker([doomed], connection=connection).work(logging_level="CRITICAL")


def ends(job, status="finished"):
    """Waits until `job` has `status`. Returns its value."""
    until(lambda: job.get_status() == status, f"the status {status}")
    return job.return_value(refresh=True)


@flow
def jobs():
    pid = start_worker(work)
    added = [queue.enqueue(add, n, n) for n in range(5)]
    equal([job.latest_result(timeout=PATIENCE).return_value for job in added], [0, 2, 4, 6, 8])
    equal(ends(queue.enqueue(add, 1, 2, depends_on=queue.enqueue(add, 0, 0))), 3)
    assert {job.id for job in added} <= set(queue.finished_job_registry.get_job_ids())
    equal([worker.pid for worker in Worker.all(queue=queue)], [pid])


@flow
def unique():
    idle = Queue(f"{target.PREFIX}-idle", connection=connection)
    idle.enqueue(add, 1, 1, job_id=target.PREFIX, unique=True)
    try:
        idle.enqueue(add, 1, 1, job_id=target.PREFIX, unique=True)
    except DuplicateJobError:
        equal(idle.job_ids, [target.PREFIX])
        equal(idle.empty(), 1)
    else:
        raise AssertionError("the same job was taken twice")


@flow
def scheduler():
    start_worker(work)
    # RQ schedules in whole seconds.
    due = int(time.time()) + 2
    job = queue.enqueue_at(datetime.fromtimestamp(due, UTC), failing, "scheduled", 0)
    later = queue.enqueue_at(datetime.fromtimestamp(due + 3600, UTC), add, 0, 0)
    equal(ends(job), 1)
    assert runs("scheduled")[0]["at"] >= due, "the job ran early"
    equal(queue.scheduled_job_registry.get_job_ids(), [later.id])


@flow
def failed_registry():
    start_worker(work)
    job = queue.enqueue(failing, "failed", 2, retry=Retry(1))
    ends(job, "failed")
    equal(queue.failed_job_registry.get_job_ids(), [job.id])
    assert "ValueError: run 2" in until(job.latest_result, "the result").exc_string
    queue.failed_job_registry.requeue(job.id)
    equal(ends(job), 3)
    equal(queue.failed_job_registry.count, 0)


@flow
def worker_killed():
    start_worker(work_on_doomed)
    job = doomed.enqueue(hanging, "abandoned", retry=Retry(1))
    kill_worker(work_on_doomed, "abandoned")
    equal(doomed.started_job_registry.get_job_ids(), [job.id])
    # Every worker does this, for jobs whose heartbeat is 90 s old. The argument spares the wait.
    doomed.started_job_registry.cleanup(time.time() + 3600)
    start_worker(work_on_doomed)
    equal(ends(job), 2)


main()
