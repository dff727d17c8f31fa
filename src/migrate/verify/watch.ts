// What `verify` and `cutover` learn from the follower: whether it has caught up, and which keys have changed.

import { join } from 'node:path'
import { Refused } from '../../base/errors.ts'
import { REPLICATION_OFFSET_FIELD } from '../../broker/redis-words.ts'
import type { FollowerLink, LinkStatus } from '../follow/link.ts'
import { WorkFile } from '../work-file.ts'
import { type KeyId, keyId, type Sides } from './sides.ts'

/** With more changed keys, all keys are compared instead. */
const CHANGED_MAX = 500_000
const CATCH_UP_MS = 60_000

export type Follower = Pick<FollowerLink, 'status' | 'catchUp' | 'noteChanges' | 'write' | 'end'>

/** A passed `verify`, and the keys that have changed since they were found equal. Null: any key may have. */
type Verified = { readonly loadId: number; readonly changed: readonly KeyId[] | null }

/** A new copy removes it. */
export function verifiedFile(workDir: string): WorkFile<Verified> {
  return new WorkFile(join(workDir, 'verified.json'))
}

export class Watch {
  readonly follower: Follower
  readonly sides: Sides
  readonly #aborter = new AbortController()
  readonly signal = this.#aborter.signal
  /** The keys that are not known to be equal. Null: all of them. */
  changed: Set<KeyId> | null = new Set()
  readonly #file: WorkFile<Verified>

  constructor(workDir: string, follower: Follower, sides: Sides) {
    this.follower = follower
    this.sides = sides
    this.#file = verifiedFile(workDir)
  }

  /** Makes all comparisons end with `reason`. */
  abort(reason: Error): void {
    this.#aborter.abort(reason)
  }

  /** @throws Refused unless the copy is done, and the follower reads from the primaries that `sides` asks */
  async status(): Promise<LinkStatus> {
    const status = await this.follower.status()
    const { phase, primaries } = status
    if (phase === 'ended') throw new Refused('the cut-over is done already')
    if (phase !== 'following')
      throw new Refused(`the follower is ${phase}: wait until \`migrate status\` says following`)
    const addresses = (all: readonly { readonly address: string }[]): string =>
      `${all.map(({ address }) => address).sort()}`
    if (addresses(primaries) !== addresses(this.sides.primaries))
      throw new Refused('the primaries of the source have changed: try again')
    return status
  }

  /** Where the replication stream of each primary ends now, by the primary's id. */
  async offsets(): Promise<Record<string, number>> {
    const pairs = this.sides.primaries.map(async ({ id, address }) => {
      const info = await this.sides.server(address).info('replication')
      return [id, Number(info.get(REPLICATION_OFFSET_FIELD))] as const
    })
    return Object.fromEntries(await Promise.all(pairs))
  }

  /** Waits until the target has every write that the source has made so far. @throws as `status` */
  async catchUp(): Promise<void> {
    this.signal.throwIfAborted()
    await this.follower.catchUp(await this.offsets(), CATCH_UP_MS)
    await this.status()
  }

  /** Adds the keys that have changed since the last call to `changed`. @returns them; null: any key may have */
  async collect(): Promise<Set<KeyId> | null> {
    this.signal.throwIfAborted()
    const { keys, isAll } = await this.follower.noteChanges()
    const recent = new Set<KeyId>()
    for (const { database, key } of keys)
      if (!this.sides.selection.skips(key)) recent.add(keyId(database, key))
    for (const id of recent) this.changed?.add(id)
    if (isAll || (this.changed?.size ?? 0) > CHANGED_MAX) this.changed = null
    return isAll ? null : recent
  }

  /** Takes up where a passed `verify` of this load has left off. @returns false: there is none */
  restore(loadId: number): boolean {
    const verified = this.#file.read()
    if (verified?.loadId !== loadId) return false
    this.changed = verified.changed && new Set(verified.changed)
    return true
  }

  save(loadId: number): void {
    this.#file.write({ loadId, changed: this.changed && [...this.changed] })
  }

  /** Call it before changes are collected: they are lost with this process. */
  saveUnknown(loadId: number): void {
    this.#file.write({ loadId, changed: null })
  }

  /** No earlier `verify` counts from now on. */
  forget(): void {
    this.#file.remove()
  }
}
