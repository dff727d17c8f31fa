// Redis' own test suite, over a socket: npm run test:redis-suite.
//
// SLOTCAST_REDIS_SOURCES names unpacked sources of Redis, with colons between them; without it they come from Debian.
// Words behind `--` name files of the suite to run alone. Exit code 1: a test that applies failed; 3: there is nothing
// to run (no sources, no Tcl).

import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { IS_FULL } from '../../support/full.ts'
import { IS_LONG, type Skip, skipsOf } from './skip-list.ts'
import { type Source, sourcesAt, sourcesFromDebian } from './sources.ts'
import {
  type Outcome,
  runSuite,
  type SuiteRun,
  TAGS,
  UNITS,
  unitsNewIn,
  unusedSkips,
} from './suite.ts'

const NOTHING_TO_RUN = 3
const MEMORY_DISK = '/dev/shm'
const { SLOTCAST_REDIS_SOURCES: named = '' } = process.env
const given = process.argv.slice(2)
/** The slowest files whose commands the conformance suite compares too. */
const SLOW = [
  'unit/type/stream',
  'unit/type/set',
  'unit/type/string',
  'unit/type/zset',
  'unit/acl',
  'unit/introspection-2',
  'unit/type/list',
  'unit/sort',
  'unit/bitops',
]
const usual = IS_FULL || IS_LONG ? UNITS : UNITS.filter(unit => !SLOW.includes(unit))
/** Words on the command line name files of the suite. */
const units = given.length > 0 ? given : usual

function count(outcomes: readonly Outcome[], kind: Outcome['kind']): number {
  return outcomes.filter(outcome => outcome.kind === kind).length
}

function printUnits({ outcomes, seconds }: SuiteRun): void {
  for (const unit of new Set(outcomes.map(outcome => outcome.unit))) {
    const own = outcomes.filter(outcome => outcome.unit === unit)
    const failed = count(own, 'err') + count(own, 'exception')
    const skipped = count(own, 'skip')
    const tagged = count(own, 'ignore')
    console.log(
      `  ${unit.padEnd(26)} ${String(count(own, 'ok')).padStart(4)} passed ${String(failed).padStart(3)} failed ${String(skipped).padStart(3)} skipped ${String(tagged).padStart(3)} by tag ${String(seconds.get(unit) ?? 0).padStart(4)} s`,
    )
  }
}

/** Most of the suite's time is waiting, so the files on data types have a node of their own beside the others. */
async function runInHalves(
  source: Source,
  files: readonly string[],
  number: number,
  skips: readonly Skip[],
  directory: string,
): Promise<readonly SuiteRun[]> {
  const halves = Map.groupBy(files, file => file.startsWith('unit/type/')).values()
  return await Promise.all(
    halves.map((half, i) => runSuite(source, half, 2 * number + i, skips, `${directory}-${i}`)),
  )
}

/** @returns what went wrong */
async function runOne(
  source: Source,
  earlier: readonly Source[],
  directory: string,
): Promise<string[]> {
  const own = unitsNewIn(source, earlier, units)
  // Without files the suite would run all that it has.
  if (own.length === 0) return []
  const skips = skipsOf(source.version)
  const runs = await runInHalves(source, own, earlier.length, skips, directory)
  console.log(`Redis ${source.full}`)
  runs.forEach(printUnits)
  const outcomes = runs.flatMap(run => run.outcomes)
  const wrong = outcomes.filter(({ kind }) => kind === 'err' || kind === 'exception')
  // Of some files alone, most of the list is about others.
  const unused = units === UNITS ? unusedSkips(skips, outcomes) : []
  const cut = runs.filter(run => !/The End/.test(run.output) || count(run.outcomes, 'ok') === 0)
  return [
    ...wrong.map(({ unit, test, text }) => `${unit}: ${test}\n${text}`),
    ...unused.map(({ pattern }) => `skipped.txt: no test is named ${pattern}`),
    ...cut.map(({ output }) => `the suite did not come to its end:\n${output.slice(-2_000)}`),
  ]
}

function printReasons(versions: readonly string[]): void {
  const byReason = new Map<string, Skip[]>()
  for (const version of versions)
    for (const skip of skipsOf(version)) {
      const known = byReason.get(skip.reason) ?? []
      if (!known.some(({ pattern }) => pattern === skip.pattern)) known.push(skip)
      byReason.set(skip.reason, known)
    }
  console.log('Left out:')
  for (const [tag, reason] of TAGS) console.log(`  tag ${tag}: ${reason}`)
  for (const [reason, skips] of byReason) console.log(`  ${reason} (${skips.length})`)
}

async function main(): Promise<number> {
  if (spawnSync('tclsh', [], { input: '' }).error !== undefined) {
    console.log('Redis’ suite is skipped: tclsh is not installed')
    return NOTHING_TO_RUN
  }
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-redis-suite-'))
  try {
    const sources = named === '' ? sourcesFromDebian(directory) : sourcesAt(named)
    if (typeof sources === 'string') {
      console.log(`Redis’ suite is skipped: ${sources}`)
      return NOTHING_TO_RUN
    }
    // What is compared is replies: data that goes nowhere saves minutes of waiting for disks.
    if (existsSync(MEMORY_DISK)) Object.assign(process.env, { TMPDIR: MEMORY_DISK })
    // Nodes that this process starts get their settings from its environment.
    Object.assign(process.env, { SLOTCAST_NODE_ENABLE_DEBUG_COMMAND: 'yes' })
    const runs = sources.map((source, i) =>
      runOne(source, sources.slice(0, i), join(directory, `run-${i}`)),
    )
    const failures = (await Promise.all(runs)).flat()
    printReasons(sources.map(({ version }) => version))
    if (failures.length === 0) return 0
    // As the test reporter prints them, so that .ci/run repeats them at its end.
    console.log(`Failed: ${failures.length}`)
    for (const [i, failure] of failures.entries()) console.log(`${i + 1}) ${failure}`)
    return 1
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

process.exitCode = await main()
