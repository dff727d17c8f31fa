// The command table. Finds a command by its words.
//
// Names are looked up by a case-insensitive hash of their bytes, without creating strings. The broker has
// another table for the commands that it answers itself.

import { type Argv, lowerByte } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import type { CommandSpec } from '../command.ts'
import { type ErrorReply, fail } from '../reply.ts'
import { expireDueKeys } from './active-expire.ts'
import { bitFieldCommands } from './bit-fields.ts'
import { setBlockEntries } from './block-entries.ts'
import { claimCommands } from './claims.ts'
import { counterCommands } from './counters.ts'
import { databaseCommands } from './databases.ts'
import { alarmCommands } from './due.ts'
import { dumpCommands } from './dump.ts'
import { expireCommands } from './expire.ts'
import { groupCommands } from './groups.ts'
import { hashReadCommands } from './hash-reads.ts'
import { hashWriteCommands } from './hash-writes.ts'
import { keyCommands } from './keys.ts'
import { lcs } from './lcs.ts'
import { listMoveCommands } from './list-move.ts'
import { listPopCommands } from './list-pop.ts'
import { listPushCommands } from './list-push.ts'
import { listCommands } from './lists.ts'
import { memberCommands } from './members.ts'
import { memberPickCommands } from './members-picked.ts'
import { memoryInTransactions } from './memory.ts'
import { objectCommands } from './object.ts'
import { renamingCommands } from './renaming.ts'
import { evalCommands, flushScripts, loadScript, runScript } from './scripts.ts'
import { setCommands } from './set.ts'
import { setAlgebraCommands } from './set-algebra.ts'
import { sortCommands } from './sort.ts'
import { streamCommands } from './streams.ts'
import { stringPartCommands } from './string-parts.ts'
import { stringCommands } from './strings.ts'
import { xinfoCommands } from './xinfo.ts'
import { zaddCommands } from './zadd.ts'
import { zrangeCommands } from './zrange.ts'
import { zsetAlgebraCommands } from './zset-algebra.ts'
import { zsetMemberCommands } from './zset-members.ts'
import { zsetPopCommands } from './zset-pop.ts'

/** Most bytes of a name or of arguments that an error repeats. */
const ECHO_BYTES_MAX = 128

/** Word i as errors repeat it: shortened, as UTF-8 on one line. */
function echo(argv: Argv, i: number, bytesMax: number): string {
  const to = Math.min(argv.to(i), argv.from(i) + bytesMax)
  return argv.buffer.toString('utf8', argv.from(i), to).replace(/[\r\n]/g, ' ')
}

function unknownCommand(argv: Argv): ErrorReply {
  const name = echo(argv, 0, ECHO_BYTES_MAX)
  if (argv.count === 1) return fail(`ERR unknown command '${name}'`)
  let args = ''
  for (let i = 1; i < argv.count && args.length < ECHO_BYTES_MAX; i += 1)
    args += `'${echo(argv, i, ECHO_BYTES_MAX - args.length)}' `
  return fail(`ERR unknown command '${name}', with args beginning with: ${args}`)
}

function unknownSubcommand(container: CommandSpec, argv: Argv): ErrorReply {
  const word = echo(argv, 1, ECHO_BYTES_MAX)
  return fail(`ERR unknown subcommand '${word}'. Try ${container.name.toUpperCase()} HELP.`)
}

export function wrongArity(spec: CommandSpec): ErrorReply {
  return fail(`ERR wrong number of arguments for '${spec.name}' command`)
}

export function fitsArity(arity: number, argv: Argv): boolean {
  return arity < 0 ? argv.count >= -arity : argv.count === arity
}

/** A hash of word i that ignores its case. */
export function nameHash(argv: Argv, i: number): number {
  const to = argv.to(i)
  let hash = argv.length(i)
  for (let k = argv.from(i); k < to; k += 1)
    hash = (Math.imul(hash, 31) + lowerByte(argv.buffer[k] as number)) | 0
  return hash
}

/** Specs by name, in a hash table. */
class Names {
  readonly #byHash = new Map<number, { readonly upper: string; readonly spec: CommandSpec }[]>()

