"""Queues, and workers whose handlers run in threads."""

import builtins
import contextvars
import inspect
import threading
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Unpack

from .. import _queue, _thread_calls, _worker
from .._arguments import Duration, Name, check_callable, text_name
from .._attempt import Attempt, released
from .._errors import UnrecoverableError, is_retry_later, log
from .._generated.work_pb2 import JobOutcome
from .._handling import OnFailure, log_failure, raised, returned, unreadable
from .._job import BaseJob
from .._job_info import JobInfo, JobState, TenantInfo
from .._job_name import JobName
from .._new_job import AddKeywords, NewJob, check_keywords
from .._outbox import TABLE, Transaction, removal_row, signal_row
from .._process import end_if_child
from .._router import Added
from .._settings import GROUP, QueueSettings
from .._signals import on_signals
from .._tenants import JobFilter
from .._waits import ChildKeywords, QueueHandle
from .loop import Closing, Face, Rooted, background_loop, blocking, call, like
from .threads import Threads

_NEEDS_AIO = "an async handler needs slotcast.aio.connect()"


@dataclass(frozen=True)
class Job[Data](BaseJob[Data]):
    """One attempt of a job, as a worker passes it to your handler."""

    lost: threading.Event
    """An event that is set when the handler should stop working on the job. `lost_reason` says why."""

    def progress(self, value: object) -> None:
        """Reports the job's progress, which can be any JSON value of up to 1 KiB.

        `Queue.get` returns the latest value. Progress is stored only for a job with an `id`, and the call does not wait
        until it is stored.
        """
        call(self._report, value)

    def step(self, name: str, function: Callable[[], object]) -> Any:
        """Runs `function` as a named step, records its result with the job, and returns that result.

        ```python
        def fulfil(job: slotcast.Job):
            receipt = job.step("charge", lambda: charge(job.data, key=job.idempotency_key))
        ```

        If an earlier attempt has recorded the step, the call returns that result without running `function`. The result
        is JSON of up to 1 MiB, so a tuple comes back as a list.

        If the function raises an exception and the handler goes on past it, later runs get that exception again. If the
        exception ends the attempt, the next attempt runs the function again.

        The function can still run twice, if the worker dies before the result is stored. A handler may use each name
        only once.
        """
        return _thread_calls.step(self._journal(), name, function)

    def sleep(self, name: str, duration: Duration) -> None:
        """Parks the job for `duration` seconds, counted from the job's first call with this name.

        ```python
        def remind(job: slotcast.Job):
            job.sleep("cool-off", 86_400)
            print("reminding", job.data["to"])
        ```

        A parked job holds no worker. The call ends the handler by raising `Parked`, and the handler runs again from its
        first line when the time is over. So put earlier effects into a `step`.
        """
        _thread_calls.sleep(self._journal(), name, duration)

    def wait_for(self, name: str, timeout: Duration | None = None, *, default: object = None) -> Any:
        """Parks the job until `Queue.signal` sends it the signal with this name, and returns the signal's value.

        ```python
        def publish(job: slotcast.Job):
            approval = job.wait_for("approval", timeout=86_400)
            print("nobody has answered" if approval is None else "approved")
        ```

        After `timeout` seconds, the call returns `default`. Without a timeout, it waits without a limit. As with
        `sleep`, the handler runs again from its first line after the wait.
        """
        return _thread_calls.wait_for(self._journal(), name, timeout, default=default)

    def children(
        self,
        name: str,
        queue: QueueHandle | Name,
        items: Iterable[object],
        *,
        wait_timeout: Duration | None = None,
        **options: Unpack[ChildKeywords],
    ) -> list[Any]:
        """Adds a child job for each item, parks the job until all have ended, and returns their results in order.

        ```python
        def count_words(job: slotcast.Job):
            counts = job.children("count", "lines", job.data.splitlines())
            return sum(counts)
        ```

        `queue` is the children's queue or its name. Each child is added only once, although the handler runs again from
        its first line after the wait. Unless all children are done, the call raises `ChildrenFailed`.

        The options `order`, `delay`, `at` and `timeout` are as in `Queue.add`, and apply to each child. An item is the
        child's data, or a `NewJob` with options of its own. `wait_timeout` limits the whole wait, in seconds, and by
        default there is no limit.
        """
        return _thread_calls.children(self._journal(), name, queue, items, wait_timeout, options)


