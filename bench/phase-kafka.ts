// Our libraries beside Kafka's producer and a share group, which acknowledges single records as our groups do.
//
// Neither system is paused while the other one is measured, since it would elect within its next round. Instead, a
// round waits until both have finished what the round before left to do.

import { connect } from '../src/client/index.ts'
import { missingJava } from '../test/support/maven.ts'
import { type Context, startCluster } from './bench-context.ts'
import {
  type Contender,
  compete,
  cpuOf,
  cpuOfNodes,
  type Driven,
  perSecond,
  type Round,
} from './contender.ts'
import type { Driver } from './driver.ts'
import { KafkaCluster } from './kafka/cluster.ts'
import {
  addMany,
  CONCURRENCY,
  CREDIT,
  consumer,
  KEY,
  type Site,
  worker,
  workerIn,
} from './kafka/our-loads.ts'
import {
  APPENDS_IN_FLIGHT,
  appendBy,
  appendsCommand,
  appendsContender,
  LANGUAGES,
  type Language,
  startAppends,
} from './libraries/appends.ts'
import { workersCommand } from './libraries/workers.ts'
import { untilCalm } from './processes.ts'
import { type Bound, least, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

type KafkaLoad = 'produce' | 'share'
type KafkaState = { readonly leader: number; readonly backlog: number }
export type Race = {
  readonly what: string
  readonly peer: KafkaLoad
  /** The least ratio of the rates. */
  readonly target?: number
  /** The least ratio of the rate to that of the last release, if it must be faster. */
  readonly gain?: number
  /** The language of the worker that `ours` starts. */
  readonly workerIn?: Language
  /** A language has a program that appends. */
  readonly ours: Language | ((site: Site) => Promise<Contender>)
}

function appends({ cluster, client }: Pick<Site, 'cluster' | 'client'>): Promise<Contender> {
  return appendsContender(cluster, KEY, time => appendBy(client, KEY, APPENDS_IN_FLIGHT, time))
}

function workRaces(language: Language, name: string): Record<string, Race> {
  const common = {
    peer: 'share',
    workerIn: language,
    ...(language === 'python' && { gain: 2 }),
  } as const
  return {
    [`work-${language}`]: {
      ...common,
      what: `jobs done in ${name}`,
      ours: site => workerIn(language, site, false),
    },
    [`work-ids-${language}`]: {
      ...common,
      what: `jobs with ids done in ${name}`,
      ours: site => workerIn(language, site, true),
    },
  }
}

export const RACES: Readonly<Record<string, Race>> = {
  typescript: {
    what: 'appends from TypeScript',
    peer: 'produce',
    target: 1.2,
    ours: appends,
  },
  go: { what: 'appends from Go', peer: 'produce', target: 1.2, ours: 'go' },
  java: { what: 'appends from Java', peer: 'produce', target: 1.2, ours: 'java' },
  python: { what: 'appends from Python', peer: 'produce', ours: 'python' },
  add: { what: 'addMany', peer: 'produce', target: 0.8, ours: site => addMany(site, false) },
  'add-ids': {
    what: 'addMany with ids',
    peer: 'produce',
    target: 0.3,
    ours: site => addMany(site, true),
  },
  consume: {
    what: `consume with acks, credit ${CREDIT}`,
    peer: 'share',
    target: 1,
    ours: consumer,
  },
  work: {
    what: `jobs done, concurrency ${CONCURRENCY}`,
    peer: 'share',
    target: 0.5,
    ours: site => worker(site, false),
  },
  'work-ids': { what: 'jobs with ids done', peer: 'share', ours: site => worker(site, true) },
  ...workRaces('go', 'Go'),
  ...workRaces('java', 'Java'),
  ...workRaces('python', 'Python'),
}
/** The least rate of a row, divided by that of the row `work`. */
const SHARES_OF_WORK = {
  'work-ids': 0.5,
  'work-go': 0.9,
  'work-ids-go': 0.5,
  'work-java': 0.9,
  'work-ids-java': 0.5,
}
/** The most CPU time of the nodes for a job with an id, divided by that for a plain one. */
const IDS_CPU_MAX = 3
export const KAFKA_ROWS = Object.keys(RACES)

/** A warm-up has so many parts, whose rates show whether it was long enough. */
const WARM_UP_PARTS = 5
/** The backlog of the share group is so many times what its round is expected to read. */
const BACKLOG_SPARE = 1.3

export async function kafkaPhase(context: Context): Promise<void> {
  const missing = missingJava()
  if (missing) return context.skip(missing)
  const races = context.kafka.rows
    .map(row => RACES[row] as Race)
    .filter(race => {
      const language = languageOf(race)
      if (language === undefined) return true
      const lack = LANGUAGES[language].missing()
      if (lack) context.skip(`${language}: ${lack}`)
      // A build blocks this process, so it comes before any connection.
      else (race.workerIn ? workersCommand : appendsCommand)(language)
      return !lack
    })
  const results = new Map<Race, Round[]>()
  const cluster = await startCluster(context, 'kafka-ours')
  await using kafka = await KafkaCluster.start(context.directory)
  const peers = new Map<KafkaLoad, Contender>()
  const pids = [...cluster.pids(), ...kafka.pids()]
  const client = await connect(cluster.grpcAddress(1))
  try {
    await warmUpNodes(context, await appends({ cluster, client }))
    for (const race of races) {
      const peer = peers.get(race.peer) ?? (await warmedUp(context, kafka, race.peer))
      peers.set(race.peer, peer)
      using driver = typeof race.ours === 'string' ? startAppends(race.ours, cluster) : null
      using programs = new DisposableStack()
      const ours = await (typeof race.ours === 'string'
        ? appendsContender(cluster, KEY, driver as Driver)
        : race.ours({ cluster, client, programs }))
      const sides = [ours, peer].map(side => whenCalm(side, pids))
      const [own = [], other = []] = await compete(sides, context.kafka.plan)
      report(context, race, own, other)
      results.set(race, own)
    }
    compareRows(context, name => results.get(RACES[name] as Race))
  } finally {
    await client.close()
    await cluster.stop()
  }
}

export function languageOf({ ours, workerIn }: Race): Language | undefined {
  return typeof ours === 'string' ? ours : workerIn
}

/** Holds ids against plain jobs, and the other libraries against TypeScript. */
function compareRows(context: Context, roundsOf: (row: string) => Round[] | undefined): void {
  const compare = (row: string, base: string, unit: '/s' | 'us', bound: Bound): void => {
    const [own, other] = [roundsOf(row), roundsOf(base)]
    if (own === undefined || other === undefined) return
    const [ours = [], peer = []] = [own, other].map(rounds =>
      unit === 'us' ? rounds.map(cpuOfNodes) : perSecond(rounds),
    )
    const what = `${unit === 'us' ? 'CPU of the nodes' : 'rate'}, ${row} : ${base}`
    const judged = [medianOf(ours) / medianOf(peer)]
    context.row(makeRow({ phase: 'kafka', what, unit, ours, peer, judged, bound }))
  }
  for (const base of ['add', 'work']) compare(`${base}-ids`, base, 'us', most(IDS_CPU_MAX))
  for (const [row, share] of Object.entries(SHARES_OF_WORK))
    compare(row, 'work', '/s', least(share))
}

export function whenCalm(side: Contender, pids: readonly number[]): Contender {
  return {
    ...side,
    prepare: async seconds => {
      await side.prepare?.(seconds)
      await untilCalm(pids)
    },
  }
}

/** V8 is slow to optimize code that runs once for each commit, so our nodes warm up for as long as Kafka's. */
async function warmUpNodes({ kafka, say }: Context, side: Contender): Promise<void> {
  const seconds = Math.min(kafka.plan.seconds, kafka.warmUpSeconds / WARM_UP_PARTS)
  const rounds = Math.round(kafka.warmUpSeconds / WARM_UP_PARTS / seconds)
  const rates: number[] = []
  while (rates.length < WARM_UP_PARTS) {
    const plan = { rounds, seconds, warmUpSeconds: 0 }
    const [own = []] = await compete([{ ...side, isWarm: true }], plan)
    rates.push(Math.round(medianOf(perSecond(own))))
  }
  say(`Slotcast warms up: ${rates.join(', ')} a second`)
}

async function warmedUp(
  context: Context,
  kafka: KafkaCluster,
  load: KafkaLoad,
): Promise<Contender> {
  const { driver } = kafka
  let state = await driver.ask<KafkaState>('state')
  let rate = 0
  const side = {
    name: 'Kafka',
    isWarm: true,
    processes: () => [
      ...kafka
        .pids()
        .map((pid, i) => ({ name: i + 1 === state.leader ? 'leader' : 'follower', pid })),
      { name: 'load', pid: driver.pid },
    ],
    prepare: async (seconds: number) => {
      while (load === 'share' && state.backlog <= rate * seconds * BACKLOG_SPARE) {
        await driver.ask(`produce ${seconds / 2}`)
        state = await driver.ask('state')
      }
    },
    drive: (seconds: number) => driver.ask<Driven>(`${load} ${seconds}`),
    finish: async ({ commands, seconds }: Driven) => {
      rate = commands / seconds
      state = await driver.ask('state')
    },
    hold: () => {},
    release: () => {},
  }
  // The share group finds the servers warm, apart from its own path.
  const seconds = context.kafka.warmUpSeconds / WARM_UP_PARTS / (load === 'share' ? 2 : 1)
  const rates: number[] = []
  while (rates.length < WARM_UP_PARTS) {
    await side.prepare(seconds)
    await side.finish(await side.drive(seconds))
    rates.push(Math.round(rate))
  }
  context.say(`Kafka warms up, ${load}: ${rates.join(', ')} a second`)
  return side
}

function report(context: Context, race: Race, own: Round[], other: Round[]): void {
  const [ours, peer] = [perSecond(own), perSecond(other)]
  const pairs = ours.map((rate, i) => `${Math.round(rate)} : ${Math.round(peer[i] ?? 0)}`)
  context.say(`${race.what}: ${pairs.join(', ')}`)
  const loadCpu = (rounds: Round[]): number => cpuOf(rounds)['load'] ?? cpuOf(rounds)['driver'] ?? 0
  context.row(
    makeRow({
      phase: 'kafka',
      what: `${race.what} : ${race.peer === 'share' ? 'share group' : 'producer'}`,
      ...{ unit: '/s', ours, peer, judged: ratios(ours, peer) },
      ...(race.target !== undefined && { bound: least(race.target) }),
      cpu: {
        servers: medianOf(own.map(cpuOfNodes)),
        load: loadCpu(own),
        'peer servers': medianOf(other.map(cpuOfNodes)),
        'peer load': loadCpu(other),
      },
    }),
  )
}
