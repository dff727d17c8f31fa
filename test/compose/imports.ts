// Runs imports in parts on the Compose cluster, moves the slots of their queues, and judges their reports.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { getOrMake } from '../../src/base/get-or-make.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { slotOf } from '../../src/base/slot.ts'
import { type Client, connect, InDoubtError, JobError } from '../../src/client/index.ts'
import { askAt, fieldOf, listOf, type Plain } from '../chaos/connection.ts'
import { until } from '../support/until.ts'
import { PARTITIONS, PARTS, QUEUES, SEEDS } from './import-plan.ts'
import { primaryOf } from './primary.ts'

const WORKER = join(import.meta.dirname, 'import-worker.ts')
const WORKERS = 2
const SHARDS = 3
const WAIT_MS = 60_000
/** This is less than the time after which a parent looks for lost children, so a lost letter fails the test. */
const END_MS = 240_000
/** The rounds take the keys in turn. */
const KEYS = [QUEUES.imports, ...partitionKeysOf(QUEUES.parts, PARTITIONS)]

const slotIn = (round: number) => slotOf(Buffer.from(KEYS[round % KEYS.length] as string))

export class Imports {
  readonly #client: Client
  readonly #workers: ChildProcess[] = []
  /** The lines of the workers, by the part or the import that they are about. */
  readonly #parts = new Map<string, Set<string>>()
  readonly #reports = new Map<string, Set<string>>()
  readonly #ends = new Map<string, Promise<void>>()
  readonly #failures: string[] = []
  readonly #shards = new Map<number, number>()
  readonly #since = performance.now()
  readonly #counts = { done: 0, retried: 0, partRuns: 0, reportRuns: 0, faults: 0, openParts: 0 }

  private constructor(client: Client) {
    this.#client = client
    for (let i = 0; i < WORKERS; i += 1) this.#startWorker()
  }

  static async start(): Promise<Imports> {
    return new Imports(await connect(SEEDS, { deadlineMs: WAIT_MS }))
  }

  get progress(): string {
    return `${this.#parts.size} parts and ${this.#counts.done} of ${this.#ends.size} imports are done`
  }

  /** Adds imports, and waits until parts are running. Half have a tenant, and one in ten has a part that dies. */
  async begin(count: number): Promise<void> {
    const queue = this.#client.queue(QUEUES.imports)
    const adds = Array.from({ length: count }, async (_, i) => {
      const n = this.#ends.size + i
      const [id, where] = [`import-${n}`, n % 4 < 2 ? {} : { tenant: `tenant-${n % 3}` }]
      const dying = n % 10 === 1 ? (n * 7) % PARTS : null
      await queue.add(dying, { id, ...where })
      return { id, where, dying }
    })
    for (const { id, where, dying } of await Promise.all(adds))
      this.#ends.set(
        id,
        this.#follow(id, where, dying).catch(error => void this.#failures.push(`${id}: ${error}`)),
      )
    const from = this.#parts.size
    await until(() => this.#parts.size > from + PARTS / 4, 'parts run', WAIT_MS)
  }

  /** The number of the node that leads the key of this round. */
  primaryOf(round: number): Promise<number> {
    return primaryOf(slotIn(round))
  }

