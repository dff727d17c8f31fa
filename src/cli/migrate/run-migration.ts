// What the commands of `slotcast migrate` add to `run`: the errors and the state of the source.

import { OperationalError } from '../../base/errors.ts'
import { unfinishedPause } from '../../migrate/cutover/pause.ts'
import { ReplyError } from '../../migrate/source/reply-parser.ts'
import { safeText } from '../ctl/output/untrusted.ts'
import type { Progress } from '../progress.ts'
import { run } from '../run.ts'

export function runMigration(
  flags: { readonly json?: boolean; readonly workDir?: string },
  command: (progress: Progress) => Promise<void>,
): Promise<void> {
  return run(
    flags,
    progress => command(progress).catch(blameSource),
    progress => sayPause(flags.workDir, progress),
  )
}

function blameSource(error: unknown): never {
  if (!(error instanceof ReplyError)) throw error
  throw new OperationalError('PEER', `the source: ${safeText(error.message)}`, error)
}

/** After any error, the user must learn that the source refuses writes. */
function sayPause(workDir: string | undefined, progress: Progress): void {
  try {
    const pause = workDir === undefined ? null : unfinishedPause(workDir)
    if (pause !== null) progress.say(`warning: ${pause.text}`)
  } catch (error) {
    progress.say(`it is not known whether the source refuses writes: ${(error as Error).message}`)
  }
}
