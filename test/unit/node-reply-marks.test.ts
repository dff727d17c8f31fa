// The mark that a replica gets at its start. test/sim/unanswered-pops.test.ts has the crashes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HostedShard } from '../../src/node-replicas.ts'
import { NodeReplyMarks } from '../../src/node-reply-marks.ts'
import type { ReplyMark } from '../../src/replica/ports.ts'
import { ReplyMarkFile } from '../../src/storage/reply-mark-file.ts'
import { FakeClock } from '../shared/clock.ts'
import { Rig } from './storage/rig.ts'

test('a stored mark counts only as far as the log reaches, because later entries may be new pops', () => {
  const rig = new Rig()
  const storage = rig.open()
  const { logger, metrics } = rig
  const ports = { disk: rig.disk.view(), clock: new FakeClock(), logger, metrics }
  new ReplyMarkFile(ports, storage.dataDir).note({ index: 907, ended: 903, terms: [4] })
  const heard: ReplyMark[] = []
  const pops = { hear: (mark: ReplyMark) => heard.push(mark) }
  const shard = { replica: { raft: { lastIndex: 900 }, requests: { pops } } }
  new NodeReplyMarks(ports, new Map(), storage).restore(shard as unknown as HostedShard)
  assert.deepEqual(heard.at(-1), { index: 900, ended: 900, term: 4, coversScripts: true })
})
