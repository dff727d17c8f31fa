"""Adds a job, works on it, and prints its result."""

import sys

import slotcast

with slotcast.connect(sys.argv[1]) as client:
    queue = client.queue("python")
    queue.work(lambda job: job.data * 2)
    print("result", queue.run(21, wait=120))
