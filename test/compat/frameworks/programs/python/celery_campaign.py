"""Celery in a campaign. Tasks are acknowledged after their run, and have no results."""

import json
import os

from celery import Celery
from kombu.message import Message

import campaign
import target

app = Celery("campaign")
app.conf.update(
    # A task of a lost worker comes back after a minute, and not after an hour.
    target.celery_settings(visibility_timeout=60, unacked_restore_throttle=1, interval_start=0.1, interval_step=0.1),
    result_backend=None,
    task_acks_late=True,
    broker_connection_max_retries=None,
)


@app.task
def job(number):
    campaign.run_job(number)


def add(number, delay):
    job.apply_async([number], task_id=str(number), countdown=delay or None)


def note_reports():
    """A pool process runs a task, and the main process acknowledges it. That process may be busy for seconds."""
    send = Message.ack

    def ack(message, *args, **options):
        campaign.note("report", message.headers["id"])
        return send(message, *args, **options)

    Message.ack = ack


def work():
    note_reports()
    name = f"--hostname={os.getpid()}@campaign"
    app.worker_main(["--quiet", "worker", "--concurrency=2", name, "--without-mingle", "--without-gossip"])


def stored():
    client = target.connect()
    queued = map(json.loads, client.lrange(f"{target.PREFIX}:celery", 0, -1))
    taken = (json.loads(entry)[0] for entry in client.hvals(f"{target.PREFIX}:unacked"))
    return [message["headers"]["id"] for message in (*queued, *taken)]


campaign.main(add, work, stored)
