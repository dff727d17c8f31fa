// Points from an unknown command to the command or switch of that name elsewhere in the tree.

import type { Command } from 'commander'

/** A word that fits more places, such as `json`, points nowhere. */
const PLACES_MAX = 4

/** Call it when `program` has all its commands. */
export function pointToMisplacedCommands(program: Command): void {
  const all = treeOf(program)
  for (const group of all.filter(({ commands }) => commands.length > 0))
    group.configureOutput({
      outputError(text, write) {
        const places = text.startsWith('error: unknown command') ? placesOf(group.args, all) : []
        if (places.length === 0 || places.length > PLACES_MAX) return write(text)
        // The second line has commander's guess by spelling, which is the weaker one.
        const meant = places.map(place => `\`${place}\``).join(' or ')
        write(`${text.split('\n', 1)[0]}\n(Did you mean ${meant}?)\n`)
      },
    })
}

function placesOf([word = '', next]: readonly string[], all: readonly Command[]): string[] {
  if (word === '') return []
  const named = all.filter(each => each.name() === word || each.aliases().includes(word))
  if (named.length > 0)
    return named.map(each => pathOf(each.commands.find(below => below.name() === next) ?? each))
  return all
    .filter(({ options }) => options.some(each => each.long === `--${word}` && each.isBoolean()))
    .map(each => {
      const needed = each.registeredArguments.filter(({ required }) => required)
      return [pathOf(each), ...needed.map(argument => `<${argument.name()}>`), `--${word}`].join(
        ' ',
      )
    })
}

function treeOf(command: Command): Command[] {
  return [command, ...command.commands.flatMap(treeOf)]
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`
}
