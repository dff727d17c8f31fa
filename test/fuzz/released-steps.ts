// Seeded random entries for the log of a released build: all that its clients and its leader can propose.

import type { Watched } from '../../src/base/transaction.ts'
import { Prng } from '../sim/prng.ts'
import { sample } from '../support/sample.ts'
import { shaOf } from '../support/scripts.ts'
import type { Word } from '../unit/machine/run.ts'
import { type ArgvBuilder, filled, KEYS, leaderTasks, reads, writes } from './arguments.ts'
import { again, fromProducer, type Part, type ReleasedLog, transaction } from './released-log.ts'
import { NUMBER_USES, NUMBERS, run, runBySha, SHORT_SCRIPTS } from './released-scripts.ts'

const DATABASES = [0, 0, 0, 1, 15]
/** Arguments at the edges of what parsers take. */
const ODD_WORDS = [
  ...[
    '',
    '0',
    '-0',
    '-1',
    '+1',
    '01',
    ' 1',
    '1.5',
    '.5',
    '0x10',
    '1e3',
    '1e400',
    '1e-5000',
    'inf',
    'nan',
  ],
  ...[
    '4294967296',
    '9007199254740993',
    '9223372036854775807',
    '-9223372036854775808',
    '18446744073709551615',
  ],
  ...['*', '$', '+', '-', '>', '(1', '0-0', '5-*', '18446744073709551615-18446744073709551615'],
]
/** The states are compared after so many steps. */
const COMPARED_EVERY = 25
/** Reads whose replies depend on the node: on its own random numbers, its clock or its memory. */
const OWN_READ = /rand|^object (idletime|freq)|^memory/
/** In a producer's transaction the random ones draw from the entry's numbers. See CHANGELOG.md for RANDOMKEY. */
const OWN_KEPT_READ = /^randomkey|^object (idletime|freq)|^memory/

export class RandomSteps {
  readonly #log: ReleasedLog
  readonly #random: Prng
  readonly #writes: ArgvBuilder[]
  readonly #reads: ArgvBuilder[]
  readonly #tasks: ArgvBuilder[]
  readonly #hasDatabases: boolean
  readonly #watched = new Map<string, Watched>()
  /** Flushes are too rare among the random writes. */
  readonly #flush: string
  #sequence = 0

  constructor(log: ReleasedLog, seed: number, hasDatabases: boolean) {
    this.#log = log
    this.#random = new Prng(`released ${seed}`)
    this.#writes = sample(writes, { seed, numRuns: 1000, unbiased: true })
    this.#reads = sample(reads, { seed, numRuns: 200, unbiased: true })
    this.#tasks = sample(leaderTasks, { seed, numRuns: 30, unbiased: true })
    this.#flush = seed % 3 === 0 ? 'flushall' : 'flushdb'
    this.#hasDatabases = hasDatabases
  }

