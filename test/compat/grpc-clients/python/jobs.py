"""The Python side of the contract for jobs. It takes orders and tells what happens, both as lines of JSON.

Usage: jobs.py sync|asyncio ADDRESS[,ADDRESS...]
"""

import asyncio
import contextlib
import contextvars
import dataclasses
import itertools
import json
import math
import os
import queue
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor, as_completed
from datetime import datetime
from typing import Any

import slotcast

CALLS_AT_ONCE = 1024
Order = dict[str, Any]
AnyJob = slotcast.Job[Any] | slotcast.aio.Job[Any]

traceparent: contextvars.ContextVar[str | None] = contextvars.ContextVar("traceparent", default=None)
printing = threading.Lock()
postponed: set[tuple[str, str]] = set()
workers: dict[str, Any] = {}
last_added: dict[str, list[slotcast.Added]] = {}
replies: dict[int, Future[Order]] = {}
tickets = itertools.count()


class Declined(Exception):
    def __init__(self, message: str, code: int) -> None:
        super().__init__(message)
        self.code = code


class Outage(Exception):
    pass


CLASSES = {"Declined": Declined, "Outage": Outage, "ChildrenFailed": slotcast.ChildrenFailed}


class Propagator:
    def inject(self, carrier: dict[str, str]) -> None:
        if value := traceparent.get():
            carrier["traceparent"] = value

    def extract(self, carrier: dict[str, str]) -> str | None:
        return carrier.get("traceparent")


def tell(event: str, **values: object) -> None:
    with printing:
        print(json.dumps({"event": event, **values}), flush=True)


@contextlib.contextmanager
def telling_failure(**about: object) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        tell("failed", **about, text=str(error))


@contextlib.contextmanager
def answering(order: Order) -> Iterator[Callable[[object], None]]:
    tag = order["tag"]
    if order["do"] == "add":
        traceparent.set(order.get("traceparent"))
        with telling_failure(tag=tag):
            yield lambda entry_id: tell("added", tag=tag, entryId=entry_id)
        return
    views: dict[str, Callable[[Any], object]] = {
        "deadIds": lambda dead: [each.id for each in dead],
        "limits": lambda info: {"maxRunning": info.max_running, "tenants": plain_limits(info.tenants)},
    }
    show = views.get(order["do"], plain)

    def answer(value: Any) -> None:
        if order["do"] == "addMany":
            last_added[order["queue"]] = value
        tell("answered", tag=tag, value=show(value))

    try:
        yield answer
    except Exception as error:
        tell(
            "refused", tag=tag, text=str(error), why=getattr(error, "why", None), reason=getattr(error, "reason", None)
        )


def plain(value: object) -> object:
    match value:
        case list():
            return list(map(plain, value))
        case datetime():
            return round(value.timestamp() * 1000)
        case slotcast.Added():
            return {"entryId": value.entry_id, "duplicate": value.duplicate}
        case slotcast.DeadLetter():
            return {"data": value.data, "reason": value.reason}
        case slotcast.Cause():
            return dataclasses.asdict(value)
        case slotcast.JobInfo(schedule=None) | slotcast.FailedAttempt():
            names = {"waits_for": "waitsFor"}
            return {names.get(name, name.replace("_at", "At")): plain(part) for name, part in vars(value).items()}
        case slotcast.CellInfo():
            return {name: plain(getattr(value, name)) for name in ("name", "kind", "state", "value", "children")}
        case slotcast.ChildrenInfo() | slotcast.ParentInfo() | slotcast.ChildOutcome():
            return {name.replace("_prefix", "Prefix"): part for name, part in vars(value).items()}
        case slotcast.JobInfo():
            rule = round(value.rule * 1000) if isinstance(value.rule, float) else value.rule
            return {"name": value.schedule, "rule": rule, "data": value.data, "dueAt": plain(value.due_at)}
        case slotcast.TenantInfo():
            counts = {name: getattr(value, name) for name in ("name", "waiting", "running", "dead")}
            waited = value.oldest_wait and value.oldest_wait * 1000
            return {**counts, "oldestWaitMs": waited, "settings": plain_limits(value.settings)}
        case slotcast.QueueInfo():
            settings = value.settings and plain_settings(value.settings, value)
            return {"counts": value.counts, "settings": settings, "partitions": list(map(vars, value.partitions))}
    return value


