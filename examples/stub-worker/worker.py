"""A worker with only generated stubs, at any one node: worker.py ADDRESS QUEUE"""

import json
import sys
import threading
import time
import uuid
from queue import SimpleQueue

import grpc
from slotcast.v1.job_service_pb2_grpc import JobServiceStub
from slotcast.v1.work_pb2 import JobOutcome, LeasedJob, WorkOpen
from slotcast.v1.work_pb2 import JobServiceWorkRequest as Request

service = JobServiceStub(grpc.insecure_channel(sys.argv[1], [("grpc.max_receive_message_length", -1)]))
opening = WorkOpen(queues=[sys.argv[2]], worker=f"stub-{uuid.uuid4()}", concurrency=4)
held: dict[str, JobOutcome | None] = {}  # by token, until the node confirms the outcome
lock = threading.Lock()  # so that each call gets an outcome once


def run(job: LeasedJob) -> None:
    try:
        data = json.loads(job.data)
        time.sleep(data.get("seconds", 0))  # your work goes here
        outcome = JobOutcome(token=job.token, done=json.dumps(data["n"] ** 2).encode())
    except Exception as error:
        outcome = JobOutcome(token=job.token, failed=repr(error))
    with lock:
        held[job.token] = outcome
        outbox.put(Request(outcomes=[outcome]))


while True:
    with lock:  # a new call takes over the jobs of the last one
        opening.held[:] = held
        outbox: SimpleQueue[Request | None] = SimpleQueue()
        outbox.put(Request(open=opening, outcomes=[outcome for outcome in held.values() if outcome]))
    try:
        for frame in service.Work(iter(outbox.get, None)):
            opening.resumes |= frame.ready
            for token in frame.confirmed:
                del held[token]
            for job in frame.jobs:
                held[job.token] = None
                threading.Thread(target=run, args=[job], daemon=True).start()
            if frame.HasField("ping"):  # the answer renews the leases
                outbox.put(Request(running=list(held)))
            for warning in frame.warnings:
                print(warning, file=sys.stderr)
    except grpc.RpcError as error:
        if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.RESOURCE_EXHAUSTED):
            raise
        print("reopening:", error.details(), file=sys.stderr)
    outbox.put(None)
    time.sleep(0.5)
