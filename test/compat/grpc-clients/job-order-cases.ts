// The cases of the contract in which a node refuses some jobs and accepts later ones. They get what those of
// job-cases.ts get, but the `program` is logged in as a user of its own, who may send 100 commands a second to each node.

import assert from 'node:assert/strict'

const numbers = length => Array.from({ length }, (_, n) => n)

/** Adds a job for each number, and checks that the jobs of each `order` are stored once and in their order. */
async function addInOrder({ program, admin }, queue, count, optionsOf, handle = {}) {
  const jobs = numbers(count).map(n => ({ data: n, ...optionsOf(n) }))
  await program.ask('addMany', queue, { jobs, ...handle })
  const stored = await Array.fromAsync(admin.queue(queue).list('waiting'))
  const byOrder = list =>
    Map.groupBy(
      list.map(job => job.data),
      n => jobs[n].order,
    )
  assert.deepEqual(byOrder(stored), byOrder(jobs), queue)
}

export const QUOTA_CASES = {
  async 'each order is kept under a quota'(scene) {
    const { program, admin, queue } = scene
    // Only this program starts its adds in the order in which it is asked for them.
    if (program.name === 'typescript') {
      await Promise.all(numbers(300).map(n => program.add(queue, n, { order: 'k' })))
      const stored = (await admin.streams.range(queue)).map(entry => Number(entry.get('data')))
      assert.deepEqual(stored, numbers(300))
    }
    await addInOrder(scene, `${queue}-many`, 250, n => ({ order: `k${n % 150}` }))
    await addInOrder(scene, `${queue}-one`, 250, () => ({ order: 'k' }))
    await addInOrder(scene, `${queue}-ids`, 200, n => ({ order: 'k', id: `${n}` }), {
      partitions: 2,
    })
  },
}
