// `slotcast restore`.

import type { Command } from 'commander'
import { type Counts, keysIn, spelled } from '../../backup/restore/forecast.ts'
import {
  type RestoreOptions,
  type RestoreOutcome,
  type RestorePlan,
  type RestorePorts,
  restore,
} from '../../backup/restore/restore.ts'
import { isoTime } from '../../base/clock.ts'
import { EXIT_REFUSED } from '../../base/errors.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { counted, spellBytes } from '../../base/readable.ts'
import type { Client } from '../../client/client.ts'
import { confirm } from '../confirm.ts'
import { refuse, show } from '../ctl/output/output.ts'
import { targetOf } from '../ctl/target.ts'
import { connectTarget } from '../load-target.ts'
import { onSignals, run } from '../run.ts'
import { globOf, latin1Of, type MomentFlags, wantedOf } from './moment-flags.ts'
import { askNodes } from './node-calls.ts'
import { type StoreFlags, withCatalog, workDirOf } from './store-flags.ts'

type Flags = StoreFlags &
  MomentFlags & {
    readonly keys?: readonly string[]
    readonly rename?: string
  } & {
    readonly [Name in
      | 'json'
      | 'dryRun'
      | 'users'
      | 'readOnly'
      | 'replace'
      | 'merge'
      | 'each'
      | 'yes']?: boolean
  }

const KEPT_SHOWN_MAX = 20
/** Some keys are restored, and others cannot be. */
const EXIT_INCOMPLETE = 12
/** A queue that gets another form is held twice, beside a shard. */
const SPARE_SHARE = 1 / 4
const DECLINED = 'nothing was loaded'

export function restoreCommand(command: Command, written: string): Promise<void> {
  const flags = command.opts<Flags>()
  return run(flags, async progress => {
    const began = performance.now()
    const { invocation: control, access } = targetOf(command)
    const options: RestoreOptions = {
      ...wantedOf(flags),
      keys: keysOf(flags),
      undoesEach: flags.each === true,
      withUsers: flags.users === true,
      username: access.username,
      control,
      isReadOnly: flags.readOnly === true,
      workDir: workDirOf(flags),
      spareBytes: process.availableMemory() * SPARE_SHARE,
    }
    const wayOn = `run the same command again, or give up with \`${control} load abort\``
    const clients = new Map<number, Promise<Client>>()
    let isOpen = false
    const ports: RestorePorts = {
      database: database => getOrMake(clients, database, () => connectTarget(command, database)),
      nodes: askNodes(command),
      onProgress: progress.show,
      say: progress.say,
      async proceeds(plan) {
        progress.clear()
        const isVoid = keysIn(plan) === 0 && (flags.keys !== undefined || plan.counts.omitted > 0)
        if (flags.dryRun === true || (isVoid && !plan.isResumed)) return false
        const { earlyWarning } = plan
        // Scripts only get the warning, since they have never needed --yes for this.
        if (earlyWarning !== null && flags.yes !== true && process.stdin.isTTY)
          await confirm(`warning: ${earlyWarning}`, DECLINED)
        else if (earlyWarning !== null) progress.say(`warning: ${earlyWarning}`)
        if (flags.yes !== true) await confirmReplacing(plan)
        // A process that is killed cannot say it later.
        progress.say(
          `${plan.isResumed ? 'going on with the load' : 'loading'}. If this stops, ${wayOn}`,
        )
        return true
      },
      onLoad(open) {
        isOpen = open
      },
    }
    const forget = onSignals(() => {
      progress.say(isOpen ? `interrupted; the load is still open: ${wayOn}` : 'interrupted')
      process.exit(1)
    })
    try {
      const outcome = await withCatalog(written, flags, progress, catalog =>
        restore(catalog, options, ports),
      )
      progress.clear()
      const seconds = (performance.now() - began) / 1000
      if (flags.json !== true) for (const line of omissionLines(outcome)) progress.say(line)
      show(flags, jsonOf(outcome), () => textOf(outcome, flags, seconds, control))
      if (hasFailed(outcome)) process.exitCode = EXIT_REFUSED
      else if (outcome.counts.omitted > 0) process.exitCode = EXIT_INCOMPLETE
    } finally {
      if (isOpen) progress.say(`the load is still open: ${wayOn}`)
      forget()
      await Promise.allSettled([...clients.values()].map(async client => (await client).close()))
    }
  })
}

function keysOf({ keys, rename, replace, merge, each, before }: Flags): RestoreOptions['keys'] {
  if (each && !(keys && before)) refuse('--each needs --keys and --before')
  if (keys === undefined) {
    if (rename !== undefined || replace || merge)
      refuse("--rename, --replace and --merge need --keys. For all keys, give --keys '*'")
    return null
  }
  for (const pattern of keys) globOf('--keys', pattern)
  if (rename !== undefined && (!rename.includes('%k') || rename === '%k'))
    refuse("--rename needs %k, which stands for the key, and something more, as in '{%k}:old'")
  const simple = replace ? 'replace' : merge ? 'merge' : 'keep'
  const conflict = rename === undefined ? simple : { rename: latin1Of(rename) }
  return { patterns: keys.map(latin1Of), conflict }
}

