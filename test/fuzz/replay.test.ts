// replay(log) == restore(snapshot) + tail, over the whole table.
//
// A log of random entries is applied to a machine that also answers queries, like a leader. At some point a
// snapshot begins, which is read in slices while more entries come. A second machine is restored from it,
// continues with the rest of the log, and is restored from its own snapshot now and then. A third one applies
// the whole log without queries. All must return the same and end in the same state: a replica's history is
// not part of its state.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../src/base/argv.ts'
import { LEVELS } from '../../src/base/level.ts'
import { AGAIN_MARK, PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { type Watched, writeTransaction } from '../../src/base/transaction.ts'
import { Wait } from '../../src/base/wait.ts'
import { isError } from '../../src/machine/command.ts'
import { machineTable } from '../../src/machine/commands/table.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { calendar } from '../../src/system/calendar.ts'
import { IS_FULL } from '../support/full.ts'
import {
  markedBytes,
  markOf,
  plain,
  restored,
  type Session,
  snapshotBytes,
  type Word,
} from '../unit/machine/run.ts'
import {
  type ArgvBuilder,
  filled,
  KEYS,
  LEADER_TASKS,
  leaderTasks,
  READ,
  reads,
  WRITTEN,
  writes,
} from './arguments.ts'

/** Shrinking a failure takes a minute, so it is optional. */
const { SLOTCAST_REPLAYS = IS_FULL ? '100' : '50', SLOTCAST_SHRINK } = process.env

/** One item of an entry. */
type Item =
  | { readonly kind: 'one'; readonly words: ArgvBuilder }
  /** Runs again after a wait. */
  | { readonly kind: 'again'; readonly words: ArgvBuilder }
  | {
      readonly kind: 'transaction'
      readonly all: readonly ArgvBuilder[]
      readonly watched: string
      readonly old: boolean
    }

type Step =
  | { readonly kind: 'entry'; readonly items: readonly (readonly [Item, Session | null])[] }
  /** A leader task. */
  | { readonly kind: 'chore' }
  /** The leader rings its alarms, or a new term begins. */
  | { readonly kind: 'alarm' | 'election' }
  /** The time changes, also backwards, as with a new leader. */
  | { readonly kind: 'time'; readonly by: number }
  /** The commands that follow are for this database. */
  | { readonly kind: 'select'; readonly database: number }
  /** A query to the leader. */
  | { readonly kind: 'query'; readonly words: ArgvBuilder }

const item: fc.Arbitrary<Item> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ kind: fc.constant('one' as const), words: writes }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('one' as const), words: leaderTasks }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('again' as const), words: writes }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('transaction' as const),
      all: fc.array(fc.oneof({ weight: 3, arbitrary: writes }, { weight: 2, arbitrary: reads }), {
        minLength: 1,
        maxLength: 5,
      }),
      watched: fc.constantFrom(...KEYS),
      old: fc.boolean(),
    }),
  },
)
const session: fc.Arbitrary<Session | null> = fc.oneof(
  { weight: 3, arbitrary: fc.constant(null) },
  {
    weight: 1,
    arbitrary: fc.record({
      id: fc.constantFrom('p', 'q', 'producer three'),
      epoch: fc.constantFrom(1, 1, 1, 2),
      sequence: fc.integer({ min: 1, max: 30 }),
    }),
  },
)
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.record({
      kind: fc.constant('entry' as const),
      items: fc.array(fc.tuple(item, session), { minLength: 1, maxLength: 4 }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('chore' as const) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constantFrom(...Array<'alarm'>(40).fill('alarm'), 'election' as const),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('time' as const),
      by: fc.oneof(
        { weight: 30, arbitrary: fc.integer({ min: -3, max: 12 }) },
        { weight: 1, arbitrary: fc.constant(2000) },
      ),
    }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('query' as const), words: reads }) },
)

const database = fc.constantFrom(0, 1, 1, 15)
const key = fc.constantFrom(...KEYS)
/** Commands across slots. They are not among `writes`, which also run in shards with slots. */
const ACROSS = {
  move: fc.tuple(key, database),
  swapdb: fc.tuple(database, database),
  copy: fc.tuple(key, key, fc.constant('DB'), database, fc.constant('REPLACE')),
}
const stepInDatabases: fc.Arbitrary<Step> = fc.oneof(
  { weight: 16, arbitrary: step },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('select' as const), database }) },
  ...Object.entries(ACROSS).map(([name, words]) => ({
    weight: 1,
    arbitrary: (words as fc.Arbitrary<unknown[]>).map(rest =>
      entryOf([[name, ...rest.map(String)]]),
    ),
  })),
)