class Worker(Rooted[_worker.Worker], Closing[_worker.Worker]):
    """A running worker, which `Queue.work` returns.

    It takes jobs until you close it, or until it meets a permanent error such as a missing permission. It does not keep
    the process alive, so a program that only runs jobs should end with `run`.
    """

    wait = blocking(_worker.Worker.wait)
    close = blocking(_worker.Worker.close)

    @property
    def name(self) -> str:
        """The unique name under which the cluster knows this worker."""
        return self._core.name

    def run(self, timeout: Duration | None = None) -> None:
        """Waits for SIGTERM or SIGINT, and then closes the worker as `close` does with this `timeout`.

        A second signal hands the running jobs to other workers at once. If a permanent error ends the worker, the call
        raises it.
        """
        run_shift(_worker.Shift([self._core], timeout))


class Queue[Data](Face[_queue.Queue[Data]]):
    """A named queue of jobs, which `Client.queue` returns.

    Several methods take a `job`. That can be the job's `id`, the entry ID that `add` has returned, a result of
    `add_one` or `add_many`, or a job that `list` has returned. If you name a job by its `id`, also pass the `tenant`
    that it was added with, if any.

    Methods with the argument `group` act on the default group of workers, which is named `workers`, unless you name an
    additional group. A job that `list` has returned remembers its group.
    """

    get = blocking(_queue.Queue[Any].get)
    wait = blocking(_queue.Queue[Any].wait)
    schedules = blocking(_queue.Queue[Any].schedules)
    retry = blocking(_queue.Queue[Any].retry)
    remove = blocking(_queue.Queue[Any].remove)
    signal = blocking(_queue.Queue[Any].signal)
    retry_all = blocking(_queue.Queue[Any].retry_all)
    remove_all = blocking(_queue.Queue[Any].remove_all)
    remove_schedule = blocking(_queue.Queue[Any].remove_schedule)
    configure = blocking(_queue.Queue[Any].configure)
    configure_tenant = blocking(_queue.Queue[Any].configure_tenant)
    seek = blocking(_queue.Queue[Any].seek)
    delete = blocking(_queue.Queue[Any].delete)
    delete_group = blocking(_queue.Queue[Any].delete_group)
    describe = blocking(_queue.Queue[Any].describe)
    cancel = blocking(_queue.Queue[Any].cancel)
    dead_letters = blocking(_queue.Queue[Any].dead_letters)
    redrive = blocking(_queue.Queue[Any].redrive)

    @property
    def name(self) -> str:
        """The name of the queue."""
        return self._core.name

    # Jobs are prepared here and not on the loop, so that their middleware runs in the caller's thread.
    @like(_queue.Queue[Any].add)
    def add(self, /, data: object, *misplaced: object, **options: Any) -> str:
        check_keywords("add", AddKeywords, misplaced, options)
        return self._add(NewJob(data, **options)).entry_id

    @like(_queue.Queue[Any].add_one)
    def add_one(self, /, data: object, *misplaced: object, **options: Any) -> Added:
        check_keywords("add_one", AddKeywords, misplaced, options)
        return self._add(NewJob(data, **options))

    @like(_queue.Queue[Any].add_in_transaction)
    def add_in_transaction(
        self, db: object, /, data: object, *misplaced: object, table: str = TABLE, **options: Any
    ) -> str:
        transaction = Transaction(db, table)
        return self._core._insertion(data, misplaced, options).run(transaction)

    @like(_queue.Queue[Any].signal_in_transaction)
    def signal_in_transaction(
        self,
        db: object,
        /,
        job: JobName,
        name: str,
        value: object = True,
        *,
        tenant: str | None = None,
        table: str = TABLE,
    ) -> None:
        Transaction(db, table).insert_blocking(signal_row(self._core._locator, job, tenant, name, value))

    @like(_queue.Queue[Any].remove_in_transaction)
    def remove_in_transaction(
        self, db: object, /, job: JobName, *, tenant: str | None = None, table: str = TABLE
    ) -> None:
        Transaction(db, table).insert_blocking(removal_row(self._core._locator, job, tenant))

    @like(_queue.Queue[Any].run)
    def run(self, /, data: object, *misplaced: object, wait: Duration = 30, **options: Any) -> Any:
        job, adder = self._core._begin_run(data, misplaced, wait, options)
        with adder:
            call(adder.store, adder.prepare(job))
        return call(self._core._result_of, job, wait)

    def add_many(self, jobs: Iterable[NewJob]) -> builtins.list[Added]:
        """Adds any number of jobs in batches, and returns an `Added` for each job, in the same order.

        ```python
        jobs = [slotcast.NewJob(name, id=f"news-{name}") for name in ["ann", "bob"]]
        added = queue.add_many(jobs)
        ```

        An iterator is read only as fast as the cluster stores the jobs. The call is not atomic: if it stops, it raises
        an `AddManyError` that tells which jobs were added. If a job is invalid, all jobs before it are sent, and none
        after it.
        """
        adder = self._core._adder(is_many=True)
        with adder.telling_outcomes():
            rest = adder.take(jobs)
            while adder.fill(rest):
                call(adder.flush)
                adder.leave_middleware()
            call(adder.flush)
        return adder.added

    def list(
        self, state: JobState, *, group: str = GROUP, newest_first: bool = False, **filter: Unpack[JobFilter]
    ) -> Iterator[JobInfo]:
        """Iterates over the jobs in one state, and fetches them page by page.

        `state` is `"delayed"`, `"waiting"`, `"running"`, `"done"` or `"dead"`. The list of done jobs has only jobs with
        an `id`. With `newest_first=True`, dead or done jobs begin with the one that ended last. The keywords of
        `JobFilter` filter the jobs.
        """
        pages = self._core._pages_of(state, group, newest_first, filter)
        return (job for page in iter(lambda: call(anext, pages, None), None) for job in page)

    def tenants(self, *, group: str = GROUP) -> Iterator[TenantInfo]:
        """Iterates over the tenants that have jobs or settings in this queue, in the order of their names."""
        pages = self._core._pages_of_tenants(text_name(group, "group"))
        return (tenant for page in iter(lambda: call(anext, pages, None), None) for tenant in page)

    def work(
        self,
        handler: Callable[[Job[Data]], object],
        *,
        concurrency: int = 1,
        group: str = GROUP,
        on_failure: Callable[[BaseException, Job[Data]], object] | None = None,
        **settings: Unpack[QueueSettings],
    ) -> Worker:
        """Starts a worker in the background, and returns it. The worker runs `handler` in a thread for each job.

        ```python
        def send(job: slotcast.Job):
            print("sending to", job.data["to"])

        worker = queue.work(send, concurrency=5, max_deliveries=10)
        worker.run()  # This works until SIGTERM or SIGINT.
        ```

        If the handler returns, the job is done. If it raises an exception, the job is retried until it has used up its
        attempts, and is then dead. A job may run more than once, so write handlers that are safe to repeat.

        - `concurrency` is how many jobs this worker runs at a time. The default is 1.
        - `group` is the worker's group. Each group gets every job, but only the default group, `workers`, decides a
          job's state and result.
        - `on_failure` is called with the exception and the job when the handler fails. By default, the worker logs the
          exception.
        - The other keywords are those of `QueueSettings`. They are stored in the cluster, and apply to all workers of
          the group.
        """
        return start_worker([self._core], handler, on_failure, concurrency, group, settings)

    def _add(self, job: NewJob) -> Added:
        with self._core._adder() as adder:
            added: Added = call(adder.store, adder.prepare(job))
            return added


