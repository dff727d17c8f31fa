// Reads a section of libpq's connection service file.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isLibpq, refuse } from './url-parameters.ts'

/** Each build of psql has its own folder. These are the folders of Debian and of Red Hat's packages. */
const SYSTEM_FOLDERS = ['/etc/postgresql-common', '/etc/sysconfig/pgsql', '/etc']

/** The user's file comes before the system's. @throws OperationalError CONFIG */
export function serviceOf(
  name: string,
  environment: Readonly<Record<string, string | undefined>>,
  home: string,
): ReadonlyMap<string, string> {
  const { PGSERVICEFILE: named, PGSYSCONFDIR: folder } = environment
  const own = named || join(home, '.pg_service.conf')
  const shared = (folder ? [folder] : SYSTEM_FOLDERS).map(each => join(each, 'pg_service.conf'))
  for (const path of [own, ...shared]) {
    const section = path === named || existsSync(path) ? sectionOf(path, name) : null
    if (section !== null) return section
  }
  return refuse(`the service ${name} (service or PGSERVICE) is not in ${own} or ${shared[0]}`)
}

function sectionOf(path: string, name: string): ReadonlyMap<string, string> | null {
  const lines = linesOf(path)
  const start = lines.findIndex(line => line.startsWith(`[${name}]`))
  if (start < 0) return null
  const section = new Map<string, string>()
  for (const [i, line] of lines.entries()) {
    if (i <= start || line === '' || line.startsWith('#')) continue
    if (line.startsWith('[')) break
    const [, key = '', value = ''] = /^(\w+)=(.*)$/s.exec(line) ?? []
    if (!isLibpq(key) || key === 'service')
      refuse(
        `line ${i + 1} of the service file ${path} must be NAME=VALUE, with a parameter of psql`,
      )
    if (!section.has(key)) section.set(key, value)
  }
  return section
}

function linesOf(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8')
      .split('\n')
      .map(line => line.trim())
  } catch (error) {
    return refuse(`the service file: ${(error as Error).message}`)
  }
}
