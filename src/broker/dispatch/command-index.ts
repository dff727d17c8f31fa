// Looks up commands, those of the machine and those of the node.
//
// What the dispatcher needs to know of a command is computed once, here. So it reads flags and searches no lists.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { limits } from '../../base/limits.ts'
import { optionAt } from '../../base/read-options.ts'
import { type CommandInfo, type CommandSpec, isError } from '../../machine/command.ts'
import { CommandTable } from '../../machine/commands/table.ts'
import { COPYING } from '../../machine/cost/work.ts'
import { soleKey } from '../../machine/keys-of.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { isEval } from '../../machine/scripts/commands/scripts.ts'
import { type AclCommand, AclCommands } from '../acl/acl-commands.ts'
import type { NodeCommand } from '../node-command.ts'
import { type FanOut, fanOutOf } from './fan-out-reply.ts'

/** Commands that the audit log tells of, with the least number of words with which they change something. */
const AUDITED: ReadonlyMap<string, number> = new Map([
  ['acl|deluser', 3],
  ['acl|quota', 4],
  ['acl|setuser', 3],
  ['client|kill', 3],
  ['cluster|forget', 3],
  ['cluster|migration', 4],
  ['cluster|readmit', 3],
  ['cluster|recovery', 3],
  ['cluster|setslot', 5],
  ['config|set', 4],
  ['flushall', 1],
  ['flushdb', 1],
  ['monitor', 1],
  ['sentinel|failover', 3],
  ['shutdown', 1],
  ['slotcast|activate', 3],
  ['slotcast|cancel', 3],
  ['slotcast|drain', 3],
  ['slotcast|maintenance', 3],
  ['slotcast|move-slots', 4],
  ['slotcast|rebalance', 2],
  ['slotcast|remove', 3],
  ['slotcast|set', 4],
  ['slotcast|token', 2],
  ['slotcast|transfer', 4],
  ['slotcast|upgrade', 3],
  ['swapdb', 3],
])

/** They only give up what the client has. If they were refused, a pool would hand on a connection within MULTI. */
const GIVE_UP = new Set(['discard', 'quit', 'reset', 'unwatch'])

export type Command = {
  readonly spec: CommandSpec
  /** The same command if the node answers it itself; null: it goes to a shard. */
  readonly nodeCommand: NodeCommand | null
  /** How the replies of all shards that this node leads become one; null: the command goes to one shard. */
  readonly fanOut: FanOut | null
  /** It goes through the log. */
  readonly writes: boolean
  /** EVAL or its like. */
  readonly isScript: boolean
  /** Adds data, so it is refused when memory or the disk is full. */
  readonly grows: boolean
  /** Whether it may wait: never, with the option BLOCK, or always. */
  readonly blocks: 'never' | 'option' | 'always'
  /** An ordered session runs it only after all earlier commands are answered. */
  readonly barrier: boolean
  /** Adds about as many bytes as it reads. */
  readonly copies: boolean
  /** Its keys are sharded channels. */
  readonly sharded: boolean
  /** It may run before a login. */
  readonly needsNoLogin: boolean
  /** Quotas never refuse it. */
  readonly givesUp: boolean
  /** Refused between MULTI and EXEC. */
  readonly noMulti: boolean
  /** Most arguments of a command that the node answers, with its name. */
  readonly argsMax: number
  /** It is answered although the client wants no replies. */
  readonly heardInSilence: boolean
  /** The index of the only key among the arguments; 0: use the key specs. */
  readonly soleKey: number
  /** The audit log tells of it if it has this many words. */
  readonly auditedFrom: number
  /** The same command for the rights of users. */
  readonly acl: AclCommand
}

function blocksOf(facts: CommandInfo): Command['blocks'] {
  if (!facts.flags.includes('blocking')) return 'never'
  return facts.group === 'stream' ? 'option' : 'always'
}

function commandOf(spec: CommandSpec, nodeCommand: NodeCommand | null, acl: AclCommands): Command {
  const fanOut = fanOutOf(spec.name)
  return {
    spec,
    nodeCommand,
    fanOut,
    writes: spec.apply !== undefined || isEval(spec),
    isScript: isEval(spec),
    grows: spec.flags.includes('denyoom'),
    copies: COPYING.has(spec.name),
    blocks: blocksOf(spec),
    barrier: fanOut !== null || nodeCommand?.barrier === true,
    sharded: nodeCommand?.sharded === true,
    needsNoLogin: spec.flags.includes('no_auth'),
    givesUp: GIVE_UP.has(spec.name),
    noMulti: spec.flags.includes('no_multi'),
    argsMax: nodeCommand?.argsMax ?? limits.nodeCommandArgsMax,
    heardInSilence: nodeCommand?.heardInSilence === true,
    soleKey: soleKey(spec),
    auditedFrom: AUDITED.get(spec.name) ?? Number.POSITIVE_INFINITY,
    acl: acl.of(spec),
  }
}

/** Whether these arguments allow the command to wait for data. */
export function mayWait(command: Command, argv: Argv): boolean {
  if (command.blocks !== 'option') return command.blocks === 'always'
  return optionAt(argv, 'BLOCK', optionAt(argv, 'STREAMS', argv.count)) > 0
}

/** A subcommand that reads a shard, in a container of the node: MEMORY USAGE. */
function isOfMachine(sub: NodeCommand & CommandSpec): boolean {
  return sub.run === undefined && sub.query !== undefined
}

export class CommandIndex {
  /** The specs of all commands, by name. */
  readonly table: CommandTable
  readonly acl: AclCommands
  readonly #commands = new Map<CommandSpec, Command>()
  /** The last result. Clients often repeat a command. */
  #last: Command | null = null

  constructor(machine: Iterable<CommandSpec>, node: Iterable<NodeCommand>) {
    const machineSpecs = [...machine]
    const nodeCommandSpecs = [...node]
    this.table = new CommandTable([...machineSpecs, ...nodeCommandSpecs])
    const acl = new AclCommands(this.table.specs.values())
    this.acl = acl
    for (const spec of machineSpecs) {
      this.#commands.set(spec, commandOf(spec, null, acl))
      for (const sub of spec.subcommands?.values() ?? [])
        this.#commands.set(sub, commandOf(sub, null, acl))
    }
    for (const spec of nodeCommandSpecs) {
      this.#commands.set(spec, commandOf(spec, spec, acl))
      for (const sub of spec.subcommands?.values() ?? [])
        this.#commands.set(sub, commandOf(sub, isOfMachine(sub) ? null : sub, acl))
    }
  }

  /** The command with these facts, which are in `table`. */
  of(spec: CommandSpec): Command {
    const command = this.#commands.get(spec)
    assert(command !== undefined, () => `${spec.name} is in the table and not in the index`)
    return command
  }

  /** The command that `argv` calls, or the error for a wrong name or number of arguments. */
  find(argv: Argv): Command | ErrorReply {
    const spec = this.table.find(argv)
    if (this.#last !== null && this.#last.spec === spec) return this.#last
    if (isError(spec)) return spec
    this.#last = this.of(spec)
    return this.#last
  }
}
