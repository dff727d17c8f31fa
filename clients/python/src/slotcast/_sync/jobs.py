"""Queues, and workers whose handlers run in threads."""

import builtins
import contextvars
import inspect
import threading
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Unpack

from .. import _queue, _worker
from .._arguments import Duration, Name, check_callable, text_name
from .._attempt import Attempt, released
from .._errors import UnrecoverableError, is_retry_later, log
from .._generated.work_pb2 import JobOutcome
from .._handling import OnFailure, log_failure, raised, returned, unreadable
from .._job import BaseJob, Data
from .._job_info import JobInfo, JobState, TenantInfo
from .._job_name import JobName
from .._journal import ChildKeywords, QueueHandle, answer_in_thread, results_of, signal_of
from .._new_job import AddKeywords, NewJob, check_keywords
from .._outbox import TABLE, Transaction, removal_row, signal_row
from .._process import end_if_child
from .._router import Added
from .._settings import GROUP, QueueSettings
from .._signals import on_signals
from .._tenants import JobFilter
from .loop import Closing, Face, Rooted, background_loop, blocking, call, like
from .threads import Threads

_NEEDS_AIO = "an async handler needs slotcast.aio.connect()"


@dataclass(frozen=True)
class Job(BaseJob[Data]):
    lost: threading.Event
    """Set when the handler should stop. `lost_reason` says why."""

    def progress(self, value: object) -> None:
        """Stores up to 1 KiB of JSON for `get`, if the job has an `id`. It does not wait for the node."""
        call(self._report, value)

    def step(self, name: str, function: Callable[[], object]) -> Any:
        """Runs `function` unless an earlier attempt has stored its result, and returns that result as JSON has kept it.

        If `function` raises, nothing is stored. It may run more than once, as after a crash.
        """
        return self._journal().step_in_thread(name, function)

    def sleep(self, name: str, duration: Duration) -> None:
        """Parks the job until `duration` has passed since the first attempt came here."""
        answer_in_thread(self._journal().sleep(name, duration))

    def wait_for(self, name: str, timeout: Duration | None = None, *, default: object = None) -> Any:
        """Parks the job until it has the signal `name`, and returns its value. After `timeout` it returns `default`."""
        return signal_of(answer_in_thread(self._journal().wait_for(name, timeout)), default)

    def children(
        self,
        name: str,
        queue: QueueHandle | Name,
        items: Iterable[object],
        *,
        wait_timeout: Duration | None = None,
        **options: Unpack[ChildKeywords],
    ) -> list[Any]:
        """Adds a job for each item once, parks until all have ended, and returns their results in order.

        An item is data, or a `NewJob` whose options win over `options`. There, `timeout` is the time limit of each
        child, whereas `wait_timeout` limits the whole wait. Raises `ChildrenFailed` unless all children are done.
        """
        return results_of(answer_in_thread(self._journal().children(name, queue, items, wait_timeout, options)))


class Worker(Rooted[_worker.Worker], Closing[_worker.Worker]):
    """Works from the moment that it is made until it is closed, or meets an error that will not pass."""

    wait = blocking(_worker.Worker.wait)
    close = blocking(_worker.Worker.close)

    @property
    def name(self) -> str:
        return self._core.name

    def run(self, timeout: Duration | None = None) -> None:
        """Works until SIGTERM or SIGINT, and then closes with `timeout`. A second signal ends the wait for jobs."""
        run_shift(_worker.Shift([self._core], timeout))


class Queue(Face[_queue.Queue[Data]]):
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
        return call(self._core.wait, job.id, wait, tenant=job.tenant)

    def add_many(self, jobs: Iterable[NewJob]) -> builtins.list[Added]:
        """Adds any number of jobs in their order, and takes them only as fast as they are stored.

        It is not atomic: an `AddManyError` tells which were added. All jobs before an invalid one are sent.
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
        """Iterates over the jobs with this state. Of those that are done, only jobs with an `id` are known.

        With `newest_first`, dead or done jobs come in the reverse order of their end. `tenant`, `id_prefix` and
        `error_contains` leave out the jobs that do not fit.
        """
        pages = self._core._pages_of(state, group, newest_first, filter)
        return (job for page in iter(lambda: call(anext, pages, None), None) for job in page)

    def tenants(self, *, group: str = GROUP) -> Iterator[TenantInfo]:
        """Iterates over the tenants that have jobs or settings, in the order of their names."""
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
        """Starts a worker, which runs `handler` in up to `concurrency` threads.

        A job is acknowledged when the handler returns, and runs again if it raises. `on_failure` is then called,
        instead of the log `slotcast`. Each `group` gets every job, but only `workers` decides its state.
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
            finally:
                try:
                    if attempt.journal:
                        attempt.journal.settle_thread()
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
