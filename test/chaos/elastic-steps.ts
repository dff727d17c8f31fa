// The steps by which a cluster of real processes grows, moves slots, replaces a lost machine, shrinks and restarts.
// They are the commands of docs/scaling.md. A test checks the applications meanwhile, and a benchmark times them.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { EXIT_REMOVED } from '../../src/base/roster.ts'
import { SLOT_COUNT, slotOf } from '../../src/base/slot.ts'
import type { LocalCluster } from './cluster.ts'
import { runProgram } from './operator.ts'
import { SteadyLoad } from './steady-load.ts'

const TAGS = 9

export type Step = readonly [what: string, work: () => Promise<unknown>]

/** Hash tags, evenly spread over the slots. */
export function spreadTags(): string[] {
  const tags: string[] = []
  for (let i = 0; tags.filter(Boolean).length < TAGS; i += 1)
    tags[Math.floor((slotOf(Buffer.from(`t${i}`)) * TAGS) / SLOT_COUNT)] ??= `t${i}`
  return tags
}

export function running(cluster: LocalCluster): number[] {
  return cluster.nodes.filter(({ isRunning }) => isRunning).map(({ number }) => number)
}

/** Runs `slotcast ctl` at n3, which stays to the end. It must succeed. */
export async function ctl(cluster: LocalCluster, line: string): Promise<string> {
  const address = cluster.grpcAddress(3)
  const { text, code } = await runProgram(cluster.main, [
    'ctl',
    ...line.split(' '),
    '--address',
    address,
  ])
  assert.equal(code, 0, `ctl ${line}: ${text}`)
  return text.trim()
}

export async function grow(cluster: LocalCluster, count: number): Promise<void> {
  const token = await ctl(cluster, `token --uses ${count}`)
  for (let i = 0; i < count; i += 1) cluster.join(token, cluster.main)
  await cluster.awaitReady(running(cluster))
}

async function loseMachine(cluster: LocalCluster, load: SteadyLoad): Promise<void> {
  load.expectsKill = true
  await load.goesOn()
  await cluster.node(2).kill()
  rmSync(cluster.node(2).dataDir, { recursive: true })
  await load.goesOn()
  load.expectsKill = false
  await grow(cluster, 1)
  await ctl(cluster, 'remove n2')
}

async function shrink(cluster: LocalCluster): Promise<void> {
  for (const number of [1, 5]) {
    await ctl(cluster, `drain n${number}`)
    cluster.node(number).expectExit(EXIT_REMOVED)
    await ctl(cluster, `remove n${number}`)
    await cluster.node(number).ended()
  }
}

async function restartAll(cluster: LocalCluster): Promise<void> {
  for (const number of running(cluster)) {
    await ctl(cluster, `can-stop n${number} --wait`)
    assert.equal((await cluster.node(number).terminate()).code, 0)
    cluster.node(number).start(cluster.main)
    await cluster.awaitReady([number])
  }
}

/** @param pauseMs between two writes of each of its 18 writers */
export function startLoad(cluster: LocalCluster, pauseMs: number): Promise<SteadyLoad> {
  return SteadyLoad.start(
    running(cluster).map(number => cluster.grpcAddress(number)),
    running(cluster).map(number => cluster.respPort(number)),
    spreadTags(),
    pauseMs,
  )
}

/** From three nodes to five and back. n3, n4 and n6 are left. */
export function elasticSteps(cluster: LocalCluster, load: SteadyLoad): Step[] {
  return [
    ['two nodes join', () => grow(cluster, 2)],
    ['rebalance', () => ctl(cluster, 'rebalance --apply')],
    ['2,000 slots there', () => ctl(cluster, 'move-slots 0-1999 --to 2')],
    ['and back', () => ctl(cluster, 'move-slots 0-1999 --to 1')],
    ['a machine is replaced', () => loseMachine(cluster, load)],
    ['two nodes leave', () => shrink(cluster)],
    ['rolling restart', () => restartAll(cluster)],
  ]
}
