// Streams over HTTP: real requests, and a broker over a real machine.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { after, before, beforeEach, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { OPERATIONS } from '../../../../src/api/operations.ts'
import { Argv } from '../../../../src/base/argv.ts'
import { limits } from '../../../../src/base/limits.ts'
import { slotOf } from '../../../../src/base/slot.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { HttpServer } from '../../../../src/server/http/server.ts'
import { STREAM_QUERIES, type StreamOperation } from '../../../../src/server/http/streams.ts'
import { systemClock } from '../../../../src/system/ports.ts'
import { quiet } from '../../../support/logger.ts'
import { until } from '../../../support/until.ts'
import { Rig } from '../../broker/rig.ts'

const WAIT_MS = 5_000
const rig = new Rig({ clock: systemClock })
const server = new HttpServer({
  listen: { host: '127.0.0.1', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => null,
  topology: () => ({}),
  broker: rig.broker,
  origins: { allowed: ['https://board.example.org'], hosts: [] },
  secret: () => '',
})
let key = ''
let keys = 0

/** A key that node 1 leads, or not. */
function keyOf(isHere: boolean): string {
  for (;;) {
    keys += 1
    if (slotOf(Buffer.from(`k${keys}`)) < 5461 === isHere) return `k${keys}`
  }
}

before(() => new Promise<void>(resolve => server.open(() => resolve())))
after(() => new Promise<void>(resolve => server.close(resolve)))
beforeEach(() => {
  key = keyOf(true)
})

/** The broker's reply to a command. */
function ask(...args: string[]): Reply {
  let found: Reply | null = null
  const client = { answer: (_: number, reply: Reply) => (found = reply), resume() {}, close() {} }
  const options = { server: 'resp', ordered: true, address: 'c:1', localAddress: 's:1' } as const
  const session = rig.broker.connect(client as never, options)
  rig.broker.execute(session, Argv.of(...args), 0, null)
  rig.broker.disconnect(session)
  assert.ok(found !== null)
  return found
}

const url = (path: string): string => `http://127.0.0.1:${server.port}/v1/streams/${path}`

function post(path: string, body: unknown, headers: Record<string, string> = {}) {
  const text = typeof body === 'string' ? body : JSON.stringify(body)
  return fetch(url(path), { method: 'POST', body: text, headers, redirect: 'manual' })
}

type Event = {
  readonly id: string
  readonly name: string
  readonly data: {
    readonly fields?: unknown
    readonly redelivered?: boolean
    readonly location?: string
  }
}

/** A response of events, read as they come. */
class Events {
  readonly events: Event[] = []
  readonly #abort = new AbortController()
  isOver = false

  /** Consumers of a group need a POST. */
  static async open(path: string, headers: Record<string, string> = {}): Promise<Events> {
    const events = new Events()
    const { signal } = events.#abort
    const method = path.includes('consumer=') ? 'POST' : 'GET'
    const response = await fetch(url(path), { method, headers, signal })
    assert.equal(response.status, 200)
    assert.match(response.headers.get('content-type') ?? '', /^text\/event-stream/)
    void events.#read(response).catch(() => {
      events.isOver = true
    })
    return events
  }

  async #read(response: Response): Promise<void> {
    let text = ''
    for await (const part of response.body ?? []) {
      text += Buffer.from(part).toString('utf8')
      const blocks = text.split('\n\n')
      text = blocks.pop() ?? ''
      for (const block of blocks) this.#take(block)
    }
    this.isOver = true
  }

  #take(block: string): void {
    const field = (name: string): string =>
      new RegExp(`^${name}: (.*)$`, 'm').exec(block)?.[1] ?? ''
    if (field('data') === '') return
    this.events.push({ id: field('id'), name: field('event'), data: JSON.parse(field('data')) })
  }

  get ids(): string[] {
    return this.events.map(({ id }) => id)
  }

  async until(count: number): Promise<Event[]> {
    const end = performance.now() + WAIT_MS
    while (this.events.length < count) {
      assert.ok(performance.now() < end, `${count} events, there are ${this.events.length}`)
      await sleep(5)
    }
    return this.events
  }

  close(): void {
    this.#abort.abort()
  }
}

