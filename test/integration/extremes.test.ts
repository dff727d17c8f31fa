// Every command with the most of everything, at a node with a small heap: it goes on, and
// serves another client meanwhile.
//
// What counts is the CPU time of the node's own thread while that client waits for one answer, since
// machines that test are busy. SLOTCAST_EXTREMES=12 sends all extremes instead of a few, SLOTCAST_SEED others.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { credentials, status } from '@grpc/grpc-js'
import { CommandServiceClient } from '../../src/gen/slotcast/v1/command_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { Prng } from '../sim/prng.ts'
import { IS_FULL } from '../support/full.ts'
import { commandsOf, extremesOf, LEFT_OUT, optionExtremes, send } from './extremes.ts'

const { SLOTCAST_EXTREMES = '1', SLOTCAST_SEED = '1' } = process.env
const STANDALONE = { enabled: false, shards: 1, replicas_per_shard: 1 }
const STALL_MS_MAX = 100
const TRIES = 4
const ELEMENTS = 20_000

/** All commands in the full run, and otherwise every 24th. */
const isTried = (_: unknown, i: number) => IS_FULL || (i + Number(SLOTCAST_SEED)) % 24 === 0

/** Milliseconds that the first thread of a process has run. */
function ranMs(pid: number): number {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6
}

/** Asks again and again; `worst` is what the node did before one answer. */
class Bystander {
  readonly #connection: Connection
  readonly #pid: number
  isOver = false
  worst = 0

  constructor(connection: Connection, pid: number) {
    this.#connection = connection
    this.#pid = pid
  }

  async run(): Promise<void> {
    while (!this.isOver) {
      const before = ranMs(this.#pid)
      assert.equal(await this.#connection.ask(['GET', 'other'], 60_000), 'v')
      this.worst = Math.max(this.worst, ranMs(this.#pid) - before)
    }
  }
}

async function fill(connection: Connection): Promise<void> {
  // On a slow machine any command may reach the slow log, which must be quick too.
  await connection.ask(['CONFIG', 'SET', 'slowlog-log-slower-than', '0'])
  await connection.ask(['SET', 'other', 'v'])
  await connection.ask(['SET', 'x', '1'])
  await connection.ask(['XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM'])
  const numbers = Array.from({ length: ELEMENTS }, (_, i) => i)
  await connection.ask(['RPUSH', 'l', ...numbers])
  await connection.ask(['HSET', 'h', ...numbers.flatMap(number => [number, number])])
  await connection.ask(['ZADD', 'z', ...numbers.flatMap(number => [number, number])])
  await connection.ask(['SADD', 'a', ...numbers])
  await Promise.all(numbers.slice(0, 2_000).map(n => connection.ask(['XADD', 's', '*', 'f', n])))
}

async function tryAll(cluster: LocalCluster, count: number): Promise<readonly string[]> {
  const port = cluster.respPort(1)
  const connection = await Connection.open(port)
  await fill(connection)
  const pid = Number(/process_id:(\d+)/.exec(String(await connection.ask(['INFO', 'server'])))?.[1])
  const bystander = new Bystander(await Connection.open(port), pid)
  const watching = bystander.run()
  const prng = new Prng(`extremes ${SLOTCAST_SEED}`)
  const slow: string[] = []
  const commands = (await commandsOf(connection)).filter(({ name }) => !LEFT_OUT.test(name))
  const batches = commands.filter(isTried).map(command => extremesOf(command, prng, count))
  for (const batch of [...batches, optionExtremes(prng, count)]) {
    for (const request of batch) {
      // What the engine collects, and what is left of the request before, strikes once.
      let least = Number.POSITIVE_INFINITY
      for (let tries = 0; tries < TRIES && least > STALL_MS_MAX; tries += 1) {
        bystander.worst = 0
        await send(port, request)
        least = Math.min(least, bystander.worst)
      }
      if (least > STALL_MS_MAX) slow.push(`${Math.round(least)} ms: ${request.label}`)
      assert.ok(cluster.node(1).isRunning, `the node ended: ${request.label}`)
    }
  }
  bystander.isOver = true
  await watching
  assert.match(String(await connection.ask(['INFO', 'stats'])), /slotcast_internal_errors:0/)
  return slow
}

const skip = process.platform !== 'linux' && 'only /proc tells the time of a thread'

/** The same through the other servers, as far as they take more than RESP's words. */
async function tryOtherServers(cluster: LocalCluster): Promise<void> {
  const streams = `http://127.0.0.1:${cluster.httpPort(1)}/v1/streams`
  const many = Array.from({ length: 200_000 }, (_, i) => `${i}-1`)
  const deep = '['.repeat(5_000_000)
  const post = async (path: string, body: string): Promise<number> =>
    (await fetch(`${streams}/${path}`, { method: 'POST', body })).status
  assert.equal(await post('s/groups/g/ack', JSON.stringify(many)), 200)
  assert.equal(await post('new', JSON.stringify(many.map(name => [name, 'v']))), 201)
  assert.equal(await post('new', deep), 400)
  assert.equal(await post('new', `${deep}${']'.repeat(deep.length)}`), 400)
  const client = new CommandServiceClient(cluster.grpcAddress(1), credentials.createInsecure())
  const argv = ['SCAN', '0', ...many].map(word => Buffer.from(word))
  const code = await new Promise(resolve => {
    client.execute({ argv, producer: undefined }, error => resolve(error?.code))
  })
  assert.equal(code, status.INVALID_ARGUMENT)
  // 16 million empty words, keys and names.
  const parts = Buffer.alloc(32 * 1024 * 1024, Buffer.from([0x0a, 0]))
  const same = (bytes: Buffer): Buffer => bytes
  for (const path of ['CommandService/Execute', 'KeyService/Delete', 'StreamService/Append']) {
    const refusal = await new Promise(resolve => {
      client.makeUnaryRequest(`/slotcast.v1.${path}`, same, same, parts, error =>
        resolve(error?.code),
      )
    })
    assert.equal(refusal, status.INVALID_ARGUMENT, path)
  }
  client.close()
}

test('the most of everything ends no node and holds up no other client', { skip }, async () => {
  await LocalCluster.run({ nodes: 1, settings: STANDALONE, heapMiB: 300 }, async cluster => {
    const slow = await tryAll(cluster, Number(SLOTCAST_EXTREMES))
    await tryOtherServers(cluster)
    assert.deepEqual(slow, [])
  })
})
