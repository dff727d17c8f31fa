// The bytes of a load: its steps and frames in the log, and its part of a snapshot (docs/internals/formats.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JOIN_LEVEL } from '../../../src/base/level.ts'
import { IF_EXISTS, KEY_KINDS } from '../../../src/machine/load/frames.ts'
import { loadCommand } from '../../../src/machine/load/steps.ts'
import { framesOf, LoadingShard, storedKey } from '../../unit/machine/load/loading-shard.ts'
import { snapshotBytes } from '../../unit/machine/run.ts'

const FRAMES =
  '0605000000ff0101ac020105000000000102057302020000000176040100000001051600000023032a320d0a24330d0a44454c0d0a24310d0a610d0a080700000001700172c801030901000000010105000000010401006802020000000166'
const SNAPSHOT =
  '0f110000000101040000015f01000101700172c80103100e0000004e530d6a01050000000104010068110700000002020000000166'

test('frames, steps and snapshots keep their bytes', () => {
  const frames = framesOf(writer => {
    writer.clear({ ranges: [{ first: 1, last: 300 }], database: null })
    writer.key(0, Buffer.from('s'), 'string', 5, 'replace')
    writer.word(Buffer.from('v'))
    writer.endKey()
    writer.write(3, ['DEL', 'a'])
    writer.offset('p', { replid: 'r', offset: 200, database: 3 })
    writer.serve(true)
    writer.key(1, Buffer.from('h'), 'hash', 0, 'keep')
    writer.word(Buffer.from('f'))
  })
  const begin = loadCommand({
    kind: 'begin',
    load: 2,
    attempt: 3,
    isExclusive: true,
    hasSlots: false,
  })
  const shard = new LoadingShard()
  shard.begin()
  shard.put(frames)
  const snapshot = snapshotBytes(shard.machine).toString('hex')
  assert.equal(frames.toString('hex'), FRAMES)
  assert.equal(begin.bytes(1).toString('hex'), '000203000100')
  assert.ok(snapshot.includes(SNAPSHOT), snapshot.slice(-400))
  assert.equal(
    `${KEY_KINDS}`,
    'stream,string,list,set,hash,zset,expiring-hash,stored stream,stored list,stored set,stored string,stored hash,stored zset',
  )
  assert.equal(`${IF_EXISTS}`, 'fail,keep,replace,merge,join')
})

test('the lineage of a stream keeps its bytes', () => {
  const shard = new LoadingShard(JOIN_LEVEL)
  shard.lines('XADD s 1-2 f v')
  const old = shard.stored('s')
  shard.lines('DEL s', 'XADD s 3-4 f v', 'XGROUP CREATE s g $')
  shard.begin({ isExclusive: false })
  shard.put(storedKey('s', old, 'join'))
  assert.equal(shard.stored('s').parts[1]?.toString('hex'), '0701020000000101670101020304')
})
