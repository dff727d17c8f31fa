// The shape of a command: data for the table, functions for its meaning.
//
// To add a command on a shard's data (broker/commands/ has those that a node answers itself):
//
//   1. Write its row in the commands/info-table.ts of its type, such as stream/commands/, or of keys/ for any type.
//      commands/command-info.ts explains the format.
//   2. Name its traits in that row (commands/traits.ts): combinesSets, combinesStrings, copies, doesTasks,
//      replyShowsWork, writesInPlace, isScan, addsObjects, givesSettings, stopsWhenFull, makesHugeNumbers,
//      isSlowWrite, revealsData.
//   3. Write it in the same folder with `command()`, and see that commands/table.ts lists it. Give it `apply` or
//      `query`, never both, and a `level`: released builds do not know it.
//   4. If it can wait, return Wait when it finds nothing, also when it runs again.
//   5. If it visits elements that it does not name, estimate that in WORK (cost/work.ts). A write that reads old
//      entries of a stream needs a `forecast`.
//   6. If it asks all shards or belongs in the audit log, add it to the broker's FAN_OUTS or AUDITED.
//   7. Record its transcript under test/compat/conformance/.

import type { Argv } from '../base/argv.ts'
import type { Clock } from '../base/clock.ts'
import type { Level } from '../base/level.ts'
import type { Stall } from '../base/stall.ts'
import type { Ms } from '../base/types.ts'
import type { Wait } from '../base/wait.ts'
import type { CommandTraits } from './commands/traits.ts'
import type { Keyspace } from './keys/keyspace.ts'
import type { Prng } from './prng.ts'
import type { ErrorReply, Reply } from './replies/reply.ts'
import type { ReplyRoom } from './replies/reply-room.ts'
import type { DeliveryCounters } from './stream/delivery/counters.ts'
import type { Calendar } from './stream/delivery/recurrence.ts'
import type { Removals } from './stream/extents/removals.ts'
import type { Stream } from './stream/stream.ts'

export type CommandFlag =
  | 'write'
  | 'readonly'
  | 'denyoom'
  | 'admin'
  | 'noscript'
  | 'blocking'
  | 'asking'
  | 'loading'
  | 'stale'
  | 'fast'
  | 'no_auth'
  | 'allow_busy'
  | 'movablekeys'
  | 'no_multi'
  | 'no_async_loading'
  | 'skip_slowlog'
  | 'touches_arbitrary_keys'
  | 'pubsub'
  | 'may_replicate'
  | 'no_mandatory_keys'

/** How one key specification finds its keys (Redis' "key specs"). */
export type KeySpec = {
  /** RW, RO, OW, RM and access, update, insert, delete; NOT_KEY: a sharded channel, which also has a slot. */
  readonly flags: readonly string[]
  /** `startFrom` is what COMMAND shows. The search itself knows the options before the keyword. */
  readonly begin:
    | { readonly index: number }
    | { readonly keyword: string; readonly startFrom: number }
  /**
   * `last` counts from the first key, or from the end if negative. `limit` n: the keys are 1/n of the
   * remaining words.
   */
  readonly find:
    | { readonly last: number; readonly step: number; readonly limit: number }
    /** The first word is the number of keys that follow. */
    | 'counted'
    /** The same, but a value follows each key. */
    | 'counted-pairs'
}

/** The circumstances in which a command runs. */
export type ApplyContext = {
  /** The cluster's time, which the leader wrote into the entry; for a query this node's own. Unix ms. */
  readonly now: Ms
  /** The level of the entry (base/level.ts, first-release.ts). From DELIVERY_LEVEL on it never falls. */
  readonly level: Level
  /** Only for a read, whose `level` may be that of the build: the level of its entry, or else of the cluster. */
  readonly clusterLevel?: Level
  /** When the shard's leader began, Unix ms (delivery/election.ts). */
  readonly electedAt: Ms
  /** The last stall of that leader, if any. */
  readonly stall?: Stall | undefined
  /** Only the node that proposed the entry counts; null: this is another one. */
  readonly counters: DeliveryCounters | null
  /** False on followers, where the reply is discarded: commands skip its expensive parts. */
  readonly asked: boolean
  /** The only source of random numbers. The same on every replica while an entry is applied. */
  readonly prng: Prng
  /** False in transactions: a command that would wait answers as if its timeout were over. */
  readonly blocks: boolean
  /** The command has waited and runs again. It keeps waiting if none of its keys has what it needs. */
  readonly again: boolean
  /** The reply becomes part of the state (a producer's), so it must be the same on every replica. */
  readonly kept: boolean
  /** Limits the size of a query's reply. When it is spent, the query stops and the machine answers an error. */
  readonly room: ReplyRoom
  /**
   * Limits what a command may remove from the state and return, the same on all replicas. Without
   * room nothing is removed: the node disconnects clients whose replies are too large.
   */
  readonly taking: ReplyRoom
}

