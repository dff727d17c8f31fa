// An entry with the commands for scripts, and the snapshot after it, frozen: every later build must read them alike.
//
// Made anew, on purpose: GOLDEN_WRITE=1 bin/node --test test/golden/formats/scripts.test.ts

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import type { Wait } from '../../../src/base/wait.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { limitsOf, TERMS, termsOf } from '../../../src/machine/scripts/script-run.ts'
import { CALL, runOf, shaOf, withScripts } from '../../support/scripts.ts'
import { plain, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = new URL('./scripts.hex', import.meta.url)

function sample(): Buffer {
  const set = (key: string, terms: number, rules = '') =>
    runOf(CALL, ['1', '{a}', 'SET', key, 'v'], terms, rules, null)
  const commands = [
    Argv.of('slotcast.script-flush'),
    Argv.of('slotcast.script-load', shaOf('return 1'), 'return 1'),
    set('{a}1', TERMS.SLOTS),
    set('{b}1', TERMS.SLOTS),
    set('{a}2', TERMS.READ_ONLY),
    set('{a}3', TERMS.MEMORY_FULL),
    set('{a}4', TERMS.DISK_FULL),
    set('{a}5', 0, 'app ~{a} resetchannels +@all'),
  ]
  const payload = Buffer.concat([
    Buffer.alloc(PAYLOAD_HEADER_BYTES),
    ...commands.map(({ buffer }) => buffer),
  ])
  writePayloadHeader(payload, 1_000, commands.length, 0, SCRIPTING_LEVEL)
  return payload
}

function applied(entry: Buffer) {
  const machine = withScripts()
  const outcomes: (Reply | Wait)[] = []
  machine.apply(entry, 1, outcomes)
  return { machine, replies: outcomes.map(outcome => String(plain(outcome)).slice(0, 11)) }
}

const { GOLDEN_WRITE } = process.env
if (GOLDEN_WRITE === '1') {
  const parts = [sample(), snapshotBytes(applied(sample()).machine)]
  writeFileSync(PATH, parts.map(bytes => `${bytes.toString('hex')}\n`).join(''))
}
const [entry, snapshot] = readFileSync(PATH, 'latin1')
  .split('\n')
  .map(line => Buffer.from(line, 'hex')) as [Buffer, Buffer]

test('the entry is written as it was, and means the same', () => {
  assert.deepEqual(sample(), entry)
  assert.deepEqual(applied(entry).replies, [
    '+OK',
    '+OK',
    '+OK',
    '!ERR Script',
    '!ERR Write ',
    '!OOM comman',
    '!MISCONF Th',
    '!ERR ACL fa',
  ])
})

test('the snapshot has both scripts, and is written again as it was', () => {
  const machine = restored(snapshot)
  const texts = ['return 1', CALL]
  assert.deepEqual(
    texts.map(text => machine.scripts.find(shaOf(text))?.text.toString()),
    texts,
  )
  assert.deepEqual(snapshotBytes(machine), snapshot)
})

test('the terms have the limits of a run above their flags', () => {
  const limits = { work: 15e9, memoryBytes: 2 ** 30 }
  const run = runOf(CALL, ['0'], TERMS.SLOTS, '', limits)
  assert.equal(run.latin1(1), '137440873500')
  assert.deepEqual([termsOf(run), limitsOf(run)], [28, limits])
})
