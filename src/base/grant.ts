// A grant: the memory that delivery may take in one log entry, as the leader wrote it into the entry's header.
//
// Replicas differ in their free memory, but must agree on what fits. The header has seven bits for a grant:
//
//   bit 6      memory is short
//   bits 0-5   0: no bound; 1: nothing; from 2 on: 16, 20, 24, 28, 32, 40, 48 ... KiB, four steps for each doubling

import type { Argv } from './argv.ts'

export type Grant = {
  readonly bytes: number
  /** What is left is for reads, so that queues can be drained. Nothing is copied. */
  readonly isShort: boolean
}

export const UNBOUNDED: Grant = { bytes: Number.POSITIVE_INFINITY, isShort: false }

const SHORT = 0x40
const UNIT_BYTES = 4096
const STEPS = 4

/** By their codes. */
const BYTES: readonly number[] = [
  Number.POSITIVE_INFINITY,
  0,
  ...Array.from(
    { length: SHORT - 2 },
    (_, i) => (UNIT_BYTES * (STEPS + (i % STEPS))) << Math.floor(i / STEPS),
  ),
]

/** The code of the largest grant that is not above this one. */
export function grantCode({ bytes, isShort }: Grant): number {
  if (bytes === Number.POSITIVE_INFINITY) return 0
  let code = BYTES.length - 1
  while (code > 1 && (BYTES[code] as number) > bytes) code -= 1
  return isShort ? code | SHORT : code
}

export function grantOf(code: number): Grant {
  return code === 0 ? UNBOUNDED : { bytes: BYTES[code % SHORT] as number, isShort: code >= SHORT }
}

/** A grant whose memory is set aside until its entry is applied, or has failed. */
export type OpenGrant = Grant & { close(): void }

/** Makes the grants for the entries of one shard. */
export interface Grants {
  /** Whether the command may copy stream entries, which may be large. */
  copies(argv: Argv): boolean
  /** Whether garbage or a snapshot takes memory beyond its limit for a while. Work that can wait should. */
  isFlooded(): boolean
  /** @param copies whether the entry has such a command. @returns null: memory has no limit */
  open(copies: boolean): OpenGrant | null
}
