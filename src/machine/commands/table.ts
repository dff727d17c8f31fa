// The command table. Finds a command by its words.
//
// Names are looked up by a case-insensitive hash of their bytes, without creating strings. The broker has
// another table for the commands that it answers itself.

import { type Argv, lowerByte } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import type { CommandSpec } from '../command.ts'
import { fieldExpiryCommands } from '../hash/commands/field-expiry.ts'
import { hashReadCommands } from '../hash/commands/hash-reads.ts'
import { hashWriteCommands } from '../hash/commands/hash-writes.ts'
import { expireDueKeys } from '../keys/commands/active-expire.ts'
import { databaseCommands } from '../keys/commands/databases.ts'
import { dumpCommands } from '../keys/commands/dump.ts'
import { expireCommands } from '../keys/commands/expire.ts'
import { keyCommands } from '../keys/commands/keys.ts'
import { memoryInTransactions } from '../keys/commands/memory.ts'
import { objectCommands } from '../keys/commands/object.ts'
import { renamingCommands } from '../keys/commands/renaming.ts'
import { sortCommands } from '../keys/commands/sort.ts'
import { listMoveCommands } from '../list/commands/list-move.ts'
import { listPopCommands } from '../list/commands/list-pop.ts'
import { listPushCommands } from '../list/commands/list-push.ts'
import { listCommands } from '../list/commands/lists.ts'
import { type ErrorReply, fail } from '../replies/reply.ts'
import {
  evalCommands,
  fcallCommands,
  flushScripts,
  loadScript,
  runScript,
} from '../scripts/commands/scripts.ts'
import { memberCommands } from '../set/commands/members.ts'
import { memberPickCommands } from '../set/commands/members-picked.ts'
import { setAlgebraCommands } from '../set/commands/set-algebra.ts'
import { setBlockEntries } from '../stream/commands/block-entries.ts'
import { claimCommands } from '../stream/commands/claims.ts'
import { alarmCommands } from '../stream/commands/due.ts'
import { streamCommands } from '../stream/commands/streams.ts'
import { groupCommands } from '../stream/commands/xgroup.ts'
import { xinfoCommands } from '../stream/commands/xinfo.ts'
import { closeBlocks, rewriteExtent } from '../stream/extents/closing.ts'
import { tableCommands } from '../stream/jobs/table/commands.ts'
import { refillCommands } from '../stream/tenants/refill.ts'
import { bitFieldCommands } from '../string/commands/bit-fields.ts'
import { bitmapCommands } from '../string/commands/bitmaps.ts'
import { conditionalCommands } from '../string/commands/conditional.ts'
import { counterCommands } from '../string/commands/counters.ts'
import { hyperLogLogCommands } from '../string/commands/hyperloglogs.ts'
import { lcs } from '../string/commands/lcs.ts'
import { setCommands } from '../string/commands/set.ts'
import { stringPartCommands } from '../string/commands/string-parts.ts'
import { stringCommands } from '../string/commands/strings.ts'
import { zaddCommands } from '../zset/commands/zadd.ts'
import { zrangeCommands } from '../zset/commands/zrange.ts'
import { zsetAlgebraCommands } from '../zset/commands/zset-algebra.ts'
import { zsetMemberCommands } from '../zset/commands/zset-members.ts'
import { zsetPopCommands } from '../zset/commands/zset-pop.ts'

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

type Named = { readonly upper: string; readonly spec: CommandSpec }

/** Specs by name, in a hash table. */
class Names {
  readonly #byHash = new Map<number, Named[]>()

  add(name: string, spec: CommandSpec): void {
    let hash = name.length
    for (let i = 0; i < name.length; i += 1)
      hash = (Math.imul(hash, 31) + lowerByte(name.charCodeAt(i))) | 0
    const rows = this.#byHash.get(hash) ?? []
    rows.push({ upper: name.toUpperCase(), spec })
    this.#byHash.set(hash, rows)
  }

  find(argv: Argv, i: number): Named | null {
    const rows = this.#byHash.get(nameHash(argv, i))
    if (rows === undefined) return null
    for (const row of rows) if (argv.is(i, row.upper)) return row
    return null
  }
}

export class CommandTable {
  /** Commands by name in lower case, in alphabetical order. Subcommands are in their containers. */
  readonly specs: ReadonlyMap<string, CommandSpec>
  readonly #names = new Names()
  readonly #subcommands = new Map<CommandSpec, Names>()
  #last: Named | null = null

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
    // The same command often comes many times in a row.
    if (this.#last === null || !argv.is(0, this.#last.upper)) this.#last = this.#names.find(argv, 0)
    if (this.#last === null) return unknownCommand(argv)
    let { spec } = this.#last
    if (spec.subcommands !== undefined && argv.count > 1) {
      const sub = this.#subcommands.get(spec)?.find(argv, 1)?.spec ?? null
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
  ...fieldExpiryCommands,
  ...setCommands,
  ...stringCommands,
  ...stringPartCommands,
  ...bitFieldCommands,
  ...bitmapCommands,
  ...hyperLogLogCommands,
  ...conditionalCommands,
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
  ...fcallCommands,
]

/** All commands that entries may contain, including those that only leaders propose. */
export const machineTable = new CommandTable([
  ...COMMANDS,
  ...alarmCommands,
  ...tableCommands,
  ...refillCommands,
  closeBlocks,
  rewriteExtent,
  expireDueKeys,
  setBlockEntries,
  memoryInTransactions,
  runScript,
  loadScript,
  flushScripts,
])
