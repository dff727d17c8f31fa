// Managed groups through the TypeScript client on real nodes: settings, leases, dead letters, delayed entries, requests
// and relays, at the end also while a leader is killed.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Client,
  type ConsumeEvent,
  type ConsumeOptions,
  type Consumer,
  connect,
  type Delivery,
  type GroupSettings,
  type StreamSettings,
} from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection, listOf } from '../chaos/connection.ts'
import { eventually } from '../support/until.ts'

/** A renewal may be two thirds of this late. */
const LEASE_MS = 2_000
const HOUR_MS = 3_600_000
const PATIENT = { connectMs: 30_000, deadlineMs: 60_000 }
const LONG = { timeout: 120_000 }

let cluster: LocalCluster
let seeds: string[]
let client: Client
const requesters: Client[] = []
let release: () => void = () => {}
let scenario: Promise<void>

before(async () => {
  await new Promise<void>((resolve, reject) => {
    scenario = LocalCluster.run({}, async started => {
      cluster = started
      await cluster.awaitHome()
      seeds = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
      client = await connect({ seeds, ...PATIENT })
      resolve()
      await new Promise<void>(done => {
        release = done
      })
    })
    scenario.catch(reject)
  })
})

after(async () => {
  await Promise.all([client, ...requesters].map(one => one.close()))
  release()
  await scenario
})

/** Makes the group `g` without a backoff, and appends entries with `n` from 0. @returns their IDs */
async function fill(key: string, settings: GroupSettings, count: number): Promise<string[]> {
  await client.groups.configure(key, 'g', { backoffMs: [0, 0], ...settings })
  return Promise.all(Array.from({ length: count }, (_, n) => client.streams.append(key, { n })))
}

function consume(key: string, consumer: string, more: Partial<ConsumeOptions> = {}): Consumer {
  return client.consume({ group: 'g', consumer, streams: [key], ...more })
}

async function requesterWith(replyPrefix: string): Promise<Client> {
  const requester = await connect({ seeds, replyPrefix, ...PATIENT })
  requesters.push(requester)
  return requester
}

const next = async (consumer: Consumer) => (await consumer.next()).value as Delivery
const stateOf = (key: string) => client.groups.describe(key, 'g')
const numbersIn = async (key: string) =>
  (await client.streams.range(key)).map(entry => Number(entry.get('n')))
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n)

async function reasonsOf(key: string, id: string): Promise<string[]> {
  const { groups } = await client.streams.entry(key, id)
  return groups[0]?.history.map(({ consumer, reason }) => `${consumer} ${reason}`) ?? []
}

/** Tests that mostly wait, and so run at the same time. */
const together = new Map<string, () => Promise<void>>()
/** The same for tests whose leases must not end. They do not run beside those that make load. */
const leasing = new Map<string, () => Promise<void>>()

// Settings and appends.

together.set('each setting of a group is set, described and taken away', async () => {
  const settings: GroupSettings = {
    ...{ leaseMs: 30_000, maxDeliveries: 5, backoffMs: [10, 20], deadLetter: '{set}:letters' },
    ...{ orderBy: 'customer', filter: { field: 'topic', pattern: 'eu.*' }, maxInFlight: 7 },
    ...{ prefetch: 3, rate: { count: 4, perMs: 900 }, pauseMs: Infinity },
    ...{ consumerTtlMs: 8_000, history: 11 },
  }
  await client.groups.configure('set', 'g', settings)
  assert.deepEqual(await stateOf('set'), {
    ...{ settings, managed: true, paused: true, ready: 0, waiting: 0, leased: 0, held: 0 },
    ...{ dead: 0, oldestMs: null, nextMs: null },
  })
  const none = { deadLetter: null, orderBy: null, filter: null, rate: null, pauseMs: 0 }
  await client.groups.configure('set', 'g', none)
  const rest = { ...settings, ...none, deadLetter: '{set}:dead:g' }
  assert.deepEqual((await stateOf('set')).settings, rest)
  await client.groups.configure('set', 'g', {}, { reset: true })
  assert.equal((await stateOf('set')).managed, false)
  await assert.rejects(client.groups.configure('set', 'absent', none, { createFrom: null }), {
    code: 'NOGROUP',
  })
})

