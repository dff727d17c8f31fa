// Single requests of `S3Store` through a proxy that spoils them. The pauses between attempts are skipped.

import assert from 'node:assert/strict'
import { hash, randomBytes, randomUUID } from 'node:crypto'
import { test } from 'node:test'
import { type S3Options, S3Store } from '../../../src/objects/s3-store.ts'
import { FAULTS, faultyProxy, refusal, stalled } from '../../support/backup/faulty-proxy.ts'
import { BUCKET } from '../../support/backup/seaweed.ts'
import { freePortBase } from '../../support/ports.ts'
import { skippingClock } from '../../support/skipping-clock.ts'

const BODY = randomBytes(100)

function open(endpoint: string, options: Partial<S3Options> = {}) {
  const said: string[] = []
  const clock = skippingClock()
  const place = { bucket: BUCKET, prefix: `${randomUUID()}/`, endpoint, isConditional: true }
  return {
    said,
    clock,
    store: new S3Store({ ...place, clock, say: text => said.push(text), ...options }),
  }
}

export function survivesFaults(server: () => string): void {
  for (const [name, fault] of Object.entries({ ...FAULTS, stalled }))
    test(`each operation is repeated: ${name}`, async () => {
      let spoiled = 0
      using proxy = await faultyProxy(server(), count => count === spoiled && fault)
      const { store, said } = open(proxy.endpoint, fault === stalled ? { silentMs: 400 } : {})
      for (const [operation, expected] of [
        [() => store.create('f/a', BODY), 'created'],
        [() => store.create('f/a', Buffer.from('of another agent')), 'exists'],
        [() => store.read('f/a'), BODY],
        [() => store.read('f/a', { offset: 7, length: 90_000 }), BODY.subarray(7)],
        [() => store.list('f/'), ['a']],
        [() => store.remove('f/a'), undefined],
        [() => store.read('f/a'), null],
      ] as const) {
        spoiled = proxy.requests.length + 1
        assert.deepEqual(await operation(), expected, `${operation}`)
      }
      assert.match(`${said[0]}`, /^cannot (write|read) s3:.*f.a: .+; retrying$/)
      assert.doesNotMatch(`${said}`, /Unknown|XML|smithy|undefined/)
    })

  test('a minute of SlowDown passes, and more ends with its cause', async () => {
    let end = 60_000
    using proxy = await faultyProxy(server(), () => clock.time < end && FAULTS.slowDown)
    const clock = skippingClock()
    const { store } = open(proxy.endpoint, { clock })
    assert.equal(await store.create('a', BODY), 'created')
    end = Infinity
    await assert.rejects(store.read('a'), {
      code: 'DISK',
      message: /SlowDown: Not now; gave up after 90 s$/,
    })
    const { time } = clock
    await assert.rejects(store.remove('a'), /SlowDown/)
    assert.equal(clock.time, time)
  })

  test('a list resumes at the page that failed', async () => {
    using proxy = await faultyProxy(server(), (count, { url }) => {
      const page = Number(/continuation-token=(\d)/.exec(`${url}`)?.[1] ?? 1)
      const next = page < 3 ? `<NextContinuationToken>${page + 1}</NextContinuationToken>` : ''
      const xml = `<ListBucketResult>${next}<Contents><Key>${page}</Key></Contents></ListBucketResult>`
      return count % 2 === 0 ? FAULTS.reset : response => response.end(xml)
    })
    assert.deepEqual(await open(proxy.endpoint, { prefix: '' }).store.list(''), ['1', '2', '3'])
  })
}

export function suitsRealServers(server: () => string): void {
  test('a permanent error is not repeated, and a wrong port only briefly', async () => {
    for (const [status, code] of [
      [403, 'AccessDenied'],
      [400, 'ExpiredToken'],
      [507, 'StorageFull'],
    ] as const) {
      using proxy = await faultyProxy(server(), () => refusal(status, code))
      await assert.rejects(
        open(proxy.endpoint).store.create('a', BODY),
        new RegExp(`${code}: Not now$`),
      )
      assert.equal(proxy.requests.length, 1)
    }
    const { store } = open(`http://127.0.0.1:${(await freePortBase(1)) + 1}`)
    await assert.rejects(store.list(''), /ECONNREFUSED.*gave up after \d s$/)
  })

  test('a write has the Content-MD5 that Object Lock demands', async () => {
    using proxy = await faultyProxy(
      server(),
      (_, { headers }, body) =>
        headers['content-md5'] !== hash('md5', body, 'base64') && refusal(400, 'InvalidRequest'),
    )
    assert.equal(await open(proxy.endpoint).store.create('a', BODY), 'created')
  })

  test('a large object goes through the proxy of the environment too', async t => {
    using proxy = await faultyProxy(server(), () => false)
    const { env } = process
    t.after(() => {
      process.env = env
    })
    process.env = {
      ...env,
      NODE_USE_ENV_PROXY: '1',
      http_proxy: proxy.endpoint,
      no_proxy: '',
      NO_PROXY: '',
    }
    await open(server()).store.create('large', Buffer.alloc(3 * 2 ** 20))
    assert.match(`${proxy.requests}`, /^PUT .*large/)
  })
}
