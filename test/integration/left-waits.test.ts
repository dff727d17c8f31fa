// Clients that wait for something and leave: what comes right after them is not given to them.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { connect, type Socket } from 'node:net'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster, PATIENT } from '../chaos/cluster.ts'
import { Connection, encode, listOf, type Plain } from '../chaos/connection.ts'
import { IS_FULL } from '../support/full.ts'

const ROUNDS = IS_FULL ? 40 : 8
/** Processes are dear to start. */
const KILLS = 5
const SOON_MS = 10_000

type RoutePort = {
  readonly wait: (key: string) => readonly string[]
  readonly push: (key: string) => readonly string[]
  /** Asks whether what was pushed is still there for others. */
  readonly look: (key: string) => readonly string[]
  readonly isThere: (reply: Plain) => boolean
}

const isInList = (reply: Plain): boolean => listOf(reply).length === 1
const push = (key: string): readonly string[] => ['RPUSH', key, 'job']
const look = (key: string): readonly string[] => ['LRANGE', key, '0', '-1']

function ofList(wait: RoutePort['wait']): RoutePort {
  return { wait, push, look, isThere: isInList }
}

function ofGroup(group: string): RoutePort {
  return {
    wait: key => ['XREADGROUP', 'GROUP', group, 'gone', 'BLOCK', '0', 'STREAMS', key, '>'],
    push: key => ['XADD', key, '*', 'v', 'job'],
    look: key => ['XPENDING', key, group],
    isThere: reply => listOf(reply)[0] === 0,
  }
}

const blpop = ofList(key => ['BLPOP', key, '0'])
const WAYS: Readonly<Record<string, RoutePort>> = {
  BLPOP: blpop,
  BRPOP: ofList(key => ['BRPOP', key, '0']),
  BLMPOP: ofList(key => ['BLMPOP', '0', '1', key, 'LEFT', 'COUNT', '9']),
  BLMOVE: ofList(key => ['BLMOVE', key, `${key}:taken`, 'LEFT', 'RIGHT', '0']),
  BZPOPMIN: {
    wait: key => ['BZPOPMIN', key, '0'],
    push: key => ['ZADD', key, '1', 'job'],
    look: key => ['ZRANGE', key, '0', '-1'],
    isThere: isInList,
  },
  XREADGROUP: ofGroup('g'),
  'XREADGROUP, a group called streams': ofGroup('streams'),
}

/** A group may be called like an option. */
const GROUPS = ['g', 'streams']

/** How somebody leaves. The kernel has told the node when the function returns. */
const LEAVES: Readonly<Record<string, (socket: Socket) => void>> = {
  FIN: socket => socket.destroy(),
  RST: socket => socket.resetAndDestroy(),
}

function open(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true }, () => resolve(socket))
    socket.on('error', reject)
  })
}

async function untilBlocked(witness: Connection): Promise<void> {
  const end = performance.now() + SOON_MS
  while (!String(await witness.ask(['INFO', 'clients'])).includes('blocked_clients:1')) {
    assert.ok(performance.now() < end, 'nobody waits')
    await sleep(1)
  }
}

/** Whether what was pushed is there for others, soon. */
async function isKept(witness: Connection, routes: RoutePort, key: string): Promise<boolean> {
  const end = performance.now() + 1_000
  do {
    if (routes.isThere(await witness.ask(routes.look(key)))) return true
    await sleep(5)
  } while (performance.now() < end)
  return false
}

test('an element that is pushed right after a waiting client left stays in the list', {
  timeout: 300_000,
}, async t => {
  await LocalCluster.run({ settings: PATIENT }, async cluster => {
    await cluster.awaitHome()
    const port = cluster.respPort(await cluster.leaderOf('jobs'))
    const witness = await Connection.open(port)
    const pusher = await open(port)
    pusher.on('data', () => {})
    for (const [name, routes] of Object.entries(WAYS))
      for (const [how, leave] of Object.entries(LEAVES))
        await t.test(`${name}, ${how}`, async () => {
          let lost = 0
          for (let round = 0; round < ROUNDS; round += 1) {
            const key = `{jobs}:${name}:${how}:${round}`
            if (name.startsWith('XREADGROUP'))
              for (const group of GROUPS)
                await witness.ask(['XGROUP', 'CREATE', key, group, '$', 'MKSTREAM'])
            const waiting = await open(port)
            waiting.on('error', () => {})
            waiting.write(encode(routes.wait(key)))
            await untilBlocked(witness)
            // In every other round the node is at the pusher's socket already when the other one leaves.
            if (round % 2 === 1) pusher.write(encode(['PING']))
            leave(waiting)
            pusher.write(encode(routes.push(key)))
            if (!(await isKept(witness, routes, key))) lost += 1
          }
          assert.equal(lost, 0, `of ${ROUNDS}`)
        })
    await t.test('SIGKILL', async () => {
      for (let round = 0; round < KILLS; round += 1) {
        const key = `{jobs}:killed:${round}`
        const args = `exec 3<>/dev/tcp/127.0.0.1/${port}; printf 'BLPOP ${key} 0\\r\\n' >&3; exec cat <&3`
        const child = spawn('bash', ['-c', args], { stdio: 'ignore' })
        await untilBlocked(witness)
        const ended = new Promise(resolve => child.once('exit', resolve))
        child.kill('SIGKILL')
        await ended
        pusher.write(encode(push(key)))
        assert.ok(await isKept(witness, blpop, key), `round ${round}`)
      }
    })
    pusher.destroy()
    witness.close()
  })
})
