// Containers of subcommands, such as XGROUP.

import type { CommandSpec } from '../command.ts'
import { helpReply } from '../stream/commands/group-lookup.ts'
import { command } from './facts.ts'

/**
 * @param subcommands by their full names, such as `xgroup|create`
 * @param help        what HELP says about them; null: there is no HELP
 */
export function container(
  name: string,
  subcommands: readonly CommandSpec[],
  help: readonly string[] | null,
): CommandSpec {
  const all = [...subcommands]
  if (help !== null) {
    const reply = helpReply(name.toUpperCase(), help)
    all.push(command(`${name}|help`, { query: () => reply }))
  }
  all.sort((a, b) => (a.name < b.name ? -1 : 1))
  return {
    ...command(name, {}),
    subcommands: new Map(all.map(sub => [sub.name.slice(name.length + 1), sub])),
  }
}
