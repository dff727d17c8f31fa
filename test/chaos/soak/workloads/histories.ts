// RESP clients, which never repeat a write, on streams that come and go. The log checker judges each stream's history.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LogOp } from '../../../support/checkers/history.ts'
import { checkLog } from '../../../support/checkers/log-checker.ts'
import { Notes, Reader, Writer } from '../../actors.ts'
import { Client } from '../../client.ts'
import { entriesOf } from '../../connection.ts'
import { PATIENCE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const STREAM_LIFE_MS = 15_000

export const histories: Workload = async (stage, { fixed, moving }, random) => {
  const { cluster } = stage
  let [streams, acknowledged] = [0, 0]
  stage.repeat('histories', { restMs: 0, limitMs: PATIENCE_MS }, async () => {
    streams += 1
    const key = `${random.pick([...fixed, moving])}history${streams}`
    const notes = new Notes()
    const actors = [new Writer(cluster, notes, key, 200), new Reader(cluster, notes, key)]
    for (const actor of actors) actor.start()
    await stage.rest(STREAM_LIFE_MS)
    await Promise.all(actors.map(actor => actor.stop()))
    const client = new Client(cluster)
    const last = await client.perform({ args: ['XRANGE', key, '-', '+'], key, repeatable: true })
    assert.equal(last.outcome, 'ok', `${key} cannot be read: ${JSON.stringify(last.reply)}`)
    notes.history.push({ ...last, key, op: 'final-log', entries: entriesOf(last.reply) })
    // A full disk refuses writes for a few seconds.
    const surprises = notes.surprises.filter(text => !text.includes(': MISCONF '))
    const wrong = [...surprises, ...checkLog(notes.history as LogOp[])]
    if (wrong.length > 0)
      writeFileSync(join(stage.directory, 'history.json'), JSON.stringify(notes.history))
    assert.deepEqual(wrong.slice(0, 10), [])
    acknowledged += notes.acknowledged.length
    await client.perform({ args: ['DEL', key], key, repeatable: true })
    client.close()
  })
  return async () => {
    assert.ok(acknowledged > 0, 'no RESP client wrote anything')
    return `${acknowledged} entries in ${streams} streams`
  }
}
