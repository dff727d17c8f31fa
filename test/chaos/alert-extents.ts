// The causes of the alerts of extents, for alerts.test.ts.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { until } from '../support/until.ts'
import type { Story } from './alert-story.ts'
import { Connection } from './connection.ts'
import { askFor, awaitExtents, extentNames, extentPath } from './long-stream.ts'
import { PATIENCE_MS } from './prometheus.ts'

const KiB = 1024
const KEY = 'history'

/** The other streams of the story stay below this size of an extent. */
export const EXTENT_SETTINGS = { extent_bytes: 1024 * KiB, extent_cache_bytes: 128 * KiB }

/** Gives a stream one extent, which all nodes have written. */
export async function longStream(story: Story): Promise<void> {
  const { cluster } = story
  for (let i = 0; i < 10; i += 1) await story.add(KEY, 'x'.repeat(256 * KiB))
  await awaitExtents(cluster, KEY, 1)
  const isWritten = (): boolean => cluster.nodes.every(node => extentNames(node).length > 0)
  await until(isWritten, 'all nodes have an extent', PATIENCE_MS, 50)
}

/** A read after READONLY waits for all that is committed. */
async function awaitApplied({ cluster }: Story, node: number): Promise<void> {
  const connection = await Connection.open(cluster.respPort(node))
  await connection.ask(['READONLY'], PATIENCE_MS)
  const isRead = async () => (await connection.ask(['EXISTS', KEY], PATIENCE_MS)) === 1
  await until(isRead, `n${node} has applied its log`, PATIENCE_MS, 50).finally(() =>
    connection.close(),
  )
}

/** After `longStream`, a script reads its history again and again. */
export async function unforeseenReads(story: Story): Promise<void> {
  await story.begin('UnforeseenReads')
  const script = "return #redis.call('XRANGE', KEYS[1], '-', '+')"
  const isFiring = async (): Promise<boolean> => {
    await story.ask(KEY, 'EVAL_RO', script, 1, KEY)
    return (await story.firing('UnforeseenReads')).length > 0
  }
  await until(isFiring, 'UnforeseenReads', PATIENCE_MS, 200)
  await story.fires('UnforeseenReads')
}

/** Deletes the history of the long stream on all nodes. */
export async function loseExtents(story: Story): Promise<void> {
  await story.begin('ExtentsMissing')
  // A follower that still had to run the script would give up its shards, which is the cause of other alerts.
  for (const { number } of story.cluster.nodes) await awaitApplied(story, number)
  for (const node of story.cluster.nodes)
    for (const name of extentNames(node)) rmSync(extentPath(node, name))
  const reply = await askFor(story.cluster, KEY, 'XRANGE', KEY, '-', '+')
  assert.match(JSON.stringify(reply).slice(0, 100), /DATALOSS/)
  await story.fires('ExtentsMissing')
  await story.ask(KEY, 'DEL', KEY)
}
