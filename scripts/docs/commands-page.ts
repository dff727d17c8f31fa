// Generates docs/reference/commands.md from the tables of commands.

import { NODE_COMMANDS } from '../../src/broker/commands/table.ts'
import { DIFFERENCES } from './command-differences.ts'
import { LIMITS_TEXT } from './command-limits.ts'
import type { CommandFacts } from '../../src/machine/command.ts'
import { wrap } from '../../src/config/page.ts'
import { COMMANDS } from '../../src/machine/commands/table.ts'

const INTRODUCTION = `# Commands

Generated from the tables of commands by \`npm run docs\`. Change it there, and the differences from Redis in
\`scripts/docs/command-differences.ts\`.

Names, arguments, replies and errors are those of Redis. *Since* is the version of Redis that introduced the command.
*Arguments* includes the name; a negative number is a minimum. Other commands get \`ERR unknown command\`. Notes below the
tables describe the differences from Redis, with the reasons.

Every node answers commands without keys. Commands with keys go to the leader of their slot; other nodes answer \`MOVED\`.
[Limits](#limits) lists the maximum sizes of commands, transactions and replies.
`

/** Headings in the order of the page. Other groups follow at the end, under their own names. */
const TITLES: ReadonlyMap<string, string> = new Map([
  ['stream', 'Streams'],
  ['list', 'Lists'],
  ['string', 'Strings'],
  ['bitmap', 'Bits'],
  ['hash', 'Hashes'],
  ['set', 'Sets'],
  ['sorted-set', 'Sorted sets'],
  ['generic', 'Keys'],
  ['transactions', 'Transactions'],
  ['pubsub', 'Publish and subscribe'],
  ['scripting', 'Scripting'],
  ['connection', 'Connections'],
  ['server', 'Server'],
  ['cluster', 'Cluster'],
])

/** All commands by name, with subcommands instead of their containers. */
export function documentedCommands(): readonly CommandFacts[] {
  const all = [...COMMANDS, ...NODE_COMMANDS].flatMap((facts: CommandFacts) => {
    const subs = [...(facts.subcommands?.values() ?? [])]
    // COMMAND is the only container that is also a command.
    return facts.subcommands === undefined || facts.arity === -1 ? [facts, ...subs] : subs
  })
  return all.sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** The text of docs/reference/commands.md. */
export function commandsPage(): string {
  const groups = new Map<string, CommandFacts[]>([...TITLES.keys()].map(group => [group, []]))
  for (const facts of documentedCommands()) {
    const members = groups.get(facts.group)
    if (members === undefined) groups.set(facts.group, [facts])
    else members.push(facts)
  }
  const parts = [INTRODUCTION, LIMITS_TEXT]
  for (const [group, members] of groups)
    if (members.length > 0) parts.push(groupText(TITLES.get(group) ?? group, members))
  return parts.join('\n')
}

function groupText(title: string, members: readonly CommandFacts[]): string {
  const rows = members.map(
    ({ name, arity, since, summary }) =>
      `| \`${shown(name)}\` | ${arity} | ${since} | ${summary.replaceAll('|', '\\|')} |\n`,
  )
  const notes = members.flatMap(({ name }) => {
    const note = DIFFERENCES.get(name)
    return note === undefined ? [] : [`${wrap(`- \`${shown(name)}\`: ${note}`, '  ')}\n`]
  })
  const table = `## ${title}\n\n| Command | Arguments | Since | What it does |\n| --- | --- | --- | --- |\n${rows.join('')}`
  return notes.length === 0 ? table : `${table}\nDifferences from Redis:\n\n${notes.join('')}`
}

function shown(name: string): string {
  return name.replace('|', ' ').toUpperCase()
}
