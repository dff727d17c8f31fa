// `npm run bench`: our cluster beside Kafka, Redis, NATS and RabbitMQ on this machine, in one run, as ratios.
//
// How to read what it prints is told in docs/internals/benchmarks.md. A phase whose rival is
// not installed says so and is left out.

import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command, InvalidArgumentError } from 'commander'
import { BACKLOG_STEPS, SHAPES } from './backlogs-plan.ts'
import type { Context } from './bench-context.ts'
import { PERCENT_MIN } from './cgroup.ts'
import type { Plan } from './contender.ts'
import { FLOW_PEERS, FLOWS } from './flows/plan.ts'
import { HISTORY_PARTS, type Reader, readerOf } from './history-plan.ts'
import { backlogsPhase } from './phase-backlogs.ts'
import { backupPhase } from './phase-backup.ts'
import { brokersPhase } from './phase-brokers.ts'
import { bullmqPhase } from './phase-bullmq.ts'
import { coldPhase } from './phase-cold.ts'
import { consumePhase } from './phase-consume.ts'
import { distantPhase } from './phase-distant.ts'
import { durablePhase } from './phase-durable.ts'
import { floodPhase } from './phase-flood.ts'
import { floorPhase } from './phase-floor.ts'
import { flowsPhase } from './phase-flows.ts'
import { growthPhase } from './phase-growth.ts'
import { historyPhase, neighboursPhase } from './phase-history.ts'
import { idlePhase } from './phase-idle.ts'
import { IDS_PARTS, idsPhase } from './phase-ids.ts'
import { javaPhase } from './phase-java.ts'
import { jobsPhase, workerPhase } from './phase-jobs.ts'
import { KAFKA_ROWS, kafkaPhase } from './phase-kafka.ts'
import { migratePhase } from './phase-migrate.ts'
import { MILLION_PHASES, millionPhase } from './phase-million.ts'
import { outboxPhase } from './phase-outbox.ts'
import { packagesPhase } from './phase-packages.ts'
import { partitionsPhase } from './phase-partitions.ts'
import { RELEASE_ROWS, releasePhase } from './phase-release.ts'
import { scalePhase } from './phase-scale.ts'
import { tenantsPhase } from './phase-tenants.ts'
import { waitingPhase } from './phase-waiting.ts'
import { weightPhase } from './phase-weight.ts'
import { stopAll } from './processes.ts'
import { holds, machineFacts, printRows, type Row } from './report.ts'
import { SCALE_ROWS } from './scale-plan.ts'

/** A cold node is slow: the warm-up is long enough for its code to be compiled. */
const PLAN = { rounds: 5, seconds: 3, warmUpSeconds: 6 }
const QUICK = { rounds: 1, seconds: 0.5, warmUpSeconds: 0.5 }
/** The phase `kafka` has many rows, and each of them warms the nodes up for the next. */
const KAFKA_PLAN = { rounds: 5, seconds: 3, warmUpSeconds: 10 }
/** Kafka's rate rises for several million records. */
const KAFKA_WARM_UP_SECONDS = 120
const ENTRIES = 1_000_000
const QUICK_ENTRIES = 20_000
/** At a low rate it takes long until the code is compiled. */
const FLOWS_WARM_UP_SECONDS = 40
const FLOW_NAMES = Object.keys(FLOWS)
const IDS_JOBS = 20_000_000
const QUICK_IDS_JOBS = 100_000
const HISTORY_GIB = 10
const QUICK_HISTORY_GIB = 0.05
const BACKLOG_ROWS = Object.keys(SHAPES)
const QUICK_BACKLOGS = { rows: ['2000', 'delayed'], share: 0.01 }
const SCALE = { sizes: [3, 6, 12], warmUpSeconds: 5 }
const QUICK_SCALE = { sizes: [3, 6], warmUpSeconds: 0.5 }

