"""Queues and workers on real nodes."""

import asyncio
import gc
import math
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from queue import SimpleQueue
from typing import Any

import pytest
from support import soon, until

import slotcast
from slotcast import Client, Job
from slotcast._attempt import Attempt


@dataclass
class Mail:
    to: str


def test_data_goes_through_the_validator(client: Client, name: str) -> None:
    queue = client.queue(name, validator=lambda data: Mail(**data))
    with pytest.raises(TypeError, match="from"):
        queue.add({"from": "ann"})
    entry_id = queue.add(Mail("änn 😀 \ud800"), id="welcome")
    assert queue.add({"to": "bob"}, id="welcome") == entry_id
    jobs: SimpleQueue[Job[Mail]] = SimpleQueue()
    with queue.work(jobs.put):
        job = jobs.get(timeout=10)
    assert (job.data, job.id, job.entry_id, job.delivery) == (Mail("änn 😀 \ud800"), "welcome", entry_id, 1)
    assert client.command("XLEN", name) == 0


def test_names_need_not_be_utf_8(client: Client, name: str) -> None:
    queue = client.queue(name.encode() + b"\xff")
    queue.add(1, id="\udcfe")
    jobs: SimpleQueue[Job[int]] = SimpleQueue()
    with queue.work(jobs.put):
        job = jobs.get(timeout=10)
    assert (job.queue, job.id) == (f"{name}\udcff", "\udcfe")


def test_functions_that_a_call_would_not_run_are_refused(client: Client, name: str) -> None:
    with pytest.raises(TypeError, match="async"):
        client.queue(name, validator=asyncio.sleep)
    with pytest.raises(TypeError, match="generator"):
        client.queue(name).work(lambda job: (yield job))


def test_unreadable_data_becomes_a_dead_letter_with_the_reason(client: Client, name: str) -> None:
    queue = client.queue(name, validator=int)
    bad: list[str | bytes] = ["NaN", "1e999", b'"\xff"', "[" * 100_000, "", '"text"']
    for data in bad:
        client.append(name, {"data": data})
    client.append(name, {"other": 1})
    assert (queue.dead_letters(), queue.redrive()) == ([], 0)
    with queue.work(print):
        until(lambda: len(queue.dead_letters()) == 7)
    reasons = [letter.reason.partition(":")[0] for letter in queue.dead_letters()]
    assert reasons == [*["the data is not JSON"] * 5, "the data is not valid", "the entry has no field data"]
    assert len(queue.dead_letters(2, after=queue.dead_letters(6)[-1].id)) == 1


@pytest.mark.parametrize("error", [ValueError("\ud800" + "€" * 999), SystemExit(), StopIteration()], ids=type)
def test_any_error_fails_only_its_job(client: Client, name: str, error: BaseException) -> None:
    def fail(*_: object) -> None:
        raise error

    queue = client.queue(name)
    entry_id = queue.add({"a": 1})
    with queue.work(fail, on_failure=fail, max_deliveries=2, backoff=(0, 0)):
        until(queue.dead_letters)
    [letter] = queue.dead_letters()
    assert (letter.job_id, letter.data, letter.deliveries) == (entry_id, {"a": 1}, 2)
    assert letter.reason in ("\\ud800" + "€" * 83, type(error).__name__)
    assert (queue.redrive(), queue.dead_letters()) == (1, [])


def test_later_jobs_can_be_cancelled(client: Client, name: str) -> None:
    queue = client.queue(f"{{{name}}}:tagged")
    every = slotcast.Every("report", timedelta(hours=1))
    ids = [queue.add(1, delay=60, id="a"), queue.add(2, at=datetime.now(UTC) + timedelta(1)), queue.add(3, every=every)]
    assert queue.add(3, every=every) == ids[2]
    assert not queue.cancel(ids[0].removeprefix("later:"))
    assert [queue.cancel(id) for id in [*ids, ids[0]]] == [True, True, True, False]
    assert client.command("GET", f"{queue.name}:id:a") == ids[0]


def test_a_worker_takes_no_more_than_its_concurrency_and_keeps_its_leases(client: Client, name: str) -> None:
    queue, go = client.queue(name), threading.Event()
    jobs: list[Job[int]] = []

    def handle(job: Job[int]) -> None:
        jobs.append(job)
        go.wait(10)

    for number in range(5):
        queue.add(number)
    with queue.work(handle, concurrency=3, lease=2, keep_finished=math.inf):
        time.sleep(2.3)
        assert client.command("XPENDING", name, "workers")[0] == len(jobs) == 3
        go.set()
        until(lambda: len(jobs) == 5)
    assert [(job.delivery, job.lost.is_set()) for job in jobs] == [(1, False)] * 5
    assert client.command("XLEN", name) == 5


