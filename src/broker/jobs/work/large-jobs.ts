// Finds the large jobs that a worker cannot receive. Many gRPC clients end a call at a message of over 4 MiB.
//
// A job that was lost on its way comes again and loses no attempt, so it would end every call of such a worker.

import type { Reply } from '../../../machine/replies/reply.ts'
import type { Outcome } from './frames.ts'
import type { ReadEntry } from './job-reader.ts'
import type { QueueLink } from './link.ts'

/** A larger job gets a frame of its own. */
export const LARGE_JOB_BYTES = 1024 * 1024
/** A worker has one such attempt in each call, and the oldest makes room. */
const RESENT_MAX = 1_024

export function bytesOfJob(fields: Reply | undefined): number {
  if (fields?.kind !== 'bulks') return 0
  const { bounds } = fields
  let bytes = 0
  for (let i = 0; i < bounds.length; i += 2)
    bytes += (bounds[i + 1] as number) - (bounds[i] as number)
  return bytes
}

export function undelivered(bytes: number): Outcome & { readonly reason: string } {
  const reason = `its ${bytes} bytes did not reach the worker in two calls: raise the worker's limit on the size of gRPC messages`
  return { kind: 'failed', reason }
}

/** The attempts of large jobs that this node has sent again. */
export class ResentJobs {
  readonly #attempts = new Set<string>()

  /** Notes an attempt that was lost on its way. @returns false: it was sent again before, and lost again */
  mayResend({ host }: QueueLink, { origin, entry, delivery }: ReadEntry): boolean {
    const name = [host.open.worker, host.open.group, origin, entry, delivery].join(' ')
    if (this.#attempts.delete(name)) return false
    const [oldest = name] = this.#attempts
    if (this.#attempts.size >= RESENT_MAX) this.#attempts.delete(oldest)
    this.#attempts.add(name)
    return true
  }
}
