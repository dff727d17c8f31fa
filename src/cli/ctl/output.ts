// The result of a command of `slotcast ctl`: text or JSON on standard output, and the exit code.

import { OperationalError } from '../../base/errors.ts'
import { safeJson } from './untrusted.ts'

/** The cluster has a problem, or does not allow this now. */
export const EXIT_UNHEALTHY = 10

export function show(flags: { readonly json?: boolean }, value: unknown, text: () => string): void {
  process.stdout.write(`${flags.json ? toJson(value) : text()}\n`)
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
