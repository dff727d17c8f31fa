// `slotcast migrate` from a real Redis into three nodes: the speed of an import, the lag of following, and the pause of
// a cut-over.

import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { FollowerLink } from '../src/migrate/follow/link.ts'
import { RespClient } from '../src/migrate/source/resp-client.ts'
import { PROGRAM } from '../test/support/program.ts'
import { type Context, startCluster, VALUE_BYTES } from './bench-context.ts'
import type { Cluster } from './cluster.ts'
import { command, fillBy, Pipe } from './pipe.ts'
import { pause, peakMiBOf, Service } from './processes.ts'
import { hasRedis, RedisServer } from './redis.ts'
import { type Bound, least, makeRow, most } from './report.ts'

const MIB = 1024 * 1024
const STREAMS = 12
const WRITES_A_SECOND = 20_000
const CHANGED_KEYS = 10_000
const TICK_MS = 10
const START_SECONDS = 60
const LOOP_DELAY = 'nodejs_eventloop_lag_max_seconds'

type Figure = readonly [what: string, unit: string, value: number, bound: Bound]
type Sides = {
  readonly redis: RedisServer
  readonly pipe: Pipe
  readonly cluster: Cluster
  readonly directory: string
}
type Measure = (sides: Sides, context: Context) => Promise<readonly Figure[]>

export async function migratePhase(context: Context): Promise<void> {
  if (!hasRedis()) return context.skip('redis-server is not installed')
  for (const measure of [importKeys, importStreams, followAndCutOver]) {
    context.say(measure.name)
    const rounds: (readonly Figure[])[] = []
    for (let round = 0; round < context.plan.rounds; round += 1)
      rounds.push(await onFreshSides(context, `${measure.name}-${round}`, measure))
    for (const [i, [what, unit, , bound]] of (rounds[0] ?? []).entries()) {
      const ours = rounds.map(figures => figures[i]?.[2] ?? Number.NaN)
      context.row(makeRow({ phase: 'migrate', what, unit, ours, judged: ours, bound }))
    }
  }
}

async function onFreshSides(
  context: Context,
  name: string,
  measure: Measure,
): Promise<readonly Figure[]> {
  const cluster = await startCluster(context, name)
  const directory = cluster.dataDir
  const redis = await RedisServer.start(['--dir', directory, '--repl-diskless-sync-delay', '0'])
  const pipe = await Pipe.open(redis.port)
  try {
    return await measure({ redis, pipe, cluster, directory }, context)
  } finally {
    pipe.close()
    await Promise.all([redis.stop(), cluster.stop()])
    rmSync(directory, { recursive: true, force: true })
  }
}

function startTool({ cluster }: Sides, args: readonly string[]): Service {
  return new Service('migrate', process.execPath, [
    PROGRAM,
    'migrate',
    ...args,
    '--address',
    cluster.grpcAddress(1),
  ])
}

async function succeeded(tool: Service): Promise<string> {
  if ((await tool.ended) !== 0) throw new Error(`slotcast migrate has failed:\n${tool.output}`)
  return tool.output
}

/** Imports what Redis has. @param amount of that, in `unit` without the `/s` */
async function importAll(
  sides: Sides,
  what: string,
  amount: number,
  unit: string,
  goal: number,
): Promise<Figure[]> {
  await sides.pipe.ask('SAVE')
  await sides.cluster.metric(LOOP_DELAY)
  const from = performance.now()
  const tool = startTool(sides, ['import', join(sides.directory, 'dump.rdb')])
  const peakMiB = await peakMiBOf(tool)
  await succeeded(tool)
  const seconds = (performance.now() - from) / 1000
  const stallMs = (await sides.cluster.metric(LOOP_DELAY)).reduce((a, b) => Math.max(a, b)) * 1000
  return [
    [`import of ${what}, with the check`, unit, amount / seconds, least(goal)],
    [`${what}: memory of the tool`, 'MiB', peakMiB, most(256)],
    [`${what}: longest stall of a node`, 'ms', stallMs, most(50)],
  ]
}

async function importKeys(sides: Sides, { entries }: Context): Promise<Figure[]> {
  await fillBy(sides.pipe, 0, entries, i => command('SET', `key:${i}`, `value:${i}`))
  return importAll(sides, 'small keys', entries, '/s', 50_000)
}

async function importStreams(sides: Sides, { entries }: Context): Promise<Figure[]> {
  const value = (): string => randomBytes(VALUE_BYTES / 2).toString('hex')
  await fillBy(sides.pipe, 0, entries, i =>
    command('XADD', `stream:${i % STREAMS}`, '*', 'v', value()),
  )
  return importAll(sides, 'streams', (entries * VALUE_BYTES) / MIB, 'MiB/s', 15)
}

async function followAndCutOver(sides: Sides, { plan }: Context): Promise<Figure[]> {
  const workDir = join(sides.directory, 'move')
  const tool = (name: string, more: readonly string[] = []) =>
    startTool(sides, [name, '--work-dir', workDir, ...more])
  const follower = tool('follow', ['--from', `redis://127.0.0.1:${sides.redis.port}`])
  await follower.until(() => follower.output.includes('following'), START_SECONDS)
  const link = await FollowerLink.open(workDir)
  const writer = new PacedWriter(sides.pipe)
  try {
    await pause(plan.warmUpSeconds * 1000)
    const lags = await sampleLag(sides, link, plan.seconds)
    await succeeded(tool('verify'))
    const pausedMs = Number(
      /"pausedMs": (\d+)/.exec(await succeeded(tool('cutover', ['--json'])))?.[1],
    )
    const p99 = lags.sort((a, b) => a - b)[Math.floor(lags.length * 0.99)] ?? Number.NaN
    return [
      [`p99 of the lag at ${WRITES_A_SECOND} writes a second`, 'ms', p99, most(1000)],
      [`pause of a cut-over, with ${CHANGED_KEYS} keys changing`, 'ms', pausedMs, most(2000)],
    ]
  } finally {
    writer.isOn = false
    link.close()
    await follower.stop()
  }
}

/** How long the target takes to have the offset that Redis has at a moment, in ms, again and again. */
async function sampleLag({ redis }: Sides, link: FollowerLink, seconds: number): Promise<number[]> {
  const client = await RespClient.open(`127.0.0.1:${redis.port}`)
  const lags: number[] = []
  for (const end = performance.now() + seconds * 1000; performance.now() < end;) {
    const offset = Number((await client.info('replication')).get('master_repl_offset'))
    const from = performance.now()
    while (((await link.status()).primaries[0]?.committed ?? 0) < offset) await pause(TICK_MS)
    lags.push(performance.now() - from)
  }
  client.close()
  return lags
}

/** Sets CHANGED_KEYS keys in turn, until Redis refuses that. */
class PacedWriter {
  isOn = true

  constructor(pipe: Pipe) {
    this.#run(pipe).catch(() => {})
  }

  async #run(pipe: Pipe): Promise<void> {
    const from = performance.now()
    for (let sent = 0; this.isOn; await pause(TICK_MS)) {
      const due = Math.floor(((performance.now() - from) * WRITES_A_SECOND) / 1000)
      await fillBy(pipe, sent, due, i => command('SET', `key:${i % CHANGED_KEYS}`, i))
      sent = due
    }
  }
}