/** What a forecast knows of the circumstances. */
export type Forecasting = Pick<ApplyContext, 'now' | 'asked'> & {
  readonly taking: Pick<ReplyRoom, 'left'>
  /** By stream, for the commands of a batch that are all judged by the state before it. */
  readonly removals?: Map<object, Removals>
}

/** About what a read takes from extents. */
export type Replay = {
  /** Those that it reads from disk. */
  readonly streams: readonly Stream[]
  readonly group: string | null
  readonly entries: number
  /** As `replyBytes` counts them. */
  readonly bytes: number
  /** The limit that its reply gets while it is paced. Absent: it stays whole. */
  readonly bytesMax?: number | undefined
}

/** What a command adds to a key, for commands that wait there. */
export type Feed = {
  /** The key, as latin1 text. */
  readonly key: string
  /** How many elements it adds, and so how many waiters it may serve. */
  readonly count: number
  /** The queue (blocking-queues.ts) that it may serve, or which of them. */
  readonly queue: string | ((queue: string) => boolean)
}

/** What the table, COMMAND, the docs and the gate know of a command. */
export type CommandInfo = CommandTraits & {
  /** Full name in lower case; subcommands as `xgroup|create`. */
  readonly name: string
  /** Number of words, the name included; negative: at least that many. */
  readonly arity: number
  readonly flags: readonly CommandFlag[]
  /** ACL categories without the `@` that do not follow from the flags and the group (`categoriesOf`). */
  readonly categories?: readonly string[]
  readonly keys: readonly KeySpec[]
  readonly since: string
  readonly group:
    | 'stream'
    | 'list'
    | 'set'
    | 'string'
    | 'bitmap'
    | 'hyperloglog'
    | 'hash'
    | 'sorted-set'
    | 'generic'
    | 'connection'
    | 'server'
    | 'cluster'
    | 'transactions'
    | 'pubsub'
    | 'scripting'
  readonly summary: string
  readonly complexity: string
  readonly tips?: readonly string[]
  /** Positions of keys that options name, which `keys` cannot describe. The command may write to them. */
  moreKeys?(argv: Argv): readonly number[]
  /** Which arguments are secret: logs and monitors must not show them. Absent: none. */
  readonly hides?: (args: readonly string[]) => (arg: number) => boolean
  readonly subcommands?: ReadonlyMap<string, CommandSpec>
}

/** All ACL categories without the `@`, in Redis' order. Those of missing data types have no commands. */
export const CATEGORIES = [
  'keyspace',
  'read',
  'write',
  'set',
  'sortedset',
  'list',
  'hash',
  'string',
  'bitmap',
  'hyperloglog',
  'geo',
  'stream',
  'pubsub',
  'admin',
  'fast',
  'slow',
  'blocking',
  'dangerous',
  'connection',
  'transaction',
  'scripting',
]

/** The ACL category of each group. Generic commands that read or write are in `keyspace`. */
const GROUP_CATEGORIES: Readonly<Partial<Record<CommandInfo['group'], string>>> = {
  stream: 'stream',
  list: 'list',
  set: 'set',
  string: 'string',
  bitmap: 'bitmap',
  hyperloglog: 'hyperloglog',
  hash: 'hash',
  'sorted-set': 'sortedset',
  connection: 'connection',
  transactions: 'transaction',
  scripting: 'scripting',
}
const FLAG_CATEGORIES: Readonly<Record<string, readonly string[]>> = {
  write: ['write'],
  readonly: ['read'],
  admin: ['admin', 'dangerous'],
  pubsub: ['pubsub'],
  blocking: ['blocking'],
}

/** The ACL categories of a command, in Redis' order. As in Redis, most follow from the flags and the group. */
export function categoriesOf(info: CommandInfo): readonly string[] {
  const { flags, group, subcommands, categories = [] } = info
  const all = new Set(categories)
  all.add(flags.includes('fast') ? 'fast' : 'slow')
  if (subcommands === undefined) all.add(GROUP_CATEGORIES[group] ?? '')
  for (const flag of flags) for (const category of FLAG_CATEGORIES[flag] ?? []) all.add(category)
  // SORT has the categories of the types that it reads instead.
  if (group === 'generic' && !all.has('list') && (all.has('read') || all.has('write')))
    all.add('keyspace')
  // The right to read gives no right to run scripts.
  if (group === 'scripting') all.delete('read')
  return CATEGORIES.filter(category => all.has(category))
}

/**
 * What a command of the state machine does.
 *
 * `parse` does not see the state. It runs at the broker, so that a mistake costs no log entry, and
 * again before `apply` on every replica. What it returns for `apply` is used at once: it may point
 * into the Argv's buffer and may be the same object each time. What it returns for `query` must own
 * its memory, because a query may run again after a wait. Errors that depend on the state come from
 * `apply` or `query`.
 */
