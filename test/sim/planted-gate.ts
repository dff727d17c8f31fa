// Shows that each planted bug is caught: runs what the table names for it, up to the first failure.

import { spawn } from 'node:child_process'
import { globSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { PLANTED } from './planted.ts'
import type { Planted } from './planted-bug.ts'

const MAIN = 'test/sim/main.ts'
/** A replacement that no longer fits the code fails every test, and so shows nothing. */
const OUTDATED = /ReferenceError|SyntaxError|has the text to be replaced/
const NO_RUN = 'the simulator has ended without a result'

type Verdict = { readonly caught: boolean; readonly by: string }
type Seeds = Extract<Planted['caughtBy'], { seeds: string }>

/** @returns the process's exit code: 0 when every bug was caught */
export async function runPlanted(only: readonly string[], workers: number): Promise<number> {
  const unknown = only.filter(name => !PLANTED.some(bug => bug.name === name))
  if (unknown.length > 0) throw new Error(`there is no planted bug ${unknown.join(', ')}`)
  const missed: string[] = []
  const bugs = PLANTED.filter(bug => only.length === 0 || only.includes(bug.name))
  const left = bugs.values()
  const work = async (): Promise<void> => {
    for (const { name, what, caughtBy } of left) {
      const { caught, by } =
        'seeds' in caughtBy ? await trySeeds(name, caughtBy) : await tryTests(name, caughtBy.tests)
      console.log(`${caught ? 'caught' : 'MISSED'}  ${name}: ${what}\n        ${by.slice(0, 240)}`)
      if (!caught) missed.push(name)
    }
  }
  await Promise.all(Array.from({ length: workers }, work))
  console.log(`${bugs.length - missed.length} of ${bugs.length} planted bugs caught`)
  if (missed.length > 0) console.log(`missed: ${missed.join(', ')}`)
  return missed.length > 0 ? 1 : 0
}

/** The output of a Node.js process, which ends when the reader leaves. */
async function* linesOf(args: readonly string[], env = {}): AsyncGenerator<string> {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  try {
    yield* createInterface({ input: child.stdout })
  } finally {
    child.kill('SIGKILL')
  }
}

type Outcome = { readonly seed: number; readonly failure: string | null }

/** The first of the seeds that fails, or else the last that has run. */
async function runSeeds(from: number, to: number, flags: readonly string[]): Promise<Outcome> {
  let outcome: Outcome | undefined
  const args = [MAIN, '--seeds', `${from}..${to}`, '--part', '0/1', ...flags]
  for await (const line of linesOf(args)) {
    outcome = JSON.parse(line) as Outcome
    if (outcome.failure !== null) break
  }
  return outcome ?? { seed: from, failure: NO_RUN }
}

/** Runs without a bug, by seed and flags. Many bugs fail the same seed. */
const cleanRuns = new Map<string, Outcome>()

async function passes(seed: number, flags: readonly string[]): Promise<boolean> {
  const key = `${seed} ${flags}`
  const outcome = cleanRuns.get(key) ?? (await runSeeds(seed, seed, flags))
  cleanRuns.set(key, outcome)
  return outcome.failure === null
}

/** A seed counts only if it passes without the bug. */
async function trySeeds(name: string, { seeds, likely, flags = [] }: Seeds): Promise<Verdict> {
  const ranges = [
    ...(likely === undefined ? [] : [[likely, likely]]),
    seeds.split('..').map(Number),
  ]
  for (const [first = 1, last = 1] of ranges) {
    const { seed, failure } = await runSeeds(first, last, ['--plant', name, ...flags])
    if (failure === null) continue
    const by = `${['--seed', seed, ...flags].join(' ')}: ${failure.split('\n')[0]}`
    if (failure === NO_RUN || OUTDATED.test(failure)) return { caught: false, by }
    const caught = await passes(seed, flags)
    return { caught, by: caught ? by : `seed ${seed} fails without the bug, too` }
  }
  return { caught: false, by: `none of the seeds ${seeds} fails` }
}

async function tryTests(name: string, tests: string): Promise<Verdict> {
  for (const file of globSync(tests)) {
    const args = ['--import', './test/sim/plant.ts', '--test-reporter=tap', file]
    let report = ''
    for await (const line of linesOf(args, { PLANT: name, SLOTCAST_TEST_FULL: '1' })) {
      if (report === '' && !/^\s*not ok /.test(line)) continue
      report += `${line.trim()}\n`
      if (line.trim() === '...')
        return { caught: !OUTDATED.test(report), by: `${file}: ${report.split('\n')[0]}` }
    }
  }
  return { caught: false, by: `no test of ${tests} fails` }
}
