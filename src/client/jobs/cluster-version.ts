// Keeps requests from old nodes, which would ignore their new fields and act on other jobs.

import { SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import type { Appender } from '../append/append.ts'
import { ReplyError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { SharedOptions } from '../writes.ts'

type Ping = (options: CallOptions, isForAdd?: boolean) => Promise<unknown>

export class ClusterVersion {
  readonly #ping: Ping
  readonly #told: Pick<Appender, 'clusterVersion'>

  constructor(ping: Ping, told: Pick<Appender, 'clusterVersion'>) {
    this.#ping = ping
    this.#told = told
  }

  /** Whether a node has already told this version, or a higher one. */
  isKnown(version: number): boolean {
    return this.#told.clusterVersion >= version
  }

  /** Asks a node unless the answer is known. */
  async has(version: number, { deadlineMs, signal, isForAdd }: SharedOptions): Promise<boolean> {
    if (this.isKnown(version)) return true
    const call = { ...(deadlineMs && { deadlineMs }), ...(signal && { signal }) }
    // Every answer tells the version, even a refusal.
    await this.#ping(call, isForAdd).catch(error => {
      if (!(error instanceof ReplyError && error.code === 'NOPERM')) throw error
    })
    return this.isKnown(version)
  }

  /** @throws ReplyError unless the cluster has the version that `feature` needs */
  async require(
    feature: string,
    options: SharedOptions,
    version: number = SHARED_QUEUES_LEVEL,
  ): Promise<void> {
    if (await this.has(version, options)) return
    const text = `ERR ${feature} needs cluster version ${version} or later; upgrade all nodes`
    throw new ReplyError(text, false, 'NOT_UPGRADED')
  }
}
