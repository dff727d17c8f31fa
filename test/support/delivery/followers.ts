// Replicas that follow a leader, and must have its state. Their alarms never ring, and they have no time zones.

import assert from 'node:assert/strict'
import type { Wait } from '../../../src/base/wait.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import type { Prng } from '../../sim/prng.ts'
import { plain, restored, snapshotBytes } from '../../unit/machine/run.ts'
import type { Leader, LogEntry } from './leader.ts'

type Cut = {
  readonly reader: ReturnType<Machine['snapshot']>
  readonly chunks: Buffer[]
  readonly tail: LogEntry[]
}

export class Followers {
  readonly #leader: Leader
  readonly #random: Prng
  /** Applies the whole log, a command at a time, and answers nobody. */
  readonly #replaying = new Machine()
  /** Made of a snapshot of the leader, which was read while entries came, and of those entries. */
  #restored = new Machine()
  #cut: Cut | null = null
  readonly #cutChance: number

  /** @param cutChance that a snapshot begins after an entry */
  constructor(leader: Leader, random: Prng, cutChance: number) {
    this.#leader = leader
    this.#random = random
    this.#cutChance = cutChance
  }

  follow(entry: LogEntry, outcomes: readonly (Reply | Wait)[]): void {
    const { payload, index, term } = entry
    const { scriptPorts } = this.#leader.machine
    for (const machine of [this.#replaying, this.#restored]) machine.scriptPorts = scriptPorts
    this.#replaying.begin(payload, index, null, term)
    while (!this.#replaying.resume(1));
    const own: (Reply | Wait)[] = []
    this.#restored.apply(payload, index, own, term)
    assert.deepEqual(own.map(plain), outcomes.map(plain), 'the replies of a restored replica')
    if (this.#cut !== null) this.#read(this.#cut, entry)
    else if (this.#random.chance(this.#cutChance))
      this.#cut = { reader: this.#leader.machine.snapshot(), chunks: [], tail: [] }
  }

  #read({ reader, chunks, tail }: Cut, entry: LogEntry): void {
    tail.push(entry)
    for (let slices = this.#random.below(4); slices > 0; slices -= 1) {
      const chunk = reader.next(this.#random.pick([1, 300, 1 << 16]))
      if (chunk !== null) {
        chunks.push(Buffer.from(chunk))
        continue
      }
      reader.close()
      this.#cut = null
      this.#restored = restored(Buffer.concat(chunks), 999)
      this.#restored.scriptPorts = this.#leader.machine.scriptPorts
      for (const { payload, index, term } of tail) this.#restored.apply(payload, index, null, term)
      this.compare()
      return
    }
  }

  /** Asserts that all have the same bytes. */
  compare(): void {
    this.#cut?.reader.close()
    this.#cut = null
    const bytes = snapshotBytes(this.#leader.machine)
    assert.ok(snapshotBytes(this.#replaying).equals(bytes), 'the state after the whole log')
    assert.ok(snapshotBytes(this.#restored).equals(bytes), 'the state after snapshot and tail')
  }

  /** Makes the restored replica of a snapshot of now. */
  restore(): void {
    this.compare()
    this.#restored = restored(snapshotBytes(this.#leader.machine))
    this.compare()
  }

  /** The restored replica and the leader change places. Its alarms are those that it has derived itself. */
  swap(): void {
    this.compare()
    const leader = this.#leader
    const { machine } = leader
    leader.machine = this.#restored
    const { calendar, scriptPorts, isFull } = machine
    Object.assign(leader.machine, { calendar, scriptPorts, isFull })
    this.#restored = machine
  }

  /** The restored replica wins an election. */
  takeOver(): void {
    this.swap()
    this.#leader.elect()
  }
}
