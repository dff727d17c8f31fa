// The simulator's command line.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { isPair, judgePairs } from './queue-model/meetings/features.ts'
import type { RunOptions, RunResult } from './run.ts'

const USAGE = `Usage: npm run sim -- [options]

  --seed N [--trace]        repeats one run exactly; --trace tells the whole story
  --seeds A..B              runs many on two processes; a failure prints its seed and last events
  --plant NAME              with a planted bug (planted.ts), together with either of the above
  --planted [--plant A,B]   every planted bug in turn, or some: each must be caught
  --operator                every seed has an operator, who changes the cluster (operator.ts)
  --no-slots refuse|forward every seed is a cluster without slots, whose followers do that with writes
  --extents                 every seed has streams with tiny extents
  --queues                  the seeds are those of the model of the queue API (queue-model/run.ts)
  --journals                like --queues, but only the half with steps, signals and children
  --meetings                the seeds are those in which features meet (queue-model/meetings/run.ts); many seeds
                            print the rarest pairs, and 2,000 or more fail if a pair is too rare
  --workers N               processes for --seeds and --planted
  --stop                    ends at the first failure

Exits with 1 when anything failed.`
const DETERMINISM_EVERY = 100

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    plant: { type: 'string' },
    planted: { type: 'boolean', default: false },
    workers: { type: 'string', default: '2' },
    part: { type: 'string' },
    trace: { type: 'boolean', default: false },
    operator: { type: 'boolean', default: false },
    extents: { type: 'boolean', default: false },
    queues: { type: 'boolean', default: false },
    journals: { type: 'boolean', default: false },
    meetings: { type: 'boolean', default: false },
    'no-slots': { type: 'string' },
    stop: { type: 'boolean', default: false },
    help: { type: 'boolean', short: 'h', default: false },
  },
})

const { 'no-slots': noSlots } = values
if (noSlots !== undefined && noSlots !== 'refuse' && noSlots !== 'forward')
  throw new Error('--no-slots takes refuse or forward')
const options: RunOptions = {
  ...(values.operator && { isOperated: true }),
  ...(values.extents && { hasExtents: true }),
  ...(noSlots !== undefined && { noSlots }),
}
/** The flags that change a run. */
const flags = [
  ...(values.plant === undefined ? [] : ['--plant', values.plant]),
  ...(values.operator ? ['--operator'] : []),
  ...(values.extents ? ['--extents'] : []),
  ...(values.queues ? ['--queues'] : []),
  ...(values.journals ? ['--journals'] : []),
  ...(values.meetings ? ['--meetings'] : []),
  ...(noSlots === undefined ? [] : ['--no-slots', noSlots]),
]

/** What a worker tells of one seed. */
type Report = Omit<RunResult, 'counts'> & {
  readonly counts: [string, number][]
  readonly cpuMs: number
}

async function main(): Promise<number> {
  if (values.help) {
    console.log(USAGE)
    return 0
  }
  if (values.planted) {
    const { runPlanted } = await import('./planted-gate.ts')
    return runPlanted(values.plant?.split(',') ?? [], Number(values.workers))
  }
  if (values.plant !== undefined) {
    const { plant } = await import('./plant.ts')
    plant(values.plant)
  }
  if (values.seeds !== undefined) {
    const [first, last] = rangeOf(values.seeds)
    if (values.part !== undefined) return await runPart(first, last, values.part)
    return await runMany(first, last, Number(values.workers))
  }
  return await runOne(Number(values.seed ?? 1))
}

/** The product is loaded late, so that a bug can be planted first. */
async function importRun() {
  if (values.meetings) return import('./queue-model/meetings/run.ts')
  if (values.journals)
    return { runSeed: (await import('./queue-model/journals/run.ts')).runJournals }
  return values.queues ? import('./queue-model/run.ts') : import('./run.ts')
}

function rangeOf(text: string): [number, number] {
  const [first, last] = text.split('..').map(Number)
  if (first === undefined || last === undefined || !(last >= first))
    throw new Error(`--seeds ${text} is not like 1..500`)
  return [first, last]
}

