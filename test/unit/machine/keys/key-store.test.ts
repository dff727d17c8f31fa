// Keys in pages, compared with a Map while they are packed, opened, moved and cut. KEY_STORE_SEEDS runs more.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { Argv } from '../../../../src/base/argv.ts'
import { Writer } from '../../../../src/base/bytes.ts'
import { SLOT_COUNT, slotOfKey } from '../../../../src/base/slot.ts'
import type { Frames } from '../../../../src/machine/encoding/frames.ts'
import { Hash } from '../../../../src/machine/hash/hash.ts'
import { placeOf } from '../../../../src/machine/keys/key-order.ts'
import { type KeyRecord, NOWHERE } from '../../../../src/machine/keys/key-record.ts'
import { keySettings } from '../../../../src/machine/keys/key-settings.ts'
import { KeysCut } from '../../../../src/machine/keys/keys-cut.ts'
import { Keyspace } from '../../../../src/machine/keys/keyspace.ts'
import type { Value } from '../../../../src/machine/keys/value.ts'
import { List } from '../../../../src/machine/list/list.ts'
import { SlotCut } from '../../../../src/machine/moves/slot-cut.ts'
import { Prng } from '../../../../src/machine/prng.ts'
import { Text } from '../../../../src/machine/string/text.ts'
import { SortedSet } from '../../../../src/machine/zset/sorted-set.ts'
import { fullTest, ONLY_FULL } from '../../../support/full.ts'

const SEEDS = Number(process.env['KEY_STORE_SEEDS'] ?? 4)
const ROUNDS = 24
const NOW = 1_700_000_000_000
const ALL = Number.POSITIVE_INFINITY
const SLOTS = Array.from({ length: SLOT_COUNT }, (_, slot) => slot)

const writer = new Writer()

function written(): string {
  const text = Buffer.from(writer.view(0, writer.length)).latin1Slice()
  writer.clear()
  return text
}

/** All that a command can see of a value. */
function describe(value: Value): string {
  for (const cut = value.cut(); !cut.write(writer, ALL););
  return `${value.type} ${value.encoding} ${value.memoryBytes(0)} ${written()}`
}

/** The next `count` frames. */
function read(cut: Frames, count: number): string {
  for (let left = count; left > 0 && cut.write(writer); left -= 1);
  return written()
}

/** The keys in the frames of a SlotCut, whose order depends on removals. */
function keysOf(frames: string): string[] {
  const keyEnd = frames.slice(-5)
  return frames.split(keyEnd).sort()
}

type Known = { value: string; number: number; expiry: number; changed: number; used: number }
type Reading = { readonly cut: KeysCut | SlotCut; readonly whole: string; sofar: string }

class World {
  readonly keyspace = new Keyspace()
  readonly #prng = new Prng()
  /** In the order of creation. */
  readonly #model = new Map<string, Known>()
  /** Names that were used, in about the same order. */
  #names: string[] = []
  #readings: Reading[] = []
  #index = 0

  constructor(seed: number) {
    this.#prng.seed(seed)
  }

  below(bound: number): number {
    return this.#prng.below(bound)
  }

