"""RQ in a campaign. Jobs have IDs, and a job that is stuck or abandoned is tried again."""

from datetime import timedelta

from rq import Queue, Retry, SimpleWorker
from rq.exceptions import DuplicateJobError

import campaign
import target

connection = target.connect(timeout=5)
queue = Queue(target.PREFIX, connection=connection)


def add(number, delay):
    options = {"job_id": str(number), "unique": True, "retry": Retry(3)}
    try:
        if delay:
            queue.enqueue_in(timedelta(seconds=delay), campaign.run_job, number, **options)
        else:
            queue.enqueue(campaign.run_job, number, **options)
    except DuplicateJobError:
        # An attempt whose reply was lost has added it.
        pass


def work():
    # This worker does not fork for each job, which would take most of the machine.
    # By default it looks for stuck jobs every 10 minutes, and waits 405 s for a job.
    worker = SimpleWorker([queue], connection=connection, maintenance_interval=5, worker_ttl=20)
    worker.work(with_scheduler=True, logging_level="WARNING")


def stored():
    # A worker that fails while it has this lock leaves it for 15 minutes. No stuck job is tried again meanwhile.
    print("seconds left of the maintenance lock:", connection.ttl(queue.registry_cleaning_key))
    registries = (queue.scheduled_job_registry, queue.started_job_registry, queue.failed_job_registry)
    waiting = [id for registry in registries for id in registry.get_job_ids(cleanup=False)]
    return queue.get_job_ids() + queue.intermediate_queue.get_job_ids() + waiting


campaign.main(add, work, stored)
