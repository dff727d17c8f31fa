// Faults that wait for their moment. A letter or an add is under way for a few ms, so random faults rarely meet one.

import { slotOfRoute } from '../../../../src/machine/stream/journal/unsent-letters.ts'
import type { Filter } from '../../network.ts'
import { cut, type Fault, kill } from '../../pop-faults.ts'
import type { Stage } from '../stage.ts'
import type { HandlerProcess } from './handler-process.ts'
import type { FlowServices } from './services.ts'

/** A clog is shorter than a lease and than the timeout of an election. */
const CLOG_MS = 150

export type Scene = {
  readonly stage: Stage
  readonly services: FlowServices
  act(steps: number, meanMs: number): void
  /** Takes some random steps, and stops after the first event that lets `find` return something. */
  actUntil<T>(find: () => T | undefined): T | undefined
}

/** The nodes that lead the two shards of a letter. */
type Passage = { readonly sender: number; readonly addressee: number }

function findLetter({ scenario, timeline }: Stage, keys: readonly string[]): Passage | undefined {
  const { machines, map } = scenario.cluster
  const leaders = machines.flatMap(({ id, node }) =>
    [...(node?.replicas() ?? [])].filter(each => each.isLeader).map(replica => ({ id, replica })),
  )
  for (const { id: sender, replica } of leaders)
    for (const key of keys) {
      const letters = replica.machine.keyspace?.inspect(key)?.queue?.letters
      for (const route of letters?.size ? letters.dueRoutes(timeline.wall(timeline.now)) : []) {
        const shard = map.ownerOf(slotOfRoute(route))
        const addressee = leaders.find(each => each.replica.shard === shard)?.id ?? sender
        if (addressee !== sender) return { sender, addressee }
      }
    }
  return undefined
}

/**
 * Cuts off the addressee of a new letter, and restarts its sender. Afterwards only the sender's log has the letter.
 * @returns whether there was such a letter
 */
export function strandLetter({ stage, services: { keys }, act, actUntil }: Scene): boolean {
  const passage = actUntil(() => findLetter(stage, keys))
  if (passage === undefined) return false
  const { sender, addressee } = passage
  const { scenario, timeline, prng } = stage
  const cutLink: Fault = ({ cluster: { network } }, node) => {
    network.partition([node], [sender])
    return () => network.heal()
  }
  const isAlone = prng.chance(0.3)
  const span = stage.beginFault()
  timeline.tell('', `fault: cut n${addressee} from ${isAlone ? 'all' : `n${sender}`}`)
  const heal = (isAlone ? cut : cutLink)(scenario, addressee)
  scenario.pass(prng.pick([20, 50, 200]))
  timeline.tell('', `n${sender} restarts`)
  kill(scenario, sender)()
  act(prng.between(0, 4), 30)
  timeline.tell('', `n${addressee} is back`)
  stage.thaw()
  heal()
  stage.endFault(span)
  timeline.count('letters stranded')
  return true
}

/**
 * Holds up a forwarded add of children while its worker moves to another node, which then misses them.
 * @returns whether there was such an add
 */
export function holdUpAdd({ stage, services, actUntil }: Scene): boolean {
  const { scenario, timeline } = stage
  const { network, links, scheduler } = scenario.cluster
  let held: { process: HandlerProcess; from: number; to: number } | undefined
  const watch: Filter = (from, to, envelope) => {
    if (held !== undefined || !envelope.forwarding?.includes('@parent')) return envelope
    const process = services.running.find(each => each.awaitsChildrenAt(from))
    if (process === undefined) return envelope
    held = { process, from, to }
    links.clog(from, to, scheduler.now + CLOG_MS * 1_000)
    return envelope
  }
  network.filters.push(watch)
  const add = actUntil(() => held)
  network.filters.pop()
  if (add === undefined) return false
  const span = stage.beginFault()
  timeline.tell('', `fault: clog from n${add.from} to n${add.to}`)
  const { process, from } = add
  while (process.isRunning && process.awaitsChildrenAt(from)) process.reconnect()
  scenario.pass(CLOG_MS)
  stage.thaw()
  stage.endFault(span)
  timeline.count('adds of children held up')
  return true
}
