// The commands of `slotcast ctl` and of the real `redis-cli --cluster`, on a cluster that grows and shrinks.

import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { EXIT_REMOVED } from '../../src/base/roster.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { slotcast } from '../chaos/operator.ts'
import { IS_FULL, ONLY_FULL } from '../support/full.ts'
import { eventually } from '../support/until.ts'
import { SlotcastProcess } from './slotcast-process.ts'

const HAS_REDIS_CLI = spawnSync('redis-cli', ['--version']).error === undefined
/** All in slot 105, of shard 1. At the lowest rate their copy takes minutes. */
const KEYS = ['orders', '{orders}2', '{orders}3']
const VALUE = 'x'.repeat(100_000)

/** Runs `ctl` at n2, which stays to the end. @param words separated by spaces */
async function ctl(cluster: LocalCluster, words: string, says = /./, code = 0): Promise<string> {
  const ended = await slotcast('ctl', ...words.split(' '), '--address', cluster.grpcAddress(2))
  assert.match(ended.text, says)
  assert.equal(ended.code, code, ended.text)
  return ended.text
}

async function json(cluster: LocalCluster, words: string) {
  return JSON.parse(await ctl(cluster, `${words} --json`))
}

async function redisCli(words: string): Promise<string> {
  const { stdout } = await promisify(execFile)('redis-cli', words.split(' '))
  assert.doesNotMatch(stdout, /\[ERR\]|WARNING|error/)
  return stdout.trim()
}

async function addNode(
  cluster: LocalCluster,
  number: number,
  started: SlotcastProcess[],
): Promise<SlotcastProcess> {
  const { token, joinAddresses } = await json(cluster, 'token --ttl 10m')
  const node = new SlotcastProcess(['node', '--config', join(cluster.directory, 'cluster.yaml')], {
    SLOTCAST_NODE_JOIN: joinAddresses.join(),
    SLOTCAST_NODE_JOIN_TOKEN: token,
    SLOTCAST_NODE_DATA_DIR: join(cluster.directory, `n${number}`),
    SLOTCAST_NODE_RESP_LISTEN: `127.0.0.1:${cluster.respPort(number)}`,
    SLOTCAST_NODE_GRPC_LISTEN: cluster.grpcAddress(number),
    SLOTCAST_NODE_PEER_LISTEN: `127.0.0.1:${cluster.peerPort(number)}`,
    SLOTCAST_NODE_ADMIN_LISTEN: `127.0.0.1:${cluster.httpPort(number)}`,
  })
  started.push(node)
  await eventually(async () => {
    assert.equal(node.child.exitCode, null, node.lines.join('\n'))
    return (
      (await cluster.readiness(number)) === null &&
      new RegExp(`n${number} +│ up, active`).test(await ctl(cluster, 'nodes'))
    )
  })
  assert.match(cluster.node(2).log, /"SLOTCAST","TOKEN"/)
  assert.ok(!cluster.node(2).log.includes(token))
  return node
}

async function refusals(cluster: LocalCluster, started: SlotcastProcess[]): Promise<void> {
  const misled = new SlotcastProcess(['node'], {
    SLOTCAST_NODE_JOIN: cluster.grpcAddress(2),
    SLOTCAST_NODE_JOIN_TOKEN: 'a-token-that-nobody-checks',
    SLOTCAST_NODE_DATA_DIR: join(cluster.directory, 'misled'),
  })
  started.push(misled)
  await misled.line(/this port speaks gRPC, but node.join needs addresses for peers/)
  misled.child.kill()
  await ctl(cluster, 'remove n1', /^slotcast: n1 has replicas .* drain it first\n$/, 1)
  await ctl(cluster, 'move-slots 16384 --to 2', /^slotcast: there is no slot 16384/, 1)
  await ctl(cluster, 'rebalance', /needs one of --dry-run, --apply/, 1)
  await ctl(cluster, 'drain n3 --timeout 0s', /Not finished.*\n +no node can take/, 10)
  await ctl(cluster, 'maintenance n3', /leads nothing/)
  await ctl(cluster, '--json activate 3', /"version"/)
}

