// `slotcast migrate verify` and `cutover`. Both talk to the `follow` that runs with the same work directory.

import type { Command } from 'commander'
import { EXIT_REFUSED, OperationalError, Refused } from '../../base/errors.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { counted } from '../../base/readable.ts'
import type { Client } from '../../client/client.ts'
import { orRefuse } from '../../config/command-line.ts'
import { readDuration } from '../../config/quantities.ts'
import { CANNOT_CLOSE, flawsOfClosing, STOP_WRITERS } from '../../migrate/cutover/closing.ts'
import { type CutoverOutcome, cutOver } from '../../migrate/cutover/cutover.ts'
import { disconnectClients, finishDecided, lookAtClosed } from '../../migrate/cutover/finish.ts'
import { readLoss } from '../../migrate/cutover/loss.ts'
import { lockComparing, Pause } from '../../migrate/cutover/pause.ts'
import { FollowerLink } from '../../migrate/follow/link.ts'
import type { Plan } from '../../migrate/follow/plan.ts'
import { spellRefusals } from '../../migrate/inventory.ts'
import { Selection } from '../../migrate/selection.ts'
import { LACKING, lackingCommands } from '../../migrate/source/server-checks.ts'
import type { Source } from '../../migrate/source/source.ts'
import { copyUsers, listUsers } from '../../migrate/users.ts'
import { Sides } from '../../migrate/verify/sides.ts'
import {
  DIFFERENCES_MAX,
  isEqual,
  listDifferences,
  type Outcome,
  verify,
} from '../../migrate/verify/verify.ts'
import { Watch } from '../../migrate/verify/watch.ts'
import { refuse, show } from '../ctl/output/output.ts'
import { targetOf } from '../ctl/target.ts'
import { connectTarget } from '../load-target.ts'
import type { Progress } from '../progress.ts'
import { onSignals } from '../run.ts'
import { loadOf, planIn } from './following.ts'
import { runMigration } from './run-migration.ts'
import { sourceOf } from './source-flags.ts'

const DIFFERENCES_SHOWN = 20
const TIMEOUT_MS_MAX = 3_600_000

type Flags = { readonly json?: boolean; readonly workDir: string }
type CutoverFlags = Flags & {
  readonly timeout: string
  readonly writersStopped?: boolean
  readonly users?: boolean
}

type Parts = {
  readonly plan: Plan
  readonly source: Source
  readonly target: Client
  /** Connects to the follower and the source. */
  watch(): Promise<Watch>
}

/** Runs `work` as the only comparison of the directory: each takes the changed keys away from the follower. */
async function withParts(
  migrate: Command,
  workDir: string,
  work: (parts: Parts) => Promise<void>,
): Promise<void> {
  const plan = planIn(migrate, workDir)
  const source = sourceOf(plan)
  const lock = lockComparing(workDir)
  if (lock === null) refuse(`another \`verify\` or \`cutover\` uses ${workDir}`)
  const targets = new Map<number, Promise<Client>>()
  const openTarget = (database: number) =>
    getOrMake(targets, database, () => connectTarget(migrate, database))
  let link: FollowerLink | undefined
  let sides: Sides | undefined
  const watch = async (): Promise<Watch> => {
    link = await FollowerLink.open(workDir)
    sides = new Sides(source, (await source.discover()).primaries, new Selection(plan), openTarget)
    return new Watch(workDir, link, sides)
  }
  try {
    const target = await openTarget(0).catch(async (error: unknown) => {
      // A `cutover` that was killed must not keep the source paused for as long as the target is down.
      const pause = new Pause(workDir, plan.loadId, source)
      if (!pause.isDecided) await pause.undo()
      throw error
    })
    if ((await loadOf(target, plan)) === null)
      refuse(`the target has no load of ${workDir}: is --address that of \`follow\`?`)
    await work({ plan, source, target, watch })
  } finally {
    link?.close()
    sides?.close()
    await Promise.allSettled([...targets.values()].map(async client => (await client).close()))
    lock.release()
  }
}

export function verifyCommand(migrate: Command, flags: Flags): Promise<void> {
  return runMigration(flags, progress =>
    withParts(migrate, flags.workDir, async parts => {
      const watch = await parts.watch()
      const outcome = await verify(watch, progress.show)
      progress.clear()
      if (!isEqual(outcome))
        return showDifferences(flags, parts.plan, outcome, 'The two sides differ.')
      const changed = watch.changed?.size ?? null
      const rest = changed === null ? 'too many keys' : counted(changed, 'key')
      show(flags, { ok: true, keys: outcome.keys, changed }, () =>
        [
          `ok: compared ${counted(outcome.keys, 'key')}, and found no difference`,
          ...(changed === 0 ? [] : [`${rest} changed meanwhile; \`cutover\` compares those again`]),
        ].join('\n'),
      )
    }),
  )
}

