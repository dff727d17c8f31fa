// The Sentinel port of real nodes: its logins, its channels, and nodes that differ in it. no-slots.test.ts compares its
// replies with those of Redis Sentinel, and test/compat/redis-clients/sentinel.test.ts has clients, with TLS.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { Redis } from 'ioredis'
import { parse, stringify } from 'yaml'
import { LocalCluster, type LocalNode, SENTINEL_PORT_OFFSET } from '../chaos/cluster.ts'
import { askAt, Connection, fieldOf, listOf, Refused } from '../chaos/connection.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'

const PATIENCE_MS = 60_000
const OWN = 'only-for-sentinels'
const AUTH = `AUTH ${OWN}`
const WHO_LEADS = 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster'

/** Sends the lines on one connection. @returns the replies as text, and of errors the first word */
async function talk(port: number, ...lines: string[]): Promise<string[]> {
  const connection = await Connection.open(port)
  const replies = await Promise.all(lines.map(line => connection.ask(line.split(' '))))
  connection.close()
  return replies.map(reply => (reply instanceof Refused ? reply.word : String(reply)))
}

/** Waits until the node at `port` names these ports for the other Sentinels. */
async function names(port: number, expected: readonly number[]): Promise<void> {
  const areNamed = async (): Promise<boolean> => {
    const others = listOf(await askAt(port, ['SENTINEL', 'SENTINELS', 'mymaster']))
    return (
      others
        .map(other => fieldOf(other, 'port'))
        .sort()
        .join() === expected.join()
    )
  }
  await until(areNamed, `the Sentinels are ${expected}`, PATIENCE_MS)
}

/** Changes the node's own file, which overrides the common one. */
function configure({ files: [, file = ''] }: LocalNode, sentinel: object, offset: number): void {
  const { node } = parse(readFileSync(file, 'utf8'))
  const cluster = { sentinel_port_offset: offset }
  writeFileSync(file, stringify({ cluster, node: { ...node, sentinel } }))
}

async function ownPassword(cluster: LocalCluster): Promise<void> {
  const [data, sentinel] = [cluster.respPort(1), cluster.sentinelPort(1)]
  // The user `default` accepts every password at the data port.
  assert.deepEqual(await talk(sentinel, 'ROLE', 'AUTH default any', 'PING', AUTH, 'ROLE'), [
    ...['NOAUTH', 'WRONGPASS', 'NOAUTH'],
    ...['OK', 'sentinel,mymaster'],
  ])
  const [hello = '', info = ''] = await talk(sentinel, `HELLO 3 AUTH default ${OWN}`, 'INFO')
  assert.match(hello, /,mode,sentinel,/)
  assert.match(info, new RegExp(`redis_mode:sentinel\r\n.*tcp_port:${sentinel}\r\n`, 's'))
  assert.deepEqual(await talk(data, 'ACL SETUSER app on >pw +ping'), ['OK'])
  assert.deepEqual(await talk(sentinel, 'AUTH app pw', 'PING', 'ROLE'), ['OK', 'PONG', 'NOPERM'])
}

async function apartFromData(cluster: LocalCluster): Promise<void> {
  const [data, sentinel] = [cluster.respPort(1), cluster.sentinelPort(1)]
  const absent = ['SET a 1', 'ACL SETUSER x', 'CLIENT PAUSE 1', 'SHUTDOWN', 'MONITOR', 'RESET']
  assert.deepEqual(await talk(sentinel, AUTH, ...absent), ['OK', ...absent.map(() => 'ERR')])
  const [, help = ''] = await talk(sentinel, AUTH, 'CLIENT HELP')
  assert.deepEqual([/SETNAME/.test(help), /PAUSE/.test(help)], [true, false])
  const application = await Connection.open(data)
  assert.equal(await application.ask(['PING']), 'PONG')
  const [, , listed = '', described] = await talk(
    sentinel,
    ...[AUTH, 'CLIENT KILL TYPE normal', 'CLIENT LIST', 'COMMAND INFO get'],
  )
  assert.deepEqual(listed.match(/laddr=\S+/g), [`laddr=127.0.0.1:${sentinel}`])
  assert.equal(described, '')
  assert.equal(await application.ask(['PING']), 'PONG')
  await application.ask(['CONFIG', 'SET', 'maxclients', 1])
  assert.match(String(await refusalAt(sentinel)), /max number of clients/)
  assert.equal(await application.ask(['CONFIG', 'SET', 'maxclients', 100]), 'OK')
  application.close()
}

/** What a port sends to a client that says nothing, before it closes the connection. */
async function refusalAt(port: number): Promise<Buffer> {
  const socket = connect(port, '127.0.0.1').setTimeout(PATIENCE_MS, () => socket.destroy())
  return Buffer.concat(await socket.toArray())
}

