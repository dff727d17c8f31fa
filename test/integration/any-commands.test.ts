// Any commands, right and wrong, small and as large as can be, by many clients at all nodes of a
// cluster whose nodes have a heap of 300 MB: no process ends, and none meets a bug.
//
// SLOTCAST_ANY_SECONDS says how long, SLOTCAST_SEED with which commands.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { type ArgvBuilder, reads, writes } from '../fuzz/arguments.ts'
import { Prng } from '../sim/prng.ts'
import { fullTest } from '../support/full.ts'
import { sample } from '../support/sample.ts'
import { commandsOf, extremesOf, LEFT_OUT, send } from './extremes.ts'

const { SLOTCAST_ANY_SECONDS = '5', SLOTCAST_SEED = '1' } = process.env
const seconds = Number(SLOTCAST_ANY_SECONDS)
const CLIENTS = 8
const BATCH = 200
/** One batch in so many is followed by an extreme. */
const EXTREME_EVERY = 4

type Commands = Awaited<ReturnType<typeof commandsOf>>

/** One client after the other, each at a node of its own choice. */
async function bustle(cluster: LocalCluster, commands: Commands, prng: Prng): Promise<number> {
  const until = performance.now() + seconds * 1000
  const any: fc.Arbitrary<ArgvBuilder> = fc.oneof(writes, reads)
  let sent = 0
  while (performance.now() < until) {
    const port = cluster.respPort(1 + prng.below(cluster.nodes.length))
    const connection = await Connection.open(port)
    const batch = sample(any, { numRuns: BATCH, seed: prng.below(2 ** 31) })
    const isTransaction = prng.below(4) === 0
    const all = isTransaction ? [['MULTI'], ...batch, ['EXEC']] : batch
    // Some wait for ever, and are left.
    await Promise.race([
      Promise.allSettled(all.map(args => connection.ask(args, 1_000))),
      new Promise(resolve => setTimeout(resolve, 500)),
    ])
    connection.close()
    sent += all.length
    if (prng.below(EXTREME_EVERY) > 0) continue
    const command = commands[prng.below(commands.length)]
    if (command === undefined || LEFT_OUT.test(command.name)) continue
    for (const request of extremesOf(command, prng, 1)) await send(port, request)
  }
  return sent
}

fullTest(
  `${seconds} s of any commands end no node`,
  { timeout: (seconds + 200) * 1000 },
  async t => {
    await LocalCluster.run({ heapMiB: 300 }, async cluster => {
      const first = await Connection.open(cluster.respPort(1))
      const commands = await commandsOf(first)
      const clients = Array.from({ length: CLIENTS }, (_, i) =>
        bustle(cluster, commands, new Prng(`any ${SLOTCAST_SEED} ${i}`)),
      )
      const sent = await Promise.all(clients)
      t.diagnostic(`${sent.reduce((sum, one) => sum + one, 0)} commands`)
      for (const { number, isRunning } of cluster.nodes) assert.ok(isRunning, `n${number} ended`)
      await cluster.awaitReady()
      for (const { number } of cluster.nodes)
        assert.match(await cluster.metrics(number), /^slotcast_internal_errors_total 0$/m)
    })
  },
)
