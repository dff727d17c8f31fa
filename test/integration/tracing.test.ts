// Traces of a real cluster, as a collector gets them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client, credentials, Metadata } from '@grpc/grpc-js'
import { connect } from '../../src/client/index.ts'
import { StringServiceService } from '../../src/gen/slotcast/v1/string_service.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { Connection } from '../chaos/connection.ts'
import { OtlpReceiver, type Span } from '../support/otlp-receiver.ts'
import { until } from '../support/until.ts'

const KEY = 'private-key'
const VALUE = 'private-value'
const CLIENT_SPAN = 'b7ad6b7169203331'
const WRITE = ['batch', 'commit', 'apply', 'reply']
const WITHIN_MS = 30_000

const traceId = (digit: string): string => digit.repeat(32)
const context = (digit: string, flags = '01'): string =>
  `00-${traceId(digit)}-${CLIENT_SPAN}-${flags}`

const receiver = new OtlpReceiver()

/** The server span for which `holds` is true, and the names of its stages. They fill it without a gap. */
async function traced(holds: (span: Span) => boolean): Promise<Span & { stages: string[] }> {
  const find = () => receiver.spans.find(span => span.isServer && holds(span))
  await until(() => find() !== undefined, 'the span', WITHIN_MS)
  const span = find() as Span
  const stages = receiver.spans.filter(({ parentId }) => parentId === span.spanId)
  assert.deepEqual(
    [...stages.map(({ from }) => from), span.to],
    [span.from, ...stages.map(({ to }) => to)],
  )
  assert.ok(stages.every(stage => stage.traceId === span.traceId && stage.from <= stage.to))
  return { ...span, stages: stages.map(({ name }) => name) }
}

async function ownTraces(cluster: LocalCluster, leader: number): Promise<void> {
  const resp = await Connection.open(cluster.respPort(leader))
  const before = BigInt(Date.now() - 1_000) * 1_000_000n
  await resp.ask(['XADD', KEY, '*', 'v', VALUE])
  await resp.ask(['XLEN', KEY])
  await resp.ask(['XREAD', 'BLOCK', 1, 'STREAMS', KEY, '$'])
  await resp.ask(['INCR', KEY])
  await resp.ask([VALUE])
  resp.close()
  const write = await traced(({ name }) => name === 'XADD')
  assert.deepEqual([write.stages, write.parentId, write.isFailed], [WRITE, '', false])
  assert.ok(write.from > before, 'its times are Unix times')
  const { 'client.port': port, 'slotcast.slot': slot, ...attributes } = write.attributes
  assert.deepEqual([typeof port, typeof slot], ['number', 'number'])
  assert.deepEqual(attributes, {
    'db.system.name': 'slotcast',
    'db.operation.name': 'XADD',
    'client.address': '127.0.0.1',
    'network.protocol.name': 'resp',
  })
  assert.equal(write.resource['service.name'], 'slotcast')
  assert.equal(write.resource['team'], 'shop')
  assert.equal(receiver.authorization, 'token')
  assert.equal(write.resource['service.instance.id'], `n${leader}`)
  assert.deepEqual((await traced(({ name }) => name === 'XLEN')).stages, ['read', 'reply'])
  assert.deepEqual((await traced(({ name }) => name === 'XREAD')).stages, ['read', 'wait', 'reply'])
  const failed = await traced(({ name }) => name === 'INCR')
  assert.deepEqual([failed.isFailed, failed.attributes['error.type']], [true, 'WRONGTYPE'])
  await traced(({ name }) => name === 'UNKNOWN')
}

function getByGrpc(address: string, traceparent: string): Promise<unknown> {
  const client = new Client(address, credentials.createInsecure())
  const { path, requestSerialize, responseDeserialize } = StringServiceService.get
  const metadata = new Metadata()
  metadata.set('traceparent', traceparent)
  return new Promise(done => {
    const request = { key: Buffer.from(`{${KEY}}s`) }
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, metadata, done)
  }).finally(() => client.close())
}

async function continuedTraces(cluster: LocalCluster, leader: number): Promise<void> {
  await getByGrpc(cluster.grpcAddress(leader), context('0'))
  await getByGrpc(cluster.grpcAddress(leader), context('9', '00'))
  await getByGrpc(cluster.grpcAddress(leader), context('1'))
  const post = (node: number, digit: string, query = '') =>
    fetch(`http://127.0.0.1:${cluster.httpPort(node)}/v1/streams/${KEY}${query}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', traceparent: context(digit) },
      body: JSON.stringify({ v: VALUE }),
    })
  assert.ok((await post(leader, '2')).ok)
  assert.ok((await post((leader % 3) + 1, '4', '?forward=true')).ok)
  const propagator = {
    fields: () => ['traceparent'],
    inject: (carrier: object) => Object.assign(carrier, { traceparent: context('3') }),
    extract: () => null,
  }
  const sdk = await connect({ seeds: [cluster.grpcAddress(leader)], propagator })
  await sdk.streams.append(KEY, { v: VALUE })
  await sdk.close()
  const seen = []
  for (const digit of ['1', '2', '3', '4']) {
    const { name, parentId, attributes } = await traced(span => span.traceId === traceId(digit))
    assert.equal(parentId, CLIENT_SPAN)
    seen.push(`${name} ${attributes['network.protocol.name'] ?? attributes['slotcast.via']}`)
  }
  assert.deepEqual(seen, ['GET grpc', 'XADD http', 'XADD grpc', `XADD n${(leader % 3) + 1}`])
  // A malformed context is ignored, and a client that does not sample gets no span.
  const gets = receiver.spans.filter(({ name }) => name === 'GET')
  assert.deepEqual(
    gets.map(({ parentId }) => parentId),
    ['', CLIENT_SPAN],
  )
}

async function hangingCollector(cluster: LocalCluster, leader: number): Promise<void> {
  receiver.hangs = true
  const resp = await Connection.open(cluster.respPort(leader))
  await resp.ask(['PING'])
  await until(() => receiver.unanswered > 0, 'a request that hangs', WITHIN_MS)
  for (let i = 1; i <= 50; i += 1) assert.equal(await resp.ask(['INCR', `{${KEY}}n`]), i)
  resp.close()
  assert.equal((await cluster.node(leader).terminate()).code, 0)
}

test('traces of commands', { timeout: 120_000 }, async t => {
  t.after(() => receiver.close())
  Object.assign(process.env, {
    OTEL_EXPORTER_OTLP_ENDPOINT: await receiver.listen(),
    OTEL_EXPORTER_OTLP_HEADERS: 'authorization=token',
    OTEL_RESOURCE_ATTRIBUTES: 'team=shop',
  })
  await LocalCluster.run({}, async cluster => {
    await cluster.awaitHome()
    const leader = await cluster.leaderOf(KEY)
    await t.test('a command has a span with its stages', () => ownTraces(cluster, leader))
    await t.test('the trace of a client goes on', () => continuedTraces(cluster, leader))
    await t.test('no argument is sent', () => assert.doesNotMatch(receiver.raw, /private/))
    await t.test('commands and the stop do not wait for a collector', () =>
      hangingCollector(cluster, leader),
    )
  })
})
