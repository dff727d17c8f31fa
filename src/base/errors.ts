// The table of all errors, and the class for operational errors.
//
// There are three kinds of errors. A client's mistake is an error Reply (a value). A failure of the
// environment is an OperationalError. A bug is a failed `assert`. One row serves both protocols: it
// has the first word for RESP clients and the status for gRPC clients.

import { assert } from './assert.ts'

type ErrorRow = {
  /** First word of the RESP error. */
  readonly word: string
  /** Start of the whole error text, for a row that covers only some errors of a word. The first match counts. */
  readonly text?: string
  /** Recognises texts that begin differently. `text` then only shows them in the manual. */
  readonly matches?: RegExp
  /** Name of the gRPC status. */
  readonly grpc: GrpcStatus
  readonly retry: Retry
  /** What a client should do. Absent: no client sees this error. */
  readonly advice?: string
}

/**
 * What happens when a client repeats the same call.
 *
 * later: it may succeed after a while.
 * elsewhere: it may succeed at another node.
 * useless: it fails until the call or the data changes.
 * unknown: it may take effect twice, because the first call may have been executed.
 */
export type Retry = 'later' | 'elsewhere' | 'useless' | 'unknown'

export type GrpcStatus =
  | 'INVALID_ARGUMENT'
  | 'FAILED_PRECONDITION'
  | 'OUT_OF_RANGE'
  | 'NOT_FOUND'
  | 'ALREADY_EXISTS'
  | 'PERMISSION_DENIED'
  | 'UNAUTHENTICATED'
  | 'ABORTED'
  | 'UNAVAILABLE'
  | 'RESOURCE_EXHAUSTED'
  | 'UNKNOWN'
  | 'INTERNAL'
  | 'UNIMPLEMENTED'
  | 'DATA_LOSS'

const WAIT = 'Wait as long as RetryInfo says, then retry with backoff.'