together.set('wrong settings and options are refused before anything is sent', async () => {
  const usage = (message: RegExp) => ({ code: 'USAGE', message })
  const configure = (settings: object) => client.groups.configure('wrong', 'g', settings)
  await assert.rejects(configure({ lease: 5 }), usage(/no setting lease, only leaseMs/))
  await assert.rejects(configure({ leaseMs: 1.5 }), usage(/leaseMs must be a whole number/))
  await assert.rejects(configure({ backoffMs: [5] }), usage(/backoffMs\[1\]/))
  await assert.rejects(configure({}), usage(/no setting/))
  await assert.rejects(client.streams.configure('wrong', { maxAgeMs: -1 }), usage(/maxAgeMs/))
  const append = (options: object) => () => client.streams.append('wrong', { n: 1 }, options)
  assert.throws(append({ delayMs: 1, at: 2 }), usage(/only one of/))
  assert.throws(append({ delayMs: 1, id: '1-0' }), usage(/cannot have id/))
  assert.throws(append({ at: new Date('never') }), usage(/at must be/))
  assert.throws(append({ ttlMs: 0 }), usage(/ttlMs/))
  assert.equal(await client.keys.exists(['wrong']), 0)
})

together.set('entries arrive later, recur, expire and are cancelled', async () => {
  const { streams } = client
  for (const key of ['later', '{tag}later']) {
    const never = await streams.append(key, { n: 0 }, { at: new Date(Date.now() + HOUR_MS) })
    await streams.append(key, { n: 1 }, { delayMs: 100 })
    await eventually(async () => (await streams.length(key)) > 0)
    assert.deepEqual(
      [await streams.cancel(key, never), await streams.cancel(key, never)],
      [true, false],
    )
    assert.deepEqual(await numbersIn(key), [1])
  }
  const every = { name: 'tick', rule: 100 }
  const rule = await streams.append('ticks', { n: 2 }, { every })
  await eventually(async () => (await streams.length('ticks')) >= 3)
  assert.equal(await streams.append('ticks', { n: 2 }, { every }), rule)
  assert.equal(await streams.cancel('ticks', rule), true)
  const kept = await streams.append('brief', { n: 3 }, { ttlMs: HOUR_MS })
  const gone = await streams.append('brief', { n: 4 }, { ttlMs: 50 })
  await eventually(async () => !(await streams.entry('brief', gone)).present)
  assert.equal((await streams.entry('brief', kept)).endsAt, Number.parseInt(kept, 10) + HOUR_MS)
  assert.equal((await streams.describe('brief')).ends, 1)
})

together.set(
  'retention is set and described, and a work queue drops what is acknowledged',
  async () => {
    const ids = await fill('queue', {}, 3)
    const settings: StreamSettings = {
      ...{ maxLength: 9, maxAgeMs: HOUR_MS, maxBytes: 1_000_000 },
      ...{ references: 'delete', deadLetter: '{queue}:expired' },
    }
    await client.streams.configure('queue', settings)
    assert.deepEqual(await client.streams.describe('queue'), {
      settings,
      ends: 0,
      trimmedUnread: 0,
    })
    const queue: StreamSettings = {
      ...{ maxLength: 0, maxAgeMs: null, maxBytes: null },
      ...{ references: 'acked', deadLetter: null },
    }
    await client.streams.configure('queue', queue)
    assert.deepEqual((await client.streams.describe('queue')).settings, queue)
    await client.groups.read('queue', 'g', 'c')
    const acks = ids.slice(0, 2).map(id => ({ key: 'queue', group: 'g', id }))
    assert.notEqual(await client.streams.append('{queue}:out', { n: 7 }, { acks }), null)
    assert.equal(await client.streams.append('{queue}:out', { n: 8 }, { acks }), null)
    assert.deepEqual([await numbersIn('queue'), await numbersIn('{queue}:out')], [[2], [7]])
  },
)

