// Batches of appends and jobs, against a node whose answers each test gives in the order that it chooses.

import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { DEDUPE_WINDOW } from '../../../src/client/append/lane.ts'
import { SessionResponse } from '../../../src/gen/slotcast/v1/command_service.ts'
import {
  JobServiceListTenantsResponse,
  JobServiceService,
} from '../../../src/gen/slotcast/v1/job_service.ts'
import { unpacked } from '../../support/packed-entries.ts'
import { eventually } from '../../support/until.ts'
import { PlayedCluster } from './played-nodes.ts'

const OOM = { code: 'OOM', text: 'OOM full', reason: 'OOM', retryDelay: { nanos: 1e6 } }
const OUT_OF_ORDER = { ...OOM, code: 'TRYAGAIN', text: 'TRYAGAIN', reason: 'OUT_OF_ORDER' }
const IN_DOUBT = { code: 'INDOUBT', text: 'INDOUBT no leader', reason: 'INDOUBT' }

function replyOf(value) {
  if (value === null) return { kind: { $case: 'null', value: {} } }
  if (Array.isArray(value))
    return { kind: { $case: 'array', value: { items: value.map(replyOf) } } }
  if (value instanceof Error) return { kind: { $case: 'error', value: { text: value.message } } }
  if (typeof value === 'number') return { kind: { $case: 'integer', value: BigInt(value) } }
  return { kind: { $case: 'bulk', value: Buffer.from(value) } }
}

const outcomeOf = promise => promise.catch(error => error.code)
const numbers = length => Array.from({ length }, (_, n) => n)

/** The client knows the `version` of the node, unless `isFresh`. */
function scenario(title, run, { version = 15, isFresh = false, ...options } = {}) {
  test(title, () =>
    PlayedCluster.run(1, async cluster => {
      const client = await cluster.client({ silenceMs: 60_000, deadlineMs: 60_000, ...options })
      const node = { version, came: [] }
      cluster.node(1).onCalls = (stream, calls) => {
        for (const { tag, argv, producer } of calls) {
          const say = ($case, value) => {
            const results = [{ tag, outcome: { $case, value } }]
            stream.write(SessionResponse.fromPartial({ results, clusterVersion: node.version }))
          }
          const reply = value => say('reply', replyOf(value))
          const refuse = error => say('error', error)
          const sequence = Number(producer?.sequence ?? 0)
          if (String(argv[0]) === 'PING') reply('PONG')
          else node.came.push({ text: unpacked(argv).join(' '), argv, sequence, reply, refuse })
        }
      }
      /** Waits until the client has the answers so far, and the node all that the client has sent since. */
      const settle = async () => {
        for (let i = 0; i < 2; i += 1) await client.command('PING')
      }
      /** Returns the next `count` calls, and checks that no other has come. */
      const take = async count => {
        await eventually(() => node.came.length >= count)
        if (!isFresh) await settle()
        assert.equal(node.came.length, count, node.came.map(call => call.text.slice(0, 60)).join())
        return node.came.splice(0)
      }
      if (!isFresh) await settle()
      const append = (value, more) => outcomeOf(client.streams.append('s', { f: value }, more))
      await run({ client, played: cluster.node(1), node, take, settle, append })
    }),
  )
}

const textsOf = calls => calls.map(call => call.text)

scenario('one append is an XADD, and those of one turn are a batch', async ({ take, append }) => {
  const alone = append('a')
  const [single] = await take(1)
  const bytes = Buffer.from('c')
  const many = ['b', bytes, 'é', 7].map(value => append(value))
  bytes.fill('x')
  const [batch] = await take(1)
  assert.deepEqual(textsOf([single, batch]), [
    'XADD s * f a',
    `XADDMANY s 4 AFTER ${single.sequence} * 1 f b 1 f c 1 f é 1 f 7`,
  ])
  single.reply('1-0')
  batch.reply([2, '1-9', 1, new Error('WRONGTYPE no'), 1, '2-0'])
  assert.deepEqual(await Promise.all([alone, ...many]), ['1-0', '1-9', '1-10', 'WRONGTYPE', '2-0'])
})

