// Two shards, between which slots move there and back, behave as one machine whose slots never move.
//
// Commands of the whole table go to either shard, alone, in transactions, from producers and as repetitions. Meanwhile
// moves make their steps, begin again or are aborted, and old steps are applied once more. Each shard has a follower,
// which is often replaced by a snapshot of the leader that was read in slices, and the entries after it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type * as fc from 'fast-check'
import { Argv } from '../../src/base/argv.ts'
import { LEVELS } from '../../src/base/level.ts'
import type { MoveStep } from '../../src/base/move-steps.ts'
import { AGAIN_MARK } from '../../src/base/payload.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { type Watched, writeTransaction } from '../../src/base/transaction.ts'
import { Wait } from '../../src/base/wait.ts'
import { isError } from '../../src/machine/command.ts'
import { machineTable } from '../../src/machine/commands/table.ts'
import { keysOf } from '../../src/machine/keys-of.ts'
import { Machine } from '../../src/machine/machine.ts'
import { Prng as EntryPrng } from '../../src/machine/prng.ts'
import { NULL_ARRAY, OK, type Reply } from '../../src/machine/replies/reply.ts'
import { blockEntriesWords } from '../../src/machine/stream/commands/block-entries.ts'
import { Prng } from '../sim/prng.ts'
import { repeats } from '../support/full.ts'
import { sample } from '../support/sample.ts'
import { markOf, plain, restored, snapshotBytes, type Word } from '../unit/machine/run.ts'
import { Move, rangesOfTags, Shard, wire } from '../unit/machine/shard.ts'
import { type ArgvBuilder, filled, KEYS, reads, writes } from './arguments.ts'
import { COUNTER_KEYS } from './sort-arguments.ts'

const { SLOTCAST_MOVE_LOGS = repeats(3), SLOTCAST_SEED = '1' } = process.env
const STEPS = 2500
const TAGS = ['one', 'two', 'three']

function keyWords(words: ArgvBuilder): readonly number[] {
  const argv = Argv.from(words)
  const spec = machineTable.find(argv)
  return isError(spec) ? [] : keysOf(spec, argv)
}

function draw(commands: fc.Arbitrary<ArgvBuilder>, numRuns: number): ArgvBuilder[] {
  const all = sample(commands, { seed: Number(SLOTCAST_SEED), numRuns })
  return all.filter(words => keyWords(words).length > 0)
}

const WRITES = draw(writes, 5000)
/** Without those whose replies differ between replicas. */
const READS = draw(reads, 1000).filter(
  ([name, sub]) => !name?.includes('rand') && sub !== 'idletime',
)

// The random numbers of an entry depend on the log before it. The model gets those that the shard has just used.
const seeds = { last: 0, repeats: false }
const { seed } = EntryPrng.prototype
EntryPrng.prototype.seed = function (value) {
  if (!seeds.repeats) seeds.last = value
  seed.call(this, seeds.last)
}

/** What happened in all logs. */
const seen = new Set<string>()

class FollowedShard extends Shard {
  readonly steps: MoveStep[] = []
  #follower = new Machine()
  #snapshot: { cut: ReturnType<Machine['snapshot']>; chunks: Buffer[]; tail: Buffer[] } | null =
    null

