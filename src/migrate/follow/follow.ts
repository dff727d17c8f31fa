// A run of `slotcast migrate follow`: takes the work directory, begins or resumes the load, and follows the source.

import { randomBytes } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { BROKEN_LOAD } from '../../base/error-texts.ts'
import { OperationalError, Refused } from '../../base/errors.ts'
import type { Level } from '../../base/level.ts'
import { escapeHidden } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import type { Executor } from '../../client/executor.ts'
import { Load, LoadError, LoadRefused } from '../../load/load.ts'
import type { AskNodes } from '../../load/room.ts'
import { levelOf } from '../../load/target.ts'
import { stateOf } from '../../load/target-state.ts'
import { lockDirectory } from '../../system/directory-lock.ts'
import { noteLoss } from '../cutover/loss.ts'
import { Pause, REOPENED, unfinishedPause } from '../cutover/pause.ts'
import { spellRefusals } from '../inventory.ts'
import { Selection } from '../selection.ts'
import type { Source } from '../source/source.ts'
import { surveySource } from '../source/survey.ts'
import { parseSourceUrl } from '../source/url.ts'
import { abilitiesOf } from '../target-abilities.ts'
import { verifiedFile } from '../verify/watch.ts'
import { Follower, type FollowerStatus, type Outcome } from './follower.ts'
import { type LinkServer, serveLink, socketPathOf } from './link.ts'
import { type PlanFlags, readPlan, writePlan } from './plan.ts'
import { type SourceView, SourceWatch } from './source-watch.ts'
import { removeSpool, SpoolFolder } from './spool.ts'

export type FollowOptions = {
  readonly source: Source
  readonly target: Executor
  readonly workDir: string
  readonly flags: PlanFlags
  readonly spoolBytes: number
  /** Absent: the target's free memory and disk are not checked. */
  readonly askNodes?: AskNodes
  /** Texts for SCRIPT LOAD. */
  readonly scripts: readonly Buffer[]
  /** Stops following, and leaves the load open. */
  readonly signal: AbortSignal
  say(text: string): void
  show(step: string, done: number): void
}

export type FollowResult = Pick<FollowerStatus, 'lateWrites' | 'loss'> & {
  readonly outcome: Outcome
}

/** Clients that nobody has pointed at the target show within this time, if the source takes writes again. */
const LINGER_MS: Ms = 600_000
const PAUSE_LOOK_MS: Ms = 500

