// The queue `q` on one machine at the version of tenants.

import assert from 'node:assert/strict'
import { LEVELS } from '../../../src/base/level.ts'
import { Wait } from '../../../src/base/wait.ts'
import { unfoldRuns } from '../../../src/machine/stream/commands/reply-runs.ts'
import { type Answer, deliveredOf, type Entry, itemsOf, mapOf } from './answers.ts'
import { Leader, shown } from './leader.ts'

const BATCH = 1_000

export class TenantQueue extends Leader {
  constructor() {
    super()
    this.level = LEVELS.max
  }

  must(line: string): Answer {
    const answer = this.run(line)
    assert.doesNotMatch(String(answer), /^!/, line.slice(0, 200))
    return answer
  }

  define(settings: object = {}): this {
    this.must(`XJOB DEFINE q ${JSON.stringify(settings)}`)
    return this
  }

  configure(tenant: string, settings: object): void {
    this.must(`XJOB TENANT q ${tenant} ${JSON.stringify(settings)}`)
  }

  /** @returns the entry */
  add(tenant: string, fields = 'data 1', options = ''): string {
    return String(itemsOf(this.must(`XADD q TENANTS ${options} * @tenant ${tenant} ${fields}`))[0])
  }

  /** Adds jobs whose `data` counts from 0. @returns their entries */
  flood(tenant: string, count: number, options = ''): string[] {
    const entries: string[] = []
    for (let from = 0; from < count; from += BATCH) {
      const length = Math.min(BATCH, count - from)
      const jobs = Array.from({ length }, (_, i) => `2 @tenant ${tenant} data ${from + i}`)
      const reply = this.outcome(`XADDMANY q ${length} TENANTS ${options} * ${jobs.join(' ')}`)
      for (const each of unfoldRuns(reply, length)) entries.push(String(itemsOf(shown(each))[0]))
    }
    return entries
  }

  /** Reads as a worker does: after the leader's tasks, and again while the read is cut short. */
  take(count = 1, group = 'workers', worker = 'w'): Entry[] {
    for (this.ring(); ; this.ring()) {
      const line = `XREADGROUP GROUP ${group} ${worker} COUNT ${count} BLOCK 1 STREAMS q >`
      const outcome = this.outcome(line)
      if (!(outcome instanceof Wait)) return deliveredOf(shown(outcome))
      if (outcome.dueAt !== this.now) return []
    }
  }

  ack(jobs: readonly Entry[], group = 'workers'): void {
    if (jobs.length > 0) this.must(`XACK q ${group} ${jobs.map(({ id }) => id).join(' ')}`)
  }

  /** Finishes all jobs that can start now. */
  drain(group = 'workers', count = 500): Entry[] {
    const all: Entry[] = []
    for (let idle = 0; idle < 2;) {
      const { entriesAdded } = this.stream
      const jobs = this.take(count, group)
      idle = jobs.length === 0 && this.stream.entriesAdded === entriesAdded ? idle + 1 : 0
      all.push(...jobs)
      this.ack(jobs, group)
    }
    return all
  }

  /** About how many jobs a read would get. */
  peek(group = 'workers', worker = 'w'): number {
    const [found] = itemsOf(this.must(`XREADGROUP GROUP ${group} ${worker} PEEK STREAMS q >`))
    return found === undefined ? 0 : Number(itemsOf(itemsOf(found)[1])[0])
  }

  /** The keys whose blocked readers are woken from now on. */
  watchWakes(): string[] {
    const keys: string[] = []
    const { keyspace } = this.machine
    for (const name of ['wake', 'touch']) {
      const original = keyspace[name].bind(keyspace)
      keyspace[name] = (key: string) => {
        keys.push(key)
        original(key)
      }
    }
    return keys
  }

  pass(ms: number): void {
    this.passUntil(this.now + ms)
  }

  get counts(): Record<string, Answer> {
    return mapOf(this.must('XJOB DESCRIBE q'))
  }

  get stream() {
    return this.machine.keyspace.inspect('q')
  }

  /** The tenants that have a backlog. */
  get backlogs(): string[] {
    return [...this.machine.keyspace.table.backlogs.of('q').keys()].sort()
  }
}

export function tenantsIn(jobs: readonly Entry[]): string[] {
  return jobs.map(job => job.field('@tenant'))
}
