// What Slotcast must know of a command beyond the flags of Redis. Its row in an info-table.ts names them.
//
// Traits marked "replicated" decide what a script is charged, and so where it is stopped. Every replica must agree on
// them: those of a released command change only with a level (base/level.ts).

export const TRAITS = [
  // For estimates of work and memory (cost/work.ts).
  /** Replicated. Makes a set or a sorted set out of others (cost/zset-work.ts). */
  'combinesSets',
  /** Replicated. Reads the strings of all its keys, and writes at most to the first. */
  'combinesStrings',
  /** Replicated. Adds about as many bytes as it reads: the value of its first key, or what it combines. */
  'copies',
  /** Replicated. Does delivery tasks in a stream with settings, and may do the same ones each time it is repeated. */
  'doesTasks',
  /** Replicated. Its reply shows how many elements it has visited, so a script needs no estimate for it. */
  'replyShowsWork',
  /** Replicated. Copies its string only if a reply shares it, for which a script has paid already. */
  'writesInPlace',
  /** Replicated. Matches keys or members with a pattern, for which a script pays by its length. */
  'isScan',
  /** Replicated. May add a group, a consumer or a copy of a key, which take more memory than its words. */
  'addsObjects',
  /** May give a stream settings, so that later commands of a transaction do tasks. */
  'givesSettings',
  /** Stops reading when the reply to the whole transaction is full. */
  'stopsWhenFull',
  /** May leave a number of very many digits that its words do not show. */
  'makesHugeNumbers',
  /** A write of a few bytes that may take as long as a script, so applying pauses after it. */
  'isSlowWrite',

  // For the broker.
  /** Replicated, through a script's rights. Returns stored data, although the flags of its keys do not say so. */
  'revealsData',
  /** Changes no shard, but CLIENT PAUSE WRITE and MONITOR treat it as a write. */
  'publishes',
  /** Only gives up what the client has. Quotas never refuse it, or a pool would hand on a connection within MULTI. */
  'givesUp',
  /** Tells the leader of running workers, which it notes outside the log (broker/jobs/running-workers.ts). */
  'announcesWorkers',
  /** Is forwarded only within a pipeline, which has a session on the leader for as long as it runs. */
  'needsSession',
  /** Is never forwarded: it concerns the client's connection, or only the node that the client has connected to. */
  'needsConnection',
] as const

export type Trait = (typeof TRAITS)[number]

/** A trait that a command lacks is absent. */
export type CommandTraits = { readonly [T in Trait]?: true }