test('an entry is appended, and the response has its ID', async () => {
  const response = await post(key, { item: '7', count: 3, tags: ['a', 'b'] })
  assert.equal(response.status, 201)
  const { id } = (await response.json()) as { id: string }
  assert.match(id, /^\d+-0$/)
  const events = await Events.open(`${key}/events?after=0`)
  const [event] = await events.until(1)
  assert.deepEqual(event?.data, { id, fields: { item: '7', count: '3', tags: ['a', 'b'] } })
  events.close()
})

test('bytes that are not UTF-8 are base64 in bodies and percent-encoded in keys', async () => {
  const path = `${key}%2F%ff`
  if (slotOf(Buffer.from(`${key}/\xff`, 'latin1')) >= 5461) return
  await post(path, [['blob', { base64: '/wA=' }]])
  const events = await Events.open(`${path}/events?after=0`)
  const [event] = await events.until(1)
  assert.deepEqual(event?.data.fields, { blob: { base64: '/wA=' } })
  events.close()
})

test('every client sees all entries from its connection on, and after a reconnect those that it missed', async () => {
  await post(key, { n: 1 })
  const [one, two] = [await Events.open(`${key}/events`), await Events.open(`${key}/events`)]
  await sleep(20)
  await post(`${key}?id=9999999999999-1`, { n: 2 })
  await post(`${key}?id=9999999999999-2`, { n: 3 })
  for (const events of [one, two]) {
    await events.until(2)
    assert.deepEqual(events.ids, ['9999999999999-1', '9999999999999-2'])
    events.close()
  }
  const again = await Events.open(`${key}/events`, { 'last-event-id': '9999999999999-1' })
  await again.until(1)
  assert.deepEqual(again.ids, ['9999999999999-2'])
  again.close()
})

test('each entry of a group goes to one consumer, which never has more pending than it wants', async () => {
  for (let i = 1; i <= 5; i += 1) await post(`${key}?id=${i}-0`, { n: i })
  const path = `${key}/groups/g/events?create=0&prefetch=2&consumer=`
  const one = await Events.open(`${path}one`)
  await one.until(2)
  const two = await Events.open(`${path}two`)
  await two.until(2)
  await sleep(50)
  assert.deepEqual(
    [one.ids, two.ids],
    [
      ['1-0', '2-0'],
      ['3-0', '4-0'],
    ],
  )
  const response = await post(`${key}/groups/g/ack`, { ids: ['3-0', '1-1'] })
  assert.deepEqual(await response.json(), { acknowledged: 1 })
  await two.until(3)
  assert.deepEqual(two.ids, ['3-0', '4-0', '5-0'])
  one.close()
  two.close()
})

test('the worker of the documentation gets entries and acknowledges them', async () => {
  for (let i = 1; i <= 3; i += 1) await post(`${key}?id=${i}-0`, { n: i })
  const sample =
    /```js\n([\s\S]*?)```/.exec(readFileSync('docs/reference/http.md', 'utf8'))?.[1] ?? ''
  const group = 'http://127.0.0.1:7301/v1/streams/orders/groups/mail'
  assert.ok(sample.includes(group))
  const AsyncFunction = (async () => {}).constructor as FunctionConstructor
  const worker = new AsyncFunction('work', sample.replace(group, url(`${key}/groups/mail`)))
  const done: unknown[] = []
  // It fails when the server closes.
  worker(async (fields: unknown) => done.push(fields)).catch(() => {})
  const acknowledged = (): boolean => {
    const pending = done.length > 0 ? ask('XPENDING', key, 'mail', '-', '+', '9') : null
    return pending !== null && 'items' in pending && pending.items.length === 0
  }
  await until(() => done.length === 3 && acknowledged(), 'the worker', WAIT_MS)
  assert.deepEqual(done, [{ n: '1' }, { n: '2' }, { n: '3' }])
})

