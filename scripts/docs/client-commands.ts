// What the TypeScript client knows of commands, as source text: the file src/client/command-table.ts.

import { NODE_COMMANDS } from '../../src/broker/commands/table.ts'
import type { CommandInfo } from '../../src/machine/command.ts'
import { COMMANDS } from '../../src/machine/commands/table.ts'

const INTRODUCTION = `// Made from the tables of commands by \`npm run docs\`. Do not edit.

import type { CommandRow } from './command-row.ts'

/** Commands by their name in upper case. One that is not listed writes and has its first key at position 1. */
export const COMMAND_TABLE: ReadonlyMap<string, CommandRow> = new Map<string, CommandRow>([
`

/** Flags of commands without keys that may be repeated. */
const HARMLESS = new Set(['loading', 'stale', 'fast', 'pubsub'])

export function clientCommands(): string {
  const rows = [...COMMANDS, ...NODE_COMMANDS].flatMap((facts: CommandInfo) => {
    const row = rowOf(facts)
    return row === '' ? [] : [`  ['${facts.name.toUpperCase()}', { ${row} }],\n`]
  })
  return `${INTRODUCTION}${rows.sort().join('')}])\n`
}

function rowOf(facts: CommandInfo): string {
  const forms = [...(facts.subcommands?.values() ?? [facts])]
  const keys = forms.flatMap(form => form.keys.slice(0, 1))[0]
  const parts: string[] = []
  if (keys === undefined) parts.push('key: 0')
  else if ('keyword' in keys.begin) parts.push(`key: '${keys.begin.keyword}'`)
  else if (typeof keys.find === 'string')
    parts.push(`key: ${keys.begin.index + 1}, isCounted: true`)
  else if (keys.begin.index !== 1) parts.push(`key: ${keys.begin.index}`)
  if (forms.every(isRepeatable)) parts.push('reads: true')
  const hasOption = keys !== undefined && 'keyword' in keys.begin
  if (keys !== undefined && !hasOption && facts.flags.includes('blocking'))
    parts.push('blocks: true')
  return parts.join(', ')
}

function isRepeatable({ flags, keys }: CommandInfo): boolean {
  return (
    flags.includes('readonly') || (keys.length === 0 && flags.every(flag => HARMLESS.has(flag)))
  )
}
