// Gets a worker its jobs from one queue, with one command at a time.
//
//   set-up -> replay -> ready <-> dry
//
// A replay finds the jobs whose delivery was lost on its way, so it follows each read that has failed or was cancelled.

import type { Ms } from '../../../base/types.ts'
import { isError } from '../../../machine/command.ts'
import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import type { Cancel } from '../../forwarding/port.ts'
import { RETRY_MS, type Word } from '../commands.ts'
import { itemsOf, numberIn, textIn } from '../replies.ts'
import { setUp } from '../settings.ts'
import { isUnset, type QueueLink } from './link.ts'

const READ_JOBS_MAX = 1_000
/** Many gRPC clients accept at most 4 MiB. */
const READ_BYTES_MAX = String(1024 * 1024)
/** No entry is idle for so long. The reply has the delivery counts all the same. */
const CLAIM_NOTHING = String(Number.MAX_SAFE_INTEGER)
/** How often a worker on several queues reads an empty one below JOBS_LEVEL. */
const POLL_MS: Ms = 250
/** Then other workers are faster, or the group holds all its new entries back. */
const EMPTY_READS_MAX = 3

export type ReadEntry = {
  readonly entry: string
  /** Not `bulks`: the entry was deleted. */
  readonly fields: Reply | undefined
  readonly delivery: string
  /** That of the queue; 0: none. */
  readonly timeoutMs: Ms
}

export class Feed {
  phase: 'set-up' | 'replay' | 'ready' | 'dry' | 'ended'
  /** A command or the pause after an error is under way. */
  isBusy = false
  readonly #link: QueueLink
  readonly #deliver: (entries: readonly ReadEntry[]) => void
  #cancelWait: Cancel | null = null
  #replayedTo = '0'
  #emptyReads = 0
  #isDraining = false

  constructor(link: QueueLink, deliver: (entries: readonly ReadEntry[]) => void) {
    this.#link = link
    this.#deliver = deliver
    this.phase = link.host.open.resumes ? 'replay' : 'set-up'
  }

  /** Takes the next step that needs no room in the worker. */
  prepare(): void {
    if (this.isBusy) return
    if (this.phase === 'replay') this.#replay()
    else if (this.#isDraining) this.phase = 'ended'
    else if (this.phase === 'set-up') this.#setUp()
    else if (this.phase === 'dry') this.#peek()
  }

  /** @param waits the worker has no other queue, so this one may keep its room until a job comes */
  read(room: number, waits: boolean): void {
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    const count = Math.min(room, READ_JOBS_MAX)
    const options = [...boundsOf(count), ...(isUpgraded ? ['WITHLEASE'] : ['CLAIM', CLAIM_NOTHING])]
    const take = this.#begin(reply => {
      const entries = this.#entriesIn(reply, isUpgraded)
      // A short read may have ended at its bound on bytes, so only an empty one gives way to later queues.
      if (!waits && entries.length === 0) this.phase = 'dry'
      this.#emptyReads = this.phase === 'dry' ? this.#emptyReads + 1 : 0
      if (this.#emptyReads > EMPTY_READS_MAX) this.#rest(RETRY_MS)
      this.#deliver(entries)
    })
    if (waits) this.#cancelWait = commands.wait(blocks => this.#words(options, blocks), take)
    else commands.run(this.#words(options, false), take)
  }

  drain(): void {
    this.#isDraining = true
    if (this.#cancelWait === null) return
    this.#cancelWait()
    this.#cancelWait = null
    this.isBusy = false
    if (this.phase === 'ready') this.phase = 'replay'
  }

  #setUp(): void {
    const link = this.#link
    const { commands, open } = link.host
    const plan = { ...open, queue: link.key, pins: false, hasDefaults: true }
    const take = this.#begin<string>(warning => {
      if (warning !== '') link.warn(warning)
      this.phase = 'replay'
    })
    setUp(commands, plan, take)
  }

  #replay(): void {
    const { commands } = this.#link.host
    const { isUpgraded } = commands
    // Taken now: the reply may name entries that are settled before it comes.
    const known = new Map(this.#link.attempts)
    const isLost = ({ entry, delivery }: ReadEntry): boolean =>
      isUpgraded ? known.get(entry)?.delivery !== delivery : !known.has(entry)
    const options = [...boundsOf(READ_JOBS_MAX), 'RESUME', ...(isUpgraded ? ['WITHLEASE'] : [])]
    const take = this.#begin(reply => {
      const entries = this.#entriesIn(reply, isUpgraded)
      this.#replayedTo = entries.at(-1)?.entry ?? '0'
      if (entries.length === 0) this.phase = 'ready'
      this.#deliver(entries.filter(isLost))
    })
    commands.run(this.#words(options, false, this.#replayedTo), take)
  }

  #peek(): void {
    const { commands } = this.#link.host
    const take = this.#begin<Reply | null>(reply => {
      if (reply?.kind !== 'null-array') this.phase = 'ready'
    })
    this.#cancelWait = commands.isUpgraded
      ? commands.wait(blocks => this.#words(['PEEK'], blocks), take)
      : commands.after(POLL_MS, () => take(null))
  }

  #words(options: readonly string[], blocks: boolean, after = '>'): Word[] {
    const { key, host } = this.#link
    const { group, worker } = host.open
    return [
      'XREADGROUP',
      'GROUP',
      group,
      worker,
      ...options,
      ...(blocks ? ['BLOCK', '0'] : []),
      'STREAMS',
      key,
      after,
    ]
  }

  /** @returns what takes the outcome of the step that begins */
  #begin<T = Reply>(take: (outcome: T) => void): (outcome: T | ErrorReply) => void {
    this.isBusy = true
    return outcome => {
      this.isBusy = false
      this.#cancelWait = null
      if (isError(outcome)) this.#fail(outcome)
      else {
        this.#link.succeeded()
        take(outcome)
      }
      this.#link.host.proceed()
    }
  }

  #fail(error: ErrorReply): void {
    const delay = this.#link.failed(error)
    // What a last replay would have found returns when its lease ends.
    if (delay === null || this.#isDraining) {
      this.phase = 'ended'
      return
    }
    this.phase = isUnset(error) || this.phase === 'set-up' ? 'set-up' : 'replay'
    this.#replayedTo = '0'
    // Without memory a replay succeeds and the next read fails again, so the pause would never grow.
    this.#rest(error.text.startsWith('OOM') ? Math.max(delay, POLL_MS) : delay)
  }

  #rest(ms: Ms): void {
    const { host } = this.#link
    this.isBusy = true
    this.#cancelWait = host.commands.after(ms, () => {
      this.isBusy = false
      this.#cancelWait = null
      host.proceed()
    })
  }

  #entriesIn(reply: Reply, withLease: boolean): ReadEntry[] {
    const link = this.#link
    const local = withLease ? null : link.localGroup()
    return itemsOf(itemsOf(reply)[1]).map(item => {
      const [id, fields, third, fourth, timeout] = itemsOf(item)
      const read = { entry: textIn(id), fields, delivery: '', timeoutMs: numberIn(timeout) }
      if (withLease && third?.kind === 'integer') {
        link.leaseMs = numberIn(fourth)
        read.delivery = String(third.value)
      } else if (fourth !== undefined) read.delivery = String(numberIn(fourth) + 1)
      else read.delivery = String((id?.kind === 'id' && local?.deliveries(id.id)) || 1)
      return read
    })
  }
}

function boundsOf(count: number): string[] {
  return ['COUNT', String(count), 'MAXSIZE', READ_BYTES_MAX]
}
