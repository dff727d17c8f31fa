// Restores a backup into a running cluster, by a load (docs/internals/load.md). It checks all before it loads.

import { Writer } from '../../base/bytes.ts'
import { Refused } from '../../base/errors.ts'
import { SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import { counted, spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import type { MapReply } from '../../broker/admin/backup.ts'
import type { Executor } from '../../client/executor.ts'
import { Load, type Mark } from '../../load/load.ts'
import { fitOf } from '../../load/room.ts'
import { ask, isRefusal } from '../../load/target.ts'
import { obstacleOf, stateOf, type TargetState } from '../../load/target-state.ts'
import { PART_BYTES } from '../../machine/encoding/part.ts'
import { type Glob, readGlob } from '../../machine/glob.ts'
import type { Value } from '../../machine/keys/value.ts'
import { type IfExists, RESTORE_PREFIX } from '../../machine/load/frames.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { targetKeysOf } from '../../machine/stream/delivery/companions.ts'
import { forgetRepeats } from '../../machine/stream/delivery/seeking.ts'
import { Stream } from '../../machine/stream/stream.ts'
import type { Catalog } from '../store/catalog.ts'
import { sha256Of } from '../store/format.ts'
import { commandIdText } from './commands.ts'
import { find } from './find.ts'
import { type Counts, type Forecast, forecastsOf, totalOf, wholeBytesOf } from './forecast.ts'
import { LateEntries, type LateStream } from './late-entries.ts'
import { LiveQueues, misfitOf } from './live-queues.ts'
import { locate, momentOf, namingTimes, type Wanted } from './moment.ts'
import { PastCluster } from './past-cluster.ts'
import { isList, type KeyFilter, type PastQueue, pastKeys, queueIdOf } from './past-keys.ts'
import { type Conflict, ifExistsOf, type Placed, placed, type Target } from './placement.ts'
import { type Collection, commandsOf, isCollection } from './rebuild.ts'
import { SeenKeys, separateRoundsOf } from './rounds.ts'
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

export type RestorePlan = Pick<Forecast, 'counts' | 'keptNames' | 'warnings'> & {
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
  readonly #seen: SeenKeys | null
  readonly #part = new Writer(2 * PART_BYTES)
  /** A larger collection is sent as commands. Clients would see it grow, so only an empty target gets any. */
  #rebuiltFrom = Number.POSITIVE_INFINITY
  /** Whether functions and scripts come too. */
  #withCode = true
  /** See `totalOf`. */
  #deleted: ReadonlySet<string> = new Set()

  constructor(
    catalog: Catalog,
    options: RestoreOptions,
    ports: RestorePorts,
    executor: Executor,
    state: TargetState,
    seen: SeenKeys | null,
  ) {
    this.#seen = seen
    this.#catalog = catalog
    this.#options = options
    this.#ports = ports
    this.#executor = executor
    this.#state = state
    this.#target = {
      ...state,
      database: ports.database,
      queues: new LiveQueues(state, ports.database),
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
    const moment = await momentOf(this.#catalog, { at, before, point })
    // Another store of the cluster has other points under the same numbers.
    const name = `${prefix}${moment.end.number}-${moment.end.hash.slice(0, NAME_DIGITS)}`
    const isResumed = name === open
    this.#checkTarget(name)
    const past = new PastCluster(this.#catalog, moment, this.#options.workDir)
    const patterns = keys?.patterns.map(pattern => readGlob(pattern) as Glob) ?? null
    const filter = { time: moment.time, patterns, matched: new Set<Glob>(), only }
    try {
      const plan = await this.#plan(past, filter, isResumed)
      if (!(await this.#ports.proceeds(plan))) return { ...plan, loaded: null }
      return await this.#load(name, past, filter, plan)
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

  async #plan(past: PastCluster, filter: KeyFilter, isResumed: boolean): Promise<RestorePlan> {
    const nodes = await this.#ports.nodes(false)
    const { keys, at, before } = this.#options
    const isOwn = nodes[0]?.cluster === this.#catalog.cluster
    const free = nodes.reduce(
      (least, { freeBytes }) => Math.min(least, freeBytes ?? least),
      Infinity,
    )
    if (keys === null) this.#rebuiltFrom = Math.max(LARGE_BYTES_MIN, free * LARGE_SHARE)
    else this.#withCode = keys.patterns.includes('*') && !isOwn
    const terms = {
      now: nodes[0]?.time ?? filter.time,
      extentBytes: this.#state.hasExtents ? nodes[0]?.room?.extentBytes : 0,
      mustMerge: this.#conflict === 'merge',
      isRebuilt: (value: Value): boolean => this.#isRebuilt(value),
    }
    const late: LateStream[][] = []
    const parts = await past.check(
      async (machine, replayOn) => {
        const found = pastKeys(machine, ALL_SLOTS, filter)
        const all = placed(this.#seen?.newOf(found) ?? found, this.#target, this.#conflict)
        if (before === undefined) return forecastsOf(all, this.#target, terms)
        const entries = new LateEntries(machine)
        const forecasts = await forecastsOf(entries.noting(all), this.#target, terms)
        late.push(await entries.find(replayOn))
        return forecasts
      },
      done => this.#ports.onProgress('checking', done),
    )
    const total = totalOf(parts, keys?.patterns.includes('*') ?? true)
    const { sizes, obstacles, warnings, counts, keptNames, blanks, lostStreams } = total
    this.#deleted = total.deleted
    const mayBeLate = isOwn && at === undefined && before === undefined
    const isVoid = counts.restored + counts.renamed + counts.replaced + counts.merged === blanks
    // Otherwise the restore of no key fails anyway, and names those that are left out.
    if (mayBeLate && isVoid && !isResumed && (blanks > 0 || keys === null))
      await this.#refuseAfterRemoval(filter.time)
    // A part of the keys is in the target already, and counts as used.
    let fit = fitOf(sizes, isResumed ? [] : nodes, this.#state)
    // What FLUSHALL has removed may not be collected yet.
    if (fit.shortages.length + fit.warnings.length > 0)
      fit = fitOf(sizes, await this.#ports.nodes(true), this.#state)
    const reasons = [...obstacles, ...fit.shortages]
    if (reasons.length > 0)
      throw new Refused(['Nothing was loaded, because:', ...reasons].join('\n  '))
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
      mayBeLate,
      earlyWarning,
      time: filter.time,
      bytes: [...sizes.values()].reduce((sum, { bytes, stored }) => sum + bytes + stored, 0),
      isResumed,
      warnings: [...warnings, ...fit.warnings],
      unmatched: unmatched?.map(pattern => spellKey(Buffer.from(pattern, 'latin1'))) ?? [],
    }
  }

  /** @param isOwn the target is the cluster of the backup, so a stream that it lacks was lost */
  #lateWarning(late: readonly LateStream[], isOwn: boolean): string | null {
    const streams = late.filter(
      ({ restored, verdict }) =>
        (isOwn || verdict === 'lost') && !this.#deleted.has(queueIdOf(restored)),
    )
    const queues = streams.map(({ restored }) => {
      const { queue, parent, record } = restored
      return queue?.name ?? parent ?? targetKeysOf(record.key)[0] ?? record.key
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
      const lists = await this.#sendKeys(load, past, filter, plan.bytes)
      const refusals = this.#withCode ? await this.#sendLibraries(load, past) : []
      await load.flush()
      const users = withUsers ? past.meta.users.rows.values() : []
      const warnings = [
        ...plan.warnings,
        ...refusals,
        ...(keys === null ? [] : await this.#checkLists(lists)),
        ...(await setUsers(this.#executor, users, username)),
      ]
      const counted = (await load.status()).reduce((sum, shard) => sum + shard.loaded, 0)
      // An exclusive load takes each key or breaks, and shards do not count those that come as commands.
      const loaded = keys === null ? plan.counts.restored : counted
      await (isReadOnly ? load.serveReads(true) : load.end())
      onLoad(false)
      return { ...plan, warnings, loaded }
    } finally {
      load.close()
    }
  }

  /** @returns the lists of partitioned queues */
  async #sendKeys(
    load: Load,
    past: PastCluster,
    filter: KeyFilter,
    bytes: number,
  ): Promise<Placed[]> {
    const scripts = new Set<string>()
    const show = (): void => this.#ports.onProgress('loading', sent / bytes)
    let sent = 0
    let offset = 0
    const lists: Placed[] = []
    const send = async (keys: Iterable<Placed> | AsyncIterable<Placed>): Promise<void> => {
      for await (const key of keys) {
        if (this.#deleted.has(queueIdOf(key))) continue
        if (isList(key) && keys !== lists) {
          lists.push(key)
          continue
        }
        offset += 1
        if (key.fate === 'kept' || this.#seen?.isNew(key) === false) continue
        const mark = { source: SOURCE, replid: SOURCE, offset, database: 0 }
        const size = key.name.length + wholeBytesOf(key.record.value, 1)
        const from = sent
        // Only the shard of the new name can tell: the others pass the mark without the key.
        if (!load.hasPassed(Buffer.from(key.name, 'latin1'), mark))
          for (const partBytes of this.#add(load, key, mark)) {
            sent = Math.min(from + size, sent + partBytes)
            if (!load.isFull) continue
            show()
            await load.drain()
          }
        sent = from + size
      }
    }
    await past.each(async ({ machine, ranges }) => {
      for (const { sha, text } of this.#withCode ? machine.scripts.loaded : []) {
        if (!scripts.has(sha)) load.script(text)
        scripts.add(sha)
        await load.drain()
      }
      await send(placed(pastKeys(machine, ranges, filter), this.#target, this.#conflict))
    })
    // Clients that see a list make its missing partitions, and their new jobs would overtake the old ones.
    if (lists.length > 0) await load.flush()
    await send(lists)
    return lists
  }

  /** @returns a warning for each queue whose name a client has taken during the load */
  async #checkLists(lists: readonly Placed[]): Promise<string[]> {
    const warnings: string[] = []
    for (const { database, name, queue } of lists) {
      const why = misfitOf(
        await this.#target.queues.now(database, name),
        (queue as PastQueue).count,
      )
      if (why !== null)
        warnings.push(
          `${spellKey(Buffer.from(name, 'latin1'))} must be restored again: by now, ${why}`,
        )
    }
    return warnings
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

  #ifExists(load: Load, key: Placed): IfExists {
    if (this.#conflict !== null) return ifExistsOf(key, this.#target, this.#conflict)
    // An earlier attempt may have sent a part of it as commands.
    return load.isResumed && isCollection(key.record.value) ? 'replace' : 'fail'
  }

  /** Yields the bytes of each part, after which the load may be full. */
  *#add(load: Load, key: Placed, mark: Mark): Generator<number> {
    const { value, expiry } = key.record
    const name = Buffer.from(key.name, 'latin1')
    if (this.#isRebuilt(value)) {
      for (const words of commandsOf(name, value, expiry)) {
        load.write([{ database: key.database, words }])
        yield words.reduce((sum, word) => sum + word.length, 0)
      }
      load.write([], mark)
      return
    }
    // A renamed stream must not send dead letters where the live one does.
    const isCopy = key.fate === 'renamed' && value.type === 'stream'
    const kind = isCopy ? 'stream' : (`stored ${value.type}` as const)
    load.beginKey(key.database, name, kind, expiry, this.#ifExists(load, key))
    const part = this.#part
    const { level } = this.#state
    if (value instanceof Stream && level < SHARED_QUEUES_LEVEL) forgetRepeats(value)
    const cut = value instanceof Stream ? value.cut(level) : value.cut()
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
    const one = new Restore(catalog, round, ports, executor, await stateOf(executor), seen)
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
    warnings: [...new Set([...a.warnings, ...b.warnings])],
    unmatched: a.unmatched.filter(pattern => b.unmatched.includes(pattern)),
  }
}
