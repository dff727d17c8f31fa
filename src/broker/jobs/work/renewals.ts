// Renews the leases of a worker's jobs in one queue, and stores their progress.

import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import { isQueueMissing, isWrongType, reasonOf, type Word } from '../commands.ts'
import { itemsOf, NO_BYTES, numberIn, textIn } from '../replies.ts'
import type { Attempt, CancelReason } from './attempt.ts'
import type { QueueLink } from './link.ts'

const JOBS_MAX = 1_000

/** The attempts of one command, each with the progress that it carries. */
type Sent = Map<Attempt, Uint8Array | null>

/** Lets the outcomes go on, except where newer progress has come meanwhile. */
function forgetProgress(sent: Sent): void {
  for (const [attempt, progress] of sent) if (attempt.progress === progress) attempt.progress = null
}

export class Renewals {
  readonly #link: QueueLink
  readonly #cancel: (attempt: Attempt, reason: CancelReason) => void
  readonly #due = new Set<Attempt>()
  #isBusy = false

  constructor(link: QueueLink, cancel: (attempt: Attempt, reason: CancelReason) => void) {
    this.#link = link
    this.#cancel = cancel
  }

  /** @param progress an empty one changes nothing */
  add(attempt: Attempt, progress: Uint8Array = NO_BYTES): void {
    if (!attempt.isLeased && !attempt.awaitsRoom) return
    if (progress.length > 0) attempt.progress = progress
    this.#due.add(attempt)
  }

  flush(): void {
    if (this.#isBusy || this.#due.size === 0) return
    const { key, host } = this.#link
    const { commands, open } = host
    const { isUpgraded } = commands
    const words: Word[] = ['XCLAIM', key, open.group, open.worker, isUpgraded ? 'RENEW' : '0']
    const sent: Sent = new Map()
    for (const attempt of this.#due) {
      if (sent.size === JOBS_MAX) break
      this.#due.delete(attempt)
      // A job that has ended is still leased in the stream while its outcome waits for its progress.
      if (!attempt.isLeased && !attempt.awaitsRoom && attempt.progress === null) continue
      sent.set(attempt, attempt.progress)
      words.push(attempt.entry)
      if (isUpgraded) words.push(attempt.delivery, attempt.progress ?? NO_BYTES)
    }
    if (sent.size === 0) return
    if (!isUpgraded) words.push('JUSTID', 'OWNED')
    this.#isBusy = true
    commands.run(words, reply => {
      const fails = reply.kind === 'error' && reasonOf(reply) !== 'NOGROUP' && !isWrongType(reply)
      if (fails) return this.#retry(sent, reply)
      forgetProgress(sent)
      this.#take([...sent.keys()], reply, isUpgraded)
    })
  }

  #retry(sent: Sent, error: ErrorReply): void {
    const delay = this.#link.failed(error)
    const repeats = delay !== null && !isQueueMissing(error)
    // Outcomes free memory, so they must not wait for it.
    if (!repeats || reasonOf(error) === 'OOM') forgetProgress(sent)
    if (repeats) for (const attempt of sent.keys()) this.#due.add(attempt)
    this.#link.host.commands.after(delay ?? 0, () => this.#goOn())
  }

  /** All attempts are lost if their group is gone, or their stream has given way to a list of partitions. */
  #take(sent: readonly Attempt[], reply: Reply, isUpgraded: boolean): void {
    const link = this.#link
    const items = itemsOf(reply)
    const renewed = new Set(isUpgraded ? [] : items.map(textIn))
    link.succeeded()
    if (!isUpgraded) link.localGroup()
    else if (items.length > 0) link.leaseMs = numberIn(items[0])
    for (const [i, attempt] of sent.entries()) {
      const outcome = isUpgraded
        ? numberIn(itemsOf(items[1])[i])
        : Number(renewed.has(attempt.entry))
      if (outcome !== 1 && attempt.isLeased)
        this.#cancel(attempt, outcome === 0 ? 'lost' : 'removed')
    }
    this.#goOn()
  }

  #goOn(): void {
    this.#isBusy = false
    this.#link.host.proceed()
  }
}
