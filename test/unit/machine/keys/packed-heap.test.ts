// Packed keys take little heap, also while commands and cuts use all of them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { SLOT_COUNT } from '../../../../src/base/slot.ts'
import { keySettings } from '../../../../src/machine/keys/key-settings.ts'
import { SlotCut } from '../../../../src/machine/moves/slot-cut.ts'
import { variants } from '../../../support/full.ts'
import { Runner } from '../run.ts'

const COUNT = 40_000
const KEYS = Array.from({ length: COUNT }, (_, i) => `k${i}`)
const SLOTS = Array.from({ length: SLOT_COUNT }, (_, slot) => slot)

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function heapBytes(): number {
  collect()
  return process.memoryUsage().heapUsed
}

/** Bytes of heap that `use` leaves for each key. An open key takes over 200. */
function heapAfter(use: (runner: Runner) => unknown): number {
  const runner = new Runner()
  keySettings.recentMax = 1024
  for (const key of KEYS) runner.run('SET', key, `value of ${key}`)
  for (let i = 0; i < COUNT; i += 1000) runner.run('RPUSH', 'keys', ...KEYS.slice(i, i + 1000))
  const before = heapBytes()
  const kept = use(runner)
  const grown = heapBytes() - before
  assert.ok(kept !== undefined && runner.machine.size > 0)
  return grown / COUNT
}

function readAll(runner: Runner): void {
  for (const key of KEYS) runner.run('STRLEN', key)
}

function removeAll(runner: Runner): void {
  for (const key of KEYS) runner.run('DEL', key)
  runner.machine.blocking.takeReadyKeys()
}

const snapshot = ({ machine }: Runner) => machine.snapshot()
const slotCut = ({ machine }: Runner) => new SlotCut(machine.keyspace, SLOTS)

function during(cut: (runner: Runner) => unknown, work: (runner: Runner) => void) {
  return (runner: Runner) => [cut(runner), work(runner)]
}

/** A removal takes more, because its key is kept for the cut and for WATCH. With all its objects it takes over 300. */
const USES: Readonly<Record<string, readonly [(runner: Runner) => unknown, number]>> = {
  'one EXISTS': [runner => runner.run('EXISTS', ...KEYS), 100],
  'one SORT with STORE': [
    runner => runner.run('SORT', 'keys', 'BY', '*', 'ALPHA', 'LIMIT', '0', '1', 'STORE', 'to'),
    100,
  ],
  estimates: [({ machine }) => KEYS.every(key => machine.keyspace.inspect(key)), 100],
  'reads during a snapshot': [during(snapshot, readAll), 100],
  'removals during a snapshot': [during(snapshot, removeAll), 180],
  'removals during an export': [during(slotCut, removeAll), 180],
}

for (const [name, [use, bytesMax]] of variants(Object.entries(USES), 2))
  test(`packed keys stay off the heap: ${name} @long`, context => {
    const bytes = heapAfter(use)
    context.diagnostic(`${Math.round(bytes)} bytes for each key`)
    assert.ok(bytes < bytesMax, `${bytes} bytes for each key`)
  })
