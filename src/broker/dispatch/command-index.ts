// Looks up commands, those of the machine and those of the node.
//
// What the dispatcher needs to know of a command is computed once, here. So it reads flags and searches no lists.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import { limits } from '../../base/limits.ts'
import { optionAt } from '../../base/read-options.ts'
import { type CommandInfo, type CommandSpec, isError } from '../../machine/command.ts'
import { CommandTable } from '../../machine/commands/table.ts'
import { soleKey } from '../../machine/keys-of.ts'
import type { ErrorReply } from '../../machine/replies/reply.ts'
import { isEval } from '../../machine/scripts/commands/scripts.ts'
import { type AclCommand, AclCommands } from '../acl/acl-commands.ts'
import type { NodeCommand } from '../node-command.ts'
import { type FanOut, fanOutOf } from './fan-out-reply.ts'

/** The machine's commands that the audit log records. See `NodeCommand.auditedFrom`. */
const AUDITED: ReadonlyMap<string, number> = new Map([
  ['flushall', 1],
  ['flushdb', 1],
  ['swapdb', 3],
  ['xjob|shorten', 4],
])

/** What a replay sends beside its reads, and what monitoring asks. A container stands for its subcommands. */
const WITHOUT_PRIORITY: ReadonlySet<string> = new Set([
  ...['xack', 'xackdel', 'xnack', 'xclaim', 'xautoclaim', 'xdel', 'xdelex', 'xtrim', 'xgroup'],
  ...['xinfo', 'xlen', 'xpending', 'xjob|describe', 'xjob|list', 'xjob|partitions'],
  ...['xjob|join', 'xjob|running', 'xjob|tenants'],
  ...['llen', 'hlen', 'scard', 'zcard', 'type', 'ttl', 'pttl', 'memory', 'object'],
])

export type Command = {
  readonly spec: CommandSpec
  /** `spec` if the node answers the command itself; null: it goes to a shard. */
  readonly nodeCommand: NodeCommand | null
  /** How the replies of all shards that this node leads become one; null: the command goes to one shard. */
  readonly fanOut: FanOut | null
  /** The command goes through the log. */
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
  /** The keys are sharded channels. */
  readonly sharded: boolean
  /** The command may run before a login. */
  readonly needsNoLogin: boolean
  /** Quotas never refuse it. */
  readonly givesUp: boolean
  /** It tells the leader of running workers. */
  readonly announces: boolean
  /** Replays give way to clients that send it. */
  readonly hasPriority: boolean
  /** Refused between MULTI and EXEC. */
  readonly noMulti: boolean
  /** Most arguments of a command that the node answers, with its name. */
  readonly argsMax: number
  /** The command is answered although the client wants no replies. */
  readonly alwaysReplies: boolean
  /** The index of the only key among the arguments; 0: use the key specs. */
  readonly soleKey: number
  /** The audit log tells of it if it has this many words. */
  readonly auditedFrom: number
  /** The command as the rights of users see it. */
  readonly acl: AclCommand
}

function blocksOf(spec: CommandInfo): Command['blocks'] {
  if (!spec.flags.includes('blocking')) return 'never'
  return spec.name.startsWith('xread') ? 'option' : 'always'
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
    copies: spec.copies === true,
    blocks: blocksOf(spec),
    barrier: fanOut !== null || nodeCommand?.barrier === true,
    sharded: nodeCommand?.sharded === true,
    needsNoLogin: spec.flags.includes('no_auth'),
    announces: spec.announcesWorkers === true,
    givesUp: spec.givesUp === true,
    hasPriority:
      (nodeCommand === null || spec.publishes === true) &&
      ![spec.name, ...spec.name.split('|', 1)].some(name => WITHOUT_PRIORITY.has(name)),
    noMulti: spec.flags.includes('no_multi'),
    argsMax: nodeCommand?.argsMax ?? limits.nodeCommandArgsMax,
    alwaysReplies: nodeCommand?.alwaysReplies === true,
    soleKey: soleKey(spec),
    auditedFrom: nodeCommand?.auditedFrom ?? AUDITED.get(spec.name) ?? Number.POSITIVE_INFINITY,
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

  /** The command with this spec, which is in `table`. */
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