  protected override applyPayload(payload: Buffer): (Reply | Wait)[] {
    this.#snapshot?.tail.push(payload)
    this.#follower.begin(payload, this.index, null)
    while (!this.#follower.resume(1));
    return super.applyPayload(payload)
  }

  override must(step: MoveStep): void {
    super.must(step)
    this.steps.push(step)
    seen.add(step.kind)
  }

  readSnapshot(bytes: number): void {
    if (this.#snapshot === null) seen.add(`snapshot ${this.machine.ownership.importing?.phase}`)
    this.#snapshot ??= { cut: this.machine.snapshot(), chunks: [], tail: [] }
    const { cut, chunks, tail } = this.#snapshot
    const chunk = cut.next(bytes)
    if (chunk !== null) {
      chunks.push(Buffer.from(chunk))
      return
    }
    this.compare()
    this.#snapshot = null
    this.#follower = restored(Buffer.concat(chunks), 999)
    for (const [i, payload] of tail.entries())
      this.#follower.apply(payload, this.index - tail.length + 1 + i, null)
  }

  compare(): void {
    assert.equal(this.#follower.checksum(), this.machine.checksum(), 'the state of the follower')
  }

  stateOf(tag: string): string {
    return this.machine.ownership.stateOf(slotOfKey(tag))
  }

  get visibleTags(): string[] {
    return TAGS.filter(tag => ['owned', 'fenced'].includes(this.stateOf(tag)))
  }
}

type Request = {
  readonly tag: string
  readonly marks: Buffer
  readonly commands: readonly Buffer[]
  /** null: it is no transaction. */
  readonly watches: readonly Watch[] | null
}
type Watch = { readonly shard: Shard; readonly there: Watched; readonly inModel: Watched }

function bytesOf(
  { marks, commands, watches }: Request,
  watched: (watch: Watch) => Watched,
): Buffer {
  const all = Buffer.concat(commands)
  return Buffer.concat([
    marks,
    watches === null ? all : writeTransaction(watches.map(watched), commands.length, all),
  ])
}

/** A watch that fails whether its key exists or not. */
function broken({ there }: Watch): Watched {
  return { ...there, index: -1 }
}

class World {
  readonly #random: Prng
  readonly #model = new Shard(LEVELS.max)
  readonly #shards = [new FollowedShard(LEVELS.max), new FollowedShard(LEVELS.max)] as const
  readonly #ofProducers: Request[] = []
  readonly #watches: (Watch & { tag: string })[] = []
  readonly #moves = this.#moveForever()

  constructor(log: number) {
    this.#random = new Prng(`${SLOTCAST_SEED}/${log}`)
    const [first, second] = this.#shards
    // These replies are kept without their slots.
    for (let i = 0; i < 30; i += 1) this.#write(first)
    first.must({ kind: 'own', ranges: rangesOfTags(TAGS) })
    second.must({ kind: 'own', ranges: [] })
  }

  play(): void {
    const random = this.#random
    const pace = random.pick([0.1, 0.5, 1])
    for (let step = 0; step < STEPS; step += 1) {
      const shard = random.pick(this.#shards)
      this.#write(shard)
      if (random.chance(pace)) this.#moves.next()
      if (random.chance(0.3)) this.#passTime(random.below(12) - 3)
      if (random.chance(0.003)) this.#mergeLedgers(shard)
      if (random.chance(0.2)) shard.readSnapshot(random.pick([1, 300, 1 << 16]))
      if (random.chance(0.05)) this.#expire(shard)
      if (random.chance(0.2)) this.#ring(shard)
      if (random.chance(0.002)) this.#catchUp(shard)
      if (random.chance(0.05)) shard.step({ kind: 'sweep' })
      if (random.chance(0.05)) assert.ok(!shard.step(random.pick(shard.steps)), 'an old step')
      if (random.chance(0.01)) shard.apply([wire(blockEntriesWords(random.pick([1, 3, 100])))])
      if (random.chance(0.003)) this.#flush(shard)
      if (random.chance(0.05)) this.#compare(shard)
    }
    for (const shard of this.#shards) shard.compare()
  }

  #passTime(ms: number): void {
    for (const shard of [this.#model, ...this.#shards]) shard.now += ms
  }

  /** Only this entry has the late time, so that producers are not forgotten. */
  #mergeLedgers(shard: Shard): void {
    shard.now += 3_600_000
    shard.step({ kind: 'sweep' })
    shard.now -= 3_600_000
    shard.apply([])
  }

  #words(tag: string, words: ArgvBuilder): Word[] {
    const keys = keyWords(words)
    const tagged = words.map((word, i) =>
      keys.includes(i) ? `{${tag}}${word}` : word.replace(/^%/, `%{${tag}}`),
    )
    return filled(this.#model.machine, tagged, this.#model.now)
  }

  #request(shard: FollowedShard): Request {
    const random = this.#random
    if (this.#ofProducers.length > 0 && random.chance(0.1))
      return random.pick(this.#ofProducers.slice(-200))
    const tag = random.pick(TAGS)
    const isTransaction = random.chance(0.15)
    const decks = isTransaction ? [WRITES, READS, WRITES] : [WRITES]
    const commands = decks.map(deck => wire(this.#words(tag, random.pick(deck))))
    const watches = isTransaction ? this.#watch(shard, tag) : null
    const again = Buffer.from(!isTransaction && random.chance(0.1) ? [AGAIN_MARK] : [])
    if (random.chance(0.7)) return { tag, marks: again, commands, watches }
    const sequence = this.#ofProducers.length
    const mark = markOf({ id: random.pick(['p', 'q', 'r']), epoch: 1, sequence })
    const request = { tag, marks: Buffer.concat([mark, again]), commands, watches }
    this.#ofProducers.push(request)
    return request
  }

  /** No watch, a new one or an old one. */
  #watch(shard: FollowedShard, tag: string): Watch[] {
    if (shard.stateOf(tag) !== 'owned' || this.#random.chance(0.3)) return []
    const key = `{${tag}}${this.#random.pick(KEYS)}`
    const there = shard.machine.watch(key, shard.now)
    this.#watches.push({ tag, shard, there, inModel: this.#model.machine.watch(key, shard.now) })
    return [
      this.#random.pick(this.#watches.filter(w => w.tag === tag && w.shard === shard).slice(-3)),
    ]
  }

  #write(shard: FollowedShard): void {
    const random = this.#random
    const requests = Array.from({ length: 1 + random.below(3) }, () => this.#request(shard))
    const { stamp } = shard.machine.ownership
    const isRouted = requests.every(({ tag }) => shard.stateOf(tag) === 'owned')
    shard.replyBytes = random.pick([0, 0, 1024])
    const outcomes = shard.apply(
      requests.map(request =>
        bytesOf(request, watch => (watch.shard === shard ? watch.there : broken(watch))),
      ),
      isRouted ? stamp : random.below(Math.max(1, stamp)),
    )
    const done = [wire(blockEntriesWords(shard.machine.keyspace.shared.blockEntries))]
    const replies: (Reply | Wait)[] = [OK]
    for (const [i, request] of requests.entries()) {
      const outcome = outcomes[i] as Reply | Wait
      const state = shard.stateOf(request.tag)
      const refusal = ['fenced', 'importing'].includes(state) ? 'held' : 'moved'
      assert.equal(shard.machine.refusalOf(outcome), state === 'owned' ? null : refusal)
      seen.add(outcome instanceof Wait ? 'wait' : state)
      if (state !== 'owned') continue
      // A watch may fail because of a move. It never holds where it fails in the model.
      done.push(bytesOf(request, watch => (outcome === NULL_ARRAY ? broken(watch) : watch.inModel)))
      replies.push(outcome)
    }
    this.#model.replyBytes = shard.replyBytes
    seeds.repeats = true
    const expected = this.#model.apply(done)
    seeds.repeats = false
    assert.deepEqual(replies.map(plain), expected.map(plain))
  }

  #expire(shard: FollowedShard): void {
    shard.apply([wire(['slotcast.bury', ...keysOfTags(TAGS)])])
    this.#model.run(
      'slotcast.bury',
      ...keysOfTags(TAGS.filter(tag => shard.stateOf(tag) === 'owned')),
    )
  }

  #ring(shard: FollowedShard): void {
    const commands = shard.machine.alarms.fireDue(shard.now, 1).map(argv => argv.buffer)
    if (commands.length === 0) return
    seen.add('alarm')
    shard.apply(commands, shard.machine.ownership.stamp)
    // An arrival may make its stream, whose origin is a random number.
    seeds.repeats = true
    this.#model.apply([
      wire(blockEntriesWords(shard.machine.keyspace.shared.blockEntries)),
      ...commands,
    ])
    seeds.repeats = false
  }

  /** A shard's alarms miss nothing in its slots, also in those that it has imported. */
  #catchUp(shard: FollowedShard): void {
    this.#passTime(2000)
    while (shard.machine.alarms.next <= shard.now) this.#ring(shard)
    const missed = restored(snapshotBytes(this.#model.machine)).alarms.fireDue(shard.now, 1)
    // A consumer whose last lease has just ended is forgotten a second later.
    const keys = missed
      .filter(argv => argv.latin1(0) !== 'slotcast.forget')
      .map(argv => argv.latin1(1))
    assert.deepEqual(
      keys.filter(key => shard.stateOf(key) === 'owned'),
      [],
      'streams with tasks',
    )
  }

  #flush(shard: FollowedShard): void {
    const [outcome] = shard.apply([wire(['FLUSHALL'])], shard.machine.ownership.stamp)
    if (outcome !== OK) return
    // KEYS would leave out those that have expired.
    const companions = shard.visibleTags.flatMap(tag =>
      this.#model.machine.keyspace.keysInSlot(slotOfKey(tag), Number.MAX_SAFE_INTEGER),
    )
    this.#model.run('DEL', ...keysOfTags(shard.visibleTags), ...companions)
  }

  #compare(shard: FollowedShard): void {
    const model = this.#model
    const owned = rangesOfTags(TAGS.filter(tag => shard.stateOf(tag) === 'owned'))
    assert.equal(shard.machine.slotChecksum(owned), model.machine.slotChecksum(owned))
    // The target may have changed what is still fenced here.
    if (shard.machine.ownership.fence !== null) return
    const keys = shard.visibleTags.flatMap(tag => model.run('KEYS', `{${tag}}*`) as string[])
    assert.deepEqual((shard.run('KEYS', '*') as string[]).sort(), keys.sort())
    assert.equal(shard.run('DBSIZE'), model.machine.estimate(owned).keys)
    const any = shard.run('RANDOMKEY') as string | null
    assert.ok(any === null ? keys.length === 0 : keys.includes(any))
  }

  *#moveForever(): Generator<void> {
    const random = this.#random
    for (;;) {
      const tag = random.pick(TAGS)
      const [first, second] = this.#shards
      const [source, target] = first.stateOf(tag) === 'owned' ? [first, second] : [second, first]
      const ranges = rangesOfTags(
        source.visibleTags.filter(one => one === tag || random.chance(0.3)),
      )
      let attempt: Move
      do {
        attempt = new Move(source, target, ranges)
        yield* this.#copy(attempt)
      } while (!attempt.export.isDone && random.chance(0.7))
      const { move } = attempt
      const commits = attempt.export.isDone && random.chance(0.8)
      const ends = [() => target.must({ kind: commits ? 'take' : 'discard', move })]
      if (source.machine.ownership.fence !== null)
        ends.push(() => source.must({ kind: commits ? 'drop' : 'lift', move }))
      for (const end of random.chance(0.5) ? ends : ends.reverse()) {
        yield
        end()
      }
      yield
    }
  }

  /** Ends when the target has everything, or when the attempt fails. */
  *#copy(attempt: Move): Generator<void> {
    const random = this.#random
    const { source, target, ranges } = attempt
    while (!attempt.export.isDone) {
      yield
      const isBroken = target.machine.ownership.importing?.phase === 'broken'
      if (isBroken) seen.add('broken')
      if (isBroken || attempt.export.failure !== null || random.chance(0.01)) return
      if (source.machine.ownership.fence === null && random.chance(0.05)) attempt.fence()
      else attempt.copy(1 + random.below(4), random.pick([10, 10, 100, 1000, 1 << 15]))
    }
    assert.equal(target.machine.slotChecksum(ranges), source.machine.slotChecksum(ranges))
  }
}

function keysOfTags(tags: readonly string[]): string[] {
  return tags.flatMap(tag => [...KEYS, ...COUNTER_KEYS].map(key => `{${tag}}${key}`))
}

test(`shards whose slots move equal one machine, ${SLOTCAST_MOVE_LOGS} times`, () => {
  for (let log = 0; log < Number(SLOTCAST_MOVE_LOGS); log += 1) new World(log).play()
  const wanted =
    'take,drop,lift,discard,fenced,importing,leaving,foreign,wait,alarm,broken,snapshot copying,snapshot whole'
  assert.deepEqual(
    wanted.split(',').filter(event => !seen.has(event)),
    [],
    'what never happened',
  )
})