def plain_limits(limits: Any) -> object:
    return {**limits, "rate": (rate := limits["rate"]) and {"count": rate.jobs, "perMs": rate.per * 1000}}


def plain_settings(settings: Any, info: slotcast.QueueInfo) -> object:
    return {
        "leaseMs": settings["lease"] * 1000,
        "maxDeliveries": settings["max_deliveries"],
        "backoffMs": [wait * 1000 for wait in settings["backoff"]],
        "rate": (rate := settings["rate"]) and {"count": rate.jobs, "perMs": rate.per * 1000},
        "keepFinished": None if settings["keep_finished"] == math.inf else settings["keep_finished"],
        "timeoutMs": (settings["timeout"] or 0) * 1000,
        "paused": info.paused,
        "retentionMs": info.retention * 1000,
        "groups": info.groups,
    }


def take_orders(take: Callable[[Order | None], object]) -> None:
    """Ends with None, at SIGTERM or the end of the input."""

    def read() -> None:
        # A thread that waits in sys.stdin would abort the interpreter's exit.
        with open(0, "rb", closefd=False) as lines:
            for line in filter(bytes.strip, lines):
                if (order := json.loads(line))["do"] == "reply":
                    replies.pop(order["ticket"]).set_result(order)
                else:
                    take(order)
        take(None)

    signal.signal(signal.SIGTERM, lambda *_: take(None))
    threading.Thread(target=read, daemon=True).start()
    tell("ready")


def connect_options() -> dict[str, Any]:
    ca = os.environ.get("SLOTCAST_CACERT")
    login = {"user": os.environ.get("SLOTCAST_USER"), "password": os.environ.get("SLOTCAST_PASSWORD")}
    return {**login, "tls": slotcast.Tls(ca=ca) if ca else None, "propagator": Propagator()}


def options_of(order: Order) -> dict[str, Any]:
    """Those of jobs and of queues."""
    names = {name: name for name in ("id", "order", "concurrency", "paused", "group", "groups", "count", "after")}
    names |= {"skipIfWaiting": "skip_if_waiting", "keepResult": "keep_result"}
    names |= {"maxDeliveries": "max_deliveries", "keepFinished": "keep_finished"}
    names |= {"tenant": "tenant", "weight": "weight", "reset": "reset", "maxRunning": "max_running"}
    names |= {"idPrefix": "id_prefix", "errorContains": "error_contains"}
    names |= {name: name for name in ("unique", "replace", "parked")}
    options = {ours: order[theirs] for theirs, ours in names.items() if theirs in order}
    for name in ("delay", "timeout", "lease", "wait", "retention"):
        if f"{name}Ms" in order:
            options[name] = order[f"{name}Ms"] / 1000
    if "pausedForMs" in order:
        options["paused_for"] = order["pausedForMs"] / 1000
    if "tenants" in order:
        options["tenants"] = options_of(order["tenants"])
    if every := order.get("every"):
        rule = every["rule"]
        options["every"] = slotcast.Every(every["name"], rule if isinstance(rule, str) else rule / 1000)
    if "backoffMs" in order:
        options["backoff"] = tuple(ms / 1000 for ms in order["backoffMs"])
    if "rate" in order:
        options["rate"] = order["rate"] and slotcast.Rate(order["rate"]["count"], order["rate"]["perMs"] / 1000)
    if order.get("timeoutMs") == 0:
        options["timeout"] = None
    return options


def handle_options(order: Order) -> dict[str, Any]:
    remember_ms = order.get("rememberIdsMs")
    return {"partitions": order.get("partitions"), "remember_ids": remember_ms and remember_ms / 1000}


