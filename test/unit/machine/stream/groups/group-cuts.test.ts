// A snapshot of a stream with many groups: each is cut when it is written or before it changes, never all at once.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Writer } from '../../../../../src/base/bytes.ts'
import type { Machine } from '../../../../../src/machine/machine.ts'
import { Group } from '../../../../../src/machine/stream/groups/group.ts'
import { Runner, snapshotBytes } from '../../run.ts'

function filled(groups: number): Runner {
  const r = new Runner()
  for (let i = 1; i <= 20; i += 1) r.run('XADD', 's', `${i}-0`, 'f', 'v')
  for (let i = 0; i < groups; i += 1) {
    r.run('XGROUP', 'CREATE', 's', `g${i}`, '0')
    r.run('XREADGROUP', 'GROUP', `g${i}`, 'c', 'COUNT', '5', 'STREAMS', 's', '>')
  }
  return r
}

/** Every way to change a group, one after the other. */
const CHANGES: readonly (readonly string[])[] = [
  ['XADD', 's', '30-0', 'f', 'v'],
  ['XREADGROUP', 'GROUP', 'g1', 'c', 'COUNT', '2', 'STREAMS', 's', '>'],
  ['XREADGROUP', 'GROUP', 'g2', 'new', 'STREAMS', 's', '0'],
  ['XACK', 's', 'g3', '1-0', '2-0'],
  ['XGROUP', 'SETID', 's', 'g4', '9-0'],
  ['XGROUP', 'DESTROY', 's', 'g5'],
  ['XGROUP', 'CREATE', 's', 'g5', '$'],
  ['XGROUP', 'CREATE', 's', 'g55', '$'],
  ['XGROUP', 'CREATECONSUMER', 's', 'g6', 'more'],
  ['XGROUP', 'DELCONSUMER', 's', 'g7', 'c'],
  ['XCLAIM', 's', 'g8', 'd', '0', '3-0'],
  ['XAUTOCLAIM', 's', 'g9', 'd', '0', '0'],
  ['XNACK', 's', 'g10', 'FAIL', 'IDS', '1', '1-0'],
  ['XDELEX', 's', 'DELREF', 'IDS', '1', '4-0'],
  ['XACKDEL', 's', 'g11', 'DELREF', 'IDS', '1', '5-0'],
  ['XTRIM', 's', 'MAXLEN', '=', '5', 'DELREF'],
  ['DEL', 's'],
]

/** Reads a snapshot in small slices, with a change between any two. */
function readWhile(machine: Machine, change: () => void): Buffer {
  const cut = machine.snapshot()
  const writer = new Writer(1024)
  for (let chunk = cut.next(1); chunk !== null; chunk = cut.next(1)) {
    writer.raw(chunk)
    change()
  }
  return Buffer.from(writer.view(0, writer.length))
}

test('a snapshot has the groups as of its start, whatever changes while it is read', () => {
  for (let first = 0; first < CHANGES.length; first += 1) {
    const r = filled(12)
    const before = snapshotBytes(r.machine)
    let next = first
    const read = readWhile(r.machine, () => {
      const args = CHANGES[next]
      next += 1
      if (args !== undefined) r.run(...args)
    })
    assert.ok(read.equals(before), `from ${CHANGES[first]?.join(' ')} on`)
  }
})

test('a change of a stream during a snapshot cuts only the groups that it changes', t => {
  const r = filled(50)
  const cut = r.machine.snapshot()
  const cuts = t.mock.method(Group.prototype, 'cut')
  r.run('XADD', 's', '30-0', 'f', 'v')
  assert.equal(cuts.mock.callCount(), 0)
  r.run('XACK', 's', 'g3', '1-0')
  r.run('XACK', 's', 'g3', '2-0')
  assert.equal(cuts.mock.callCount(), 1)
  cut.close()
  r.run('XACK', 's', 'g4', '1-0')
  assert.equal(cuts.mock.callCount(), 1, 'nobody reads it any more')
})
