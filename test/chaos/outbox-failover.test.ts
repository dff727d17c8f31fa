// Writers fill two outboxes while PostgreSQL fails over, its pooler pauses, connections go silent and rows stay locked.
//
// SLOTCAST_SEED decides the order and the variants of the events.

import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '../../src/client/index.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { drained, startRelay, WAIT_MS } from '../integration/outbox/relays.ts'
import { Prng } from '../sim/prng.ts'
import { IS_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { ROUTES, type Route, Site } from './outbox-site.ts'
import { checkJobs, LEDGER, queuesOf, Writer } from './outbox-writer.ts'

const { SLOTCAST_SEED: SEED = String(randomInt(2 ** 32)) } = process.env
const ROUNDS = IS_FULL ? 5 : 1
const WRITERS_EACH = 3
const RELAYS_EACH = 2
const BACKENDS_EACH_MAX = 2
const RECOVERY_MS = 15_000
/** The longest pause outlasts the time after which a relay gives up a connection. */
const PAUSES_MS = IS_FULL ? [1_000, 4_000, 13_000] : [1_000, 2_000]

type Event = readonly [name: string, happen: () => Promise<void> | void]
type Relay = Awaited<ReturnType<typeof startRelay>> & { readonly route: Route }

/** A round swaps the servers twice, so it ends with the primary that it began with. */
function roundOf(site: Site, random: Prng): Event[] {
  const pauseMs = random.pick(PAUSES_MS)
  return random.shuffle<Event>([
    random.pick<Event>([
      ['the primary is killed', () => site.failOver()],
      ['the standby is promoted beside the primary', () => site.promoteTooEarly()],
    ]),
    random.pick<Event>([
      ['a switchover', () => site.switchOver()],
      ['a switchover behind the paused pooler', () => site.whilePaused(() => site.switchOver())],
    ]),
    [`the pooler pauses for ${pauseMs} ms`, () => site.whilePaused(() => sleep(pauseMs))],
    ['the connections go silent', () => site.silence()],
    ['rows are locked', () => site.lockRows()],
  ])
}

/** Waits for a fresh row's job, and until only locked rows are left from before it. @returns the milliseconds */
async function flows(site: Site, client: Client, route: Route): Promise<number> {
  const since = performance.now()
  const leftMs = (): number => Math.round(since + RECOVERY_MS - performance.now())
  const queue = `${route}-fresh`
  const before = Number(await client.command('XLEN', queue))
  const [fresh] = await site.primary.sql(
    `INSERT INTO ${route} (queue, data) VALUES ('${queue}', '0') RETURNING position`,
  )
  const isJob = async () => (await client.command('XLEN', queue)) === before + 1
  await until(isJob, `a fresh row of ${route} becomes one job`, leftMs(), 50)
  assert.ok(leftMs() > 0, `the job of ${route} was only seen after ${RECOVERY_MS - leftMs()} ms`)
  const older = `SELECT FROM ${route} WHERE position <= $1 AND position <> ALL($2) LIMIT 1`
  const values = [fresh?.['position'], site.lockedIn(route)]
  const areGone = async () => (await site.primary.sql(older, values)).length === 0
  await until(areGone, `the older rows of ${route} are deleted`, leftMs(), 200)
  return Math.round(performance.now() - since)
}

/** Waits until one relay is active, and no backend waits for a lock, is one too many, or has a transaction from before. */
async function settles(site: Site, relays: readonly Relay[], route: Route, since: Date) {
  let seen = {}
  const isSettled = async (): Promise<boolean> => {
    const own = relays.filter(relay => relay.route === route)
    const active = await Promise.all(own.map(relay => relay.metric('active')))
    // The pooler keeps idle backends by its own rules.
    const backends = await site.primary.sql(
      `SELECT state, wait_event, query, wait_event_type = 'Lock' OR xact_start < $2 AS is_stuck
      FROM pg_stat_activity WHERE application_name = $1 AND (state <> 'idle' OR $3 AND backend_start > $4)`,
      [route, since, route === 'direct', site.silencedAt],
    )
    seen = { active, backends }
    return (
      active.filter(Boolean).length === 1 &&
      backends.length <= RELAYS_EACH * BACKENDS_EACH_MAX &&
      !backends.some(backend => backend['is_stuck'])
    )
  }
  const leftMs = since.getTime() + RECOVERY_MS - Date.now()
  await until(isSettled, `the relays of ${route} settle`, leftMs, 200).catch(error =>
    assert.fail(`${error.message}: ${JSON.stringify(seen, null, 1)}`),
  )
}

async function startRelays(site: Site, seeds: string[], resources: AsyncDisposableStack) {
  const relays: Relay[] = []
  for (let i = 0; i < RELAYS_EACH; i += 1)
    for (const route of ROUTES) {
      const relay = resources.use(await startRelay(site.relayUrl(route), seeds, route))
      relays.push(Object.assign(relay, { route }))
    }
  return relays
}

test(`each committed row becomes one job, in order, through the database's troubles (seed ${SEED})`, async t => {
  await using resources = new AsyncDisposableStack()
  const cluster = resources.use(await startCluster({ timeoutMs: WAIT_MS }))
  const site = await Site.start(resources)
  await site.primary.sql(LEDGER)
  const client = await cluster.connect({ deadlineMs: WAIT_MS })
  for (const route of ROUTES) await client.queue(queuesOf(route)[1], { partitions: 4 }).describe()
  const relays = await startRelays(site, cluster.seeds, resources)
  const writers = ROUTES.flatMap(route =>
    Array.from({ length: WRITERS_EACH }, (_, i) => new Writer(site, route, i)),
  )
  const ending = new AbortController()
  let events = 0

  async function suffer([name, happen]: Event): Promise<void> {
    const before = writers.map(({ committed }) => committed.length)
    const isBusy = () =>
      writers.every(({ committed }, i) => committed.length > (before[i] ?? 0) + 5)
    await until(isBusy, 'all writers commit', WAIT_MS)
    t.diagnostic(name)
    await happen()
    events += 1
    const since = new Date()
    const times = await Promise.all(ROUTES.map(route => flows(site, client, route)))
    t.diagnostic(
      `  rows flow after ${ROUTES.map((route, i) => `${times[i]} ms (${route})`).join(' and ')}`,
    )
    await Promise.all(ROUTES.map(route => settles(site, relays, route, since)))
  }

  async function sufferAll(): Promise<void> {
    const random = new Prng(SEED)
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const event of roundOf(site, random)) await suffer(event)
      await suffer(['the rows are unlocked', () => site.unlockRows()])
    }
    ending.abort()
  }

  try {
    await Promise.all([sufferAll(), ...writers.map(writer => writer.run(ending.signal, t.signal))])
    for (const route of ROUTES) {
      await drained(site.primary, route)
      assert.deepEqual(await site.primary.sql(`SELECT error FROM ${route}`), [])
      await checkJobs(client, route, writers)
      assert.equal(await client.command('XLEN', `${route}-fresh`), events)
    }
  } catch (error) {
    for (const { route, output } of relays)
      t.diagnostic(`a relay of ${route}:\n${output.slice(-3_000)}`)
    throw error
  }
  const count = writers.reduce((sum, { committed }) => sum + committed.length, 0)
  assert.deepEqual(await site.primary.sql('SELECT count(*)::int FROM ledger'), [{ count }])
  t.diagnostic(`${count} transactions`)
})
