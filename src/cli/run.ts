// How the commands of `slotcast migrate` end: their errors as messages and exit codes, and their signals.

import { OperationalError, Refused } from '../base/errors.ts'
import { SlotcastError } from '../client/errors.ts'
import { LoadError, LoadRefused } from '../load/load.ts'
import { unfinishedPause } from '../migrate/cutover/pause.ts'
import { ReplyError } from '../migrate/source/reply-parser.ts'
import { endOnClosedPipe, toJson } from './ctl/output/output.ts'
import { safeText } from './ctl/output/untrusted.ts'
import { Progress } from './progress.ts'

/** Something cannot come along, or the two sides differ. */
export const EXIT_REFUSED = 10
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Runs a command. An error that is no bug ends it with a message, and with `--json` also with `{ ok: false }`. */
export async function run(
  flags: { readonly json?: boolean; readonly workDir?: string },
  command: (progress: Progress) => Promise<void>,
): Promise<void> {
  const progress = new Progress()
  endOnClosedPipe()
  // A terminal that has gone must not end a cut-over in its pause.
  process.stderr.on('error', () => {})
  try {
    await command(progress)
  } catch (error) {
    const text = textOf(error)
    if (text === null) throw error
    progress.say(text)
    if (flags.json) process.stdout.write(`${toJson({ ok: false, error: text })}\n`)
    process.exitCode = error instanceof Refused || error instanceof LoadRefused ? EXIT_REFUSED : 1
    sayPause(flags.workDir, progress)
  } finally {
    progress.clear()
  }
}

/** After any error, the user must learn that the source refuses writes. */
function sayPause(workDir: string | undefined, progress: Progress): void {
  try {
    const pause = workDir === undefined ? null : unfinishedPause(workDir)
    if (pause !== null) progress.say(`warning: ${pause.text}`)
  } catch (error) {
    progress.say(`it is not known whether the source refuses writes: ${(error as Error).message}`)
  }
}

function textOf(error: unknown): string | null {
  if (error instanceof Refused || error instanceof OperationalError) return error.message
  if (error instanceof LoadRefused || error instanceof LoadError) return safeText(error.message)
  if (error instanceof SlotcastError) return `the target: ${safeText(error.message)}`
  return error instanceof ReplyError ? `the source: ${safeText(error.message)}` : null
}

/** Calls `handle` for Ctrl-C and its kin, in place of ending the process. @returns what undoes that */
export function onSignals(handle: (signal: string) => void): () => void {
  for (const signal of SIGNALS) process.on(signal, handle)
  return () => {
    for (const signal of SIGNALS) process.off(signal, handle)
  }
}
