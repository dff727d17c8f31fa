// A fault that strands a letter: the addressee is unreachable as soon as the letter is written, and the sender restarts.
//
// A letter is under way for a few ms, and each shard soon has a new leader. So a fault at a random time rarely does this.

import { slotOfRoute } from '../../../../src/machine/stream/journal/unsent-letters.ts'
import { cut, type Fault, kill } from '../../pop-faults.ts'
import type { Stage } from '../stage.ts'

/** The nodes that lead the two shards of a letter. */
export type Passage = { readonly sender: number; readonly addressee: number }

/** Lets `ms` pass, but stops when one of the keys has a letter for another node. */
export function awaitLetter(
  stage: Stage,
  keys: readonly string[],
  ms: number,
): Passage | undefined {
  const { scheduler } = stage.scenario
  const end = scheduler.now + ms * 1_000
  if (scheduler.runWhile(() => findLetter(stage, keys) === undefined, end))
    return findLetter(stage, keys)
  scheduler.runUntil(end)
  return undefined
}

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

/** Afterwards only the log of the sender's shard has the letter. */
export function strandLetter(
  stage: Stage,
  { sender, addressee }: Passage,
  act: (steps: number, meanMs: number) => void,
): void {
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
}