  #text(most: number): string {
    const first = this.below(256)
    const length = this.below(most + 1)
    return Buffer.from(Array.from({ length }, (_, i) => (first + i * 7) & 0xff)).latin1Slice()
  }

  #value(): Value {
    const kind = this.below(12)
    if (kind === 0) return new List()
    if (kind === 1) return new Text([0, -7, 2 ** 53 - 1, 2n ** 62n][this.below(4)] ?? 0)
    if (kind === 2) return new Text(this.below(9) === 0 ? Buffer.alloc(9, 1) : this.#text(1100))
    if (kind < 6) return new Text(this.#text(40))
    const value = kind < 10 ? new Hash() : new SortedSet()
    this.#change(value)
    return value
  }

  #change(value: Value): void {
    const word = (most: number): Buffer => Buffer.from(this.#text(most), 'latin1')
    if (value instanceof Text) value.set(this.#text(60))
    else if (value instanceof Hash) {
      const field = this.below(3) === 0 ? word(9) : `f${this.below(3)}`
      const text = word(this.below(30) === 0 ? 1100 : 20)
      value.setAll(Argv.of('name', 'the same in all', field, text), 0, this.#prng)
    } else if (value instanceof SortedSet) {
      const member = word(this.below(30) === 0 ? 80 : 12)
      if (Number.isNaN(value.score(member, 0, member.length)))
        value.add(member, 0, member.length, this.below(1000) / 4, this.#prng)
    }
  }

  /** As before each command. */
  #begin(): void {
    this.keyspace.pack()
    this.#index += 1 + this.below(40)
    this.keyspace.shared.begin(NOW + this.#index, this.#index)
  }

  create(): void {
    this.#begin()
    const tag = this.below(2) === 0 ? `{${this.below(5)}}` : ''
    const key = `${tag}${this.#text(this.below(40) === 0 ? 1100 : 8)}${this.below(100_000)}`
    if (this.#model.has(key)) return
    const { keyspace } = this
    const value = this.#value()
    const known = { number: keyspace.nextNumber, changed: this.#index, used: keyspace.shared.age }
    this.#model.set(key, { ...known, value: describe(value), expiry: 0 })
    this.#names.push(key)
    keyspace.put(key, value)
    if (this.below(3) === 0) this.#expire(key)
  }

  #expire(key: string): void {
    const known = this.#model.get(key) as Known
    const expiry = this.below(4) === 0 ? 0 : NOW * 2 + this.below(1000)
    if (expiry !== known.expiry) known.changed = this.#index
    known.expiry = expiry
    this.keyspace.setExpiry(key, expiry)
  }

  /** Reads or changes one of the first `among` keys. */
  use(among: number): void {
    this.#begin()
    const { keyspace } = this
    const key = this.#names[this.below(Math.min(among, this.#names.length))] ?? ''
    const known = this.#model.get(key)
    const value = keyspace.value(key)
    assert.equal(value === null ? undefined : describe(value), known?.value)
    if (value === null || known === undefined) return
    known.used = keyspace.shared.age
    const kind = this.below(8)
    if (kind === 0) this.#expire(key)
    if (kind === 0 || kind > 3) return
    const next = kind === 1 ? this.#value() : value
    if (kind === 1) keyspace.replace(key, next)
    else this.#change(value)
    known.value = describe(next)
    // Some commands change a value and tell no watcher.
    if (kind === 3) return
    keyspace.noteChange(key)
    known.changed = this.#index
  }

  /** Removes `percent` of the keys in a random range, or of all. */
  remove(percent: number): void {
    const isRange = this.below(2) === 0
    const from = isRange ? this.below(this.#names.length + 1) : 0
    const names = this.#names.slice(from, isRange ? from + this.below(3000) : ALL)
    for (const key of this.below(2) === 0 ? names : names.reverse()) {
      if (this.below(100) >= percent) continue
      this.#begin()
      assert.equal(this.keyspace.delete(key), this.#model.delete(key))
      if (this.below(20) === 0) this.resume()
    }
    this.#names = this.#names.filter(key => this.#model.has(key) || this.below(10) === 0)
  }

  clear(): void {
    this.#begin()
    this.keyspace.clear()
    this.#model.clear()
  }

  beginCuts(): void {
    for (const make of [
      () => new KeysCut(this.keyspace),
      () => new SlotCut(this.keyspace, SLOTS),
    ]) {
      const atOnce = make()
      this.#readings.push({ cut: make(), whole: read(atOnce, ALL), sofar: '' })
      atOnce.close()
    }
  }

  /** What a node does between commands. */
  resume(): void {
    for (const reading of this.#readings) reading.sofar += read(reading.cut, this.below(6))
    const hasRoom = this.below(50) > 0
    this.keyspace.shared.hasRoom = hasRoom
    this.keyspace.store.review(this.#index, hasRoom, this.below(30))
  }

  endCuts(): void {
    for (const { cut, whole, sofar } of this.#readings) {
      const frames = sofar + read(cut, ALL)
      cut.close()
      if (cut instanceof KeysCut) assert.ok(frames === whole, 'a cut has the keys as they were')
      else assert.deepEqual(keysOf(frames), keysOf(whole))
    }
    this.#readings = []
  }

  compare(): void {
    const { keyspace } = this
    const { store } = keyspace
    const all = [...this.#model]
    const found: [string, Known][] = []
    store.order.scan(0, ALL, location => {
      const { key, value, number, expiry, changed, used, slot } = store.read(location)
      found.push([key, { value: describe(value), number, expiry, changed, used }])
      const facts = store.order.pageOf(location).read(placeOf(location))
      assert.deepEqual([facts.key, facts.expiry, facts.changed], [key, expiry, changed])
      assert.deepEqual([slot, store.typeOf(location)], [slotOfKey(key), value.type])
    })
    assert.equal(keyspace.size, all.length)
    assert.equal(found.length, all.length)
    for (const [i, one] of found.entries()) assert.deepEqual(one, all[i])
    const bySlot = SLOTS.map((): string[] => [])
    for (const [key] of all) bySlot[slotOfKey(key)]?.push(key)
    for (const [slot, keys] of bySlot.entries()) {
      assert.deepEqual(keyspace.keysInSlot(slot, ALL), keys)
      assert.equal(keyspace.countInSlot(slot), keys.length)
    }
    const time = NOW * 2 + this.below(1000)
    const due = all.filter(([, { expiry }]) => expiry !== 0 && expiry <= time)
    assert.deepEqual([...keyspace.due(time, ALL)].sort(), due.map(([key]) => key).sort())
    const from = this.below(keyspace.nextNumber + 1)
    const location = store.order.from(from)
    assert.equal(
      location === NOWHERE ? undefined : store.keyAt(location),
      all.find(([, { number }]) => number >= from)?.[0],
    )
  }
}

test('keys stay as they are while they are packed, opened and moved, and cuts see them as they were @long', {
  skip: ONLY_FULL,
}, () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    keySettings.recentMax = [1024, 0, 7, 200][seed % 4] ?? 0
    const world = new World(seed)
    for (let round = 0; round < ROUNDS; round += 1) {
      if (world.below(2) === 0) world.beginCuts()
      const among = world.below(3) === 0 ? 300 : ALL
      const creating = world.below(100)
      for (let step = world.below(5000); step > 0; step -= 1) {
        if (world.below(100) < creating) world.create()
        else world.use(among)
        if (world.below(20) === 0) world.resume()
      }
      world.remove([5, 30, 60, 90, 100][world.below(5)] ?? 0)
      if (world.below(20) === 0) world.clear()
      if (world.below(2) === 0) world.endCuts()
      world.compare()
    }
    world.endCuts()
  }
})

/** A database with `count` hashes of ten fields, whose values of 6 bytes have nothing in common. */
function hashes(count: number): Keyspace {
  keySettings.recentMax = 1024
  const keyspace = new Keyspace()
  const prng = new Prng()
  const pair = (k: number) => [`f${k}`, (prng.next() >>> 0).toString(36).padStart(7, '0').slice(1)]
  for (let i = 0; i < count; i += 1) {
    const hash = new Hash()
    hash.setAll(Argv.of(...Array.from({ length: 10 }, (_, k) => pair(k)).flat()), 0, prng)
    keyspace.pack()
    keyspace.put(`h:${i}`, hash)
  }
  return keyspace
}

fullTest(
  'a small hash takes less memory than the 202 bytes of Redis, and gives it back @long',
  () => {
    setFlagsFromString('--expose-gc')
    const collect = runInNewContext('gc') as () => void
    const used = (): number => {
      // The second collection waits until the buffers of the first are freed.
      collect()
      collect()
      const { heapUsed, arrayBuffers } = process.memoryUsage()
      return heapUsed + arrayBuffers
    }
    const COUNT = 100_000
    const thin = (keyspace: Keyspace, tenths: number): void => {
      for (let i = 0; i < COUNT; i += 1) {
        if (i % 10 >= tenths) keyspace.delete(`h:${i}`)
        keyspace.pack()
        keyspace.shared.touched.take()
      }
    }
    // A first round keeps compiled code and shared buffers out of the figures, since they are no memory of keys.
    thin(hashes(COUNT / 5), 0)
    const before = used()
    const keyspace = hashes(COUNT)
    const full = (used() - before) / COUNT
    assert.ok(full < 150, `${full} bytes for each key`)
    /** Keeps so many tenths of the keys. @returns the bytes that are left, for each key of the start */
    const keep = (tenths: number): number => {
      thin(keyspace, tenths)
      return (used() - before) / COUNT
    }
    const half = keep(4)
    assert.ok(half < full * 0.65, `${half} of ${full} bytes are left for four tenths of the keys`)
    const left = keep(1)
    assert.ok(left < full / 4, `${left} of ${full} bytes are left for a tenth of the keys`)
    assert.equal(keyspace.size, COUNT / 10)
  },
)

test('keys that are used often stay open until they are idle or memory is short', () => {
  const COUNT = 5000
  const keyspace = hashes(COUNT)
  const { store } = keyspace
  keySettings.recentMax = 0
  const open = (): number => {
    let count = 0
    store.order.scan(0, ALL, location => {
      if (store.openAt(location) !== null) count += 1
    })
    return count
  }
  const useAll = (times: number, use: (record: KeyRecord) => void = () => {}): number => {
    for (let i = 0; i < times * COUNT; i += 1) {
      use(store.get(`h:${i % COUNT}`) as KeyRecord)
      keyspace.pack()
    }
    return open()
  }
  const review = (now: number, hasRoom = true): number => {
    store.review(now, hasRoom, ALL)
    return open()
  }
  assert.equal(useAll(4), 0, 'memory is short')
  keyspace.shared.hasRoom = true
  const write = (record: KeyRecord): void => {
    record.changed += 1
  }
  assert.deepEqual([useAll(2), useAll(1)], [0, COUNT])
  assert.deepEqual([review(0), review(4000), useAll(1), review(5000)], [COUNT, COUNT, COUNT, COUNT])
  assert.equal(review(10_000), 0)
  assert.deepEqual([useAll(3), review(10_001, false)], [COUNT, 0])
  assert.deepEqual([useAll(8, write), useAll(1, write)], [0, COUNT])
})
