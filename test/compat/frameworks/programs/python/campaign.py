"""The roles of a program in a campaign, as campaign/participants.ts describes them."""

import itertools
import os
import sys
import time
import traceback

RATE = float(os.environ["CAMPAIGN_RATE"])
DELAYED_EVERY = int(os.environ["CAMPAIGN_DELAYED_EVERY"])
DELAY = int(os.environ["CAMPAIGN_DELAY_MS"]) / 1000


def note(event, number, at=None):
    with open(os.environ["CAMPAIGN_JOURNAL"], "a") as journal:
        journal.write(f"{event} {number} {int((at or time.time()) * 1000)}\n")


def run_job(number):
    note("ran", number)
    time.sleep(0.02)


def produce(add):
    for number in itertools.count():
        if os.path.exists(os.environ["CAMPAIGN_END"]):
            return
        due = time.monotonic() + 1 / RATE
        note("add", number)
        while True:
            try:
                add(number, DELAY if number % DELAYED_EVERY == 0 else 0)
                break
            except Exception as error:
                print(time.time(), f"job {number}:", *traceback.format_exception_only(error), end="", flush=True)
                time.sleep(0.1)
        note("added", number)
        time.sleep(max(0, due - time.monotonic()))


def main(add, work, stored):
    """`add(number, delay)` adds a job, with the delay in seconds. `stored()` gives numbers of jobs."""
    role = sys.argv[1]
    if role == "produce":
        produce(add)
    elif role == "work":
        work()
    else:
        for number in stored():
            note("stored", number)
