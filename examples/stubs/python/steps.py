"""A step, a wait and children with only generated stubs: steps.py ADDRESS QUEUE CHILDREN_QUEUE

It ends when its call breaks. worker.py shows how to open another, which must repeat the unanswered requests.
"""

import itertools
import json
import sys
import threading
import uuid
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any

import grpc
from slotcast.v1 import work_pb2 as work
from slotcast.v1.job_pb2 import NewJob
from slotcast.v1.job_service_pb2_grpc import JobServiceStub

outbox: SimpleQueue[work.JobServiceWorkRequest] = SimpleQueue()
held: dict[str, SimpleQueue[work.CellAnswer]] = {}  # by token, until the node confirms the outcome


class Stop(BaseException):
    """Ends an attempt with this outcome. A handler's `except Exception` does not catch it."""

    def __init__(self, **outcome: Any) -> None:
        self.outcome = outcome


class Attempt:
    """Its handler makes one call at a time, so each answer belongs to the last request."""

    def __init__(self, token: str) -> None:
        self.token, self.calls = token, itertools.count(1)

    def ask(self, call: int, name: str, **kind: Any) -> work.CellAnswer:
        request = work.CellRequest(token=self.token, call=call, name=name, **kind)
        outbox.put(work.JobServiceWorkRequest(cells=[request]))
        return self.answer(name)

    def answer(self, name: str) -> work.CellAnswer:
        answer = held[self.token].get()
        if answer.park:
            raise Stop(parked=work.ParkedJob(cells=[name]))
        if answer.HasField("error"):
            raise Stop(rejected=answer.error.text) if answer.permanent else Stop(failed=answer.error.text)
        return answer

    def step(self, name: str, function: Callable[[], Any]) -> Any:
        call = next(self.calls)  # both requests have the same number
        answer = self.ask(call, name, step=True)
        if answer.empty:
            answer = self.ask(call, name, result=json.dumps(function()).encode())
        return json.loads(answer.value or "null")

    def wait_for(self, name: str) -> Any:
        return json.loads(self.ask(next(self.calls), name, signal=work.SignalWait()).value or "true")

    def children(self, name: str, queue: str, items: list[Any]) -> list[Any]:
        jobs = [NewJob(data=json.dumps(item).encode()) for item in items]
        parts = [self.ask(next(self.calls), name, children=work.NewChildren(queue=queue, jobs=jobs)).children]
        while parts[-1].more:
            parts.append(self.answer(name).children)
        if parts[-1].failure:
            raise Stop(rejected=parts[-1].failure)
        return [json.loads(outcome.result or "null") for part in parts for outcome in part.outcomes]


def handle(job: Attempt, numbers: list[int]) -> Any:  # your work goes here
    invoice = job.step("invoice", lambda: str(uuid.uuid4()))
    squares = job.children("squares", sys.argv[3], [{"n": n} for n in numbers])
    return {"invoice": invoice, "squares": squares, "approval": job.wait_for("approval")}


def run(job: work.LeasedJob) -> None:
    outcome: dict[str, Any]
    try:
        outcome = {"done": json.dumps(handle(Attempt(job.token), json.loads(job.data))).encode()}
    except Stop as stop:
        outcome = stop.outcome
    except Exception as error:
        outcome = {"failed": repr(error)}
    outbox.put(work.JobServiceWorkRequest(outcomes=[work.JobOutcome(token=job.token, **outcome)]))


opening = work.WorkOpen(queues=[sys.argv[2]], worker=f"stub-{uuid.uuid4()}", concurrency=4, takes_cells=True)
outbox.put(work.JobServiceWorkRequest(open=opening))
with grpc.insecure_channel(sys.argv[1], [("grpc.max_receive_message_length", -1)]) as channel:
    for number, frame in enumerate(JobServiceStub(channel).Work(iter(outbox.get, None))):
        if number == 0 and not frame.serves_cells:
            sys.exit("this node would never answer a request for a cell: upgrade it")
        for token in frame.confirmed:
            del held[token]
        for leased in frame.jobs:
            held[leased.token] = SimpleQueue()
            threading.Thread(target=run, args=[leased], daemon=True).start()
        for reply in frame.cells:
            held[reply.token].put(reply)
        if frame.HasField("ping"):  # the answer renews the leases
            outbox.put(work.JobServiceWorkRequest(running=list(held)))
        sys.stderr.writelines(f"{warning}\n" for warning in frame.warnings)
