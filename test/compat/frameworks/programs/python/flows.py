"""Runs the flows of a program one after the other, and reports them as framework.ts asks."""

import asyncio
import inspect
import json
import multiprocessing
import os
import signal
import sys
import tempfile
import time
import traceback

# Far over what a flow needs: machines that test are busy.
PATIENCE = 120

_flows = {}
_workers = {}
# Has no name, so nothing stays behind. Workers inherit it.
_notes = tempfile.TemporaryFile("a+b", buffering=0)


def flow(function):
    """Registers a flow under the name of its function, with hyphens."""
    _flows[function.__name__.replace("_", "-")] = function
    return function


def equal(actual, expected):
    assert actual == expected, f"{actual!r} is not {expected!r}"


def until(holds, what):
    """Waits until `holds()` is true, and returns its value."""
    end = time.monotonic() + PATIENCE
    while not (value := holds()):
        assert time.monotonic() < end, f"{what}: not within {PATIENCE} s"
        time.sleep(0.05)
    return value


def note_run(name):
    """Notes, outside the server, that a job runs. Returns the number of its runs so far."""
    _notes.write(json.dumps({"name": name, "pid": os.getpid(), "at": time.time()}).encode() + b"\n")
    return len(runs(name))


def runs(name):
    """The runs of a job, each with `pid` and `at`, in seconds since 1970."""
    lines = os.pread(_notes.fileno(), 1 << 20, 0).split(b"\n")[:-1]
    return [run for run in map(json.loads, lines) if run["name"] == name]


def hang_at_first(name):
    """The body of a job whose first run lasts until its worker is killed."""
    count = note_run(name)
    if count == 1:
        time.sleep(PATIENCE)
    return count


def start_worker(work):
    """Runs `work()` in a process of its own, unless it runs. Returns the ID of the process."""
    if work not in _workers:
        _workers[work] = multiprocessing.get_context("fork").Process(target=work)
        _workers[work].start()
    return _workers[work].pid


def kill_worker(work, job):
    """Waits until `job` runs. Then kills its worker, and the worker's child if that runs the job."""
    [run] = until(lambda: runs(job), f"the first run of {job}")
    worker = _workers.pop(work)
    worker.kill()
    if run["pid"] != worker.pid:
        os.kill(run["pid"], signal.SIGKILL)


def main():
    for name in sys.argv[1:]:
        try:
            function = _flows[name]
            if inspect.iscoroutinefunction(function):
                asyncio.run(asyncio.wait_for(function(), PATIENCE))
            else:
                function()
            verdict = f"ok {name}"
        except Exception as error:
            traceback.print_exc()
            verdict = f"failed {name}: {error!r}"
        print(f"\n{verdict}", flush=True)
    # The runner ends the workers.
    os._exit(0)