def test_idle_threads_all_wake_for_jobs_that_come_together_and_end_with_the_worker(client: Client, name: str) -> None:
    queue, together = client.queue(name), threading.Barrier(20, timeout=10)
    threads: list[threading.Thread] = []

    def handle(job: Job[int]) -> None:
        together.wait()
        threads.append(threading.current_thread())

    with queue.work(handle, concurrency=20):
        for _ in range(3):
            queue.add_many(map(slotcast.NewJob, range(20)))
            until(lambda: client.command("XLEN", name) == 0)
    assert len(threads) == 60
    until(lambda: not any(thread.is_alive() for thread in threads))


def test_a_handler_learns_that_its_lease_is_lost(client: Client, name: str) -> None:
    queue = client.queue(name)
    lost: SimpleQueue[bool] = SimpleQueue()

    def handle(job: Job[Any]) -> None:
        client.command("XCLAIM", name, "workers", "another", 0, job.entry_id)
        lost.put(job.lost.wait(10))

    queue.add(None)
    with queue.work(handle, lease=0.6):
        assert lost.get(timeout=20)


def test_after_the_timeout_of_close_another_worker_gets_the_job_at_once(client: Client, name: str) -> None:
    queue = client.queue(name)
    jobs: SimpleQueue[Job[Any]] = SimpleQueue()

    def handle(job: Job[Any]) -> None:
        jobs.put(job)
        time.sleep(60)

    queue.add(None)
    worker = queue.work(handle, backoff=(60, 60))
    first = jobs.get(timeout=10)
    worker.close(timeout=0.05)
    assert first.lost.is_set()
    with queue.work(jobs.put, backoff=(60, 60)):
        assert jobs.get(timeout=10).delivery == 1


def test_a_worker_outlasts_its_queue_but_not_a_key_of_another_type(client: Client, name: str) -> None:
    queue = client.queue(name)
    jobs: SimpleQueue[Job[int]] = SimpleQueue()
    worker = queue.work(jobs.put)
    for number in range(3):
        queue.add(number)
        assert jobs.get(timeout=10).data == number
        client.command("DEL", name)
    client.command("SET", name, "text")
    with pytest.raises(slotcast.ReplyError, match="WRONGTYPE"):
        worker.wait()


async def test_asyncio_handlers_fail_alone_and_leave_nothing_behind(addresses: str, name: str) -> None:
    done: list[int] = []
    failures: list[BaseException] = []

    async def handle(job: slotcast.aio.Job[int]) -> None:
        if job.data == 0 and job.delivery == 1:
            raise asyncio.CancelledError
        if job.data == 1 and job.delivery == 1 and (task := asyncio.current_task()):
            task.cancel()
            await asyncio.sleep(1)
        if job.data == 2 and job.delivery == 1:
            sys.exit(3)
        done.append(job.data)

    def held() -> int:
        gc.collect()
        return sum(isinstance(thing, Attempt) for thing in gc.get_objects())

    before = held()
    async with slotcast.aio.connect(addresses) as client:
        queue = client.queue(name)
        await asyncio.gather(*map(queue.add, range(600)))
        queue.work(handle, concurrency=50, backoff=(0, 0), on_failure=lambda error, _: failures.append(error))
        await soon(lambda: len(done) == 600)
        assert held() - before <= 100
    assert (sorted(done), len(failures)) == (list(range(600)), 2)


PROGRAM = """
import sys, time, slotcast
def handle(job):
    print("started", flush=True)
    time.sleep(job.data)
    print("finished", flush=True)
with slotcast.connect(sys.argv[1]) as client:
    client.queue(sys.argv[2]).work(handle).run()
"""


