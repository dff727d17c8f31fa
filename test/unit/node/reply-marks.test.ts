// The mark that a replica gets at its start. test/sim/unanswered-pops.test.ts has the crashes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HostedShard } from '../../../src/node/replicas.ts'
import { NodeReplyMarks } from '../../../src/node/reply-marks.ts'
import type { ReplyMark } from '../../../src/replica/ports.ts'
import { ReplyMarkFile } from '../../../src/storage/reply-mark-file.ts'
import { FakeClock } from '../../support/clock.ts'
import { Rig } from '../storage/rig.ts'

test('a stored mark counts only as far as the log reaches, because later entries may be new pops', () => {
  const rig = new Rig()
  const storage = rig.open()
  const { logger, metrics } = rig
  const ports = { disk: rig.disk.view(), clock: new FakeClock(), logger, metrics }
  new ReplyMarkFile(ports, storage.dataDir).note({ index: 907, ended: 903, terms: [4] })
  const heard: ReplyMark[] = []
  const pops = { onMark: (mark: ReplyMark) => heard.push(mark) }
  const shard = { replica: { raft: { lastIndex: 900 }, requests: { pops } } }
  new NodeReplyMarks(ports, new Map(), storage).restore(shard as unknown as HostedShard)
  assert.deepEqual(heard.at(-1), { index: 900, ended: 900, term: 4, coversScripts: true })
})

test('a leader stores a mark only after the replies that it covers have left', () => {
  const rig = new Rig()
  const storage = rig.open()
  const { logger, metrics } = rig
  const ports = { disk: rig.disk.view(), clock: new FakeClock(), logger, metrics }
  const markAt = (index: number) => ({ index, ended: index, terms: [] })
  const pops = { known: markAt(7), takeMark: () => ({ index: 7 }), onMark: () => {} }
  const conf = { voters: [1], votersOutgoing: [], learners: [], learnersNext: [] }
  const shard = { replica: { id: 1, raft: { conf }, requests: { pops } } } as unknown as HostedShard
  const marks = new NodeReplyMarks(ports, new Map([[1, shard]]), storage)
  marks.restore(shard)
  const sent: (() => void)[] = []
  const network = { send: () => true, afterSend: (callback: () => void) => sent.push(callback) }
  const stored = () => new ReplyMarkFile(ports, storage.dataDir).found?.index
  for (const index of [7, 9]) {
    pops.known = markAt(index)
    marks.send(network, { flush: () => {} } as never)
  }
  assert.equal(stored(), undefined)
  sent[0]?.()
  assert.equal(stored(), 7)
  pops.known = markAt(11)
  marks.stop()
  sent[1]?.()
  assert.equal(stored(), 11)
})
