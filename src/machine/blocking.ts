// The rules of blocking commands: which changes may serve those that wait, and how many of them.
//
// The leader's replica asks for them (replica/ports.ts). Nothing here changes the state. All keys are qualified
// (base/database.ts).

import type { Argv } from '../base/argv.ts'
import { bareKey, databaseOf, qualifiedKey } from '../base/database.ts'
import { optionAt } from '../base/read-options.ts'
import type { Ms } from '../base/types.ts'
import type { Wait } from '../base/wait.ts'
import {
  groupOfQueue,
  groupQueue,
  isPeekQueue,
  isStreamQueue,
  LIST_QUEUE,
  LOCAL_PEEKER,
  ZSET_QUEUE,
} from './blocking-queues.ts'
import { type CommandSpec, type Feed, isError } from './command.ts'
import { machineTable } from './commands/table.ts'
import type { Keyspace } from './keys/keyspace.ts'
import type { AnyValue } from './keys/value-types.ts'
import type { Reply } from './replies/reply.ts'
import { isLastAck } from './stream/commands/xack.ts'
import { peekHint, readerOf } from './stream/commands/xreadgroup.ts'
import { servableOf } from './stream/delivery/allowance.ts'

const NO_FEEDS: readonly Feed[] = []
const NO_COMMANDS: readonly Argv[] = []

export class Blocking {
  readonly #keyspace: Keyspace

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  #peek(key: string): AnyValue | null {
    return this.#keyspace.database(databaseOf(key)).peek(bareKey(key))
  }

  /** Keys (latin1) that changed since the last call in a way that may end a wait; `all`: any key may have. */
  takeReadyKeys(): readonly string[] | 'all' {
    return this.#keyspace.shared.touched.take()
  }

  /** How many commands had run when `key`, one of those taken last, changed. Compares with `Wait.seen`. */
  changedAt(key: string): number {
    return this.#keyspace.shared.touched.changeOf(key)
  }

  /** The most commands of `queue` on `key` that can be served now, or told that their wait is over. */
  servable(key: string, queue: string, now: Ms): number {
    const value = this.#peek(key)
    if (queue === LIST_QUEUE) return value?.type === 'list' ? value.length : 0
    if (queue === ZSET_QUEUE) return value?.type === 'zset' ? value.size : 0
    const name = groupOfQueue(queue)
    if (value?.type !== 'stream' || name === null) return Number.POSITIVE_INFINITY
    const group = value.groups.get(name)
    // Where the group is gone, all of its readers are told so.
    return group === undefined
      ? Number.POSITIVE_INFINITY
      : servableOf(value, group, Math.floor(now))
  }

  /** Whether `argv` reads `key` for a consumer that is at its PREFETCH. Any change of that touches the key. */
  withholds(key: string, argv: Argv): boolean {
    const value = this.#peek(key)
    if (value?.type !== 'stream' || value.groups.managed.length === 0) return false
    const reader = readerOf(argv)
    const group = reader === null ? undefined : value.groups.get(reader.group)
    if (reader === null || group === undefined) return false
    const prefetch = group.management?.settings.prefetch ?? 0
    return prefetch > 0 && (group.consumer(reader.consumer)?.pendingCount ?? 0) >= prefetch
  }

  takesHints(queue: string): boolean {
    return isPeekQueue(queue)
  }

  asksHint(argv: Argv): 'local' | 'remote' | null {
    const mayPeek =
      argv.count > 0 && argv.is(0, 'XREADGROUP') && optionAt(argv, 'PEEK', argv.count) > 0
    const reader = mayPeek ? readerOf(argv) : null
    if (!reader?.peeks) return null
    return reader.consumer === LOCAL_PEEKER ? 'local' : 'remote'
  }

  hint(key: string, count: number): Reply {
    return peekHint(bareKey(key), count)
  }

  /** Whether commands of `queue` are also answered when their key is gone. */
  endsWithKey(queue: string): boolean {
    return isStreamQueue(queue)
  }

  /** How `argv` would wait if it ran now, without any change of the state; null: it must run. */
  waits(argv: Argv, clock: { now(): Ms }): Wait | null {
    // A transaction never waits.
    if (argv.count === 0) return null
    const spec = machineTable.find(argv)
    if (isError(spec) || spec.waits === undefined) return null
    const args = spec.parse?.(argv)
    if (isError(args)) return null
    const wait = spec.waits(this.#keyspace.database(argv.database), args, Math.floor(clock.now()))
    wait?.madeIn(argv.database, this.#keyspace.shared.changeNumber)
    return wait
  }

  rejoins(argv: Argv): { readonly key: string; readonly queue: string } | null {
    if (!isLastAck(this.#keyspace.database(argv.database), argv)) return null
    return { key: qualifiedKey(argv.database, argv.key(1)), queue: groupQueue(argv.key(2)) }
  }

  /** What `argv` adds to lists, sorted sets and streams if it is not refused. */
  feeds(argv: Argv): readonly Feed[] {
    // What a transaction adds is handed out once it is applied as a whole.
    if (argv.count === 0) return NO_FEEDS
    const spec = machineTable.find(argv)
    const feeds = isError(spec) ? NO_FEEDS : (spec.feeds?.(argv) ?? NO_FEEDS)
    if (argv.database === 0) return feeds
    return feeds.map(feed => ({ ...feed, key: qualifiedKey(argv.database, feed.key) }))
  }

  /** The commands that put back what `argv` took, by its reply, for a client that had left. */
  putsBack(argv: Argv, reply: Reply): readonly Argv[] {
    const spec = machineTable.find(argv)
    if (isError(spec) || spec.putsBack === undefined) return NO_COMMANDS
    const args = spec.parse?.(argv)
    return isError(args) ? NO_COMMANDS : putBackCommands(spec, args, reply, argv)
  }
}

/** The commands that put back what a pop took, in the database of that pop. */
export function putBackCommands(
  spec: CommandSpec,
  args: unknown,
  reply: Reply,
  { database }: Argv,
): readonly Argv[] {
  const commands = spec.putsBack?.(args, reply) ?? NO_COMMANDS
  for (const command of commands) command.database = database
  return commands
}
