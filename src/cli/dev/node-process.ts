// A node as a child of `slotcast dev` or `slotcast join`. It logs to a file, and ends when its IPC channel closes.

import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, createWriteStream, openSync } from 'node:fs'
import { warnOnce } from '../../config/command-line.ts'
import type { Environment } from '../../config/config.ts'
import type { NodeReport } from './readiness.ts'

/** Time from SIGTERM to SIGKILL. */
export const STOP_MS = 5000

export type NodeStart = {
  readonly name: string
  /** Of Node.js. */
  readonly flags: readonly string[]
  /** Paths of its configuration, and of its log. */
  readonly files: readonly string[]
  readonly log: string
  readonly environment: Environment
}

/** `code` is null after a signal. `how` is a line for the user. */
export type NodeEnd = { readonly code: number | null; readonly how: string }

/** @param told gets why the node is not ready, or null once it is */
export function startNodeProcess(
  { name, flags, files, log, environment }: NodeStart,
  told: (waitsFor: string | null) => void,
  ended: (end: NodeEnd) => void,
): ChildProcess {
  const output = openSync(log, 'a')
  // The file that this process was started with.
  const program = process.argv[1] as string
  const args = [...flags, program, 'node', ...files.flatMap(file => ['--config', file])]
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', output, 'pipe', 'ipc'],
    env: environment,
  })
  closeSync(output)
  // The last line on standard error most likely says why the node failed.
  let lastWords = ''
  child.stderr?.pipe(createWriteStream(log, { flags: 'a' }))
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    lastWords = text.trimEnd().split('\n').at(-1) ?? lastWords
  })
  child.on('error', error => {
    lastWords = error.message
  })
  child.on('message', (report: NodeReport) => {
    for (const warning of report.warnings ?? []) warnOnce(warning)
    told(report.waitsFor)
  })
  // Unlike 'exit', this event comes after the streams were read to their end.
  child.on('close', (code, signal) => {
    const why = lastWords === '' ? '' : `: ${lastWords.replace(/^slotcast: /, '')}`
    ended({ code, how: `${name} ended (${signal ?? `exit code ${code}`})${why}` })
  })
  return child
}

export function say(line: string): void {
  process.stdout.write(`${line}\n`)
}