scenario('only an idle client sends before the turn ends', async ({ client, take, append }) => {
  const sentAtOnce = async values => {
    const before = client.stats.sent
    for (const value of values) void append(value)
    await new Promise(resolve => process.nextTick(resolve))
    return client.stats.sent - before
  }
  assert.equal(await sentAtOnce(['a', 'b']), 2)
  assert.deepEqual(textsOf(await take(1)), ['XADDMANY s 2 * 1 f a 1 f b'])
  assert.equal(await sentAtOnce(['c']), 0)
  void append('d')
  assert.match((await take(1))[0].text, / 1 f c 1 f d$/)
})

scenario('a bad append fails alone', async ({ client, take, append }) => {
  const all = [append('a'), append(undefined), append('x'.repeat(2 ** 24 + 1)), append('b')]
  const empty = outcomeOf(client.streams.append('s', {}))
  const [batch, single] = await take(2)
  assert.deepEqual(textsOf([batch, single]), ['XADDMANY s 2 * 1 f a 1 f b', 'XADD s *'])
  batch.reply([2, '1-0'])
  single.refuse({ code: 'ERR', text: 'ERR wrong number of arguments' })
  assert.deepEqual(await Promise.all([...all, empty]), ['1-0', 'USAGE', 'USAGE', '1-1', 'ERR'])
})

scenario('null in place of options or of a job is named', async ({ client, take }) => {
  assert.throws(() => client.streams.append('s', { f: 1 }, null), /options of append .* not null/)
  await assert.rejects(client.queue('q').addMany([null]), /adding 0 jobs: a job of .* not null/)
  await take(0)
})

scenario('another head or command on the key ends a batch', async ({ client, take, append }) => {
  void append('a')
  void outcomeOf(client.command('GET', 'other'))
  void outcomeOf(client.streams.append(Buffer.from('s'), { f: 'b' }))
  for (const value of ['c', 'd']) void append(value, { maxLength: 5 })
  void outcomeOf(client.command('DEL', 'first', 's'))
  void append('e', { marked: false })
  void append('f')
  const calls = await take(6)
  assert.deepEqual(textsOf(calls), [
    'GET other',
    'XADDMANY s 2 * 1 f a 1 f b',
    `XADDMANY s 2 AFTER ${calls[1].sequence} MAXLEN ~ 5 * 1 f c 1 f d`,
    'DEL first s',
    'XADD s * f e',
    `XADDMANY s 1 AFTER ${calls[2].sequence} * 1 f f`,
  ])
  assert.equal(calls[4].sequence, 0)
})

scenario('batches and what is in flight have bounds', async ({ client, take, append }) => {
  for (const n of numbers(5_000)) void append(n)
  const first = await take(8)
  assert.ok(first.every(({ argv }) => String(argv[2]) === '512'))
  first[1].reply([512, '1-512'])
  await take(0)
  first[0].reply([512, '1-0'])
  for (const call of [...first.slice(2), ...(await take(2))]) call.reply([512, '2-0'])

  void outcomeOf(client.queue('q').addMany(numbers(3_000).map(n => ({ data: n, id: `${n}` }))))
  for (const call of await take(4)) call.reply([512, ['1-0', 0]])
  for (const call of await take(2)) call.reply([512, ['1-0', 0]])

  for (const _ of numbers(5)) void append(Buffer.alloc(100_000))
  assert.deepEqual(
    (await take(3)).map(({ argv }) => Number(argv[2])),
    [2, 2, 1],
  )
})

scenario(
  'each append counts for maxQueued',
  async ({ append }) => {
    for (const n of numbers(3)) void append(n)
    assert.equal(await append(3), 'QUEUEFULL')
  },
  { maxQueued: 3 },
)

scenario(
  'no more appends with dedupe run ahead than the stream remembers',
  async ({ take, append }) => {
    for (const n of numbers(DEDUPE_WINDOW + 1)) void append(n, { dedupe: `${n}` })
    void append('plain')
    const [oldest, ...others] = await take(DEDUPE_WINDOW)
    for (const call of others) call.reply([1, '1-1'])
    await take(0)
    oldest.reply('1-0')
    assert.deepEqual(
      (await take(2)).map(({ argv }) => String(argv.at(-1))),
      [`${DEDUPE_WINDOW}`, 'plain'],
    )
  },
  { producer: { id: 'p', epoch: 1 } },
)

