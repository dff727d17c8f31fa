// Asks a cluster whose nodes all run, at whichever node has the key.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { Connection, fieldOf, listOf, type Plain, Refused } from '../../chaos/connection.ts'
import type { Ask } from '../../compat/migrate/every-type.ts'
import { until } from '../until.ts'

/** Far over what anything needs: machines that test are busy. */
export const WITHIN_MS = 120_000

/** Its connections end with the nodes. Any other error than a redirect or an election fails the test. */
export function asking(cluster: LocalCluster): Ask {
  const connections = new Map<number, Promise<Connection>>()
  let last = cluster.respPort(1)
  return async (...words) => {
    for (const end = performance.now() + WITHIN_MS; ;) {
      const connection = connections.get(last) ?? Connection.open(last)
      connections.set(last, connection)
      const reply = await (await connection).ask(words, WITHIN_MS)
      if (!(reply instanceof Refused)) return reply
      const isPassing = ['MOVED', 'TRYAGAIN', 'CLUSTERDOWN'].includes(reply.word)
      assert.ok(isPassing && performance.now() < end, `${words.slice(0, 3)}: ${reply.text}`)
      if (reply.word === 'MOVED') last = Number(reply.text.split(':').at(-1))
      else await sleep(20)
    }
  }
}

/** Runs commands whose words are separated by spaces, one after the other. @returns the last reply */
export async function runLines(ask: Ask, ...lines: readonly string[]): Promise<Plain> {
  let reply: Plain = null
  for (const line of lines) reply = await ask(...line.split(' '))
  return reply
}

/** @param meanwhile runs once the move is asked for. It must leave `node` running */
export async function moveSlot(
  cluster: LocalCluster,
  { slot, shard, node }: { slot: number; shard: number; node: number },
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const operator = await Connection.open(cluster.respPort(node))
  let reply: Plain = null
  const isAsked = async (): Promise<boolean> => {
    reply = await operator.ask(['SLOTCAST', 'MOVE-SLOTS', slot, shard], WITHIN_MS)
    return !(reply instanceof Refused)
  }
  await until(isAsked, 'the request is taken', WITHIN_MS, 100)
  await meanwhile?.()
  const status = ['CLUSTER', 'MIGRATION', 'STATUS', 'ID', Number(fieldOf(reply, 'request_id'))]
  const isDone = async (): Promise<boolean> =>
    fieldOf(listOf(await operator.ask(status, WITHIN_MS))[0], 'state') === 'completed'
  await until(isDone, 'the move ends', WITHIN_MS, 20)
  operator.close()
}
