"""`slotcast.testing`. The cluster needs the program in SLOTCAST_BIN."""

import asyncio
import copy
import os
import socket
from pathlib import Path

import pytest

import slotcast
from slotcast import testing

needs_program = pytest.mark.skipif("SLOTCAST_BIN" not in os.environ, reason="SLOTCAST_BIN is not set")


def test_a_job_records_progress_and_can_be_cancelled() -> None:
    def handle(job: slotcast.Job[list[int]]) -> object:
        job.progress(tuple(job.data))
        return job.id, job.queue, job.delivery, job.lost.is_set(), job.lost_reason

    job = testing.job([1], id="one", queue="mail", delivery=3)
    assert handle(job) == ("one", "mail", 3, False, None)
    job.cancel("timeout")
    job.cancel()
    assert handle(job) == ("one", "mail", 3, True, "timeout")
    assert job.reported == [[1], [1]]


def test_each_job_has_its_own_idempotency_key_unless_the_test_gives_one() -> None:
    assert len({make(None).idempotency_key for make in (testing.job, testing.job, testing.aio_job)}) == 3
    assert copy.copy(testing.job(None, idempotency_key="key")).idempotency_key == "key"


def test_a_job_gives_the_error_of_a_step_to_its_handler() -> None:
    job = testing.job(None)
    with pytest.raises(ZeroDivisionError):
        job.step("card", lambda: 1 / 0)
    assert job.step("wallet", lambda: 7) == 7
    assert [each.name for each in job.asked] == ["card", "wallet"]


def test_an_asyncio_job_does_the_same() -> None:
    async def handle(job: slotcast.aio.Job[str]) -> object:
        await job.progress(job.data)
        await job.lost.wait()
        return job.lost_reason

    async def cancel_it() -> object:
        asyncio.get_running_loop().call_soon(job.cancel)
        return await handle(job)

    job = testing.aio_job("half")
    assert (asyncio.run(cancel_it()), job.reported) == ("removed", ["half"])


def fulfil(job: slotcast.Job[list[int]]) -> object:
    paid = job.step("charge", lambda: (1, 2))
    labels = job.children("print", "printing", job.data, order="one", wait_timeout=5)
    job.sleep("cool-off", 3600)
    return paid, labels, job.wait_for("optional", 60, default="none"), job.wait_for("approval")


def test_a_job_runs_steps_and_takes_signals_and_children_from_the_test() -> None:
    job = testing.job([7], signals={"approval": {"by": "ann"}}, children={"print": ["label"]})
    assert fulfil(job) == ([1, 2], ["label"], "none", {"by": "ann"})
    assert job.asked == [
        testing.Asked("step", "charge"),
        testing.Asked("children", "print", 5, "printing", [slotcast.NewJob(7, order="one")]),
        testing.Asked("sleep", "cool-off", 3600),
        testing.Asked("signal", "optional", 60),
        testing.Asked("signal", "approval"),
    ]
    for job, name in (testing.job([7]), "print"), (testing.job(list[int]()), "approval"):
        with pytest.raises(slotcast.Parked):
            fulfil(job)
        assert job.asked[-1].name == name
    with pytest.raises(ValueError, match="has 2 children named 'print', but the test has given 1"):
        fulfil(testing.job([7, 8], children={"print": [1]}))


def test_an_asyncio_job_has_steps_and_failed_children() -> None:
    async def handle(job: slotcast.aio.Job[None]) -> object:
        return await job.children("c", "kids", await job.step("list", lambda: asyncio.sleep(0, (1, 2, 3))))

    job = testing.aio_job(None, children={"c": [1, OSError("no paper"), slotcast.ChildOutcome(state="removed")]})
    with pytest.raises(slotcast.ChildrenFailed, match=r"2 of the 3 children.*no paper") as failed:
        asyncio.run(handle(job))
    assert [(each.state, each.result) for each in failed.value.outcomes] == [
        ("done", 1),
        ("dead", None),
        ("removed", None),
    ]
    assert [each.data for each in job.asked[1].jobs] == [1, 2, 3]


def test_a_job_refuses_what_a_real_one_would() -> None:
    with pytest.raises(ValueError, match="the limit is 1024"):
        testing.job(1).progress("x" * 1024)
    with pytest.raises(ValueError, match="delivery"):
        testing.job(1, delivery=0)
    with pytest.raises(ValueError, match="reason must be one of"):
        testing.job(1).cancel("bored")  # type: ignore[arg-type]


@needs_program
def test_a_cluster_survives_the_loss_of_a_leader_and_leaves_nothing() -> None:
    nodes = 3 if os.environ.get("SLOTCAST_TEST_FULL") else 1
    with testing.start_cluster(nodes=nodes, password="p@ss/word", timeout=60) as cluster:
        queue = cluster.connect(deadline=30).queue("orders")
        queue.add(1, id="before", keep_result=True)
        assert cluster.kill_leader("orders") in cluster.nodes
        queue.work(lambda job: job.data + 1)
        assert queue.wait("before", 30) == 2
    assert not cluster.data_dir.exists()
    for node in cluster.nodes:
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection((node.host, node.port))
    with pytest.raises(slotcast.ClosedError):
        queue.add(2)
    with pytest.raises(slotcast.ClosedError, match="stopped"):
        cluster.kill_leader("orders")
    cluster.stop()


@needs_program
def test_a_bad_option_is_named() -> None:
    with pytest.raises(ValueError, match="nodes"):
        testing.start_cluster(nodes=2)


def test_a_missing_or_old_program_is_explained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("SLOTCAST_BIN", "nowhere")
    with pytest.raises(testing.ClusterError, match="SLOTCAST_BIN names 'nowhere'"):
        testing.start_cluster()
    monkeypatch.delenv("SLOTCAST_BIN")
    with pytest.raises(testing.ClusterError, match="Install the npm package"):
        testing.start_cluster()
    (old := tmp_path / "node_modules/.bin/slotcast").parent.mkdir(parents=True)
    old.write_text("#!/bin/sh\necho \"error: unknown option '--json'\" >&2\n")
    old.chmod(0o755)
    monkeypatch.chdir(old.parent)
    with pytest.raises(testing.ClusterError, match=r"0.5 or later.\nerror: unknown option"):
        testing.start_cluster()
