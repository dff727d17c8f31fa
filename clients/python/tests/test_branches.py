"""A handler that runs again takes the same path, and no error vanishes, with each of Python's ways to branch."""

import asyncio
import contextlib
import dataclasses
import inspect
import threading
import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from typing import Any

import pytest
from support import Either, until

import slotcast
from slotcast import aio


class Effects(list[str]):
    """Makes the functions of steps, and lists their calls."""

    def of(self, name: str, *, fails: int = 0, takes: float = 0) -> Callable[[], Any]:
        """It fails at its first `fails` calls."""

        def function() -> str:
            self.append(name)
            time.sleep(takes)
            if self.count(name) <= fails:
                raise LookupError(f"{name} has failed")
            return name

        return function

    def slow(self, name: str, seconds: float) -> Callable[[], Any]:
        """Only its first call is slow."""

        async def function() -> str:
            self.append(name)
            await asyncio.sleep(seconds if self.count(name) == 1 else 0)
            return name

        return function


class Runner:
    def __init__(self, addresses: str, name: str) -> None:
        self._addresses, self._name = addresses, name
        self.failures: list[BaseException] = []

    def run(self, handler: Any, attempts: int = 1, meanwhile: Callable[[Any, Any], object] | None = None) -> Any:
        api = Either(inspect.iscoroutinefunction(handler), self._addresses)
        with contextlib.closing(api):
            queue = api.client.queue(self._name)
            api.do(queue.add, None, id="a", keep_result=True)
            settings = {"max_deliveries": attempts, "backoff": (0.001, 0.001)}
            api.do(queue.work, handler, on_failure=lambda error, _: self.failures.append(error), **settings)
            if meanwhile:
                meanwhile(api, queue)
            return api.do(queue.wait, "a", 20)


@pytest.fixture
def runner(addresses: str, name: str) -> Runner:
    return Runner(addresses, name)


@pytest.fixture
def effects() -> Effects:
    return Effects()


def test_a_caught_error_of_a_local_class_stays_caught(runner: Runner, effects: Effects) -> None:
    def handle(job: slotcast.Job[None]) -> object:
        class Declined(Exception):
            def __init__(self, *, code: int) -> None:
                self.code = code

        def card() -> None:
            effects.append("card")
            raise Declined(code=402)

        try:
            return job.step("card", card)
        except Declined as error:
            job.step("wallet", effects.of("wallet"))
            job.sleep("nap", 0.05)
            return error.code, job.delivery

    assert runner.run(handle) == [402, 2]
    assert effects == ["card", "wallet"]


def test_a_step_that_has_timed_out_times_out_again(runner: Runner, effects: Effects) -> None:
    async def pay(job: aio.Job[None]) -> object:
        try:
            paid = await asyncio.wait_for(job.step("card", effects.slow("card", 60)), 0.6)
        except TimeoutError:
            paid = await job.step("wallet", effects.of("wallet"))
        await job.sleep("nap", 0.5)
        await job.step("ask", effects.of("ask"))
        return paid

    async def handle(job: aio.Job[None]) -> object:
        return await asyncio.gather(pay(job), job.wait_for("approval"))

    def approve(api: Either, queue: Any) -> None:
        until(lambda: "ask" in effects)
        api.do(queue.signal, "a", "approval")

    assert runner.run(handle, meanwhile=approve) == ["wallet", True]
    assert effects == ["card", "wallet", "ask"]


def test_a_timeout_that_is_raised_again_gets_a_real_retry(runner: Runner, effects: Effects) -> None:
    async def handle(job: aio.Job[None]) -> object:
        try:
            async with asyncio.timeout(0.6):
                return await job.step("card", effects.slow("card", 60))
        except TimeoutError:
            await job.step("undo", effects.of("undo"))
            await job.sleep("nap", 0.05)
            raise

    assert runner.run(handle, attempts=2) == "card"
    assert effects == ["card", "undo", "card"]


def test_the_steps_that_a_task_group_has_cancelled_run_again_with_the_one_that_failed(
    runner: Runner, effects: Effects
) -> None:
    async def hotel() -> object:
        while "flight" not in effects:
            await asyncio.sleep(0.01)
        return effects.of("hotel", fails=1)()

    async def handle(job: aio.Job[None]) -> object:
        try:
            async with asyncio.TaskGroup() as group:
                flight = group.create_task(job.step("flight", effects.slow("flight", 60)))
                group.create_task(job.step("outer", lambda: job.step("hotel", hotel)))
        except* LookupError:
            await job.step("undo", effects.of("undo"))
            await job.sleep("nap", 0.05)
            raise
        return flight.result()

    assert runner.run(handle, attempts=2) == "flight"
    assert effects == ["flight", "hotel", "undo", "flight", "hotel"]


