// What every client promises, proved of all at once: the program of each language appends to streams of all shards and
// consumes them, publishes on channels of all shards and listens to them, while a leader is killed. The full run
// also pauses one, and stops one.
//
// SLOTCAST_CONTRACT_KILLS and SLOTCAST_CONTRACT_RATE (entries a second) make it large, SLOTCAST_CONTRACT_ONLY names
// one language.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../chaos/cluster.ts'
import { Connection, type Plain, Refused } from '../../chaos/connection.ts'
import { LOGIN, withUser } from '../../support/application-user.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { variants } from '../../support/full.ts'
import { checkTlsWasUsed } from '../../support/tls-clients.ts'
import { checkChannels, checkStreams } from './check.ts'
import { type Fault, KILLED, PAUSED, STOPPED } from './fault.ts'
import type { Language } from './languages/language.ts'
import { chosenLanguages } from './languages.ts'
import { checkLeases } from './leases.ts'
import { namesOfShards } from './names.ts'
import { Program } from './program.ts'

const { SLOTCAST_CONTRACT_KILLS: KILLS_WANTED = '1', SLOTCAST_CONTRACT_RATE: RATE_WANTED = '50' } =
  process.env
const RATE = Number(RATE_WANTED)
const FAULTS: readonly Fault[] = [
  ...Array.from({ length: Number(KILLS_WANTED) }, () => KILLED),
  ...variants([PAUSED, STOPPED], 0),
]
/** Of each, streams and channels. */
const NAMES_A_SHARD = 2
const GROUP = 'contract'
/** How much must go on after a fault, of each stream and of each channel. */
const ENTRIES_MORE = 5
const MESSAGES_MORE = 2
/** Between two faults: all is well again, and the load goes on. */
const REST_MS = 1_000
/** How soon everything must go on after a fault: an election and two heartbeats take less than 5 s. */
const RECOVERY_MS_MAX = 20_000
/** A node that came back is given its shards again once it was up for 3 s, one shard a second. */
const HOME_MS_MAX = 30_000
/** Long enough for every program to write to a shard. */
const HOLD_MS = 500
/** A client gives up a node that holds its writes for 2 s. It then goes to the new leader without a redirect. */
const HELD_MS_MAX = 1_800
const HANDOVERS_MAX = 5
const DRAIN_MS_MAX = 60_000
const MESSAGE_MS_MAX = 5_000
/** It includes building the programs. */
const SCENARIO_MS_MAX = 480_000 + FAULTS.length * 60_000

const CERTIFICATES = await makeCertificates()
// The programs read them.
Object.assign(process.env, { SLOTCAST_CACERT: CERTIFICATES.ca }, LOGIN)

test('every client gets on while leaders fail', {
  timeout: SCENARIO_MS_MAX,
}, async t => {
  const languages = chosenLanguages(t)
  for (const language of languages) language.build()
  await LocalCluster.run({ tls: CERTIFICATES }, async cluster => {
    const programs: Program[] = []
    try {
      await withUser(cluster, async () => {
        // A start takes CPU time, the JVM's most of all. So the programs start one at a time, and Java's first.
        for (const language of languages.toReversed()) {
          programs.push(await start(cluster, language))
          await moveOn(programs.slice(-1), 'work on everything')
        }
        await scenario(cluster, programs, line => t.diagnostic(line))
      })
    } finally {
      for (const program of programs) program.kill()
    }
    await checkTlsWasUsed(cluster)
  })
})

async function start(cluster: LocalCluster, { name, command }: Language): Promise<Program> {
  const streams = await namesOfShards(cluster, `${name}-stream`, NAMES_A_SHARD)
  const channels = await namesOfShards(cluster, `${name}-channel`, NAMES_A_SHARD)
  const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number)).join(',')
  const args = [addresses, streams.join(','), channels.join(','), GROUP, String(RATE)]
  return new Program(name, [...command, ...args], streams, channels)
}

async function scenario(
  cluster: LocalCluster,
  programs: readonly Program[],
  note: (line: string) => void,
): Promise<void> {
  await Promise.all(programs.map(program => checkLeases(cluster, program, GROUP, RECOVERY_MS_MAX)))
  const since = performance.now()
  const keys = await namesOfShards(cluster, 'key', 1)
  for (const [i, fault] of FAULTS.entries()) {
    note(await happen(cluster, programs, fault, keys[i % keys.length] ?? ''))
    await sleep(REST_MS)
  }
  await redirectAll(cluster, programs, keys[0] ?? '')
  for (const program of programs) program.say('stop')
  const seconds = (performance.now() - since) / 1_000
  for (const program of programs) {
    await program.until('the end of appending', DRAIN_MS_MAX, () => program.hasStopped)
    await checkChannels(program, MESSAGE_MS_MAX)
    await checkStreams(cluster, program, GROUP, DRAIN_MS_MAX)
    await program.ends(DRAIN_MS_MAX)
    assert.deepEqual(program.faults, [])
    assert.ok((program.redirects ?? 0) > 0, `${program.name} followed redirects`)
    note(`${program.name}: ${summary(program, seconds)}`)
  }
}

