// Looks up a password in libpq's password file.

import { readFileSync, statSync } from 'node:fs'

/** A line is HOST:PORT:DATABASE:USER:PASSWORD, and a backslash escapes the next character. */
const FIELD = String.raw`((?:[^:\\]|\\.)*)`
const LINE = new RegExp(String.raw`^${`${FIELD}:`.repeat(4)}((?:[^:\\]|\\.?)*)`, 's')
const OTHERS_BITS = 0o077

/**
 * @param wanted the host, the port, the database and the user, each with all of its spellings
 * @throws Error that says why the file gives no password
 */
export function passwordIn(path: string, wanted: readonly (readonly string[])[]): string {
  const lacking = (why: string): Error =>
    new Error(`the server asks for a password, but none is set and the passfile ${path} ${why}`)
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isFile()) throw lacking('does not exist')
  if (stats.mode & OTHERS_BITS) throw lacking('is ignored until its permissions are 0600 or less')
  for (const line of readFileSync(path, 'utf8').split(/\r*(?:\n|$)/)) {
    const [, ...fields] = (line.startsWith('#') ? null : LINE.exec(line)) ?? []
    const texts = fields.map(field => field.replace(/\\(.)/gs, '$1'))
    if (!wanted.every((names, i) => fields[i] === '*' || names.includes(texts[i] as string)))
      continue
    if (texts[4]) return texts[4]
    break
  }
  throw lacking('has none for this connection')
}
