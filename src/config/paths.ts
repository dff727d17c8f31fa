// The one parser of paths, for files, variables and flags alike: `~`, `${VARIABLE}`, and blanks or quotes around them.
//
// A path that exists exactly as it is written is always the one meant. Otherwise a node whose data is in a directory
// named `~` would start empty somewhere else.

import { existsSync, readdirSync } from 'node:fs'
import { homedir } from 'node:os'
import { normalize, resolve } from 'node:path'
import { UNDECODABLE } from '../base/text-encoding.ts'
import { type Environment, expanded, quoted, tidied } from './written.ts'

/** Gets a warning that follows the name of the option. */
export type Warn = (text: string) => void

/**
 * @param isExact blanks and quotes belong to the path, as inside quotes in YAML
 * @returns the path, which may be relative, or an Error whose message follows the name of the option
 */
export function readPath(
  written: string,
  environment: Environment,
  warn: Warn,
  isExact = false,
): string | Error {
  const meant = meantBy(isExact ? written : tidied(written), environment)
  if (meant === written || !isInUse(written)) return meant
  const literal = resolve(written)
  const cure =
    meant instanceof Error || meant === ''
      ? 'Rename it, and change the setting'
      : `To use ${quoted(resolve(meant))}, move it there while nothing uses it`
  warn(`is taken literally, because ${quoted(literal)} exists. ${cure}`)
  return literal
}

function meantBy(text: string, environment: Environment): string | Error {
  if (text.includes(UNDECODABLE))
    return new Error(`is not valid UTF-8: ${quoted(text)}. Save it as UTF-8`)
  const path = expanded(text, environment)
  if (path instanceof Error) return path
  // `${DATA}/n1` must not become `/n1`.
  const strict = expanded(text.replace(/(?<!\$)(\$\{\w+)\}/g, '$1:?}'), environment)
  if (strict instanceof Error) return strict
  if (/^~(?:\/|$)/.test(path))
    return (tidied(environment['HOME'] ?? '') || homedir()) + path.slice(1)
  if (path.startsWith('~'))
    return new Error(`begins with ~ but not with ~/: ${quoted(text)}. Write the full path`)
  const variable = /^(?:\$([A-Za-z_]\w*)|%([A-Za-z_]\w*)%)(?:[/\\]|$)/.exec(text)?.slice(1).join('')
  if (variable !== undefined)
    return new Error(`has a variable without braces: ${quoted(text)}. Write \${${variable}}`)
  // `dev` writes paths into the files of its nodes, where `./~/x` must not turn into `~/x`.
  return /^[\p{L}\p{N}_/.]/u.test(normalize(path)) ? path : resolve(path)
}

/** Whether `path` is a file, or a directory with something in it. */
function isInUse(path: string): boolean {
  try {
    return readdirSync(path).length > 0
  } catch {
    return existsSync(path)
  }
}
