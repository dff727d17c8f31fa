// Turns the commands of one primary's stream into what the target must do.
//
// A unit is one command, or a transaction. The target takes it whole, with the offset at its end.

import { Argv } from '../../base/argv.ts'
import { DATABASE_COUNT } from '../../base/database.ts'
import { Refused } from '../../base/errors.ts'
import { AGGREGATE_COUNT_LEVEL, LEVELS, type Level } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { fitsEntry } from '../../base/multibulk.ts'
import { spellBytes, spellKey, spellName } from '../../base/readable.ts'
import { slotOf } from '../../base/slot.ts'
import type { Ms, Slot } from '../../base/types.ts'
import { type CommandSpec, isError } from '../../machine/command.ts'
import { keysOf } from '../../machine/keys-of.ts'
import { parseWrite, writeSpecOf } from '../../machine/load/put.ts'
import { commandTooLarge, keyTooLong } from '../../machine/replies/refusals.ts'
import { namesCount } from '../../machine/zset/commands/zset-algebra.ts'
import type { Selection } from '../selection.ts'
import { rewritten, wordsOf } from './rewrites.ts'

export type Unit = {
  /** The target's databases in which the primary's slots are emptied before `writes`. Null: all of them. */
  readonly clears: (number | null)[]
  writes: { readonly database: number; readonly argv: Argv }[]
  /** The keys that it changes, with the source's database. Null: any may change. */
  keys: { readonly database: number; readonly key: Buffer }[] | null
  /** FUNCTION commands in a form that may be repeated. */
  readonly functions: (readonly (Buffer | string)[])[]
  readonly scripts: Buffer[]
  /** Why only a new copy can bring its effect; null: `writes` do. */
  needsCopy: string | null
  /** Of `writes`. */
  bytes: number
}

export type TranslatorOptions = {
  readonly selection: Selection
  /** Of the target. */
  readonly hasSlots: boolean
  /** The target's cluster version. Absent: the newest. */
  readonly level?: Level
  /** Whether the primary has a slot. Null: the source is no cluster. */
  readonly owns: ((slot: Slot) => boolean) | null
  /** When the stream's byte at `offset` has come. */
  readonly arrivalOf: (offset: number) => Ms
}

/** PFCOUNT only stores the count in the value. */
const WITHOUT_EFFECT = new Set(['PING', 'REPLCONF', 'PUBLISH', 'SPUBLISH', 'PFCOUNT'])
/** In a cluster, these come only while slots move. */
const OF_MOVES = new Set(['RESTORE-ASKING', 'CLUSTER', 'TRIMSLOTS', 'SFLUSH'])
export const SLOTS_MOVE = 'slots move in the source'
const NAME_BYTES_MAX = 32

function newUnit(): Unit {
  return {
    clears: [],
    writes: [],
    keys: [],
    functions: [],
    scripts: [],
    needsCopy: null,
    bytes: 0,
  }
}

export class Translator {
  /** The one that is selected in the stream. */
  database: number
  readonly #options: TranslatorOptions
  #unit = newUnit()
  #isInTransaction = false
  /** Where the current command ends. */
  #offset = 0
  readonly #now = (): Ms => this.#options.arrivalOf(this.#offset - 1)

  constructor(options: TranslatorOptions, database: number) {
    this.#options = options
    this.database = database
  }

