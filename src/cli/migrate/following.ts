// `slotcast migrate follow`, `status` and `abort`.

import { resolve } from 'node:path'
import type { Command } from 'commander'
import { EXIT_REFUSED, OperationalError, Refused } from '../../base/errors.ts'
import { counted, grouped, spellAge, spellBytes } from '../../base/readable.ts'
import type { Client } from '../../client/client.ts'
import { abortLoad, askLoad, type LoadRecord } from '../../load/target.ts'
import { lookAtClosed } from '../../migrate/cutover/finish.ts'
import { readLoss } from '../../migrate/cutover/loss.ts'
import { Pause, REOPENED, unfinishedPause } from '../../migrate/cutover/pause.ts'
import { type FollowResult, follow } from '../../migrate/follow/follow.ts'
import { FollowerLink, type LinkStatus } from '../../migrate/follow/link.ts'
import { type Plan, type PlanFlags, readPlan } from '../../migrate/follow/plan.ts'
import { removeSpool } from '../../migrate/follow/spool.ts'
import { readScripts } from '../../migrate/import/scripts.ts'
import { lockDirectory } from '../../system/directory-lock.ts'
import { askNodes } from '../backup/node-calls.ts'
import { columns } from '../ctl/output/columns.ts'
import { refuse, show } from '../ctl/output/output.ts'
import { safeText } from '../ctl/output/untrusted.ts'
import { parseBytes } from '../ctl/values.ts'
import { connectTarget } from '../load-target.ts'
import { onSignals } from '../run.ts'
import { recallTarget, targetToRemember } from './remembered-target.ts'
import { runMigration } from './run-migration.ts'
import { sourceOf } from './source-flags.ts'

type Flags = { readonly json?: boolean; readonly workDir: string }
type FollowFlags = Flags &
  Partial<PlanFlags> & { readonly spoolBytes: string; readonly scripts?: string }

const PATH_FLAGS = ['fromPasswordFile', 'fromCacert', 'fromCert', 'fromKey'] as const

const ENDINGS: Readonly<Record<FollowResult['outcome'], string>> = {
  ended: 'The load has ended, and no write of the source was seen since.',
  aborted: 'The load was aborted.',
  stopped:
    'Stopped, and the load stays open. The same command resumes it, and `slotcast migrate abort` empties the target.',
}

function planFlagsOf(flags: FollowFlags): PlanFlags {
  const {
    from = refuse('follow needs --from URL'),
    fromUser,
    fromServerName,
    db,
    onlyDb,
    skipKeys,
  } = flags
  const paths = PATH_FLAGS.flatMap(name => (flags[name] ? [[name, resolve(flags[name])]] : []))
  return { from, fromUser, fromServerName, db, onlyDb, skipKeys, ...Object.fromEntries(paths) }
}

async function withTarget<T>(migrate: Command, work: (target: Client) => Promise<T>): Promise<T> {
  const target = await connectTarget(migrate)
  try {
    return await work(target)
  } finally {
    await target.close()
  }
}

export function followCommand(migrate: Command, given: FollowFlags): Promise<void> {
  return runMigration(given, async ({ say, show: showStep }) => {
    const known = readPlan(given.workDir)
    if (known !== null && known.loadId !== 0) recallTarget(migrate, known)
    const flags = { ...planFlagsOf(given), target: targetToRemember(migrate) }
    const options = {
      flags,
      source: sourceOf(flags),
      askNodes: askNodes(migrate),
      workDir: given.workDir,
      spoolBytes: Number(parseBytes('--spool-bytes', given.spoolBytes)),
      scripts: given.scripts === undefined ? [] : readScripts(given.scripts),
    }
    const stopping = new AbortController()
    // A second signal ends the process at once, which loses nothing.
    const undo = onSignals(() => {
      undo()
      stopping.abort()
    })
    const result = await withTarget(migrate, target =>
      follow({ ...options, target, signal: stopping.signal, say, show: showStep }),
    ).finally(undo)
    const { loss, lateWrites } = result
    if (loss !== null) throw new Refused(lateWrites > 0 ? `${loss}\n${lateText(lateWrites)}` : loss)
    if (unfinishedPause(given.workDir)?.isAbandoned) throw new Refused(ENDINGS[result.outcome])
    show(given, { ok: true, ...result }, () => ENDINGS[result.outcome])
  })
}

/** It also makes the plan's target that of the command. */
export function planIn(migrate: Command, workDir: string): Plan {
  const plan = readPlan(workDir) ?? refuse(`\`slotcast migrate follow\` has not run in ${workDir}`)
  recallTarget(migrate, plan)
  return plan
}

/** The load of the plan, or null if the target has another one or none. */
export async function loadOf(target: Client, { loadName }: Plan): Promise<LoadRecord | null> {
  const { load } = await askLoad(target, ['STATUS'])
  return load?.name === loadName ? load : null
}

