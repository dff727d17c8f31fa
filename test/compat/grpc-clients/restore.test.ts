// Workers and producers of all clients outlast the loss of their cluster, and a restore that refuses them meanwhile.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { fieldOf } from '../../chaos/connection.ts'
import { upTo, withClient } from '../../integration/backup/queues.ts'
import { Rig } from '../../integration/backup/rig.ts'
import { asking, moveSlot, runLines, WITHIN_MS } from '../../support/backup/asking.ts'
import { jsonOf } from '../../support/backup/command-line.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { until } from '../../support/until.ts'
import { JobProgram } from './job-program.ts'
import { chosenLanguages } from './languages.ts'

async function loseAndRestore(cluster: LocalCluster, programs: readonly JobProgram[]) {
  const store = [join(cluster.directory, 'store'), '--address', cluster.grpcAddress(1)]
  const queues = programs.flatMap(program =>
    ['a', 'b', 'c'].map(tag => ({ program, queue: `{${tag}}${program.name.replaceAll(' ', '')}` })),
  )
  let ask = asking(cluster)
  for (const { program, queue } of queues) {
    await runLines(
      ask,
      `XGROUP CREATE ${queue} workers 0 MKSTREAM`,
      `XGROUP CFGSET ${queue} workers PAUSE -1`,
    )
    for (const name of [queue, `${queue}-late`]) await program.add(name, 1)
    program.work(queue)
  }
  await jsonOf('backup', 'now', ...store)
  for (const node of cluster.nodes) await node.kill()
  for (const node of cluster.nodes) rmSync(node.dataDir, { recursive: true })
  for (const node of cluster.nodes) node.start()
  await cluster.awaitReady()
  ask = asking(cluster)
  for (const { queue } of queues)
    await until(
      async () => (await ask('EXISTS', queue)) === 1,
      `${queue} is made again`,
      WITHIN_MS,
      100,
    )
  await jsonOf('restore', ...store, '--read-only')
  for (const { program, queue } of queues) program.work(`${queue}-late`)
  const refusals = async () =>
    Number(/READONLY:count=(\d+)/.exec(`${await ask('INFO', 'errorstats')}`)?.[1])
  await until(
    async () => (await refusals()) > 2 * queues.length,
    'workers are refused',
    WITHIN_MS,
    100,
  )
  await ask(
    'SLOTCAST',
    'LOAD',
    'END',
    Number(fieldOf(fieldOf(await ask('SLOTCAST', 'LOAD', 'STATUS'), 'load'), 'id')),
  )
  for (const { program, queue } of queues) {
    await program.until('finished', `${queue}-late`)
    await runLines(ask, `XGROUP CFGSET ${queue} workers PAUSE 0`)
    assert.equal((await program.until('finished', queue)).length, 1)
  }
}

test('workers do the jobs of a restored cluster', {
  skip: ONLY_FULL,
  timeout: 600_000,
}, async t => {
  const commands = chosenLanguages(t).flatMap(({ jobCommands }) =>
    Object.entries(jobCommands?.() ?? {}),
  )
  await LocalCluster.run({}, async cluster => {
    // The new cluster's epoch will be lower than the one that the clients know.
    await moveSlot(cluster, { slot: 0, shard: 2, node: 1 })
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join()
    const programs: JobProgram[] = []
    try {
      for (const [name, command] of commands)
        programs.push(await JobProgram.start(name, [...command, addresses]))
      await loseAndRestore(cluster, programs)
    } finally {
      for (const program of programs) program.signal('SIGKILL')
    }
  })
})

/** @param live the partitions of the queue that another producer makes before the restore; null: it makes none */
async function addThroughLoss(rig: Rig, program: JobProgram, live: number | null): Promise<void> {
  const name = `orders-${live}`
  const elsewhere = (partitions: number) =>
    withClient(rig, async client => {
      await client.queue(name, partitions === 0 ? {} : { partitions }).add(0)
    })
  await elsewhere(4)
  await program.add(name, 1)
  await rig.backUp()
  await rig.empty()
  await assert.rejects(program.add(name, 2), /the partitioned queue was deleted/)
  if (live !== null) await elsewhere(live)
  await rig.restore('--keys', '*')
  for (const n of upTo(8)) await program.add(name, n)
  await withClient(rig, async client => {
    const { counts } = await client.queue(name).describe()
    assert.equal(counts.waiting, live === null ? 10 : 11, `${program.name}, ${live}`)
  })
}

test('producers of a lost partitioned queue work again, whichever form it has after the restore', {
  skip: ONLY_FULL,
  timeout: 600_000,
}, async t => {
  const commands = chosenLanguages(t).flatMap(({ jobCommands }) =>
    Object.entries(jobCommands?.() ?? {}),
  )
  await LocalCluster.run({ nodes: 1 }, async cluster => {
    for (const [name, command] of commands) {
      const program = await JobProgram.start(name, [...command, cluster.grpcAddress(1)])
      try {
        for (const live of [null, 0, 6])
          await addThroughLoss(await Rig.emptied(cluster), program, live)
      } finally {
        program.signal('SIGKILL')
      }
    }
  })
})
