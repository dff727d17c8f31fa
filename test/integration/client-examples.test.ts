// The TypeScript examples end, with true numbers, whatever the count, beside each other, and after one that was killed.

import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { LocalCluster } from '../chaos/cluster.ts'
import { fullTest } from '../support/full.ts'

const run = promisify(execFile)
const FOLDER = join(import.meta.dirname, '../../examples/typescript')
const LAUNCHER = join(import.meta.dirname, '../../bin/node')
/** Otherwise `slotcast/client` is the last build. */
const FROM_SOURCE = '--conditions=slotcast-source'
const TIMEOUT_MS = 180_000

/** How many numbers below `count` leave `rest` when they are divided by `step`. */
const every = (step: number, rest: number, count: number) => Math.ceil((count - rest) / step)

/** What each says of a count: all of it must stand there. */
const EXAMPLES: Readonly<Record<string, (count: number) => readonly string[]>> = {
  'email-workers': count => {
    const dead = every(100, 7, count)
    const retried = every(10, 3, count)
    return [
      `${count} mails written, ${count - dead} sent, ${retried} retried, ${dead} dead letters`,
    ]
  },
  reminders: count => {
    const cancelled = every(5, 4, count)
    return [`${count} reminders set, ${cancelled} cancelled, ${count - cancelled} delivered`]
  },
  'customer-order': count => [
    `${count} events, ${count} booked, ${every(7, 6, count)} retried, 0 out of order`,
  ],
  saga: count => {
    const cancelled = every(4, 3, count)
    return [
      `${Math.min(5, count)} late results refused`,
      `${count} orders, ${count} reserved, ${count - cancelled} shipped, ${cancelled} cancelled`,
    ]
  },
  dashboard: count => [
    `left screen saw ${count} events`,
    `right screen saw ${count} events`,
    `${Math.ceil(count / 100)} alerts published, ${Math.ceil(count / 100)} shown`,
    `${count} events written`,
  ],
  'sensor-pipeline': count => [
    `one worker died with ${Math.min(21, count)} measurements`,
    `${count} measured, ${count} stored, ${Math.min(21, count)} of them after their lease ended`,
  ],
  'circular-queue': count => [`${count} turns, 4 jobs in the ring`],
}

async function check(name: string, address: string, count: number): Promise<void> {
  const args = [join(FOLDER, `${name}.ts`), address, String(count)]
  const { stdout } = await run(LAUNCHER, [FROM_SOURCE, ...args], { timeout: TIMEOUT_MS })
  const lines = stdout.trim().split('\n')
  for (const line of EXAMPLES[name]?.(count) ?? []) assert.ok(lines.includes(line), stdout)
}

test('no example is left out', () => {
  // The shop never ends. test/console/shop.test.ts runs it.
  const files = readdirSync(FOLDER).filter(name => name !== 'begin.ts' && name !== 'shop.ts')
  assert.deepEqual(
    files.sort(),
    Object.keys(EXAMPLES)
      .map(name => `${name}.ts`)
      .sort(),
  )
})

fullTest('every example ends with true numbers', { timeout: 900_000 }, async () => {
  await LocalCluster.run({}, async cluster => {
    const address = cluster.grpcAddress(1)
    const names = Object.keys(EXAMPLES)
    await Promise.all(names.map(name => check(name, address, 15)))
    for (const name of names) {
      const killed = spawn(LAUNCHER, [FROM_SOURCE, join(FOLDER, `${name}.ts`), address, '1000000'])
      await once(killed, 'spawn')
      // Two at a time, while another runs.
      await Promise.all([check(name, address, 0), check(name, address, 15)])
      killed.kill('SIGKILL')
      await Promise.all([check(name, address, 1), check(name, address, 300)])
    }
  })
})

test('without a cluster, or with a count that is none, they say so in one line', async () => {
  const refusals = Object.keys(EXAMPLES).map(name => {
    const failed = run(LAUNCHER, [FROM_SOURCE, join(FOLDER, `${name}.ts`), '127.0.0.1:1'])
    return assert.rejects(failed, {
      code: 1,
      stdout: '',
      stderr: '127.0.0.1:1: connection refused\n',
    })
  })
  await Promise.all(refusals)
})