// Consumers of managed groups.

leasing.set(
  'a handler that takes several leases keeps its entry, and those in the queue',
  async () => {
    await fill('slow', { leaseMs: LEASE_MS, maxDeliveries: 1 }, 300)
    const worker = consume('slow', 'worker', { credit: 300 })
    const first = await next(worker)
    await eventually(() => stateOf('slow').then(({ leased, dead }) => leased + dead === 300))
    await sleep(2.5 * LEASE_MS)
    const { leased, dead } = await stateOf('slow')
    assert.deepEqual([leased, dead, first.signal.aborted], [300, 0, false])
    assert.equal(await first.ack(), true)
    await worker.stop()
  },
)

leasing.set(
  'a handler that hangs loses its entry, and its queue goes to others uncounted',
  async () => {
    const ids = await fill('hang', { leaseMs: LEASE_MS }, 5)
    const events: ConsumeEvent[] = []
    const onEvent = (event: ConsumeEvent) => void events.push(event)
    const hanging = consume('hang', 'hanging', { maxHoldMs: LEASE_MS / 2, onEvent })
    const hung = await next(hanging)
    await once(hung.signal, 'abort')
    assert.deepEqual(events.at(-1), { type: 'lost', stream: 'hang', id: ids[0], reason: 'hold' })
    const other = consume('hang', 'other')
    const taken = new Map<string, Delivery>()
    while (taken.size < ids.length) await next(other).then(one => taken.set(one.id, one))
    assert.deepEqual(
      ids.map(id => taken.get(id)?.deliveriesBefore),
      [1, 0, 0, 0, 0],
    )
    // The entry belongs to the other consumer now.
    assert.equal(await hung.reject('late'), false)
    assert.deepEqual(await reasonsOf('hang', hung.id), ['hanging lease'])
    for (const delivery of taken.values()) assert.equal(await delivery.ack(), true)
    await other.stop()
    // The consumer reads again when its application asks for an entry.
    const id = await client.streams.append('hang', { n: 5 })
    const later = await next(hanging)
    assert.deepEqual([later.id, await later.ack()], [id, true])
    await hanging.stop()
  },
)

leasing.set('an entry that expires while it is leased can be finished', async () => {
  await fill('expiring', { leaseMs: LEASE_MS }, 0)
  const worker = consume('expiring', 'worker')
  const coming = next(worker)
  await client.streams.append('expiring', { n: 0 }, { ttlMs: 1.5 * LEASE_MS })
  const delivery = await coming
  await eventually(async () => (await client.streams.length('expiring')) === 0)
  await sleep(LEASE_MS)
  assert.deepEqual([delivery.signal.aborted, await delivery.ack()], [false, true])
  await worker.stop()
})

together.set('failures end as dead letters with their reasons, and are redriven', async () => {
  const [id = ''] = await fill('fail', { maxDeliveries: 2 }, 1)
  const worker = consume('fail', 'worker')
  const first = await next(worker)
  assert.throws(() => first.nack({ delayMs: -1 }), { code: 'USAGE' })
  await first.nack({ reason: 'HTTP 500' })
  await (await next(worker)).nack({ reason: 'HTTP 503' })
  await client.streams.append('fail', { n: 1, '@reason': 'my own' })
  await (await next(worker)).reject('no such customer')
  const waiting = await client.streams.append('fail', { n: 2 })
  await (await next(worker)).nack({ delayMs: HOUR_MS, reason: 'busy' })
  const [life] = (await client.streams.entry('fail', waiting)).groups
  assert.deepEqual([life?.name, life?.state, life?.deliveries], ['g', 'waiting', 1])
  assert.equal(life?.until, (life?.history[0]?.at ?? 0) + HOUR_MS)
  const [limit, rejected] = await client.groups.deadLetters('fail', 'g')
  assert.deepEqual(
    [limit?.entry.id, limit?.key, limit?.group, limit?.consumer, limit?.deliveries, limit?.reason],
    [id, 'fail', 'g', 'worker', 2, 'HTTP 503'],
  )
  assert.match(limit?.history ?? '', /^worker \d+ HTTP 500\nworker \d+ HTTP 503$/)
  assert.deepEqual(rejected?.entry.toObject(), { n: '1', '@reason': 'my own' })
  assert.equal(rejected?.reason, 'no such customer')
  const after = limit?.id ?? ''
  assert.deepEqual(await client.groups.deadLetters('fail', 'g', { after }), [rejected])
  assert.equal(await client.groups.redrive('fail', 'g', { count: 1 }), 1)
  const again = await next(worker)
  assert.deepEqual([again.entry.toObject(), again.deliveriesBefore], [{ n: '0' }, 0])
  await again.ack()
  await worker.stop()
})

