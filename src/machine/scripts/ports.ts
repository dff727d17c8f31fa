// What a machine needs of its node to run scripts.

import type { Argv } from '../../base/argv.ts'
import type { CommandInfo } from '../command.ts'
import type { LuaEngine } from '../lua/engine.ts'
import type { ErrorReply, Reply } from '../replies/reply.ts'
import type { LongRuns } from './long-runs.ts'

/** Why a script may not call a command. */
export type Denied = {
  /** What the script gets. */
  readonly reply: ErrorReply
  readonly username: string
  readonly kind: 'command' | 'key' | 'channel' | 'effort'
  /** The command, the key or the channel. */
  readonly object: string
}

/** The rights of the caller during one run. Answers and steps depend only on the rules and on the questions so far. */
export interface ScriptRights {
  /** @param name the full name of the command in `argv`, whose number of words is right. @returns null: it may run */
  denial(name: string, argv: Argv): Denied | null
  /** Whether `argv`, any command, might run; null: it is unknown, or has a wrong number of words. */
  allows(argv: Argv): boolean | null
  /** Comparisons of names with patterns for the last question. */
  readonly steps: number
  /** Forgets the questions so far. */
  rewind(): void
}

/** Learns what a script does, on the node that its client asked. It must not throw, and cannot change the run. */
export interface ScriptObserver {
  /** A script has run. @param work in the units of lua/limits.ts */
  ran(work: number, isStopped: boolean): void
  /** @param argv valid during the call @param count commands of this run so far. Runs of several shards interleave */
  called(command: CommandInfo, argv: Argv, reply: Reply, count: number): void
  /** The script's command was refused before it ran. */
  refused(command: CommandInfo, denied: Denied | null): void
  /** @param argv PUBLISH or SPUBLISH, valid during the call */
  published(argv: Argv, isSharded: boolean): void
  /** `redis.log`. @param level from 0 (debug) to 3 (warning) */
  logged(level: number, text: string): void
}

export interface ScriptPorts {
  /** One for all shards of a node. */
  readonly engine: LuaEngine
  readonly longRuns: LongRuns
  /** Begins a run for a caller with these rules; '': one who may do everything. */
  rightsOf(rules: string): ScriptRights
  /** Null: there are no clients. */
  readonly observer: ScriptObserver | null
}