/** A stream with groups, so that short logs have something to change. */
const BEGINNING: readonly Step[] = [
  ['xadd', 's', '*', 'f', 'v'],
  ['xgroup', 'create', 's', 'g', '0'],
  ['xgroup', 'create', 's', 'h', '$'],
  ['xgroup', 'cfgset', 's', 'h', 'LEASE', '10', 'MAXDELIVERIES', '2', 'BACKOFF', '2', '20'],
  ['xadd', 's', 'IDMP', 'ann', '1', '*', 'f', 'v'],
].map(words => ({ kind: 'entry', items: [[{ kind: 'one', words }, null]] }))

function entryOf(all: readonly ArgvBuilder[]): Step {
  return { kind: 'entry', items: all.map(words => [{ kind: 'one', words }, null]) }
}

function times<T>(count: number, make: (i: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i))
}

/** Values with many blocks, pages and parts, and producers beyond the limit of replies. */
const LARGE: readonly Step[] = [
  ...times(7, k =>
    entryOf(times(50, i => ['xadd', 's', '*', 'f', 'v'.repeat((k * 50 + i * 7) % 300)])),
  ),
  entryOf([
    ['xreadgroup', 'GROUP', 'g', 'ann', 'COUNT', '150', 'STREAMS', 's', '>'],
    ['xreadgroup', 'GROUP', 'g', 'bob', 'STREAMS', 's', '>'],
    ['rpush', 'l', ...times(600, i => `${i}`.padEnd(200, '.'))],
    ['sadd', 'a', ...times(1500, i => `member ${i}`)],
    ['hset', 'h', ...times(1200, i => `${i}`.padEnd(i % 40 === 1 ? 3000 : 9, '.'))],
    ['zadd', 'z', ...times(3000, i => (i % 2 === 0 ? `${i % 14}` : `member ${i}`))],
    ['restore', 'm', '0', '%l'],
    ['copy', 'a', 'b'],
  ]),
  ...times(11, k => {
    const item: Item = { kind: 'one', words: ['incr', 'n'] }
    const from = (i: number) => ({ id: 'p', epoch: 1, sequence: 31 + k * 100 + i })
    return { kind: 'entry', items: times(100, i => [item, from(i)] as const) } as const
  }),
  ...times(5, i => {
    const words = ['lrange', 'l', `${i}`, '-1']
    const item: Item = {
      kind: 'transaction',
      all: [words, ['incr', 'n']],
      watched: 'x',
      old: false,
    }
    const from = { id: 'q', epoch: 1, sequence: 31 + i }
    return { kind: 'entry', items: [[item, from]] } as const
  }),
]
/** One log in this many begins with them. */
const LARGE_SHARE = 10

/** Names of commands that succeeded at least once. */
const done = new Set<string>()

function wire(words: readonly Word[]): Argv {
  return Argv.of(...words.map(w => (typeof w === 'number' ? String(w) : w)))
}

function note(words: readonly Word[], outcome: Reply | Wait | undefined): void {
  const spec = machineTable.find(wire(words))
  if (isError(spec)) return
  if (outcome instanceof Wait || (outcome !== undefined && outcome.kind !== 'error'))
    done.add(spec.name)
}

/** A query to the leader after that many entries. */
type Asked = {
  readonly after: number
  readonly now: number
  readonly database: number
  readonly words: readonly Word[]
  readonly answer: unknown
}

function ask(
  machine: Machine,
  words: readonly Word[],
  now: number,
  database: number,
): Reply | Wait {
  const argv = wire(words)
  const spec = machineTable.find(argv)
  assert.ok(!isError(spec), words.join(' '))
  const args = spec.parse?.(argv)
  return isError(args) ? args : machine.query(spec, args, now, false, null, database)
}

/** Turns steps into entries, using the state of the leader. */
class Log {
  readonly entries: Buffer[] = []
  /** The term of each entry. */
  readonly terms: number[] = []
  readonly asked: Asked[] = []
  readonly leader = new Machine()
  now = 1000
  readonly #known = new Map<string, Watched>()
  #term = 1
  #database = 0

  constructor() {
    this.leader.calendar = calendar
  }

