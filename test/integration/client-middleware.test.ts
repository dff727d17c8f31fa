// The TypeScript client's middleware and traces, and what it tells of failed jobs.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { after, test } from 'node:test'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { connect, RetryLater } from '../../src/client/index.ts'
import { tracing } from '../../src/client/tracing.ts'
import { startCluster } from '../../src/testing/cluster.ts'
import { eventually } from '../support/until.ts'
import '../support/node-exits.ts'

const cluster = await startCluster({ nodes: 1 })
const clients = []
after(async () => {
  await Promise.all(clients.map(each => each.close()))
  await cluster.stop()
})

async function clientWith(middleware, options = {}) {
  const client = await connect({ seeds: cluster.seeds, connectMs: 30_000, middleware, ...options })
  clients.push(client)
  return client
}

const plain = await clientWith([])
const LIMIT = { timeout: 60_000 }
const QUIET = { backoffMs: [1, 1], onFailure() {} }
const usage = message => ({ code: 'USAGE', message })
const waiting = async name =>
  (await Array.fromAsync(plain.queue(name).list('waiting'))).map(job => job.data)
const fieldNames = async name =>
  (await plain.command('XRANGE', name, '-', '+'))[0][1].filter((_, i) => i % 2 === 0)
const decline = () => {
  throw new TypeError('cannot charge', { cause: new Error('connection reset') })
}

test('the first is the outermost, and fields and results pass through', LIMIT, async () => {
  const log = []
  const named = name => ({
    async add(job, next) {
      job.fields[name] = `${job.queue} ${job.data} ${job.options.id}`
      log.push(`add ${name} ${(await next()).duplicate}`)
    },
    async handle(job, next) {
      log.push(`${job.fields[name]} ${job.group}`)
      log.push(`${name} ${await next()}`)
    },
  })
  const queue = (await clientWith([named('a'), named('b')])).queue('wrapped')
  await queue.add(1, { id: 'x', keepResult: true })
  queue.work(job => job.data + 1)
  assert.equal(await queue.wait('x'), 2)
  assert.equal(await queue.run(1, { id: 'x' }), 2)
  assert.deepEqual(log, [
    ...['add b false', 'add a false', 'wrapped 1 x workers', 'wrapped 1 x workers'],
    ...['b 2', 'a 2', 'add b true', 'add a true'],
  ])
  for (const wrong of [tracing(), [tracing], [{}], [null], [{ add: 1 }]])
    await assert.rejects(clientWith(wrong), usage(/^middleware must be an array/))
})

test(
  'jobs keep their order and their batches, although earlier ones wait longer',
  LIMIT,
  async () => {
    const numbers = Array.from({ length: 200 }, (_, i) => i)
    let sent = 0
    const add = async ({ data }, next) => {
      for (let turn = data; turn < 100; turn += 1) await nextTurn()
      sent += 1
      await next()
    }
    const queue = (await clientWith([{ add }])).queue('ordered')
    await queue.add(100)
    await Promise.all(numbers.map(n => queue.add(n)))
    // The appends of one turn of the event loop leave as one batch.
    const inFirstTurn = nextTurn().then(() => sent)
    await queue.addMany(numbers.map(n => ({ data: 100 + n })))
    assert.equal(await inFirstTurn, 401)
    assert.deepEqual(await waiting('ordered'), [100, ...numbers, ...numbers.map(n => 100 + n)])
  },
)