async function confirmReplacing({ counts, time }: RestorePlan): Promise<void> {
  if (counts.replaced > 0)
    await confirm(
      `${counted(counts.replaced, 'key')} would be replaced, and lose all writes since ${isoTime(time)}`,
      DECLINED,
    )
}

function omissionLines({ omissions }: RestorePlan): string[] {
  return Array.from(omissions.values(), ({ name, why }) => `left out: ${spelled(name)}: ${why}`)
}

/** With those that clients made after the check, and without those of an earlier attempt. */
function leftOutOf(outcome: RestoreOutcome): number {
  return Math.max(0, outcome.counts.kept + keysIn(outcome) - (outcome.loaded ?? keysIn(outcome)))
}

/** The last line of a restore that has not brought all that was asked for; null: it has. */
function shortfallOf(outcome: RestoreOutcome): string | null {
  const { keptNames, unmatched, isResumed } = outcome
  const count = leftOutOf(outcome)
  const texts =
    unmatched.length === 0 ? [] : [`No key of that time matches ${unmatched.join(', ')}.`]
  // Keys that an earlier attempt has restored exist too, so their names tell nothing.
  const names = isResumed ? [] : keptNames.slice(0, KEPT_SHOWN_MAX)
  const list =
    names.length === 0 ? '' : ` (${names.join(', ')}${count > names.length ? ', ...' : ''})`
  if (count > 0)
    texts.push(
      `Left out, because they exist: ${counted(count, 'key')}${list}. --rename with a free name puts the old values beside them. --replace overwrites them, and loses their later writes.`,
    )
  const omitted = Array.from(outcome.omissions.values(), ({ name }) => spelled(name))
  if (outcome.counts.omitted > 0) {
    const more = omitted.length > KEPT_SHOWN_MAX ? ', ...' : ''
    texts.push(
      `Left out, because they do not fit: ${omitted.slice(0, KEPT_SHOWN_MAX).join(', ')}${more}.`,
    )
  }
  if (texts.length === 0) return null
  if (outcome.mayBeLate)
    texts.push(
      'This is the newest point: for the state before a mistake, see `slotcast backup find`.',
    )
  return [hasFailed(outcome) ? 'Nothing is restored.' : 'Not all is restored.', ...texts].join(' ')
}

function hasFailed(outcome: RestoreOutcome): boolean {
  const missing = leftOutOf(outcome) + outcome.counts.omitted + outcome.unmatched.length
  return (outcome.loaded ?? keysIn(outcome)) === 0 && missing > 0
}

function jsonOf(outcome: RestoreOutcome): object {
  const { time, loaded, bytes, counts, keptNames, unmatched, warnings } = outcome
  const shortfall = shortfallOf(outcome)
  const isOk = !hasFailed(outcome) && counts.omitted === 0
  const snake = ([name, count]: [string, number]) => [
    name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`),
    count,
  ]
  return {
    ok: isOk,
    ...(!isOk && {
      error: [shortfall, ...omissionLines(outcome).slice(0, KEPT_SHOWN_MAX)].join('\n'),
    }),
    complete: shortfall === null,
    left_out: leftOutOf(outcome) + counts.omitted,
    unmatched,
    time: isoTime(time),
    loaded: loaded ?? 0,
    bytes,
    ...Object.fromEntries(Object.entries(counts).map(snake)),
    kept_keys: keptNames,
    omitted_keys: Array.from(outcome.omissions.values(), ({ database, name, why }) => ({
      database,
      key: spelled(name),
      reason: why,
    })),
    warnings,
  }
}

function textOf(outcome: RestoreOutcome, flags: Flags, seconds: number, control: string): string {
  const { counts, loaded, warnings } = outcome
  const what = `${counted(loaded ?? keysIn(outcome), 'key')} as of ${isoTime(outcome.time)}`
  const size = `about ${spellBytes(outcome.bytes)}`
  const lines = [
    flags.dryRun
      ? `Would restore ${what}, ${size}.`
      : `Restored ${what} in ${seconds.toFixed(1)} s.`,
    ...linesOf(counts, [
      ['renamed', 'under a new name'],
      ['replaced', 'in place of the live one'],
      ['merged', 'merged with the live one'],
      ['mergedEntries', 'entries that are put back'],
    ]),
  ]
  const due = linesOf(counts, [
    ['expiringKeys', 'expired keys are removed'],
    ['endingLeases', 'leases end, and their entries are delivered again'],
    ['arrivingEntries', 'delayed entries arrive'],
    ['expiringEntries', 'entries reach the end of their TTL'],
    ['trimmedEntries', 'entries are older than MAXAGE'],
  ])
  if (due.length > 0)
    lines.push(['Time catches up when the cluster serves them:', ...due].join('\n'))
  if (flags.readOnly && loaded !== null)
    lines.push(`Clients can read. \`${control} load end\` lets them write, and resumes expiry.`)
  return [...lines, ...warnings.map(warning => `warning: ${warning}`), shortfallOf(outcome) ?? []]
    .flat()
    .join('\n')
}

function linesOf(counts: Counts, rows: readonly [keyof Counts, string][]): string[] {
  return rows.flatMap(([name, text]) => (counts[name] === 0 ? [] : `  ${text}: ${counts[name]}`))
}