  /** @returns the leader's replies, or null if nothing was applied */
  play(next: Step): (Reply | Wait)[] | null {
    if (next.kind === 'time') {
      this.now += next.by
      return null
    }
    if (next.kind === 'select') {
      this.#database = next.database
      return null
    }
    if (next.kind === 'query') {
      const words = filled(this.leader, next.words, this.now)
      const outcome = ask(this.leader, words, this.now, this.#database)
      note(words, outcome)
      const answer = plain(outcome)
      this.asked.push({
        after: this.entries.length,
        now: this.now,
        database: this.#database,
        words,
        answer,
      })
      return null
    }
    if (next.kind === 'chore') {
      const argv = this.leader.leaderTask(this.now)
      return argv === null ? null : this.#apply([markedBytes(argv)])
    }
    if (next.kind !== 'entry') {
      if (next.kind === 'election') this.#term += 1
      const all = this.leader.alarms.fireDue(this.now, this.#term)
      return this.#apply(all.map(argv => markedBytes(argv)))
    }
    const played: Word[][] = []
    const parts = next.items.map(([one, from]) => {
      const bytes = this.#bytes(one, played)
      return from === null ? bytes : Buffer.concat([markOf(from), bytes])
    })
    const outcomes = this.#apply(parts)
    // A producer may get the reply to an earlier command.
    for (const [i, [one, from]] of next.items.entries())
      if (one.kind !== 'transaction' && from === null) note(played[i] as Word[], outcomes[i])
    return outcomes
  }

  #apply(parts: readonly Buffer[]): (Reply | Wait)[] {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...parts])
    writePayloadHeader(payload, this.now, parts.length, 0, LEVELS.max)
    this.entries.push(payload)
    this.terms.push(this.#term)
    const outcomes: (Reply | Wait)[] = []
    this.leader.apply(payload, this.entries.length, outcomes, this.#term)
    this.leader.blocking.takeReadyKeys()
    return outcomes
  }

  #bytes(one: Item, played: Word[][]): Buffer {
    if (one.kind !== 'transaction') {
      const words = filled(this.leader, one.words, this.now)
      played.push(words)
      const buffer = markedBytes(wire(words), this.#database)
      return one.kind === 'one' ? buffer : Buffer.concat([Buffer.from([AGAIN_MARK]), buffer])
    }
    played.push([])
    const fresh = this.leader.watch(one.watched, this.now, this.#database)
    const watched = one.old ? (this.#known.get(one.watched) ?? fresh) : fresh
    this.#known.set(one.watched, fresh)
    const commands = one.all.map(words =>
      markedBytes(wire(filled(this.leader, words, this.now)), this.#database),
    )
    return writeTransaction([watched], commands.length, Buffer.concat(commands))
  }
}

/** Whether replicas may return different replies to this read, because it is random or depends on access times. */
function isOwn(words: readonly Word[]): boolean {
  return /rand/.test(String(words[0])) || words[1] === 'idletime'
}

/** The replies, without those that may differ between replicas. */
function shown(next: Step, outcomes: readonly (Reply | Wait)[]): unknown {
  return outcomes.map((outcome, i) => {
    const [one, from] = next.kind === 'entry' ? (next.items[i] ?? []) : []
    const answer = plain(outcome)
    if (one?.kind !== 'transaction' || from !== null || !Array.isArray(answer)) return answer
    return answer.map((each, k) => (isOwn(one.all[k] ?? []) ? 'its own' : each))
  })
}

type Reading = {
  /** When the snapshot for the second machine begins, as a share of the log. */
  readonly from: number
  /** How it is read: this many bytes every this many steps. */
  readonly slice: number
  readonly every: number
  /** The second machine is restored from its own snapshot after this many entries. */
  readonly again: number
  readonly large: boolean
}

/** Runs the steps. @returns the bytes of the snapshot that was read in the meantime, and the entry before it */
function play(
  log: Log,
  steps: readonly Step[],
  answers: Map<number, readonly [Step, unknown]>,
  { from, slice, every }: Reading,
): { readonly bytes: Buffer; readonly at: number } {
  const cutAt = Math.floor((from / 100) * steps.length)
  const chunks: Buffer[] = []
  let reader: ReturnType<Machine['snapshot']> | null = null
  let at = 0
  const read = (): boolean => {
    const chunk = reader?.next(slice) ?? null
    if (chunk !== null) chunks.push(Buffer.from(chunk))
    return chunk !== null
  }
  for (const [i, next] of steps.entries()) {
    if (i === cutAt) {
      reader = log.leader.snapshot()
      at = log.entries.length
    }
    const outcomes = log.play(next)
    if (outcomes !== null) answers.set(log.entries.length, [next, shown(next, outcomes)])
    if (i % every === 0) read()
  }
  while (read());
  return { bytes: Buffer.concat(chunks), at }
}

function check(steps: readonly Step[], reading: Reading): void {
  const log = new Log()
  const answers = new Map<number, readonly [Step, unknown]>()
  const all = [...BEGINNING, ...(reading.large ? LARGE : []), ...steps]
  const { bytes, at } = play(log, all, answers, reading)
  const { leader } = log
  const state = snapshotBytes(leader)

  const follower = new Machine()
  const states = new Map<number, number>()
  for (const [i, payload] of log.entries.entries()) {
    follower.apply(payload, i + 1, null, log.terms[i])
    if ((i + 1) % reading.again === 0) states.set(i + 1, follower.checksum())
  }
  assert.equal(follower.digest(), leader.digest(), 'the digest of the whole log')
  assert.deepEqual(snapshotBytes(follower), state, 'the state after the whole log')

  let successor = restored(bytes, 1000)
  for (let index = at + 1; index <= log.entries.length; index += 1) {
    const outcomes: (Reply | Wait)[] = []
    successor.apply(log.entries[index - 1] as Buffer, index, outcomes, log.terms[index - 1])
    const [step, answer] = answers.get(index) ?? assert.fail('every entry was played')
    assert.deepEqual(shown(step, outcomes), answer, `outcomes of entry ${index}`)
    for (const { after, now, database, words, answer: said } of log.asked)
      if (after === index && !isOwn(words))
        assert.deepEqual(
          plain(ask(successor, words, now, database)),
          said,
          `${words.join(' ')} behind ${index}`,
        )
    const known = states.get(index)
    if (known === undefined) continue
    assert.equal(successor.checksum(), known, `the state behind entry ${index}`)
    successor = restored(snapshotBytes(successor))
  }
  assert.equal(successor.digest(), leader.digest(), 'the digest of snapshot and tail')
  assert.deepEqual(snapshotBytes(successor), state, 'the state after snapshot and tail')
  assert.deepEqual(snapshotBytes(restored(state)), state, 'the state of the last snapshot')
  assert.equal(leader.reload(), true)
}

/** Scripts are left out: replicas.test.ts and the simulator have them. */
function names(writesState: boolean): string[] {
  return [...machineTable.specs.values()]
    .filter(spec => spec.group !== 'scripting')
    .flatMap(spec => [...(spec.subcommands?.values() ?? [spec])])
    .filter(spec => (spec.apply !== undefined) === writesState && !spec.name.endsWith('|help'))
    .map(spec => spec.name)
    .sort()
}

test('every command of the table is among the random ones', () => {
  // extents.test.ts has these.
  const onExtents = ['slotcast.close', 'slotcast.rewrite']
  assert.deepEqual(
    [...new Set([...WRITTEN, ...LEADER_TASKS, ...onExtents, ...Object.keys(ACROSS)])].sort(),
    names(true),
  )
  assert.deepEqual([...READ].sort(), names(false))
})

async function checkRandom(steps: fc.Arbitrary<Step>, numRuns: number, seed = 41): Promise<void> {
  await fc.assert(
    fc.property(
      fc.array(steps, { minLength: 20, maxLength: 160, size: 'max' }),
      fc.record({
        from: fc.integer({ min: 0, max: 99 }),
        slice: fc.constantFrom(1, 1, 300, 1 << 16),
        every: fc.constantFrom(1, 3, 10),
        again: fc.constantFrom(2, 7, 30, 1000),
        large: fc.integer({ min: 1, max: LARGE_SHARE }).map(n => n === LARGE_SHARE),
      }),
      check,
    ),
    { seed, numRuns, endOnFailure: SLOTCAST_SHRINK !== '1' },
  )
}

test(`replaying the log equals a snapshot with the rest of the log, ${SLOTCAST_REPLAYS} times`, () =>
  checkRandom(step, Number(SLOTCAST_REPLAYS)))

test('the same holds with several databases', () =>
  checkRandom(stepInDatabases, Math.ceil(Number(SLOTCAST_REPLAYS) / 3)))

test('further logs give the rarest commands an effect', async () => {
  const all = [...WRITTEN, ...LEADER_TASKS, ...READ, ...Object.keys(ACROSS)]
  const missing = (): string[] => all.filter(name => !done.has(name))
  for (let seed = 42; seed < 62 && missing().length > 0; seed += 1) await checkRandom(step, 5, seed)
  assert.deepEqual(missing(), [], 'commands that never did anything')
})