export function statusCommand(migrate: Command, flags: Flags): Promise<void> {
  return runMigration(flags, async () => {
    const plan = planIn(migrate, flags.workDir)
    const { loss, warnings } = await sourceState(flags.workDir, plan)
    const pause = unfinishedPause(flags.workDir)
    if (pause !== null) warnings.push(pause.text)
    const withWarnings = (text: string): string =>
      [text, ...warnings.map(each => `warning: ${each}`)].join('\n')
    if (loss !== null || pause?.isAbandoned) process.exitCode = EXIT_REFUSED
    const link = await FollowerLink.open(flags.workDir).catch((error: unknown) => {
      if (error instanceof OperationalError) return null
      throw error
    })
    if (link !== null) {
      const status = await link.status().finally(() => link.close())
      show(flags, { isRunning: true, ...status, loss, warnings }, () =>
        withWarnings(statusText(status)),
      )
      return
    }
    const load = await withTarget(migrate, target => loadOf(target, plan))
    show(flags, { isRunning: false, load, plan, loss, warnings }, () =>
      withWarnings(`No follower runs. ${loadText(load)}`),
    )
    if (load?.state !== 'ended') process.exitCode = EXIT_REFUSED
  })
}

/** What a cut-over has left at the source. */
async function sourceState(
  workDir: string,
  plan: Plan,
): Promise<{ readonly loss: string | null; readonly warnings: string[] }> {
  const { loadId } = plan
  let doubt: string | null = null
  if (Pause.isNoted(workDir))
    try {
      const source = sourceOf(plan)
      const pause = new Pause(workDir, loadId, source)
      if (pause.hasClosed && pause.isFinished)
        doubt = await lookAtClosed({ workDir, loadId }, source, pause, false)
    } catch (error) {
      if (!(error instanceof OperationalError)) throw error
      doubt = `the source was not asked: ${error.message}`
    }
  const loss = readLoss(workDir, loadId)
  return { loss, warnings: [loss, doubt].filter(text => text !== null) }
}

function lateText(lateWrites: number): string {
  return `the source has taken ${counted(lateWrites, 'write')} or more since the end`
}

function loadText(load: LoadRecord | null): string {
  if (load === null) return 'The target has no load of this directory.'
  if (load.state !== 'open') return `Load ${load.id} is ${load.state}.`
  if (load.flaw === '') return `Load ${load.id} is open: \`slotcast migrate follow\` resumes it.`
  return `Load ${load.id} is broken: ${safeText(load.flaw)}\nRun \`slotcast migrate abort\`, and start again.`
}

function statusText(status: LinkStatus): string {
  const { loadId, phase, primaries, waiting, lateWrites, spoolBytes } = status
  const rows = primaries.map(({ id, address, phase, received, committed, lagMs }) => [
    id,
    safeText(address),
    phase,
    grouped(committed),
    phase === 'following' ? spellBytes(Math.max(0, received - committed)) : '-',
    lagMs < 1_000 ? `${lagMs} ms` : spellAge(lagMs),
  ])
  return [
    `load ${loadId}: ${phase}, with ${spellBytes(spoolBytes)} in the spool`,
    phase !== 'ended' &&
      columns(['PRIMARY', 'ADDRESS', 'PHASE', 'OFFSET>', 'BEHIND>', 'LAG>'], rows),
    waiting !== null && `waiting: ${safeText(waiting)}`,
    lateWrites > 0 && lateText(lateWrites),
  ]
    .filter(Boolean)
    .join('\n')
}

export function abortCommand(migrate: Command, flags: Flags): Promise<void> {
  return runMigration(flags, async () => {
    const { workDir } = flags
    const plan = planIn(migrate, workDir)
    const wasPaused = Pause.isNoted(workDir)
    const id = await withTarget(migrate, async target => {
      const load =
        (await loadOf(target, plan)) ??
        refuse(`the target has no load of ${workDir}: is --address that of \`follow\`?`)
      if (load.state === 'ending' || load.state === 'ended')
        refuse(`load ${load.id} has ended, and the target takes writes: nothing was removed`)
      await abortLoad(target, load.id)
      return load.id
    })
    // A `cutover` that was killed may have left the source paused.
    if (Pause.isNoted(workDir)) await new Pause(workDir, id, sourceOf(plan)).undo()
    // A follower that runs sees the abort, and removes its spool itself.
    const lock = lockDirectory(workDir, 'exclusive')
    if (lock !== null) removeSpool(workDir)
    lock?.release()
    show(
      flags,
      { ok: true, load: id },
      () => `Load ${id} is aborted, and its keys are removed${wasPaused ? `; ${REOPENED}` : ''}.`,
    )
  })
}