type Flags = {
  json?: boolean
  only: readonly string[]
  quick?: boolean
  dir: string
  rounds?: number
  seconds?: number
  warmUp?: number
  skips: boolean
  kafkaRows: readonly string[]
  kafkaWarmUp?: number
  releaseRows: readonly string[]
  flows: readonly string[]
  flowsWithout: readonly string[]
  flowsBaseline?: string
  flowsSeconds?: number
  flowsWarmUp?: number
  idsJobs?: number
  idsParts: readonly string[]
  historyGib?: number
  historyValueBytes: number
  historyWithout: readonly string[]
  backlogsRows: readonly string[]
  backlogsSteps: readonly string[]
  backlogsRate: number
  backlogsValueBytes: number
  backlogsShare?: number
  historyReaders: readonly Reader[]
  scaleNodes?: readonly number[]
  scaleRows: readonly string[]
  scalePercent: number
  scaleSeconds?: number
  scaleWarmUp?: number
  scaleInFlight: number
}

const PHASES: Readonly<Record<string, (context: Context) => Promise<void>>> = {
  kafka: kafkaPhase,
  distant: distantPhase,
  durable: durablePhase,
  flows: flowsPhase,
  floor: floorPhase,
  cold: coldPhase,
  release: releasePhase,
  brokers: brokersPhase,
  packages: packagesPhase,
  consume: consumePhase,
  jobs: jobsPhase,
  worker: workerPhase,
  outbox: outboxPhase,
  java: javaPhase,
  partitions: partitionsPhase,
  scale: scalePhase,
  bullmq: bullmqPhase,
  weight: weightPhase,
  migrate: migratePhase,
  backup: backupPhase,
  history: historyPhase,
  ids: idsPhase,
  tenants: tenantsPhase,
  waiting: waitingPhase,
  growth: growthPhase,
  flood: floodPhase,
  backlogs: backlogsPhase,
  neighbours: neighboursPhase,
  idle: idlePhase,
}
const NAMES: readonly string[] = [...Object.keys(PHASES), ...MILLION_PHASES]

function namesOf(known: readonly string[]): (text: string, before: readonly string[]) => string[] {
  return (text, before) => {
    const names = text.split(',')
    const unknown = names.find(name => !known.includes(name))
    if (unknown !== undefined) throw new InvalidArgumentError(`one of ${known.join(', ')}`)
    return [...before, ...names]
  }
}

function readers(text: string): Reader[] {
  const all = text.split(',').map(readerOf)
  if (all.every(reader => reader !== null)) return all
  throw new InvalidArgumentError(
    'group, xread, xrange or consume, then :COUNT, and perhaps xCLIENTS',
  )
}

function program(path: string): string {
  if (path.endsWith('start.mjs') && existsSync(path)) return path
  throw new InvalidArgumentError('the path of an existing bin/start.mjs')
}

function positive(text: string): number {
  const number = Number(text)
  if (!(Number.isFinite(number) && number > 0)) throw new InvalidArgumentError('a number above 0')
  return number
}

function whole(min: number, max: number): (text: string) => number {
  return text => {
    const number = Number(text)
    if (Number.isInteger(number) && number >= min && number <= max) return number
    throw new InvalidArgumentError(`a whole number from ${min} to ${max}`)
  }
}