/** Kills the leader, and starts it again without a Sentinel port. */
async function events(cluster: LocalCluster): Promise<void> {
  const old = await cluster.leaderOf('')
  const [other = 0, third = 0] = [1, 2, 3].filter(node => node !== old)
  const at = (node: number): string => `127.0.0.1 ${cluster.respPort(node)}`
  const heard: string[] = []
  const hears = (message: string) => until(() => heard.includes(message), message, PATIENCE_MS)
  const [, id] = await talk(cluster.sentinelPort(old), AUTH, 'SENTINEL MYID')
  await names(
    cluster.respPort(other),
    [old, third].sort().map(node => cluster.sentinelPort(node)),
  )
  const listener = new Redis(cluster.sentinelPort(other), '127.0.0.1', { password: OWN })
  try {
    listener.on('pmessage', (_pattern, channel, message) => heard.push(`${channel} ${message}`))
    await listener.psubscribe('*')
    for (const node of [other, third])
      assert.deepEqual(await talk(cluster.respPort(node), 'PUBLISH +switch-master forged'), ['0'])
    await cluster.node(old).kill()
    const leader = await cluster.leaderOf('')
    const follower = `slave 127.0.0.1:${cluster.respPort(old)} ${at(old)} @ mymaster ${at(leader)}`
    await hears(`+sdown master mymaster ${at(old)}`)
    await hears(
      `+sdown sentinel ${id} 127.0.0.1 ${cluster.sentinelPort(old)} @ mymaster ${at(old)}`,
    )
    await hears(`+switch-master mymaster ${at(old)} ${at(leader)}`)
    await hears(`+sdown ${follower}`)
    configure(cluster.node(old), {}, 0)
    cluster.node(old).start()
    await hears(`-sdown ${follower}`)
    assert.ok(!heard.includes('+switch-master forged'))
    await names(cluster.respPort(other), [cluster.respPort(old), cluster.sentinelPort(third)])
  } finally {
    listener.disconnect()
  }
  const isForgotten = async (): Promise<boolean> => {
    const [, stats = ''] = await talk(cluster.sentinelPort(other), AUTH, 'INFO stats')
    return stats.includes('pubsub_patterns:0')
  }
  await until(isForgotten, 'the subscription ends with its client', PATIENCE_MS)
  await cluster.awaitReady()
}

/** Moves the leader, and starts the former one again with an open Sentinel port. */
async function openPort(cluster: LocalCluster): Promise<void> {
  const old = await cluster.leaderOf('')
  const asker = await Connection.open(cluster.sentinelPort(old))
  await asker.ask(['AUTH', OWN])
  const moves = async () => (await asker.ask(['SENTINEL', 'FAILOVER', 'mymaster'])) === 'OK'
  await until(moves, 'the failover begins', PATIENCE_MS, 200)
  await asker.ask(['PING'])
  await until(async () => (await cluster.leaderOf('')) !== old, 'another node leads', PATIENCE_MS)
  assert.equal(await asker.ask(['PING']), 'PONG', 'a former leader keeps these connections')
  const [data, sentinel] = [cluster.respPort(old), cluster.sentinelPort(old)]
  assert.deepEqual(await talk(data, 'ACL SETUSER default >for-data'), ['OK'])
  assert.deepEqual(await talk(data, AUTH), ['WRONGPASS'])
  assert.deepEqual(await talk(sentinel, 'AUTH for-data', 'PING'), ['OK', 'PONG'])
  await cluster.node(old).kill()
  configure(cluster.node(old), { open: true }, SENTINEL_PORT_OFFSET)
  cluster.node(old).start()
  await cluster.awaitReady()
  const [address = '', ...rest] = await talk(
    sentinel,
    WHO_LEADS,
    'SENTINEL FAILOVER a',
    'CLIENT LIST',
  )
  assert.match(address, /^127\.0\.0\.1,\d+$/)
  assert.deepEqual(rest, ['NOPERM', 'NOPERM'])
  assert.deepEqual(await talk(data, WHO_LEADS), ['NOAUTH'])
}

fullTest('the Sentinel port', async t => {
  const settings = { sentinel_port_offset: SENTINEL_PORT_OFFSET }
  const node = { sentinel: { password: OWN } }
  await LocalCluster.run({ noSlots: true, settings, node }, async cluster => {
    await t.test('needs its own password, or a user of the cluster', () => ownPassword(cluster))
    await t.test('shares only the limit of connections with applications', () =>
      apartFromData(cluster),
    )
    await t.test('tells of nodes that go and come, and names only open ports', () =>
      events(cluster),
    )
    await t.test('can be open while the data needs a login', () => openPort(cluster))
  })
})
