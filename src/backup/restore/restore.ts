// Restores a backup into a running cluster, by a load (docs/internals/load.md). It checks all before it loads.

import { Refused } from '../../base/errors.ts'
import { counted, spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import type { MapReply } from '../../broker/admin/backup.ts'
import type { Executor } from '../../client/executor.ts'
import { Load } from '../../load/load.ts'
import { fitOf } from '../../load/room.ts'
import { ask, isRefusal } from '../../load/target.ts'
import { obstacleOf, stateOf, type TargetState } from '../../load/target-state.ts'
import { type Glob, readGlob } from '../../machine/glob.ts'
import type { Value } from '../../machine/keys/value.ts'
import { RESTORE_PREFIX } from '../../machine/load/frames.ts'
import type { Machine } from '../../machine/machine.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { targetKeysOf } from '../../machine/stream/delivery/companions.ts'
import type { Catalog } from '../store/catalog.ts'
import { sha256Of } from '../store/format.ts'
import { commandIdText } from './commands.ts'
import { find } from './find.ts'
import {
  bytesIn,
  type Counts,
  type Forecast,
  forecastsOf,
  keysIn,
  unitsOf,
  wholeBytesOf,
} from './forecast.ts'
import { LateEntries, type LateStream } from './late-entries.ts'
import { LiveQueues } from './live-queues.ts'
import { locate, momentOf, namingTimes, type Wanted } from './moment.ts'
import { PastCluster, type Scopes } from './past-cluster.ts'
import { type KeyFilter, pastKeys, queueIdOf } from './past-keys.ts'
import type { Conflict, Placed, Target } from './placed.ts'
import { placed } from './placement.ts'
import { type Collection, isCollection } from './rebuild.ts'
import { Reshaper } from './reshaper.ts'
import { SeenKeys, separateRoundsOf } from './rounds.ts'
import { Selection } from './selection.ts'
import { Sender } from './sender.ts'
import { setUsers } from './users.ts'

export type RestoreOptions = Pick<Wanted, 'at' | 'before'> &
  Pick<KeyFilter, 'only'> & {
    /** Patterns as latin1 text. Null: all keys, into an empty cluster. */
    readonly keys: { readonly patterns: readonly string[]; readonly conflict: Conflict } | null
    /** Undoes each command of `before`, and not only the first of each shard (rounds.ts). */
    readonly undoesEach?: boolean
    readonly withUsers: boolean
    /** The user of the tool, which must keep its rights. */
    readonly username?: string | undefined
    /** How the user runs `slotcast ctl` on the target. */
    readonly control?: string
    /** Leaves the load open, so that clients can only read. */
    readonly isReadOnly: boolean
    /** See `newMachine`. */
    readonly workDir?: string | undefined
    /** The memory that this process may take for queues that get another form. */
    readonly spareBytes: number
  }

export type RestorePorts = {
  readonly database: Target['database']
  /** What each node of the target says of itself. @param collects after it has collected its garbage */
  readonly nodes: (collects: boolean) => Promise<readonly MapReply[]>
  readonly onProgress: (step: string, done: number) => void
  readonly say: (text: string) => void
  /** Is asked once all is checked. False: nothing is loaded. */
  readonly proceeds: (plan: RestorePlan) => Promise<boolean>
  /** Called with true when the load has begun, and with false once it has ended. */
  readonly onLoad: (isOpen: boolean) => void
}

export type RestorePlan = Pick<Forecast, 'counts' | 'keptNames' | 'omissions' | 'warnings'> & {
  readonly time: Ms
  readonly bytes: number
  readonly isResumed: boolean
  /** It is the newest state of the target itself, which may be from after the mistake. */
  readonly mayBeLate: boolean
  /** The warning that lost streams return as of a moment before their last entries; null: none does. */
  readonly earlyWarning: string | null
  /** The patterns for which the backup has no key. */
  readonly unmatched: readonly string[]
}

/** `loaded`: the keys of all attempts. Null: no load was begun. */
export type RestoreOutcome = RestorePlan & { readonly loaded: number | null }

const EARLY_WARNING =
  'entries that a stream got between that time and its loss stay out, and a later restore can only put them into a copy, with --rename. `slotcast backup find` prints a restore from just before the loss'

const REMOVALS = ['flushall', 'flushdb', 'del', 'unlink']
const SEARCHED_MS: Ms = 3_600_000
const LATE_NAMED_MAX = 5
const NAME_DIGITS = 12
/** A collection is large from this part of a node's free memory on, and from this size. */
const LARGE_SHARE = 1 / 16
const LARGE_BYTES_MIN = 1024 * 1024

class Restore {
  readonly #catalog: Catalog
  readonly #options: RestoreOptions
  readonly #ports: RestorePorts
  readonly #executor: Executor
  readonly #state: TargetState
  readonly #target: Target
  readonly #conflict: Conflict | null
  readonly #seen: SeenKeys | null
  readonly #nodes: readonly MapReply[]
  readonly #selection = new Selection()
  /** A larger collection is sent as commands. Clients would see it grow, so only an empty target gets any. */
  #rebuiltFrom = Number.POSITIVE_INFINITY
  /** Whether functions and scripts come too. */
  #withCode = true

  constructor(
    catalog: Catalog,
    options: RestoreOptions,
    ports: RestorePorts,
    executor: Executor,
    state: TargetState,
    nodes: readonly MapReply[],
    seen: SeenKeys | null,
  ) {
    this.#seen = seen
    this.#nodes = nodes
    this.#catalog = catalog
    this.#options = options
    this.#ports = ports
    this.#executor = executor
    this.#state = state
    this.#target = {
      ...state,
      database: ports.database,
      queues: new LiveQueues(state, ports.database),
      isOwn: nodes[0]?.cluster === catalog.cluster,
    }
    this.#conflict = options.keys?.conflict ?? null
  }

  async run(): Promise<RestoreOutcome> {
    const { at, before, keys, only } = this.#options
    const { load } = this.#state
    // The same command finds its load again, and the point of that load, even if the backup has gone on since.
    const prefix = prefixOf(this.#catalog, this.#options)
    const open = load?.state === 'open' ? load.name : ''
    const point = open.startsWith(prefix)
      ? Number.parseInt(open.slice(prefix.length), 10)
      : undefined
    const moment = await momentOf(this.#catalog, { at, before, point, followsDeletions: true })
    const last = moment.later?.reach ?? moment.end
    // Another store of the cluster has other points under the same numbers.
    const name = `${prefix}${last.number}-${last.hash.slice(0, NAME_DIGITS)}`
    const isResumed = open.startsWith(name)
    this.#checkTarget(isResumed ? open : name)
    const past = new PastCluster(this.#catalog, moment, this.#options.workDir)
    const patterns = keys?.patterns.map(pattern => readGlob(pattern) as Glob) ?? null
    const filter = { time: moment.time, patterns, matched: new Set<Glob>(), only }
    try {
      const { spareBytes } = this.#options
      const reshaper = new Reshaper(past, filter, this.#seen, this.#target, spareBytes)
      const plan = await this.#plan(past, filter, reshaper, isResumed ? open : null)
      if (!(await this.#ports.proceeds(plan))) return { ...plan, loaded: null }
      const whole = isResumed ? open : name + this.#selection.suffix
      return await this.#load(whole, past, filter, reshaper, plan)
    } finally {
      past.close()
    }
  }

  /** @throws Refused */
  #checkTarget(name: string): void {
    const state = this.#state
    const { keys, control, isReadOnly } = this.#options
    const busy = obstacleOf({ ...state, keys: 0 }, name, control)
    if (busy !== null) throw new Refused(`${busy.text}. To continue, ${busy.remedy}`)
    const used = keys !== null || (state.isBlank && state.hasJoins) ? null : obstacleOf(state, name)
    if (used === null) return
    const beside = `add --keys '*'${isReadOnly ? ' and leave out --read-only' : ''}`
    throw new Refused(`${used.text}. To restore beside them and keep all newer writes, ${beside}`)
  }

  /** @param open the name of the load that goes on; null: it is the first attempt */
  async #plan(
    past: PastCluster,
    filter: KeyFilter,
    reshaper: Reshaper,
    open: string | null,
  ): Promise<RestorePlan> {
    const [nodes, selection, isResumed] = [this.#nodes, this.#selection, open !== null]
    const { keys, at, before } = this.#options
    const { isOwn } = this.#target
    const free = nodes.reduce(
      (least, { freeBytes }) => Math.min(least, freeBytes ?? least),
      Infinity,
    )
    if (keys === null) this.#rebuiltFrom = Math.max(LARGE_BYTES_MIN, free * LARGE_SHARE)
    else this.#withCode = keys.patterns.includes('*') && !isOwn
    const terms = {
      now: nodes[0]?.time ?? filter.time,
      extentBytes: this.#state.hasExtents ? nodes[0]?.room?.extentBytes : 0,
      isRebuilt: (value: Value): boolean => this.#isRebuilt(value),
    }
    const late: LateStream[][] = []
    const parts = await past.check(
      async (machine, replayOn, scopes) => {
        const entries = new LateEntries(machine)
        const all = this.#placed(
          machine,
          scopes(() => entries.noteEntry()),
          filter,
        )
        if (before === undefined) return forecastsOf(all, this.#target, terms)
        const forecasts = await forecastsOf(entries.noting(all), this.#target, terms)
        late.push(await entries.find(replayOn))
        return forecasts
      },
      done => this.#ports.onProgress('checking', done),
      before !== undefined,
    )
    selection.take(unitsOf(parts), keys?.patterns.includes('*') ?? true)
    await selection.reshape(reshaper, all => forecastsOf(all, this.#target, terms))
    const mayBeLate = isOwn && at === undefined && before === undefined
    const wanted = selection.total()
    const isVoid = keysIn(wanted) === wanted.blanks && wanted.counts.omitted === 0
    // Otherwise the restore of no key fails anyway, and names those that are left out.
    if (mayBeLate && isVoid && !isResumed && (wanted.blanks > 0 || keys === null))
      await this.#refuseAfterRemoval(filter.time)
    // A part of the keys is in the target already, and counts as used.
    let fit = fitOf(wanted.sizes, isResumed ? [] : nodes, this.#state)
    if (open !== null) selection.omitAsIn(open)
    if (fit.shortages.length + fit.warnings.length > 0) {
      // What FLUSHALL has removed may not be collected yet.
      const collected = await this.#ports.nodes(true)
      fit = selection.fit(sizes => fitOf(sizes, collected, this.#state))
    }
    if (fit.shortages.length > 0)
      throw new Refused(['Nothing was loaded, because:', ...fit.shortages].join('\n  '))
    const total = selection.total()
    const { warnings, counts, keptNames, omissions, lostStreams } = total
    if (['open', 'aborting'].includes(past.meta.map.load?.state ?? ''))
      warnings.push('keys were being loaded at that time, so only some are there')
    const mayBeEarly = isOwn && keys !== null && at !== undefined && lostStreams > 0
    const earlyWarning = mayBeEarly ? EARLY_WARNING : this.#lateWarning(late.flat(), isOwn)
    if (earlyWarning !== null) warnings.push(earlyWarning)
    const unmatched = keys?.patterns.filter(
      (_, i) => !filter.matched?.has(filter.patterns?.[i] as Glob),
    )
    return {
      counts,
      keptNames,
      omissions,
      mayBeLate,
      earlyWarning,
      time: filter.time,
      bytes: bytesIn(total),
      isResumed,
      warnings: [...warnings, ...fit.warnings],
      unmatched: unmatched?.map(pattern => spellKey(Buffer.from(pattern, 'latin1'))) ?? [],
    }
  }

  async *#placed(
    machine: Machine,
    scopes: ReturnType<Scopes>,
    filter: KeyFilter,
  ): AsyncGenerator<Placed> {
    for await (const scope of scopes) {
      const found = pastKeys(machine, ALL_SLOTS, filter, scope)
      yield* placed(this.#seen?.newOf(found) ?? found, this.#target, this.#conflict)
    }
  }

  /** @param isOwn the target is the cluster of the backup, so a stream that it lacks was lost */
  #lateWarning(late: readonly LateStream[], isOwn: boolean): string | null {
    const streams = late.filter(
      ({ restored, verdict }) =>
        (isOwn || verdict === 'lost') && !this.#selection.omits(queueIdOf(restored)),
    )
    const queues = streams.map(({ restored }) => {
      const { queue, parent, backlog, record } = restored
      return queue?.name ?? parent ?? backlog?.queue ?? targetKeysOf(record.key)[0] ?? record.key
    })
    const names = [...new Set(queues)].sort()
    if (names.length === 0) return null
    const shown = names.slice(0, LATE_NAMED_MAX).map(name => spellKey(Buffer.from(name, 'latin1')))
    const more = names.length > shown.length ? ` and ${names.length - shown.length} more` : ''
    return `${shown.join(', ')}${more}: ${EARLY_WARNING}`
  }

  /** The agent stores a mistake like any write, and with it the empty streams that workers make. @throws Refused */
  async #refuseAfterRemoval(time: Ms): Promise<void> {
    const search = {
      since: time - SEARCHED_MS,
      until: Infinity,
      commands: REMOVALS,
      key: null,
      limit: 1,
    }
    const [removal] = (await find(this.#catalog, search)).found
    if (removal !== undefined)
      throw new Refused(
        `Nothing is restored: the newest point is from after \`${removal.text}\`, and would bring no data back. \`slotcast backup find\` with --command ${removal.name === 'xjob|drop' ? 'DEL' : removal.name.toUpperCase()} prints the restore that undoes it`,
      )
  }

  /** After an error the load stays open, so that the same command can go on. */
  async #load(
    name: string,
    past: PastCluster,
    filter: KeyFilter,
    reshaper: Reshaper,
    plan: RestorePlan,
  ): Promise<RestoreOutcome> {
    const { say, onLoad } = this.#ports
    const { keys, isReadOnly, withUsers, username } = this.#options
    const onWait = (why: string | null): void => say(why === null ? 'going on' : `waiting: ${why}`)
    const load = await Load.begin(this.#executor, {
      name,
      isExclusive: keys === null,
      takesBlank: this.#state.hasJoins,
      onWait,
    })
    onLoad(true)
    try {
      const sender = new Sender(load, this.#target, this.#selection, {
        conflict: this.#conflict,
        seen: this.#seen,
        withScripts: this.#withCode,
        isRebuilt: (value): value is Collection => this.#isRebuilt(value),
        onBytes: sent => this.#ports.onProgress('loading', Math.min(1, sent / plan.bytes)),
      })
      const changes = await sender.sendAll(past, filter, reshaper)
      const refusals = this.#withCode ? await this.#sendLibraries(load, past) : []
      await load.flush()
      const users = withUsers ? past.meta.users.rows.values() : []
      const warnings = [
        ...plan.warnings,
        ...refusals,
        ...changes.warnings,
        ...(await setUsers(this.#executor, users, username)),
      ]
      const counted = (await load.status()).reduce((sum, shard) => sum + shard.loaded, 0)
      // An exclusive load takes each key or breaks, and shards do not count those that come as commands.
      const loaded = keys === null ? plan.counts.restored : counted
      await (isReadOnly ? load.serveReads(true) : load.end())
      onLoad(false)
      const omissions = new Map([...plan.omissions, ...changes.omissions])
      const further = omissions.size - plan.omissions.size
      const counts = { ...plan.counts, omitted: plan.counts.omitted + further }
      // A queue whose form has changed since the check has other keys than the plan has counted.
      counts.restored += changes.hasNewForms ? loaded - keysIn(plan) : -further - changes.needless
      counts.restored = Math.max(0, counts.restored)
      return { ...plan, counts, omissions, warnings: [...new Set(warnings)], loaded }
    } finally {
      load.close()
    }
  }

  /** A cluster that serves keeps the libraries that it has. @returns a warning for each of those */
  async #sendLibraries(load: Load, past: PastCluster): Promise<string[]> {
    const refusals: string[] = []
    for (const { code } of past.meta.libraries.rows.values()) {
      const text = Buffer.from(code, 'base64')
      if (this.#conflict === null) await load.library(text)
      else
        await ask(this.#executor, ['FUNCTION', 'LOAD', text]).catch((error: unknown) => {
          if (!isRefusal(error)) throw error
          refusals.push(`a library of functions is left out: ${error.message}`)
        })
    }
    return refusals
  }

  #isRebuilt(value: Value): value is Collection {
    return isCollection(value) && wholeBytesOf(value, Number.POSITIVE_INFINITY) > this.#rebuiltFrom
  }
}

/** How the names of all loads of one command begin. */
function prefixOf({ cluster }: Catalog, { at, before, keys }: RestoreOptions): string {
  const same = JSON.stringify([cluster, at, before, keys])
  return `${RESTORE_PREFIX}${sha256Of(Buffer.from(same)).slice(0, NAME_DIGITS)}-`
}

/** @throws Refused, and what `Load` and the store throw */
export async function restore(
  catalog: Catalog,
  options: RestoreOptions,
  ports: RestorePorts,
): Promise<RestoreOutcome> {
  const executor = await ports.database(0)
  const run = async (round: RestoreOptions, seen: SeenKeys | null): Promise<RestoreOutcome> => {
    const [state, nodes] = [await stateOf(executor), await ports.nodes(false)]
    const one = new Restore(catalog, round, ports, executor, state, nodes, seen)
    return namingTimes(catalog, () => one.run())
  }
  if (options.undoesEach !== true || options.before === undefined) return run(options, null)
  const { before } = options
  const losses = await namingTimes(catalog, async () =>
    locate(catalog, await catalog.extent(), before),
  )
  const rounds = separateRoundsOf(losses).map(round => ({ ...options, ...round }))
  const { load } = await stateOf(executor)
  const open = rounds.findIndex(
    round => load?.state === 'open' && load.name.startsWith(prefixOf(catalog, round)),
  )
  const outcomes: RestoreOutcome[] = []
  const seen = new SeenKeys()
  for (const round of rounds.slice(Math.max(0, open))) {
    const commands = round.before.map(commandIdText).join(' ')
    ports.say(`the state before ${commands}`)
    const outcome = await run(round, seen)
    const { counts, keptNames, warnings, isResumed } = outcome
    if (counts.kept > 0 && !isResumed)
      warnings.push(
        `--before ${commands} leaves out ${counted(counts.kept, 'key')}, such as ${keptNames[0]}`,
      )
    outcomes.push(outcome)
    seen.round += 1
  }
  return outcomes.reduce(sumOf)
}

function sumOf(a: RestoreOutcome, b: RestoreOutcome): RestoreOutcome {
  const counts = { ...a.counts }
  for (const [name, count] of Object.entries(b.counts)) counts[name as keyof Counts] += count
  return {
    ...a,
    counts,
    bytes: a.bytes + b.bytes,
    loaded: a.loaded === null ? b.loaded : a.loaded + (b.loaded ?? 0),
    keptNames: [...new Set([...a.keptNames, ...b.keptNames])],
    omissions: new Map([...a.omissions, ...b.omissions]),
    warnings: [...new Set([...a.warnings, ...b.warnings])],
    unmatched: a.unmatched.filter(pattern => b.unmatched.includes(pattern)),
  }
}