together.set('a redrive of all dead letters ends although they fail again', async () => {
  await fill('poison', {}, 250)
  const worker = consume('poison', 'worker')
  const rejecting = (async () => {
    for await (const delivery of worker) void delivery.reject()
  })()
  await eventually(async () => (await stateOf('poison')).dead === 250)
  assert.equal(await client.groups.redrive('poison', 'g'), 250)
  await worker.stop()
  await rejecting
})

leasing.set(
  'of two workers that forward the same entries, one result each is appended',
  async () => {
    await fill('{two}:in', { leaseMs: LEASE_MS }, 20)
    const slow = consume('{two}:in', 'slow', { maxHoldMs: 0 })
    const late = await Promise.all(upTo(20).map(() => next(slow)))
    const fast = consume('{two}:in', 'fast')
    const taken = await Promise.all(upTo(20).map(() => next(fast)))
    await assert.rejects(async () => taken[0]?.forward('elsewhere', { n: 0 }), {
      code: 'CROSSSLOT',
    })
    const both = late.flatMap((one, i) => [one, taken[i] as Delivery])
    const forward = (one: Delivery) => one.forward('{two}:out', one.entry.toObject())
    const ids = await Promise.all(both.map(forward))
    assert.equal(ids.filter(id => id !== null).length, 20)
    assert.deepEqual(
      (await numbersIn('{two}:out')).sort((a, b) => a - b),
      upTo(20),
    )
    assert.deepEqual(await client.groups.pending('{two}:in', 'g'), [])
    assert.equal(slow.acked + fast.acked, 20)
    await Promise.all([slow.stop(), fast.stop()])
  },
)

together.set('a consumer that stops lets a handler finish, and gives back the rest', async () => {
  const ids = await fill('stop', { leaseMs: HOUR_MS }, 6)
  const worker = consume('stop', 'worker', { credit: 5, stopMs: 3_000 })
  const [finished, unfinished] = [await next(worker), await next(worker)]
  await eventually(async () => (await stateOf('stop')).leased === 5)
  // Like an entry that the node read for the consumer, and that never arrived.
  assert.equal((await client.groups.read('stop', 'g', 'worker')).length, 1)
  const stopped = worker.stop()
  await sleep(100)
  assert.equal(await finished.ack(), true)
  await stopped
  assert.deepEqual([finished.signal.aborted, unfinished.signal.aborted], [false, true])
  const pending = await client.groups.pending('stop', 'g')
  assert.deepEqual(
    pending.map(({ id, consumer, deliveries }) => [id, consumer, deliveries]),
    ids.slice(1).map((id, i) => [id, '', i === 0 ? 1 : 0]),
  )
  assert.deepEqual(await reasonsOf('stop', unfinished.id), ['worker stopped'])
})

