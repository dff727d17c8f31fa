// Warnings about a password or a data directory that is empty, probably by accident. Both are allowed.

import { resolve } from 'node:path'
import { hasCluster, PASSWORD } from './findings.ts'
import type { Settings } from './settings.ts'
import type { ConfigSource } from './sources.ts'
import { environmentName, type OptionKey } from './table.ts'
import { type Environment, quoted } from './written.ts'

const DATA_DIR = 'node.data_dir'
const PASSWORD_FILE = `${PASSWORD}_file`

export function emptyWarnings(
  settings: Settings,
  sources: readonly ConfigSource[],
  environment: Environment,
): readonly string[] {
  const nameOf = (key: OptionKey): string | undefined =>
    sources.findLast(({ values }) => values.has(key))?.nameOf(key)
  const warnings: string[] = []
  if (settings[DATA_DIR] === '')
    warnings.push(
      `${nameOf(DATA_DIR)} is empty, so the data is kept in the current directory, ${quoted(resolve())}`,
    )
  if (!bootstrapsWithoutPassword(settings)) return warnings
  const empty = nameOf(PASSWORD) ?? nameOf(PASSWORD_FILE)
  const ofClients = ['SLOTCAST_PASSWORD', 'SLOTCAST_PASSWORD_FILE'].find(name => environment[name])
  if (empty !== undefined) warnings.push(`${empty} is empty, so the cluster gets no password`)
  else if (ofClients !== undefined)
    warnings.push(
      `the cluster gets no password: ${ofClients} is only for logging in with ctl, join and bench. Use ${environmentName(ofClients.endsWith('FILE') ? PASSWORD_FILE : PASSWORD)}`,
    )
  return warnings
}

/** `node.security.open` says that this is meant. */
function bootstrapsWithoutPassword(settings: Settings): boolean {
  return (
    settings[PASSWORD].text === '' &&
    settings[PASSWORD_FILE] === '' &&
    !settings['node.security.open'] &&
    settings['node.join'].length === 0 &&
    !hasCluster(resolve(settings[DATA_DIR]))
  )
}
