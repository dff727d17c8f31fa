// Every command that changes a value must report it, because WATCH depends on it (keyspace.ts).
//
// Plays all transcripts. After each command, every key with other bytes must have the index of that entry. The
// exceptions are those of Redis.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Writer } from '../../../src/base/bytes.ts'
import type { Keyspace } from '../../../src/machine/keys/keyspace.ts'
import { transcripts } from '../../compat/conformance/cases.ts'
import { MachineTarget } from '../../compat/conformance/machine-target.ts'
import { recordsOf } from './run.ts'

/** For WATCH, changes of groups and of the last ID are none. */
const SILENT = new Set([
  'XACK',
  'XACKDEL',
  'XAUTOCLAIM',
  'XCLAIM',
  'XGROUP',
  'XNACK',
  'XREADGROUP',
  'XSETID',
])
/** A repeated XADD of an idempotent producer only changes counters: see below. */
const MAY_BE_SILENT = new Set(['IDMP', 'IDMPAUTO'])
const PART_BYTES = 1 << 20

type Seen = { readonly bytes: string; readonly changed: number }

function look(keyspace: Keyspace): Map<string, Seen> {
  const seen = new Map<string, Seen>()
  for (const { key, value, expiry, changed } of recordsOf(keyspace)) {
    const writer = new Writer()
    writer.varint(expiry)
    const cut = value.cut()
    while (!cut.write(writer, PART_BYTES));
    seen.set(key, { bytes: Buffer.from(writer.take()).toString('latin1'), changed })
  }
  return seen
}

for (const [file, cases] of transcripts())
  test(`every change in ${file} is reported to WATCH`, async () => {
    for (const each of cases) {
      if (each.server) continue
      const target = new MachineTarget(2)
      let before = look(target.machine.keyspace)
      for (const step of each.steps) {
        if (step.waitMs > 0) await target.pause(step.waitMs)
        if (step.args.length === 0) continue
        await target.send(step.connection, step.args)
        const isSilent =
          SILENT.has(step.args[0]?.toUpperCase() ?? '') ||
          step.args.some(word => MAY_BE_SILENT.has(word.toUpperCase()))
        const after = look(target.machine.keyspace)
        for (const [key, { bytes, changed }] of after) {
          const was = before.get(key)
          if (was === undefined || was.bytes === bytes) continue
          const isTold = changed > was.changed || isSilent
          assert.ok(isTold, `${step.text} (line ${step.line}) changes ${key} and does not say so`)
        }
        before = after
      }
    }
  })

/** Runs commands on the key `s`. @returns for each whether it reported a change of the key */
async function told(commands: readonly string[]): Promise<boolean[]> {
  const target = new MachineTarget(2)
  const changed = () => target.machine.keyspace.recordOf('s')?.changed ?? 0
  const out: boolean[] = []
  for (const command of commands) {
    const before = changed()
    await target.send(0, command.split(' '))
    out.push(changed() > before)
  }
  return out
}

test('an idempotent producer changes a stream once, however often it repeats the command', async () => {
  assert.deepEqual(
    await told([
      'XADD s IDMP p i * a 1',
      'XADD s IDMP p i * a 1',
      'XADD s IDMPAUTO p * a 1',
      'XADD s IDMPAUTO p * a 1',
      'XCFGSET s IDMP-DURATION 7',
      'XADD s 9999999999999-1 a 1',
      'XIDMPRECORD s p j 9999999999999-1',
    ]),
    [true, false, true, false, true, true, true],
  )
})

test('for WATCH, removing entries by ID is a change, and changes of pending entries are none', async () => {
  const made = [
    'XADD s 1-1 a 1',
    'XADD s 1-2 a 1',
    'XADD s 1-3 a 1',
    'XGROUP CREATE s g 0',
    'XGROUP CREATE s h 0',
    'XREADGROUP GROUP g c STREAMS s >',
    'XREADGROUP GROUP h c STREAMS s >',
  ]
  const outcomes = await told([
    ...made,
    'XNACK s g FAIL IDS 1 1-1',
    'XREADGROUP GROUP g c CLAIM 0 STREAMS s >',
    'XACKDEL s g ACKED IDS 1 1-1',
    'XACKDEL s h ACKED IDS 1 1-1',
    'XDELEX s ACKED IDS 1 1-2',
    'XDELEX s DELREF IDS 1 1-2',
    'XDELEX s DELREF IDS 1 1-2',
    'XTRIM s MAXLEN 0 ACKED',
    'XTRIM s MAXLEN 0 DELREF',
  ])
  assert.deepEqual(outcomes.slice(made.length), [
    false,
    false,
    false,
    true,
    false,
    true,
    false,
    false,
    true,
  ])
})
