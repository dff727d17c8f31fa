// The result of a command of `slotcast ctl`: text or JSON on standard output, and the exit code.

import { isUtf8 } from 'node:buffer'
import { OperationalError } from '../../../base/errors.ts'
import { safeJson } from './untrusted.ts'

/** The cluster is well, but a group is stuck. */
export const EXIT_STUCK = 11

export function show(flags: { readonly json?: boolean }, value: unknown, text: () => string): void {
  process.stdout.write(`${flags.json ? toJson(value) : text()}\n`)
}

/** Resolves when standard output has taken the lines, so a slow reader slows the command down. */
export function writeLines(lines: readonly string[]): Promise<void> {
  return new Promise(resolve => {
    process.stdout.write(lines.map(line => `${line}\n`).join(''), () => resolve())
  })
}

/** Bytes as in the JSON API: a string if they are UTF-8. */
export function bytesJson(bytes: Buffer): string | { readonly base64: string } {
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }
}

/** Ends the command with one line and exit code 1. */
export function refuse(text: string): never {
  throw new OperationalError('CONFIG', text)
}

/** @param indent 0: one line */
export function toJson(value: unknown, indent = 2): string {
  const json = JSON.stringify(
    value,
    (_, item: unknown) => {
      if (typeof item === 'bigint') return Number(item)
      // JSON.stringify has called Buffer.toJSON already.
      if (typeof item === 'object' && item !== null && 'type' in item && item.type === 'Buffer') {
        return Buffer.from((item as unknown as { data: number[] }).data).toString()
      }
      return item
    },
    indent,
  )
  return safeJson(json)
}

/** Ends the process without a word when the reader of its output has gone, as `head` does. */
export function endOnClosedPipe(): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE') process.exit()
    process.stderr.write(`slotcast: standard output: ${error.message}\n`)
    process.exit(1)
  })
}
