"""What a job tells of its failures, and what a user is told when a job or a call goes wrong."""

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from support import Either, fake_node, until

import slotcast
from slotcast import Client, Handling, JobError, ReplyError
from slotcast._failure import attempts_in, describe, failure_in
from slotcast._handling import raised

Connect = Callable[..., Either]


class Passing(slotcast.Middleware):
    @contextlib.contextmanager
    def handling(self, handling: Handling) -> Iterator[None]:
        yield


class Unprintable(Exception):
    def __str__(self) -> str:
        raise SystemExit

    def __bool__(self) -> bool:
        return False


def charge(job: Any) -> None:
    try:
        raise ConnectionResetError("connection reset")
    except OSError as error:
        raise RuntimeError("cannot charge") from error


def caused(error: BaseException, cause: BaseException) -> BaseException:
    error.__cause__ = cause
    return error


def test_causes_come_nearest_first_and_once() -> None:
    first, hidden, implicit = KeyError("card"), ValueError(), ValueError("implicit")
    hidden.__context__, hidden.__suppress_context__, implicit.__context__ = OSError(), True, Unprintable()
    group = ExceptionGroup("both", [hidden, implicit])
    first.add_note("a note")
    failure = describe(caused(first, caused(group, first)))
    assert (failure.type, failure.message, failure.truncated) == ("KeyError", "'card'\na note", False)
    types = ["ExceptionGroup", "ValueError", "ValueError", "test_stories.Unprintable"]
    assert [cause.type for cause in failure.causes] == types


def test_any_error_makes_a_small_and_valid_outcome() -> None:
    chain: BaseException = ValueError("root")
    for _ in range(10_000):
        chain = caused(ValueError(), chain)
    for error in (chain, ExceptionGroup("wide", [ValueError(number) for number in range(10_000)])):
        assert (len(describe(error).causes), describe(error).truncated) == (8, True)
    for filling in ("x" * 50_000_000, "\ud800" * 7000):
        failure = raised(ValueError(f"head{filling}tail")).failure
        assert (failure.message[:4], failure.message[-4:], failure.truncated) == ("head", "tail", True)
        assert len(failure.message) <= 8000
    assert raised(Unprintable()).failed == "Unprintable"
    assert raised(slotcast.UnrecoverableError("no")).failure.type == "slotcast.UnrecoverableError"
    assert not raised(slotcast.RetryLater(1)).HasField("failure")


def test_a_stack_leaves_out_the_frames_of_the_library(client: Client, name: str) -> None:
    client.command("SET", name, "text")
    with pytest.raises(ReplyError) as refusal:
        client.queue(name).add(1)
    assert describe(refusal.value).stack.count("File ") == 1


def test_the_notes_of_a_dead_letter_may_be_old_or_malformed() -> None:
    notes = {"@history": "my 1 worker 1798223000900 a b\nnonsense", "@times": "x 1-2 3-4"}
    [attempt] = attempts_in(notes)
    assert (attempt.worker, attempt.started_at, attempt.reason) == ("my 1 worker", None, "a b")
    assert [failure_in({"@failure": text}) for text in ("", "[]", "\udcff")] == [None] * 3
    assert str(failure_in({"@failure": '{"type":1,"message":"m","causes":[1,{"type":"T"}]}'})) == "m\nCaused by: T"


