"""Checks what the client does differently on a cluster without batches and without pages of Redrive."""

import asyncio
import re
import sys

import slotcast


async def main(addresses: str) -> None:
    async with slotcast.aio.connect(addresses) as admin, slotcast.aio.connect(addresses, deadline=60) as client:
        await admin.queue("orders", partitions=4).configure(max_deliveries=1)
        queue, ran = client.queue("orders"), list[int]()

        ids = await asyncio.gather(*(queue.add(n, order=str(n // 3)) for n in range(600)))
        # The entries of one commit have the same time.
        print(commits := len({re.sub(r"-\d+", "", id) for id in ids}), "commits")
        assert commits <= 60

        async def fail(job: slotcast.aio.Job[int]) -> None:
            ran.append(job.data)
            raise slotcast.UnrecoverableError

        async def all_die() -> None:
            while (await queue.describe()).counts["dead"] < 600:
                await asyncio.sleep(0.05)

        async with queue.work(fail, concurrency=50, on_failure=lambda *_: None):
            await all_die()
            assert sorted(ran, key=lambda n: n // 3) == list(range(600))
            assert await queue.redrive() == 600
            await all_die()
        assert sorted(ran[600:]) == list(range(600))
        later = await queue.add(0, delay=60)
        assert (await queue.cancel(later), await queue.cancel(later)) == (True, False)


asyncio.run(main(sys.argv[1]))