  /**
   * @param offset where the command ends
   * @returns the unit that it completes, or null
   * @throws Refused if the target cannot do the same
   */
  take(argv: Argv, offset: number): Unit | null {
    const name = argv.length(0) > NAME_BYTES_MAX ? '' : argv.upper(0)
    this.#offset = offset
    if (name === 'MULTI' || name === 'EXEC') this.#isInTransaction = name === 'MULTI'
    else if (name === 'SELECT') this.database = this.#numberAt(argv, 1)
    else if (!WITHOUT_EFFECT.has(name)) this.#translate(name, argv)
    if (this.#isInTransaction) return null
    const unit = this.#unit
    this.#unit = newUnit()
    return unit
  }

  #translate(name: string, argv: Argv): void {
    if (this.#options.owns !== null && OF_MOVES.has(name)) this.#unit.needsCopy = SLOTS_MOVE
    else if (name === 'FLUSHALL' || name === 'FLUSHDB') this.#flush(name)
    else if (name === 'SWAPDB') this.#swap(argv)
    else if (name === 'FUNCTION' && argv.count > 1) this.#unit.functions.push(repeatable(argv))
    else if (name === 'SCRIPT' && argv.count > 1) {
      if (argv.is(1, 'LOAD') && argv.count === 3) this.#unit.scripts.push(argv.bytes(2))
    } else if (!this.#options.selection.includes(this.database)) this.#leaveOut(name, argv)
    else for (const each of rewritten(name, argv, this.#now)) this.#write(each)
  }

  /** Whether the target has a database for the source's `database`. */
  #has(database: number): boolean {
    const { selection, hasSlots } = this.#options
    return (
      selection.includes(database) &&
      selection.databaseOf(database) < (hasSlots ? 1 : DATABASE_COUNT)
    )
  }

  /** A write in a database that does not come along matters only if it takes a key into one that does. */
  #leaveOut(name: string, argv: Argv): void {
    const { selection } = this.#options
    const at = databaseWordOf(argv)
    if (at < 0 || !selection.includes(this.#numberAt(argv, at))) return
    if (selection.skips(argv.bytes(name === 'MOVE' ? 1 : 2))) return
    this.#unit.keys = null
    this.#unit.needsCopy = `the source has run ${name} from a database that --only-db leaves out`
  }

  #flush(name: string): void {
    const unit = this.#unit
    const { owns, selection } = this.#options
    const database = name === 'FLUSHALL' ? null : selection.databaseOf(this.database)
    if (database !== null && !this.#has(this.database)) return
    unit.keys = null
    if (database !== null && selection.isShared(this.database))
      unit.needsCopy = 'the source has flushed a database that --db merges with another'
    else if (owns === null) this.#add(database ?? 0, Argv.of(name))
    else if (database !== null && unit.writes.some(({ argv }) => databaseWordOf(argv) >= 0))
      unit.needsCopy =
        'a transaction of the source has moved keys between databases, and flushed one'
    else {
      if (!unit.clears.includes(database)) unit.clears.push(database)
      unit.writes = unit.writes.filter(write => database !== null && write.database !== database)
    }
  }

  #swap(argv: Argv): void {
    const { selection } = this.#options
    const both = [this.#numberAt(argv, 1), this.#numberAt(argv, 2)]
    if (both[0] === both[1] || !both.some(database => selection.includes(database))) return
    this.#unit.keys = null
    if (both.every(database => this.#has(database) && !selection.isShared(database)))
      this.#add(0, Argv.from(['SWAPDB', ...both.map(each => `${selection.databaseOf(each)}`)]))
    else
      this.#unit.needsCopy = 'the source has swapped databases that the target does not keep apart'
  }

  #write(argv: Argv): void {
    const { selection, owns } = this.#options
    const spec = writeSpecOf(argv)
    if (typeof spec === 'string') {
      // Commands that Slotcast lacks are mostly those of modules, whose first word is their key.
      if (argv.count > 1 && selection.skips(argv.bytes(1))) return
      throw this.#refusal(
        argv,
        spec.startsWith('ERR unknown') ? 'Slotcast lacks this command' : spec,
      )
    }
    const words = keysOf(spec, argv)
    const keys = words.map(word => argv.bytes(word))
    const [first] = keys
    if (first !== undefined && owns?.(slotOf(first)) === false) this.#unit.needsCopy = SLOTS_MOVE
    else if (keys.some(key => selection.skips(key))) this.#skip(argv, keys)
    else {
      const flaw = this.#flawOf(spec, argv, keys)
      if (flaw !== null) throw this.#refusal(argv, flaw, first)
      for (const key of keys) this.#unit.keys?.push({ database: this.database, key })
      const mapped = this.#withDatabases(spec, argv)
      if (mapped !== null) this.#add(selection.databaseOf(this.database), mapped)
    }
  }

  #skip(argv: Argv, keys: readonly Buffer[]): void {
    const kept = keys.find(key => !this.#options.selection.skips(key))
    if (kept !== undefined)
      throw this.#refusal(argv, 'it also has a key that --skip-keys leaves out', kept)
  }

  #flawOf(spec: CommandSpec, argv: Argv, keys: readonly Buffer[]): string | null {
    if (!this.#has(this.database)) return `the target has no database ${this.database}`
    if (!fitsEntry(argv)) return commandTooLarge.text
    if (keys.some(key => key.length > limits.keyBytesMax)) return keyTooLong.text
    if (this.#options.hasSlots && keys.some(key => slotOf(key) !== slotOf(keys[0] as Buffer)))
      return 'its keys have different slots; use a cluster without slots'
    const args = spec.name === 'move' || spec.name === 'copy' ? null : parseWrite(spec, argv)
    if (namesCount(args) && (this.#options.level ?? LEVELS.max) < AGGREGATE_COUNT_LEVEL)
      return `AGGREGATE COUNT needs a target with cluster version ${AGGREGATE_COUNT_LEVEL}`
    return isError(args) ? args.text : null
  }

  /** MOVE and COPY with the target's number of the database that they name. @returns null: nothing changes there */
  #withDatabases({ name }: CommandSpec, argv: Argv): Argv | null {
    if (name !== 'move' && name !== 'copy') return argv
    const { selection } = this.#options
    const at = databaseWordOf(argv)
    if (at < 0) return argv
    const database = this.#numberAt(argv, at)
    const key = argv.bytes(name === 'move' ? 1 : 2)
    if (!selection.includes(database)) return name === 'move' ? Argv.from(['DEL', key]) : null
    if (!this.#has(database)) throw this.#refusal(argv, `the target has no database ${database}`)
    this.#unit.keys?.push({ database, key })
    const isSame = selection.databaseOf(database) === selection.databaseOf(this.database)
    if (isSame && key.equals(argv.bytes(1))) return null
    return Argv.from(wordsOf(argv).with(at, `${selection.databaseOf(database)}`))
  }

  #add(database: number, argv: Argv): void {
    const unit = this.#unit
    unit.writes.push({ database, argv })
    unit.bytes += argv.end - argv.start
    if (unit.bytes <= limits.transactionBytesMax) return
    // The copy has its effect, and so the writes need not be kept.
    unit.needsCopy = `the source has run a transaction of more than ${spellBytes(limits.transactionBytesMax)}`
    unit.writes = []
    unit.keys = null
  }

  #numberAt(argv: Argv, i: number): number {
    const text = i < argv.count && argv.length(i) < 10 ? argv.latin1(i) : ''
    if (!/^\d+$/.test(text)) throw this.#refusal(argv, 'it names no database')
    return Number(text)
  }

  #refusal(argv: Argv, why: string, key = argv.count > 1 ? argv.bytes(1) : undefined): Refused {
    const command = spellName(argv.bytes(0), NAME_BYTES_MAX).toUpperCase()
    const of = key === undefined ? '' : ` for the key ${spellKey(key)}`
    const reason = spellName(Buffer.from(why.replace(/^ERR /, '')), 300)
    return new Refused(
      `the source has run ${command}${of} at offset ${this.#offset}, which cannot be migrated: ${reason}\n  To continue without the key, run the command again with --skip-keys PATTERN.`,
    )
  }
}

/** Which word of a MOVE or COPY names another database; -1: none, or it is another command. */
function databaseWordOf(argv: Argv): number {
  if (argv.is(0, 'MOVE')) return 2
  return argv.is(0, 'COPY')
    ? wordsOf(argv).findLastIndex((_, i) => i > 3 && argv.is(i - 1, 'DB'))
    : -1
}

/** After a restart the stream is read again from an earlier offset, and libraries have none of their own. */
function repeatable(argv: Argv): readonly (Buffer | string)[] {
  if (argv.is(1, 'LOAD')) return ['FUNCTION', 'LOAD', 'REPLACE', argv.bytes(argv.count - 1)]
  if (argv.is(1, 'RESTORE') && argv.count > 2 && !argv.is(argv.count - 1, 'FLUSH'))
    return ['FUNCTION', 'RESTORE', argv.bytes(2), 'REPLACE']
  return wordsOf(argv)
}
