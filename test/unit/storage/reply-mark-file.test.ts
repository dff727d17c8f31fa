// The file of the reply mark after damage, and on a disk that fails. test/sim/unanswered-pops.test.ts has the crashes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ReplyMarkFile } from '../../../src/storage/reply-mark-file.ts'
import { Rig } from './rig.ts'

const MARK = { index: 907, ended: 903, terms: [4, 5] }
const PATH = '/n1/reply-mark'

function open(rig: Rig, incarnation = 'a', disk = rig.disk.view()): ReplyMarkFile {
  disk.makeDirectory('/n1')
  const after = (_ms: number, callback: () => void) => {
    rig.loop.soon(callback)
    return { cancel: () => rig.loop.clear() }
  }
  return new ReplyMarkFile(
    { disk, clock: { after }, logger: rig.logger },
    { path: '/n1', incarnation },
  )
}

test('a mark counts only if it is whole, and from this directory', () => {
  const rig = new Rig()
  open(rig).note(MARK)
  assert.deepEqual(open(rig).found, MARK)
  assert.equal(open(rig, 'b').found, null)
  const disk = rig.disk.view()
  disk.open(PATH, 'write').write(Buffer.from(' 807'), disk.readFile(PATH)?.indexOf(' 907') ?? 0)
  assert.equal(open(rig).found, null)
})

test('a mark that comes during a sync is written after it', () => {
  const rig = new Rig()
  const disk = rig.disk.view()
  const file = open(rig, 'a', disk)
  file.note(MARK)
  file.note({ ...MARK, index: 908 })
  assert.match(String(disk.readFile(PATH)), / 907 /)
  rig.loop.run()
  assert.equal(open(rig).found?.index, 908)
})

test('the newest terms fit the file, however many there are', () => {
  const rig = new Rig()
  const terms = Array.from({ length: 100 }, (_, i) => Number.MAX_SAFE_INTEGER - i)
  open(rig).note({ ...MARK, terms })
  assert.equal(open(rig).found?.terms.at(-1), Number.MAX_SAFE_INTEGER)
})

test('a file that cannot be written is removed, because its mark would grow old', () => {
  const rig = new Rig()
  const file = open(rig)
  file.note(MARK)
  rig.disk.faults.fails = operation => operation === 'sync'
  rig.loop.run()
  file.note({ ...MARK, index: 908 })
  rig.disk.faults.fails = null
  assert.equal(open(rig).found, null)
})