def start_worker(
    queues: list[_queue.Queue[Any]],
    handler: Callable[[Job[Any]], object],
    on_failure: OnFailure | None,
    concurrency: int,
    group: str,
    settings: QueueSettings,
) -> Worker:
    check_callable(handler, "the handler")
    check_callable(report := on_failure or log_failure, "on_failure")
    if inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(report):
        raise TypeError(_NEEDS_AIO)
    formats = {queue.name: queue._format for queue in queues}
    wrapped = queues[0]._link.middleware.around_thread(handler, group)

    def in_thread(attempt: Attempt, threads: Threads) -> JobOutcome:
        if attempt.lost_reason:
            return released()  # while it waited for its turn
        try:
            job: Job[Any] = formats[attempt.lease.queue].read(attempt, Job)
        except UnrecoverableError as error:
            return unreadable(attempt, error)
        try:
            if attempt.lease.timeout is not None:
                attempt.start_clock()
                threads.tell(attempt, None)
            try:
                result = wrapped(job)
            except BaseException as error:
                if attempt.journal:
                    _thread_calls.settle(attempt.journal, error)
                raise
            else:
                if attempt.journal:
                    _thread_calls.settle(attempt.journal, None)
            finally:
                attempt.stop_clock()
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError(_NEEDS_AIO)
        except BaseException as error:
            end_if_child(attempt.lease.call.pid, error)
            outcome = raised(error)
            try:
                if not is_retry_later(error) and not attempt.is_parked:
                    context = contextvars.copy_context() if attempt.failed_in is None else attempt.failed_in
                    context.run(report, error, job)
            except BaseException:
                log.exception("on_failure has failed")
            return outcome
        return returned(attempt, result)

    def start() -> _worker.Worker:
        locators = [queue._locator for queue in queues]
        return _worker.Worker(queues[0]._link, locators, Threads(in_thread), concurrency, group, settings)

    return Worker(call(start))


def run_shift(shift: _worker.Shift) -> None:
    with on_signals(background_loop(), shift.interrupt):
        call(shift.wait)