def call(jobs: slotcast.Queue[Any] | slotcast.aio.Queue[Any], order: Order, listed: list[slotcast.JobInfo]) -> Any:
    """With asyncio, the result is to be awaited."""
    options, tenant = options_of(order), order.get("tenant")

    def chosen() -> Any:
        return last_added[jobs.name][order["added"]] if "added" in order else order.get("id") or listed[0]

    calls: dict[str, Callable[[], object]] = {
        "add": lambda: jobs.add(order["data"], **options),
        "addMany": lambda: jobs.add_many(slotcast.NewJob(job["data"], **options_of(job)) for job in order["jobs"]),
        "run": lambda: jobs.run(order["data"], **options),
        "wait": lambda: jobs.wait(chosen(), options.get("wait"), tenant=tenant),
        "get": lambda: jobs.get(chosen(), tenant=tenant),
        "retry": lambda: jobs.retry(chosen(), tenant=tenant),
        "remove": lambda: jobs.remove(chosen(), tenant=tenant),
        "signal": lambda: jobs.signal(
            chosen(), order["name"], *([order.get("value")] if {"value", "missing"} & {*order} else []), tenant=tenant
        ),
        "retryAll": lambda: jobs.retry_all(order["state"], **options),
        "removeAll": lambda: jobs.remove_all(order["state"], **options),
        "configureTenant": lambda: jobs.configure_tenant(order["name"], **options),
        "limits": jobs.describe,
        "schedules": jobs.schedules,
        "removeSchedule": lambda: jobs.remove_schedule(order["name"]),
        "configure": lambda: jobs.configure(**options),
        "describe": jobs.describe,
        "deadLetters": jobs.dead_letters,
        "deadIds": lambda: jobs.dead_letters(**options),
        "redrive": lambda: jobs.redrive(**options),
        "cancel": lambda: jobs.cancel(order["entryId"]),
        "seek": lambda: jobs.seek(order["group"], order["time"] / 1000),
        "delete": jobs.delete,
        "deleteGroup": lambda: jobs.delete_group(order["group"]),
        "close": lambda: workers[jobs.name].close(options.get("timeout")),
    }
    return calls[order["do"]]()


def listing(jobs: slotcast.Queue[Any] | slotcast.aio.Queue[Any], order: Order) -> Any:
    """The iterator that the order needs, if any."""
    if order["do"] == "tenants":
        return jobs.tenants()
    if "state" in order and not order["do"].endswith("All"):
        return jobs.list(order["state"], **options_of(order))
    return None


def start(client: slotcast.Client | slotcast.aio.Client, order: Order, handle: Callable[[Any], Any]) -> Any:
    name, options = order["queue"], {**options_of(order), "on_failure": on_failure}
    if "queues" in order:
        workers[name] = client.work(order["queues"], handle, **options)
    else:
        workers[name] = client.queue(name, partitions=order.get("partitions")).work(handle, **options)
    return workers[name]


def on_failure(error: BaseException, job: AnyJob) -> None:
    if isinstance(job.data, dict) and "plan" in job.data:
        tell("failureHook", queue=job.queue, entryId=job.entry_id, text=str(error))


def wait(client: slotcast.Client | slotcast.aio.Client, job: AnyJob, item: Order) -> Any:
    """Makes the call for a sleep, a signal or children. With asyncio, the result is to be awaited."""
    timeout = item["timeoutMs"] / 1000 if "timeoutMs" in item else None
    if "sleep" in item:
        return job.sleep(item["sleep"], item["ms"] / 1000)
    if "waitFor" in item:
        return job.wait_for(item["waitFor"], timeout)
    traceparent.set(job.context)
    given = item["laterJobs" if job.delivery > 1 and "laterJobs" in item else "jobs"]
    jobs = [slotcast.NewJob(each["data"], **options_of(each)) for each in given]
    return job.children(
        item["children"], client.queue(item["queue"], **handle_options(item)), jobs, wait_timeout=timeout
    )


def begin_step(job: AnyJob, item: Order) -> float:
    """Returns the seconds that the step takes."""
    tell("ran", queue=job.queue, entryId=job.entry_id, name=item["step"])
    return float(item.get("sleepMs", 0) / 1000)


def end_step(item: Order) -> object:
    if "fail" in item:
        raise RuntimeError(item["fail"])
    return "x" * item["resultBytes"] if "resultBytes" in item else item.get("value")


def ask(job: AnyJob, item: Order) -> Future[Order]:
    reply = replies[ticket := next(tickets)] = Future()
    reply.set_running_or_notify_cancel()
    about = {"queue": job.queue, "id": job.id, "entryId": job.entry_id, "delivery": job.delivery}
    tell("asked", **about, name=item["ask"], ticket=ticket)
    return reply


def obey(item: Order, reply: Order) -> object:
    if not (kind := reply.get("throws")):
        return reply.get("value")
    name = item["ask"]
    error = Declined(name, reply.get("code", 0)) if kind == "Declined" else CLASSES.get(kind, RuntimeError)(name)
    if reply.get("wrapped"):
        raise RuntimeError("wrapped") from error
    raise error


