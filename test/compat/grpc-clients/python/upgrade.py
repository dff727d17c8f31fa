"""Adds jobs with ids to a cluster of release 0.5, prints a line, and goes on once a line tells of the upgrade."""

import sys

import slotcast

with slotcast.connect(sys.argv[1], deadline=60) as client:
    queue = client.queue("mail")
    old = queue.add_one(1, id="old")
    assert len(client.command("KEYS", "{mail}:*:old")) == 2
    assert queue.describe().ids is None
    try:
        queue.add(2, id="new", replace=True)
        raise AssertionError("replace is not refused")
    except slotcast.ReplyError as error:
        assert error.reason == "NOT_UPGRADED", error
    assert client.command("XLEN", "mail") == 1

    print("added", flush=True)
    input()

    # The answer to an add tells the new version, so the next one uses the table.
    assert queue.add_one(3, id="old") == (old.entry_id, True)
    assert not queue.add_one(4, id="new").duplicate
    assert client.command("KEYS", "{mail}:*:new") == []
    assert [queue.add_one(n, id="later", delay=60, replace=True).replaced for n in (5, 6)] == [False, True]
    assert queue.describe().ids is not None
