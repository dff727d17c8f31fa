// The consumer groups of one stream, by name.
//
// Snapshots and XINFO need them in the byte order of their names. They are sorted only when somebody
// iterates, so that creating a hundred thousand groups stays cheap.
//
// A snapshot cuts a group when it comes to it, or earlier, before the group can change: only `get` and the
// references give access to change one, and they tell the cuts first.

import type { Management } from '../delivery/management.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import type { Group } from './group.ts'
import { References, type Referring } from './references.ts'

/** Must see a group before it changes: a cut. */
export interface GroupGuard {
  beforeGroup(group: Referring): void
}

const NONE: readonly never[] = []
/** Shared by all streams without groups, and never written. */
const NO_GROUPS = new Map<string, Group>()

/** Until a command has named the node's. */
const LITTLE_MEMORY = { spareBytes: 4 * 1024 * 1024 }

export class Groups {
  /** What the index of references may take on this node. Not part of the state. */
  memory: { readonly spareBytes: number } = LITTLE_MEMORY
  /** By name, in byte order if `#isInOrder`. */
  #byName = NO_GROUPS
  #highest = ''
  #isInOrder = true
  #references: References | null = null
  #managed: readonly (readonly [string, Group])[] = NONE
  #guards: readonly GroupGuard[] = NONE

  get size(): number {
    return this.#byName.size
  }

  /** The managed groups in the byte order of their names. To change one, use `get`. */
  get managed(): readonly (readonly [string, Group])[] {
    return this.#managed
  }

  /** Makes a group that `get` has returned managed, or with null plain. */
  manage(name: string, group: Group, management: Management | null): void {
    group.manage(management)
    this.#list(name, group.management === null ? null : group)
  }

  #list(name: string, group: Group | null): void {
    const managed = this.#managed.filter(([other]) => other !== name)
    if (group !== null) managed.push([name, group])
    this.#managed = managed.sort(([a], [b]) => (a < b ? -1 : 1))
  }

  /** The group of that name (latin1), which the caller may change. */
  get(name: string): Group | undefined {
    const group = this.#byName.get(name)
    if (group !== undefined && this.#guards.length > 0) this.#notifyGuards(group)
    return group
  }

  #notifyGuards(group: Referring): void {
    for (const guard of this.#guards) guard.beforeGroup(group)
  }

  /** Until `unguard`, calls `guard` before a group can change. @returns all groups, in any order */
  guard(guard: GroupGuard): [string, Group][] {
    if (this.size > 0) this.#guards = [...this.#guards, guard]
    return [...this.#byName]
  }

  unguard(guard: GroupGuard): void {
    if (this.#guards.length > 0) this.#guards = this.#guards.filter(other => other !== guard)
  }

  is(name: string, group: Group): boolean {
    return this.#byName.get(name) === group
  }

  has(name: string): boolean {
    return this.#byName.has(name)
  }

  /** Adds a group. The name must be new. */
  add(name: string, group: Group): void {
    // Code units of latin1 text are its bytes.
    if (name > this.#highest) this.#highest = name
    else this.#isInOrder = false
    if (this.#byName === NO_GROUPS) this.#byName = new Map()
    this.#byName.set(name, group)
    this.#references?.join(group)
    if (group.management !== null) this.#list(name, group)
  }

  /** Puts `groups` in the place of all. Some may be here already. */
  replace(groups: readonly (readonly [string, Group])[]): void {
    this.#byName = NO_GROUPS
    this.#highest = ''
    this.#isInOrder = true
    this.#references = null
    this.#managed = NONE
    for (const [name, group] of groups) {
      group.references = null
      group.number = 0
      this.add(name, group)
    }
  }

  /** @returns whether the group existed */
  delete(name: string): boolean {
    const group = this.#byName.get(name)
    if (group === undefined) return false
    this.#references?.leave(group)
    if (group.management !== null) this.#list(name, null)
    return this.#byName.delete(name)
  }

  /** Sets the last ID delivered to `group`, which may be before the one it had. */
  rewind(group: Group, id: StreamId): void {
    group.lastId = id
    this.#references?.wentBack(group)
  }

  /**
   * Like `rewind`, but held entries are forgotten.
   *
   * @param keepsEarlier those up to `id` stay
   */
  place(group: Group, id: StreamId, keepsEarlier = false): void {
    this.rewind(group, id)
    const { management } = group
    const lanes = management?.lanes ?? null
    if (management === null || lanes === null) return
    if (lanes.passedCount === 0 && !lanes.hasRepeated) return
    this.#references?.leave(group)
    management.lanes = lanes.upTo(keepsEarlier ? id : null, group.pending)
    this.#references?.join(group)
  }

  /** Which entries the groups reference. Built at the first call. */
  get references(): References {
    this.#references ??= new References(
      this.#byName.values(),
      group => this.#notifyGuards(group),
      () => this.memory.spareBytes,
    )
    return this.#references
  }

  /** False: no entry from `first` to `last` is pending in a group, or held by one. */
  holdBetween(first: StreamId, last: StreamId): boolean {
    for (const { pending, management } of this.#byName.values()) {
      const held = management?.lanes?.firstId() ?? null
      if (held !== null && compareIds(held, last) <= 0) return true
      pending.seek(first)
      if (pending.valid && compareIds(pending.id(), last) <= 0) return true
    }
    return false
  }

  /** All groups, in any order. */
  values(): IterableIterator<Group> {
    return this.#byName.values()
  }

  /** Names and groups in the byte order of the names. */
  [Symbol.iterator](): IterableIterator<[string, Group]> {
    if (!this.#isInOrder) {
      this.#byName = new Map([...this.#byName].sort(([a], [b]) => (a < b ? -1 : 1)))
      this.#isInOrder = true
    }
    return this.#byName.entries()
  }
}
