// Asks before a change that cannot be undone.

import { refuse } from './ctl/output/output.ts'

/** @param declined the error after a no. Without a terminal it is refused, in favour of `--yes` */
export async function confirm(what: string, declined: string): Promise<void> {
  if (!process.stdin.isTTY) refuse(`${what}. To accept this, add --yes`)
  const { createInterface } = await import('node:readline/promises')
  const terminal = createInterface({ input: process.stdin, output: process.stderr })
  const answer = await terminal.question(`${what}. Continue? [y/N] `).catch(() => '')
  terminal.close()
  if (!/^y(es)?$/i.test(answer.trim())) refuse(declined)
}
