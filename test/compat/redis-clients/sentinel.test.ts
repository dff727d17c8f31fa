// The Sentinel modes of eight clients on one cluster without slots, with TLS and a login, while its leader changes.
//
// Each program keeps a writer, a blocked reader and a subscriber at work. For each line of its input it shows that all
// three are served, and that a replica reads what was written. The clients are told nothing about the change.
// The first five show the application's login at the Sentinel port, the others that port's own password.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster, SENTINEL_PORT_OFFSET } from '../../chaos/cluster.ts'
import { askAt, Connection, listOf } from '../../chaos/connection.ts'
import { LOGIN, withUser } from '../../support/application-user.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { missingGo } from '../../support/go.ts'
import { buildMaven, missingMaven } from '../../support/maven.ts'
import { until } from '../../support/until.ts'
import { binaryPath, has, programPath, type RedisClient, run } from './client.ts'
import { Program } from './program.ts'
import { redisPy } from './redis-py.ts'

const STEP_MS_MAX = 90_000
const GO = programPath('go-redis')
const GO_BINARY = binaryPath('go-redis-sentinel')
const JEDIS = programPath('jedis')
const LETTUCE = programPath('lettuce')
const REDIS_RS = programPath('redis-rs')
const REDIS_RS_TARGET = binaryPath('redis-rs')
const SENTINEL_PASSWORD = 'only-for-sentinels'
/** This client is given the data ports as its Sentinels. */
const AT_DATA_PORTS = 'node-redis-at-data-ports'

function inNode(name: string): RedisClient {
  const command = [process.execPath, programPath('sentinel.ts')]
  return { name, missing: () => false, build() {}, command }
}

const CLIENTS: readonly RedisClient[] = [
  inNode('ioredis'),
  inNode('node-redis'),
  inNode(AT_DATA_PORTS),
  redisPy('redis_py_sentinel.py'),
  {
    name: 'go-redis',
    missing: () => missingGo(GO),
    build: () => run(GO, 'go', 'build', '-o', GO_BINARY, './sentinel'),
    command: [GO_BINARY],
  },
  {
    name: 'jedis',
    missing: () => ONLY_FULL || missingMaven(JEDIS),
    build: () => buildMaven(JEDIS),
    command: ['java', '-XX:TieredStopAtLevel=1', '-cp', `${JEDIS}/target/program.jar`, 'Sentinel'],
  },
  {
    name: 'lettuce',
    missing: () => ONLY_FULL || missingMaven(LETTUCE),
    build: () => buildMaven(LETTUCE),
    command: ['java', '-XX:TieredStopAtLevel=1', '-jar', `${LETTUCE}/target/program.jar`],
  },
  {
    name: 'redis-rs',
    missing: () =>
      ONLY_FULL ||
      (!has('cargo', 'fetch', '--locked', '--manifest-path', `${REDIS_RS}/Cargo.toml`) &&
        'there is no cargo, or it does not get the crates'),
    build: () => run(REDIS_RS, 'cargo', 'build', '--locked', '--target-dir', REDIS_RS_TARGET),
    command: [`${REDIS_RS_TARGET}/debug/redis-rs-sentinel`],
  },
  {
    name: 'phpredis',
    missing: () => !has('php', '--ri', 'redis') && 'there is no php with the extension redis',
    build() {},
    command: ['php', programPath('phpredis_sentinel.php')],
  },
]

function sentinelsOf(cluster: LocalCluster, name: string): string {
  const portOf = (node: number): number =>
    name === AT_DATA_PORTS ? cluster.respPort(node) : cluster.sentinelPort(node)
  return cluster.nodes.map(({ number }) => `127.0.0.1:${portOf(number)}`).join()
}

/** The node that calls itself the leader, without `but`. Waits until there is one. */
async function leaderOf(cluster: LocalCluster, but = 0): Promise<number> {
  let leader = 0
  const isFound = async (): Promise<boolean> => {
    for (const { number } of cluster.nodes.filter(node => node.number !== but)) {
      const role = await askAt(cluster.respPort(number), ['ROLE']).catch(() => null)
      if (listOf(role)[0] === 'master') leader = number
    }
    return leader !== 0
  }
  await until(isFound, 'a leader', STEP_MS_MAX, 50)
  return leader
}

/** Each ends when another node leads. */
const CHANGES: Record<string, (cluster: LocalCluster, leader: number) => Promise<unknown>> = {
  async killed(cluster, leader) {
    await cluster.node(leader).kill()
    await leaderOf(cluster, leader)
    cluster.node(leader).start()
  },
  async paused(cluster, leader) {
    cluster.node(leader).signal('SIGSTOP')
    await leaderOf(cluster, leader)
    cluster.node(leader).signal('SIGCONT')
  },
  async failover(cluster, leader) {
    const failover = ['SENTINEL', 'FAILOVER', 'mymaster']
    const isTaken = async () =>
      (await askAt(cluster.respPort(leader), failover).catch(() => null)) === 'OK'
    await until(isTaken, 'the failover begins', STEP_MS_MAX, 200)
    await leaderOf(cluster, leader)
  },
}

