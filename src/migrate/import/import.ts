// Brings RDB files into an empty cluster. Nothing is loaded before all of them are checked.

import { createHash } from 'node:crypto'
import { basename } from 'node:path'
import { Refused } from '../../base/errors.ts'
import type { Executor } from '../../client/executor.ts'
import { Load } from '../../load/load.ts'
import type { AskNodes } from '../../load/room.ts'
import { obstacleOf, stateOf } from '../../load/target-state.ts'
import { Inventory } from '../inventory.ts'
import type { RdbFile } from '../rdb/file.ts'
import type { Selection } from '../selection.ts'
import { abilitiesOf } from '../target-abilities.ts'
import { loadFile } from './load-file.ts'
import { type OnProgress, surveyFiles } from './survey.ts'

export type ImportOptions = {
  readonly selection: Selection
  /** Absent: the target's free memory and disk are not checked. */
  readonly askNodes?: AskNodes
  /** Texts for the script cache. */
  readonly scripts?: readonly Buffer[]
  /** How the user runs `slotcast ctl` on the target. */
  readonly control?: string
  readonly onProgress?: OnProgress
  /** Gets what the user should know meanwhile, such as why the import waits. */
  readonly say?: (text: string) => void
  /** Runs once the files have passed, and the target has taken the load. */
  readonly beforeKeys?: (survey: Inventory) => Promise<void>
  /** Called with true when the load has begun, and with false once it has ended or is aborted. */
  readonly onLoad?: (isOpen: boolean) => void
}

/** The same files give the same name, so that an import takes over the load that an interrupted one has left. */
export function importName(files: readonly RdbFile[]): string {
  const names = files.map(file => `${basename(file.path)} ${file.size}`).sort()
  return `import-${createHash('sha256').update(names.join('\n')).digest('hex').slice(0, 8)}`
}

/**
 * @returns what the files have. If that `isRefused`, nothing was loaded
 * @throws Refused for a damaged file or a target that is not empty, and what `Load` throws
 */
export async function importFiles(
  target: Executor,
  files: readonly RdbFile[],
  options: ImportOptions,
): Promise<Inventory> {
  const { selection, onProgress = () => {}, say = () => {}, onLoad = () => {} } = options
  const name = importName(files)
  const state = await stateOf(target)
  const obstacle = obstacleOf(state, name, options.control)
  if (obstacle !== null) throw new Refused(`${obstacle.text}. To continue, ${obstacle.remedy}`)
  const wanted = {
    selection,
    hasSlots: state.hasSlots,
    hasExtents: state.hasExtents,
    ...(await abilitiesOf(target)),
    now: Date.now(),
  }
  const survey = await surveyFiles(files, wanted, onProgress)
  const doubts = await survey.checkRoom(state, options.askNodes)
  if (survey.isRefused) return survey
  // A load that does not fit waits, and so would never get to its report.
  for (const text of doubts) say(`warning: ${text}`)
  const onWait = (why: string | null): void => say(why === null ? 'going on' : `waiting: ${why}`)
  const load = await Load.begin(target, { name, onWait })
  onLoad(true)
  try {
    await options.beforeKeys?.(survey)
    if (load.isResumed) {
      say('an earlier import of these files was interrupted; it begins again')
      await load.clear({ ranges: null, database: null })
    }
    for (const script of options.scripts ?? []) load.script(script)
    await loadAll(load, files, survey, onProgress)
    await load.flush()
  } catch (error) {
    // If the target cannot be reached, the load stays open, and the caller says so.
    await load.abort().then(
      () => onLoad(false),
      () => load.close(),
    )
    throw error
  }
  await load.end()
  onLoad(false)
  survey.scripts += options.scripts?.length ?? 0
  return survey
}

async function loadAll(
  load: Load,
  files: readonly RdbFile[],
  survey: Inventory,
  onProgress: OnProgress,
): Promise<void> {
  const loaded = new Inventory(survey.options)
  const bytes = files.reduce((sum, file) => sum + file.size, 0)
  let done = 0
  for (const file of files) {
    await loadFile(load, file, loaded, {
      onProgress: offset => onProgress('loading', (done + offset) / bytes),
    })
    done += file.size
  }
  if (loaded.isRefused || loaded.keys !== survey.keys)
    throw new Refused('a file has changed since it was checked')
}
