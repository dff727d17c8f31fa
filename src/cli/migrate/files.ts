// `slotcast migrate check` and `import`.

import type { Command } from 'commander'
import { EXIT_REFUSED } from '../../base/errors.ts'
import { counted } from '../../base/readable.ts'
import type { Client } from '../../client/client.ts'
import { pathOfFlag } from '../../config/command-line.ts'
import { obstacleOf, stateOf, type TargetState } from '../../load/target-state.ts'
import { importFiles, importName } from '../../migrate/import/import.ts'
import { readScripts } from '../../migrate/import/scripts.ts'
import { surveyFiles } from '../../migrate/import/survey.ts'
import type { Inventory } from '../../migrate/inventory.ts'
import { RdbFile } from '../../migrate/rdb/file.ts'
import { Selection, type SelectionFlags } from '../../migrate/selection.ts'
import { abilitiesOf, type TargetAbilities } from '../../migrate/target-abilities.ts'
import { checkUsers, copyUsers, readUsers } from '../../migrate/users.ts'
import { askNodes } from '../backup/node-calls.ts'
import { refuse, show } from '../ctl/output/output.ts'
import { DEFAULT_ADDRESS, targetOf } from '../ctl/target.ts'
import { connectTarget } from '../load-target.ts'
import type { Progress } from '../progress.ts'
import { onSignals } from '../run.ts'
import { inventoryJson, inventoryText } from './print.ts'
import { runMigration } from './run-migration.ts'
import { type SourceFlags, sourceOf } from './source-flags.ts'

type Flags = SelectionFlags & { readonly json?: boolean }
type CheckFlags = Flags &
  Partial<SourceFlags> & { readonly writersStopped?: boolean; readonly users?: boolean }
type ImportFlags = Flags & { readonly scripts?: string; readonly users?: string }

export function check(
  migrate: Command,
  paths: readonly string[],
  flags: CheckFlags,
): Promise<void> {
  return runMigration(flags, async progress => {
    const { from, writersStopped = false, users = false } = flags
    if ((from === undefined) === (paths.length === 0))
      refuse('check needs either RDB files or --from with the URL of a server')
    if (from === undefined && (users || writersStopped))
      refuse('--users and --writers-stopped need --from')
    const selection = new Selection(flags)
    const files = paths.map(RdbFile.open)
    const source = from === undefined ? null : sourceOf({ ...flags, from })
    const target = await namedTarget(migrate)
    const options = { hasSlots: false, ...target, selection, now: Date.now() }
    const inventory =
      source === null
        ? await surveyFiles(files, options, progress.show)
        : await (await import('../../migrate/source/survey.ts')).surveySource(
            source,
            { ...options, writersStopped, users },
            progress.show,
          )
    const obstacle = target && obstacleOf(target, importName(files), targetOf(migrate).invocation)
    if (obstacle) inventory.refuse('target', '', () => obstacle.text, obstacle.remedy)
    else if (target) await inventory.checkRoom(target, askNodes(migrate))
    if (target === null && [...inventory.databases.keys()].some(database => database !== 0))
      inventory.warn('a cluster with slots has only database 0: use one without slots, or --db')
    const verdict = `ok: ${counted(inventory.keys, 'key')} can be migrated`
    report(flags, progress, inventory, verdict, 'This cannot be migrated as it is.')
  })
}

/** Null if neither a flag, a variable nor a context names a target: files can be checked before there is one. */
async function namedTarget(migrate: Command): Promise<(TargetState & TargetAbilities) | null> {
  const isDefault = migrate.getOptionValueSource('address') === 'default'
  if (isDefault && `${targetOf(migrate).addresses}` === DEFAULT_ADDRESS) return null
  const client = await connectTarget(migrate)
  try {
    return { ...(await stateOf(client)), ...(await abilitiesOf(client)) }
  } finally {
    await client.close()
  }
}

export function importCommand(
  migrate: Command,
  paths: readonly string[],
  flags: ImportFlags,
): Promise<void> {
  return runMigration(flags, async progress => {
    const began = performance.now()
    const selection = new Selection(flags)
    const files = paths.map(RdbFile.open)
    const scripts =
      flags.scripts === undefined ? [] : readScripts(pathOfFlag('--scripts', flags.scripts))
    const users = flags.users === undefined ? [] : readUsers(pathOfFlag('--users', flags.users))
    const { invocation, access } = targetOf(migrate)
    checkUsers(users, access.username)
    const wayOn = `run the same command again, or empty the target with \`${invocation} load abort\``
    let isOpen = false
    const onLoad = (open: boolean): void => {
      isOpen = open
      // A process that is killed cannot say it later.
      if (open) progress.say(`loading; clients get LOADING until the end. If this stops, ${wayOn}`)
    }
    const forget = onSignals(() => {
      progress.say(
        isOpen ? `interrupted; the target has a part of the keys: ${wayOn}` : 'interrupted',
      )
      process.exit(1)
    })
    let client: Client | undefined
    try {
      const target = await connectTarget(migrate)
      client = target
      const inventory = await importFiles(target, files, {
        ...{ selection, scripts, onLoad, onProgress: progress.show, say: progress.say },
        control: invocation,
        askNodes: askNodes(migrate),
        beforeKeys: async survey => {
          for (const warning of await copyUsers(target, users, access.username))
            survey.warn(warning)
        },
      })
      const seconds = ((performance.now() - began) / 1000).toFixed(1)
      const verdict = `imported ${counted(inventory.keys, 'key')} in ${seconds} s`
      report(flags, progress, inventory, verdict, 'Nothing was loaded.')
    } finally {
      if (isOpen) progress.say(`the load is still open: ${wayOn}`)
      forget()
      await client?.close()
    }
  })
}

function report(
  flags: Flags,
  progress: Progress,
  inventory: Inventory,
  ok: string,
  refused: string,
): void {
  progress.clear()
  show(flags, inventoryJson(inventory), () =>
    inventoryText(inventory, inventory.isRefused ? refused : ok),
  )
  if (inventory.isRefused) process.exitCode = EXIT_REFUSED
}
