// The definition of a command that the broker answers itself.
//
// To add one, write its row with its traits (machine/commands/traits.ts) in commands/command-info.ts, and its function
// with the fields of `NodeCommand` in commands/<family>.ts. Commands that read or change a shard belong to the machine.

import type { Argv } from '../base/argv.ts'
import type { ShardId } from '../base/types.ts'
import type { CommandInfo } from '../machine/command.ts'
import type { Reply } from '../machine/replies/reply.ts'
import type { AclChannels } from './acl/acl-commands.ts'
import type { BrokerContext } from './broker-context.ts'
import type { Session } from './sessions/session.ts'

/** The reply comes later, by `session.answer(position, …)`. */
export const LATER = Symbol('later')

/** Takes the place of a position in a transaction, where the command has to answer at once. */
export const NO_POSITION = -1

/** The command's own name stands for the pattern of all keys. */
export const READS_ALL_KEYS = (): readonly number[] => [0]

/**
 * Runs a command. `Context` is the part of `BrokerContext` that it needs.
 *
 * @param position the place of the reply, or NO_POSITION
 * @returns null: the client wants no reply
 */
export type RunCommand<Context> = (
  context: Context,
  session: Session,
  argv: Argv,
  position: number,
) => Reply | null | typeof LATER

export interface NodeCommand<Context = BrokerContext> extends CommandInfo {
  /** An ordered session runs it only after all earlier commands are answered. */
  readonly barrier?: boolean
  /** The reply is sent although replies are off: CLIENT REPLY ON. */
  readonly alwaysReplies?: boolean
  /** The most arguments that it takes, its name included. Absent: `limits.nodeCommandArgsMax`. */
  readonly argsMax?: number
  /** Runs at once between MULTI and EXEC, and is not queued. */
  readonly immediate?: boolean
  /** The command needs a shard although it belongs to the node, so the dispatcher handles it. */
  readonly shardWork?: 'exec' | 'watch'
  /** Absent for containers, EXEC and WATCH, and for subcommands of the machine, which have `query`. */
  readonly run?: RunCommand<Context>
  readonly subcommands?: ReadonlyMap<string, NodeCommand<Context>>
  /** The shard to which it adds data, so that it is slowed down like other writers; null: it adds none. */
  readonly addsTo?: (argv: Argv) => ShardId | null
  /** A RESP2 client may call it while it has subscriptions. */
  readonly whileSubscribed?: boolean
  /** The keys are sharded channels, so the leader of their slot runs the command. */
  readonly sharded?: boolean
  /** The arguments that name channels for which the user needs a right. Absent: none. */
  readonly channels?: AclChannels
  /** `READS_ALL_KEYS`: only a user who may read every key may run it. */
  readonly keyPatterns?: () => readonly number[]
  /** The audit log records the command if it has this many words: with fewer it changes nothing. Absent: never. */
  readonly auditedFrom?: number
  /** Without slots only the leader answers the command, and a follower treats it as this. Absent: any node answers. */
  readonly atLeader?: 'read' | 'write'
}
