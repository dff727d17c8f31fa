// The commands that Slotcast has, by name.

import { AclCommands } from '../broker/acl/acl-commands.ts'
import { NODE_COMMANDS } from '../broker/commands/table.ts'
import { COMMANDS } from '../machine/commands/table.ts'

export const KNOWN_COMMANDS = new AclCommands([...COMMANDS, ...NODE_COMMANDS])

/** @param name a subcommand as `client|list` */
export function lacksCommand(name: string): boolean {
  const top = KNOWN_COMMANDS.named(name.split('|')[0] ?? '')
  return top === null || (top.hasSubcommands && KNOWN_COMMANDS.named(name) === null)
}
