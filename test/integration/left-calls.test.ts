// Calls that wait for something and end: what comes right after them is there for others.

import assert from 'node:assert/strict'
import { request } from 'node:http'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { credentials } from '@grpc/grpc-js'
import { CommandServiceClient } from '../../src/gen/slotcast/v1/command_service.ts'
import { ConsumeRequest } from '../../src/gen/slotcast/v1/consume.ts'
import { GroupServiceClient } from '../../src/gen/slotcast/v1/group_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, encode, listOf } from '../chaos/connection.ts'
import { repeats } from '../support/full.ts'

const ROUNDS = repeats(15)
const SOON_MS = 10_000
const b = (text: string): Buffer => Buffer.from(text)

/** Stands between a client and a node, so that a test can say when the node's end closes. */
class Line {
  readonly #server = createServer(socket => this.#join(socket))
  readonly #to: number
  readonly #sockets: Socket[] = []

  private constructor(to: number) {
    this.#to = to
  }

  static async open(to: number): Promise<Line> {
    const line = new Line(to)
    await new Promise<void>(resolve => {
      line.#server.listen(0, '127.0.0.1', resolve)
    })
    return line
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  #join(near: Socket): void {
    const far = connect({ port: this.#to, host: '127.0.0.1', noDelay: true })
    for (const socket of [near, far]) socket.on('error', () => {})
    near.pipe(far).pipe(near)
    this.#sockets.push(far, near)
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy()
    this.#server.close()
  }
}

type Listeners = { readonly grpc: number; readonly http: number }
/** Begins to wait for what is pushed to `key`. @returns ends the wait; the node was told when it returns */
type Call = (listeners: Listeners, key: string) => Promise<() => Promise<void> | void>

const BLPOP = (key: string): Buffer[] => [b('BLPOP'), b(key), b('0')]

/** Waits until what was written in this turn of the loop has left. */
const written = async (): Promise<void> => {
  for (let i = 0; i < 3; i += 1) await new Promise(resolve => setImmediate(resolve))
}

function unary(port: number, key: string): () => void {
  const client = new CommandServiceClient(`127.0.0.1:${port}`, credentials.createInsecure())
  const call = client.execute({ argv: BLPOP(key), producer: undefined }, () => client.close())
  return () => call.cancel()
}

function session(port: number, key: string): () => void {
  const client = new CommandServiceClient(`127.0.0.1:${port}`, credentials.createInsecure())
  const call = client.session()
  call.on('error', () => client.close())
  call.write({ calls: [{ tag: 1n, argv: BLPOP(key), producer: undefined }] })
  return () => call.cancel()
}

function consume(port: number, key: string): () => void {
  const client = new GroupServiceClient(`127.0.0.1:${port}`, credentials.createInsecure())
  const call = client.consume()
  call.on('data', () => {})
  call.on('error', () => client.close())
  const open = { group: b('g'), consumer: b('gone') }
  const credit = { entries: 10n, bytes: 100_000n }
  call.write(ConsumeRequest.fromPartial({ open, credit, add: [{ key: b(key), onlyNew: true }] }))
  return () => call.cancel()
}

function events(port: number, key: string): () => void {
  const path = `/v1/streams/${encodeURIComponent(key)}/groups/g/events?consumer=gone`
  const options = { method: 'POST', port, host: '127.0.0.1', path }
  const sent = request(options, response => {
    response.on('error', () => {})
    response.resume()
  })
  sent.on('error', () => {})
  sent.end()
  return () => sent.destroy()
}

function cancelled(
  begin: (port: number, key: string) => () => void,
  listener: keyof Listeners,
): Call {
  return async (listeners, key) => {
    const end = begin(listeners[listener], key)
    return async () => {
      end()
      await written()
    }
  }
}

function cutOff(begin: (port: number, key: string) => () => void, listener: keyof Listeners): Call {
  return async (listeners, key) => {
    const line = await Line.open(listeners[listener])
    const end = begin(line.port, key)
    return () => {
      line.cut()
      end()
    }
  }
}

const POPS: Readonly<Record<string, Call>> = {
  'a call that is cancelled': cancelled(unary, 'grpc'),
  'a call whose connection ends': cutOff(unary, 'grpc'),
  'a session that is cancelled': cancelled(session, 'grpc'),
  'a session whose connection ends': cutOff(session, 'grpc'),
}

const READS: Readonly<Record<string, Call>> = {
  'Consume that is cancelled': cancelled(consume, 'grpc'),
  'Consume whose connection ends': cutOff(consume, 'grpc'),
  'events whose request is given up': cancelled(events, 'http'),
  'events whose connection ends': cutOff(events, 'http'),
}

async function untilBlocked(witness: Connection): Promise<void> {
  const end = performance.now() + SOON_MS
  while (!String(await witness.ask(['INFO', 'clients'])).includes('blocked_clients:1')) {
    assert.ok(performance.now() < end, 'nobody waits')
    await sleep(1)
  }
}

test('an element that is pushed right after a waiting call ended stays in the list', {
  timeout: 300_000,
}, async t => {
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const leader = await cluster.leaderOf('jobs')
    const port = cluster.respPort(leader)
    const listeners = { grpc: port + 100, http: cluster.httpPort(leader) }
    const witness = await Connection.open(port)
    const pusher = connect({ port, host: '127.0.0.1', noDelay: true })
    pusher.on('data', () => {})
    for (const [name, call] of [...Object.entries(POPS), ...Object.entries(READS)])
      await t.test(name, async () => {
        const isPop = name in POPS
        let lost = 0
        for (let round = 0; round < ROUNDS; round += 1) {
          const key = `{jobs}:${name}:${round}`
          if (!isPop) await witness.ask(['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM'])
          const end = await call(listeners, key)
          // Also when nobody waits: a call that goes on would keep this process.
          await untilBlocked(witness).finally(end)
          pusher.write(encode(isPop ? ['RPUSH', key, 'job'] : ['XADD', key, '*', 'v', 'job']))
          if (!(await isKept(witness, isPop, key))) lost += 1
        }
        assert.equal(lost, 0, `of ${ROUNDS}`)
      })
    pusher.destroy()
    witness.close()
  })
})

/** Whether what was pushed is there for others, soon. */
async function isKept(witness: Connection, isPop: boolean, key: string): Promise<boolean> {
  const end = performance.now() + 1_000
  const length = [isPop ? 'LLEN' : 'XLEN', key]
  do {
    if ((await witness.ask(length)) === 1)
      return isPop || listOf(await witness.ask(['XPENDING', key, 'g']))[0] === 0
    await sleep(5)
  } while (performance.now() < end)
  return false
}