test(
  'an add succeeds exactly if its job is stored, whatever a middleware does',
  LIMIT,
  async () => {
    const set = fields => (job, next) => Object.assign(job.fields, fields) && next()
    const acts = {
      never() {},
      hangs: () => new Promise(() => {}),
      twice: (_, next) => next().then(next),
      unawaited: (_, next) => void next(),
      swallows: (job, next) => set({ id: 'other' })(job, next).catch(() => {}),
      number: set({ n: 1 }),
      many: set(Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`f${i}`, '']))),
      throws: decline,
    }
    const client = await clientWith([{ add: (job, next) => acts[job.data](job, next) }])
    const queue = client.queue('odd')
    await assert.rejects(queue.add('never'), usage(/without calling next, so the job was not/))
    await assert.rejects(queue.add('swallows'), usage(/cannot set the field id/))
    await assert.rejects(queue.add('number'), usage(/n must be a string/))
    await assert.rejects(queue.add('many'), usage(/at most 64/))
    const [hung, behind] = [queue.add('hangs', { deadlineMs: 20 }), queue.add('unawaited')]
    await assert.rejects(hung, { code: 'DEADLINE', message: /has not called next/ })
    await behind
    const warned = once(process, 'warning')
    await queue.add('twice')
    assert.match((await warned)[0].message, /was added, but .* only once/)
    const jobs = ['unawaited', 'throws', 'twice'].map(data => ({ data }))
    const error = await queue.addMany(jobs).catch(each => each)
    assert.deepEqual([error.cause.message, error.outcomes.length], ['cannot charge', 1])
    assert.deepEqual(await waiting('odd'), ['unawaited', 'twice', 'unawaited'])
  },
)

test('addMany stops at a refused job, and waits for its middleware', LIMIT, async () => {
  await plain.command('SET', 'text', '1')
  let open = 0
  const add = async (_, next) => {
    open += 1
    await next().catch(() => nextTurn())
    open -= 1
  }
  let taken = 0
  function* endless() {
    for (;;) yield { data: ++taken }
  }
  const queue = (await clientWith([{ add }])).queue('text')
  const error = await queue.addMany(endless()).catch(each => each)
  assert.deepEqual([error.cause.code, open], ['WRONGTYPE', 0])
  assert.ok(taken <= 4_097, `${taken} jobs`)
})

test('no middleware makes a job done whose handler has not succeeded', LIMIT, async () => {
  const seen = []
  const acts = {
    never() {},
    twice: next => next().then(next),
    swallows: next => next().catch(() => {}),
    invalid: next => next().catch(error => seen.push(error.name)),
  }
  const client = await clientWith([{ handle: (job, next) => acts[job.data ?? 'invalid'](next) }])
  const queue = client.queue('handled')
  await queue.addMany(['never', 'twice', 'swallows'].map(data => ({ data })))
  await plain.streams.append('handled', { data: '{' })
  const handler = ({ data }) => seen.push(data) && data === 'swallows' && decline()
  queue.work(handler, { ...QUIET, maxDeliveries: 1 })
  await eventually(async () => (await queue.deadLetters()).length === 4)
  assert.match(
    (await queue.deadLetters()).map(letter => letter.reason).join('\n'),
    /handler has not run\n.*only once.*\n.*cannot charge\ndata is not JSON/,
  )
  assert.deepEqual(seen, ['twice', 'swallows', 'UnrecoverableError'])
})

const exporter = new InMemorySpanExporter()
const tracerProvider = new TracerProvider({
  spanProcessors: [new SimpleSpanProcessor({ exporter })],
})
const tracer = tracerProvider.getTracer('test')
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
const spans = name => exporter.getFinishedSpans().filter(span => span.name === name)
const parentOf = span => span.parentSpanContext?.spanId
const idOf = span => span.spanContext().spanId
const inSpan = (name, work) =>
  tracer.startActiveSpan(name, async span => {
    await work()
    span.end()
  })