scenario('refused batches are sent again oldest first', async ({ take, append }) => {
  const all = []
  for (const value of ['a', 'b', 'c']) {
    all.push(append(value))
    await nextTurn()
  }
  const [a, b, c] = await take(3)
  c.refuse(OUT_OF_ORDER)
  b.refuse(OUT_OF_ORDER)
  await take(0)
  a.refuse(OOM)
  const again = await take(3)
  assert.deepEqual(
    again.map(call => [call.text, call.sequence]),
    [a, b, c].map(call => [call.text, call.sequence]),
  )
  again[1].refuse({ code: 'NOPERM', text: 'NOPERM no' })
  again[2].refuse(OUT_OF_ORDER)
  again[0].reply('1-0')
  const [last] = await take(1)
  assert.equal(last.sequence, c.sequence)
  assert.match(last.text, new RegExp(`^XADDMANY s 1 (AFTER ${a.sequence} )?\\* 1 f c$`))
  last.refuse({ code: 'ERR', text: 'ERR not yet', reason: 'NOT_UPGRADED' })
  ;(await take(1))[0].reply([1, '1-1'])
  assert.deepEqual(await Promise.all(all), ['1-0', 'NOPERM', '1-1'])
})

scenario('a caller that is told "not stored" is never sent', async ({ take, settle, append }) => {
  void append('oldest')
  const [oldest] = await take(1)
  const [unsent, refused] = [new AbortController(), new AbortController()]
  const all = [append('a', { signal: unsent.signal }), append('b', { signal: refused.signal })]
  all.push(append('c'), append('d'))
  unsent.abort()
  const [first] = await take(1)
  all.push(append('e'))
  const [next] = await take(1)
  first.refuse(OUT_OF_ORDER)
  next.refuse(OUT_OF_ORDER)
  await settle()
  refused.abort()
  oldest.reply('0-1')
  const [rebuilt, follower] = await take(2)
  assert.deepEqual(textsOf([first, rebuilt, follower]), [
    `XADDMANY s 3 AFTER ${oldest.sequence} * 1 f b 1 f c 1 f d`,
    'XADDMANY s 2 * 1 f c 1 f d',
    `XADDMANY s 1 AFTER ${rebuilt.sequence} * 1 f e`,
  ])
  assert.ok(first.sequence < rebuilt.sequence && rebuilt.sequence < follower.sequence)
  rebuilt.reply([2, '1-0'])
  follower.reply([1, '1-2'])
  assert.deepEqual(await Promise.all(all), ['ABORTED', 'ABORTED', '1-0', '1-1', '1-2'])
})

scenario('a batch that may have been applied never changes', async ({ take, append }) => {
  const stop = new AbortController()
  const all = [append('a', { signal: stop.signal }), append('b')]
  const [first] = await take(1)
  stop.abort()
  first.refuse(IN_DOUBT)
  ;(await take(1))[0].refuse(OOM)
  const [again] = await take(1)
  assert.deepEqual([again.text, again.sequence], [first.text, first.sequence])
  again.reply([2, '1-0'])
  assert.deepEqual(await Promise.all(all), ['INDOUBT', '1-1'])
})

scenario('a late append names the refusal of its predecessor', async ({ client, take, settle }) => {
  void outcomeOf(client.streams.append('s', { f: 'a' }))
  ;(await take(1))[0].refuse({ ...OOM, retryDelay: { seconds: 60n } })
  await settle()
  const late = client.streams.append('s', { f: 'b' }, { deadlineMs: 1 })
  await assert.rejects(late, { code: 'DEADLINE', message: /OOM full/ })
})

scenario(
  'a close without time fails unsent appends, and leaves sent ones in doubt',
  async scene => {
    const { client, take, append } = scene
    const sent = numbers(4_096).map(n => append(n))
    await take(8)
    const unsent = [append('in the window')]
    await nextTurn()
    unsent.push(append('in the lane'))
    await client.close({ flushMs: 0 })
    assert.deepEqual(new Set(await Promise.all(sent)), new Set(['INDOUBT']))
    assert.deepEqual(await Promise.all([...unsent, append('after')]), [
      'CLOSED',
      'CLOSED',
      'CLOSED',
    ])
  },
)

