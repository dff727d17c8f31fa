// What can be typed after each command, derived from the tree of commands.

import type { Argument, Command, Option } from 'commander'

/** A fixed list, which is empty if the value is free, or a kind of names that the shell looks up. */
export type Values = readonly string[] | 'files' | 'contexts'

export type Word = { readonly word: string; readonly text: string }

export type Place = {
  /** The commands that lead here, such as `slotcast ctl streams`. */
  readonly path: string
  readonly commands: readonly Word[]
  /** With those of the commands above. `values` is null if the flag takes none. */
  readonly flags: readonly (Word & { readonly values: Values | null })[]
  /** What the command's first argument may be. */
  readonly values: Values
}

/** `command` and all commands below it. */
export function placesOf(command: Command, above: readonly string[] = []): Place[] {
  const help = command.createHelp()
  const path = [...above, command.name()]
  const options = [...help.visibleOptions(command), ...help.visibleGlobalOptions(command)]
  const [first] = command.registeredArguments
  const own: Place = {
    path: path.join(' '),
    commands: help
      .visibleCommands(command)
      .map(below => ({ word: below.name(), text: help.subcommandDescription(below) })),
    flags: options.map(option => ({
      word: option.long ?? option.flags,
      text: option.description,
      values: option.required ? valuesOf(option) : null,
    })),
    values: first === undefined ? [] : valuesOf(first),
  }
  return [own, ...command.commands.flatMap(below => placesOf(below, path))]
}

function valuesOf(taker: Option | Argument): Values {
  if (taker.name() === 'context') return 'contexts'
  if ('flags' in taker ? /<(file|path|dir)>/.test(taker.flags) : taker.name() === 'file')
    return 'files'
  return taker.argChoices ?? []
}