test('each attempt runs in a child of the span that has added its job', LIMIT, async () => {
  const queue = (await clientWith([tracing({ tracerProvider })])).queue('traced')
  await inSpan('request', () => queue.add('secret', { id: 'a' }))
  const steps = [decline, () => Promise.reject(new RetryLater(0)), () => {}]
  const handler = () => inSpan('inside', nextTurn).then(steps.shift())
  await inSpan('start', () => queue.work(handler, QUIET))
  await queue.wait('a')
  const [[send], attempts] = [spans('send traced'), spans('process traced')]
  const common = operation => ({
    'messaging.system': 'slotcast',
    'messaging.destination.name': 'traced',
    'messaging.operation.name': operation,
    'messaging.operation.type': operation,
    'messaging.message.id': 'a',
    'server.address': '127.0.0.1',
    'server.port': Number(cluster.seeds[0].split(':')[1]),
  })
  assert.deepEqual(
    [send.kind, parentOf(send), send.attributes],
    [SpanKind.PRODUCER, idOf(spans('request')[0]), common('send')],
  )
  assert.deepEqual(
    attempts.map(span => [span.kind, parentOf(span), span.status.code === SpanStatusCode.ERROR]),
    [true, false, false].map(isError => [SpanKind.CONSUMER, idOf(send), isError]),
  )
  for (const { links } of attempts)
    assert.deepEqual(
      links.map(link => link.context.spanId),
      [idOf(send)],
    )
  assert.deepEqual(spans('inside').map(parentOf), attempts.map(idOf))
  assert.deepEqual(attempts[0].attributes, {
    ...common('process'),
    'messaging.consumer.group.name': 'workers',
    'slotcast.delivery': 1,
    'error.type': 'TypeError',
  })
  assert.match(
    attempts[0].events[0].attributes['exception.stacktrace'],
    /Caused by: Error: connection reset/,
  )
  await plain.streams.append('traced', { data: '1', traceparent: 'broken' })
  await eventually(() => spans('process traced').length === 4)
  assert.equal(parentOf(spans('process traced')[3]), undefined)
  assert.deepEqual(spans('process traced')[3].links, [])
})

test('one trace covers a tree of jobs, in which parking is no failure', LIMIT, async t => {
  const logged = t.mock.method(console, 'error', () => {})
  const seen = []
  const watcher = {
    add(job, next) {
      if (job.parent) job.fields.from = `${job.parent.queue} ${job.parent.id}`
      return next()
    },
    async handle(job, next) {
      const result = await next().catch(String)
      if (job.queue === 'tree') seen.push([job.isParked, result])
    },
  }
  const client = await clientWith([tracing({ tracerProvider }), watcher])
  const [tree, leaves] = [client.queue('tree'), client.queue('leaves')]
  await inSpan('planting', () => tree.add(null, { id: 'a', keepResult: true }))
  tree.work(async job => {
    void job.step('beside', () => inSpan('beside', () => sleep(100)))
    return await job.children('c', leaves, [1, 2])
  })
  await eventually(() => seen.length === 1)
  assert.equal(spans('beside').length, 1, 'middleware wraps the steps that were still running')
  leaves.work(job => job.fields.from)
  const results = ['tree a', 'tree a']
  assert.deepEqual(await tree.wait('a'), results)
  assert.deepEqual(seen, [
    [true, undefined],
    [false, results],
  ])
  const [first, second] = spans('process tree')
  assert.deepEqual(
    [first, second].map(each => each.attributes['slotcast.parked']),
    [true, undefined],
  )
  assert.deepEqual(
    [...spans('beside'), ...spans('process leaves')].map(parentOf),
    Array(3).fill(idOf(first)),
  )
  for (const span of [first, second, ...spans('process leaves')]) {
    assert.equal(span.spanContext().traceId, spans('planting')[0].spanContext().traceId)
    assert.deepEqual([span.status.code, span.events], [SpanStatusCode.UNSET, []])
  }
  assert.deepEqual([spans('send leaves'), logged.mock.calls], [[], []])
})

test('the schema of their queue refuses children before any is added', LIMIT, async () => {
  const validate = async value => (value > 0 ? { value } : { issues: [{ message: 'too small' }] })
  const checked = plain.queue('checked-children', { schema: { '~standard': { validate } } })
  const parents = plain.queue('checking-parents')
  parents.work(job => job.children('c', checked, [1, 0]).catch(error => error.message))
  assert.equal(await parents.run(null), 'invalid data: too small')
  assert.deepEqual(await waiting(checked.name), [])
})

