// A follower in this process, random writes for its source, and the comparison of both sides.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import { abortLoad, inspectTarget } from '../../../src/load/load.ts'
import {
  type FollowOptions,
  type FollowResult,
  follow,
} from '../../../src/migrate/follow/follow.ts'
import { FollowerLink } from '../../../src/migrate/follow/link.ts'
import { bytesOf, listOf, plain } from '../../../src/migrate/verify/sides.ts'
import { fullRead, narrowed } from '../../golden/rdb/full-read.ts'
import type { Prng } from '../../sim/prng.ts'
import { eventually, PATIENCE_MS, type RealSource } from './follow-sources.ts'

/** What the stream does not carry, and what each server takes from its own clock. */
const NOT_REPLICATED = /^(entries-read|lag|seen-time|active-time|recorded-first-entry-id)$/

export class Rig {
  readonly real: RealSource
  readonly target: Client
  readonly workDir = mkdtempSync(join(tmpdir(), 'slotcast-follow-'))
  /** What the followers have said. */
  readonly said: string[] = []
  /** Of the last one. */
  result: Promise<FollowResult> | null = null
  #stopping = new AbortController()

  /** The test's end leaves the target empty, and stops the source. */
  constructor(t: TestContext, real: RealSource, target: Client) {
    this.real = real
    this.target = target
    t.after(async () => {
      await this.stop().catch(() => {})
      await real.stop()
      rmSync(this.workDir, { recursive: true, force: true })
      const { load } = await inspectTarget(target)
      if (load?.state === 'open') await abortLoad(target, load.id)
      else await target.command('FLUSHALL')
    })
  }

  start(more: Partial<FollowOptions> = {}): Promise<FollowResult> {
    this.#stopping = new AbortController()
    this.said.push('started')
    this.result = follow({
      source: this.real.source,
      target: this.target,
      workDir: this.workDir,
      spoolBytes: 1 << 28,
      scripts: [],
      signal: this.#stopping.signal,
      say: text => this.said.push(text),
      show: () => {},
      ...more,
      flags: { from: this.real.url, ...more.flags },
    })
    this.result.catch((error: Error) => this.said.push(`failed: ${error.message}`))
    return this.result
  }

  async stop(): Promise<FollowResult | null> {
    this.#stopping.abort()
    return await this.result
  }

  /** How often a primary has sent all its keys. */
  get copies(): number {
    return this.said.join('').split('sends all keys').length - 1
  }

  async ask<T>(request: (link: FollowerLink) => Promise<T>): Promise<T> {
    const link = await FollowerLink.open(this.workDir)
    return request(link).finally(() => link.close())
  }

  /** Waits until the target has all that the source has now. */
  async catchUp(): Promise<void> {
    const end = performance.now() + PATIENCE_MS
    const hasFailed = (): boolean => this.said.at(-1)?.startsWith('failed') === true
    let isThere = false
    await eventually(async () => {
      if (hasFailed() || performance.now() > end - 5_000) return true
      const offsets = await this.real.offsets()
      await this.ask(link => link.catchUp(offsets, 500))
      isThere = true
      return true
    }, 'the follower catches up')
    assert.ok(isThere, this.said.join('\n'))
  }

  /** Asserts that the target's `target` database has exactly the keys of the source's `database`. */
  async assertEqual(database = 0, target: Client = this.target): Promise<number> {
    let count = 0
    for (const { address, slots } of await this.real.primaries()) {
      const source = await this.real.source.connect(address)
      if (slots === null) await source.call('SELECT', database)
      const keys = listOf(plain(await source.call('KEYS', '*'))).map(bytesOf)
      count += keys.length
      const compare = async (key: Buffer): Promise<void> => {
        const expected = kept(await fullRead((...args) => source.send(args).then(plain), key))
        const read = (...args: (string | Buffer)[]) =>
          target.execute(args, { as: 'bytes', key }).then(plain)
        assert.deepEqual(
          [`${key}`, narrowed(kept(await fullRead(read, key)), expected)],
          [`${key}`, expected],
        )
      }
      await Promise.all(keys.map(compare)).finally(() => source.close())
    }
    const { hasSlots, keys } = await inspectTarget(target)
    assert.equal(hasSlots ? keys : await target.command('DBSIZE'), count)
    return count
  }
}

function kept(value: object): object {
  const keep = (name: string, item: readonly { pending: readonly unknown[] }[]): unknown => {
    if (NOT_REPLICATED.test(name)) return undefined
    // Redis does not replicate the consumer that an XAUTOCLAIM makes if it claims nothing.
    return name === 'consumers' ? item.filter(({ pending }) => pending.length > 0) : item
  }
  return JSON.parse(JSON.stringify(value, keep))
}

/** Like a job that a script moves: its effects come as a transaction. */
const MOVE_JOB = `local job = redis.call('RPOPLPUSH', KEYS[1], KEYS[2])
if job then redis.call('XADD', KEYS[3], 'MAXLEN', '~', 50, '*', 'job', job) end
return redis.call('HINCRBY', KEYS[4], 'moved', 1)`

/** `#` is a hash tag, and `?` a small number. Few of them leave the same state if they are applied twice. */
const WRITES = [
  'INCR #n',
  'INCRBYFLOAT #f 0.?',
  'APPEND #a ?',
  'SET #v? x NX EX 900000',
  'SETEX #v? 900000 y',
  'GETEX #v? PERSIST',
  'MSET #v? a #v? b',
  'MSETEX 2 #v? a #v? b EX 900000',
  'UNLINK #v? #v?',
  'RENAME #v? #v?',
  'COPY #l #c REPLACE',
  'SETBIT #b ?? 1',
  'RPUSH #l ? ?',
  'RPUSH #l ? ?',
  'LMOVE #l #m LEFT RIGHT',
  'LMPOP 1 #m LEFT COUNT 2',
  'SADD #s ? ?? ???',
  'SPOP #s',
  'SINTERSTORE #i #s #s',
  'HINCRBY #h f? 1',
  'HINCRBYFLOAT #h g? 0.5',
  'HEXPIRE #h 900000 FIELDS 1 g?',
  'HSETEX #h EX 900000 FIELDS 1 e? x',
  'HGETDEL #h FIELDS 1 e?',
  'ZINCRBY #z 1.5 m?',
  'ZPOPMIN #z',
  'GEOADD #g 13.? 52.? p?',
  'PFADD #p ???',
  'EXPIRE #z 900000',
  'XADD #x MAXLEN ~ 20 LIMIT 500 * f ?',
  'XADD #x * f ?',
  'XADD #y IDMP p i?? * f ?',
  'XGROUP CREATE #x g? 0',
  'XREADGROUP GROUP g? c? COUNT 2 STREAMS #x >',
  'XAUTOCLAIM #x g? c? 0 0 COUNT 1',
  'XTRIM #x MINID ~ 1 LIMIT 10',
  'PUBLISH #news ?',
  'EVAL',
]

/** Sends `count` random writes. A server refuses those that it lacks, or cannot take now. */
export async function writeRandomly(real: RealSource, random: Prng, count: number): Promise<void> {
  const sent = Array.from({ length: count }, () => {
    const tag = `{${random.below(12)}}`
    const line = random.pick(WRITES).replaceAll('?', () => `${random.below(10)}`)
    const script = ['EVAL', MOVE_JOB, 4, ...['l', 'm', 'events', 'h'].map(name => tag + name)]
    const words = line === 'EVAL' ? script : line.replaceAll('#', tag).split(' ')
    return real.at(real.addressOf(tag), words).catch(() => {})
  })
  await Promise.all(sent)
}