scenario('close ends reads at once, and counts the writes that it gives up', async scene => {
  const { client, take, append } = scene
  const warnings = []
  const note = ({ code, message }) => code === 'SLOTCAST_CLOSE' && warnings.push(message)
  process.on('warning', note)
  const never = () => new Promise(() => {})
  const hanging = client.queue('h', { schema: { '~standard': { validate: never } } })
  async function* stalled() {
    yield { data: await never() }
  }
  const stored = append('a')
  const read = outcomeOf(client.command('GET', 'k'))
  const lost = [
    hanging.add(1),
    hanging.addMany([{ data: 1 }, { data: 2 }]),
    hanging.addMany(stalled()),
  ]
  const outcomes = Promise.all([client.queue('q').add(1), ...lost].map(outcomeOf))
  const calls = await take(3)
  const closed = client.close({ flushMs: 1_000 })
  calls.find(call => call.text === 'XADD s * f a').reply('1-0')
  const refused = [append('b'), client.queue('q').add(2), client.command('SET', 'k', 1)]
  const atOnce = Promise.all([read, ...refused.map(outcomeOf)])
  assert.deepEqual(await Promise.race([atOnce, nextTurn()]), Array(4).fill('CLOSED'))
  await closed
  process.off('warning', note)
  assert.deepEqual(
    [await stored, await outcomes],
    ['1-0', ['INDOUBT', 'CLOSED', 'ADDMANY', 'ADDMANY']],
  )
  assert.match(warnings.join('\n'), /^close has given up 5 of .*$/)
})

scenario('flush waits for earlier writes, even failing ones, and for no later one', async scene => {
  const { client, take, settle, append } = scene
  const log = []
  void append('a').then(outcome => log.push(outcome))
  const [first] = await take(1)
  const flushes = [client.flush(), client.flush()].map(each => each.then(() => log.push('flushed')))
  void append('b')
  await take(1)
  await settle()
  assert.deepEqual(log, [])
  first.refuse({ code: 'NOPERM', text: 'NOPERM no' })
  await Promise.all(flushes)
  assert.deepEqual(log, ['NOPERM', 'flushed', 'flushed'])
})

for (const [clock, owner] of Object.entries({ wall: Date, steady: performance }))
  scenario(
    `a doubtful write is not repeated after ten minutes of the ${clock} clock`,
    async scene => {
      const { client, take, append } = scene
      const long = { deadlineMs: 86_400_000 }
      const all = [append('a', long), outcomeOf(client.execute(['INCR', 'n'], long))]
      const refused = outcomeOf(client.execute(['INCR', 'm'], long))
      const calls = await take(3)
      const now = owner.now.bind(owner)
      const paused = mock.method(owner, 'now', () => now() + 600_000)
      try {
        for (const call of calls) call.refuse(call.text === 'INCR m' ? OOM : IN_DOUBT)
        assert.deepEqual(await Promise.all(all), ['INDOUBT', 'INDOUBT'])
        const later = append('b')
        for (const call of await take(2)) call.reply(call.text === 'INCR m' ? 1 : '1-0')
        assert.deepEqual([await refused, await later], [1, '1-0'])
      } finally {
        paused.mock.restore()
      }
    },
    { silenceMs: 86_400_000 },
  )

scenario(
  'in an older cluster, a job that waits for its order holds up no others',
  async ({ client, take }) => {
    const orders = ['a', 'a', 'b', 'b', undefined]
    for (const [data, order] of orders.entries())
      void outcomeOf(client.queue('q').add(data, { order }))
    void outcomeOf(client.command('XLEN', 'q'))
    const first = await take(3)
    assert.deepEqual(
      first.map(({ argv }) => String(argv[4])),
      ['0', '2', '4'],
    )
    first[1].reply('1-0')
    assert.deepEqual(textsOf(await take(1)), ['XADD q * data 3 order b'])
    first[0].reply('1-1')
    assert.deepEqual(textsOf(await take(2)), ['XADD q * data 1 order a', 'XLEN q'])
  },
  { version: 0 },
)

scenario(
  'the first append asks for the version, and other commands keep their places',
  async ({ client, take, append }) => {
    for (const value of ['a', 'b', 'c']) void append(value)
    void outcomeOf(client.streams.trim('s', 1))
    const [first] = await take(1)
    first.reply('1-0')
    assert.deepEqual(textsOf([first, ...(await take(2))]), [
      'XADD s * f a',
      'XADDMANY s 2 * 1 f b 1 f c',
      'XTRIM s MAXLEN 1',
    ])
  },
  { isFresh: true },
)

scenario(
  'an older cluster gets single commands, which drain before the first batch',
  async ({ client, node, take }) => {
    const add = (data, order) => void outcomeOf(client.queue('q').add(data, { order }))
    for (const [data, order] of ['a', 'b', 'a', 'a', 'a'].entries()) add(data, order)
    const [a0, b1] = await take(2)
    a0.reply('1-0')
    const [a2] = await take(1)
    assert.equal(a2.text, 'XADD q * data 2 order a')
    node.version = 15
    b1.reply('1-1')
    await take(0)
    a2.reply('1-2')
    assert.match((await take(1))[0].text, /^XADDMANY q 2 \* /)
  },
  { version: 0 },
)

