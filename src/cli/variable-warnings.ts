// Warns of SLOTCAST_ variables that nothing reads, before a command runs.

import type { Command } from 'commander'
import { warnOnce } from '../config/command-line.ts'
import { ignoring, unknownVariables } from '../config/variables.ts'
import { variablesIn } from '../config/written.ts'
import { readContexts } from './ctl/contexts.ts'

export function warnOfVariables(command: Command): void {
  // Nodes do so themselves, because their files may refer to any variable.
  if (['node', 'dev', 'join', 'completion'].includes(command.name())) return
  if (unknownVariables(process.env, []).length === 0) return
  const referred = [...process.argv, ...Object.values(process.env), savedContexts()].flatMap(text =>
    variablesIn(text ?? ''),
  )
  for (const unknown of unknownVariables(process.env, referred)) warnOnce(ignoring(unknown))
}

function savedContexts(): string {
  try {
    return JSON.stringify([...readContexts().contexts.values()])
  } catch {
    // The command that needs the file says what is wrong with it.
    return ''
  }
}