test('spans and logs name only the type of an error that may quote the data', LIMIT, async t => {
  const logged = t.mock.method(console, 'error', () => {})
  const client = await clientWith([tracing({ tracerProvider })])
  const validate = data => {
    if (data === 'throw 4242') throw new RangeError(data)
    return data === 'valid' ? { value: data } : { issues: [{ message: `received ${data}` }] }
  }
  const queue = client.queue('cards', { schema: { '~standard': { validate } } })
  for (const data of ['"4242"', '"throw 4242"', 'card 4242', '"valid"'])
    await plain.streams.append('cards', { data })
  queue.work(() => queue.addMany([{ data: '4242' }]), { maxDeliveries: 1 })
  await eventually(async () => (await queue.deadLetters()).length === 4)
  const shown = spans('process cards').map(({ status, attributes, events }) => [
    status,
    attributes['error.type'],
    events.map(each => each.attributes),
  ])
  assert.deepEqual(
    shown.map(([, type]) => type),
    ['UnrecoverableError', 'RangeError', 'UnrecoverableError', 'AddManyError'],
  )
  const lines = logged.mock.calls.map(call => call.arguments[2])
  assert.doesNotMatch(JSON.stringify([shown, lines]), /4242/)
  assert.equal(lines.length, 4)
  for (const { failure } of await queue.deadLetters()) assert.match(failure.message, /4242/)
})

test('the context is written once and last, and not into a schedule', LIMIT, async () => {
  const propagator = {
    fields: () => ['traceparent'],
    inject: carrier => Object.assign(carrier, { traceparent: 'outer', own: '1' }),
    extract: carrier => carrier.traceparent,
  }
  const inner = { add: (job, next) => Object.assign(job.fields, { late: '1' }) && next() }
  const client = await clientWith([tracing({ tracerProvider }), inner], { propagator })
  await client.queue('both').add(1)
  assert.deepEqual(await fieldNames('both'), ['data', 'own', 'late', 'traceparent'])
  const job = await new Promise(resolve => client.queue('both').work(resolve))
  assert.ok(job.context.includes(idOf(spans('send both')[0])))
  const schedule = () => client.queue('both').add(1, { every: { name: 'n', rule: 3_600_000 } })
  assert.equal(await schedule(), await schedule())
})

test('the global provider and propagator apply, also if they are set up later', LIMIT, async t => {
  const queue = (await clientWith([tracing()])).queue('global')
  const key = Symbol('tenant')
  trace.setGlobalTracerProvider(tracerProvider)
  propagation.setGlobalPropagator({
    fields: () => ['baggage'],
    inject: (current, carrier, setter) => setter.set(carrier, 'baggage', current.getValue(key)),
    extract: (current, carrier, getter) => current.setValue(key, getter.get(carrier, 'baggage')),
  })
  t.after(() => propagation.disable())
  queue.work(() => context.active().getValue(key))
  const result = await context.with(context.active().setValue(key, 'ann'), () => queue.run(1))
  assert.deepEqual([result, spans('process global').length], ['ann', 1])
})

test('a dead job has its error and its attempts everywhere, and each is logged', LIMIT, async t => {
  const logged = t.mock.method(console, 'error', () => {})
  const queue = plain.queue('charges')
  queue.work(decline, { backoffMs: [1, 1], maxDeliveries: 2 })
  const error = await queue.run(1, { id: 'a' }).catch(each => each)
  assert.match(
    String(error.failure),
    /^TypeError: cannot charge\n +at .*decline .*Caused by: Error: connection reset\n/s,
  )
  const job = await queue.get('a')
  assert.deepEqual([job.error, job.failure], ['TypeError: cannot charge', error.failure])
  assert.deepEqual(
    job.attempts.map(each => [each.worker, each.reason, each.startedAt <= each.endedAt]),
    [1, 2].map(() => [job.worker, job.error, true]),
  )
  const views = [...(await Array.fromAsync(queue.list('dead'))), ...(await queue.deadLetters())]
  assert.deepEqual(
    views.map(each => [each.failure, each.attempts]),
    [1, 2].map(() => [job.failure, job.attempts]),
  )
  assert.deepEqual(
    logged.mock.calls
      .map(call => /Caused by: Error: (.*)/.exec(call.arguments[2])?.[1])
      .filter(Boolean),
    ['connection reset', 'connection reset'],
  )
})