@pytest.mark.parametrize(("seconds", "signals", "left"), [(0.3, 1, 0), (60, 2, 1)])
def test_run_ends_at_a_signal(
    client: Client, addresses: str, name: str, seconds: float, signals: int, left: int
) -> None:
    entry_id = client.queue(name).add(seconds)
    command = [sys.executable, "-c", PROGRAM, addresses, name]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        try:
            assert program.stdout and program.stdout.readline() == "started\n"
            for number in (signal.SIGTERM, signal.SIGINT)[:signals]:
                program.send_signal(number)
            output = program.communicate(timeout=10)
        finally:
            program.kill()
    said = f"job '{entry_id}' of '{name}' is cancelled: its worker was closed before it ended, so it goes back"
    assert (program.returncode, output) == (0, ("", f"{said} to the queue\n") if left else ("finished\n", ""))
    assert client.command("XLEN", name) == left


def test_a_worker_outlasts_a_job_that_fails_while_its_queue_is_made_again(client: Client, name: str) -> None:
    queue = client.queue(name)
    remake = "redis.call('DEL', KEYS[1]) redis.call('XGROUP', 'CREATE', KEYS[1], 'workers', '0', 'MKSTREAM')"
    seen: SimpleQueue[str] = SimpleQueue()

    def handle(job: Job[Any]) -> None:
        if job.data == "first":
            client.command("EVAL", remake, 1, name)
        seen.put(job.data)
        if job.data == "first":
            raise ValueError("late")

    queue.add("first")
    # A job that was on its way when the nack failed comes again after its lease.
    with queue.work(handle, lease=1, backoff=(0.01, 0.01)):
        assert seen.get(timeout=10) == "first"
        for data in ("second", "third"):
            queue.add(data)
            while (got := seen.get(timeout=10)) != data:
                assert got == "second"


async def test_short_blocks_of_the_loop_do_not_add_up(addresses: str, name: str) -> None:
    runs: list[int] = []

    async def handle(job: slotcast.aio.Job[int]) -> None:
        if job.data % 2:
            await asyncio.sleep(0)
        time.sleep(0.15)
        runs.append(job.data)

    async with slotcast.aio.connect(addresses) as client:
        queue = client.queue(name)
        await queue.add_many(slotcast.NewJob(number, id=str(number)) for number in range(20))
        async with queue.work(handle, concurrency=20, lease=2, max_deliveries=1):
            await soon(lambda: len(runs) == 20)
        assert await queue.dead_letters() == []
        ends = {job.ended_at async for job in queue.list("done") if int(job.id or 0) % 2}
    assert len(ends) > 3, "acks leave also between handlers that resume"


async def test_a_time_limit_cancels_an_asyncio_handler(addresses: str, name: str) -> None:
    async with slotcast.aio.connect(addresses) as client:
        queue = client.queue(name)
        queue.work(lambda job: asyncio.sleep(job.data, "slept"), max_deliveries=1)
        with pytest.raises(slotcast.JobError, match="dead: timeout"):
            await queue.run(60, timeout=0.1)
        assert await queue.run(0, wait=10) == "slept"


def test_a_failure_names_its_type_and_is_logged(client: Client, name: str, caplog: pytest.LogCaptureFixture) -> None:
    queue = client.queue(name, validator=dict)
    with client.work([f"{name}-urgent", queue], lambda job: job.progress(job.data["vat"]), max_deliveries=1):
        with pytest.raises(slotcast.JobError, match="dead: KeyError: 'vat'") as raised:
            queue.run([])
        with pytest.raises(slotcast.JobError, match="progress has 1026 bytes"):
            queue.run({"vat": "x" * 1024})
    assert f"job '{raised.value.id}' of '{name}' has failed" in caplog.text


def test_add_many_reads_lazily_in_the_callers_thread_and_tells_what_it_added(client: Client, name: str) -> None:
    def jobs() -> Iterator[slotcast.NewJob]:
        yield from map(slotcast.NewJob, range(300))
        assert client.command("XLEN", name) > 0
        yield slotcast.NewJob(math.nan)

    with pytest.raises(slotcast.AddManyError, match="cannot be JSON") as raised:
        client.queue(name).add_many(jobs())
    assert raised.value.outcomes == [(job.entry_id, False) for job in client.queue(name).list("waiting")]


async def test_closing_ends_a_wait(addresses: str, name: str) -> None:
    async with slotcast.aio.connect(addresses) as client:
        await client.queue(name).add(1, id="a")
        waiting = asyncio.create_task(client.queue(name).wait("a"))
        with pytest.raises(slotcast.JobError, match="it is waiting"):
            await client.queue(name).wait("a", 0)
    with pytest.raises(slotcast.ClosedError):
        await waiting