async function runOne(seed: number): Promise<number> {
  const { runSeed } = await importRun()
  const { formatTrace } = await import('./scheduler.ts')
  const started = process.cpuUsage()
  const result = await runSeed(
    seed,
    values.trace ? { ...options, onTrace: line => console.log(formatTrace(line)) } : options,
  )
  const { user } = process.cpuUsage(started)
  print({ ...result, counts: [...result.counts], cpuMs: user / 1000 }, !values.trace)
  for (const [what, count] of result.counts) if (!isPair(what)) console.log(`  ${what}: ${count}`)
  return result.failure === null ? 0 : 1
}

function print(report: Report, withScenario: boolean): void {
  const { seed, failure, events, virtualMs, operations, succeeded, digest, cpuMs } = report
  if (failure !== null) {
    console.log(`seed ${seed}\n  ${report.knobs}`)
    if (withScenario) console.log(report.scenario.join('\n'))
    console.log(`seed ${seed} FAILED: ${failure}`)
    console.log(`repeat with: npm run sim -- --seed ${seed} ${['--trace', ...flags].join(' ')}`)
  } else {
    console.log(
      `seed ${seed} ok: ${operations} operations, ${succeeded} succeeded, ${events} events, ` +
        `${(virtualMs / 1000).toFixed(1)} s, ${cpuMs.toFixed(0)} ms of CPU, ${digest}`,
    )
  }
}

/** One worker's part of the seeds: every `of`th from `index` on, a line of JSON each. */
async function runPart(first: number, last: number, part: string): Promise<number> {
  const { runSeed } = await importRun()
  const [index = 0, of = 1] = part.split('/').map(Number)
  for (let seed = first + index; seed <= last; seed += of) {
    const started = process.cpuUsage()
    let result = await runSeed(seed, options)
    if (result.failure === null && seed % DETERMINISM_EVERY === 0) {
      const again = await runSeed(seed, options)
      if (again.digest !== result.digest)
        result = { ...again, failure: `two runs differ: ${result.digest} and ${again.digest}` }
    }
    const cpuMs = process.cpuUsage(started).user / 1000
    const report: Report = { ...result, counts: [...result.counts], cpuMs }
    process.stdout.write(`${JSON.stringify(report)}\n`)
  }
  return 0
}

async function runMany(first: number, last: number, workers: number): Promise<number> {
  const failed: number[] = []
  const totals = new Map<string, number>()
  const children: ReturnType<typeof spawn>[] = []
  let ok = 0
  const take = (report: Report): void => {
    for (const [what, count] of report.counts) totals.set(what, (totals.get(what) ?? 0) + count)
    if (report.failure === null) {
      ok += 1
      if (ok % 50 === 0) console.log(`${ok} seeds ok`)
      return
    }
    failed.push(report.seed)
    print(report, true)
    if (values.stop) for (const child of children) child.kill()
  }
  const parts = Array.from({ length: workers }, (_, i) => {
    const args = ['--seeds', `${first}..${last}`, '--part', `${i}/${workers}`, ...flags]
    const child = spawn(process.execPath, [process.argv[1] ?? '', ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    children.push(child)
    const lines = createInterface({ input: child.stdout })
    lines.on('line', line => take(JSON.parse(line) as Report))
    return new Promise<number>(resolve => lines.on('close', () => resolve(child.exitCode ?? 0)))
  })
  const codes = await Promise.all(parts)
  const others = [...totals].filter(([what]) => !isPair(what))
  console.log(others.map(([what, count]) => `${what} ${count}`).join(', '))
  const pairs = values.meetings ? judgePairs(totals, ok + failed.length) : null
  if (pairs !== null) console.log(pairs.text)
  console.log(`${ok} seeds ok, ${failed.length} failed${failed.length > 0 ? `: ${failed}` : ''}`)
  const broken = !values.stop && ok + failed.length !== last - first + 1
  if (broken) console.log(`a worker ended early: ${codes}`)
  return failed.length > 0 || broken || pairs?.isTooRare ? 1 : 0
}

process.exitCode = await main()
