// The definition of a command that the broker answers itself.
//
// To add one, write a row in broker/commands/command-info.ts and a function in commands/<family>.ts. Commands that read
// or change a shard belong to the machine.

import type { Argv } from '../base/argv.ts'
import type { CommandInfo } from '../machine/command.ts'
import type { Reply } from '../machine/replies/reply.ts'
import type { BrokerContext } from './broker-context.ts'
import type { Session } from './sessions/session.ts'

/** The reply comes later, by `session.answer(position, …)`. */
export const LATER = Symbol('later')

/** Takes the place of a position in a transaction, where the command has to answer at once. */
export const NO_POSITION = -1

/** `position` is the place of the reply, or NO_POSITION. @returns null: the client wants no reply */
export type RunCommand = (
  context: BrokerContext,
  session: Session,
  argv: Argv,
  position: number,
) => Reply | null | typeof LATER

export interface NodeCommand extends CommandInfo {
  /** An ordered session runs it only after all earlier commands are answered. */
  readonly barrier?: boolean
  /** Its reply is sent although replies are off: CLIENT REPLY ON. */
  readonly heardInSilence?: boolean
  /** The most arguments that it takes, its name included. Absent: `limits.nodeCommandArgsMax`. */
  readonly argsMax?: number
  /** Runs at once between MULTI and EXEC, and is not queued. */
  readonly immediate?: boolean
  /** It needs a shard although it is a command of the node: the dispatcher handles it. */
  readonly shardWork?: 'exec' | 'watch'
  /** Absent for containers, EXEC and WATCH, and for subcommands of the machine, which have `query`. */
  readonly run?: RunCommand
  readonly subcommands?: ReadonlyMap<string, NodeCommand>
  /** A RESP2 client may call it while it has subscriptions. */
  readonly whileSubscribed?: boolean
  /** Its keys are sharded channels, so the leader of their slot runs it. */
  readonly sharded?: boolean
}