  play(count: number): void {
    const log = this.#log
    for (let step = 1; step <= count; step += 1) {
      if (this.#oneIn(3)) log.now += this.#oneIn(60) ? 2000 : this.#random.below(16) - 3
      if (this.#oneIn(100)) log.term += 1
      if (this.#hasDatabases && this.#oneIn(20)) log.database = this.#pick(DATABASES)
      if (this.#oneIn(4)) log.tidy()
      const parts = this.#oneIn(8) ? this.#queueWork() : this.#some(() => this.#part())
      log.append(parts)
      if (step === count / 2) log.append([log.must(this.#flush)])
      if (step % COMPARED_EVERY === 0) log.compare()
    }
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0
  }

  #pick<T>(all: readonly T[]): T {
    return all[this.#random.below(all.length)] as T
  }

  #some(make: () => Part | null): Part[] {
    return Array.from({ length: 1 + this.#random.below(4) }, make).filter(part => part !== null)
  }

  #filled(words: ArgvBuilder): Word[] {
    return filled(this.#log.replayed, words, this.#log.now)
  }

  #part(): Part | null {
    const isKept = this.#oneIn(4)
    let part = this.#oneIn(7) ? this.#transaction(isKept) : this.#log.command(this.#write())
    if (part?.name?.startsWith('b') && this.#oneIn(3)) part = again(part)
    if (part === null || !isKept) return part
    // Some numbers come twice, or out of order.
    this.#sequence += 1
    const sequence = Math.max(0, this.#sequence - this.#random.below(4))
    const epoch = Math.floor(sequence / 100)
    return fromProducer({ id: this.#pick(['p', 'q']), epoch, sequence }, part)
  }

  #write(): readonly Word[] {
    if (this.#oneIn(8)) return this.#script()
    if (this.#oneIn(25)) return this.#filled(this.#pick(this.#tasks))
    if (this.#oneIn(8)) return this.#withOddWord(this.#filled(this.#pick(this.#writes)))
    if (!this.#hasDatabases || !this.#oneIn(30)) return this.#filled(this.#pick(this.#writes))
    const [key, database] = [this.#pick(KEYS), this.#pick(DATABASES)]
    return this.#pick([
      ['move', key, database],
      ['swapdb', 1, database],
      ['copy', key, key, 'DB', database, 'REPLACE'],
    ])
  }

  #withOddWord(words: readonly Word[]): readonly Word[] {
    if (words.length < 3) return words
    return words.with(2 + this.#random.below(words.length - 2), this.#pick(ODD_WORDS))
  }

  #script(): readonly Word[] {
    const text = this.#pick(SHORT_SCRIPTS)
    const words = this.#filled(this.#pick(this.#oneIn(4) ? this.#reads : this.#writes))
    if (this.#oneIn(30)) return ['slotcast.script-flush']
    if (this.#oneIn(15)) return ['slotcast.script-load', shaOf(text), text]
    if (this.#oneIn(4)) return run(`local n = ${this.#pick(NUMBERS)} ${this.#pick(NUMBER_USES)}`)
    return this.#oneIn(4) ? runBySha(text, words) : run(text, words)
  }

  #transaction(isKept: boolean): Part {
    const log = this.#log
    const key = this.#pick(KEYS)
    const fresh = log.old.watch(key, log.now, log.database)
    const watched = this.#oneIn(2) ? fresh : (this.#watched.get(key) ?? fresh)
    this.#watched.set(key, fresh)
    const parts = this.#some(() => {
      if (!this.#oneIn(3)) return log.command(this.#write(), true)
      const words = this.#pick(this.#reads)
      const isOwn = (isKept ? OWN_KEPT_READ : OWN_READ).test(words.join(' '))
      return isOwn ? null : log.command(this.#filled(words), true)
    })
    return transaction(parts, [watched])
  }

  /** Workers that read batches and mostly die, so that leases end and entries become dead letters. */
  #queueWork(): Part[] {
    const group = this.#pick(['g', 'h'])
    const settings = ['LEASE', this.#pick([5, 20]), 'MAXDELIVERIES', this.#pick([1, 2, 3])]
    const read = ['GROUP', group, this.#pick(['ann', 'bob']), 'COUNT', this.#pick([2, 5, 50])]
    const all: (readonly Word[])[] = [
      ['xgroup', 'create', 's', group, '0', 'MKSTREAM'],
      ...(this.#oneIn(4) ? [['xgroup', 'cfgset', 's', group, 'RESET', ...settings]] : []),
      ...Array.from({ length: this.#random.below(5) }, (_, i) => ['xadd', 's', '*', 'f', i]),
      ['xreadgroup', ...read, 'STREAMS', 's', '>'],
      ['sadd', 'a', ...Array.from({ length: 8 }, () => this.#random.below(100))],
    ]
    return all.map(words => this.#log.command(words)).filter(part => part !== null)
  }
}

/** The writes that make each key of the random commands what they expect. The other keys are strings. */
const MAKERS: Readonly<Record<string, (key: string) => Word[]>> = {
  st: key => ['xgroup', 'create', key, 'g', '0', 'MKSTREAM'],
  lm: key => ['rpush', key, 'a', 'b'],
  ab: key => ['sadd', key, '1', '2'],
  h: key => ['hset', key, '1', '2'],
  z: key => ['zadd', key, '1', '2'],
}

/** The ways in which a command can find `key`: missing, expired, as expected, and with another type. */
function statesOf(key: string): Word[][] {
  const make = Object.entries(MAKERS).find(([keys]) => keys.includes(key))?.[1]
  const asString = ['set', key, '1']
  const live = make === undefined ? [asString, ['rpush', key, 'a']] : [make(key), asString]
  return [['del', key], ['psetex', key, 1, 'v'], ...live]
}

/**
 * Runs each write with each state of its first two keys. A command removes the expired keys that it looks up, and the
 * number of keys seeds the next random numbers. So even the order of its lookups must not change.
 */
export function playKeyStates(log: ReleasedLog): void {
  const keysOf = (words: ArgvBuilder) => KEYS.filter(key => words.includes(key)).slice(0, 2)
  const samples = sample(writes, { seed: 1, numRuns: 4000, unbiased: true })
  const byName = Map.groupBy(samples, ([name, next]) => (name === 'xgroup' ? next : name))
  for (const all of byName.values()) {
    const words = all.find(one => keysOf(one).length === 2) ?? (all[0] as ArgvBuilder)
    const write = log.command(filled(log.replayed, words, log.now))
    if (write === null) continue
    const [first = [], second = [['del', 'none']]] = keysOf(words).map(statesOf)
    for (const both of first.flatMap(one => second.map(other => [one, other]))) {
      log.append([['flushall'], ...both].map(one => log.command(one)).filter(part => part !== null))
      log.now += 2
      log.append([write])
      log.compare()
    }
  }
}