export interface CommandFunctions<A> {
  parse?(argv: Argv): A | ErrorReply
  /**
   * How many of the first words `parse` has used, the name included. For a command with as many words, of which these
   * are the same, it returns the same. Absent: it may use all, or it returns the Argv itself and uses none.
   * repeat-parser.ts relies on it.
   */
  parsedWords?(args: A, argv: Argv): number
  /** The level that the cluster needs for these words. The broker refuses them below it. Absent: the first. */
  level?(argv: Argv): Level
  /** As builds below JOBS_LEVEL parse it. Scripts of those levels must get the same errors on every replica. */
  parseBeforeJobs?(argv: Argv): A | ErrorReply
  /** Like `parseBeforeJobs`, for builds below SHARED_QUEUES_LEVEL. */
  parseBeforeSharedQueues?(argv: Argv): A | ErrorReply
  /** Like `parseBeforeJobs`, for builds below TABLE_LEVEL. */
  parseBeforeTables?(argv: Argv): A | ErrorReply
  /** The error for these words where there are slots, and so only one database; null or absent: it may run. */
  withSlots?(argv: Argv): ErrorReply | null
  /** See `CommandInfo`. */
  moreKeys?(argv: Argv): readonly number[]
  /** See `CommandInfo`. */
  readonly hides?: (args: readonly string[]) => (arg: number) => boolean
  /**
   * Returns the command with what only a leader may compute, or an error; null: no change. Called before the command is
   * proposed or queued.
   */
  prepared?(
    args: A,
    argv: Argv,
    calendar: Calendar,
    clock: Pick<Clock, 'now'>,
  ): Argv | ErrorReply | null
  /**
   * Returns the command without the optional data that there is no room for; null: no change. Called before the command
   * is proposed or queued.
   */
  lean?(argv: Argv, shortage: () => Shortage | null): Argv | null
  /**
   * The bytes that the command stores for a job that has to finish. A full disk takes them from the upper part of its
   * reserve (control/disks/full-disks.ts). Called only then. Null: `denyoom` decides, as for other commands.
   */
  stores?(state: Keyspace, argv: Argv): number | null
  /**
   * Returns the command with a limit of about `bytes` for its reply, if it has none and the client can
   * fetch the rest later; null: no change. Called before the command is proposed, so that all replicas
   * see the limit. A read gets one only while it is paced.
   */
  bounded?(args: A, argv: Argv, bytes: number): Argv | null
  /** Asks for what `apply` will read of extents (stream/extents/forecasts.ts). Absent: nothing. */
  forecast?(state: Keyspace, argv: Argv, at: Forecasting, args: A): void
  /** What it would read of extents, if that gives way to other clients (broker/replays). */
  replays?(state: Keyspace, args: A): Replay | null
  /** False: `forecast` would ask for nothing. It spares a frequent command the attempt. */
  mayRead?(state: Keyspace, argv: Argv, args: A): boolean
  /**
   * Changes the state, which is the selected database. Runs on every replica, so it must be deterministic: time and
   * random numbers come from `at`.
   */
  apply?(state: Keyspace, args: A, at: ApplyContext): Reply | Wait
  /**
   * How it would wait if it ran now; null: it would be answered, or change something. The leader may then let it wait
   * without a log entry.
   */
  waits?(state: Keyspace, args: A, now: Ms): Wait | null
  /** The commands whose rights a user needs for this one, in place of a right of its own. */
  standsFor?(argv: Argv): readonly Argv[]
  /** Rewrites the command for a companion key that it also uses, so that rights are checked on both. Null: none. */
  onCompanion?(argv: Argv): Argv | null
  /** Positions of patterns that name keys to read. A user needs the right to read all keys for them. */
  keyPatterns?(argv: Argv): readonly number[]
  /**
   * Most bytes that it adds although they are not among its words, such as the zeros before an offset.
   *
   * @param level of its entry; absent: the first
   */
  expands?(argv: Argv, level?: Level): number
  /** Whether what it adds exists already: then it is allowed when memory or disk is full. Changes nothing. */
  isThere?(state: Keyspace, argv: Argv, level: Level): boolean
  /** The keys to which it adds data unless it fails. Commands that wait for them run right after it. */
  feeds?(argv: Argv): readonly Feed[]
  /** Commands that return what it removed, by its reply; absent: nothing is lost if its client has left. */
  putsBack?(args: A, reply: Reply): readonly Argv[]
  /** Whether `query` would find nothing now, and wait. It does not count as a use of the keys. */
  wouldWait?(state: Keyspace, args: A): boolean
  /** Reads the state, on the leader or, after READONLY, on a follower. */
  query?(state: Keyspace, args: A, at: ApplyContext): Reply | Wait
}

export type CommandSpec<A = unknown> = CommandInfo & CommandFunctions<A>

export function isError(value: unknown): value is ErrorReply {
  return (
    typeof value === 'object' && value !== null && (value as { kind?: unknown }).kind === 'error'
  )
}

/** `full`: there is no room for optional data; `groups`: there is none in groups, whose memory cannot move to disk. */
export type Shortage = 'full' | 'groups'