test('entries that are acknowledged elsewhere make room too', async () => {
  for (let i = 1; i <= 2; i += 1) await post(`${key}?id=${i}-0`, { n: i })
  const events = await Events.open(`${key}/events?group=g&consumer=me&create=0&prefetch=1`)
  await events.until(1)
  ask('XACK', key, 'g', '1-0')
  await events.until(2)
  events.close()
})

test('a consumer that reconnects gets its pending entries first, marked as redelivered', async () => {
  for (let i = 1; i <= 2; i += 1) await post(`${key}?id=${i}-0`, { n: i })
  const path = `${key}/groups/g/events?create=0&consumer=me`
  const first = await Events.open(path)
  await first.until(2)
  first.close()
  await post(`${key}?id=3-0`, { n: 3 })
  const again = await Events.open(path, { 'last-event-id': '1-0' })
  await again.until(2)
  assert.deepEqual(
    again.events.map(({ id, data }) => [id, data.redelivered]),
    [
      ['2-0', true],
      ['3-0', undefined],
    ],
  )
  again.close()
})

test('pending entries of a dead consumer are claimed', async () => {
  await post(`${key}?id=1-0`, { n: 1 })
  ask('XGROUP', 'CREATE', key, 'g', '0')
  ask('XREADGROUP', 'GROUP', 'g', 'dead', 'STREAMS', key, '>')
  const events = await Events.open(`${key}/groups/g/events?consumer=me&claim_min_idle=0`)
  const [event] = await events.until(1)
  assert.equal(event?.data.redelivered, true)
  events.close()
})

test('a node that does not lead the stream redirects to its leader', async () => {
  const elsewhere = keyOf(false)
  const slot = slotOf(Buffer.from(elsewhere))
  const port = slot < 10_923 ? 7302 : 7303
  const to = `http://127.0.0.1:${port}/v1/streams/${elsewhere}`
  const appended = await post(`${elsewhere}?maxlen=5`, { n: 1 })
  assert.equal(appended.status, 307)
  assert.equal(appended.headers.get('location'), `${to}?maxlen=5`)
  const watched = await fetch(url(`${elsewhere}/events?after=0`), { redirect: 'manual' })
  assert.equal(watched.status, 307)
  assert.equal(watched.headers.get('location'), `${to}/events?after=0`)
})

test('a shard without a leader is answered 503', async () => {
  const elsewhere = keyOf(false)
  const leaders = new Map(rig.leaders)
  rig.leaders.clear()
  const answers = await Promise.all([post(elsewhere, { n: 1 }), fetch(url(`${elsewhere}/events`))])
  for (const [shard, leader] of leaders) rig.leaders.set(shard, leader)
  for (const answer of answers) {
    assert.deepEqual([answer.status, answer.headers.get('retry-after')], [503, '1'])
    assert.match(await answer.text(), /CLUSTERDOWN/)
  }
})

test('the routes take the parameters that their schemas describe', () => {
  for (const [id, names] of Object.entries(STREAM_QUERIES))
    assert.deepEqual(names, Object.keys(OPERATIONS[id as StreamOperation].query.shape))
})

test('an event stream ends with `moved` when the stream gets another leader', async () => {
  const events = await Events.open(`${key}/events`)
  await sleep(20)
  const shard = rig.shard(1)
  rig.leaders.set(1, 3)
  for (const work of shard.waiting.splice(0)) work.requester.fail(work.tag, 'moved')
  const [event] = await events.until(1)
  rig.leaders.set(1, 1)
  assert.equal(event?.name, 'moved')
  await sleep(20)
  assert.equal(events.isOver, true)
})

test('a client that disconnects leaves no wait behind', async () => {
  const events = await Events.open(`${key}/events`)
  const shard = rig.shard(1)
  await sleep(20)
  assert.equal(shard.waiting.length, 1)
  events.close()
  await sleep(50)
  assert.equal(shard.waiting.length, 0)
  assert.match(await (await fetch(url('../../metrics'))).text(), /^slotcast_http_event_streams 0$/m)
})