scenario(
  'a job that an older cluster may not know names the version that it needs',
  async ({ client, take }) => {
    const added = client.queue('q').add(1, { id: 'a' })
    const refused = assert.rejects(added, { code: 'ERR', message: /^ERR what; .* version 14 / })
    ;(await take(1))[0].refuse({ code: 'ERR', text: 'ERR what' })
    await refused
  },
  { version: 0 },
)

scenario('no job overtakes one that has missed its partition', async scene => {
  const { client, played, take, settle } = scene
  const { locate } = JobServiceService
  played.serve({ locate }, { locate: (_, answer) => answer(null, { keys: ['p0'] }) })
  const add = data => client.queue('q', { partitions: 1 }).add(data, { order: 'k' })
  const added = [add(1)]
  const [first] = await take(1)
  added.push(add(2))
  ;(await take(1))[0].refuse(OUT_OF_ORDER)
  await settle()
  first.reply(null)
  const [again] = await take(1)
  assert.equal(again.text, 'XADDMANY p0 2 NOMKSTREAM * 2 data 1 order k 2 data 2 order k')
  again.reply([2, '1-0'])
  assert.deepEqual(await Promise.all(added), ['1-0@0', '1-1@0'])
})

scenario('addMany sends no more after an error or an abort', async ({ client, take }) => {
  const jobs = numbers(3_000).map(n => ({ data: n, id: `${n}` }))
  const stop = new AbortController()
  for (const cause of ['NOPERM', 'ABORTED']) {
    const run = client.queue('q').addMany(jobs, { signal: stop.signal })
    const ended = run.catch(error => error)
    const calls = await take(4)
    if (cause === 'ABORTED') stop.abort()
    else calls.pop().reply([511, ['1-0', 0], 1, new Error('NOPERM no')])
    for (const call of calls) call.reply([512, ['1-0', 0]])
    const { outcomes, cause: error } = await ended
    assert.deepEqual([outcomes.length, error.code], [2_048, cause])
    await take(0)
  }
})

scenario('the deadline of addMany starts again when a job is stored', async ({ client, take }) => {
  const DEADLINE_MS = 200
  const jobs = [{ data: 1 }, { data: 2, id: 'a' }]
  const run = client.queue('q').addMany(jobs, { deadlineMs: DEADLINE_MS })
  const ended = run.catch(error => ({ outcomes: error.outcomes, at: performance.now() }))
  const [first] = await take(2)
  await sleep(DEADLINE_MS / 2)
  const repliedAt = performance.now()
  first.reply('1-0')
  const { outcomes, at } = await ended
  assert.equal(outcomes[1].code, 'INDOUBT')
  // On a busy machine the reply may come too late.
  assert.ok(outcomes[0] instanceof Error || at >= repliedAt + DEADLINE_MS)
})

scenario('addMany waits for as long as a quota asks', async ({ client, take, settle }) => {
  void outcomeOf(client.queue('q').add(0))
  const quota = { ...OOM, code: 'TRYAGAIN', reason: 'QUOTA', retryDelay: { seconds: 60n } }
  ;(await take(1))[0].refuse(quota)
  await settle()
  const stop = new AbortController()
  const run = client.queue('q').addMany([{ data: 1 }], { deadlineMs: 1, signal: stop.signal })
  assert.equal(await outcomeOf(client.queue('q').add(2, { deadlineMs: 30 })), 'DEADLINE')
  stop.abort()
  const { outcomes, cause } = await run.catch(error => error)
  assert.deepEqual([outcomes, cause.code], [[], 'ABORTED'])
})

