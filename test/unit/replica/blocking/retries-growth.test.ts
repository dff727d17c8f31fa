// The cost of a change depends on how many waiters it serves, not on how many there are.
//
// The cost is the CPU time of this thread, for a few waiters and for ten times as many.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Rig } from './retries-rig.ts'

const FEW = 2_000
const TIMES = 10
const CHANGES = 300
/**
 * Caches and garbage collection make many waiters somewhat slower. A search of the queue would take ten times as long.
 */
const GROWTH_MAX = 4
/** Microseconds a change. */
const MICROS_FREE = 30
const TRIES = 3

type Case = {
  readonly name: string
  readonly begin?: readonly string[]
  readonly wait: (i: number) => readonly string[]
  readonly change: (i: number) => readonly string[]
  /** All changes in one entry, as from a pipeline. */
  readonly atOnce?: boolean
}

const group = ['XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM']

const CASES: readonly Case[] = [
  { name: 'BLPOP', wait: () => ['BLPOP', 'l', '0'], change: i => ['RPUSH', 'l', `${i}`] },
  {
    name: 'BLPOP fed by a pipeline',
    wait: () => ['BLPOP', 'l', '0'],
    change: i => ['RPUSH', 'l', `${i}`],
    atOnce: true,
  },
  {
    name: 'BLPOP on several keys',
    wait: i => ['BLPOP', 'l', `l${i % 7}`, `of ${i}`, '0'],
    change: i => ['RPUSH', `l${i % 7}`, `${i}`],
  },
  {
    name: 'BLMOVE',
    wait: () => ['BLMOVE', 'l', 'm', 'LEFT', 'RIGHT', '0'],
    change: i => ['RPUSH', 'l', `${i}`],
  },
  {
    name: 'XREADGROUP',
    begin: group,
    wait: i => ['XREADGROUP', 'GROUP', 'g', `c${i}`, 'BLOCK', '0', 'STREAMS', 's', '>'],
    change: i => ['XADD', 's', `${i + 1}-0`, 'f', 'v'],
  },
  {
    name: 'XREADGROUP fed by a pipeline',
    begin: group,
    wait: i => ['XREADGROUP', 'GROUP', 'g', `c${i}`, 'BLOCK', '0', 'STREAMS', 's', '>'],
    change: i => ['XADD', 's', `${i + 1}-0`, 'f', 'v'],
    atOnce: true,
  },
]

/** Microseconds that a change takes while `count` wait. */
function cost({ begin, wait, change, atOnce = false }: Case, count: number): number {
  const rig = new Rig()
  if (begin !== undefined) rig.say(...begin)
  for (let i = 0; i < count; i += 1) rig.say(...wait(i))
  rig.settle()
  assert.equal(rig.waiters.count, count)
  const before = process.threadCpuUsage()
  for (let i = 0; i < CHANGES; i += 1) {
    rig.say(...change(i))
    if (!atOnce) rig.settle()
  }
  rig.settle()
  const { user, system } = process.threadCpuUsage(before)
  assert.equal(rig.waiters.count, count - CHANGES)
  return (user + system) / CHANGES
}

for (const each of CASES)
  test(`a change costs the same with ten times as many waiters: ${each.name}`, () => {
    let said = ''
    for (let attempt = 0; attempt < TRIES; attempt += 1) {
      const few = cost(each, FEW)
      const many = cost(each, FEW * TIMES)
      said = `${few.toFixed(1)} us where ${FEW} wait, ${many.toFixed(1)} us of ${FEW * TIMES}`
      if (many <= GROWTH_MAX * few + MICROS_FREE) return
    }
    assert.fail(said)
  })
