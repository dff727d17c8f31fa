// Three servers that a campaign breaks: nodes of Slotcast, or Redis with replicas and Sentinels.

import type { Mode } from '../framework.ts'

/** Servers have the numbers 1 to 3. */
export const SERVERS = [1, 2, 3] as const

/** With slots, every framework of a campaign has its keys in the slot of this name. */
export const QUEUE = { prefix: 'campaign', tag: 'campaign-jobs' } as const

export type Deployment = {
  readonly mode: Mode
  /** Where clients begin: the Sentinels, or the nodes of a cluster. */
  readonly ports: readonly number[]
  /** Waits until all servers serve and follow one leader. @returns the leader */
  awaitLeader(): Promise<number>
  kill(server: number): Promise<void>
  start(server: number): void
  signal(server: number, name: 'SIGSTOP' | 'SIGCONT'): void
  /** The server loses the other servers and the Sentinels. Clients still reach it. */
  cutOff(server: number): void
  heal(): void
  /** The port at which a server answers DEBUG DIGEST. */
  portOf(server: number): number
}

/** Starts the servers, runs `scenario`, and ends them. */
export type Deploy = (scenario: (deployment: Deployment) => Promise<void>) => Promise<void>