scenario('ids go into the table from the upgrade on, also in a repetition', async scene => {
  const { client, node, take, settle } = scene
  const queue = client.queue('q', { rememberIdsMs: 5 })
  await assert.rejects(queue.add(1, { id: 'a', replace: true }), { reason: 'NOT_UPGRADED' })
  const added = queue.addOne(1, { id: 'a' })
  const [before] = await take(1)
  assert.equal(before.text, 'XADD q JOB 5 * data 1 id a')
  node.version = 16
  await settle()
  before.refuse(IN_DOUBT)
  const [after] = await take(1)
  assert.deepEqual(
    [after.text, after.sequence],
    ['XADD q JOB 5 TABLE * data 1 id a', before.sequence],
  )
  // This node has not heard of the upgrade yet.
  after.refuse({ code: 'ERR', text: 'ERR not before', reason: 'NOT_UPGRADED' })
  ;(await take(1))[0].reply(['1-0', 1])
  assert.deepEqual(await added, { id: 'a', entryId: '1-0', duplicate: true })
})

scenario(
  'jobs of many tenants share a batch, and get the entries of their backlogs',
  async ({ client, take }) => {
    const queue = client.queue('q', { rememberIdsMs: 5 })
    const many = queue.addMany(['a', 'b-1', 'b-1'].map((tenant, data) => ({ data, tenant })))
    const later = queue.addOne(3, { tenant: 'a', id: 'x', delayMs: 7 })
    const [batch, single] = await take(2)
    assert.match(batch.text, /^XADDMANY q 3 TENANTS \* .*data 0 @tenant a .*data 2 @tenant b-1$/)
    assert.match(single.text, / JOB 5 TABLE DELAY 7 TENANTS \* .*data 3 id x @tenant a$/)
    batch.reply([1, ['1-0', 0], 2, ['tenant:b-1:1-9', 0]])
    single.reply([1, ['later:2-0', 0]])
    assert.deepEqual(
      (await many).map(({ entryId, tenant }) => `${tenant} ${entryId}`),
      ['a 1-0', 'b-1 tenant:b-1:1-9', 'b-1 tenant:b-1:1-10'],
    )
    assert.deepEqual(await later, { id: 'x', entryId: 'later:2-0', tenant: 'a', duplicate: false })
  },
  { version: 16 },
)

scenario(
  'fewer jobs are on their way if the replies repeat long names',
  async ({ client, take }) => {
    const queue = client.queue('q')
    for (const n of numbers(2_048)) void outcomeOf(queue.add(n, { tenant: 'x'.repeat(64) }))
    await take(2)
  },
  { version: 16 },
)

scenario('a mistake with a tenant or a filter sends nothing', async ({ client, take }) => {
  const queue = client.queue('q')
  const ofA = { id: 'x', entryId: '1-0', tenant: 'a' }
  for (const [message, call] of [
    [/tenant must be a string that is not empty/, () => queue.add(1, { tenant: '' })],
    [/belongs to the tenant "a", not to "b"/, () => queue.remove(ofA, { tenant: 'b' })],
    [/tenant is undefined/, () => queue.removeAll('waiting', { tenant: undefined })],
    [/idPrefix must be a string/, () => queue.removeAll('waiting', { idPrefix: '' })],
    [/options of a filter must be an object/, () => queue.removeAll('waiting')],
    [/no option tennant; did you mean tenant/, () => queue.retryAll('dead', { tennant: 'a' })],
    [/give it to configureTenant/, () => queue.configure({ tenants: { pausedForMs: 1 } })],
    [/maxRunning; give it to configure/, async () => queue.work(() => {}, { maxRunning: 1 })],
    [/tenants; give it to configure/, async () => queue.work(() => {}, { tenants: {} })],
  ])
    await assert.rejects(call, { name: 'UsageError', message })
  await take(0)
})

scenario(
  'a page of tenants is asked for until it is complete',
  async ({ client, played }) => {
    const pages = [1n, 2n].map(dead =>
      JobServiceListTenantsResponse.fromPartial({ tenants: [{ dead }], incomplete: dead < 2n }),
    )
    const { listTenants } = JobServiceService
    played.serve({ listTenants }, { listTenants: (_, answer) => answer(null, pages.shift()) })
    assert.deepEqual(await Array.fromAsync(client.queue('q').tenants(), each => each.dead), [2])
  },
  { version: 16 },
)

scenario(
  'a page of tenants that stays incomplete ends with an error',
  async ({ client, played }) => {
    let calls = 0
    const next = () => JobServiceListTenantsResponse.fromPartial({ incomplete: ++calls < 100 })
    const { listTenants } = JobServiceService
    played.serve({ listTenants }, { listTenants: (_, answer) => answer(null, next()) })
    await assert.rejects(Array.fromAsync(client.queue('q').tenants()), { name: 'DeadlineError' })
    assert.equal(calls, 60)
  },
  { version: 16 },
)
