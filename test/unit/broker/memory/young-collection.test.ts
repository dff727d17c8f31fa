import assert from 'node:assert/strict'
import { test } from 'node:test'
import { YoungCollection } from '../../../../src/broker/memory/young-collection.ts'
import { FakeClock } from '../../../support/clock.ts'
import { idleProcess } from '../../../support/idle-process.ts'

const MiB = 1024 * 1024

test('young objects are collected after 2 MiB of log, at most every 40 ms, once the entries are released', () => {
  const clock = new FakeClock()
  const calls: string[] = []
  let written = 0
  const collection = new YoungCollection(
    { clock, process: { ...idleProcess, collectYoung: () => calls.push('collect') } },
    { writtenBytes: () => written, releaseEntries: () => calls.push('release') },
  )
  const pass = (ms: number, mebibytes: number): string => {
    clock.advance(ms)
    written += mebibytes * MiB
    collection.collectIfDue()
    return calls.splice(0).join()
  }
  assert.deepEqual([pass(60_000, 1), pass(1, 1)], ['', 'release,collect'])
  assert.deepEqual([pass(39, 100), pass(1, 0), pass(60_000, 1)], ['', 'release,collect', ''])
})