  add(name: string, spec: CommandSpec): void {
    let hash = name.length
    for (let i = 0; i < name.length; i += 1)
      hash = (Math.imul(hash, 31) + lowerByte(name.charCodeAt(i))) | 0
    const rows = this.#byHash.get(hash) ?? []
    rows.push({ upper: name.toUpperCase(), spec })
    this.#byHash.set(hash, rows)
  }

  find(argv: Argv, i: number): CommandSpec | null {
    const rows = this.#byHash.get(nameHash(argv, i))
    if (rows === undefined) return null
    for (const row of rows) if (argv.is(i, row.upper)) return row.spec
    return null
  }
}

export class CommandTable {
  /** Commands by name in lower case, in alphabetical order. Subcommands are in their containers. */
  readonly specs: ReadonlyMap<string, CommandSpec>
  readonly #names = new Names()
  readonly #subcommands = new Map<CommandSpec, Names>()
  #last: CommandSpec | null = null
  #lastUpper = ''

  constructor(specs: readonly CommandSpec[]) {
    const sorted = [...specs].sort((a, b) => (a.name < b.name ? -1 : 1))
    this.specs = new Map(sorted.map(spec => [spec.name, spec]))
    assert(this.specs.size === specs.length, 'every command is listed once')
    for (const spec of sorted) {
      this.#names.add(spec.name, spec)
      if (spec.subcommands === undefined) continue
      const names = new Names()
      for (const sub of spec.subcommands.values())
        names.add(sub.name.slice(sub.name.indexOf('|') + 1), sub)
      this.#subcommands.set(spec, names)
    }
  }

  /**
   * Finds the command or subcommand of `argv`, and checks the number of words.
   *
   * @param argv must have at least one word
   */
  find(argv: Argv): CommandSpec | ErrorReply {
    let spec: CommandSpec | null
    if (this.#last !== null && argv.is(0, this.#lastUpper)) {
      // The same command often comes many times in a row.
      spec = this.#last
    } else {
      spec = this.#names.find(argv, 0)
      if (spec === null) return unknownCommand(argv)
      this.#last = spec
      this.#lastUpper = spec.name.toUpperCase()
    }
    if (spec.subcommands !== undefined && argv.count > 1) {
      const sub = this.#subcommands.get(spec)?.find(argv, 1) ?? null
      if (sub === null) return unknownSubcommand(spec, argv)
      spec = sub
    }
    return fitsArity(spec.arity, argv) ? spec : wrongArity(spec)
  }

  /** Finds a command by its name, in upper or lower case. Subcommands are written as `xgroup|create`. */
  named(name: string): CommandSpec | null {
    const lower = name.toLowerCase()
    const bar = lower.indexOf('|')
    if (bar < 0) return this.specs.get(lower) ?? null
    for (const sub of this.specs.get(lower.slice(0, bar))?.subcommands?.values() ?? [])
      if (sub.name === lower) return sub
    return null
  }
}

/** All commands of the state machine for clients. */
export const COMMANDS: readonly CommandSpec[] = [
  ...streamCommands,
  ...groupCommands,
  ...claimCommands,
  ...xinfoCommands,
  ...keyCommands,
  ...expireCommands,
  ...renamingCommands,
  ...databaseCommands,
  ...dumpCommands,
  ...objectCommands,
  ...memberCommands,
  ...memberPickCommands,
  ...setAlgebraCommands,
  ...hashReadCommands,
  ...hashWriteCommands,
  ...setCommands,
  ...stringCommands,
  ...stringPartCommands,
  ...bitFieldCommands,
  lcs,
  ...sortCommands,
  ...counterCommands,
  ...listCommands,
  ...listMoveCommands,
  ...listPopCommands,
  ...listPushCommands,
  ...zaddCommands,
  ...zrangeCommands,
  ...zsetAlgebraCommands,
  ...zsetMemberCommands,
  ...zsetPopCommands,
  ...evalCommands,
]

/** All commands that entries may contain, including those that only leaders propose. */
export const machineTable = new CommandTable([
  ...COMMANDS,
  ...alarmCommands,
  expireDueKeys,
  setBlockEntries,
  memoryInTransactions,
  runScript,
  loadScript,
  flushScripts,
])
