// Finds out whether a queue has partitions. What the node knows stands in while the shard of the name is down.

import { settingsKeyOf } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { DELETING, partitionCountOf, settingsIn } from '../../machine/stream/jobs/partition-list.ts'
import { latin1Of } from '../../machine/stream/jobs/queue-settings.ts'
import { Stream } from '../../machine/stream/stream.ts'
import {
  type Done,
  isFailover,
  isKeyDenial,
  isWrongType,
  type JobCommands,
  onSuccess,
  reasonOf,
} from './commands.ts'
import { type KnownLayout, Layout } from './layout.ts'
import { ANSWER_MS, Outage, silent } from './outage.ts'
import { itemsOf, numberIn, textIn } from './replies.ts'
import { search } from './search.ts'

const LAYOUTS_MAX = 256
/** How long a known layout waits to be confirmed. */
const CONFIRM_MS: Ms = 250
/** After that has failed, the leader of the name is not asked first for so long. */
const UNCONFIRMED_MS: Ms = 2_000

export function isDeleting(layout: Layout): boolean {
  return layout.settingsText === DELETING
}

/** A stream that has never had an entry may stand beside partitions that have lost their list. */
function isPlain(value: unknown): boolean {
  return value instanceof Stream && value.entriesAdded > 0
}

export class Locator {
  readonly #commands: JobCommands
  readonly #name: string
  readonly #id: string
  readonly #known: Map<string, KnownLayout>
  readonly #allowsPartial: boolean

  /** @param allowsPartial the call waits only briefly for a shard that is down */
  constructor(commands: JobCommands, name: string, allowsPartial = false) {
    this.#allowsPartial = allowsPartial
    this.#commands = commands
    this.#name = name
    this.#id = `${commands.caller.database} ${name}`
    this.#known = commands.ports.layouts
  }

