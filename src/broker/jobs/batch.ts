// Commands on one key, as one pipeline at its leader. Those without a reply are sent again, unless they may have run
// and have no producer.
//
// A command must not overtake a refused one of its order. So if an order occurs twice, the batch ends at the first
// refusal, and the commands behind it get that error too. A leader that cannot stop there gets each order only once in
// a pipeline.
//
// A leader may hear of an upgrade later than this node. What it refuses until then is sent again too.

import type { Argv } from '../../base/argv.ts'
import { DATABASE_MARK } from '../../base/database.ts'
import { TABLE_LEVEL } from '../../base/level.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import { writeTransaction } from '../../base/transaction.ts'
import { type Ms, NO_NODE } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { isRefusal, outcomeOf } from '../forwarding/pipeline.ts'
import { noLeader } from '../forwarding/refusals.ts'
import { inDoubt } from '../refusals.ts'
import { isFailover, type JobCommands, RETRY_MS, reasonOf, type Word } from './commands.ts'

type Numbered = {
  readonly words: readonly Word[]
  /** The command's sequence is that of the producer's mark plus this. */
  readonly offset: number
  /** Empty: it has none. */
  readonly order: string
}

/** The number of commands before the first one whose order has occurred already. */
function distinctCount(orders: readonly string[]): number {
  const seen = new Set<string>()
  const index = orders.findIndex(order => order !== '' && seen.size === seen.add(order).size)
  return index < 0 ? orders.length : index
}

export class Batch {
  readonly #commands: JobCommands
  readonly #given: readonly Numbered[]
  readonly #all: readonly Argv[]
  readonly #offsets: readonly number[]
  readonly #orders: readonly string[]
  readonly #stopsAtRefusal: boolean
  readonly #producer: ProducerMark | undefined
  readonly #done: (replies: Reply[]) => void
  readonly #replies: Reply[] = []
  /** When the last pipeline succeeded, or else when the batch began, in monotonic time. */
  #since: Ms
  #isInDoubt = false

  constructor(
    commands: JobCommands,
    all: readonly Numbered[],
    producer: ProducerMark | undefined,
    done: (replies: Reply[]) => void,
    since: Ms = commands.ports.clock.monotonic(),
  ) {
    this.#commands = commands
    this.#given = all
    this.#all = all.map(({ words }) => commands.argvOf(words))
    this.#offsets = all.map(({ offset }) => offset)
    this.#orders = all.map(({ order }) => order)
    this.#stopsAtRefusal = distinctCount(this.#orders) < all.length
    this.#producer = producer
    this.#done = done
    this.#since = since
  }

  send(): void {
    const { caller, ports } = this.#commands
    const sent = this.#replies.length
    const next = this.#all[sent]
    const leader = next === undefined ? NO_NODE : ports.forwarder.leaderOf(next)
    if (leader === NO_NODE) {
      this.#take(noLeader, this.#all.length)
      return
    }
    const canStop = leader === ports.self || this.#commands.sharesQueues
    const end = canStop ? this.#all.length : sent + distinctCount(this.#orders.slice(sent))
    const rest = this.#all.slice(sent, end)
    const mark = Buffer.from(caller.database === 0 ? [] : [DATABASE_MARK, caller.database])
    const bytes = Buffer.concat(rest.flatMap(({ buffer }) => [mark, buffer]))
    const first = this.#offsets[sent] as number
    const producer = this.#producer && {
      ...this.#producer,
      sequence: this.#producer.sequence + first,
    }
    const pipeline = {
      commands: writeTransaction([], rest.length, bytes),
      isTransaction: false,
      protocol: 3,
      producer,
      offsets: this.#offsets.slice(sent, end).map(offset => offset - first),
      stopsAtRefusal: this.#stopsAtRefusal,
    } as const
    this.#commands.track<Reply>(
      done =>
        ports.forwarder.pipeline(caller, leader, pipeline, false, reply =>
          ports.clock.soon(() => done(reply)),
        ),
      reply => this.#take(reply, end),
    )
  }

  /** @param end the index behind the last command that was sent */
  #take(reply: Reply, end: number): void {
    const outcome = isError(reply) ? null : outcomeOf(reply)
    const refusal = this.#stopsAtRefusal ? outcome?.replies.find(isRefusal) : undefined
    const error = isError(reply) ? reply : (refusal ?? noLeader)
    // A refusal of the repetition does not tell what became of the first attempt.
    for (const each of outcome?.replies ?? [])
      this.#replies.push(this.#isInDoubt && isError(each) ? inDoubt : each)
    this.#isInDoubt ||= outcome?.isInDoubt ?? error.text.startsWith('INDOUBT')
    if (refusal === undefined && this.#replies.length === end && end < this.#all.length) {
      this.#since = this.#commands.ports.clock.monotonic()
      this.send()
      return
    }
    const mayRepeat =
      refusal === undefined &&
      isFailover(error) &&
      (!this.#isInDoubt || this.#producer !== undefined)
    const hasTime = this.#commands.mayRetry(this.#since)
    if (this.#replies.length < this.#all.length && mayRepeat && hasTime)
      this.#commands.after(RETRY_MS, () => this.send())
    else this.#end(this.#all.map((_, i) => this.#replies[i] ?? (this.#isInDoubt ? inDoubt : error)))
  }

  #end(replies: Reply[]): void {
    const commands = this.#commands
    const isEarly = (reply: Reply | undefined): boolean =>
      isError(reply) && reasonOf(reply) === 'NOT_UPGRADED'
    const early = this.#given.filter((_, i) => isEarly(replies[i]))
    const isUpgraded = commands.ports.directory.map().level >= TABLE_LEVEL
    if (early.length === 0 || !isUpgraded || !commands.mayRetry(this.#since)) {
      this.#done(replies)
      return
    }
    const merge = (later: Reply[]): void =>
      this.#done(replies.map(reply => (isEarly(reply) ? (later.shift() as Reply) : reply)))
    const again = new Batch(commands, early, this.#producer, merge, this.#since)
    commands.after(RETRY_MS, () => again.send())
  }
}
