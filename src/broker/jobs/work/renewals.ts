// Renews the leases of a worker's jobs in one queue, and stores their progress.

import type { ErrorReply, Reply } from '../../../machine/replies/reply.ts'
import { isQueueMissing, type Word } from '../commands.ts'
import { itemsOf, NO_BYTES, numberIn, textIn } from '../replies.ts'
import type { Attempt, CancelReason } from './attempt.ts'
import type { QueueLink } from './link.ts'

const JOBS_MAX = 1_000

export class Renewals {
  readonly #link: QueueLink
  readonly #cancel: (attempt: Attempt, reason: CancelReason) => void
  /** With the progress that is not stored yet. */
  readonly #due = new Map<Attempt, Uint8Array>()
  #isBusy = false

  constructor(link: QueueLink, cancel: (attempt: Attempt, reason: CancelReason) => void) {
    this.#link = link
    this.#cancel = cancel
  }

  add(attempt: Attempt, progress: Uint8Array = this.#due.get(attempt) ?? NO_BYTES): void {
    if (attempt.isLeased) this.#due.set(attempt, progress)
  }

  flush(): void {
    if (this.#isBusy || this.#due.size === 0) return
    const { key, host } = this.#link
    const { commands, open } = host
    const { isUpgraded } = commands
    const words: Word[] = ['XCLAIM', key, open.group, open.worker, isUpgraded ? 'RENEW' : '0']
    const sent = new Map<Attempt, Uint8Array>()
    for (const [attempt, progress] of this.#due) {
      if (sent.size === JOBS_MAX) break
      this.#due.delete(attempt)
      if (!attempt.isLeased) continue
      sent.set(attempt, progress)
      words.push(attempt.entry)
      if (isUpgraded) words.push(attempt.delivery, progress)
    }
    if (sent.size === 0) return
    if (!isUpgraded) words.push('JUSTID', 'OWNED')
    this.#isBusy = true
    commands.run(words, reply => {
      if (reply.kind === 'error' && !reply.text.startsWith('NOGROUP')) this.#retry(sent, reply)
      else this.#take([...sent.keys()], reply, isUpgraded)
    })
  }

  #retry(sent: ReadonlyMap<Attempt, Uint8Array>, error: ErrorReply): void {
    const delay = this.#link.failed(error)
    if (delay !== null && !isQueueMissing(error))
      for (const [attempt, progress] of sent)
        if (!this.#due.get(attempt)?.length) this.add(attempt, progress)
    this.#link.host.commands.after(delay ?? 0, () => this.#goOn())
  }

  /** After NOGROUP, all are lost. */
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