  /** Costs no command, and may be out of date. Null: the node knows nothing. */
  guess(): Layout | null {
    const { database } = this.#commands.caller
    const known = this.#known.get(this.#id)
    if (known !== undefined) return known.layout
    const key = latin1Of(this.#name)
    const value = this.#commands.ports.localValue(key, database)
    const count = partitionCountOf(key, value)
    if (count === 0) return isPlain(value) ? new Layout(this.#name) : null
    const settings = settingsIn(this.#commands.ports.localValue(settingsKeyOf(key), database))
    return this.#keep(count, Buffer.from(settings, 'latin1').toString())
  }

  /** Asks the leader of the name. Null: there is no such key. */
  read(done: Done<Layout | null>): void {
    this.#commands.persist(['XJOB', 'PARTITIONS', this.#name], reply => done(this.take(reply)))
  }

  /** @param reply of XJOB PARTITIONS or CREATE */
  take(reply: Reply): Layout | null | ErrorReply {
    const [count, settings, listed] = itemsOf(reply)
    if (numberIn(count) > 0)
      return this.#keep(
        numberIn(count),
        textIn(settings),
        listed === undefined || numberIn(listed) === 1,
      )
    // A user without the right to ask must still reach a plain queue that has taken the name.
    if (!isError(reply) || !isFailover(reply)) this.#known.delete(this.#id)
    if (isError(reply)) return reply
    return count === undefined ? null : new Layout(this.#name)
  }

  /** Like `read`, but with what is known if the leader is slow. @param assumed partitions, if the node knows none */
  lookUp(done: Done<Layout | null>, assumed = 0): void {
    const { clock } = this.#commands.ports
    const words = ['XJOB', 'PARTITIONS', this.#name]
    const layout = this.guess() ?? new Layout(this.#name, assumed)
    const known = this.#known.get(this.#id)
    const standIn = (): void => this.#standIn(layout, done)
    if (layout.partitions === 0) this.read(done)
    else if (clock.monotonic() < (known?.trustedUntil ?? 0)) this.#commands.soon(standIn)
    else {
      const trust = (): void => {
        cancel()
        if (known !== undefined) known.trustedUntil = clock.monotonic() + UNCONFIRMED_MS
        standIn()
      }
      const stop = this.#commands.after(CONFIRM_MS, trust)
      const cancel = this.#commands.run(words, reply => {
        if (isError(reply) && isFailover(reply)) return
        stop()
        done(this.take(reply))
      })
    }
  }

  /**
   * Runs `attempt` on the queue's layout. A plain queue needs no further command, and so no further right.
   *
   * @param asksFirst `attempt` cannot be repeated after WRONGTYPE, or may not get it
   */
  using<T>(
    attempt: (layout: Layout, done: Done<T>) => void,
    done: Done<T>,
    asksFirst = false,
  ): void {
    const plain = new Layout(this.#name)
    const guessed = this.guess()
    const look = (refusal: ErrorReply | null): void =>
      this.lookUp(found => {
        if (found instanceof Layout && found.partitions > 0) attempt(found, done)
        else if (refusal !== null) done(isError(found) ? explained(refusal, found) : refusal)
        else if (isError(found) && isFailover(found)) done(found)
        else tryPlain()
      })
    const tryPlain = (): void =>
      attempt(plain, outcome => (isWrongType(outcome) ? look(outcome) : done(outcome)))
    if (!this.#commands.knowsPartitions) attempt(plain, done)
    else if (guessed === null ? asksFirst : guessed.partitions > 0) look(null)
    else tryPlain()
  }

  /**
   * Uses `layout` if one of its partitions still exists. The queue may have been deleted and made again with another
   * count, and its old partitions would then hide its jobs.
   */
  #standIn(layout: Layout, done: Done<Layout | null>): void {
    const commands = this.#commands
    const { ports, caller } = commands
    const denial = ports.denial(caller, ['XJOB', 'PARTITIONS', this.#name])
    const outage = new Outage(commands)
    const shardOfName = outage.shardOf(this.#name)
    const elsewhere = layout.keys.findIndex(key => outage.shardOf(key) !== shardOfName)
    const ask = (index: number, take: Done<Layout | null>): void =>
      commands.persist(
        ['XJOB', 'PARTITIONS', layout.keys[index] as string],
        onSuccess(take, reply => take(itemsOf(reply).length > 0 ? layout : null)),
      )
    let [isOver, isReading] = [false, false]
    const end: Done<Layout | null> = found => {
      if (isOver) return
      isOver = true
      done(found)
    }
    const read = (): void => {
      if (!isOver && !isReading) this.read(found => end(outage.named(this.#name, found)))
      isReading = true
    }
    if (this.#allowsPartial) commands.after(ANSWER_MS, () => end(outage.named(this.#name, silent)))
    if (denial !== null) end(denial)
    else if (elsewhere < 0 || this.#replicaContradicts(layout)) read()
    else {
      search(commands, layout, elsewhere, ask, found => (found === layout ? end(layout) : read()))
      // The search may wait for a shard that is down, while that of the name is back.
      commands.after(CONFIRM_MS, read)
    }
  }

  /** Whether this node's replica of the name has a plain queue, or another number of partitions. */
  #replicaContradicts({ partitions }: Layout): boolean {
    const { ports, caller } = this.#commands
    const key = latin1Of(this.#name)
    const value = ports.localValue(key, caller.database)
    const count = partitionCountOf(key, value)
    return count === 0 ? isPlain(value) : count !== partitions
  }

  #keep(count: number, settings: string, isListed = true): Layout {
    const id = this.#id
    const before = this.#known.get(id)?.layout
    const isSame =
      before?.partitions === count &&
      before.settingsText === settings &&
      before.isListed === isListed
    const layout = isSame ? before : new Layout(this.#name, count, settings, isListed)
    this.#known.delete(id)
    this.#known.set(id, { layout, trustedUntil: 0 })
    if (this.#known.size > LAYOUTS_MAX) this.#known.delete(this.#known.keys().next().value ?? '')
    return layout
  }
}

/** What to report if the lookup after WRONGTYPE has failed. */
export function explained(wrongType: ErrorReply, error: ErrorReply): ErrorReply {
  return reasonOf(error) === 'NOPERM' && !isKeyDenial(error)
    ? fail(`${wrongType.text}. If it is a partitioned queue: ${error.text}`)
    : error
}
