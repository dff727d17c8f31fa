"""Adds up the amounts of one part. This is a plain worker, which need not know that its jobs have a parent."""

import os

import psycopg

import slotcast


def add_up(job):
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:
        (lines,) = db.execute(
            "SELECT lines[%(first)s:%(last)s] FROM imports WHERE tenant = %(tenant)s AND id = %(id)s",
            {**job.data, "tenant": job.tenant},
        ).fetchone()
    try:
        return sum(int(line) for line in lines)
    except ValueError as error:
        raise slotcast.UnrecoverableError(f"a line is no amount: {error}") from error


with slotcast.connect(os.environ.get("SLOTCAST_ADDRESS", "127.0.0.1:7101")) as client:
    client.queue("import-parts").work(add_up, concurrency=8).run()
