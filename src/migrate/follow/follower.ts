// Keeps an exclusive load equal to a running source (docs/internals/load.md).
//
// Connections only fill spools. One loop takes from them, so that a copy and the writes of other primaries never mix.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { OperationalError, Refused } from '../../base/errors.ts'
import { spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { type Load, LoadError } from '../../load/load.ts'
import { askLoad } from '../../load/target.ts'
import { mayHaveWritten } from '../cutover/loss.ts'
import type { Pause } from '../cutover/pause.ts'
import { ReplyError } from '../source/reply-parser.ts'
import type { Source } from '../source/source.ts'
import { Applier, type ApplierPorts } from './applier.ts'
import { ChangedKeys } from './changed-keys.ts'
import { FollowedPrimary, type PrimaryStatus, sourceNameOf } from './followed-primary.ts'
import { type SourceView, SourceWatch } from './source-watch.ts'
import type { SpoolFolder } from './spool.ts'
import { SLOTS_MOVE, type Unit } from './translator.ts'

export type FollowerOptions = Pick<
  ApplierPorts,
  'load' | 'level' | 'selection' | 'onCopy' | 'say' | 'show'
> & {
  readonly source: Source
  /** The flags that `selection` was made of. */
  readonly selectionText: string
  readonly folder: SpoolFolder
  /** How long the source is read after the end of the load. */
  readonly lingerMs: Ms
  /** The pause of a cut-over, as the work directory has it now. */
  pause(): Pause
  /** Gets the first reason why the target may lack writes of the source. */
  onLoss(text: string): void
}

export type FollowerStatus = {
  readonly loadId: number
  /** `stale`: a primary is not connected, or waits for a new copy. */
  readonly phase: 'copying' | 'following' | 'stale' | 'ended'
  readonly primaries: readonly PrimaryStatus[]
  /** What keeps it from going on; null: nothing. */
  readonly waiting: string | null
  /** Writes of the source that came after the end of the load. */
  readonly lateWrites: number
  /** Why the target may lack writes of the source; null: nothing is known. */
  readonly loss: string | null
  readonly spoolBytes: number
}

export type Outcome = 'ended' | 'aborted' | 'stopped'

const LOOK_MS: Ms = 500
/** How often shards without writes learn the offset, and the primaries what the shards have. */
const TICK_MS: Ms = 50
const HURRY_MS: Ms = 2
/** A primary whose slots move is copied again when the map has been calm for so long. */
const CALM_MS: Ms = 2_000
const LATE_WRITES_NAMED = 10
/** The source goes on removing what expires. */
const EXPIRIES = ['DEL', 'UNLINK', 'HDEL']

export class Follower {
  readonly changes = new ChangedKeys()
  /** Why the target takes nothing; null: it does. */
  targetTrouble: string | null = null
  readonly #options: FollowerOptions
  readonly #load: Load
  readonly #watch: SourceWatch
  /** By the names of their positions. */
  readonly #followed = new Map<string, FollowedPrimary>()
  readonly #appliers = new WeakMap<FollowedPrimary, Applier>()
  /** The target's positions under these names must not be used, though it may still have them. */
  readonly #outdated = new Set<string>()
  #view: SourceView
  #sourceTrouble: string | null = null
  /** When a primary was last dropped for a move of slots. Monotonic. */
  #movedAt = Number.NEGATIVE_INFINITY
  /** Null: not known. */
  #serves: boolean | null = null
  /** Null: the load takes writes. Else when it began to end. Monotonic. */
  #endedAt: Ms | null = null
  #lateWrites = 0
  #loss: string | null = null
  /** Counts the events that may have made the source forget its pause, since it was last closed. */
  #lapses = 0
  #wake: () => void = () => {}
  readonly #stop = new AbortController()
  #outcome: { readonly outcome: Outcome } | { readonly error: unknown } | null = null

  /** @param view the source's first one */
  constructor(options: FollowerOptions, view: SourceView) {
    this.#options = options
    this.#load = options.load
    this.#watch = new SourceWatch(options.source)
    this.#view = view
  }

  get status(): FollowerStatus {
    const primaries = this.#view.map.primaries.map(primary => {
      const followed = this.#followed.get(sourceNameOf(primary, this.#options.selectionText))
      const { id, address } = primary
      const stale = { replid: '', phase: 'stale', received: 0, committed: 0, lagMs: 0 } as const
      return followed?.status ?? { id, address, ...stale }
    })
    const worst = (['stale', 'copying'] as const).find(phase =>
      primaries.some(each => each.phase === phase),
    )
    const troubles = [...this.#followed.values()].map(({ trouble }) => trouble)
    const moving = this.#followed.size < primaries.length ? SLOTS_MOVE : null
    return {
      loadId: this.#load.id,
      phase: this.#endedAt === null ? (worst ?? 'following') : 'ended',
      primaries,
      waiting: [this.targetTrouble, ...troubles, this.#sourceTrouble, moving].find(Boolean) ?? null,
      lateWrites: this.#lateWrites,
      loss: this.#loss,
      spoolBytes: this.#options.folder.bytes,
    }
  }

  /** Follows until the load is over and the source was read for a while more, or until `stop`. */
  async run(): Promise<Outcome> {
    const ticker = setInterval(() => this.#tick(), TICK_MS)
    this.#follow(this.#view)
    const loops = [
      this.#applyLoop(),
      this.#every(() => this.#lookAtSource()),
      this.#every(() => this.#lookAtTarget()),
    ]
    for (const loop of loops) loop.catch(error => this.#finish({ error }))
    await new Promise(resolve => this.#stop.signal.addEventListener('abort', resolve))
    clearInterval(ticker)
    this.#load.close()
    this.#watch.close()
    for (const followed of this.#followed.values()) followed.close()
    const end = this.#outcome ?? { outcome: 'stopped' }
    if ('error' in end) throw end.error
    return end.outcome
  }

  /** Leaves the load as it is. */
  stop(): void {
    this.#finish({ outcome: this.#endedAt === null ? 'stopped' : 'ended' })
  }

  /** Waits until the target has each primary's stream up to its offset. @param offsets by the primary's id */
  async catchUp(offsets: Readonly<Record<string, number>>, timeoutMs: Ms): Promise<void> {
    for (const end = performance.now() + timeoutMs; ; await sleep(HURRY_MS)) {
      const { primaries, waiting } = this.status
      const behind = Object.entries(offsets).find(([id, offset]) => {
        const primary = primaries.find(each => each.id === id)
        return primary?.phase !== 'following' || primary.committed < offset
      })
      if (behind === undefined) return
      if (performance.now() > end || this.#endedAt !== null)
        throw new LoadError(
          `the target has not reached offset ${behind[1]} of ${behind[0]}${waiting ? `: ${waiting}` : ''}`,
        )
      this.#load.push(true)
    }
  }

  /** Applies commands that the stream lacks. @param database the target's */
  async write(database: number, commands: readonly (readonly Buffer[])[]): Promise<void> {
    for (const words of commands) this.#load.write([{ database, words }])
    await this.#load.flush()
  }

  /** Opens the target to its clients. What the source sends from now on is only reported. */
  async end(): Promise<void> {
    if (this.#endedAt !== null) return
    const { phase } = this.status
    if (phase !== 'following') throw new LoadError(`the load cannot end while it is ${phase}`)
    this.#endedAt = performance.now()
    try {
      await this.#load.end()
    } catch (error) {
      // Writes were passed over meanwhile. The next run goes on at the target's offsets.
      this.#finish({ error })
      throw error
    }
    this.#options.say(
      'the load has ended, and the target takes writes; watching for writes to the source',
    )
  }

  #finish(outcome: { readonly outcome: Outcome } | { readonly error: unknown }): void {
    this.#outcome ??= outcome
    this.#stop.abort()
    this.#wake()
  }

  async #every(work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stop
    for (;;) {
      await sleep(LOOK_MS, undefined, { signal })
      await work()
    }
  }

  #tick(): void {
    if (this.#endedAt !== null && performance.now() - this.#endedAt > this.#options.lingerMs)
      this.stop()
    if (!this.#load.isStopped) this.#load.push(true)
    for (const followed of this.#followed.values()) followed.acknowledge()
    this.#wake()
  }

  async #lookAtSource(): Promise<void> {
    try {
      const view = await this.#watch.look()
      this.#sourceTrouble = null
      if (this.#outcome === null) this.#follow(view)
      else this.#watch.close()
      if (this.#lapses > 0) await this.#closeSource(view)
    } catch (error) {
      const isOfSource = [OperationalError, ReplyError, Refused].some(kind => error instanceof kind)
      if (!isOfSource) throw error
      this.#sourceTrouble = (error as Error).message
    }
  }

  async #closeSource({ map }: SourceView): Promise<void> {
    const lapses = this.#lapses
    const pause = this.#options.pause()
    if (pause.hasClosed) {
      await pause.closeAgain(map.primaries)
      this.#options.say(
        ['the source refuses writes again. To undo that, run:', ...pause.undoing].join('\n  '),
      )
    }
    this.#lapses -= lapses
  }

  /** Clients reconnect sooner than this process, and their writes may be in an RDB, which tells nothing of them. */
  #interrupted(event: string): void {
    if (this.#endedAt === null) return
    this.#lapses += 1
    this.#noteLoss(mayHaveWritten(event))
  }

  #noteLoss(text: string): void {
    this.#options.say(`warning: ${text}`)
    if (this.#loss !== null) return
    this.#loss = text
    this.#options.onLoss(text)
  }

  /** The load may be ended or aborted by others. A target that does not answer is the matter of the PUTs. */
  async #lookAtTarget(): Promise<void> {
    if (this.#endedAt !== null) return
    const status = await askLoad(this.#load.target, ['STATUS']).catch(() => null)
    const load = status?.load
    // A node's map may be behind.
    if (this.#endedAt !== null || load?.id !== this.#load.id || load.state === 'open') return
    if (load.state === 'aborting' || load.state === 'aborted') this.#finish({ outcome: 'aborted' })
    else this.#endedByOthers()
  }

  #endedByOthers(): void {
    // What is still in a spool is reported when it is read.
    const isBehind =
      this.status.phase !== 'following' ||
      [...this.#followed.values()].some(
        followed => (this.#appliers.get(followed)?.lastWrite ?? 0) > followed.committed,
      )
    this.#endedAt = performance.now()
    this.#load.close()
    if (isBehind)
      this.#noteLoss(
        'another process has ended the load, and the target may lack writes of the source',
      )
    else this.#options.say('another process has ended the load')
  }

  /** Follows the primaries of `view`, but none whose slots move. */
  #follow(view: SourceView): void {
    const { selectionText, source, folder, say } = this.#options
    const named = new Map(view.map.primaries.map(each => [sourceNameOf(each, selectionText), each]))
    this.#view = view
    for (const [name, followed] of this.#followed) {
      const primary = named.get(name)
      if (primary === undefined || view.moving.has(primary.id)) this.#drop(followed, SLOTS_MOVE)
      else followed.moveTo(primary)
    }
    if (view.moving.size > 0) this.#movedAt = performance.now()
    if (performance.now() - this.#movedAt < CALM_MS || this.#endedAt !== null) return
    const wake = (): void => this.#wake()
    const fail = (error: unknown): void => this.#finish({ error })
    const interrupted = (event: string): void => this.#interrupted(event)
    const ports = { source, load: this.#load, folder, selectionText, say, wake, interrupted, fail }
    for (const [name, primary] of named)
      if (!this.#followed.has(name))
        this.#followed.set(name, new FollowedPrimary(primary, ports, this.#outdated.has(name)))
  }

  #drop(followed: FollowedPrimary, why: string): void {
    followed.close()
    this.#followed.delete(followed.name)
    this.#outdated.add(followed.name)
    this.changes.add(null)
    if (why === SLOTS_MOVE) this.#movedAt = performance.now()
    if (this.#endedAt === null)
      this.#options.say(`${why}: ${followed.primary.address} will be copied again`)
    else this.#interrupted(`the slots of ${followed.primary.address} have changed`)
  }

  async #applyLoop(): Promise<void> {
    while (this.#outcome === null) {
      let hasWorked = false
      try {
        hasWorked = await this.#applyRound()
      } catch (error) {
        // A PUT fails too if another process has ended the load.
        if (!(error instanceof LoadError)) throw error
        await sleep(LOOK_MS)
        await this.#lookAtTarget()
        if (this.#endedAt === null) throw error
      }
      if (hasWorked) await nextTurn()
      else await new Promise<void>(resolve => (this.#wake = resolve))
    }
  }

  /** @returns whether any primary had something */
  async #applyRound(): Promise<boolean> {
    const load = this.#load
    let hasWorked = false
    if (this.#endedAt === null) await this.#tidyTarget()
    for (const followed of [...this.#followed.values()])
      if (await this.#applyStep(followed)) hasWorked = true
    if (this.#endedAt !== null) return hasWorked
    load.push(false)
    await load.drain()
    return hasWorked
  }

  /** Clients may read only while the target has every primary's keys. Positions of former primaries go. */
  async #tidyTarget(): Promise<void> {
    const { primaries } = this.#view.map
    const followed = [...this.#followed.values()]
    await this.#serve(followed.length === primaries.length && followed.every(each => each.isCopied))
    for (const name of this.#load.sources)
      if (!this.#followed.has(name)) await this.#load.forget(name)
  }

  async #serve(serves: boolean): Promise<void> {
    if (serves === this.#serves) return
    await this.#load.serveReads(serves)
    this.#serves = serves
    if (serves) this.#options.say('following: the target serves reads')
  }

  async #applyStep(followed: FollowedPrimary): Promise<boolean> {
    const { history } = followed
    if (history === null || !history.isWhole || history.isDropped) return false
    let applier = this.#appliers.get(followed)
    if (applier?.history !== history) {
      applier = new Applier(followed, history, { ...this.#options, changes: this.changes })
      this.#appliers.set(followed, applier)
    }
    if (history.rdb !== null && this.#endedAt === null) {
      await this.#serve(false)
      if (!history.isDropped) await applier.copy(history.rdb)
      return true
    }
    if (!applier.read()) return false
    for (let unit = applier.next(); unit !== null; unit = applier.next()) {
      if (this.#endedAt === null && applier.needsPreparing(unit)) await applier.prepare(unit)
      if (history.isDropped) break
      if (this.#endedAt !== null) this.#report(unit)
      else if (unit.needsCopy === null) applier.add(unit)
      else {
        this.#drop(followed, unit.needsCopy)
        break
      }
    }
    return true
  }

  #report({ writes, keys }: Unit): void {
    const late = writes.find(({ argv }) => !EXPIRIES.includes(argv.upper(0)))
    if (late === undefined && keys !== null) return
    this.#lateWrites += 1
    if (this.#lateWrites > LATE_WRITES_NAMED) return
    const key = keys?.[0]?.key
    const what = late?.argv.upper(0) ?? 'a write'
    this.#noteLoss(
      `after the end of the load the source has run ${what}${key ? ` for the key ${spellKey(key)}` : ''}, which the target lacks`,
    )
  }
}
