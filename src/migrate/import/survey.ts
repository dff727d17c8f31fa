// Reads RDB files whole, without a target, to learn what would come along and what would not.

import { Refused } from '../../base/errors.ts'
import { spellAge } from '../../base/readable.ts'
import { Inventory, type InventoryOptions } from '../inventory.ts'
import { HOW_TO_SAVE, type RdbFile } from '../rdb/file.ts'
import { loadFile } from './load-file.ts'
import { RepeatedKeys } from './repeated-keys.ts'
import { TrialLoad } from './trial-load.ts'

/** A file that is older probably lacks writes that its user expects. */
const STALE_MS = 3_600_000

/** @param done the share of the step, 0 to 1. @throws anything, to stop */
export type OnProgress = (step: string, done: number) => void

/** @throws Refused for a file that is damaged, too new, or named twice */
export async function surveyFiles(
  files: readonly RdbFile[],
  options: InventoryOptions,
  onProgress: OnProgress = () => {},
): Promise<Inventory> {
  for (const file of files) {
    const first = files.find(each => each.identity === file.identity)
    if (first !== file) throw new Refused(`${first?.path} and ${file.path} are the same file`)
  }
  const inventory = new Inventory(options)
  const trial = new TrialLoad(inventory)
  const repeated = new RepeatedKeys(inventory)
  const byReplication = new Map<string | undefined, RdbFile>()
  const bytes = files.reduce((sum, file) => sum + file.size, 0)
  let done = 0
  for (const file of files) {
    const { aux, hasChecksum, isLoneBase } = await loadFile(trial, file, inventory, {
      accepts(database, key) {
        repeated.note(file, database, key)
        return true
      },
      onProgress: offset => onProgress('checking', (done + offset) / bytes),
    })
    done += file.size
    const twin = byReplication.get(aux.get('repl-id'))
    if (twin !== undefined)
      throw new Refused(
        `${twin.path} and ${file.path} have the data of one primary, perhaps from its replica: name only the newer one`,
      )
    if (aux.has('repl-id')) byReplication.set(aux.get('repl-id'), file)
    if (!hasChecksum) inventory.warn(`${file.path} has no checksum, so damage may go unnoticed`)
    if (isLoneBase)
      inventory.warn(
        `${file.path} is the base of an append-only directory, and lacks the later writes in that directory's .incr.aof files. To get them too, take the whole directory, ${HOW_TO_SAVE}`,
      )
    const age = options.now - Number(aux.get('ctime')) * 1000
    if (age > STALE_MS) inventory.warn(`${file.path} was saved ${spellAge(age)} ago`)
  }
  await repeated.find(files, share => onProgress('comparing keys', share))
  const gap = repeated.gap()
  if (gap !== null)
    inventory.warn(`no key is in the slots ${gap.join('-')}: is the file of a primary missing?`)
  inventory.warnOfEmptyDatabases()
  return inventory
}