def test_a_dead_job_has_its_stack_causes_and_attempts(
    either: Connect, client: Client, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    api = either(middleware=[Passing(), Passing()])
    worker = api.do(api.client.queue(name).work, charge, max_deliveries=2, backoff=(0, 0))
    with pytest.raises(JobError, match=r"is dead: cannot charge$") as dead:
        api.do(api.client.queue(name).run, 1, id="a")
    queue, failure = client.queue(name), dead.value.failure
    assert failure and (failure.type, failure.message, failure.truncated) == ("RuntimeError", "cannot charge", False)
    assert [line.split()[-1] for line in str(failure).splitlines() if "File " in line] == ["charge", "charge"]
    assert "\nCaused by: ConnectionResetError: connection reset\n  File " in str(failure)
    job, [listed], [letter] = queue.get("a"), queue.list("dead"), queue.dead_letters()
    assert job and job.failure == listed.failure == letter.failure == failure
    assert job.attempts == listed.attempts == letter.attempts
    assert [(each.worker, each.reason) for each in job.attempts] == [(worker.name, "cannot charge")] * 2
    assert all(each.started_at and each.ended_at and each.started_at <= each.ended_at for each in job.attempts)
    logged = "".join(record.exc_text or "" for record in caplog.records if name in record.getMessage())
    assert (logged.count("ConnectionResetError: connection reset"), logged.count("File ")) == (2, 4)


@pytest.mark.parametrize("partitions", [None, 2])
def test_the_dead_jobs_of_a_further_group_are_its_own(client: Client, name: str, partitions: int | None) -> None:
    queue = client.queue(name, partitions=partitions)
    queue.configure(groups=["search"])
    with queue.work(charge, group="search", max_deliveries=1, on_failure=lambda *_: None):
        for number, id in enumerate("abcd", 1):
            queue.add(id, id=id, order="same")
            until(lambda: queue.describe().dead_of_groups == {"search": number})  # noqa: B023
    jobs = list(queue.list("dead", group="search", newest_first=True))
    assert [(job.id, job.group) for job in jobs] == [(id, "search") for id in "dcba"]
    assert [letter.failure for letter in queue.dead_letters(group="search")] == [jobs[0].failure] * 4 != [None] * 4
    assert (queue.get(jobs[0]), list(queue.list("dead")), queue.dead_letters()) == (jobs[0], [], [])
    with pytest.raises(ValueError, match="belongs to the group 'search'"):
        queue.remove(jobs[0], group="workers")
    assert queue.remove(jobs[0]) and queue.retry(jobs[1].entry_id, group="search")
    assert [job.id for job in queue.list("dead", group="search")] == ["a", "b"]
    assert (queue.redrive(), queue.redrive(group="search")) == (0, 2)
    assert [job.id for job in queue.list("waiting")] == [*"abcd"]


async def test_an_old_cluster_is_not_asked_about_a_further_group() -> None:
    async with fake_node() as node, slotcast.aio.connect(node.address) as client:
        queue = client.queue("q")
        for asking in (
            *(method("a", group="search") for method in (queue.get, queue.retry, queue.remove)),
            anext(queue.list("dead", group="search")),
            anext(queue.list("dead", newest_first=True)),
        ):
            with pytest.raises(ReplyError, match="needs cluster version 15") as refusal:
                await asking
            assert refusal.value.reason == "NOT_UPGRADED"


@pytest.mark.parametrize(
    ("reason", "text"),
    [
        ("timeout", "its time limit has passed"),
        ("removed", "it was removed"),
        ("lost", "its lease has ended"),
        ("closed", "its worker was closed"),
    ],
)
def test_a_handler_and_the_log_learn_why_a_job_is_lost(
    client: Client, name: str, reason: str, text: str, caplog: pytest.LogCaptureFixture
) -> None:
    queue, jobs = client.queue(name), list[slotcast.Job[Any]]()

    def handle(job: slotcast.Job[Any]) -> None:
        jobs.append(job)
        job.lost.wait(10)

    entry_id = queue.add(1, id="a", timeout=0.01 if reason == "timeout" else None)
    worker = queue.work(handle, max_deliveries=1, lease=2 if reason == "lost" else 30)
    until(lambda: jobs)
    if reason == "removed":
        queue.remove("a")
    elif reason == "lost":
        client.command("XCLAIM", name, "workers", "another", 0, entry_id)
    elif reason == "closed":
        worker.close(0)
    assert jobs[0].lost.wait(10) and jobs[0].lost_reason == reason
    assert f"job 'a' of '{name}' is cancelled: {text}" in caplog.text


async def test_a_cancelled_task_learns_why(addresses: str, name: str) -> None:
    told = asyncio.Queue[str]()

    async def handle(job: Any) -> None:
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError as error:
            told.put_nowait(str(error))
            raise

    async with slotcast.aio.connect(addresses) as client:
        client.queue(name).work(handle, max_deliveries=1, timeout=0.01)
        await client.queue(name).add(1)
        assert (await told.get()).endswith("its time limit has passed")


def test_a_job_with_a_name_is_told_what_to_write(either: Connect, name: str) -> None:
    api = either()
    for method in (api.client.queue(name).add, api.client.queue(name).run):
        with pytest.raises(TypeError, match=r"jobs have no name.*put the kind into the data"):
            api.do(method, "welcome", {"to": "ann"})
        with pytest.raises(TypeError, match="give max_deliveries"):
            api.do(method, {"to": "ann"}, attempts=3)


def test_cancel_of_a_job_that_has_arrived_names_remove(
    client: Client, name: str, caplog: pytest.LogCaptureFixture
) -> None:
    queue = client.queue(name)
    cancelled = queue.add(1, delay=60)
    assert (queue.cancel(cancelled), queue.cancel(cancelled), "remove()" in caplog.text) == (True, False, False)
    arrived = queue.add(1, delay=60, id="a")
    queue.retry("a")
    until(lambda: list(queue.list("waiting")))
    for entry_id in (arrived, queue.add(2)):
        caplog.clear()
        assert not queue.cancel(entry_id)
        assert "use remove()" in caplog.text
        assert queue.remove(entry_id)
