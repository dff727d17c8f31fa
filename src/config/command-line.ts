// What all commands share when they read flags and variables: paths, names, and warnings on standard error.

import { OperationalError } from '../base/errors.ts'
import { readPath } from './paths.ts'
import { expanded, tidied } from './written.ts'

const warned = new Set<string>()

/** Several nodes of one command may have the same warning. */
export function warnOnce(text: string): void {
  if (!warned.has(text)) process.stderr.write(`slotcast: warning: ${text}\n`)
  warned.add(text)
}

/** @param name of the flag, for messages. @throws OperationalError CONFIG */
export function pathOfFlag(name: string, written: string): string {
  return orRefuse(
    name,
    readPath(written, process.env, text => warnOnce(`${name} ${text}`)),
  )
}

/** Reads a flag whose value is a name or an address. */
export function textOfFlag(name: string, written: string): string {
  return orRefuse<string>(name, expanded(tidied(written), process.env))
}

/** The result of a parser. @throws OperationalError CONFIG with its error, after `name` */
export function orRefuse<T>(name: string, value: T | Error): T {
  if (value instanceof Error) throw new OperationalError('CONFIG', `${name} ${value.message}`)
  return value
}