def test_a_step_that_ends_although_it_has_timed_out_gets_no_fallback(runner: Runner, effects: Effects) -> None:
    async def card() -> str:
        with contextlib.suppress(asyncio.CancelledError):
            await effects.slow("card", 60)()
        return "card"

    async def handle(job: aio.Job[None]) -> object:
        try:
            return await asyncio.wait_for(job.step("card", card), 0.6)
        except TimeoutError:
            return await job.step("wallet", effects.of("wallet"))

    assert runner.run(handle, attempts=2) == "card"
    assert effects == ["card"]


def test_a_timeout_of_asyncio_around_a_wait_fails_the_attempt(runner: Runner, effects: Effects) -> None:
    async def handle(job: aio.Job[None]) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0):
                await job.wait_for("approval")
        with contextlib.suppress(Exception):
            await job.step("reject", effects.of("reject"))

    with pytest.raises(slotcast.JobError, match="give the wait its own timeout"):
        runner.run(handle)
    assert effects == []


@pytest.mark.parametrize("way", ["as_completed", "wait", "cancel"])
def test_a_race_of_tasks_keeps_its_winner(runner: Runner, effects: Effects, way: str) -> None:
    async def handle(job: aio.Job[None]) -> object:
        calls = job.step("slow", effects.slow("slow", 0.4)), job.step("fast", effects.of("fast"))
        tasks = [asyncio.create_task(each) for each in calls]
        if way == "as_completed":
            winner = await next(iter(asyncio.as_completed(tasks)))
        else:
            [first], [loser] = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            winner = first.result()
            if way == "cancel":
                loser.cancel()
        booked = await job.step("book", lambda: winner)
        await job.sleep("nap", 0.8)
        return booked, winner, job.delivery

    assert runner.run(handle) == ["fast", "fast", 2]
    assert sorted(effects) == ["fast", "slow"]


def test_a_race_of_threads_keeps_its_winner(runner: Runner, effects: Effects) -> None:
    def handle(job: slotcast.Job[None]) -> object:
        with ThreadPoolExecutor() as pool:
            slow = pool.submit(job.step, "slow", effects.of("slow", takes=0.4))
            [first], _ = wait([slow, pool.submit(job.step, "fast", effects.of("fast"))], return_when=FIRST_COMPLETED)
        booked = job.step("book", first.result)
        job.sleep("nap", 0.05)
        return booked, first.result(), job.delivery

    assert runner.run(handle) == ["fast", "fast", 2]


@pytest.mark.parametrize("cancels", [False, True])
def test_a_wait_that_has_lost_a_race_does_not_hold_its_job(runner: Runner, effects: Effects, cancels: bool) -> None:
    async def handle(job: aio.Job[None]) -> object:
        tasks = map(asyncio.create_task, (job.step("quote", effects.of("quote")), job.sleep("limit", 3600)))
        [first], [loser] = await asyncio.wait(list(tasks), return_when=asyncio.FIRST_COMPLETED)
        if cancels:
            loser.cancel()
        return await job.step("book", first.result)

    assert runner.run(handle) == "quote"


@pytest.mark.parametrize("way", ["returns", "raises", "in a step"])
def test_a_wait_that_has_lost_a_race_does_not_park_code_that_ends_much_later(runner: Runner, way: str) -> None:
    async def race(job: aio.Job[None]) -> str:
        tasks = map(asyncio.create_task, (job.wait_for("never"), job.step("winner", int)))
        await asyncio.wait(list(tasks), return_when=asyncio.FIRST_COMPLETED)
        await asyncio.sleep(0.6)
        if way == "raises":
            raise slotcast.UnrecoverableError("broken")
        return "done"

    async def handle(job: aio.Job[None]) -> object:
        return await (job.step("outer", lambda: race(job)) if way == "in a step" else race(job))

    with pytest.raises(slotcast.JobError, match="is dead: broken") if way == "raises" else contextlib.nullcontext():
        assert runner.run(handle) == "done"


def test_a_step_whose_error_is_replaced_at_once_runs_again_although_another_branch_goes_on(
    runner: Runner, effects: Effects
) -> None:
    async def handle(job: aio.Job[None]) -> None:
        async def failing() -> None:
            try:
                await job.step("a", effects.of("a", fails=1))
            except LookupError as error:
                raise RuntimeError(str(error)) from None

        async def other() -> None:
            await job.step("b", effects.slow("b", 0.3))
            await job.step("c", effects.of("c"))

        await asyncio.gather(failing(), other())

    runner.run(handle, attempts=2)
    assert sorted(effects) == ["a", "a", "b", "c"]