  /** Begins to move the key of this round to the next shard. @returns waits for the end, without asking `victim` */
  async move(round: number, victim: number): Promise<() => Promise<void>> {
    const [slot, port] = [slotIn(round), 7001 + (victim % SHARDS)]
    const shard =
      ((this.#shards.get(slot) ?? Math.floor((slot * SHARDS) / 16_384) + 1) % SHARDS) + 1
    this.#shards.set(slot, shard)
    const ask = (...words: unknown[]) => askAt(port, words.map(String)).catch(() => null)
    let id: Plain | undefined
    const isTaken = async () => {
      const reply = await ask('SLOTCAST', 'MOVE-SLOTS', slot, shard)
      id = Array.isArray(reply) ? fieldOf(reply, 'request_id') : null
      return Boolean(id)
    }
    await until(isTaken, `the move of slot ${slot} begins`, WAIT_MS, 100)
    const isCompleted = async () => {
      const [status] = listOf(await ask('CLUSTER', 'MIGRATION', 'STATUS', 'ID', Number(id)))
      return status !== undefined && fieldOf(status, 'state') === 'completed'
    }
    return () => until(isCompleted, `the move of slot ${slot} ends`, WAIT_MS, 100)
  }

  /** Replaces the oldest worker. */
  killWorker(): void {
    assert.ok(this.#workers.shift()?.kill('SIGKILL'), 'a worker has ended by itself')
    this.#startWorker()
  }

  noteFault(): void {
    this.#counts.faults += 1
    this.#counts.openParts += PARTS * this.#ends.size - this.#parts.size
  }

  /** Waits for the end of all imports. @returns the figures */
  async judge(): Promise<string> {
    const counts = this.#counts
    const total = this.#ends.size
    const hasEnded = () => this.#failures.length > 0 || counts.done === total
    await until(hasEnded, '', END_MS, 100).catch(() => assert.fail(`only ${this.progress}`))
    assert.deepEqual(this.#failures, [])
    await until(() => this.#reports.size === total, 'all reports are read', WAIT_MS)
    for (const id of this.#ends.keys()) {
      const rows = Array.from({ length: PARTS }, (_, n) => `${id}/${n}`)
      const reported = [...(this.#reports.get(id) ?? [])].map(line => line.split(' ')[3])
      assert.deepEqual(reported, [rows.join()], `the reports of ${id}`)
      for (const row of rows)
        assert.equal(this.#parts.get(row)?.size, 1, `${row}: ${[...(this.#parts.get(row) ?? [])]}`)
    }
    assert.ok(counts.openParts > PARTS / 4, 'the faults have met too few running imports')
    assert.equal(counts.retried, total / 10)
    for (const name of Object.values(QUEUES)) {
      const { waiting, running, delayed, dead } = (await this.#client.queue(name).describe()).counts
      assert.deepEqual([name, waiting, running, delayed, dead], [name, 0, 0, 0, 0])
    }
    const seconds = Math.round((performance.now() - this.#since) / 1_000)
    return [
      `${total} imports in ${seconds} s, ${counts.retried} of them after one retry`,
      `${counts.faults} times a slot moved and a primary and a worker were killed`,
      `${Math.round(counts.openParts / counts.faults)} parts were open then on average`,
      `${this.#parts.size} parts ran ${counts.partRuns} times`,
      `${this.#reports.size} reports ran ${counts.reportRuns} times`,
    ].join('; ')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const worker of this.#workers) worker.kill('SIGKILL')
    await this.#client.close({ flushMs: 0 })
  }

  async #follow(id: string, where: { tenant?: string }, dying: number | null): Promise<void> {
    const queue = this.#client.queue(QUEUES.imports)
    const wait = () => queue.wait(id, { ...where, waitMs: 3 * END_MS })
    if (dying !== null) {
      await assert.rejects(wait(), error => {
        assert.ok(error instanceof JobError, `${error}`)
        return error.message.includes(`part ${dying} is broken`)
      })
      assert.ok(!this.#reports.has(id), 'it has a report without one of its parts')
      await this.#client.command('SET', `mended:${id}`, 1)
      await this.#retry(id, where)
      this.#counts.retried += 1
    }
    await wait()
    this.#counts.done += 1
  }

  /** A call whose outcome is unknown is repeated only if it had no effect. */
  async #retry(id: string, where: { tenant?: string }): Promise<void> {
    const queue = this.#client.queue(QUEUES.imports)
    try {
      assert.equal(await queue.retry(id, where), true)
    } catch (error) {
      if (!(error instanceof InDoubtError)) throw error
      if ((await queue.get(id, where))?.state === 'dead') await this.#retry(id, where)
    }
  }

  #startWorker(): void {
    const worker = spawn(process.execPath, [WORKER], { stdio: ['ignore', 'pipe', 'inherit'] })
    this.#workers.push(worker)
    createInterface({ input: worker.stdout }).on('line', line => {
      const [kind, id = '', n] = line.split(' ')
      const [lines, key] = kind === 'part' ? [this.#parts, `${id}/${n}`] : [this.#reports, id]
      getOrMake(lines, key, () => new Set()).add(line)
      this.#counts[kind === 'part' ? 'partRuns' : 'reportRuns'] += 1
    })
  }
}