async function withRedisCli(cluster: LocalCluster, started: SlotcastProcess[]): Promise<void> {
  const node = await addNode(cluster, 5, started)
  const at = `127.0.0.1:${cluster.respPort(2)}`
  const ask = (number: number, words: string) => redisCli(`-p ${cluster.respPort(number)} ${words}`)
  await ctl(cluster, 'move-slots 0-100 --to n3')
  await ctl(cluster, 'move-slots 101-110 --to n2')
  for (const number of [2, 3, 4]) await ask(number, 'CLUSTER FAILOVER')
  const [from, to] = [await ask(2, 'CLUSTER MYID'), await ask(5, 'CLUSTER MYID')]
  // redis-cli does nothing while the nodes differ on a leader.
  const agreed = () =>
    eventually(() => redisCli(`--cluster check ${at}`).then(Boolean, () => false))
  await agreed()
  await redisCli(
    `--cluster reshard ${at} --cluster-from ${from} --cluster-to ${to} --cluster-slots 10 --cluster-yes`,
  )
  assert.match(await ask(5, 'CLUSTER NODES'), /myself.* 101-110$/m)
  assert.equal(await ask(5, 'DBSIZE'), `${KEYS.length}`)
  await agreed()
  // The other nodes keep about what they have.
  const owned = (await redisCli(`--cluster info ${at}`)).matchAll(
    /\((\w+)\.\.\.\).*\| (\d+) slots/g,
  )
  const weights = [...owned].map(([, id = '', slots]) => `${id}=${to.startsWith(id) ? 0 : slots}`)
  await redisCli(`--cluster rebalance ${at} --cluster-weight ${weights.join(' ')}`)
  await agreed()
  node.expectExit(EXIT_REMOVED)
  await redisCli(`--cluster del-node ${at} ${to}`)
  await node.ended
  await eventually(async () => !(await ask(2, 'CLUSTER NODES')).includes(to))
}

async function lostMachine(cluster: LocalCluster, started: SlotcastProcess[]): Promise<void> {
  await ctl(cluster, 'set copy-rate 1K')
  const { requestId, slots, keys } = await json(cluster, 'move-slots 105 --to 2 --no-wait')
  assert.deepEqual({ slots, keys }, { slots: 1, keys: KEYS.length })
  await ctl(cluster, `cancel ${requestId}`, /is cancelled/)
  const watcher = new SlotcastProcess([
    'ctl',
    'move-slots',
    '105',
    '--to',
    '2',
    '--address',
    cluster.grpcAddress(1),
  ])
  started.push(watcher)
  await watcher.line(/0 of 1 slots moved to shard 2; .*B to copy, .*B\/s, about .* left/)
  await ctl(cluster, 'can-stop n1 --wait', /can be stopped/)
  await cluster.node(1).kill()
  await ctl(cluster, 'set copy-rate 32M')
  await watcher.line(/^1 slot moved to shard 2/)
  assert.equal((await watcher.ended).code, 0)
  await ctl(cluster, 'can-stop n3', /must not be stopped/, 10)
  await ctl(cluster, 'status', /n1 is down.*run `slotcast ctl remove n1`/, 10)
  await ctl(cluster, 'remove n1', /n1 is removed/)
  await ctl(cluster, 'health --wait', /is healthy/)
  for (const shard of await json(cluster, 'shards'))
    assert.deepEqual(shard.replicaNodeIds.sort(), ['n2', 'n3', 'n4'])
}

test('ctl and redis-cli grow, repair and shrink a cluster', { timeout: 600_000 }, async t => {
  await LocalCluster.run({}, async cluster => {
    const started: SlotcastProcess[] = []
    try {
      await ctl(cluster, 'set auto-balance off')
      for (const key of KEYS) await ctl(cluster, `exec SET ${key} ${VALUE}`, /OK/)
      if (IS_FULL) await refusals(cluster, started)
      await addNode(cluster, 4, started)
      await ctl(cluster, 'rebalance --dry-run', /make shard 4, led by n4/)
      await ctl(cluster, 'rebalance --apply')
      await ctl(cluster, 'shards', /│ 4 .*│ 409\d +│ n4 /)
      await lostMachine(cluster, started)
      await ctl(cluster, 'transfer 1 n4', /n4 leads shard 1/)
      if (IS_FULL && HAS_REDIS_CLI) await withRedisCli(cluster, started)
      else await t.test('redis-cli --cluster', { skip: ONLY_FULL || 'redis-cli is not installed' })
      await ctl(cluster, 'moves --watch --json', /"changes":\[\].*\n$/)
      await ctl(cluster, 'upgrade --hold', /and it is held/)
      await ctl(cluster, 'exec STRLEN orders', new RegExp(`${VALUE.length}`))
    } finally {
      for (const { child } of started) child.kill('SIGKILL')
      await Promise.all(started.map(({ ended }) => ended))
    }
  })
})
