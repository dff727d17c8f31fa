// Restores a backup into a running cluster, by a load (docs/internals/load.md). It checks all before it loads.

import { Writer } from '../../base/bytes.ts'
import { Refused } from '../../base/errors.ts'
import { spellBytes } from '../../base/readable.ts'
import { slotsIn } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import type { MapReply } from '../../broker/admin/backup.ts'
import type { Executor } from '../../client/executor.ts'
import { Load, type Mark } from '../../load/load.ts'
import { obstacleOf, stateOf, type TargetState } from '../../load/target-state.ts'
import { PART_BYTES } from '../../machine/encoding/part.ts'
import { type Glob, readGlob } from '../../machine/glob.ts'
import type { IfExists } from '../../machine/load/frames.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import type { Catalog } from '../store/catalog.ts'
import { sha256Of } from '../store/format.ts'
import { type Forecast, forecastsOf, totalOf, wholeBytesOf } from './forecast.ts'
import { momentOf, namingTimes, type Wanted } from './moment.ts'
import { PastCluster } from './past-cluster.ts'
import { type KeyFilter, pastKeys } from './past-keys.ts'
import { type Conflict, ifExistsOf, type Placed, placed, type Target } from './placement.ts'
import { setUsers } from './users.ts'

export type RestoreOptions = Pick<Wanted, 'at' | 'before'> & {
  /** Patterns as latin1 text. Null: all keys, into an empty cluster. */
  readonly keys: { readonly patterns: readonly string[]; readonly conflict: Conflict } | null
  readonly withUsers: boolean
  /** The user of the tool, which must keep its rights. */
  readonly username?: string | undefined
  /** How the user runs `slotcast ctl` on the target. */
  readonly control?: string
  /** Leaves the load open, so that clients can only read. */
  readonly isReadOnly: boolean
  /** See `newMachine`. */
  readonly workDir?: string | undefined
}

export type RestorePorts = {
  readonly database: Target['database']
  /** What each node of the target says of itself. */
  readonly nodes: () => Promise<readonly MapReply[]>
  readonly onProgress: (step: string, done: number) => void
  readonly say: (text: string) => void
  /** Is asked once all is checked. False: nothing is loaded. */
  readonly proceeds: (plan: RestorePlan) => Promise<boolean>
  /** Called with true when the load has begun, and with false once it has ended. */
  readonly onLoad: (isOpen: boolean) => void
}

export type RestorePlan = Omit<Forecast, 'sizes' | 'obstacles'> & {
  readonly time: Ms
  readonly bytes: number
  readonly isResumed: boolean
  readonly warnings: readonly string[]
}

/** `keys`: as the shards have counted them, in all attempts. Null: nothing was loaded. */
export type RestoreOutcome = RestorePlan & {
  readonly keys: { readonly loaded: number; readonly kept: number } | null
}

const NAME_DIGITS = 12
/** Shards note how many keys of the restore have passed, under this name. */
const SOURCE = 'restore'

class Restore {
  readonly #catalog: Catalog
  readonly #options: RestoreOptions
  readonly #ports: RestorePorts
  readonly #executor: Executor
  readonly #state: TargetState
  readonly #target: Target
  readonly #conflict: Conflict | null
  readonly #part = new Writer(2 * PART_BYTES)

  constructor(
    catalog: Catalog,
    options: RestoreOptions,
    ports: RestorePorts,
    executor: Executor,
    state: TargetState,
  ) {
    this.#catalog = catalog
    this.#options = options
    this.#ports = ports
    this.#executor = executor
    this.#state = state
    this.#target = { database: ports.database, hasSlots: state.hasSlots }
    this.#conflict = options.keys?.conflict ?? null
  }