export function cutoverCommand(migrate: Command, flags: CutoverFlags): Promise<void> {
  return runMigration(flags, progress => {
    const timeoutMs = orRefuse('--timeout', readDuration(flags.timeout, 'ms', 's'))
    if (timeoutMs < 1 || timeoutMs > TIMEOUT_MS_MAX) refuse('--timeout must be from 1ms to 1h')
    return withParts(migrate, flags.workDir, async parts => {
      const { plan, source, target } = parts
      const pause = new Pause(flags.workDir, plan.loadId, source)
      const move = { workDir: flags.workDir, loadId: plan.loadId }
      const warnings: string[] = []
      let outcome: CutoverOutcome | null = null
      if (!(await finishDecided(target, move, source, pause))) {
        // A run that was killed may have left the source paused.
        await pause.undo()
        const watch = await parts.watch()
        for (const text of await prepare(migrate, flags, watch.sides, target)) warnings.push(text)
        outcome = await guarded(watch, pause, progress, { ...flags, timeoutMs })
        progress.clear()
        if (!isEqual(outcome))
          return showDifferences(
            flags,
            plan,
            outcome,
            'Nothing was cut over: the source takes writes, and is still followed.',
          )
      }
      const doubt =
        outcome === null && pause.hasClosed ? await lookAtClosed(move, source, pause, true) : null
      if (doubt !== null) warnings.push(doubt)
      if (!pause.isFinished) for (const text of await disconnectClients(source)) warnings.push(text)
      pause.finish()
      showDone(flags, outcome, {
        undoing: pause.undoing,
        warnings: [...warnings, ...pause.warnings],
        isClosed: pause.hasClosed && doubt === null,
        loss: readLoss(flags.workDir, plan.loadId),
      })
    })
  })
}

/** Runs the cut-over so that a signal gives the source its settings back before the process ends. */
async function guarded(
  watch: Watch,
  pause: Pause,
  progress: Progress,
  options: CutoverFlags & { readonly timeoutMs: number },
): Promise<CutoverOutcome> {
  const forget = onSignals(() => {
    if (pause.isDecided) progress.say('it is too late to stop: the target is being opened')
    else
      watch.abort(
        new OperationalError(
          'CONFIG',
          'interrupted; the source takes writes, and is still followed',
        ),
      )
  })
  try {
    return await cutOver(watch, pause, { ...options, onProgress: progress.show, say: progress.say })
  } catch (error) {
    if (pause.isDecided)
      progress.say(
        'the target may have taken over, so the source still refuses writes: run `cutover` again',
      )
    throw error
  } finally {
    forget()
  }
}

/** Checks the source again, since it may have changed, and then copies the users. @returns warnings */
async function prepare(
  migrate: Command,
  flags: CutoverFlags,
  { source, primaries }: Sides,
  target: Client,
): Promise<string[]> {
  const flaws = flags.writersStopped ? [] : await flawsOfClosing(source, primaries)
  if (flaws.length > 0)
    throw new Refused(
      spellRefusals([
        { text: CANNOT_CLOSE, remedy: STOP_WRITERS, count: flaws.length, keys: flaws },
      ]),
    )
  const lacking = await lackingCommands(source, primaries)
  const users = flags.users ? await source.at(primaries[0]?.address ?? '', listUsers) : []
  const warnings = await copyUsers(target, users, targetOf(migrate).access.username)
  return lacking.length === 0 ? warnings : [...warnings, `${LACKING}: ${lacking.join(', ')}`]
}

function showDifferences(flags: Flags, plan: Plan, outcome: Outcome, verdict: string): void {
  const differences = listDifferences(outcome)
  const { countDifference } = outcome
  const selection = new Selection(plan)
  const isMerged = differences.some(({ database }) => selection.isShared(database))
  const more = differences.length - DIFFERENCES_SHOWN
  process.exitCode = EXIT_REFUSED
  show(flags, { ok: false, differences, countDifference }, () =>
    [
      ...differences
        .slice(0, DIFFERENCES_SHOWN)
        .map(
          ({ database, key, text }) =>
            `${key}${database ? ` (database ${database})` : ''}: ${text}`,
        ),
      more > 0 && `and ${differences.length === DIFFERENCES_MAX ? 'at least ' : ''}${more} more`,
      countDifference,
      isMerged &&
        'If two databases that --db merges have a key, one overwrites the other: rename it at the source, or use --skip-keys.',
      `${verdict} To copy again, run \`migrate abort\` and \`migrate follow\`.`,
    ]
      .filter(Boolean)
      .join('\n'),
  )
}

type Aftermath = {
  readonly undoing: readonly string[]
  readonly warnings: readonly string[]
  /** The source was seen to refuse writes. */
  readonly isClosed: boolean
  readonly loss: string | null
}

/** @param outcome null: an earlier run has decided */
function showDone(flags: Flags, outcome: CutoverOutcome | null, aftermath: Aftermath): void {
  const { undoing, warnings, isClosed, loss } = aftermath
  if (loss !== null) process.exitCode = EXIT_REFUSED
  const { pausedMs = null, keys = null } = outcome ?? {}
  show(flags, { ok: loss === null, pausedMs, keys, ...aftermath }, () =>
    [
      ...warnings.map(text => `warning: ${text}`),
      loss !== null && `warning: ${loss}`,
      'The cut-over is done: point your clients at Slotcast.',
      pausedMs !== null && `Writes were paused for ${pausedMs} ms.`,
      isClosed && 'The source refuses writes until it restarts, or until you run:',
      !isClosed && undoing.length > 0 && 'These commands give the source its settings back:',
      ...undoing.map(line => `  ${line}`),
    ]
      .filter(Boolean)
      .join('\n'),
  )
}
