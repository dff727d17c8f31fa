// A queue on one shard, whose reads give the idempotency keys that a worker's node would give.

import assert from 'node:assert/strict'
import { type PastKey, pastKeys } from '../../../../../src/backup/restore/past-keys.ts'
import { JOB_KEYS_LEVEL } from '../../../../../src/base/level.ts'
import { Layout } from '../../../../../src/broker/jobs/layout.ts'
import { readGlob } from '../../../../../src/machine/glob.ts'
import { ALL_SLOTS } from '../../../../../src/machine/slot-states.ts'
import {
  firstPatternOf,
  keyMakerOf,
  originOf,
} from '../../../../../src/machine/stream/jobs/origins.ts'
import { mapOf } from '../../../../support/delivery/answers.ts'
import { LoadingShard, sentOf, storedKey } from '../../load/loading-shard.ts'

export const KEPT = { retentionMs: 86_400_000 }

export class KeyedQueue extends LoadingShard {
  readonly keys: readonly string[]

  /** @param settings null: the queue is not set up */
  constructor(settings: object | null = {}, level = JOB_KEYS_LEVEL, partitions = 0) {
    super(level)
    this.now = 1_000_000
    this.keys = new Layout('q', partitions).keys
    if (partitions > 0) this.lines(`XJOB CREATE q ${partitions} {}`)
    if (settings !== null) this.define(settings)
  }

  define(settings: object = {}): void {
    for (const key of this.keys) this.lines(`XJOB DEFINE ${key} ${JSON.stringify(settings)}`)
  }

  pass(ms: number): void {
    this.now += ms
    while (this.machine.alarms.next <= this.now) {
      const commands = this.machine.alarms.fireDue(this.now, 1)
      if (commands.length > 0) this.apply(commands.map(({ buffer }) => buffer))
    }
  }

  read(group = 'workers', stream = 'q', count = 100) {
    this.pass(0)
    const reply = this.lines(
      `XREADGROUP GROUP ${group} w COUNT ${count} WITHLEASE STREAMS ${stream} >`,
    )
    const entries = Array.isArray(reply) ? reply.at(-1) : []
    return entries.map(([id, words, delivery], i) => {
      const fields = mapOf(words)
      const marked = entries.slice(i).find(items => typeof items.at(-1) === 'string')
      const pattern = marked?.at(-1) ?? firstPatternOf(stream)
      const key = keyMakerOf(group)(originOf(pattern, id, fields['@origin']))
      return { id, data: fields.data, delivery, key }
    })
  }

  /** Ends all jobs that the group gets. @returns their keys by their data */
  work({ group = 'workers', dies = false, streams = this.keys } = {}): Record<string, string> {
    const keys = {}
    for (const stream of streams)
      for (let idle = 0; idle < 3; idle += 1)
        for (const { id, data, key } of this.read(group, stream)) {
          assert.equal(keys[data], undefined, `${data} runs once`)
          keys[data] = key
          idle = 0
          this.lines(
            dies ? `XNACK ${stream} ${group} FATAL IDS 1 ${id}` : `XACK ${stream} ${group} ${id}`,
          )
        }
    return keys
  }

  get pastKeys(): PastKey[] {
    return [...pastKeys(this.machine, ALL_SLOTS, { time: this.now, patterns: [readGlob('*')] })]
  }

  backUp(keys = this.pastKeys) {
    return keys.map(({ record }) => [record.key, sentOf(record.value)])
  }

  restore(backup): void {
    this.begin({ isExclusive: false })
    for (const [key, stored] of backup)
      assert.ok(Array.isArray(this.put(storedKey(key, stored, 'join'))))
    this.restart()
  }

  get(selector: string) {
    return mapOf(this.lines(`XJOB GET q ${selector}`))
  }
}
