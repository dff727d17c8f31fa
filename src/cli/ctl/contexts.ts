// The file with the contexts of `slotcast ctl`: names for the addresses of a cluster and the way to log in there.

import { mkdirSync, readFileSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, isAbsolute, join } from 'node:path'
import { decodeText, UNDECODABLE } from '../../base/text-encoding.ts'
import { readBoolean } from '../../config/quantities.ts'
import { trimmed } from '../../config/written.ts'
import { replaceFile } from '../../system/draft-file.ts'
import type { AccessFlags } from '../access-flags.ts'
import { refuse } from './output/output.ts'
import { safeText, shown } from './output/untrusted.ts'

/** Each field means what the flag of its name does. There is none for a password. */
export type Context = AccessFlags & { readonly address: string }

export type Contexts = {
  /** Used if nothing else names an address or a context. */
  readonly current: string | null
  readonly contexts: ReadonlyMap<string, Context>
}

export const PATH_FIELDS = ['cacert', 'cert', 'key', 'passwordFile'] as const
export const CONTEXT_FIELDS = ['address', 'tls', 'user', ...PATH_FIELDS] as const
export const CONTEXT_NAME = /^\w[\w.-]{0,63}$/

/** @see https://specifications.freedesktop.org/basedir/latest/ */
export function contextsPath(): string {
  const home = trimmed(process.env['XDG_CONFIG_HOME'] ?? '')
  return join(isAbsolute(home) ? home : join(homedir(), '.config'), 'slotcast', 'contexts.json')
}

/** Without the file there are no contexts. @throws OperationalError CONFIG if it is broken */
export function readContexts(): Contexts {
  const path = contextsPath()
  let text = ''
  try {
    text = decodeText(readFileSync(path))
    // No-break spaces become plain ones, except in strings.
    const json = text.replace(/("(?:[^"\\\n]|\\.)*")|[^\S\n]/g, (_, string = ' ') => string)
    return contextsOf(JSON.parse(json.trim() === '' ? '{}' : json))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return { current: null, contexts: new Map() }
    // The parser's message quotes the file, into which somebody may have written a password.
    const place = /\(line .*\)$/.exec(message)?.[0] ?? ''
    const reason =
      error instanceof SyntaxError
        ? `${`it is not valid JSON ${place}`.trim()}${jsonAdvice(text)}`
        : message
    return refuse(`${path}: ${safeText(reason)}. Fix or delete the file, or give --address`)
  }
}

/** @throws OperationalError CONFIG if there is none of this name */
export function contextNamed({ contexts }: Contexts, name: string): Context {
  const known = contexts.size === 0 ? 'none' : [...contexts.keys()].join(', ')
  return (
    contexts.get(name) ??
    refuse(`there is no context ${shown(name)}; ${contextsPath()} has ${known}`)
  )
}

/** Replaces the file in one step. Only its owner can read it. @throws OperationalError CONFIG */
export function writeContexts({ current, contexts }: Contexts): void {
  const text = JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2)
  try {
    const path = behindLinks(contextsPath())
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    replaceFile(path, `${text}\n`)
  } catch (error) {
    refuse(`the contexts cannot be saved: ${(error as Error).message}`)
  }
}

/** Names the usual causes of invalid JSON, after a colon. Empty: `text` shows none. */
export function jsonAdvice(text: string): string {
  if (/[“”„]/.test(text)) return ': it has typographic quotes'
  if (text.includes(UNDECODABLE)) return ': it is not valid UTF-8'
  if (/,\s*[}\]]/.test(text)) return ': it has a comma before a closing bracket'
  return /^\s*(?:\/\/|#)/m.test(text) ? ': it has a comment' : ''
}

function behindLinks(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}

function contextsOf(file: unknown): Contexts {
  const { current = null, contexts = {}, ...others } = objectOf(file, 'the file')
  for (const name of Object.keys(others)) throw new Error(`${shown(name)} is unknown`)
  if (current !== null && typeof current !== 'string') throw new Error('current is not a name')
  const entries = Object.entries(objectOf(contexts, 'contexts'))
  return { current, contexts: new Map(entries.map(([name, own]) => [name, contextOf(name, own)])) }
}

function contextOf(name: string, value: unknown): Context {
  if (!CONTEXT_NAME.test(name)) throw new Error(`${shown(name)} is not a valid name for a context`)
  const context = objectOf(value, `context ${name}`)
  const tls = readBoolean(`${context['tls']}`)
  if (!(tls instanceof Error)) context['tls'] = tls
  for (const [field, given] of Object.entries({ address: undefined, ...context })) {
    const type = field === 'tls' ? 'boolean' : 'string'
    if (!CONTEXT_FIELDS.some(known => known === field))
      throw new Error(`context ${name}: ${shown(field)} is not one of ${CONTEXT_FIELDS.join(', ')}`)
    if (typeof given !== type) throw new Error(`context ${name}: ${field} needs a ${type}`)
  }
  return context as Context
}

function objectOf(value: unknown, what: string): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new Error(`${what} is not a JSON object`)
  return value as Record<string, unknown>
}
