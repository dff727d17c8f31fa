// Which commands are not forwarded, and the texts of all errors of forwarding.

import { limits } from '../../base/limits.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import type { Command } from '../dispatch/command-index.ts'

/** They read or change the state of a connection, or are meant only for the node that the client has connected to. */
const BOUND_TO_CONNECTION = new Set(
  `asking auth hello quit readonly readwrite reset select wait waitaof
   discard exec multi unwatch watch
   monitor psubscribe punsubscribe ssubscribe subscribe sunsubscribe unsubscribe
   client|caching client|getname client|getredir client|id client|info client|no-evict client|no-touch
   client|reply client|setinfo client|setname client|tracking client|trackinginfo
   debug shutdown`.split(/\s+/),
)

/** The refusal of a command that makes no sense without the client's own connection, or null. */
export function notForwarded({ spec: { name } }: Command): ErrorReply | null {
  if (!BOUND_TO_CONNECTION.has(name)) return null
  return fail(`ERR '${name}' cannot be forwarded: send it on a connection to that node`)
}

/** A pipeline has a session on the leader for as long as it runs. These need no more. */
const FOR_PIPELINES = new Set(['select', 'unwatch', 'wait', 'waitaof', 'watch'])

/** The same for a command of a forwarded pipeline. */
export function notInPipeline(command: Command): ErrorReply | null {
  return FOR_PIPELINES.has(command.spec.name) ? null : notForwarded(command)
}

export const tooManyForwarded = fail(
  'TRYAGAIN Too many forwarded commands are in flight, try again',
)
export const noLeader = fail('CLUSTERDOWN No leader of this slot can be reached')
export const usersBehind = fail('TRYAGAIN The node has not applied the last change of users yet')
export const loginEnded = fail(
  'NOAUTH The user was removed or disabled, or its password was changed',
)
export const replyTooLarge = fail(
  `ERR the command ran, but its reply is larger than the ${limits.forwardedBytesMax} bytes that nodes forward: ask for less at a time`,
)

export function noSuchNode(id: number): ErrorReply {
  return fail(`ERR the cluster has no node n${id}`)
}

export function olderBuild(node: string): ErrorReply {
  return fail(`ERR ${node} runs an older build, which takes no forwarded commands: upgrade it`)
}

/** The command has had no effect. @param why a clause, such as `n2 is down` */
export function notDone(why: string): ErrorReply {
  return fail(`TRYAGAIN ${why}`)
}

/**
 * The command was sent, and no reply will come.
 *
 * @param onlyReads it has no effect, whether it ran or not
 */
export function unanswered(why: string, onlyReads: boolean): ErrorReply {
  if (onlyReads) return notDone(why)
  return fail(`INDOUBT The outcome is unknown: ${why}. It may or may not have been done.`)
}