/** gRPC clients see the keys as the `reason` of ErrorInfo and of the message Error. */
export const ERROR_TABLE = {
  MOVED: {
    word: 'MOVED',
    grpc: 'FAILED_PRECONDITION',
    retry: 'elsewhere',
    advice:
      'Ask the node named in the message and in SlotMoved, and remember it for the whole range.',
  },
  ASK: {
    word: 'ASK',
    grpc: 'FAILED_PRECONDITION',
    retry: 'elsewhere',
    advice: 'Ask the named node, for this command only.',
  },
  READONLY: {
    word: 'READONLY',
    grpc: 'FAILED_PRECONDITION',
    retry: 'elsewhere',
    advice: 'The node leads no shard, or a load of keys is open. Ask other nodes.',
  },
  MASTERDOWN: {
    word: 'MASTERDOWN',
    grpc: 'UNAVAILABLE',
    retry: 'elsewhere',
    advice:
      'In a cluster without slots, this follower cannot reach the leader. The command has had no effect.',
  },
  INPROG: {
    word: 'INPROG',
    grpc: 'UNAVAILABLE',
    retry: 'later',
    advice: 'SENTINEL FAILOVER came during an election.',
  },
  NOGOODSLAVE: {
    word: 'NOGOODSLAVE',
    grpc: 'FAILED_PRECONDITION',
    retry: 'later',
    advice: 'SENTINEL FAILOVER found no follower that is up and active.',
  },
  NOQUORUM: {
    word: 'NOQUORUM',
    grpc: 'UNAVAILABLE',
    retry: 'later',
    advice: 'This node cannot reach enough nodes to elect a leader.',
  },
  NOTBUSY: {
    word: 'NOTBUSY',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice: 'No script is running on this node.',
  },
  UNKILLABLE: {
    word: 'UNKILLABLE',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice: 'The script runs on every replica of its shard, and stops at its limit on work.',
  },
  CLUSTERDOWN: {
    word: 'CLUSTERDOWN',
    grpc: 'UNAVAILABLE',
    retry: 'later',
    advice: `No leader is known for the slot, as during an election. ${WAIT}`,
  },
  LOADING: {
    word: 'LOADING',
    grpc: 'UNAVAILABLE',
    retry: 'later',
    advice: `The node is still starting, or keys are being loaded. ${WAIT}`,
  },
  UNBLOCKED: {
    word: 'UNBLOCKED',
    grpc: 'UNAVAILABLE',
    retry: 'later',
    advice:
      'The wait was ended, usually because the node lost its leadership and knows no other leader. Nothing was taken. Retry.',
  },
  QUOTA: {
    word: 'TRYAGAIN',
    text: 'TRYAGAIN the quota of user ',
    grpc: 'RESOURCE_EXHAUSTED',
    retry: 'later',
    advice: `This user has reached a quota on this node (ACL QUOTA). ${WAIT}`,
  },
  OUT_OF_ORDER: {
    word: 'TRYAGAIN',
    text: 'TRYAGAIN the batch that this one follows ',
    grpc: 'ABORTED',
    retry: 'later',
    advice:
      'The shard has not answered the sequence that AFTER names, and nothing was added. Send the batches again, oldest first.',
  },
  TRYAGAIN: {
    word: 'TRYAGAIN',
    grpc: 'RESOURCE_EXHAUSTED',
    retry: 'later',
    advice: `Too many commands are in progress. ${WAIT}`,
  },
  OOM: {
    word: 'OOM',
    grpc: 'RESOURCE_EXHAUSTED',
    retry: 'later',
    advice: `Memory is full. Commands that free it (acks, trims, deletes) still work. ${WAIT}`,
  },
  MISCONF: {
    word: 'MISCONF',
    grpc: 'RESOURCE_EXHAUSTED',
    retry: 'later',
    advice: `The disk is full. Commands that free it (acks, trims, deletes) still work. ${WAIT}`,
  },
  DATALOSS: {
    word: 'DATALOSS',
    grpc: 'DATA_LOSS',
    retry: 'useless',
    advice:
      'The command needs entries that are damaged on every replica, and has had no effect. See docs/recovery.md.',
  },
  REPLY_FORGOTTEN: {
    word: 'INDOUBT',
    text: 'INDOUBT the reply to this producer sequence is no longer remembered',
    grpc: 'UNKNOWN',
    retry: 'unknown',
    advice:
      'The sequence is too old for the shard to tell what became of it. Sending it again does not help: read the data.',
  },
  INDOUBT: {
    word: 'INDOUBT',
    grpc: 'UNKNOWN',
    retry: 'unknown',
    advice:
      'The command may have been executed. With a `Producer` mark, send it again. Without one, read the data first.',
  },
  WRONGTYPE: {
    word: 'WRONGTYPE',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice: 'The key holds another type.',
  },
  INVALIDOBJ: {
    word: 'INVALIDOBJ',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice: 'The string begins like a HyperLogLog, but its registers are damaged.',
  },
  NOSCRIPT: {
    word: 'NOSCRIPT',
    grpc: 'NOT_FOUND',
    retry: 'useless',
    advice: 'No script has this SHA-1. Nothing has run. Send the script itself.',
  },
  NOGROUP: {
    word: 'NOGROUP',
    grpc: 'NOT_FOUND',
    retry: 'useless',
    advice: 'Create the group first.',
  },
  BUSYGROUP: {
    word: 'BUSYGROUP',
    grpc: 'ALREADY_EXISTS',
    retry: 'useless',
    advice: 'The group already exists. Continue.',
  },
  BUSYKEY: {
    word: 'BUSYKEY',
    grpc: 'ALREADY_EXISTS',
    retry: 'useless',
    advice: 'The key already exists.',
  },
  CROSSSLOT: {
    word: 'CROSSSLOT',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Give the keys a common hash tag, or make several calls.',
  },
  EXECABORT: {
    word: 'EXECABORT',
    grpc: 'ABORTED',
    retry: 'useless',
    advice: 'No command of the transaction was executed. Fix the cause that the message names.',
  },
  NOPROTO: {
    word: 'NOPROTO',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'RESP2 and RESP3 are supported.',
  },
  WRONGPASS: {
    word: 'WRONGPASS',
    grpc: 'UNAUTHENTICATED',
    retry: 'useless',
    advice:
      'The name, password or token is wrong, or the user is disabled. The error does not say which.',
  },
  NOAUTH: {
    word: 'NOAUTH',
    grpc: 'UNAUTHENTICATED',
    retry: 'useless',
    advice: 'Log in first: AUTH, or the header `authorization`.',
  },
  NOPERM: {
    word: 'NOPERM',
    grpc: 'PERMISSION_DENIED',
    retry: 'useless',
    advice:
      'The user lacks a permission. The message names the command, and ACL LOG the key or channel.',
  },
  DENIED: {
    word: 'DENIED',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice:
      'The user `default` needs no password, so only clients on the same machine are served. Set one, as the message describes.',
  },
  NO_SUCH_KEY: {
    word: 'ERR',
    text: 'ERR no such key',
    grpc: 'NOT_FOUND',
    retry: 'useless',
    advice: 'The call needs a key that exists.',
  },
  NO_SUCH_STREAM: {
    word: 'ERR',
    text: 'ERR The XGROUP subcommand requires the key to exist',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Create the stream first, or add MKSTREAM.',
  },
  GROUP_WITHOUT_SETTINGS: {
    word: 'ERR',
    text: 'ERR … a group with settings',
    matches:
      /^ERR (?:(?:XX|OWNER|FAILURE) needs|DELAY and REASON need) a group with settings$|^ERR Unrecognized XCLAIM option 'OWNED'/,
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'The option needs a managed group. Give the group settings with XGROUP CFGSET.',
  },
  PARTITION_MISSING: {
    word: 'ERR',
    text: 'ERR the job was not added, because its partition was missing',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice:
      'The partition has been made again, unless the message says otherwise. Add the job again, with a new sequence if it has one.',
  },
  QUEUE_IS_PLAIN: {
    word: 'ERR',
    text: 'ERR the name is taken by a queue or stream without partitions',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Only an empty queue can get partitions. The message says what it still has.',
  },
  QUEUE_DELETED: {
    word: 'ERR',
    text: 'ERR the partitioned queue was deleted',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Create the queue again, or state its partitions in the call.',
  },
  QUEUE_BEING_DELETED: {
    word: 'ERR',
    text: 'ERR the queue is being deleted',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Wait for the deletion. If it was interrupted, delete the queue again.',
  },
  JOB_NEEDS_ID: {
    word: 'ERR',
    text: 'ERR the job needs an id',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice:
      'An entry is not enough for this call, and nothing was changed. Add jobs with an `id` and name them by it and by their tenant, or list the jobs to get their current entries.',
  },
  JOB_SUPERSEDED: {
    word: 'ERR',
    text: 'ERR the job is superseded',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice:
      'A newer job has taken the id of this dead job, so a retry would break `unique` or `replace`. Remove the dead job, or add its data again.',
  },
  NO_SUCH_JOB: {
    word: 'ERR',
    text: 'ERR no such job',
    grpc: 'NOT_FOUND',
    retry: 'useless',
    advice: 'A signal names a job that is unknown or done, and was not stored.',
  },
  NOT_UPGRADED: {
    word: 'ERR',
    text: 'ERR not before all nodes are upgraded',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'The call needs a higher cluster version. See docs/upgrading.md.',
  },
  OLDER_BUILD: {
    word: 'ERR',
    text: 'ERR … runs an older build',
    matches: /^ERR n\d+ runs an older build/,
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'The leader cannot take forwarded commands. Upgrade it, or call it directly.',
  },
  REPLY_TOO_LARGE: {
    word: 'ERR',
    text: 'ERR the reply is too large',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'Ask for less at a time.',
  },
  ID_NOT_HIGHER: {
    word: 'ERR',
    text: 'ERR The ID specified in XADD is equal or smaller than the target stream top item',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'The stream already has this entry ID or a higher one. Give a higher one, or `*`.',
  },
  NO_SUCH_CLIENT: {
    word: 'ERR',
    text: 'ERR No such client',
    grpc: 'NOT_FOUND',
    retry: 'useless',
    advice: 'The session has ended.',
  },
  INDEX_OUT_OF_RANGE: {
    word: 'ERR',
    text: 'ERR index out of range',
    grpc: 'OUT_OF_RANGE',
    retry: 'useless',
    advice: 'The list has fewer elements.',
  },
  OVERFLOW: {
    word: 'ERR',
    text: 'ERR increment or decrement would overflow',
    grpc: 'OUT_OF_RANGE',
    retry: 'useless',
    advice: 'The result would be outside of -2^63 to 2^63 - 1.',
  },
  PRODUCER_FENCED: {
    word: 'ERR',
    text: 'ERR producer epoch is older',
    grpc: 'FAILED_PRECONDITION',
    retry: 'useless',
    advice: 'Another process has taken over this producer with a higher epoch. Stop writing.',
  },
  UNKNOWN_COMMAND: {
    word: 'ERR',
    text: "ERR unknown command '",
    grpc: 'UNIMPLEMENTED',
    retry: 'useless',
    advice: 'See docs/reference/commands.md.',
  },
  UNKNOWN_SUBCOMMAND: {
    word: 'ERR',
    text: "ERR unknown subcommand '",
    grpc: 'UNIMPLEMENTED',
    retry: 'useless',
    advice: 'See docs/reference/commands.md.',
  },
  CLUSTER_DISABLED: {
    word: 'ERR',
    text: 'ERR This instance has cluster support disabled',
    grpc: 'UNIMPLEMENTED',
    retry: 'useless',
    advice: 'The node runs standalone, or in a cluster without slots.',
  },
  DEBUG_DISABLED: {
    word: 'ERR',
    text: 'ERR DEBUG command not allowed',
    grpc: 'PERMISSION_DENIED',
    retry: 'useless',
    advice: 'Set `node.enable_debug_command`.',
  },
  SAVE_IN_PROGRESS: {
    word: 'ERR',
    text: 'ERR Background save already in progress',
    grpc: 'ABORTED',
    retry: 'later',
    advice: 'Snapshots are already being written. Wait until they are done.',
  },
  INTERNAL: {
    word: 'ERR',
    text: 'ERR internal error',
    grpc: 'INTERNAL',
    retry: 'unknown',
    advice:
      'This is a bug in the node. Please report it with the lines from its log. A write may have been executed.',
  },
  SAVE_FAILED: {
    word: 'ERR',
    text: 'ERR a snapshot could not be written',
    grpc: 'INTERNAL',
    retry: 'later',
    advice: 'See the log of the node for the reason.',
  },
  ERR: {
    word: 'ERR',
    grpc: 'INVALID_ARGUMENT',
    retry: 'useless',
    advice: 'The call is invalid. The message says why.',
  },
  // Operational errors. Clients never see these rows.
  DISK: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
  DISK_FULL: { word: 'MISCONF', grpc: 'RESOURCE_EXHAUSTED', retry: 'later' },
  CORRUPT: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
  CONFIG: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
  LOCKED: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
  PEER: { word: 'ERR', grpc: 'UNAVAILABLE', retry: 'later' },
  REMOVED: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
  PORT: { word: 'ERR', grpc: 'INTERNAL', retry: 'useless' },
} as const satisfies Record<string, ErrorRow>