/** @throws OperationalError, Refused, LoadRefused, LoadError */
export async function follow(options: FollowOptions): Promise<FollowResult> {
  const { workDir, flags, spoolBytes } = options
  const selection = new Selection(flags)
  socketPathOf(workDir)
  const view = await viewOf(options.source)
  try {
    mkdirSync(workDir, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw new OperationalError('DISK', `--work-dir: ${(error as Error).message}`, error)
  }
  const lock = lockDirectory(workDir, 'exclusive')
  if (lock === null) throw new OperationalError('CONFIG', `another process uses ${workDir}`)
  let folder: SpoolFolder | undefined
  try {
    const loadName = claim(workDir, flags, view)
    await checkBeforeLoad(options, selection)
    const level = await levelOf(options.target)
    folder = new SpoolFolder(workDir, spoolBytes)
    return await followInto(
      loadName,
      { ...options, selection, level, folder },
      await viewOf(options.source),
    )
  } catch (error) {
    throw withWayOn(error)
  } finally {
    if (folder !== undefined) removeSpool(workDir)
    lock.release()
  }
}

/** Makes the checks of `migrate check` if a new load is about to begin. @throws Refused */
async function checkBeforeLoad(
  { source, target, askNodes, signal, say, show }: FollowOptions,
  selection: Selection,
): Promise<void> {
  const state = await stateOf(target)
  const { load, keys, hasSlots, hasExtents, isTooOld } = state
  // An open load must go on while the source's backlog lasts, and `Load.begin` refuses the other cases.
  if (load?.state === 'open' || keys > 0 || isTooOld) return
  const stopIfAsked = (): void => {
    if (signal.aborted) throw new OperationalError('CONFIG', 'interrupted; nothing was changed')
  }
  const options = {
    ...(await abilitiesOf(target)),
    selection,
    hasSlots,
    hasExtents,
    now: 0,
    onlyWarnsOfCutover: true,
  }
  const inventory = await surveySource(source, options, (step, done) => {
    stopIfAsked()
    show(step, done)
  })
  await inventory.checkRoom(state, askNodes)
  const { isRefused, refusals, warnings } = inventory
  for (const text of warnings) say(`warning: ${text}`)
  if (isRefused) throw new Refused(`${spellRefusals(refusals)}\nNothing was changed.`)
  stopIfAsked()
}

/** A write that has failed in the target breaks the load, and `--skip-keys` alone cannot mend that. */
function withWayOn(error: unknown): unknown {
  const isOfLoad = error instanceof LoadError || error instanceof LoadRefused
  if (!isOfLoad || !BROKEN_LOAD.matches(error.message)) return error
  return new Refused(
    `${escapeHidden(error.message)}\n  To continue, run \`slotcast migrate abort\`, and then \`follow\` again, with --skip-keys PATTERN for a key that cannot be migrated.`,
  )
}

async function viewOf(source: Source): Promise<SourceView> {
  const watch = new SourceWatch(source)
  try {
    return await watch.look()
  } finally {
    watch.close()
  }
}

/** @returns the name of the directory's load. It is stored before the load begins, so that no crash can lose it */
function claim(workDir: string, flags: PlanFlags, view: SourceView): string {
  const known = readPlan(workDir)
  if (known !== null && known.loadId !== 0 && !isSameSource(known.from, flags.from, view))
    throw new Refused(
      `${workDir} belongs to the source ${known.from}. For another one, run \`slotcast migrate abort\`, and use a new --work-dir`,
    )
  if (known !== null) return known.loadName
  const loadName = `follow-${randomBytes(8).toString('hex')}`
  writePlan(workDir, { ...flags, loadName, loadId: 0 })
  return loadName
}

/** Another node of the same cluster, or another list of its Sentinels, names the same source. */
function isSameSource(before: string, now: string, { map }: SourceView): boolean {
  const [old, given] = [parseSourceUrl(before), parseSourceUrl(now)]
  const servers = map.primaries.flatMap(({ address, replicas }) => [address, ...replicas])
  const known = old.service === given.service ? [...given.seeds, ...servers] : servers
  return old.seeds.some(seed => known.includes(seed))
}

async function followInto(
  loadName: string,
  options: FollowOptions & {
    readonly selection: Selection
    readonly level: Level
    readonly folder: SpoolFolder
  },
  view: SourceView,
): Promise<FollowResult> {
  const { target, workDir, flags, signal, say } = options
  const onWait = (why: string | null): void => {
    follower.targetTrouble = why
    say(why === null ? 'the target goes on' : `waiting: ${why}`)
  }
  const load = await Load.begin(target, { name: loadName, onWait })
  const selectionText = JSON.stringify([
    flags.db ?? [],
    flags.skipKeys ?? [],
    ...options.selection.only,
  ])
  const pause = (): Pause => new Pause(workDir, load.id, options.source)
  const onLoss = (text: string): void => noteLoss(workDir, load.id, text)
  let isUntouched = !load.isResumed
  const onCopy = (): void => {
    isUntouched = false
    verifiedFile(workDir).remove()
  }
  const follower = new Follower(
    { ...options, load, selectionText, lingerMs: LINGER_MS, pause, onLoss, onCopy },
    view,
  )
  const plan = { ...flags, loadName, loadId: load.id }
  writePlan(workDir, plan)
  say(`${load.isResumed ? 'resuming' : 'beginning'} load ${load.id}`)
  for (const text of options.scripts) load.script(text)
  const link = await serveLink(workDir, follower, plan)
  const watcher = watchPause(workDir, link, say)
  try {
    const running = follower.run()
    if (signal.aborted) follower.stop()
    signal.addEventListener('abort', () => follower.stop())
    const outcome = await running
    clearInterval(watcher)
    if (outcome === 'aborted' && (await pause().undo())) say(REOPENED)
    const { lateWrites, loss } = follower.status
    return { outcome, lateWrites, loss }
  } catch (error) {
    // An empty load would only keep the target from its clients, and from an import.
    if (isUntouched)
      await load.abort().catch(() => say('the load is still open: run `slotcast migrate abort`'))
    throw error
  } finally {
    clearInterval(watcher)
    link.close()
  }
}

/** Warns once of each pause that a killed `cutover` has left. */
function watchPause(
  workDir: string,
  link: LinkServer,
  say: (text: string) => void,
): NodeJS.Timeout {
  let hasWarned = false
  return setInterval(() => {
    try {
      // Waiting for the lock of a `cutover` that runs would stall this process in the pause.
      if (link.isInUse() || (hasWarned && Pause.isNoted(workDir))) return
      const pause = unfinishedPause(workDir)
      hasWarned = pause?.isAbandoned === true
      if (hasWarned) say(`warning: ${pause?.text}`)
    } catch (error) {
      hasWarned = true
      say(`warning: ${(error as Error).message}`)
    }
  }, PAUSE_LOOK_MS)
}
