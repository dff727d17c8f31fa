// The Sentinel modes of five clients on one cluster without slots, with TLS and a login, while its leader changes.
//
// Each program keeps a writer, a blocked reader and a subscriber at work. For each line of its input it shows that all
// three are served, and that a replica reads what was written. The clients are told nothing about the change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'
import { askAt, listOf } from '../chaos/connection.ts'
import { LOGIN, withUser } from '../shared/application-user.ts'
import { makeCertificates } from '../shared/certificates.ts'
import { missingGo } from '../shared/go.ts'
import { buildMaven, missingMaven } from '../shared/maven.ts'
import { until } from '../shared/until.ts'
import { binaryPath, programPath, type RedisClient, run } from './client.ts'
import { Program } from './program.ts'
import { redisPy } from './redis-py.ts'

const STEP_MS_MAX = 90_000
const GO = programPath('go-redis')
const GO_BINARY = binaryPath('go-redis-sentinel')
const JEDIS = programPath('jedis')

function inNode(name: string): RedisClient {
  const command = [process.execPath, programPath('sentinel.ts')]
  return { name, missing: () => false, build() {}, command }
}

const CLIENTS: readonly RedisClient[] = [
  inNode('ioredis'),
  inNode('node-redis'),
  redisPy('redis_py_sentinel.py'),
  {
    name: 'go-redis',
    missing: () => missingGo(GO),
    build: () => run(GO, 'go', 'build', '-o', GO_BINARY, './sentinel'),
    command: [GO_BINARY],
  },
  {
    name: 'jedis',
    missing: () => missingMaven(JEDIS),
    build: () => buildMaven(JEDIS),
    command: ['java', '-cp', `${JEDIS}/target/program.jar`, 'Sentinel'],
  },
]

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

test('Sentinel clients follow the leader', { timeout: 900_000 }, async t => {
  const clients: RedisClient[] = []
  for (const client of CLIENTS) {
    const skip = client.missing()
    await t.test(`${client.name} is built`, { skip }, () => client.build())
    if (skip === false) clients.push(client)
  }
  const tls = await makeCertificates()
  await LocalCluster.run({ noSlots: true, tls }, cluster =>
    withUser(cluster, async () => {
      const addresses = cluster.nodes.map(({ number }) => `127.0.0.1:${cluster.respPort(number)}`)
      const environment = { SLOTCAST_CACERT: tls.ca, ...LOGIN }
      const programs = clients.map(
        ({ name, command }) => new Program([...command, addresses.join(), name], environment),
      )
      try {
        for (const [i, round] of ['calm', ...Object.keys(CHANGES)].entries()) {
          await CHANGES[round]?.(cluster, await leaderOf(cluster))
          for (const program of programs) program.say(round)
          for (const [k, { name }] of clients.entries())
            await t.test(
              `${name}: ${round}`,
              async () => void (await programs[k]?.tells(i, round, STEP_MS_MAX)),
            )
          await cluster.awaitReady()
        }
        for (const { name } of clients) await checkLog(cluster, name)
      } finally {
        for (const program of programs) program.kill()
      }
    }),
  )
})
