// The ledger: the CPU time of three nodes for one command, part by part, beside that of the floor.
//
//   bin/node bench/ledger/main.ts [LOAD [CONNECTIONS [PIPELINE]]] [--functions] [--seconds 3] [--rounds 5]
//
// loads.ts has the loads; the default is `xadd 50 16`. The totals are measured without the profiler, which then tells
// the share of each part. `--functions` adds the most costly functions. It needs Linux' `perf`, and root.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { ourContender } from '../bench-context.ts'
import { Cluster } from '../cluster.ts'
import { type Contender, compete, cpuOf, cpuOfNodes, perSecond } from '../contender.ts'
import { floorContender, startFloor } from '../floor/start.ts'
import { stopAll } from '../processes.ts'
import { ask } from '../redis.ts'
import { medianOf } from '../statistics.ts'
import { driveOf, KEY } from './loads.ts'
import { PARTS, partOf } from './parts.ts'
import { NAMING_FLAGS, record, type Sample, samplesOf } from './samples.ts'

const FUNCTIONS_SHOWN = 70

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    functions: { type: 'boolean', default: false },
    seconds: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '5' },
  },
})
const [load = 'xadd', clients = '50', pipeline = '16'] = positionals
const seconds = Number(flags.seconds)
const plan = { seconds, rounds: Number(flags.rounds), warmUpSeconds: 4 * seconds }
const directory = mkdtempSync(join(tmpdir(), 'slotcast-ledger-'))

/** Microseconds for a command, by name. */
type Column = Map<string, number>

/** The innermost function of JavaScript, or the thread if there is none. */
function functionOf({ thread, stack }: Sample): string {
  const frame = stack.find(({ source }) => source !== 'native' && source !== 'kernel')
  return frame === undefined ? `(${thread})` : `${frame.name} ${frame.source}`
}

async function profile(contender: Contender, total: number): Promise<[Column, Column]> {
  const file = join(directory, 'perf.data')
  await contender.prepare?.(seconds)
  await record(file, () => contender.drive(seconds))
  const [parts, functions]: [Column, Column] = [new Map(), new Map()]
  const count = (column: Column, name: string) => column.set(name, (column.get(name) ?? 0) + 1)
  const pids = contender.processes().map(({ pid }) => pid)
  let samples = 0
  for await (const sample of samplesOf(file, pids)) {
    const part = partOf(sample)
    samples += 1
    count(parts, part)
    count(functions, `${functionOf(sample)} [${part}]`)
  }
  for (const column of [parts, functions])
    for (const [name, found] of column) column.set(name, (found / samples) * total)
  return [parts, functions]
}

async function startContenders(): Promise<Contender[]> {
  const options = { nodeOptions: NAMING_FLAGS, hasSlots: load !== 'bullmq' }
  const cluster = await Cluster.start(join(directory, 'cluster'), options)
  const drive = driveOf(load, cluster, Number(clients), Number(pipeline))
  const ours = await ourContender(cluster, KEY, drive)
  const prepare = async (): Promise<void> => {
    await ours.prepare?.(seconds)
    await ask((await cluster.leaderOf(KEY)).resp, ['DEL', KEY])
  }
  const contenders: Contender[] = [{ ...ours, prepare, hold: () => {} }]
  if (load !== 'xadd') return contenders
  const floor = await startFloor(directory, 'tcp', NAMING_FLAGS.split(' '))
  return [...contenders, floorContender(floor, Number(clients), Number(pipeline))]
}

const figure = (us: number): string => us.toFixed(Number(pipeline) > 1 ? 2 : 1).padStart(9)

function printRow(name: string, [ours = 0, floor]: readonly (number | undefined)[]): void {
  const figures = floor === undefined ? [ours] : [ours, floor, ours - floor]
  console.log(`${figures.map(figure).join('')}  ${name}`)
}

async function main(): Promise<void> {
  const contenders = await startContenders()
  const rounds = await compete(contenders, plan)
  const totals = rounds.map(each => medianOf(each.map(cpuOfNodes)))
  const columns: [Column, Column][] = []
  for (const [i, contender] of contenders.entries()) {
    const own = rounds[i] ?? []
    const { leader = 0, follower = 0 } = cpuOf(own)
    const rate = Math.round(medianOf(perSecond(own)))
    console.log(
      `${contender.name}: ${rate}/s, leader ${figure(leader)}, follower ${figure(follower)}`,
    )
    columns.push(await profile(contender, totals[i] ?? 0))
  }
  console.log(`     ours${contenders.length > 1 ? '    floor    above' : ''}  us for a command`)
  for (const part of PARTS)
    printRow(
      part,
      columns.map(([parts]) => parts.get(part) ?? 0),
    )
  printRow('all', totals)
  if (!flags.functions) return
  const functions = [...(columns[0]?.[1] ?? [])].sort(([, a], [, b]) => b - a)
  for (const [name, us] of functions.slice(0, FUNCTIONS_SHOWN)) printRow(name, [us])
}

// Node.js writes a log of its own into the working directory when it names functions.
process.chdir(directory)
try {
  await main()
} finally {
  await stopAll()
  rmSync(directory, { recursive: true, force: true })
}
