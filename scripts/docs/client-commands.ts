// What the TypeScript and Java clients know of commands, as source text.

import { NODE_COMMANDS } from '../../src/broker/commands/table.ts'
import type { CommandInfo } from '../../src/machine/command.ts'
import { COMMANDS } from '../../src/machine/commands/table.ts'

type Row = { key: number | string; isCounted: boolean; reads: boolean; blocks: boolean }

const HEADER = '// Made from the tables of commands by `npm run docs`. Do not edit.'
const INTRODUCTION = `${HEADER}

import type { CommandRow } from './command-row.ts'

/** Commands by their name in upper case. One that is not listed writes and has its first key at position 1. */
export const COMMAND_TABLE: ReadonlyMap<string, CommandRow> = new Map<string, CommandRow>([
`

/** Flags of commands without keys that may be repeated. */
const HARMLESS = new Set(['loading', 'stale', 'fast', 'pubsub'])

export function clientCommands(): string {
  const lines = rows().map(([name, { key, ...flags }]) => {
    const parts = Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? [`${flag}: true`] : []))
    if (key !== 1) parts.unshift(typeof key === 'string' ? `key: '${key}'` : `key: ${key}`)
    return `  ['${name}', { ${parts.join(', ')} }],\n`
  })
  return `${INTRODUCTION}${lines.sort().join('')}])\n`
}

export function javaCommands(): string {
  const lines = rows().map(
    ([name, { key, isCounted, reads, blocks }]) =>
      `      case "${name}" -> new Row(${key}, ${isCounted}, ${reads}, ${blocks});\n`,
  )
  return `${HEADER}

package io.slotcast.internal;

final class CommandTable {
  /** In place of a position: the keys follow this word, and the option BLOCK makes the command wait. */
  static final int STREAMS = -1;

  /** The key is the position of the first one, or 0. If they are counted, their number comes before it. */
  record Row(int key, boolean counted, boolean reads, boolean blocks) {}

  private CommandTable() {}

  static Row row(String name) {
    return switch (name) {
${lines.sort().join('')}      default -> new Row(1, false, false, false);
    };
  }
}
`
}

function rows(): (readonly [string, Row])[] {
  return [...COMMANDS, ...NODE_COMMANDS]
    .map((facts: CommandInfo) => [facts.name.toUpperCase(), rowOf(facts)] as const)
    .filter(([, { key, reads, blocks }]) => key !== 1 || reads || blocks)
}

function rowOf(facts: CommandInfo): Row {
  const forms = [...(facts.subcommands?.values() ?? [facts])]
  const keys = forms.flatMap(form => form.keys.slice(0, 1))[0]
  const row = { key: 0, isCounted: false, reads: forms.every(isRepeatable), blocks: false }
  if (keys === undefined) return row
  if ('keyword' in keys.begin) return { ...row, key: keys.begin.keyword }
  const isCounted = typeof keys.find === 'string'
  const key = keys.begin.index + (isCounted ? 1 : 0)
  return { ...row, key, isCounted, blocks: facts.flags.includes('blocking') }
}

function isRepeatable({ flags, keys }: CommandInfo): boolean {
  return (
    flags.includes('readonly') || (keys.length === 0 && flags.every(flag => HARMLESS.has(flag)))
  )
}
