// Random scripts are stopped at random points, and leave the state as it was.
//
// One replica keeps its savepoints, so an undo repeats earlier writes, and it writes snapshots while scripts are paused
// and undone. The other begins a savepoint with each script, and is often restored from a snapshot.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { UNBOUNDED } from '../../src/base/grant.ts'
import { LEVELS } from '../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../src/base/payload.ts'
import { slotOfKey } from '../../src/base/slot.ts'
import { writeTransaction } from '../../src/base/transaction.ts'
import { LoadState } from '../../src/machine/load/shard-load.ts'
import { ScriptTable } from '../../src/machine/scripts/script-table.ts'
import { SnapshotCut } from '../../src/machine/snapshot.ts'
import { blockEntriesWords } from '../../src/machine/stream/commands/block-entries.ts'
import { NO_ELECTION } from '../../src/machine/stream/delivery/election.ts'
import { Prng } from '../sim/prng.ts'
import { repeats } from '../support/full.ts'
import { runOf, withScripts } from '../support/scripts.ts'
import { markOf, plain, restored, snapshotBytes } from '../unit/machine/run.ts'
import { Draw, FAMILIES } from './families.ts'

const { SLOTCAST_UNDO_LOGS = repeats(12), SLOTCAST_SEED = '1' } = process.env
const STEPS = 150
const MILLION = 1e6
/** After a costly stop, the next calls of the script are also told why they get less work. */
const UNDONE = /; nothing was changed(\. It gets less work for a while, .* was just stopped)?$/

/** ARGV[1] is the work before the first command, and ARGV[2] says how it ends. The others are commands. */
const SCRIPT = `for _ = 1, ARGV[1] / 6 do end
  local replies = {}
  for i = 3, #ARGV do
    local words = cjson.decode(ARGV[i])
    if words[1] == 'many' then
      for k = words[3], words[4], words[5] do redis.call(words[2], '{x}' .. k, unpack(words, 6)) end
    else replies[#replies + 1] = redis.pcall(unpack(words)) end
  end
  if ARGV[2] == 'loop' then while true do end end
  if ARGV[2] == 'key' then redis.call('SET', ('k'):rep(70000), 1) end
  if ARGV[2] == 'slowly' then for _ = 1, 5e6 do end end
  return replies`

const OF_DATABASES = ['SWAPDB 0 1', 'MOVE s 1', 'MOVE l 2', 'FLUSHDB', 'COPY p p DB 1 REPLACE']
const OF_SCRIPTS = ['SELECT 1', 'SELECT 0', 'TIME', 'PUBLISH c m']

/** All but the digest, the index, the election and the texts of scripts, which each entry changes. */
function stateOf({ keyspace, ownership }) {
  const rest = { scripts: new ScriptTable(), digest: 0, index: 0, election: NO_ELECTION }
  return Buffer.from(
    new SnapshotCut({ keyspace, ownership, load: new LoadState(), ...rest }).next(1 << 22),
  )
}

/** What snapshots do not show. */
function indexesOf({ keyspace }) {
  return [0, 1, 2].map(number => {
    const database = keyspace.database(number)
    const due = database.due(Number.POSITIVE_INFINITY, 1e6).toSorted()
    const fields = database.dueFields(Number.MAX_SAFE_INTEGER, 1e6).toSorted()
    return [
      database.size,
      due,
      fields,
      database.store.fieldAlarms.next,
      database.keysInSlot(slotOfKey('x'), 1e6),
    ]
  })
}

class Log {
  stops = 0
  #random
  #draw
  #deck
  #index = 0
  #said = []
  #here = withScripts()
  #there = withScripts()
  #events = 0
  /** A snapshot of `#here` that is under way. */
  #cut = null

  constructor(name) {
    this.name = name
    this.#random = new Prng(name)
    const draw = new Draw(this.#random)
    this.#draw = draw
    const families = [draw.of(FAMILIES), draw.of(FAMILIES)]
    this.#deck = families.flatMap(({ basics, others }) => [
      ...basics.flatMap(make => Array(draw.of([2, 8])).fill(make)),
      ...others.flatMap(make => Array(draw.of([0, 1, 1, 4])).fill(make)),
    ])
    if (this.#random.chance(0.3)) this.#deck.push(...OF_DATABASES.map(line => () => line))
    this.#here.keyspace.shared.listener = { classes: -1, onEvent: () => this.#events++ }
    this.#apply(Argv.from(blockEntriesWords(draw.of([2, 100]))).buffer)
  }

