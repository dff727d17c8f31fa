// Every hard limit, with its unit and its reason. Relations between them are asserted at load time.
//
// A hard limit is part of a format or of a bound that other code relies on. Limits that an operator
// may change are in config/table.ts.

import { assert } from './assert.ts'

const KiB = 1024
const MiB = 1024 * KiB

export const limits = {
  /** One bulk string of a command. Larger values belong in an object store. */
  valueBytesMax: 16 * MiB,
  /** Longest key. Redis allows 512 MiB. Keys are copied into every log entry and snapshot, so they are bounded here. */
  keyBytesMax: 64 * KiB,
  /** One command with all its arguments, in wire format. Fits one Raft entry. */
  commandBytesMax: 32 * MiB,
  /** Arguments of one command. */
  argsMax: 1 << 20,
  /** Arguments of a command that the broker answers itself. It handles them in one go, which takes 100 ms at most. */
  nodeCommandArgsMax: 1 << 16,
  /** Arguments of a command for which each is expensive: names of settings or commands, and filters. */
  costlyWordsMax: 1024,
  /** A line with a count, and an inline command (Redis: PROTO_INLINE_MAX_SIZE). */
  inlineBytesMax: 64 * KiB,
  /** Commands of one Raft entry. */
  entryCommandsMax: 65_536,
  /** Size at which a turn seals an entry and begins the next. A single command may be larger. */
  entryBytesSoftMax: 1 * MiB,
  /** One Raft entry. Bounds every allocation when entries are decoded. */
  entryBytesMax: 34 * MiB,
  /** Commands between MULTI and EXEC. The entry counts them as one command. */
  transactionCommandsMax: 1 << 20,
  /** Size of a transaction's commands in wire format. A session keeps them until EXEC, and one entry carries them. */
  transactionBytesMax: 30 * MiB,
  /**
   * The leader's estimate, in ms, of the work for one transaction beyond the fixed cost per command.
   * Meanwhile the shard serves no other client on any replica.
   */
  transactionWorkMsMax: 1_000,
  /**
   * Members that one ZUNION, ZINTER, ZDIFF, their kin for sets or ZRANGESTORE copies or looks up. It takes about
   * as long as the longest transaction. Replicas refuse by it, so it changes only with a level.
   */
  combinedMembersMax: 500_000,
  /** The bytes of these members, or of the strings that one command combines. */
  combinedBytesMax: 64 * MiB,
  /** Keys that one SUNION, SINTER or SDIFF names. 200,000 of them held a node for over 100 ms. */
  combinedSetsMax: 50_000,
  /** Elements and keys that one SORT reads. So many take about half a second. It changes only with a level. */
  sortReadsMax: 250_000,
  /** Operations of one BITFIELD. They take about 10 ms. */
  bitFieldsMax: 4096,
  /** Keys that one session watches. Every replica looks each of them up when it applies EXEC. */
  watchedKeysMax: 4096,
  /** Size of the watched keys with their metadata. They are sent with the transaction. */
  watchedBytesMax: 1 * MiB,
  /** Memory for the keys that clients of one node track. Beyond, the oldest keys are invalidated. */
  trackedBytesMax: 64 * MiB,
  /** Memory for the invalidations of one client in one turn. Beyond, one message invalidates all its keys. */
  invalidationBytesMax: 8 * MiB,
  /** A prefix of CLIENT TRACKING. Each change of a key takes one lookup for each length that is in use. */
  prefixBytesMax: 256,
  /** Prefixes of one client. Each new one is compared with all others. */
  clientPrefixesMax: 256,
  /** Prefixes of all clients of a node. They take about 40 MiB. */
  nodePrefixesMax: 65_536,
  /** Name of a client or of its library. Kept while it is connected, and part of each line of CLIENT LIST. */
  clientNameBytesMax: 1 * KiB,
  /** A password. It is hashed before anybody has logged in. */
  passwordBytesMax: 4 * KiB,
  /** Name of a user. */
  userNameBytesMax: 1 * KiB,
  /** The rules of one user as text, and those of one ACL SETUSER. Every node keeps and reads them. */
  userRulesBytesMax: 64 * KiB,
  /** Selectors of one user. Each may be asked for each command. */
  userSelectorsMax: 64,
  /**
   * Patterns of one user for keys, channels and first words. One with wildcards before its end counts as 16 for each 32
   * characters that it has.
   */
  userPatternsMax: 512,
  /** Comparisons of the keys of one command with the patterns of its user: some 100 ms. */
  rightsStepsMax: 5_000_000,
  /** A change of users as an entry of the log. Removing many users takes several. */
  userChangeBytesMax: 1 * MiB,
  /** Name of a channel. The `__keyspace@0__:` channel of the longest key fits. */
  channelBytesMax: 64 * KiB + 64,
  /** A pattern of PSUBSCRIBE. The time to match one name grows with it. */
  patternBytesMax: 1 * KiB,
  /** A pattern of KEYS and SCAN. Each part between two `*` is bounded by `patternBytesMax`, which bounds matching. */
  keyPatternBytesMax: 128 * KiB,
  /**
   * Approximate nanoseconds that one command or transaction may search long texts for patterns. Scripts and FILTER
   * obey it, so it changes only with a level.
   */
  matchWorkMax: 200_000_000,
  /** Subscriptions of one client, to channels, sharded channels and patterns. */
  subscriptionsPerClientMax: 1 << 18,
  /** Different channels and patterns on a node. All peers keep a list of them. */
  subscribedNamesMax: 1 << 20,
  /** A lease, a delay, a TTL and the like: 100 years. Sums of times stay exact in a number. */
  durationMsMax: 100 * 365 * 24 * 60 * 60 * 1000,
  /** A time stamp that is further ahead was made by a wrong clock, and is made anew. */
  futureMsMax: 60_000,
  /** Failures, moved entries and deletions of one command, and of all alarms of one log entry. */
  deliveryTasksMax: 1_000,
  /** The bytes that these tasks copy or search. The last task may exceed it. */
  deliveryBytesMax: 4 * MiB,
  /** Entries of one XADDMANY. With ids, they hold a shard for about 10 ms. */
  batchEntriesMax: 1_000,
  /** Managed groups of one stream. Its alarm looks at each of them. */
  managedGroupsMax: 1_000,
  /** Entries that ORDERBY has passed over in one group. */
  heldEntriesMax: 1_000_000,
  /** Recurring entries of one stream. A snapshot copies their list in one step. */
  recurringEntriesMax: 10_000,
  /** The fields of a recurring entry in wire format. Each occurrence copies them twice, without a request. */
  recurringBytesMax: 1 * MiB,
  /** Runs of redriven entries that a stream remembers. A snapshot copies their list in one step. */
  redrivesMax: 10_000,
  /** The texts of SCRIPT LOAD that a shard keeps, and a node's cache. Every snapshot has them. */
  loadedScriptsBytesMax: 32 * MiB,
  /** The texts of EVAL that are kept for EVALSHA, as in Redis, and their bytes. */
  evaluatedScriptsMax: 500,
  evaluatedScriptsBytesMax: 16 * MiB,
  /** Chunk of a snapshot, on disk and between nodes. */
  snapshotChunkBytes: 256 * KiB,
  /** A forwarded command, or its reply. The largest command fits, and so does the stream entry that it adds. */
  forwardedBytesMax: 34 * MiB,
  /** Voters of a shard. */
  votersMax: 7,
  /** Shards of a cluster. */
  shardsMax: 1024,
} as const

assert(limits.valueBytesMax < limits.commandBytesMax, 'a value must fit a command')
assert(limits.keyBytesMax + 64 <= limits.channelBytesMax, 'every key has a channel of its own')
assert(
  limits.transactionBytesMax + limits.watchedBytesMax < limits.commandBytesMax,
  'a transaction must fit where a command does',
)
assert(
  limits.commandBytesMax + limits.entryBytesSoftMax < limits.entryBytesMax,
  'a command must fit an entry that was begun',
)