def branch_for(item: Order, error: BaseException) -> tuple[str, str]:
    """Returns the class of `catch` that the error or one of its causes has, and the detail."""
    cause: BaseException | None = error
    while cause is not None:
        for name in item["catch"]:
            if isinstance(cause, CLASSES[name]):
                if isinstance(cause, slotcast.ChildrenFailed):
                    return name, ",".join(each.state for each in cause.outcomes)
                return name, f"{cause} {cause.code}" if isinstance(cause, Declined) else ""
        cause = cause.__cause__
    raise error


def rethrow(item: Order, error: BaseException) -> None:
    if item.get("rethrow") == "wrapped":
        raise RuntimeError("wrapped") from error
    if item.get("rethrow"):
        raise error


def ignoring_error[Branch: Future[object] | asyncio.Task[object]](branch: Branch) -> Branch:
    branch.add_done_callback(lambda _: branch.cancelled() or branch.exception())
    return branch


def caught(item: Order, error: BaseException) -> object:
    if not item.get("catches"):
        raise error
    outcomes = {"outcomes": plain(error.outcomes)} if isinstance(error, slotcast.ChildrenFailed) else {}
    return {"caught": str(error), **outcomes}


def begin(job: AnyJob) -> Order:
    """Returns what the handler is to do."""
    about = {"queue": job.queue, "id": job.id, "tenant": job.tenant, "entryId": job.entry_id}
    about["idempotencyKey"] = key_of(job)
    tell("started", **about, delivery=job.delivery, data=job.data, traceparent=job.context)
    return job.data if isinstance(job.data, dict) else {}


def key_of(job: AnyJob) -> str | None:
    with contextlib.suppress(slotcast.ReplyError):  # a node of an earlier release gives none
        return job.idempotency_key
    return None


def block(plan: Order) -> None:
    if "blockMs" in plan:
        time.sleep(plan["blockMs"] / 1000)


def end(job: AnyJob, plan: Order, values: list[object]) -> object:
    if job.lost.is_set():
        tell("lost", queue=job.queue, entryId=job.entry_id)
        return None
    if "laterMs" in plan and (job.queue, job.entry_id) not in postponed:
        postponed.add((job.queue, job.entry_id))
        raise slotcast.RetryLater(plan["laterMs"] / 1000)
    if "fail" in plan:
        raise RuntimeError(plan["fail"])
    if "reject" in plan:
        raise slotcast.UnrecoverableError(plan["reject"])
    tell("finished", queue=job.queue, entryId=job.entry_id)
    if "resultBytes" in plan:
        return "x" * plan["resultBytes"]
    return math.nan if plan.get("badResult") else plan.get("result", values if "plan" in plan else None)


def with_threads(addresses: str) -> None:
    def serve(order: Order) -> None:
        with answering(order) as answer:
            jobs = client.queue(order["queue"], **handle_options(order))
            listed = list(listing(jobs, order) or ())
            answer(listed if order["do"] in ("list", "tenants") else call(jobs, order, listed))

    def fork(job: slotcast.Job[Any], items: list[Order]) -> list[Future[object]]:
        pool = ThreadPoolExecutor(len(items) or 1)
        branches = [ignoring_error(pool.submit(contextvars.copy_context().run, follow, job, each)) for each in items]
        pool.shutdown(wait=False)
        return branches

    def follow(job: slotcast.Job[Any], item: Order) -> object:
        def step() -> object:
            time.sleep(begin_step(job, item))
            value = end_step(item)
            return follow(job, item["body"]) if "body" in item else value

        try:
            if "all" in item:
                for each in as_completed(branches := fork(job, item["all"])):
                    each.result()
                return [each.result() for each in branches]
            if "race" in item:
                index = (branches := fork(job, item["race"])).index(first := next(as_completed(branches)))
                return [index, first.result(), follow(job, item["winners"][index])]
            if "seq" in item:
                return [follow(job, each) for each in item["seq"]]
            if "ask" in item:
                return obey(item, ask(job, item).result())
            if "try" in item:
                try:
                    return follow(job, item["try"])
                except Exception as error:
                    name, detail = branch_for(item, error)
                    value = follow(job, item["catch"][name])
                    rethrow(item, error)
                    return [name, detail, value]
            return job.step(item["step"], step) if "step" in item else wait(client, job, item)
        except (Exception, slotcast.Parked) as error:
            return caught(item, error)

    def handle(job: slotcast.Job[Any]) -> object:
        plan = begin(job)
        if "progress" in plan:
            job.progress(plan["progress"])
        block(plan)
        values = [follow(job, item) for item in plan.get("plan", ())]
        time.sleep(plan.get("hangMs", 0) / 1000)
        job.lost.wait(plan.get("sleepMs", 0) / 1000)
        return end(job, plan, values)

    orders: queue.SimpleQueue[Order | None] = queue.SimpleQueue()
    with slotcast.connect(addresses, **connect_options()) as client, ThreadPoolExecutor(CALLS_AT_ONCE) as calling:
        take_orders(orders.put)
        for order in iter(orders.get, None):
            if order["do"] == "work":
                with telling_failure():
                    threading.Thread(target=telling_failure()(start(client, order, handle).wait)).start()
            else:
                calling.submit(serve, order)