/** The writer has appended 1, 2, 3 and so on, and has sent a number again until it was acknowledged. */
async function checkLog(cluster: LocalCluster, name: string): Promise<void> {
  let log: readonly unknown[] = []
  let acknowledged = 0
  const isRead = async (): Promise<boolean> => {
    const ask = (...args: string[]) => askAt(cluster.respPort(1), args).catch(() => null)
    acknowledged = Number(await ask('GET', `${name}:acknowledged`))
    log = listOf(await ask('LRANGE', `${name}:log`, '0', '-1'))
    return acknowledged > 0 && log.length > 0
  }
  await until(isRead, `the log of ${name}`, STEP_MS_MAX, 50)
  const expected = Array.from({ length: acknowledged }, (_, i) => `${i + 1}`)
  assert.deepEqual([...new Set(log)].slice(0, acknowledged), expected, name)
}

/** Lettuce listens at every Sentinel. Version 6 subscribes to the pattern `*`, as `older` does here. */
async function checkLettuceHearsNoApplication(cluster: LocalCluster): Promise<void> {
  for (const { number } of cluster.nodes) {
    const sentinel = await Connection.open(cluster.sentinelPort(number))
    const older = await Connection.open(cluster.sentinelPort(number))
    const data = await Connection.open(cluster.respPort(number))
    await sentinel.ask(['AUTH', SENTINEL_PASSWORD])
    await older.ask(['AUTH', SENTINEL_PASSWORD])
    await older.ask(['CLIENT', 'SETNAME', 'older'])
    await older.ask(['PSUBSCRIBE', '*'])
    await data.ask(['AUTH', LOGIN.SLOTCAST_USER, LOGIN.SLOTCAST_PASSWORD])
    const message = 'x'.repeat(100_000)
    assert.equal(await data.ask(['PUBLISH', 'unheard', message]), 0)
    const clients = String(await sentinel.ask(['CLIENT', 'LIST']))
    for (const bytesSent of [
      / sub=[1-9].* lib-name=Lettuce .* tot-net-out=(\d+)/,
      / name=older .* psub=1 .* tot-net-out=(\d+)/,
    ])
      assert.ok(Number(bytesSent.exec(clients)?.[1]) < message.length, clients)
    for (const connection of [sentinel, older, data]) connection.close()
  }
}

/** It comes before all other events, so that only `+sdown` can make Lettuce look again. */
async function checkLettuceLeavesDeadReplica(
  cluster: LocalCluster,
  lettuce: Program,
): Promise<void> {
  const follower = cluster.node(((await leaderOf(cluster)) % 3) + 1)
  const step = `without ${cluster.respPort(follower.number)}`
  await follower.kill()
  try {
    lettuce.say(step)
    await lettuce.tells(lettuce.steps.length, step, STEP_MS_MAX)
  } finally {
    follower.start()
    await cluster.awaitReady()
  }
}

test('Sentinel clients follow the leader', { timeout: 900_000 }, async t => {
  const clients: RedisClient[] = []
  for (const client of CLIENTS) {
    const skip = client.missing()
    await t.test(`${client.name} is built`, { skip }, () => client.build())
    if (skip === false) clients.push(client)
  }
  const tls = await makeCertificates()
  const settings = { sentinel_port_offset: SENTINEL_PORT_OFFSET }
  const node = { sentinel: { password: SENTINEL_PASSWORD } }
  await LocalCluster.run({ noSlots: true, settings, node, tls }, cluster =>
    withUser(cluster, async () => {
      const environment = {
        SLOTCAST_CACERT: tls.ca,
        SLOTCAST_SENTINEL_PASSWORD: SENTINEL_PASSWORD,
        ...LOGIN,
      }
      const programs = clients.map(
        ({ name, command }) =>
          new Program([...command, sentinelsOf(cluster, name), name], environment),
      )
      const lettuce = programs[clients.findIndex(({ name }) => name === 'lettuce')]
      try {
        for (const round of ['calm', ...Object.keys(CHANGES)]) {
          await CHANGES[round]?.(cluster, await leaderOf(cluster))
          const told = programs.map(({ steps }) => steps.length)
          for (const program of programs) program.say(round)
          for (const [k, { name }] of clients.entries())
            await t.test(
              `${name}: ${round}`,
              async () => void (await programs[k]?.tells(told[k] ?? 0, round, STEP_MS_MAX)),
            )
          await cluster.awaitReady()
          if (round !== 'calm' || lettuce === undefined) continue
          await t.test('lettuce: gets no messages of applications', () =>
            checkLettuceHearsNoApplication(cluster),
          )
          await t.test('lettuce: leaves a dead replica', () =>
            checkLettuceLeavesDeadReplica(cluster, lettuce),
          )
        }
        for (const { name } of clients) await checkLog(cluster, name)
      } finally {
        for (const program of programs) program.kill()
      }
    }),
  )
})
