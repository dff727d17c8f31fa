// Lets the reads that may be partial go on while a shard of their queue is down, and names that shard in errors.

import { canHavePartitions, PARTITIONS_MAX, partitionKeysOf } from '../../base/partitions.ts'
import { slotOf } from '../../base/slot.ts'
import { type Ms, NO_NODE, type ShardId } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { latin1Of } from '../../machine/stream/jobs/queue-settings.ts'
import { LEADER_TIMEOUT_MS } from '../forwarding/leader-retry.ts'
import { unanswered } from '../forwarding/refusals.ts'
import { type Done, isFailover, type JobCommands, type Word } from './commands.ts'
import { Layout } from './layout.ts'

/** A leader that hangs gets little more time than the search for one. */
export const ANSWER_MS: Ms = LEADER_TIMEOUT_MS + 500
export const silent = unanswered('the leader has not answered in time', true)

export type MissingPartition = { readonly index: number; readonly shard: ShardId }

/** The shards that have not answered one call. */
export class Outage {
  readonly #commands: JobCommands
  readonly #errors = new Map<ShardId, ErrorReply>()

  constructor(commands: JobCommands) {
    this.#commands = commands
  }

  shardOf(key: string): ShardId {
    return this.#commands.ports.ownerOf(slotOf(Buffer.from(key)))
  }

  /** An error that says that the leader of `key` is out of reach gets the number of its shard. */
  named<T>(key: string, outcome: T | ErrorReply): T | ErrorReply {
    if (!isError(outcome) || !isFailover(outcome)) return outcome
    return { ...outcome, ...fail(`${outcome.text} (shard ${this.shardOf(key)} does not answer)`) }
  }

  /** Runs a read on `key` once. The call waits for an election only until it has met one shard that is down. */
  read(key: string, words: readonly Word[], done: Done<Reply>): void {
    const commands = this.#commands
    const shard = this.shardOf(key)
    const [earlier] = this.#errors.values()
    const hasNoLeader = commands.ports.directory.leaderOf(shard) === NO_NODE
    const known = this.#errors.get(shard) ?? (hasNoLeader ? earlier : undefined)
    if (known !== undefined) {
      commands.soon(() => done(known))
      return
    }
    const end = (reply: Reply): void => {
      cancelRead()
      cancelTimer()
      if (isError(reply) && isFailover(reply)) this.#errors.set(shard, reply)
      done(reply)
    }
    const cancelRead = commands.run(words, end)
    const cancelTimer = commands.after(ANSWER_MS, () => end(silent))
  }

  /**
   * Runs `attempt` on `layout`. A node that knows no list takes a queue for plain, and the shard of its name may be
   * down. Then `attempt` runs again, on the partitions that this node has seen.
   */
  onPartitions<T>(
    layout: Layout,
    attempt: (layout: Layout, done: Done<T>) => void,
    done: Done<T>,
  ): void {
    const end: Done<T> = outcome => done(this.named(layout.name, outcome))
    attempt(layout, outcome => {
      const isDown = layout.partitions === 0 && isError(outcome) && isFailover(outcome)
      const count = isDown ? this.#partitionsSeen(layout.name) : 0
      if (count === 0) end(outcome)
      else attempt(new Layout(layout.name, count), end)
    })
  }

  /** The count in the key of any partition that a replica on this node has, or 0. Writes must not rely on it. */
  #partitionsSeen(name: string): number {
    const { ports, caller } = this.#commands
    const queue = latin1Of(name)
    const isHere = (key: string): boolean => ports.localValue(key, caller.database) !== null
    if (!canHavePartitions(queue) || isHere(queue)) return 0
    for (let count = 1; count <= PARTITIONS_MAX; count += 1)
      if (partitionKeysOf(queue, count).some(isHere)) return count
    return 0
  }
}
