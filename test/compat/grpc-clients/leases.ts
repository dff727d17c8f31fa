// Whether a program has configured its group, renews its leases, and nacks with a reason.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { Connection, listOf, textOf } from '../../chaos/connection.ts'
import { LOGIN } from '../../support/application-user.ts'
import { until } from '../../support/until.ts'
import type { Program } from './program.ts'

const ASK_MS = 20_000
/** Five times the interval of renewals. The scenario goes on meanwhile. */
const WORK_MS = '5000'

/** Appends a slow entry and one without a value to the program's first stream. */
export async function checkLeases(
  cluster: LocalCluster,
  program: Program,
  group: string,
  msMax: number,
): Promise<void> {
  const [key, scenario] = [...program.streams][0] ?? assert.fail('it has no stream')
  const connection = await Connection.open(cluster.respPort(await cluster.leaderOf(key)))
  const ask = (...words: string[]) => connection.ask(words, ASK_MS)
  await ask('AUTH', LOGIN.SLOTCAST_USER, LOGIN.SLOTCAST_PASSWORD)
  const slow = textOf(await ask('XADD', key, '*', 'value', 'slow', 'work_ms', WORK_MS))
  scenario.appended.set('slow', slow)
  const bad = textOf(await ask('XADD', key, '*', 'item', 'book'))
  await program.until('the slow entry', msMax, () => scenario.processed.has(slow))

  const lease = async () => {
    const [own = []] = listOf(listOf(await ask('XINFO', 'ENTRY', key, slow)).at(-1) ?? [])
    const facts = listOf(own)
    const fact = (name: string) => Number(facts[facts.findIndex(word => String(word) === name) + 1])
    return { until: fact('until'), deliveries: fact('deliveries') }
  }
  const first = await lease()
  await until(async () => (await lease()).until > first.until, 'a renewal', msMax, 50)
  assert.equal((await lease()).deliveries, 1, 'the slow entry was renewed, not delivered again')

  await program.until('three nacks', msMax, () => scenario.nacked.length === 3)
  assert.deepEqual(scenario.nacked.toSorted(), [1, 2, 3])
  const dead = listOf(await ask('XRANGE', `{${key}}:dead:${group}`, '-', '+'))
  assert.equal(dead.length, 1)
  assert.match(
    dead.flat(2).join(' '),
    new RegExp(`item book .*@id ${bad} .*@reason it has no value`),
  )
  // The other checks know only entries with a value.
  await ask('XDEL', key, bad)
  connection.close()
}
