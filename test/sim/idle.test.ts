// A cluster without writes sleeps between its heartbeats. It keeps its leaders, and replaces a hanging one in time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const { tickMs, electionTicks } = PLAIN_KNOBS.raft
const ELECTION_MS = tickMs * electionTicks
const IDLE_AFTER_MS = 10_000

function terms({ cluster }: Scenario): number[] {
  return cluster.machines.flatMap(({ node }) =>
    [...(node?.replicas() ?? [])].map(({ term }) => term),
  )
}

test('an idle cluster keeps its leaders, however the timers of its nodes lie to each other', () => {
  const scenario = new Scenario('drifting timers', { shards: 3 })
  scenario.pass(IDLE_AFTER_MS)
  // With one node down, each leader depends on the answers of one follower.
  scenario.cluster.crash(3, 'kill')
  scenario.pass(IDLE_AFTER_MS)
  const before = terms(scenario)
  for (let round = 0; round < 1_000; round += 1) {
    scenario.cluster.machine(1).process?.pause()
    scenario.pass(round % 80)
    scenario.cluster.machine(1).process?.resume()
    scenario.pass(700)
  }
  assert.deepEqual(terms(scenario), before)
})

test('a hanging leader of an idle cluster is replaced after about an election timeout', () => {
  const waits = Array.from({ length: 40 }, (_, i) => {
    const scenario = new Scenario(`hanging ${i}`)
    scenario.pass(IDLE_AFTER_MS + i * 25)
    const old = scenario.leader()
    const since = scenario.scheduler.now
    scenario.cluster.machine(old).process?.pause()
    scenario.until('another node leads', () => scenario.leader() !== old)
    return (scenario.scheduler.now - since) / 1_000
  }).sort((a, b) => a - b)
  // The timeout is random between one and two times its setting, and the shorter of two counts.
  assert.ok((waits[0] as number) >= ELECTION_MS / 2, `${waits}`)
  assert.ok((waits[20] as number) <= 1.1 * ELECTION_MS, `${waits}`)
})
