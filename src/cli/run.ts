// Runs a command of `migrate`, `backup`, `restore` or `export`: its progress, signals, errors and exit code.

import { EXIT_REFUSED, OperationalError, Refused } from '../base/errors.ts'
import { SlotcastError } from '../client/errors.ts'
import { LoadError, LoadRefused } from '../load/target.ts'
import { endOnClosedPipe, toJson } from './ctl/output/output.ts'
import { safeText } from './ctl/output/untrusted.ts'
import { Progress } from './progress.ts'

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

/** Runs a command. An error that is no bug ends it with a message, and with `--json` also with `{ ok: false }`. */
export async function run(
  flags: { readonly json?: boolean },
  command: (progress: Progress) => Promise<void>,
  afterError?: (progress: Progress) => void,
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
    afterError?.(progress)
  } finally {
    progress.clear()
  }
}

function textOf(error: unknown): string | null {
  if (error instanceof Refused || error instanceof OperationalError) return error.message
  if (error instanceof LoadRefused || error instanceof LoadError) return safeText(error.message)
  return error instanceof SlotcastError ? `the target: ${safeText(error.message)}` : null
}

/** Calls `handle` for Ctrl-C and its kin, in place of ending the process. @returns what undoes that */
export function onSignals(handle: (signal: string) => void): () => void {
  for (const signal of SIGNALS) process.on(signal, handle)
  return () => {
    for (const signal of SIGNALS) process.off(signal, handle)
  }
}

/** For a command that cleans up before it ends with `text`. A second Ctrl-C ends the process at once. */
export function stopSignal(text: string): AbortSignal {
  const controller = new AbortController()
  const forget = onSignals(signal => {
    // When a terminal closes, both the kernel and the shell send SIGHUP.
    if (controller.signal.aborted && signal !== 'SIGHUP') {
      forget()
      process.kill(process.pid, signal)
    }
    controller.abort(new OperationalError('PEER', text))
  })
  return controller.signal
}
