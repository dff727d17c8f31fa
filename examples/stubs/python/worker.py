"""A worker with only generated stubs, at any one node or a proxy: worker.py ADDRESS QUEUE"""

import json
import sys
import threading
import time
import uuid
from concurrent import futures
from queue import SimpleQueue

import grpc
from slotcast.v1.job_service_pb2_grpc import JobServiceStub
from slotcast.v1.work_pb2 import JobOutcome, JobServiceWorkRequest, LeasedJob, WorkOpen

opening = WorkOpen(queues=[sys.argv[2]], worker=f"stub-{uuid.uuid4()}", concurrency=4)
held: dict[str, JobOutcome | None] = {}  # by token, until the node confirms the outcome
lock = threading.Lock()  # so that each call gets an outcome once
options = [("grpc.max_receive_message_length", -1)]


def run(job: LeasedJob) -> None:
    try:
        print(data := json.loads(job.data), flush=True)
        time.sleep(data.get("seconds", 0))  # your work goes here
        outcome = JobOutcome(token=job.token, done=json.dumps(data["n"] ** 2).encode())
    except Exception as error:
        outcome = JobOutcome(token=job.token, failed=repr(error))
    with lock:
        held[job.token] = outcome
        outbox.put(JobServiceWorkRequest(outcomes=[outcome]))


while True:
    with lock:  # a new call takes over the jobs of the last one
        opening.held[:], repeats = held, [outcome for outcome in held.values() if outcome]
        outbox: SimpleQueue[JobServiceWorkRequest | None] = SimpleQueue()
        outbox.put(JobServiceWorkRequest(open=opening, outcomes=repeats[:1]))
    try:
        with futures.ThreadPoolExecutor() as reader, grpc.insecure_channel(sys.argv[1], options) as channel:
            call, silence = JobServiceStub(channel).Work(iter(outbox.get, None)), 5.0
            while frame := reader.submit(next, call, None).result(timeout=silence):
                opening.resumes |= frame.ready
                for token in frame.confirmed:
                    del held[token]
                    if repeats and repeats[0].token == token:  # one by one, since a proxy may limit a call's bytes
                        outbox.put(JobServiceWorkRequest(outcomes=(repeats := repeats[1:])[:1]))
                for job in frame.jobs:
                    held[job.token] = None
                    threading.Thread(target=run, args=[job], daemon=True).start()
                if frame.HasField("ping"):  # the answer renews the leases
                    outbox.put(JobServiceWorkRequest(running=list(held)))
                    silence = frame.ping.ToMilliseconds() / 1000
                sys.stderr.writelines(f"{warning}\n" for warning in frame.warnings)
    except (grpc.RpcError, futures.TimeoutError) as error:
        is_answer = call.done() and "slotcast-code" in dict(call.trailing_metadata() or ())  # of a node, not a proxy
        if is_answer and call.code().name not in ("UNAVAILABLE", "RESOURCE_EXHAUSTED"):
            raise
        print("reopening:", call.details() if isinstance(error, grpc.RpcError) else "no ping", file=sys.stderr)
    outbox.put(None)
    time.sleep(0.5)
