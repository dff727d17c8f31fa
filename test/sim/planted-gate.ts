// Shows that each planted bug is caught: runs what the table names for it, up to the first failure.

import { spawn } from 'node:child_process'
import { globSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { PLANTED } from './planted.ts'
import type { Planted } from './planted-bug.ts'

const MAIN = 'test/sim/main.ts'
/** A replacement that no longer fits the code fails every test, and so shows nothing. */
const OUTDATED = /ReferenceError|SyntaxError|has the text to be replaced/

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

async function* runsOf(seeds: string, flags: readonly string[]) {
  for await (const line of linesOf([MAIN, '--seeds', seeds, '--part', '0/1', ...flags]))
    yield JSON.parse(line) as { seed: number; failure: string | null }
}

/** Seeds, with their flags, that are known to pass without a bug. */
const passing = new Set<string>()

async function passes(seed: number, flags: readonly string[]): Promise<boolean> {
  const key = `${seed} ${flags}`
  if (!passing.has(key))
    for await (const { failure } of runsOf(`${seed}..${seed}`, flags))
      if (failure === null) passing.add(key)
  return passing.has(key)
}

/** A seed counts only if it passes without the bug. */
async function trySeeds(name: string, { seeds, likely, flags = [] }: Seeds): Promise<Verdict> {
  for (const range of likely === undefined ? [seeds] : [`${likely}..${likely}`, seeds])
    for await (const { seed, failure } of runsOf(range, ['--plant', name, ...flags])) {
      if (failure === null) continue
      const by = `${['--seed', seed, ...flags].join(' ')}: ${failure.split('\n')[0]}`
      if (OUTDATED.test(failure)) return { caught: false, by }
      if (await passes(seed, flags)) return { caught: true, by }
    }
  return { caught: false, by: `none of the seeds ${seeds} fails only with the bug` }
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