function flagsOf(): Flags {
  return new Command('npm run bench --')
    .description('our cluster beside Kafka, Redis, NATS and RabbitMQ, as ratios')
    .option('--only <phase>', `of ${NAMES.join(', ')}; may be repeated`, namesOf(NAMES), [])
    .option('--quick', 'few and short rounds: to see that it runs')
    .option('--rounds <n>', 'rounds of each measurement', whole(1, 1000))
    .option('--seconds <n>', `of each round (default: ${PLAN.seconds})`, positive)
    .option('--warm-up <n>', 'seconds before the rounds of each measurement', positive)
    .option('--no-skips', 'fail if something is left out for want of a program')
    .option('--kafka-rows <list>', `of ${KAFKA_ROWS.join(', ')}`, namesOf(KAFKA_ROWS), [])
    .option(
      '--kafka-warm-up <n>',
      `seconds for Kafka, and for our nodes beside it (default: ${KAFKA_WARM_UP_SECONDS})`,
      positive,
    )
    .option('--release-rows <list>', `of ${RELEASE_ROWS.join(', ')}`, namesOf(RELEASE_ROWS), [])
    .option('--dir <dir>', 'on the filesystem to be measured', tmpdir())
    .option('--flows <list>', `only these of ${FLOW_NAMES.join(', ')}`, namesOf(FLOW_NAMES), [])
    .option('--flows-without <list>', `of ${FLOW_PEERS.join(', ')}`, namesOf(FLOW_PEERS), [])
    .option(
      '--flows-baseline <file>',
      'bin/start.mjs of another checkout, as a further peer',
      program,
    )
    .option('--flows-seconds <n>', 'of each round (default: --seconds)', positive)
    .option(
      '--flows-warm-up <n>',
      `seconds for each flow (default: ${FLOWS_WARM_UP_SECONDS})`,
      positive,
    )
    .option(
      '--history-gib <n>',
      `values in the stream of history (default: ${HISTORY_GIB})`,
      positive,
    )
    .option(
      '--history-value-bytes <n>',
      'of each of its values',
      text => Math.ceil(positive(text)),
      1024,
    )
    .option(
      '--history-without <part>',
      `of ${HISTORY_PARTS.join(', ')}; may be repeated`,
      namesOf(HISTORY_PARTS),
      [],
    )
    .option('--ids-jobs <n>', `jobs of the phase ids (default: ${IDS_JOBS})`, whole(100_000, 1e9))
    .option('--ids-parts <list>', `of ${IDS_PARTS.join(', ')}`, namesOf(IDS_PARTS), [])
    .option('--backlogs-rows <list>', `of ${BACKLOG_ROWS.join(', ')}`, namesOf(BACKLOG_ROWS), [])
    .option('--backlogs-steps <list>', `of ${BACKLOG_STEPS.join(', ')}`, namesOf(BACKLOG_STEPS), [])
    .option('--backlogs-rate <n>', 'MiB a second; 0: unpaced', whole(0, 1024), 4)
    .option('--backlogs-value-bytes <n>', 'of each value', whole(16, 1024 * 1024), 10 * 1024)
    .option('--backlogs-share <n>', 'the part of the entries to write (default: 1)', positive)
    .option('--history-readers <list>', 'beside other clients, such as xread:100x4', readers, [])
    .option('--scale-nodes <list>', `sizes of the clusters (default: ${SCALE.sizes})`, text =>
      text.split(',').map(whole(3, 64)),
    )
    .option('--scale-rows <list>', `of ${SCALE_ROWS.join(', ')}`, namesOf(SCALE_ROWS), [])
    .option('--scale-percent <n>', 'of a core, for each node', whole(PERCENT_MIN, 400), 10)
    .option('--scale-seconds <n>', 'of each round (default: --seconds)', positive)
    .option(
      '--scale-warm-up <n>',
      `seconds for each node, before the quota (default: ${SCALE.warmUpSeconds})`,
      positive,
    )
    .option('--scale-in-flight <n>', 'jobs or commands for each node', whole(1, 4096), 512)
    .option('--json', 'print JSON')
    .parse()
    .opts<Flags>()
}

function planOf(flags: Flags, usual: Plan): Plan {
  const plan = flags.quick === true ? QUICK : usual
  return {
    rounds: flags.rounds ?? plan.rounds,
    seconds: flags.seconds ?? plan.seconds,
    warmUpSeconds: flags.warmUp ?? plan.warmUpSeconds,
  }
}

/** All names, unless some were chosen. */
function chosenOf<T extends string>(all: readonly T[], chosen: readonly string[]): T[] {
  return all.filter(name => chosen.length === 0 || chosen.includes(name))
}

function flowsPlanOf(flags: Flags): Context['flows'] {
  const plan = flags.quick === true ? QUICK : { ...PLAN, warmUpSeconds: FLOWS_WARM_UP_SECONDS }
  return {
    names: flags.flows.length === 0 ? FLOW_NAMES : flags.flows,
    peers: FLOW_PEERS.filter(peer => !flags.flowsWithout.includes(peer)),
    baseline: flags.flowsBaseline ?? null,
    seconds: flags.flowsSeconds ?? flags.seconds ?? plan.seconds,
    warmUpSeconds: flags.flowsWarmUp ?? flags.warmUp ?? plan.warmUpSeconds,
  }
}

