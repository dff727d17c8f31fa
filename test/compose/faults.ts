// What happens to the container of a primary, and in which order.

import type { Prng } from '../sim/prng.ts'
import type { ContainerNode } from './container-cluster.ts'

export type Fault = {
  readonly name: string
  /** It lasts at least this long, and until all clients have gone on without the node. */
  readonly lastsMs: number
  /** Whether the node still answers its clients meanwhile. */
  readonly isReachable: boolean
  strike(node: ContainerNode): Promise<unknown>
  heal(node: ContainerNode): Promise<unknown>
}

const KILLED: Fault = {
  name: 'killed',
  lastsMs: 3_000,
  isReachable: false,
  strike: ({ container }) => container.kill(),
  heal: ({ container }) => container.start(),
}

const PAUSED: Fault = {
  name: 'paused',
  lastsMs: 4_000,
  isReachable: false,
  strike: ({ container }) => container.pause(),
  heal: ({ container }) => container.unpause(),
}

const DISCONNECTED: Fault = {
  name: 'disconnected',
  lastsMs: 4_000,
  isReachable: true,
  strike: ({ container, network }) => network.disconnect({ Container: container.id }),
  heal: ({ container, network, alias }) =>
    network.connect({ Container: container.id, EndpointConfig: { Aliases: [alias] } }),
}

/**
 * The primary of each shard is killed, one is paused and one is disconnected, in a random order.
 * @param keys one of each shard
 */
export function roundOfFaults(
  random: Prng,
  keys: readonly string[],
): { readonly fault: Fault; readonly key: string }[] {
  return random.shuffle([
    ...keys.map(key => ({ fault: KILLED, key })),
    { fault: PAUSED, key: random.pick(keys) },
    { fault: DISCONNECTED, key: random.pick(keys) },
  ])
}
