// A framework of others, and the program that runs flows with its unmodified package.
//
// A flow is one scenario that checks its own results, such as "a failed job is retried". The program gets the names of
// flows as arguments and the target in its environment (`environmentOf` in targets.ts). It may run the flows side by
// side. For each it prints one line, `ok NAME` or `failed NAME: REASON`. Then it ends with status 0.

import { fileURLToPath } from 'node:url'

/** How a client finds the server: by one address, by asking Sentinels, or by the slots of Redis Cluster. */
export type Mode = 'plain' | 'sentinel' | 'cluster'

export type Framework = {
  /** In lower case, as `FRAMEWORKS` names it. */
  readonly name: string
  /** The modes that the framework has. One without `sentinel` gets the address of the leader of three replicas. */
  readonly modes: readonly Mode[]
  /** The flows of every run. Only the most used frameworks have some. */
  readonly flows: readonly string[]
  /** The flows that run only if `FRAMEWORKS` asks for this framework. */
  readonly longFlows: readonly string[]
  /**
   * Fetches and builds what the program needs, unless an earlier run has done so.
   * @returns why it cannot be had on this machine, or false
   * @throws when the program does not build
   */
  install(): Promise<string | false>
  /** The program before its arguments. */
  readonly command: readonly string[]
}

/** The path of a file or folder of programs/. */
export function programPath(name: string): string {
  return fileURLToPath(new URL(`programs/${name}`, import.meta.url))
}

/** The path of a file or folder that is kept between runs. */
export function cachePath(name: string): string {
  return fileURLToPath(new URL(`../../../.tmp/frameworks/${name}`, import.meta.url))
}