@pytest.mark.parametrize("way", ["gather", "group", "task", "pool"])
def test_a_step_that_fails_beside_a_wait_fails_the_attempt(runner: Runner, effects: Effects, way: str) -> None:
    ask = effects.of("ask", fails=2)

    async def in_task(job: aio.Job[None]) -> None:
        calls = job.wait_for("approval"), job.step("ask", ask)
        if way == "gather":
            await asyncio.gather(*calls)
        elif way == "group":
            async with asyncio.TaskGroup() as group:
                list(map(group.create_task, calls))
        else:
            for task in list(map(asyncio.create_task, calls)):
                await task

    def in_thread(job: slotcast.Job[None]) -> None:
        with ThreadPoolExecutor() as pool:
            for future in pool.submit(job.wait_for, "approval"), pool.submit(job.step, "ask", ask):
                future.result()

    with pytest.raises(slotcast.JobError, match="is dead"):
        runner.run(in_thread if way == "pool" else in_task, attempts=2)
    assert effects == ["ask", "ask"]
    assert ["ask has failed" in repr(error) for error in runner.failures] == [True, True]


def test_a_step_ends_after_a_wait_that_its_failed_handler_has_left(runner: Runner, effects: Effects) -> None:
    async def handle(job: aio.Job[None]) -> None:
        slow, failing = effects.slow("slow", 0.8), effects.of("ask", fails=1)
        await asyncio.gather(job.sleep("nap", 0.3), job.step("slow", slow), job.step("ask", failing))

    runner.run(handle, attempts=2)
    assert sorted(effects) == ["ask", "ask", "slow"]


@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
@pytest.mark.parametrize("way", ["task", "gather", "pool", "thread"])
def test_an_error_that_nobody_has_looked_at_fails_the_attempt(runner: Runner, effects: Effects, way: str) -> None:
    mail = effects.of("mail", fails=1)

    async def in_task(job: aio.Job[None]) -> None:
        async def send() -> None:
            await job.step("mail", mail)

        (asyncio.create_task if way == "task" else asyncio.gather)(send())

    def in_thread(job: slotcast.Job[None]) -> None:
        if way == "pool":
            with ThreadPoolExecutor() as pool:
                pool.submit(job.step, "mail", mail)
        else:
            (thread := threading.Thread(target=job.step, args=("mail", mail))).start()
            thread.join()
        job.step("log", effects.of("log"))

    runner.run(in_task if way in ("task", "gather") else in_thread, attempts=2)
    assert effects.count("mail") == 2
    assert list(map(str, runner.failures)) == ["mail has failed"]


def test_a_step_that_nobody_awaits_inside_another_one_fails_that_one(runner: Runner, effects: Effects) -> None:
    async def handle(job: aio.Job[None]) -> None:
        async def outer() -> None:
            asyncio.create_task(job.step("inner", effects.of("inner", fails=1)))  # noqa: RUF006

        await job.step("outer", outer)

    runner.run(handle, attempts=2)
    assert effects == ["inner", "inner"]


def test_only_the_latest_of_the_steps_that_raise_one_object_runs_again(runner: Runner, effects: Effects) -> None:
    outage = LookupError("outage")

    def call(name: str) -> None:
        effects.append(name)
        if effects.count(name) == 1:
            raise outage

    def handle(job: slotcast.Job[None]) -> None:
        with contextlib.suppress(LookupError):
            job.step("card", lambda: call("card"))
        job.step("wallet", lambda: call("wallet"))

    runner.run(handle, attempts=2)
    assert effects == ["card", "wallet", "wallet"]


def test_an_error_that_was_looked_at_without_being_raised_counts_as_caught(runner: Runner, effects: Effects) -> None:
    def handle(job: slotcast.Job[None]) -> object:
        async def gather() -> object:
            return await asyncio.gather(
                asyncio.to_thread(job.step, "b", effects.of("b", fails=1)), return_exceptions=True
            )

        with ThreadPoolExecutor() as pool:
            error = pool.submit(job.step, "a", effects.of("a", fails=1)).exception()
        return str(error), repr(asyncio.run(gather()))

    assert runner.run(handle) == ["a has failed", "[LookupError('b has failed')]"]


@pytest.mark.parametrize("way", ["gather", "group", "body", "pool"])
def test_a_branch_goes_on_beside_a_wait_even_if_it_begins_late(runner: Runner, effects: Effects, way: str) -> None:
    async def request(job: aio.Job[None]) -> None:
        await asyncio.sleep(0.2)
        await job.step("draft", effects.slow("draft", 0.3))
        await job.step("ask", effects.of("ask"))

    async def in_task(job: aio.Job[None]) -> object:
        if way == "gather":
            return (await asyncio.gather(job.wait_for("approval"), request(job)))[0]
        async with asyncio.TaskGroup() as group:
            group.create_task(request(job))
            return await (job.wait_for("approval") if way == "body" else group.create_task(job.wait_for("approval")))

    def in_thread(job: slotcast.Job[None]) -> object:
        with ThreadPoolExecutor() as pool:
            approval = pool.submit(job.wait_for, "approval")
            time.sleep(0.2)
            for name in ("draft", "ask"):
                job.step(name, effects.of(name))
        return approval.result()

    def approve(api: Either, queue: Any) -> None:
        until(lambda: "ask" in effects)
        api.do(queue.signal, "a", "approval")

    assert runner.run(in_thread if way == "pool" else in_task, meanwhile=approve) is True
    assert effects == ["draft", "ask"]