async function moveOn(programs: readonly Program[], what: string): Promise<void> {
  await Promise.all(programs.map(each => each.until(what, RECOVERY_MS_MAX, movedOn(each))))
}

/** A fault of the leader of `key`, until it leads again: then another has stepped down for it, and lives. */
async function happen(
  cluster: LocalCluster,
  programs: readonly Program[],
  fault: Fault,
  key: string,
): Promise<string> {
  // Only a shard's home leads it again after a fault.
  await cluster.awaitHome()
  const number = await cluster.leaderOf(key)
  const node = cluster.node(number)
  const what = `n${number} ${fault.name}`
  const since = performance.now()
  await fault.strike(node)
  await moveOn(programs, `${what}: everything goes on`).finally(() => fault.heal(node))
  const wentOnMs = performance.now() - since
  await cluster.awaitReady([number])
  await awaitLeader(cluster, key, number)
  const back = performance.now()
  await moveOn(programs, `${what}: all goes on when it is back`)
  const backMs = performance.now() - back
  return `${what}: all went on ${Math.round(wentOnMs)} ms later, and ${Math.round(backMs)} ms after it led again`
}

/** Redirects even a program that watches the map, and so learns of most new leaders before it writes to an old one. */
async function redirectAll(
  cluster: LocalCluster,
  programs: readonly Program[],
  key: string,
): Promise<void> {
  for (let handovers = 0; handovers < HANDOVERS_MAX; handovers += 1) {
    const heldMs = await handOverHeldWrites(cluster, key)
    await moveOn(programs, 'everything goes on at the new leader')
    if (heldMs < HELD_MS_MAX) return
  }
  assert.fail(`each of ${HANDOVERS_MAX} handovers held the writes for more than ${HELD_MS_MAX} ms`)
}

/**
 * Moves the first shard, which has `key`, while its leader holds the writes of all programs.
 *
 * @returns for how many milliseconds the writes were held
 */
async function handOverHeldWrites(cluster: LocalCluster, key: string): Promise<number> {
  const leader = await cluster.leaderOf(key)
  const heir = (leader % cluster.nodes.length) + 1
  const atLeader = await Connection.open(cluster.respPort(leader))
  const atHeir = await Connection.open(cluster.respPort(heir))
  const pause = ['CLIENT', 'PAUSE', String(HOME_MS_MAX), 'WRITE']
  const since = performance.now()
  assert.equal(await atLeader.ask(pause, HOME_MS_MAX), 'OK')
  await sleep(HOLD_MS)
  await atHeir.ask(['SLOTCAST', 'TRANSFER', '1', `n${heir}`], HOME_MS_MAX)
  // A node that does not know its successor yet would answer CLUSTERDOWN.
  while (!isMoved(await atLeader.ask(['EXISTS', key], HOME_MS_MAX))) {
    assert.ok(performance.now() - since < HOME_MS_MAX, `n${leader} does not give up ${key}`)
    await sleep(50)
  }
  assert.equal(await atLeader.ask(['CLIENT', 'UNPAUSE'], HOME_MS_MAX), 'OK')
  atLeader.close()
  atHeir.close()
  return performance.now() - since
}

function isMoved(reply: Plain): boolean {
  return reply instanceof Refused && reply.word === 'MOVED'
}

async function awaitLeader(cluster: LocalCluster, key: string, number: number): Promise<void> {
  const end = performance.now() + HOME_MS_MAX
  while ((await cluster.leaderOf(key)) !== number) {
    if (performance.now() > end) throw new Error(`n${number} does not lead ${key}`)
    await sleep(50)
  }
}

/** Holds once every stream has entries that were appended and processed from now on, every channel messages. */
function movedOn(program: Program): () => boolean {
  const streams = [...program.streams.values()].map(scenario => {
    const [appended, processed] = [scenario.appended.size, scenario.processed.size]
    return () =>
      scenario.appended.size >= appended + ENTRIES_MORE &&
      scenario.processed.size >= processed + ENTRIES_MORE
  })
  const channels = [...program.channels.values()].map(scenario => {
    const heard = scenario.heard
    return () => scenario.heard >= heard + MESSAGES_MORE
  })
  return () => [...streams, ...channels].every(hasMore => hasMore())
}

function summary(program: Program, seconds: number): string {
  const streams = [...program.streams.values()]
  const channels = [...program.channels.values()]
  const sum = (numbers: readonly number[]) => numbers.reduce((total, number) => total + number, 0)
  const appended = sum(streams.map(scenario => scenario.appended.size))
  return [
    `${appended} entries (${Math.round(appended / seconds)} a second)`,
    `${sum(streams.map(scenario => sum([...scenario.processed.values()]) - scenario.processed.size))} came again`,
    `${sum(channels.map(scenario => scenario.heard))} messages`,
    `${sum(channels.map(scenario => scenario.missed))} missed`,
    `${sum(channels.map(scenario => scenario.subscriptions))} subscriptions to ${channels.length} channels`,
    `${program.redirects} redirects`,
  ].join(', ')
}