  get #scenario() {
    return `${this.name}:\n${this.#said.slice(-30).join('\n').slice(-6000)}`
  }

  #line() {
    return this.#draw.of(this.#deck)(this.#draw).split(' ')
  }

  #call() {
    const random = this.#random
    if (random.chance(0.1)) return random.pick(OF_SCRIPTS).split(' ')
    if (!random.chance(0.02)) return this.#line()
    const [name, ...words] = random.pick([['SET', 'v'], ['SET', 'v', 'PX', 5], ['DEL'], ['DEL']])
    const from = random.below(1500)
    return ['many', name, from, from + random.below(1500), random.pick([1, 1, 2, 7]), ...words]
  }

  #script(spin, end, work) {
    const calls = Array.from({ length: this.#random.pick([1, 3, 30]) }, () => this.#call())
    const words = [String(spin), end, ...calls.map(call => JSON.stringify(call))]
    this.#said.push(`${this.#draw.now} script ${work} ${words.join(' ')}`)
    return runOf(SCRIPT, ['0', ...words], 0, '', { work, memoryBytes: 64 << 20 }).buffer
  }

  #apply(command) {
    const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), command])
    // Sometimes delivery has little memory.
    const grant = this.#random.chance(0.2)
      ? { bytes: this.#draw.of([0, 2e4]), isShort: false }
      : UNBOUNDED
    writePayloadHeader(payload, this.#draw.now, 1, 0, LEVELS.max, 0, grant)
    this.#index += 1
    const [own, other] = [[], []]
    this.#here.begin(payload, this.#index, own)
    while (!this.#here.resume(10)) if (this.#random.chance(0.1)) this.#readCut()
    this.#there.apply(payload, this.#index, other)
    assert.deepEqual(plain(own[0]), plain(other[0]), this.#scenario)
    return plain(own[0])
  }

  #readCut() {
    if (this.#cut === null) return false
    const { reader, chunks, expected } = this.#cut
    const chunk = reader.next(1)
    if (chunk !== null) return chunks.push(Buffer.from(chunk)) > 0
    assert.ok(Buffer.concat(chunks).equals(expected), `a snapshot differs in ${this.#scenario}`)
    this.#cut = null
    return false
  }

  #stop() {
    const random = this.#random
    const before = stateOf(this.#there)
    const events = this.#events
    // The limit falls among the commands, or behind them.
    const spin = random.chance(0.7) ? MILLION - random.below(random.pick([2e4, 3e5])) : 0
    const work = random.chance(0.2) ? 6 * MILLION : MILLION
    const reply = this.#apply(this.#script(spin, random.pick(['loop', 'loop', 'key']), work))
    assert.match(reply, UNDONE, this.#scenario)
    assert.equal(this.#events, events, this.#scenario)
    assert.ok(stateOf(this.#there).equals(before), this.#scenario)
    assert.ok(stateOf(this.#here).equals(before), this.#scenario)
    this.stops += 1
  }

  step() {
    const random = this.#random
    if (random.chance(0.1)) this.#draw.now += 1
    const kind = random.below(100)
    if (kind < 12) this.#stop()
    else if (kind < 45) this.#apply(this.#script(0, 'return', 100 * MILLION))
    else if (kind < 46) this.#apply(this.#script(0, 'slowly', 100 * MILLION))
    else if (kind < 52) {
      const steps = [Argv.from(this.#line()).buffer, this.#script(0, 'loop', MILLION)]
      const command = writeTransaction([], 3, Buffer.concat([...steps, steps[0]]))
      this.#apply(Buffer.concat([markOf({ id: 'p', epoch: this.#index, sequence: 1 }), command]))
    } else {
      const line = this.#line()
      this.#said.push(`${this.#draw.now} ${line.join(' ')}`)
      this.#apply(Argv.from(line).buffer)
    }
    this.#there.reviewKeys(0, false, 1)
    if (random.chance(0.3)) this.#readCut()
    if (random.chance(0.04)) this.compare()
  }

  compare() {
    while (this.#readCut());
    const expected = snapshotBytes(this.#there, 1)
    this.#there = withScripts(restored(expected))
    assert.deepEqual(indexesOf(this.#here), indexesOf(this.#there), this.#scenario)
    this.#cut = { reader: this.#here.snapshot(), chunks: [], expected }
  }
}

test(`a script that is stopped changes nothing, in ${SLOTCAST_UNDO_LOGS} random logs`, () => {
  let stops = 0
  for (let i = 0; i < Number(SLOTCAST_UNDO_LOGS); i += 1) {
    const log = new Log(`${SLOTCAST_SEED}/${i}`)
    for (let step = 0; step < STEPS; step += 1) log.step()
    // The second call reads the snapshot that the first has begun.
    log.compare()
    log.compare()
    stops += log.stops
  }
  assert.ok(stops > 10 * Number(SLOTCAST_UNDO_LOGS))
})