async def with_asyncio(addresses: str) -> None:
    async def serve(order: Order) -> None:
        with answering(order) as answer:
            jobs = client.queue(order["queue"], **handle_options(order))
            listed = [each async for each in found] if (found := listing(jobs, order)) else []
            answer(listed if order["do"] in ("list", "tenants") else await call(jobs, order, listed))

    async def follow(job: slotcast.aio.Job[Any], item: Order) -> object:
        async def step() -> object:
            await asyncio.sleep(begin_step(job, item))
            value = end_step(item)
            return await follow(job, item["body"]) if "body" in item else value

        try:
            if "all" in item:
                return await asyncio.gather(*(follow(job, each) for each in item["all"]))
            if "race" in item:
                branches = [ignoring_error(asyncio.create_task(follow(job, each))) for each in item["race"]]
                done, _ = await asyncio.wait(branches, return_when=asyncio.FIRST_COMPLETED)
                index = min(map(branches.index, done))
                return [index, branches[index].result(), await follow(job, item["winners"][index])]
            if "seq" in item:
                return [await follow(job, each) for each in item["seq"]]
            if "ask" in item:
                return obey(item, await asyncio.wrap_future(ask(job, item)))
            if "detach" in item:
                detached.add(task := asyncio.create_task(follow(job, item["detach"])))
                task.add_done_callback(detached.discard)
                return None
            if "try" in item:
                try:
                    return await follow(job, item["try"])
                except Exception as error:
                    name, detail = branch_for(item, error)
                    value = await follow(job, item["catch"][name])
                    rethrow(item, error)
                    return [name, detail, value]
            return await (job.step(item["step"], step) if "step" in item else wait(client, job, item))
        except (Exception, slotcast.Parked) as error:
            return caught(item, error)

    async def handle(job: slotcast.aio.Job[Any]) -> object:
        plan = begin(job)
        if "progress" in plan:
            await job.progress(plan["progress"])
        block(plan)
        values = [await follow(job, item) for item in plan.get("plan", ())]
        hangs_until = loop.time() + plan.get("hangMs", 0) / 1000
        while loop.time() < hangs_until:
            with contextlib.suppress(asyncio.CancelledError):
                await asyncio.sleep(hangs_until - loop.time())
        if plan.get("sleepMs"):
            with contextlib.suppress(TimeoutError, asyncio.CancelledError):
                await asyncio.wait_for(job.lost.wait(), plan["sleepMs"] / 1000)
        return end(job, plan, values)

    async def work(order: Order) -> None:
        with telling_failure():
            await start(client, order, handle).wait()

    orders: asyncio.Queue[Order | None] = asyncio.Queue()
    detached: set[asyncio.Task[object]] = set()
    loop = asyncio.get_running_loop()
    async with (
        asyncio.TaskGroup() as working,
        slotcast.aio.connect(addresses, **connect_options()) as client,
        asyncio.TaskGroup() as calling,
    ):
        take_orders(lambda order: loop.is_closed() or loop.call_soon_threadsafe(orders.put_nowait, order))
        while order := await orders.get():
            if order["do"] == "work":
                working.create_task(work(order))
            else:
                calling.create_task(serve(order))


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["sync", addresses]:
            with_threads(addresses)
        case ["asyncio", addresses]:
            asyncio.run(with_asyncio(addresses))
        case _:
            sys.exit(__doc__)
