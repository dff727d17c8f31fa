// Whether the replicas have caught up after a fault, and whether they are equal in the end.

import assert from 'node:assert/strict'
import { Connection, type Plain, Refused } from '../connection.ts'
import { askFor, extentFigure } from '../long-stream.ts'
import type { Stage } from './stage.ts'

/** Asks the node's own replica. Null: no answer. */
async function askReplica({ cluster }: Stage, node: number, ...args: string[]): Promise<Plain> {
  const connection = await Connection.open(cluster.respPort(node))
  try {
    await connection.ask(['READONLY'])
    const reply = await connection.ask(args)
    return reply instanceof Refused ? null : reply
  } catch {
    return null
  } finally {
    connection.close()
  }
}

/** Waits until every node has applied a new write to the shard of each tag. */
export async function awaitCaughtUp(stage: Stage, tags: readonly string[]): Promise<void> {
  const { cluster } = stage
  await cluster.awaitReady()
  for (const key of tags.map(tag => `${tag}mark`)) {
    let mark = Number.NaN
    await stage.until(async () => {
      mark = Number(await askFor(cluster, key, 'INCR', key))
      return mark > 0
    }, `${key} is written`)
    for (const { number } of cluster.nodes) {
      const hasIt = async () => Number(await askReplica(stage, number, 'GET', key)) >= mark
      await stage.until(hasIt, `n${number} catches up with ${key}`)
    }
  }
}

/** Once nobody writes. A node repairs a replica that differs, and survives some bugs, so its log counts too. */
export async function checkReplicas(stage: Stage): Promise<string> {
  const { cluster } = stage
  let digests: Plain[] = []
  await stage.until(async () => {
    digests = await Promise.all(
      cluster.nodes.map(({ number }) => askReplica(stage, number, 'DEBUG', 'DIGEST')),
    )
    return digests.every(digest => digest !== null && digest === digests[0])
  }, 'all nodes have the same DEBUG DIGEST')
  for (const { number, log } of cluster.nodes) {
    const isWhole = async () => (await extentFigure(cluster, number, 'extents_missing')) === 0
    await stage.until(isWhole, `n${number} has all extents`)
    const line = log.split('\n').find(text => /internal error|"forked"/.test(text))
    assert.equal(line, undefined, `n${number} logged ${line}`)
  }
  return `all have the digest ${`${digests[0]}`.slice(-8)}`
}
