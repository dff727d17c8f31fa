// Runs `slotcast export`, and prints its outcome.

import type { Command } from 'commander'
import { EXIT_REFUSED } from '../../base/errors.ts'
import { bytesText, counted } from '../../base/readable.ts'
import type { Loss } from '../../machine/export/losses.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { parseRanges } from '../../topology/parse-ranges.ts'
import { type MomentFlags, wantedOf } from '../backup/moment-flags.ts'
import { type StoreFlags, withCatalog, workDirOf } from '../backup/store-flags.ts'
import { connectAs } from '../ctl/calls.ts'
import { refuse } from '../ctl/output/output.ts'
import { targetOf } from '../ctl/target.ts'
import { run, stopSignal } from '../run.ts'
import { exportCluster } from './export-cluster.ts'
import type { ExportOptions, ExportOutcome } from './rdb-output.ts'

type ExportFlags = StoreFlags &
  MomentFlags & {
    readonly from?: string
    readonly out: string
    readonly slots?: string
    readonly rdbVersion: string
    readonly lossy?: boolean
    readonly json?: boolean
  }

function lineOf({ text, count, keys }: Loss): string {
  const more = count > keys.length ? ', ...' : ''
  return `  ${text}\n    ${counted(count, 'key')}: ${keys.join(', ')}${more}\n`
}

async function exported(
  command: Command,
  say: (text: string) => void,
  options: ExportOptions,
): Promise<ExportOutcome> {
  const flags = command.opts<ExportFlags>()
  if (flags.from !== undefined) {
    const { exportBackup } = await import('./export-backup.ts')
    const wanted = wantedOf(flags)
    return withCatalog(flags.from, flags, { say, signal: options.signal }, catalog =>
      exportBackup(catalog, wanted, options, workDirOf(flags)),
    )
  }
  if (flags.at !== undefined || flags.before !== undefined) refuse('--at and --before need --from')
  const { access, addresses } = targetOf(command)
  return exportCluster(await connectAs(access, addresses), options)
}

export function exportCommand(command: Command): Promise<void> {
  const flags = command.opts<ExportFlags>()
  return run(flags, async ({ say }) => {
    const slots = flags.slots === undefined ? ALL_SLOTS : parseRanges(flags.slots)
    if (typeof slots === 'string') refuse(`--slots: ${slots}`)
    const version = Number(flags.rdbVersion)
    const outcome = await exported(command, say, {
      path: flags.out,
      slots,
      version,
      isLossy: flags.lossy === true,
      // A process that just ended would leave its draft behind, and block the next export for a minute.
      signal: stopSignal('the export was stopped, and no file was written'),
      onRetry: why => say(`${why}; beginning again`),
    })
    for (const warning of outcome.warnings) say(`warning: ${warning}`)
    print(outcome, version, flags)
    if (!outcome.isWritten) process.exitCode = EXIT_REFUSED
  })
}

function print(outcome: ExportOutcome, version: number, flags: ExportFlags): void {
  const { isWritten, keys, libraries, bytes, losses, warnings } = outcome
  const lost = losses.map(lineOf).join('')
  if (flags.json === true) {
    const file = isWritten ? flags.out : null
    const report = {
      file,
      rdb_version: version,
      keys,
      libraries,
      bytes,
      losses,
      ...(warnings.length > 0 && { warnings }),
    }
    process.stdout.write(`${JSON.stringify(report)}\n`)
  } else if (isWritten) {
    const what = `${counted(keys, 'key')} and ${counted(libraries, 'library', 'libraries')}`
    process.stdout.write(`${flags.out}: ${what}, ${bytesText(bytes)}, RDB version ${version}\n`)
    if (lost !== '') process.stdout.write(`When it is loaded,\n${lost}`)
  } else {
    process.stderr.write(
      `slotcast: no file was written, because in RDB version ${version}\n${lost}To accept this, add --lossy.\n`,
    )
  }
}
