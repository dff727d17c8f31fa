// Faults of a cluster without slots, and clients whose pops meet them.

import assert from 'node:assert/strict'
import type { NodeId } from '../../src/base/types.ts'
import { RedisClient } from './redis-client.ts'
import { Scenario } from './scenario.ts'

/** Begins a fault. @returns what ends it */
export type Fault = (scenario: Scenario, node: NodeId) => () => void

export const kill: Fault = ({ cluster }, node) => {
  cluster.crash(node, 'kill')
  return () => cluster.start(node)
}

export const pause: Fault = ({ cluster }, node) => {
  const { process } = cluster.machine(node)
  process?.pause()
  return () => process?.resume()
}

export const cut: Fault = ({ cluster }, node) => {
  const others = cluster.nodes.filter(id => id !== node)
  cluster.network.partition([node], others)
  return () => cluster.network.heal()
}

/** All nodes end at once. */
export function crashAll(how: 'kill' | 'power-hard'): Fault {
  return ({ cluster }) => {
    for (const node of cluster.nodes) cluster.crash(node, how)
    return () => {
      for (const node of cluster.nodes) cluster.start(node)
    }
  }
}

export function start(name: string, redeliversPops = true): Scenario {
  return new Scenario(name, { noSlots: 'refuse', redeliversPops })
}

export function replicaOn({ cluster }: Scenario, node: NodeId) {
  const replica = [...(cluster.machine(node).node?.replicas() ?? [])].find(({ shard }) => shard > 0)
  assert.ok(replica)
  return replica
}

/** Asks the leader, in database 1. @returns the reply to the last command */
export function ask(scenario: Scenario, ...commands: (string | string[])[]): unknown {
  return new RedisClient(scenario, scenario.leader()).pipeline('SELECT 1', ...commands).at(-1)
}

/** Sends `command` to the leader, in database 1, and lets `events` events of the simulation pass. */
export function begin(scenario: Scenario, command: string | string[], events: number): RedisClient {
  const worker = new RedisClient(scenario, scenario.leader())
  worker.ask('SELECT 1')
  worker.send(command)
  for (let i = 0; i < events; i += 1) scenario.scheduler.step()
  return worker
}

export function failOver(scenario: Scenario, fault: Fault): void {
  const leader = scenario.leader()
  const end = fault(scenario, leader)
  scenario.pass(4_000)
  const { cluster } = scenario
  const isAnyUp = cluster.nodes.some(node => cluster.front(node) !== null)
  if (isAnyUp) assert.notEqual(scenario.leader(), leader)
  end()
  scenario.pass(isAnyUp ? 2_000 : 4_000)
}

/** Whether the leader has sent a mark that no follower has yet. A killed process may lose what it has sent. */
export function isMarkUnderWay(scenario: Scenario): boolean {
  const markOn = (node: NodeId) => replicaOn(scenario, node).requests.pops?.known.index ?? 0
  return scenario.followers().every(node => markOn(node) < markOn(scenario.leader()))
}

/** More than a pop takes from its client to its mark. */
export const EVENTS_MAX = 40

export const transfer: Fault = scenario => {
  assert.equal(ask(scenario, 'SENTINEL FAILOVER mymaster'), 'OK')
  return () => {}
}
