// Limits on the bytes that wait for one client (`client-output-buffer-limit`).
//
// Redis has three classes of clients. One of them is links between nodes, which are no clients here. Its limits can be
// set and read, and have no effect.

import type { Ms } from '../../base/types.ts'
import { FOLLOWER_ROLE_WORD } from '../redis-words.ts'

export type OutputLimit = {
  /** Hard limit in bytes: the client is cut off at once; 0: none. */
  readonly hardBytes: number
  /** Soft limit in bytes: the client is cut off after it was above for `softFor`; 0: none. */
  readonly softBytes: number
  readonly softFor: Ms
}

export type OutputLimits = {
  readonly normal: OutputLimit
  readonly replica: OutputLimit
  /** Clients with subscriptions, and monitors. */
  readonly pubsub: OutputLimit
}

const MiB = 1024 * 1024

export const OUTPUT_LIMITS: OutputLimits = {
  normal: { hardBytes: 0, softBytes: 0, softFor: 0 },
  replica: { hardBytes: 256 * MiB, softBytes: 64 * MiB, softFor: 60_000 },
  pubsub: { hardBytes: 32 * MiB, softBytes: 8 * MiB, softFor: 60_000 },
}

const SHOWN: readonly (readonly [string, keyof OutputLimits])[] = [
  ['normal', 'normal'],
  [FOLLOWER_ROLE_WORD, 'replica'],
  ['pubsub', 'pubsub'],
]
const CLASSES: ReadonlyMap<string, keyof OutputLimits> = new Map([...SHOWN, ['replica', 'replica']])
/** class, hard, soft, seconds */
const WORDS_PER_CLASS = 4

/** Below this, no limit is checked. */
export function unlimitedBytes({ normal, pubsub }: OutputLimits): number {
  const bounds = [normal.hardBytes, normal.softBytes, pubsub.hardBytes, pubsub.softBytes]
  return bounds.reduce(
    (least, bytes) => (bytes > 0 ? Math.min(least, bytes) : least),
    Number.POSITIVE_INFINITY,
  )
}

/** Compares the bytes that wait for one client with the limits of its class. */
export class OutputGauge {
  /** Since when the soft limit is exceeded; 0: it is not. */
  #overSince: Ms = 0

  /** Few bytes wait. */
  clear(): void {
    this.#overSince = 0
  }

  /** Why the client has to be cut off, or null. `clock` is monotonic, and read only if a soft limit is exceeded. */
  excess(
    { hardBytes, softBytes, softFor }: OutputLimit,
    bytes: number,
    clock: () => Ms,
  ): string | null {
    if (hardBytes > 0 && bytes > hardBytes) return `more than its class may have (${hardBytes})`
    if (softBytes === 0 || bytes <= softBytes) {
      this.#overSince = 0
      return null
    }
    const now = clock()
    if (this.#overSince === 0) this.#overSince = now
    if (now - this.#overSince < softFor) return null
    return `more than its class may have for ${softFor / 1000} seconds (${softBytes})`
  }
}

export function showOutputLimits(limits: OutputLimits): string {
  return SHOWN.map(([word, name]) => {
    const { hardBytes, softBytes, softFor } = limits[name]
    return `${word} ${hardBytes} ${softBytes} ${softFor / 1000}`
  }).join(' ')
}

/**
 * Reads a value of CONFIG SET. Classes that it does not name keep their limits.
 *
 * @param readBytes reads a size in Redis' form
 * @returns the changes, or the error in Redis' words
 */
export function readOutputLimits(
  value: string,
  readBytes: (word: string) => number | null,
): Partial<OutputLimits> | string {
  const args = value.split(' ').filter(word => word !== '')
  if (args.length % WORDS_PER_CLASS !== 0)
    return 'Wrong number of arguments in buffer limit configuration.'
  const changes: { -readonly [K in keyof OutputLimits]?: OutputLimit } = {}
  for (let i = 0; i < args.length; i += WORDS_PER_CLASS) {
    const name = CLASSES.get((args[i] as string).toLowerCase())
    if (name === undefined) return 'Invalid client class specified in buffer limit configuration.'
    const hardBytes = readBytes(args[i + 1] as string)
    const softBytes = readBytes(args[i + 2] as string)
    const seconds = args[i + 3] as string
    if (hardBytes === null || softBytes === null || !/^\d{1,9}$/.test(seconds))
      return 'Error in hard, soft or soft_seconds setting in buffer limit configuration.'
    changes[name] = { hardBytes, softBytes, softFor: Number(seconds) * 1000 }
  }
  return changes
}