together.set('a stream with a higher priority is drained first', async () => {
  const streams = ['{p}:low', '{p}:high']
  for (const key of streams) await fill(key, {}, 40)
  const worker = consume('', 'worker', { streams, priorities: { '{p}:high': 1 }, credit: 4 })
  const order: string[] = []
  for await (const delivery of worker) {
    order.push(delivery.stream)
    await delivery.ack()
    if (order.length === 80) break
  }
  // Entries that use the credit already are not taken back.
  assert.ok(order.lastIndexOf('{p}:high') < 40 + 4, order.join())
})

// Requests and relays.

/** The keys of all nodes that begin with `prefix`. */
async function keysOf(prefix: string): Promise<string[]> {
  const found: string[] = []
  for (const { number } of cluster.nodes) {
    const connection = await Connection.open(cluster.respPort(number))
    found.push(...listOf(await connection.ask(['KEYS', `${prefix}*`], 10_000)).map(String))
    connection.close()
  }
  return found
}

together.set(
  'each request gets its own reply, and the stream of replies is trimmed and deleted',
  async () => {
    const requester = await requesterWith('mine:')
    await fill('squares', {}, 0)
    const service = consume('squares', 'service')
    const serving = (async () => {
      for await (const request of service) {
        const fields = { square: Number(request.entry.get('n')) ** 2 }
        void request.reply(fields)
        void request.reply(fields)
      }
    })()
    const ask = (n: number) => requester.request('squares', { n }, { timeoutMs: 60_000 })
    const replies = await Promise.all(upTo(300).map(ask))
    assert.deepEqual(
      replies.map(reply => reply.toObject()),
      upTo(300).map(n => ({ square: String(n * n) })),
    )
    await service.stop()
    await serving
    assert.equal(service.acked, 300)
    const [key = '', ...others] = await keysOf('mine:')
    assert.deepEqual(others, [])
    assert.notEqual(await client.keys.timeToLive(key), null, 'it expires if the client is killed')
    await eventually(async () => (await client.streams.length(key)) < 300)
    await requester.close()
    assert.deepEqual(await keysOf('mine:'), [])
  },
)

together.set(
  'a request without a reply ends and expires, and a late reply creates no key',
  async () => {
    const requester = await requesterWith('gone:')
    await fill('silent', {}, 1)
    // A timeout that ends before the request is appended has another code.
    let code = ''
    for (let timeoutMs = 200; code !== 'NOREPLY'; timeoutMs *= 2) {
      code = await requester.request('silent', { n: 1 }, { timeoutMs }).catch(error => error.code)
      assert.match(code, /^(NOREPLY|INDOUBT|DEADLINE)$/)
    }
    await eventually(async () => (await client.streams.length('silent')) === 1)
    const service = consume('silent', 'service')
    const plain = await next(service)
    await assert.rejects(plain.reply({ n: 0 }), { code: 'USAGE' })
    await plain.ack()
    const abort = new AbortController()
    const aborted = requester.request('silent', { n: 2 }, { signal: abort.signal })
    const closed = requester.request('silent', { n: 3 })
    const late = [await next(service), await next(service)]
    abort.abort()
    await assert.rejects(aborted, { code: 'INDOUBT' })
    await Promise.all([assert.rejects(closed, { code: 'CLOSED' }), requester.close()])
    for (const request of late) assert.equal(await request.reply({ n: 0 }), false)
    assert.deepEqual(await keysOf('gone:'), [])
    await service.stop()
  },
)

for (const keepIds of [false, true])
  together.set(
    `a relay that is killed between append and ack repeats nothing (keepIds: ${keepIds})`,
    async () => {
      const [from, to] = [`outbox-${keepIds}`, `inbox-${keepIds}`]
      const ids = await Promise.all(upTo(160).map(n => client.streams.append(from, { n })))
      const args = [
        join(import.meta.dirname, 'dying-relay.ts'),
        seeds.join(),
        from,
        to,
        `${keepIds}`,
      ]
      const [, signal] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit')
      assert.equal(signal, 'SIGKILL')
      assert.equal(await client.streams.length(to), 100)
      assert.equal((await client.groups.pending(from, `relay:${to}`)).length, 50)
      // With `keepIds`, relays may even run beside each other.
      const relays = upTo(keepIds ? 2 : 1).map(() => client.relay({ from, to, keepIds }))
      await eventually(() => relays.reduce((sum, { relayed }) => sum + relayed, 0) === 110)
      await Promise.all(relays.map(relay => relay.stop().then(() => relay.done)))
      assert.deepEqual(await numbersIn(to), upTo(160))
      if (keepIds)
        assert.deepEqual(
          (await client.streams.range(to)).map(({ id }) => id),
          ids,
        )
    },
  )

