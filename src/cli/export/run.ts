// Runs `slotcast export`, and prints its outcome.

import type { Command } from 'commander'
import { OperationalError } from '../../base/errors.ts'
import type { Loss } from '../../machine/export/losses.ts'
import { ALL_SLOTS } from '../../machine/slot-states.ts'
import { counted } from '../../migrate/refused.ts'
import { parseRanges } from '../../topology/parse-ranges.ts'
import { connectAs } from '../ctl/calls.ts'
import { targetOf } from '../ctl/target.ts'
import { bytesText } from '../ctl/values.ts'
import { exportCluster } from './export-cluster.ts'

const REFUSED = 10

type ExportFlags = {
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

/** A process that just ended would leave its draft behind, and block the next export for a minute. */
function stopSignal(): AbortSignal {
  const controller = new AbortController()
  const stopped = new OperationalError('PEER', 'the export was stopped, and no file was written')
  for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => controller.abort(stopped))
  return controller.signal
}

/** @returns the exit code. @throws OperationalError */
export async function runExport(command: Command): Promise<number> {
  const flags = command.opts<ExportFlags>()
  const slots = flags.slots === undefined ? ALL_SLOTS : parseRanges(flags.slots)
  if (typeof slots === 'string') throw new OperationalError('CONFIG', `--slots: ${slots}`)
  const { access, addresses } = targetOf(command)
  const version = Number(flags.rdbVersion)
  const outcome = await exportCluster(await connectAs(access, addresses), {
    path: flags.out,
    slots,
    version,
    isLossy: flags.lossy === true,
    signal: stopSignal(),
    onRetry: why => process.stderr.write(`slotcast: ${why}; beginning again\n`),
  })
  const { isWritten, keys, libraries, bytes, losses } = outcome
  const lost = losses.map(lineOf).join('')
  if (flags.json === true) {
    const file = isWritten ? flags.out : null
    const report = { file, rdb_version: version, keys, libraries, bytes, losses }
    process.stdout.write(`${JSON.stringify(report)}\n`)
  } else if (isWritten) {
    const what = `${counted(keys, 'key')} and ${counted(libraries, 'library', 'libraries')}`
    process.stdout.write(
      `${flags.out}: ${what}, ${bytesText(BigInt(bytes))}, RDB version ${version}\n`,
    )
    if (lost !== '') process.stdout.write(`When it is loaded,\n${lost}`)
  } else {
    process.stderr.write(
      `slotcast: no file was written, because in RDB version ${version}\n${lost}To accept this, add --lossy.\n`,
    )
  }
  return isWritten ? 0 : REFUSED
}