def test_an_error_whose_class_is_gone_kills_the_job_even_if_it_is_caught(runner: Runner, effects: Effects) -> None:
    def card() -> None:
        error = type("Gone", (Exception,), {})
        errors.append(error)
        raise error("declined")

    def handle(job: slotcast.Job[None]) -> None:
        with contextlib.suppress(Exception):
            job.step("card", card)
        with contextlib.suppress(Exception):
            job.step(f"run {job.delivery}", effects.of(f"run {job.delivery}"))
        errors[0].__qualname__ = "Renamed"
        with contextlib.suppress(Exception):
            job.sleep("nap", 0.05)

    errors: list[type] = []
    with pytest.raises(slotcast.JobError, match=r"step 'card' .* cannot be made again .*Gone: declined"):
        runner.run(handle, attempts=5)
    assert (effects, len(runner.failures)) == (["run 1"], 1)


@pytest.mark.parametrize("way", ["exit", "cancel"])
def test_a_caught_error_that_is_no_exception_stays_caught(runner: Runner, effects: Effects, way: str) -> None:
    def card() -> None:
        effects.append("card")
        raise SystemExit(2) if way == "exit" else asyncio.CancelledError

    def in_thread(job: slotcast.Job[None]) -> None:
        with contextlib.suppress(SystemExit):
            job.step("card", card)
        job.step("wallet", effects.of("wallet"))
        job.sleep("nap", 0.3)

    async def in_task(job: aio.Job[None]) -> None:
        await asyncio.gather(job.step("card", card), return_exceptions=True)
        await job.step("wallet", effects.of("wallet"))
        await job.sleep("nap", 0.3)

    runner.run(in_thread if way == "exit" else in_task)
    assert effects == ["card", "wallet"]


@dataclasses.dataclass(frozen=True)
class Frozen(Exception):
    code: int


@pytest.mark.parametrize("way", ["thread", "task"])
def test_an_error_that_is_a_frozen_dataclass_reaches_its_handler(runner: Runner, way: str) -> None:
    def card() -> None:
        raise Frozen(402)

    def in_thread(job: slotcast.Job[None]) -> object:
        try:
            return job.step("card", card)
        except Frozen as error:
            job.sleep("nap", 0.05)
            return error.code

    async def in_task(job: aio.Job[None]) -> object:
        try:
            return await job.step("card", card)
        except Frozen as error:
            await job.sleep("nap", 0.05)
            return error.code

    assert runner.run(in_thread if way == "thread" else in_task) == 402


def test_the_caught_error_of_a_map_stands_for_its_other_items(runner: Runner, effects: Effects) -> None:
    def handle(job: slotcast.Job[None]) -> None:
        with ThreadPoolExecutor() as pool, contextlib.suppress(LookupError):
            list(pool.map(lambda name: job.step(name, effects.of(name, fails=1, takes=0.1)), "ab"))
        job.step("fallback", effects.of("fallback"))
        job.sleep("nap", 0.3)

    runner.run(handle)
    assert sorted(effects) == ["a", "b", "fallback"]


def test_a_late_error_of_a_branch_beside_a_wait_fails_the_attempt(runner: Runner) -> None:
    async def request() -> None:
        await asyncio.sleep(0.6)
        raise LookupError("nobody can approve")

    async def handle(job: aio.Job[None]) -> None:
        await asyncio.gather(job.wait_for("approval"), request())

    with pytest.raises(slotcast.JobError, match="nobody can approve"):
        runner.run(handle)


@pytest.mark.parametrize("way", ["task", "body"])
def test_a_step_that_a_group_has_cancelled_for_an_error_outside_of_steps_runs_again(
    runner: Runner, effects: Effects, way: str
) -> None:
    async def check() -> None:
        while "flight" not in effects:
            await asyncio.sleep(0.01)
        effects.of("check", fails=1)()

    async def handle(job: aio.Job[None]) -> object:
        try:
            async with asyncio.TaskGroup() as group:
                flight = group.create_task(job.step("flight", effects.slow("flight", 60)))
                await (group.create_task(check()) if way == "task" else check())
        except* LookupError:
            await job.step("undo", effects.of("undo"))
            raise
        return flight.result()

    assert runner.run(handle, attempts=2) == "flight"
    assert [each for each in effects if each != "check"] == ["flight", "undo", "flight"]