test('CLIENT KILL ends an event stream whose consumer has all that it may have pending', async () => {
  ask('ACL', 'SETUSER', 'worker', 'on', '>w', '~*', '+@all')
  await post(`${key}?id=1-0`, { n: 1 })
  const authorization = `Basic ${Buffer.from('worker:w').toString('base64')}`
  const path = `${key}/groups/g/events?create=0&prefetch=1&consumer=me`
  const events = await Events.open(path, { authorization })
  await events.until(1)
  assert.deepEqual(ask('CLIENT', 'KILL', 'USER', 'worker'), { kind: 'integer', value: 1 })
  await until(() => events.isOver, 'the stream has ended', WAIT_MS)
})

const WRONG: readonly (readonly [string, string, string, unknown, number, RegExp])[] = [
  ['a body that is not JSON', 'POST', 'KEY', '{', 400, /not JSON/],
  ['no fields', 'POST', 'KEY', {}, 400, /needs a field/],
  ['a field that is an object', 'POST', 'KEY', { a: {} }, 400, /neither a string nor a number/],
  ['an invalid ID', 'POST', 'KEY?id=x', { a: 1 }, 400, /Invalid stream ID/],
  ['an invalid ID to begin after', 'GET', 'KEY/events?after=x', null, 400, /Invalid stream ID/],
  ['an invalid length', 'POST', 'KEY?maxlen=x', { a: 1 }, 400, /maxlen/],
  ['a misspelt length', 'POST', 'KEY?maxLen=1', { a: 1 }, 400, /no maxLen .*id, maxlen, forward/],
  ['a filter of events', 'GET', 'KEY/events?after=0&endpoint=a', null, 400, /no endpoint in/],
  ['a second group', 'POST', 'KEY/groups/g/ack?group=h', ['1-0'], 400, /no group in/],
  ['no consumer', 'POST', 'KEY/groups/g/events', null, 400, /consumer/],
  ['a prefetch of 0', 'POST', 'KEY/groups/g/events?consumer=c&prefetch=0', null, 400, /prefetch/],
  ['a missing group', 'POST', 'KEY/groups/g/events?consumer=c', null, 404, /NOGROUP/],
  ['an ack without IDs', 'POST', 'KEY/groups/g/ack', { ids: [] }, 400, /ids is empty/],
  ['an ack without a group', 'POST', 'KEY/ack', { ids: ['1-0'] }, 400, /group/],
  ['an empty key', 'GET', '/events', null, 400, /key is empty/],
  ['invalid percent-encoding', 'GET', '%zz/events', null, 400, /malformed/],
  ['an unknown path', 'GET', 'KEY/nothing', null, 404, /nothing at/],
]

for (const [name, method, path, body, status, text] of WRONG) {
  test(`${name} is refused with ${status}`, async () => {
    const sent = body === null ? null : typeof body === 'string' ? body : JSON.stringify(body)
    const response = await fetch(url(path.replace('KEY', key)), { method, body: sent })
    assert.equal(response.status, status)
    assert.match(await response.text(), text)
  })
}

const METHODS: readonly (readonly [method: string, path: string, allow: string])[] = [
  ['PATCH', 'KEY', 'GET, POST, DELETE'],
  ['POST', 'KEY/events', 'GET'],
  ['DELETE', 'KEY/groups/g/ack', 'POST'],
  ['DELETE', 'KEY/groups/g/events?consumer=me', 'GET, POST'],
  ['DELETE', 'KEY/events?group=g&consumer=me', 'GET, POST'],
]
for (const [method, path, allow] of METHODS) {
  test(`${method} ${path} is refused, and the response names ${allow}`, async () => {
    const response = await fetch(url(path.replace('KEY', key)), { method })
    assert.equal(response.status, 405)
    assert.equal(response.headers.get('allow'), allow)
    assert.deepEqual(await response.json(), { error: `this path needs ${allow}` })
  })
}

const WORKER_PATHS = ['groups/g/events?consumer=me', 'events?group=g&consumer=me']
const BROWSER = { 'user-agent': 'Mozilla/5.0' }

