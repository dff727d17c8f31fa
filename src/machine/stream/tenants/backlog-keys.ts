// The backlogs of one database, by their queues. They are derived from the keys, so snapshots leave them out.

import { getOrMake } from '../../../base/get-or-make.ts'
import { type PagedKeys, PagedMap } from '../../../base/paged-map.ts'
import { backlogNameOf } from './names.ts'

const NONE = new PagedMap<string>()

export class BacklogKeys {
  readonly #byQueue = new Map<string, PagedMap<string>>()

  /** A stream has appeared under `key`. @returns whether it is a backlog */
  note(key: string): boolean {
    const name = backlogNameOf(key)
    if (name !== null)
      getOrMake(this.#byQueue, name.queue, () => new PagedMap<string>()).set(name.tenant, key)
    return name !== null
  }

  remove(key: string): void {
    const name = this.#byQueue.size === 0 ? null : backlogNameOf(key)
    const keys = name && this.#byQueue.get(name.queue)
    if (keys?.delete(name?.tenant ?? '') && keys.size === 0) this.#byQueue.delete(name?.queue ?? '')
  }

  /** The queues that have backlogs, in an order that differs between replicas. */
  queues(): string[] {
    return [...this.#byQueue.keys()]
  }

  /** The keys by their tenants, in an order that differs between replicas. A client may have put a string into one. */
  of(queue: string): ReadonlyMap<string, string> & PagedKeys {
    return this.#byQueue.get(queue) ?? NONE
  }
}