export type ErrorCode = keyof typeof ERROR_TABLE

/** A row with its name. */
export type ClientError = ErrorRow & { readonly reason: ErrorCode; readonly advice: string }

/** The rows that clients can see, in the order of the table. */
export const CLIENT_ERRORS: readonly ClientError[] = Object.entries<ErrorRow>(ERROR_TABLE).flatMap(
  ([reason, row]) =>
    row.advice === undefined ? [] : [{ ...row, reason: reason as ErrorCode, advice: row.advice }],
)

const BY_WORD = new Map<string, ClientError[]>()
for (const row of CLIENT_ERRORS) BY_WORD.set(row.word, [...(BY_WORD.get(row.word) ?? []), row])

/** The row for an error text of RESP. An unknown first word counts as ERR. */
export function clientErrorOf(text: string): ClientError {
  const space = text.indexOf(' ')
  const rows = BY_WORD.get(space < 0 ? text : text.slice(0, space)) ?? BY_WORD.get('ERR') ?? []
  const row = rows.find(
    ({ text: start = '', matches }) => matches?.test(text) ?? text.startsWith(start),
  )
  assert(row !== undefined, 'the last row of a word fits all of its texts')
  return row
}

/**
 * A failure outside the program: of a disk, a peer, a clock or a configuration.
 *
 * A caller that can deal with it catches it. It is not for a client's mistake (an error Reply)
 * or a broken invariant (`assert`).
 */
export class OperationalError extends Error {
  override readonly name = 'OperationalError'
  readonly code: ErrorCode

  constructor(code: ErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.code = code
  }

  /** Whether the same call may succeed later or at another node. */
  get retryable(): boolean {
    const retry: Retry = ERROR_TABLE[this.code].retry
    return retry === 'later' || retry === 'elsewhere'
  }
}

/** The exit code of a command that has worked, and whose answer is no: refused, unhealthy, damaged or different. */
export const EXIT_REFUSED = 10

/** Ends a command with `EXIT_REFUSED`. Its message may have several lines. */
export class Refused extends Error {
  override readonly name = 'Refused'
}