together.set('a relay that cannot keep the IDs ends, and acknowledges nothing', async () => {
  await client.streams.append('source', { n: 0 }, { id: '1-0' })
  await client.streams.append('target', { n: 1 })
  const options = { from: 'source', to: 'target', group: 'g', keepIds: true }
  await assert.rejects(client.relay(options).done, /from another writer/)
  assert.equal((await client.groups.pending('source', 'g')).length, 1)
  await client.groups.configure('source', 'g', { leaseMs: HOUR_MS })
  await assert.rejects(client.relay(options).done, /without leaseMs/)
})

together.set('a relay refuses a group with a lease, which would repeat entries', async () => {
  await fill('leased-outbox', { leaseMs: HOUR_MS }, 1)
  const relay = client.relay({ from: 'leased-outbox', to: 'leased-inbox', group: 'g' })
  let fault = ''
  relay.done.catch(error => {
    fault = error.message
  })
  await eventually(() => fault !== '' || relay.relayed > 0)
  assert.match(fault, /without leaseMs/)
})

describe('while all nodes run', { concurrency: true }, () => {
  for (const [name, run] of together) test(name, LONG, run)
})

describe('while leases run', { concurrency: true }, () => {
  for (const [name, run] of leasing) test(name, LONG, run)
})

// This comes last: an election extends the leases of the other tests.
describe('a leader is killed', LONG, () => {
  test('a handler keeps its entry, and a relay and a request go on', async () => {
    const key = '{kill}:work'
    await Promise.all(upTo(2_000).map(n => client.streams.append('feed', { n })))
    await fill(key, { leaseMs: LEASE_MS, maxDeliveries: 1 }, 4)
    // All credit is in use, so the consumer does not read.
    const worker = consume(key, 'worker', { credit: 4 })
    const working = await next(worker)
    await eventually(async () => (await stateOf(key)).leased === 4)
    const requester = await requesterWith('{kill}:')
    const service = consume('{kill}:ask', 'service')
    const answer = requester.request('{kill}:ask', { n: 1 }, { timeoutMs: 60_000 })
    const request = await next(service)
    const relay = client.relay({ from: 'feed', to: '{kill}:copy' })
    await eventually(() => relay.relayed > 0)
    await cluster.node(await cluster.leaderOf(key)).kill()
    await request.reply({ n: 2 })
    assert.equal((await answer).get('n'), '2')
    const sinceOf = async () => (await client.streams.entry(key, working.id)).groups[0]?.since ?? 0
    const elected = await sinceOf()
    // The election alone would keep the lease for a while. Renewals move its beginning.
    await eventually(async () => (await sinceOf()) > elected + LEASE_MS)
    assert.equal(working.signal.aborted, false)
    await working.forward('{kill}:done', working.entry.toObject())
    for (let i = 1; i < 4; i += 1) {
      const delivery = await next(worker)
      assert.equal(delivery.deliveriesBefore, 0)
      await delivery.forward('{kill}:done', delivery.entry.toObject())
    }
    assert.deepEqual([await numbersIn('{kill}:done'), (await stateOf(key)).dead], [upTo(4), 0])
    await eventually(() => relay.relayed === 2_000)
    assert.deepEqual(await numbersIn('{kill}:copy'), upTo(2_000))
    await Promise.all([worker.stop(), service.stop(), relay.stop(), requester.close()])
  })
})
