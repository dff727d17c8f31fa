// Keeps requests from old nodes, which would ignore their new fields and act on other jobs.

import { SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import type { Appender } from '../append/append.ts'
import { ReplyError } from '../errors.ts'
import type { CallOptions, Executor } from '../executor.ts'

export class ClusterVersion {
  readonly #executor: Executor
  readonly #told: Pick<Appender, 'clusterVersion'>

  constructor(executor: Executor, told: Pick<Appender, 'clusterVersion'>) {
    this.#executor = executor
    this.#told = told
  }

  /** @throws ReplyError unless the cluster has the version that `feature` needs */
  async require(feature: string, { deadlineMs, signal }: CallOptions): Promise<void> {
    if (this.#told.clusterVersion >= SHARED_QUEUES_LEVEL) return
    // Every answer tells the version, even a refusal.
    await this.#executor
      .execute(['PING'], { ...(deadlineMs && { deadlineMs }), ...(signal && { signal }) })
      .catch(error => {
        if (!(error instanceof ReplyError && error.code === 'NOPERM')) throw error
      })
    if (this.#told.clusterVersion >= SHARED_QUEUES_LEVEL) return
    const need = `cluster version ${SHARED_QUEUES_LEVEL} (release 0.5) or later`
    throw new ReplyError(`ERR ${feature} needs ${need}; upgrade all nodes`, false, 'NOT_UPGRADED')
  }
}