  async run(): Promise<RestoreOutcome> {
    const { at, before, keys } = this.#options
    const { load } = this.#state
    // The same command finds its load again, and the point of that load, even if the backup has gone on since.
    const same = JSON.stringify([this.#catalog.cluster, at, before, keys])
    const prefix = `restore-${sha256Of(Buffer.from(same)).slice(0, NAME_DIGITS)}-`
    const open = load?.state === 'open' ? load.name : ''
    const point = open.startsWith(prefix)
      ? Number.parseInt(open.slice(prefix.length), 10)
      : undefined
    const moment = await momentOf(this.#catalog, { at, before, point })
    // Another store of the cluster has other points under the same numbers.
    const name = `${prefix}${moment.end.number}-${moment.end.hash.slice(0, NAME_DIGITS)}`
    const isResumed = name === open
    const obstacle = obstacleOf(
      { ...this.#state, ...(keys !== null && { keys: 0 }) },
      name,
      this.#options.control,
    )
    if (obstacle !== null) throw new Refused(`${obstacle.text}. To go on, ${obstacle.remedy}`)
    const past = new PastCluster(this.#catalog, moment, this.#options.workDir)
    const patterns = keys?.patterns.map(pattern => readGlob(pattern) as Glob) ?? null
    const filter = { time: moment.time, patterns }
    try {
      const plan = await this.#plan(past, filter, isResumed)
      if (!(await this.#ports.proceeds(plan))) return { ...plan, keys: null }
      return await this.#load(name, past, filter, plan)
    } finally {
      past.close()
    }
  }

  async #plan(past: PastCluster, filter: KeyFilter, isResumed: boolean): Promise<RestorePlan> {
    const nodes = await this.#ports.nodes()
    const now = nodes[0]?.time ?? filter.time
    const parts = await past.check(
      machine => {
        const keys = placed(pastKeys(machine, ALL_SLOTS, filter), this.#target, this.#conflict)
        return forecastsOf(keys, this.#target, now, this.#state.hasExtents)
      },
      done => this.#ports.onProgress('checking', done),
    )
    const { sizes, obstacles, ...forecast } = totalOf(parts)
    // A part of the keys is in the target already, and counts as used.
    const reasons = [...obstacles, ...(isResumed ? [] : this.#shortages(sizes, nodes))]
    if (reasons.length > 0)
      throw new Refused(['Nothing was loaded, because:', ...reasons].join('\n  '))
    const isLoading = ['open', 'aborting'].includes(past.meta.map.load?.state ?? '')
    return {
      ...forecast,
      time: filter.time,
      bytes: [...sizes.values()].reduce((sum, { bytes, stored }) => sum + bytes + stored, 0),
      isResumed,
      warnings: isLoading ? ['keys were being loaded at that time, so only some are there'] : [],
    }
  }

  /** A shard keeps a value twice while it arrives. */
  #shortages(sizes: Forecast['sizes'], nodes: readonly MapReply[]): string[] {
    const { shards, hasSlots } = this.#state
    return nodes.flatMap(({ self, freeBytes, shards: records }) => {
      const own = shards.filter(({ id }) =>
        records.some(record => record.id === id && record.voters.includes(self)),
      )
      const ranges = own.flatMap(shard => (hasSlots ? shard.ranges : ALL_SLOTS))
      const held = slotsIn(ranges).flatMap(slot => sizes.get(slot) ?? [])
      const largest = held.reduce((most, size) => Math.max(most, size.largest), 0)
      const needed = held.reduce((sum, { bytes }) => sum + bytes, largest)
      if (freeBytes === null || needed <= freeBytes) return []
      return `n${self} needs ${spellBytes(needed)} of memory, and has ${spellBytes(freeBytes)} free`
    })
  }

  /** After an error the load stays open, so that the same command can go on. */
  async #load(
    name: string,
    past: PastCluster,
    filter: KeyFilter,
    plan: RestorePlan,
  ): Promise<RestoreOutcome> {
    const { say, onLoad } = this.#ports
    const { keys, isReadOnly, withUsers, username } = this.#options
    const onWait = (why: string | null): void => say(why === null ? 'going on' : `waiting: ${why}`)
    const load = await Load.begin(this.#executor, { name, isExclusive: keys === null, onWait })
    onLoad(true)
    try {
      await this.#sendKeys(load, past, filter, plan.bytes)
      for (const { code } of keys === null ? past.meta.libraries.rows.values() : [])
        await load.library(Buffer.from(code, 'base64'))
      await load.flush()
      const users = withUsers ? past.meta.users.rows.values() : []
      const warnings = [...plan.warnings, ...(await setUsers(this.#executor, users, username))]
      const counts = { loaded: 0, kept: 0 }
      for (const { loaded, kept } of await load.status()) {
        counts.loaded += loaded
        counts.kept += kept
      }
      await (isReadOnly ? load.serveReads(true) : load.end())
      onLoad(false)
      return { ...plan, warnings, keys: counts }
    } finally {
      load.close()
    }
  }

  async #sendKeys(load: Load, past: PastCluster, filter: KeyFilter, bytes: number): Promise<void> {
    const scripts = new Set<string>()
    const ifExists = ifExistsOf(this.#conflict)
    const show = (): void => this.#ports.onProgress('loading', sent / bytes)
    let sent = 0
    let offset = 0
    await past.each(async ({ machine, ranges }) => {
      for (const { sha, text } of this.#conflict === null ? machine.scripts.loaded : []) {
        if (!scripts.has(sha)) load.script(text)
        scripts.add(sha)
        await load.drain()
      }
      const keys = placed(pastKeys(machine, ranges, filter), this.#target, this.#conflict)
      for await (const key of keys) {
        offset += 1
        if (key.fate === 'kept') continue
        const mark = { source: SOURCE, replid: SOURCE, offset, database: 0 }
        const size = key.name.length + wholeBytesOf(key.record.value, 1)
        const from = sent
        // Only the shard of the new name can tell: the others pass the mark without the key.
        if (!load.hasPassed(Buffer.from(key.name, 'latin1'), mark))
          for (const partBytes of this.#add(load, key, ifExists, mark)) {
            sent = Math.min(from + size, sent + partBytes)
            if (!load.isFull) continue
            show()
            await load.drain()
          }
        sent = from + size
      }
    })
  }

  /** Yields the bytes of each part, after which the load may be full. */
  *#add(load: Load, key: Placed, ifExists: IfExists, mark: Mark): Generator<number> {
    const { value, expiry } = key.record
    // A renamed stream must not send dead letters where the live one does.
    const isCopy = key.fate === 'renamed' && value.type === 'stream'
    const kind = isCopy ? 'stream' : (`stored ${value.type}` as const)
    load.beginKey(key.database, Buffer.from(key.name, 'latin1'), kind, expiry, ifExists)
    const part = this.#part
    const cut = value.cut()
    cut.inline?.()
    for (let isLast = false; !isLast; ) {
      part.clear()
      isLast = cut.write(part, PART_BYTES)
      load.part(part.view(0, part.length))
      if (isLast) load.endKey(mark)
      yield part.length
    }
  }
}

/** @throws Refused, and what `Load` and the store throw */
export async function restore(
  catalog: Catalog,
  options: RestoreOptions,
  ports: RestorePorts,
): Promise<RestoreOutcome> {
  const executor = await ports.database(0)
  const state = await stateOf(executor)
  return namingTimes(catalog, () => new Restore(catalog, options, ports, executor, state).run())
}
