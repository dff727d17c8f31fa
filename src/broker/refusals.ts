// The texts of all errors that the broker answers itself.
//
// Where Redis has the same error, the text is Redis', because clients compare it (semantics.md 1, 2).

import { limits } from '../base/limits.ts'
import { addressFor } from '../base/listener.ts'
import type { Epoch, ShardId, Slot } from '../base/types.ts'
import { type ErrorReply, fail } from '../machine/replies/reply.ts'
import type { NodeInfo } from '../topology/slot-map.ts'
import { LEADER_DOWN_TEXT, UNBLOCKED_TEXT } from './redis-words.ts'
import type { ClientPort } from './sessions/session-options.ts'

export const crossSlot = fail("CROSSSLOT Keys in request don't hash to the same slot")
/** RESP2 clients with subscriptions cannot tell a reply from a message. */
export function subscribed(name: string): ErrorReply {
  return fail(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  )
}

/** Redis counts a client that has sent MONITOR among its replicas. */
export const monitoring = fail("ERR Replica can't interact with the keyspace")

/** Redis' protected mode. */
export const protectedMode = fail(
  "DENIED Slotcast is running in protected mode because no password is set for the default user. In this mode connections are only accepted from the loopback interface. To connect from other machines, do one of the following: 1) Set a password: on the machine of any node, run `redis-cli -p 7001 ACL SETUSER default '>password'`, with the RESP port of the node. 2) Serve everybody who can reach the ports: set node.security.open to true on all nodes and restart them. MAKE SURE that nobody can reach them from the internet if you do so.",
)

export const noLogin = fail('NOAUTH Authentication required.')
/** Nobody can log in. @param why the node does not serve; null: it is about to */
export function loadingUsers(why: string | null): ErrorReply {
  return fail(`LOADING The node does not know its users yet${why === null ? '' : `: ${why}`}`)
}
/** Why a command of a transaction does not run, in Redis' words. */
const LOST_RIGHTS = {
  command: 'no permission to execute the command or subcommand',
  key: 'no permission to touch the specified keys',
  channel: 'no permission to access one of the channels used as arguments',
  effort: 'too many keys for a user with so many patterns',
} as const
export function lostRights(what: keyof typeof LOST_RIGHTS): ErrorReply {
  return fail(
    `NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This command is no longer allowed for the following reason: ${LOST_RIGHTS[what]}`,
  )
}
export const slotNotServed = fail('CLUSTERDOWN Hash slot not served')
export const clusterDown = fail('CLUSTERDOWN The cluster is down')
/** A standalone node that has not won its own election yet. */
export const loading = fail('LOADING The node does not lead its shard yet')
/** The command has had no effect, because this node has stopped leading. */
export const leaderChanged = fail('TRYAGAIN This node is no longer the leader')
/** Without slots: a read at a follower that reaches no leader. */
export const leaderDown = fail(LEADER_DOWN_TEXT)
export const followerLags = fail('TRYAGAIN This follower lags behind its leader, try again')
export const waitAtFollower = fail('ERR WAIT cannot be used with replica instances.')
export const hasNoSlots = fail('ERR This cluster has no slots: its one shard has all keys')
export const overloaded = fail('TRYAGAIN Too many commands are in flight, try again')
export const crowded = fail('TRYAGAIN Too many requests wait for memory on this node, try again')
export const slotIsMoving = fail('TRYAGAIN The slot is moving to another shard, try again')
export const closedBefore = fail('TRYAGAIN The session was closed before the command began')
export const inDoubt = fail(
  'INDOUBT The outcome is unknown: leadership changed before the command was settled. It may or may not have been done.',
)
export const unblocked = fail(UNBLOCKED_TEXT)
export const unblockedByClient = fail('UNBLOCKED client unblocked via CLIENT UNBLOCK')
export const emptyCommand = fail('ERR empty command')
export const clusterDisabled = fail('ERR This instance has cluster support disabled')
export const nestedMulti = fail('ERR MULTI calls can not be nested')
export const execWithoutMulti = fail('ERR EXEC without MULTI')
export const discardWithoutMulti = fail('ERR DISCARD without MULTI')
export const watchInsideMulti = fail('ERR WATCH inside MULTI is not allowed')
export const notInsideMulti = fail('ERR Command not allowed inside a transaction')
export const execAborted = fail('EXECABORT Transaction discarded because of previous errors.')
/** Without an order it is unknown which commands are between MULTI and EXEC. */
export const needsOrder = fail(
  'ERR transactions need a session that is answered in order: a RESP connection',
)
export const transactionTooLarge = fail(
  `ERR transaction is larger than ${limits.transactionCommandsMax} commands or ${limits.transactionBytesMax} bytes, the limits of one entry of the log`,
)
/** The node's own replies to this transaction are too large already. */
export const notRun = fail(
  'ERR the replies to this transaction are too large: this command did not run',
)
export const transactionTooLong = fail(
  `ERR the commands of this transaction read so much data that they would take longer than ${limits.transactionWorkMsMax} ms. Send them without MULTI, or fewer at a time`,
)
export const tooManyWatched = fail(
  `ERR more than ${limits.watchedKeysMax} keys or ${limits.watchedBytesMax} bytes are watched`,
)
/** A write at a follower without slots, or a write to all keys at a node that leads no shard. */
export const readOnlyReplica = fail("READONLY You can't write against a read only replica.")

/** @param argsMax the most arguments of the command, its name included */
export function tooManyArguments(name: string, argsMax: number): ErrorReply {
  return fail(`ERR too many arguments for '${name}' command: it takes at most ${argsMax - 1}`)
}

/** EXEC did nothing because of `refusal`. */
export function abortedBy(refusal: ErrorReply): ErrorReply {
  return fail(`EXECABORT Transaction discarded because of: ${refusal.text.replace(/^ERR /, '')}`)
}

/** A command about all keys of the node, between MULTI and EXEC in a cluster. */
export function notInOneSlot(name: string): ErrorReply {
  return fail(
    `ERR ${name} is not allowed inside a transaction: it concerns every shard of the node, and a transaction has one slot`,
  )
}

/** The address of the leader for clients of this port, and the details that gRPC clients get. */
export function moved(
  slot: Slot,
  epoch: Epoch,
  shard: ShardId,
  leader: NodeInfo,
  { server, listener }: ClientPort,
): ErrorReply {
  const { host, port } = addressFor(leader[server], listener)
  const text = `MOVED ${slot} ${host}:${port}`
  return { kind: 'error', text, redirect: { kind: 'MOVED', slot, epoch, shard, leader: leader.id } }
}

export function notAtReplicaPort(name: string): ErrorReply {
  return fail(
    `ERR '${name}' is not served at the replica port, which stands for replicas of several leaders. Send it to each leader`,
  )
}
export const needsProducer = fail('ERR AFTER needs a producer mark, which only gRPC calls can have')
