// Commands on one key, as one pipeline at its leader. Those without a reply are sent again, unless they may have run
// and have no producer.

import type { Argv } from '../../base/argv.ts'
import { DATABASE_MARK } from '../../base/database.ts'
import type { ProducerMark } from '../../base/producer-mark.ts'
import { writeTransaction } from '../../base/transaction.ts'
import { type Ms, NO_NODE } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { outcomeOf } from '../forwarding/pipeline.ts'
import { noLeader } from '../forwarding/refusals.ts'
import { inDoubt } from '../refusals.ts'
import { isFailover, type JobCommands, RETRY_MS, type Word } from './commands.ts'

/** Its sequence is that of the producer's mark plus `offset`. */
type Numbered = { readonly words: readonly Word[]; readonly offset: number }

export class Batch {
  readonly #commands: JobCommands
  readonly #all: readonly Argv[]
  readonly #offsets: readonly number[]
  readonly #producer: ProducerMark | undefined
  readonly #done: (replies: Reply[]) => void
  readonly #replies: Reply[] = []
  readonly #since: Ms
  #isInDoubt = false

  constructor(
    commands: JobCommands,
    all: readonly Numbered[],
    producer: ProducerMark | undefined,
    done: (replies: Reply[]) => void,
  ) {
    this.#commands = commands
    this.#all = all.map(({ words }) => commands.argvOf(words))
    this.#offsets = all.map(({ offset }) => offset)
    this.#producer = producer
    this.#done = done
    this.#since = commands.ports.clock.monotonic()
  }

  send(): void {
    const { caller, ports } = this.#commands
    const sent = this.#replies.length
    const rest = this.#all.slice(sent)
    const leader = rest[0] === undefined ? NO_NODE : ports.forwarder.leaderOf(rest[0])
    if (leader === NO_NODE) {
      this.#take(noLeader)
      return
    }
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
      offsets: this.#offsets.slice(sent).map(offset => offset - first),
    } as const
    this.#commands.track<Reply>(
      end =>
        ports.forwarder.pipeline(caller, leader, pipeline, false, reply =>
          ports.clock.soon(() => end(reply)),
        ),
      reply => this.#take(reply),
    )
  }

  #take(reply: Reply): void {
    const outcome = isError(reply) ? null : outcomeOf(reply)
    const error = isError(reply) ? reply : noLeader
    // A refusal of the repetition does not tell what became of the first attempt.
    for (const each of outcome?.replies ?? [])
      this.#replies.push(this.#isInDoubt && isError(each) ? inDoubt : each)
    this.#isInDoubt ||= outcome?.isInDoubt ?? error.text.startsWith('INDOUBT')
    const mayRepeat = isFailover(error) && (!this.#isInDoubt || this.#producer !== undefined)
    const hasTime = this.#commands.mayRetry(this.#since)
    if (this.#replies.length < this.#all.length && mayRepeat && hasTime)
      this.#commands.after(RETRY_MS, () => this.send())
    else
      this.#done(this.#all.map((_, i) => this.#replies[i] ?? (this.#isInDoubt ? inDoubt : error)))
  }
}
