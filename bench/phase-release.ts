// This build beside the last release, in alternating rounds. Each has its own nodes and its own libraries.
//
// Both run with the packages of this build.

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Client, connect } from '../src/client/index.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { earlierBuild, LAST_RELEASE, programIn } from '../test/support/earlier-build.ts'
import { type Context, xaddContender } from './bench-context.ts'
import { AS_STARTED, Cluster } from './cluster.ts'
import { type Contender, compete, cpuOf, cpuOfNodes, perSecond, type Round } from './contender.ts'
import { failoverMs } from './failover.ts'
import { appendBy, appendsContender, LANGUAGES, startAppends } from './libraries/appends.ts'
import { flowsPhase } from './phase-flows.ts'
import { languageOf, RACES, type Race, whenCalm } from './phase-kafka.ts'
import { hasRedis } from './redis.ts'
import { least, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

/** Connections, and commands in flight on each. */
const SHAPES = [
  [1, 1],
  [50, 1],
  [50, 16],
  [50, 64],
] as const
/** A smaller difference is within the swings of a machine. */
const SLOWER_MAX = 1.15
/** The difference is small beside the swings of a machine, so the rounds are cut into short ones. */
const PARTS = 3
/** This row warms up so many times as long, because V8 compiles slowly at a few hundred appends a second. */
const APPEND_WARM_UPS = 4
const KEY = 'bench-release'
const ROOT = join(import.meta.dirname, '..')

/** A build, by the directory that has its `src`, and its nodes. */
type Side = { readonly root: string; readonly cluster: Cluster }
type Comparison = (context: Context, sides: readonly Side[]) => Promise<void>

/** These rows share their clusters. */
const PAIRS: Readonly<Record<string, Comparison>> = {
  xadd,
  append,
  ...Object.fromEntries(Object.entries(RACES).map(([name, race]) => [name, asBesideKafka(race)])),
}
export const RELEASE_ROWS = [...Object.keys(PAIRS), 'failover', 'flows']

export async function releasePhase(context: Context): Promise<void> {
  const release = earlierBuild(LAST_RELEASE)
  if (release === null) return context.skip('it needs the history of git')
  const rows = context.releaseRows
  const pairs = Object.entries(PAIRS).filter(([name]) => rows.includes(name))
  const sides: Side[] = []
  for (const root of pairs.length > 0 ? [ROOT, release] : []) {
    const directory = join(context.directory, `release-${sides.length}`)
    sides.push({ root, cluster: await Cluster.start(directory, { main: programIn(root) }) })
  }
  for (const [, compare] of pairs) await compare(context, sides)
  for (const { cluster } of sides) await cluster.stop()
  if (rows.includes('failover')) await failover(context, release)
  if (rows.includes('flows'))
    await flowsPhase({
      ...context,
      directory: join(context.directory, 'release-flows'),
      flows: { ...context.flows, peers: [], baseline: programIn(release) },
      row: row => context.row({ ...row, phase: 'release' }),
    })
}

function inParts({ plan }: Context, contenders: readonly Contender[]): Promise<Round[][]> {
  return compete(contenders, {
    ...plan,
    rounds: plan.rounds * PARTS,
    seconds: plan.seconds / PARTS,
  })
}

async function xadd(context: Context, sides: readonly Side[]): Promise<void> {
  if (!hasRedis()) return context.skip('redis-benchmark is not installed')
  for (const [clients, pipeline] of SHAPES) {
    const what = `XADD ${clients} x ${pipeline}, CPU of three nodes`
    context.say(what)
    const contenders = await Promise.all(
      sides.map(({ cluster }) => xaddContender(cluster, `${KEY}-xadd`, clients, pipeline)),
    )
    const [own = [], other = []] = await inParts(context, contenders)
    const rate = medianOf(ratios(perSecond(own), perSecond(other)))
    context.row(
      makeRow({
        phase: 'release',
        what,
        unit: 'us',
        ours: own.map(cpuOfNodes),
        peer: other.map(cpuOfNodes),
        judged: ratios(own.map(cpuOfNodes), other.map(cpuOfNodes)),
        bound: most(SLOWER_MAX),
        cpu: cpuOf(own),
        note: `${rate.toFixed(2)} of the rate of ${LAST_RELEASE.name}`,
      }),
    )
  }
}

export async function clientOf(root: string, addresses: string): Promise<Client> {
  const library: { connect: typeof connect } = await import(
    pathToFileURL(join(root, 'src/client/index.ts')).href
  )
  return library.connect(addresses)
}

async function append(context: Context, sides: readonly Side[]): Promise<void> {
  await using clients = new AsyncDisposableStack()
  const contenders: Contender[] = []
  for (const { root, cluster } of sides) {
    const client = clients.adopt(await clientOf(root, cluster.grpcAddress(1)), each => each.close())
    contenders.push(await appendsContender(cluster, KEY, time => appendBy(client, KEY, 1, time)))
  }
  const plan = { ...context.plan, warmUpSeconds: context.plan.warmUpSeconds * APPEND_WARM_UPS }
  const rounds = await inParts({ ...context, plan }, contenders)
  reportRates(context, 'one append at a time from TypeScript', rounds, 1 / SLOWER_MAX)
}

/** The load of a row of the phase `kafka`. */
function asBesideKafka(race: Race): Comparison {
  const { what, ours, gain = 1 / SLOWER_MAX } = race
  const language = languageOf(race)
  return async (context, sides) => {
    const missing = language && LANGUAGES[language].missing()
    if (missing) return context.skip(missing)
    context.say(what)
    await using programs = new AsyncDisposableStack()
    const pids = sides.flatMap(({ cluster }) => cluster.pids())
    const contenders: Contender[] = []
    for (const { root, cluster } of sides) {
      const earlier = root === ROOT ? undefined : root
      if (typeof ours === 'string') {
        const driver = programs.use(startAppends(ours, cluster, earlier))
        contenders.push(await appendsContender(cluster, KEY, driver))
        continue
      }
      const client = await clientOf(root, cluster.grpcAddress(1))
      programs.defer(() => client.close())
      contenders.push(await ours({ cluster, client, programs, earlier }))
    }
    const calm = contenders.map(each => whenCalm(each, pids))
    reportRates(context, what, await compete(calm, context.plan), gain)
  }
}

function reportRates(context: Context, what: string, rounds: Round[][], ratioMin: number): void {
  const [own = [], other = []] = rounds
  const [ours, peer] = [perSecond(own), perSecond(other)]
  context.row(
    makeRow({
      ...{ phase: 'release', what, unit: '/s', ours, peer },
      judged: ratios(ours, peer),
      bound: least(ratioMin),
      cpu: { ...cpuOf(own), ...cpuOf(other, 'peer ') },
    }),
  )
}

async function failover(context: Context, release: string): Promise<void> {
  const withCluster = (root: string, use: (kill: () => Promise<number>) => Promise<void>) =>
    LocalCluster.run(
      { ...AS_STARTED, parent: context.directory, main: programIn(root) },
      async cluster => {
        const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
        const client = await clientOf(root, addresses.join())
        await use(() => failoverMs(cluster, client)).finally(() => client.close())
      },
    )
  const [ours, peer]: [number[], number[]] = [[], []]
  await withCluster(ROOT, killOurs =>
    withCluster(release, async killTheirs => {
      while (ours.length < context.plan.rounds * (context.isQuick ? 1 : PARTS)) {
        ours.push(await killOurs())
        peer.push(await killTheirs())
      }
    }),
  )
  const all = (times: readonly number[]): string => times.map(Math.round).join(', ')
  context.row(
    makeRow({
      phase: 'release',
      what: 'from the kill of a leader to the next append',
      ...{ unit: 'ms', ours, peer },
      // Elections take a random time, so a pair has nothing in common.
      judged: [medianOf(ours) / medianOf(peer)],
      bound: most(SLOWER_MAX),
      note: `${all(ours)} ms; ${LAST_RELEASE.name}: ${all(peer)} ms`,
    }),
  )
}