function contextOf(flags: Flags, rows: Row[], failures: string[]): Context {
  const plan = planOf(flags, PLAN)
  const scale = flags.quick === true ? QUICK_SCALE : SCALE
  const backlogs = flags.quick === true ? QUICK_BACKLOGS : { rows: BACKLOG_ROWS, share: 1 }
  const context: Context = {
    directory: mkdtempSync(join(flags.dir, 'slotcast-bench-')),
    plan,
    kafka: {
      rows: chosenOf(KAFKA_ROWS, flags.kafkaRows),
      plan: planOf(flags, KAFKA_PLAN),
      warmUpSeconds:
        flags.kafkaWarmUp ?? (flags.quick === true ? QUICK.warmUpSeconds : KAFKA_WARM_UP_SECONDS),
    },
    ids: {
      jobs: flags.idsJobs ?? (flags.quick === true ? QUICK_IDS_JOBS : IDS_JOBS),
      parts: chosenOf(IDS_PARTS, flags.idsParts),
    },
    releaseRows: chosenOf(RELEASE_ROWS, flags.releaseRows),
    entries: flags.quick === true ? QUICK_ENTRIES : ENTRIES,
    flows: flowsPlanOf(flags),
    history: {
      gib: flags.historyGib ?? (flags.quick === true ? QUICK_HISTORY_GIB : HISTORY_GIB),
      valueBytes: flags.historyValueBytes,
      readers: flags.historyReaders,
      parts: HISTORY_PARTS.filter(part => !flags.historyWithout.includes(part)),
    },
    backlogs: {
      rows: flags.backlogsRows.length === 0 ? backlogs.rows : flags.backlogsRows,
      steps: chosenOf(BACKLOG_STEPS, flags.backlogsSteps),
      mibPerSecond: flags.backlogsRate,
      valueBytes: flags.backlogsValueBytes,
      share: flags.backlogsShare ?? backlogs.share,
    },
    scale: {
      sizes: flags.scaleNodes ?? scale.sizes,
      rows: chosenOf(SCALE_ROWS, flags.scaleRows),
      percent: flags.scalePercent,
      seconds: flags.scaleSeconds ?? plan.seconds,
      warmUpSeconds: flags.scaleWarmUp ?? scale.warmUpSeconds,
      inFlight: flags.scaleInFlight,
    },
    isQuick: flags.quick === true,
    say: text => process.stderr.write(`  ${text}\n`),
    skip: reason => {
      context.say(`left out: ${reason}`)
      if (!flags.skips) failures.push(`left out: ${reason}`)
    },
    row: row => rows.push(row),
  }
  return context
}

async function main(): Promise<void> {
  const flags = flagsOf()
  const wanted = new Set(chosenOf(NAMES, flags.only))
  const rows: Row[] = []
  const failures: string[] = []
  const context = contextOf(flags, rows, failures)
  const clean = async (): Promise<void> => {
    await stopAll()
    rmSync(context.directory, { recursive: true, force: true })
  }
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => void clean().then(() => process.exit(1)))
  }
  const machine = machineFacts()
  const phase = async (name: string, run: () => Promise<void>): Promise<void> => {
    process.stderr.write(`${name} (load average ${loadavg()[0]?.toFixed(1)})\n`)
    const since = performance.now()
    try {
      await run()
      context.say(`took ${Math.round((performance.now() - since) / 1000)} s`)
    } catch (error) {
      failures.push(`${name}: ${(error as Error).message}`)
      context.say(`failed: ${(error as Error).message}`)
      await stopAll()
    }
  }
  try {
    for (const [name, run] of Object.entries(PHASES)) {
      if (wanted.has(name)) await phase(name, () => run(context))
    }
    if (MILLION_PHASES.some(name => wanted.has(name))) {
      await phase('million', () => millionPhase(context, wanted))
    }
  } finally {
    await clean()
  }
  const after = loadavg().map(load => Number(load.toFixed(2)))
  if (flags.json === true) {
    const judged = rows.map(row => ({ ...row, holds: holds(row) }))
    const facts = { machine: { ...machine, loadAverageAfter: after }, plan: context.plan }
    process.stdout.write(`${JSON.stringify({ ...facts, rows: judged, failures }, null, 2)}\n`)
  } else {
    process.stdout.write(`${JSON.stringify({ ...machine, loadAverageAfter: after })}\n`)
    process.stdout.write(`${printRows(rows)}\n`)
    for (const failure of failures) process.stdout.write(`FAILED ${failure}\n`)
  }
  if (failures.length > 0) process.exitCode = 1
}

await main()
