"""Reading and redriving dead letters, and cancelling, by JobService and by the stream commands."""

from collections import Counter

import pytest
from support import until

import slotcast
from slotcast import Client, NewJob, UnrecoverableError


@pytest.mark.parametrize(("partitions", "has_pages"), [(4, True), (None, True), (4, False)])
def test_redrive_retries_each_job_once_although_half_die_again(
    client: Client, name: str, partitions: int | None, has_pages: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("slotcast._dead_letters._REDRIVE_MOVES", 10)
    if not has_pages:
        monkeypatch.setattr("slotcast._dead_letters._PAGES_VERSION", 99)
    queue, runs = client.queue(name, partitions=partitions), list[int]()

    def handle(job: slotcast.Job[int]) -> None:
        runs.append(job.data)
        if job.data % 8 < 4 or runs.count(job.data) == 1:
            raise UnrecoverableError

    def is_settled(dead: int) -> bool:
        counts = queue.describe().counts
        return (counts["dead"], counts["waiting"], counts["running"]) == (dead, 0, 0)

    queue.add_many(map(NewJob, range(200)))
    with queue.work(handle, concurrency=20, on_failure=lambda *_: None):
        until(lambda: is_settled(200))
        assert queue.redrive() == 200
        until(lambda: is_settled(100))
    assert Counter(runs) == dict.fromkeys(range(200), 2)
    assert (queue.redrive(0), queue.redrive(25), queue.describe().counts["dead"]) == (0, 25, 75)
    with pytest.raises(slotcast.ReplyError, match="NOGROUP"):
        queue.redrive(group="misspelt")


@pytest.mark.parametrize("partitions", [None, 3])
def test_pages_have_only_the_letters_of_their_group(client: Client, name: str, partitions: int | None) -> None:
    queue = client.queue(name, partitions=partitions)
    queue.configure(groups=["search"], max_deliveries=1)
    groups = "workers", "search"
    for key in [each.key for each in queue.describe().partitions] or [name]:
        shared = f"{key}:shared" if partitions else f"{{{key}}}:shared"
        for group in groups:
            client.command("XGROUP", "CFGSET", key, group, "DEADLETTER", shared)
    queue.add_many(map(NewJob, range(20)))
    for group in groups:
        queue.work(lambda job: 1 / 0, group=group, max_deliveries=1, on_failure=lambda *_: None)
    until(lambda: all(len(queue.dead_letters(group=group)) == 20 for group in groups))
    letters = queue.dead_letters(3)
    while page := queue.dead_letters(3, after=letters[-1].id):
        letters += page
    assert sorted(letter.data for letter in letters) == list(range(20))


@pytest.mark.parametrize("partitions", [None, 2])
def test_a_user_without_xjob_can_cancel_and_redrive(
    client: Client, addresses: str, name: str, partitions: int | None
) -> None:
    queue = client.queue(name, partitions=partitions)
    later = queue.add(1, delay=60)
    queue.add(2)
    with queue.work(lambda job: 1 / 0, max_deliveries=1, on_failure=lambda *_: None):
        until(queue.dead_letters)
    rights = (
        "+xdel",
        "+xinfo",
        "+xgroup",
        "+xrange",
        "+ping",
        "+cluster|shards",
        *(["+xjob|partitions", "+lrange"] if partitions else []),
    )
    client.command("ACL", "SETUSER", name, "on", ">secret", "~*", *rights)
    with slotcast.connect(addresses, user=name, password="secret") as limited:
        own = limited.queue(name)
        assert (own.cancel(later), own.cancel(later), len(own.dead_letters()), own.redrive()) == (True, False, 1, 1)