test('a value that cannot be read fails only its job', LIMIT, async () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  const queue = plain.queue('unreadable')
  const handler = () => {
    throw proxy
  }
  queue.work(handler, { ...QUIET, maxDeliveries: 1 })
  await assert.rejects(queue.run(1), { why: 'dead', message: /cannot be printed/ })
})

for (const partitions of [undefined, 2])
  test(
    `the dead jobs of a further group, with ${partitions ?? 'no'} partitions`,
    LIMIT,
    async () => {
      const queue = (await clientWith([])).queue(`topic${partitions}`, { partitions })
      const group = 'audit'
      assert.deepEqual(await Array.fromAsync(queue.list('dead', { newestFirst: true })), [])
      await queue.configure({ groups: [group] })
      const dead = async () => (await queue.describe()).deadOfGroups[group]
      const worker = queue.work(decline, { ...QUIET, group, maxDeliveries: 1 })
      for (const [i, id] of ['a', 'b', 'c'].entries()) {
        await queue.add(id, { id, order: 'same' })
        await eventually(async () => (await dead()) === i + 1)
      }
      await worker.close()
      const jobs = await Array.fromAsync(queue.list('dead', { group, newestFirst: true }))
      assert.deepEqual(
        jobs.map(job => job.data),
        ['c', 'b', 'a'],
      )
      assert.equal((await queue.get('a', { group })).failure.type, 'TypeError')
      assert.equal((await queue.deadLetters({ group })).length, 3)
      await assert.rejects(
        queue.remove(jobs[0], { group: 'workers' }),
        usage(/dead in the group audit/),
      )
      assert.deepEqual(
        [await queue.remove(jobs[0]), await queue.retry('b', { group })],
        [true, true],
      )
      assert.deepEqual([await queue.redrive({ group }), await dead()], [1, 0])
      assert.deepEqual(await waiting(queue.name), ['a', 'b', 'c'])
    },
  )

test('a signal says what has happened to its job', LIMIT, async () => {
  const queue = plain.queue('signals')
  const [started, reasons] = [[], {}]
  const worker = queue.work(
    async ({ id, signal }) => {
      started.push(id)
      await once(signal, 'abort')
      reasons[id] = signal.reason.message
    },
    { concurrency: 3, maxDeliveries: 1 },
  )
  await queue.addMany([
    { data: 1, id: 'a' },
    { data: 1, id: 'b', timeoutMs: 10 },
    { data: 1, id: 'c' },
  ])
  await eventually(() => started.length === 3)
  await queue.remove('a')
  await eventually(() => 'a' in reasons && 'b' in reasons)
  await worker.close({ timeoutMs: 0 })
  assert.equal(reasons.a, 'job "a" of queue signals was removed')
  assert.match(reasons.b, /exceeded its time limit/)
  assert.match(reasons.c, /this one has closed/)
})

test(
  'a name for a job, and a cancel that comes too late, lead to the right call',
  LIMIT,
  async t => {
    const warned = t.mock.method(process, 'emitWarning', () => {})
    const queue = plain.queue('habits')
    await assert.rejects(
      queue.add('welcome', { to: 'ann' }),
      usage(/no name: .* write add\(\{ name, \.\.\.data \}\)/),
    )
    assert.equal(await queue.cancel(await queue.add('welcome')), false)
    assert.match(warned.mock.calls.at(-1).arguments[0], /is waiting or running, call remove/)
  },
)