test('a worker reads by GET on both paths, as a program or from a page that is allowed', async () => {
  ask('XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM')
  await post(`${key}?id=1-0`, { n: 1 })
  for (const path of WORKER_PATHS)
    for (const headers of [
      {},
      { ...BROWSER, origin: 'https://board.example.org', 'sec-fetch-site': 'cross-site' },
      { ...BROWSER, 'sec-fetch-site': 'same-origin' },
      { ...BROWSER, 'sec-fetch-site': 'none' },
      { ...BROWSER, referer: `http://127.0.0.1:${server.port}/page` },
    ]) {
      const response = await fetch(url(`${key}/${path}`), { headers })
      assert.equal(response.status, 200, JSON.stringify(headers))
      let text = ''
      for await (const part of response.body ?? []) {
        text += Buffer.from(part).toString()
        if (text.includes('data: ')) break
      }
      assert.match(text, /^id: 1-0$/m)
    }
})

test('a GET that may come from another site takes no entry and makes no group, nor does a HEAD', async () => {
  await post(`${key}?id=1-0`, { n: 1 })
  ask('XGROUP', 'CREATE', key, 'g', '0')
  for (const path of [...WORKER_PATHS, 'groups/new/events?consumer=me&create=0']) {
    assert.equal((await fetch(url(`${key}/${path}`), { method: 'HEAD' })).status, 405)
    for (const headers of [
      { origin: 'https://other.example' },
      { 'sec-fetch-site': 'cross-site' },
      { 'sec-fetch-site': 'same-site' },
      { 'sec-fetch-site': 'none', 'sec-purpose': 'prefetch' },
      { referer: 'http://other.example/' },
      { referer: 'no address' },
      BROWSER,
    ]) {
      const { status } = await fetch(url(`${key}/${path}`), { headers })
      assert.equal(status, 403, JSON.stringify(headers))
    }
  }
  assert.deepEqual(ask('XPENDING', key, 'g', '-', '+', '9'), { kind: 'array', items: [] })
  const groups = ask('XINFO', 'GROUPS', key)
  assert.ok('items' in groups)
  assert.equal(groups.items.length, 1)
})

test('a key of another type is refused with 409', async () => {
  ask('SET', key, 'text')
  assert.equal((await post(key, { a: 1 })).status, 409)
  assert.equal((await fetch(url(`${key}/events`))).status, 409)
})

test('incomplete bodies count among the bytes that all clients sent', async () => {
  const { received } = rig.broker
  const { max } = received
  received.max = 1024 * 1024
  const head = `POST /v1/streams/${key} HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9000000\r\n\r\n`
  const socket = connect(server.port, '127.0.0.1')
  socket.on('error', () => {})
  const closed = new Promise<void>(resolve => socket.once('close', () => resolve()))
  socket.write(head)
  socket.write(Buffer.alloc(2 * 1024 * 1024, 'x'))
  await closed
  received.max = max
  assert.equal(received.bytes, 0)
})

test('a body that would make a command too large for the replicas is refused before it is made', async () => {
  const ones = new Array<number>(600_000).fill(1)
  for (const body of [
    { a: ones },
    { ['n'.repeat(1_000_000)]: ones.slice(0, 3_000) },
    { a: 'x'.repeat(limits.valueBytesMax + 1) },
  ]) {
    const response = await post(key, body)
    assert.ok(response.status >= 400 && response.status < 500, `${response.status}`)
  }
  assert.deepEqual(ask('XLEN', key), { kind: 'integer', value: 0 })
})

test('what a quota refuses is answered 429, with the time to try again', async () => {
  ask('ACL', 'SETUSER', 'greedy', 'on', '>g', '~*', '+@all')
  ask('ACL', 'QUOTA', 'greedy', 'commands', '1')
  const authorization = `Basic ${Buffer.from('greedy:g').toString('base64')}`
  const entry = { a: 1 }
  const first = await post(key, entry, { authorization })
  const second = await post(key, entry, { authorization })
  assert.deepEqual([first.status, second.status], [201, 429])
  assert.equal(second.headers.get('retry-after'), '1')
  assert.match(await second.text(), /the quota of user/)
  assert.deepEqual(ask('XLEN', key), { kind: 'integer', value: 1 })
})
