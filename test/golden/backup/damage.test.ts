// Copies of the recorded store with one flaw each. They are refused before anything is loaded.

import assert from 'node:assert/strict'
import { hash, randomUUID } from 'node:crypto'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { restore } from '../../../src/backup/restore/restore.ts'
import { encodeHeader, partNames, pointName } from '../../../src/backup/store/format.ts'
import { Refused } from '../../../src/base/errors.ts'
import { LEVELS } from '../../../src/base/level.ts'
import type { Executor } from '../../../src/client/executor.ts'
import { Pairs } from '../../../src/client/session/value.ts'
import { command } from '../../support/backup/command-line.ts'
import { Scratch } from '../../support/rdb-files.ts'
import { catalogAt, replayed, STATES, STORE } from './recorded.ts'

/** Null removes the object. */
type Edit = (bytes: Buffer) => Buffer | null

const HASH_BYTES = 32
const scratch = new Scratch()
const recorded = await catalogAt(STORE)
/** Point 3 has the slot move, and needs the bases of point 1. Point 5 has new ones. */
const point = await recorded.point(3)
const { base, section } = point.shards.find(({ shard }) => shard === 3) ?? {}
assert.ok(base && section)
const [PART = ''] = partNames(3, base)
const POINT = pointName(point.number)
const times = STATES.map(({ time }) => time)

function copyWith(name: string, edit: Edit): string {
  const store = join(scratch.path, randomUUID())
  cpSync(STORE, store, { recursive: true })
  const path = join(store, recorded.cluster, name)
  const bytes = edit(readFileSync(path))
  if (bytes === null) rmSync(path)
  else writeFileSync(path, bytes)
  return store
}

const flipped =
  (at: number): Edit =>
  bytes =>
    Buffer.from(bytes.with(at, (bytes.at(at) as number) ^ 1))

/** Restores the time of `point` into an empty target that fails the test if a load begins. */
async function restoreFrom(store: string): Promise<void> {
  const target = {
    execute: async (words: readonly unknown[]) => {
      assert.match(words.join(' '), /^SLOTCAST (LOAD STATUS|LEVEL)$/, 'a load begins')
      return new Pairs(['level', LEVELS.max, 'has_slots', 1, 'shards', []])
    },
  } as unknown as Executor
  const options = { at: point.time, keys: null, withUsers: false, isReadOnly: false }
  await restore(await catalogAt(store), options, {
    database: async () => target,
    nodes: async () => [],
    proceeds: async () => true,
    onProgress() {},
    say() {},
    onLoad() {},
  })
}

/** @returns what `verify` and a restore say */
async function refusalsOf(store: string): Promise<string[]> {
  const { code, stdout, stderr } = await command('backup', 'verify', store)
  assert.equal(code, 10, stdout + stderr)
  const error = await restoreFrom(store).catch((error: unknown) => error)
  assert.ok(error instanceof Refused, `${error}`)
  return [stdout + stderr, error.message]
}

test('without a flaw the load begins', async () => {
  await assert.rejects(restoreFrom(STORE), /a load begins/)
})

const FLAWS: Readonly<Record<string, readonly [name: string, Edit]>> = {
  'a bit of the magic': [POINT, flipped(0)],
  'a bit of the version': [POINT, flipped(7)],
  'a low bit of the length': [POINT, flipped(8)],
  'a high bit of the length': [POINT, flipped(11)],
  'a bit of the header': [POINT, flipped(30)],
  "a bit of the header's hash": [POINT, flipped(point.headerBytes - 1)],
  'a bit of a section': [POINT, flipped(point.headerBytes + section.offset + 20)],
  'a point that ends in its header': [POINT, bytes => bytes.subarray(0, 100)],
  'a point without its last byte': [POINT, bytes => bytes.subarray(0, -1)],
  'an empty point': [POINT, () => Buffer.alloc(0)],
  'a missing point': [POINT, () => null],
  'a bit of a part': [PART, flipped(base.storedBytes >> 1)],
  "a bit of a part's checksum": [PART, flipped(-1)],
  'half a part': [PART, bytes => bytes.subarray(0, bytes.length >> 1)],
  'a part without its last byte': [PART, bytes => bytes.subarray(0, -1)],
  'a missing part': [PART, () => null],
}

for (const [flaw, [name, edit]] of Object.entries(FLAWS))
  test(`${flaw}: the object is named, and the times that are left`, async () => {
    const store = copyWith(name, edit)
    const left = [...(name === POINT ? [times.slice(0, 2)] : []), times.slice(3)]
    for (const text of await refusalsOf(store)) {
      assert.ok(text.includes(`${recorded.cluster}/${name} `), text)
      const spans = text.match(/(?<=^ +(can restore )?)\d.*/gm)
      assert.deepEqual(
        spans,
        left.map(span => span.join(' to ')),
        text,
      )
    }
    const catalog = await catalogAt(store)
    for (const { time, contents } of STATES.filter(({ time }) => left.flat().includes(time)))
      assert.deepEqual((await replayed(catalog, { at: Date.parse(time) })).contents, contents)
  })

test('the backup of a newer build is refused with both versions', async () => {
  const { hash: _, headerBytes, ...header } = point
  const level = LEVELS.max + 1
  const newerLevel = copyWith(POINT, bytes =>
    Buffer.concat([encodeHeader({ ...header, level }), bytes.subarray(headerBytes)]),
  )
  for (const text of await refusalsOf(newerLevel))
    assert.match(text, new RegExp(`cluster version ${level}, and this build knows .*${LEVELS.max}`))
  const newerFormat = copyWith(POINT, bytes => {
    const end = headerBytes - HASH_BYTES
    bytes[7] = 2
    hash('sha256', bytes.subarray(0, end), 'buffer').copy(bytes, end)
    return bytes
  })
  for (const text of await refusalsOf(newerFormat))
    assert.match(text, /has format 2, and this build knows 1/)
})
