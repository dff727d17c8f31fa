// What users' rights need to know of commands: a number for bitsets, categories, keys and channels.

import type { Argv } from '../../base/argv.ts'
import { assert } from '../../base/assert.ts'
import {
  CATEGORIES,
  type CommandInfo,
  type CommandSpec,
  categoriesOf,
  type KeySpec,
} from '../../machine/command.ts'

/** Ids are below, as in Redis. */
export const ACL_COMMANDS_MAX = 1024

/** What a command does with a key, as bits. 0: it only asks whether the key is there, or how long it is. */
export const READS = 1
export const WRITES = 2

const FLAG_ACCESS: Readonly<Record<string, number>> = {
  ACCESS: READS,
  INSERT: WRITES,
  UPDATE: WRITES,
  DELETE: WRITES,
}

export type AclKeys = {
  readonly spec: KeySpec
  readonly access: number
  /** The command reads the key only with some options, as SET does. */
  readonly readsIfAsked: boolean
}

/** The arguments that name channels: from the first one to `last`. */
export type AclChannels = { readonly last: number; readonly arePatterns: boolean }

/** A command of the machine, or one of the node (`NodeCommand`). */
type AnySpec = CommandSpec & { readonly channels?: AclChannels }

export type AclCommand = {
  /** Full name in lower case: `config|get`. */
  readonly name: string
  /** The command's place in bitsets. Not the same in other builds, so it is never stored. */
  readonly id: number
  /** The command needs no right, such as AUTH. */
  readonly isFree: boolean
  readonly isSubcommand: boolean
  readonly hasSubcommands: boolean
  readonly keys: readonly AclKeys[]
  /** Keys that options name. They need the right to write. */
  readonly moreKeys: CommandInfo['moreKeys']
  /** Patterns that name keys. They need the right to read all keys. */
  readonly keyPatterns: CommandSpec['keyPatterns']
  /** Null: it names none. Leaving a channel needs no right. */
  readonly channels: AclChannels | null
  readonly onCompanion: CommandSpec['onCompanion']
  /** The commands whose rights it needs instead of its own. */
  readonly standsFor: ((argv: Argv) => readonly (readonly [AclCommand, Argv])[]) | undefined
}

function keysOf({ keys, revealsData }: CommandSpec): readonly AclKeys[] {
  const more = revealsData ? READS : 0
  return keys
    .filter(({ flags }) => !flags.includes('NOT_KEY'))
    .map(spec => ({
      spec,
      access: spec.flags.reduce((bits, flag) => bits | (FLAG_ACCESS[flag] ?? 0), more),
      readsIfAsked: spec.flags.includes('VARIABLE_FLAGS'),
    }))
}

export class AclCommands {
  readonly #bySpec = new Map<CommandInfo, AclCommand>()
  readonly #byName = new Map<string, AclCommand>()
  /** By category: the names of its commands, and the ids that a rule on it changes. */
  readonly #categories = new Map<string, { readonly names: string[]; readonly ids: Set<number> }>()

  constructor(specs: Iterable<CommandSpec>) {
    for (const category of CATEGORIES) this.#categories.set(category, { names: [], ids: new Set() })
    for (const spec of specs) {
      this.#add(spec, false)
      for (const sub of spec.subcommands?.values() ?? []) this.#add(sub, true)
      this.#categorize(spec)
      for (const sub of spec.subcommands?.values() ?? []) this.#categorize(sub)
    }
    assert(this.#byName.size <= ACL_COMMANDS_MAX, 'every command has a bit')
  }

  #add(spec: AnySpec, isSubcommand: boolean): void {
    const { standsFor } = spec
    const command = {
      name: spec.name,
      id: this.#byName.size,
      isFree: spec.flags.includes('no_auth'),
      isSubcommand,
      hasSubcommands: spec.subcommands !== undefined,
      keys: keysOf(spec),
      moreKeys: spec.moreKeys,
      keyPatterns: spec.keyPatterns,
      onCompanion: spec.onCompanion,
      channels: spec.channels ?? null,
      standsFor:
        standsFor &&
        ((argv: Argv) => standsFor(argv).map(each => [this.#calledBy(each), each] as const)),
    }
    this.#bySpec.set(spec, command)
    this.#byName.set(spec.name, command)
  }

  #calledBy(argv: Argv): AclCommand {
    const command = this.called(argv.latin1(0).toLowerCase())
    if (!command.hasSubcommands) return command
    return this.called(`${command.name}|${argv.latin1(1).toLowerCase()}`)
  }

  #categorize(spec: CommandSpec): void {
    for (const name of categoriesOf(spec)) {
      const category = this.#categories.get(name)
      category?.names.push(spec.name)
      for (const id of this.idsOf(this.of(spec))) category?.ids.add(id)
    }
  }

  of(spec: CommandInfo): AclCommand {
    const command = this.#bySpec.get(spec)
    assert(command !== undefined, () => `${spec.name} is among the commands`)
    return command
  }

  /** The command with this full name, which must be there. */
  called(name: string): AclCommand {
    const command = this.#byName.get(name)
    assert(command !== undefined, () => `${name} is among the commands`)
    return command
  }

  /** @param name in any case; subcommands as `config|get` */
  named(name: string): AclCommand | null {
    return this.#byName.get(name.toLowerCase()) ?? null
  }

  /** The ids of a command and of its subcommands, for which a rule on it holds too. */
  idsOf({ name, id, hasSubcommands }: AclCommand): readonly number[] {
    if (!hasSubcommands) return [id]
    return [...this.#byName.values()]
      .filter(other => other.id === id || other.name.startsWith(`${name}|`))
      .map(other => other.id)
  }

  /** The ids that a rule on a category changes; null: there is no such category. */
  idsIn(category: string): ReadonlySet<number> | null {
    return this.#categories.get(category.toLowerCase())?.ids ?? null
  }

  /** The names of a category's commands, for ACL CAT; null: there is no such category. */
  namesIn(category: string): readonly string[] | null {
    return this.#categories.get(category.toLowerCase())?.names ?? null
  }
}
