// The state machine answers as a naive model of delivery does, and its replicas stay equal.
//
// Commands and settings are random. The clock steps forwards and back, alarms ring on time or late, and a replica
// that was restored from a snapshot becomes the leader now and then.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Prng } from '../sim/prng.ts'
import { type Answer, fieldOf, itemsOf, mapOf } from '../support/delivery/answers.ts'
import { Followers } from '../support/delivery/followers.ts'
import { Leader } from '../support/delivery/leader.ts'
import { Model } from '../support/delivery/model.ts'
import { GROUPS, KEYS, ModelCommands } from '../support/delivery/model-commands.ts'
import { repeats } from '../support/full.ts'

const { SLOTCAST_DELIVERY_LOGS = repeats(30), SLOTCAST_SEED = '1' } = process.env
const STEPS = 300
/** Number of steps that a failure prints. */
const SHOWN = 400

/** What happened in all logs. */
const seen = new Set<string>()

class Comparison {
  readonly said: string[] = []
  readonly #random: Prng
  readonly #leader = new Leader()
  readonly #model = new Model()
  readonly #followers: Followers
  readonly #commands: ModelCommands
  /** The latest of all times so far. */
  #latest = 0

  constructor(random: Prng) {
    this.#random = random
    this.#commands = new ModelCommands(random, this.#model)
    this.#followers = new Followers(this.#leader, random.fork('followers'), 0.1)
    this.#leader.onEntry = (entry, outcomes) => this.#followers.follow(entry, outcomes)
    this.#model.now = this.#leader.now
    this.#model.electedAt = this.#leader.now
  }

  play(): void {
    const random = this.#random
    const [punctual, back, elections] = [
      [1, 0.3, 0.02],
      [0, 0, 0.2],
      [0, 0, 0.01],
    ].map(chances => random.pick(chances)) as [number, number, number]
    for (const group of GROUPS) this.#run(this.#commands.creation(group))
    for (let step = 0; step < STEPS; step += 1) {
      if (random.chance(0.3))
        this.#pass(random.chance(back) ? -random.between(1, 60) : random.logBetween(1, 60))
      if (random.chance(elections)) this.#elect()
      if (random.chance(elections * 2)) this.#pass(random.pick([4000, 9950]))
      if (random.chance(punctual)) this.#ring()
      this.#run(this.#commands.next())
      this.#compare(step % 10 === 0)
    }
    this.#followers.compare()
  }

  #pass(ms: number): void {
    this.#latest = Math.max(this.#latest, this.#leader.now)
    this.#leader.now += ms
    this.#model.now += ms
    this.said.push(`now ${this.#leader.now}`)
  }

  #elect(): void {
    this.said.push('election')
    this.#followers.takeOver()
    this.#model.electedAt = this.#model.now
  }

  /** The leader decides in which order streams are looked at. In the end nothing may be due in the model. */
  #ring(): void {
    for (let keys = this.#leader.ringOnce(); keys !== null; keys = this.#leader.ringOnce()) {
      if (keys.length > 0) this.said.push(`alarm of ${keys.join(' ')}`)
      for (const key of keys) this.#model.ring(key)
    }
    // After the clock has gone back an alarm may be late.
    if (this.#model.now < this.#latest) return
    assert.deepEqual(this.#model.overdue, [], 'what the alarm has missed')
  }

  #run(lines: readonly string[]): void {
    for (const line of lines) {
      this.said.push(line)
      this.#same(line)
    }
  }

  #same(line: string): Answer {
    const answer = this.#leader.run(line)
    assert.deepEqual({ [line]: answer }, { [line]: this.#model.run(line) })
    return answer
  }

  #compare(isThorough: boolean): void {
    for (const group of GROUPS) this.#same(`XPENDING q ${group} - + 9999`)
    for (const key of isThorough ? KEYS : ['q'])
      if (itemsOf(this.#same(`XRANGE ${key} - +`)).length > 0) seen.add(key)
    if (isThorough) this.#compareStates()
  }

  /** Each entry has one state in each group, and the counts are their sums. */
  #compareStates(): void {
    const model = this.#model
    const stream = model.at('q')
    for (const [i, group] of stream.groups.entries()) {
      const known = [...stream.entries.slice(-15), ...group.pending, ...group.held]
      const counts: Record<string, number> = { ready: 0, waiting: 0, leased: 0, held: 0 }
      for (const id of new Set(known.map(entry => entry.id))) {
        const state = model.stateOf(stream, group, id)
        const groups = itemsOf(fieldOf(this.#leader.run(`XINFO ENTRY q ${id}`), 'groups'))
        assert.equal(fieldOf(groups[i], 'state'), state, `${id} in ${group.name}`)
        if (state in counts) counts[state] = (counts[state] ?? 0) + 1
        seen.add(state)
      }
      const { ready, waiting, leased, held } = mapOf(
        this.#leader.run(`XINFO SETTINGS q ${group.name}`),
      )
      assert.deepEqual({ ready, waiting, leased, held }, counts, `the counts of ${group.name}`)
    }
  }
}

test(`the machine answers as the model of delivery, ${SLOTCAST_DELIVERY_LOGS} times`, () => {
  for (let log = 0; log < Number(SLOTCAST_DELIVERY_LOGS); log += 1) {
    const comparison = new Comparison(new Prng(`${SLOTCAST_SEED}/${log}`))
    try {
      comparison.play()
    } catch (error) {
      console.error(`log ${log}:\n${comparison.said.slice(-SHOWN).join('\n')}`)
      throw error
    }
  }
  const wanted = [...KEYS, 'new', 'held', 'ready', 'waiting', 'leased', 'done']
  assert.deepEqual(
    wanted.filter(what => !seen.has(what)),
    [],
    'what never happened',
  )
})
