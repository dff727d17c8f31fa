// Nothing gets through any server without a login, with a wrong one, or without the right for just that.
//
// The RPCs, commands and pages come from their tables. A request is made from the descriptors of the API. So an RPC, a
// command or a page without a rule fails here.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { request } from 'node:http'
import { after, test } from 'node:test'
import {
  create,
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { Client, status as codes, credentials, Metadata, type ServiceError } from '@grpc/grpc-js'
import { LEVELS } from '../../../src/base/level.ts'
import { NODE_COMMANDS } from '../../../src/broker/commands/table.ts'
import { CommandIndex } from '../../../src/broker/dispatch/command-index.ts'
import { FILE_DESCRIPTORS } from '../../../src/gen/descriptors.ts'
import { COMMANDS } from '../../../src/machine/commands/table.ts'
import { GrpcServer } from '../../../src/server/grpc/server.ts'
import { HttpServer, PAGES } from '../../../src/server/http/server.ts'
import { quiet } from '../../support/logger.ts'
import { outside } from '../../support/outside.ts'
import { until } from '../../support/until.ts'
import { Rig } from '../broker/rig.ts'

const LOCAL = '127.0.0.1'
const rig = new Rig({ mode: 'standalone', level: LEVELS.max })
const admin = rig.client()

function setUser(name: string, ...rules: string[]): void {
  const reply = admin.ask('ACL', 'SETUSER', name, 'reset', 'on', `>${name}`, ...rules)
  assert.equal('text' in reply && reply.text, 'OK')
}

setUser('default', '+@all', '~*', '&*')
setUser('none')

const grpc = new GrpcServer(rig.broker, {
  host: '127.0.0.1',
  port: 0,
  nodeName: 'n1',
  logger: quiet,
})
const port = await new Promise<number>((resolve, reject) => {
  grpc.listen((error, bound) => (error === null ? resolve(bound) : reject(error)))
})
const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure())
const http = new HttpServer({
  listen: { host: '0.0.0.0', port: 0 },
  metrics: rig.metrics,
  logger: quiet,
  ready: () => 'shard 3 has no leader',
  topology: () => ({ secret: 'n1' }),
  broker: rig.broker,
  origins: { allowed: [], hosts: [] },
  secret: () => '',
})
await new Promise<void>((resolve, reject) => {
  http.open(error => (error === null ? resolve() : reject(error)))
})

// JobService runs its commands in later turns.
const turns = setInterval(() => {
  rig.clock.advance(0)
  rig.broker.flush()
}, 5)

after(() => {
  clearInterval(turns)
  client.close()
  grpc.kill()
  http.close(() => {})
})

// ── every RPC ─────────────────────────────────────────────────────────────────

const files = Object.values(FILE_DESCRIPTORS).map(text =>
  fromBinary(FileDescriptorProtoSchema, Buffer.from(text, 'base64')),
)
/** A file comes after those that it imports. */
const inOrder = new Set<(typeof files)[number]>()
function add(file: (typeof files)[number]): void {
  for (const other of files) if (file.dependency.includes(other.name)) add(other)
  inOrder.add(file)
}
for (const file of files) add(file)
const api = createFileRegistry(create(FileDescriptorSetSchema, { file: [...inOrder] }))

/** Values of fields for which `1-1` would be wrong, in JSON. Null: the field is left out. */
const VALUES: Readonly<Record<string, JsonValue | null>> = {
  producer: null,
  trim: null,
  block: null,
  condition: null,
  expiry: null,
  idempotence: null,
  settings: { timeout: '1' },
  'GroupServiceConfigureRequest.settings': { lease: '1s' },
  'JobServiceConfigureRequest.settings': { lease: '1s' },
  'JobServiceConfigureTenantRequest.settings': { weight: 2 },
  'JobServiceRemoveMatchingRequest.state': 'JOB_STATE_DEAD',
  'JobServiceRetryMatchingRequest.state': 'JOB_STATE_DEAD',
  held: null,
  outcomes: null,
  done: null,
  progress: null,
  'WorkOpen.settings': { lease: '1s' },
  'JobServiceAddRequest.jobs': [{ data: Buffer.from('1').toString('base64') }],
  'AdminServiceSetClusterRequest.settings': { replicas: 3 },
  'AdminServiceSetNodeStateRequest.state': 'active',
  'AdminServiceRequestSlotsRequest.nodeId': '',
  pageToken: null,
  resumeToken: null,
  argv: [Buffer.from('PING').toString('base64')],
}

/** A request in which everything that is needed is set, in JSON. */
function sample(type: DescMessage): JsonValue {
  if (type.typeName === 'google.protobuf.Duration') return '1s'
  if (type.typeName === 'google.protobuf.Timestamp') return '2026-01-01T00:00:00Z'
  // Some requests take no range of ranks.
  if (type.name === 'SortedSetRange') return { scores: {} }
  const message: Record<string, JsonValue> = {}
  const chosen = new Set<unknown>()
  for (const field of type.fields) {
    if (field.oneof !== undefined && chosen.has(field.oneof)) continue
    chosen.add(field.oneof)
    const own = VALUES[`${type.name}.${field.localName}`] ?? VALUES[field.localName]
    if (own === null) continue
    message[field.jsonName] = own ?? sampleOf(field)
  }
  return message
}

function sampleOf(field: DescField): JsonValue {
  const { message, scalar } = field
  const value =
    message !== undefined ? sample(message) : field.enum !== undefined ? 1 : scalarOf(scalar)
  return field.fieldKind === 'list' ? [value] : value
}

function scalarOf(type: ScalarType | undefined): JsonValue {
  if (type === ScalarType.BYTES) return Buffer.from('k').toString('base64')
  if (type === ScalarType.STRING) return '1-1'
  return type === ScalarType.BOOL ? false : 1
}

type Rpc = {
  readonly path: string
  readonly request: Buffer
  readonly kind: DescMethod['methodKind']
}

/** Calls that show what stands in proto/, and so need no right. They ask for `list_services`. */
const REFLECTION: readonly Rpc[] = ['v1', 'v1alpha'].map(version => ({
  path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
  request: Buffer.from([0x3a, 0]),
  kind: 'bidi_streaming',
}))

const rpcs: Rpc[] = [...REFLECTION]
for (const service of api) {
  if (service.kind !== 'service') continue
  for (const { name, input, methodKind } of service.methods) {
    const path = `/${service.typeName}/${name}`
    const request = Buffer.from(toBinary(input, fromJson(input, sample(input))))
    rpcs.push({ path, request, kind: methodKind })
  }
}
const WORK = '/slotcast.v1.JobService/Work'
const SELF = (bytes: Buffer): Buffer => bytes

function basic(name: string, password: string): string {
  return `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`
}

function headersOf(authorization?: string): Metadata {
  const metadata = new Metadata()
  if (authorization !== undefined) metadata.set('authorization', authorization)
  return metadata
}

/** Calls an RPC with one request. @returns the status and its text */
function call(rpc: Rpc, authorization?: string): Promise<{ code: codes; text: string }> {
  return new Promise(resolve => {
    const ended = (error: ServiceError | null): void =>
      resolve({ code: error?.code ?? codes.OK, text: error?.details ?? '' })
    if (rpc.kind === 'unary') {
      const metadata = headersOf(authorization)
      client.makeUnaryRequest(rpc.path, SELF, SELF, rpc.request, metadata, ended)
      return
    }
    const stream = open(rpc, authorization)
    stream.on('data', bytes => {
      // A worker is pinged before its first command, and only warned of a quota.
      const isOverQuota = rpc.path === WORK && `${bytes}`.includes('TRYAGAIN the quota')
      if (isOverQuota) resolve({ code: codes.RESOURCE_EXHAUSTED, text: '' })
      if (isOverQuota || rpc.path !== WORK) stream.cancel()
    })
    stream.on('error', ended as (error: Error) => void)
    if (rpc.kind === 'server_streaming') stream.end()
  })
}

function open({ path, request: bytes }: Rpc, authorization?: string) {
  const stream = client.makeBidiStreamRequest(path, SELF, SELF, headersOf(authorization))
  stream.write(bytes)
  return stream
}

/** Waits for calls whose refusal comes late. */
async function late<T>(calls: readonly Promise<T>[]): Promise<T[]> {
  let left = calls.length
  for (const one of calls) one.finally(() => (left -= 1))
  await until(() => {
    rig.clock.advance(500)
    return left === 0
  }, 'the refusals')
  return Promise.all(calls)
}

/** Calls of the health service tell whether the node serves, and nothing else. */
const isHealth = ({ path }: Rpc): boolean => path.startsWith('/grpc.health')

test('every RPC needs a login, and a wrong one gets no farther', async () => {
  assert.ok(rpcs.length > 70)
  const asked = rpcs.filter(rpc => !isHealth(rpc))
  const without = await Promise.all(asked.map(rpc => call(rpc)))
  const wrong = await late(asked.map(rpc => call(rpc, basic('default', 'x'))))
  const unknown = await late(asked.map(rpc => call(rpc, basic('nobody', 'x'))))
  for (const [i, { path }] of asked.entries()) {
    assert.deepEqual(without[i], { code: 16, text: 'NOAUTH Authentication required.' }, path)
    assert.equal(wrong[i]?.code, codes.UNAUTHENTICATED, path)
    assert.deepEqual(unknown[i], wrong[i], path)
  }
  for (const rpc of rpcs.filter(isHealth)) assert.equal((await call(rpc)).code === 16, false)
})

/** Streams whose commands are refused one by one. */
const IN_BAND = new Set([
  '/slotcast.v1.CommandService/Session',
  '/slotcast.v1.GroupService/Consume',
  '/slotcast.v1.JobService/Add',
  '/slotcast.v1.JobService/AddBatch',
  '/slotcast.v1.PubSubService/Subscribe',
  '/slotcast.v1.PubSubService/PublishBatch',
])

test('every RPC asks for the right to run its command', async () => {
  for (const rpc of rpcs) {
    if (isHealth(rpc) || REFLECTION.includes(rpc) || IN_BAND.has(rpc.path)) continue
    const { code, text } = await call(rpc, basic('none', 'none'))
    const command = /run the '([^']+)' command/.exec(text)?.[1]
    assert.equal(code, codes.PERMISSION_DENIED, `${rpc.path}: ${text}`)
    assert.ok(command, `${rpc.path}: ${text}`)
    setUser('most', 'allkeys', 'allchannels', '+@all', `-${command}`)
    const again = await call(rpc, basic('most', 'most'))
    assert.deepEqual(again, { code, text: text.replace('none', 'most') }, rpc.path)
  }
})

test('streams of commands refuse each command without a right', async () => {
  for (const rpc of rpcs.filter(({ path }) => IN_BAND.has(path))) {
    const stream = open(rpc, basic('none', 'none'))
    let text = ''
    stream.on('error', () => {})
    stream.on('data', bytes => (text += bytes))
    if (rpc.kind === 'unary') stream.end()
    await until(() => {
      rig.broker.flush()
      return text.includes('NOPERM User none has no permissions')
    }, rpc.path)
    stream.cancel()
  }
})

test('calls that stand end when their user is removed', async () => {
  const standing = rpcs.filter(({ kind, path }) => kind !== 'unary' && !path.startsWith('/grpc.h'))
  assert.equal(standing.length, 7)
  for (const rpc of standing) {
    setUser('leaver', 'allkeys', 'allchannels', '+@all')
    const stream = open(rpc, basic('leaver', 'leaver'))
    if (rpc.kind === 'server_streaming') stream.end()
    let isOver = false
    stream.on('error', () => {})
    stream.on('close', () => (isOver = true))
    stream.on('status', () => (isOver = true))
    await once(stream, 'data')
    assert.equal(isOver, false, rpc.path)
    admin.ask('ACL', 'DELUSER', 'leaver')
    await until(() => {
      rig.broker.flush()
      return isOver
    }, rpc.path)
  }
})

// ── every command ─────────────────────────────────────────────────────────────

const STANDS_IN = {
  ...{ xaddmany: 'xadd', 'xjob|cell': 'xreadgroup', 'xjob|outcomes': 'xreadgroup' },
  'xjob|recap': 'xreadgroup',
  ...{ 'xjob|open': 'xnack', 'xjob|park': 'xnack', 'xjob|fill': 'xnack', 'xjob|seal': 'xnack' },
  ...{ 'xjob|report': 'xnack', 'xjob|cells': 'xjob|get', 'xjob|letters': 'xjob|get' },
  ...{ 'xjob|children': 'xjob|remove', 'xjob|sent': 'xjob|remove' },
}

test('every command needs a login and its right', () => {
  const index = new CommandIndex(COMMANDS, NODE_COMMANDS)
  const all = [...index.table.specs.values()].flatMap(spec =>
    spec.subcommands === undefined ? [spec] : [...spec.subcommands.values()],
  )
  assert.ok(all.length > 150)
  for (const facts of all) {
    const words = facts.name.split('|')
    while (words.length < Math.abs(facts.arity)) words.push('k')
    const stranger = rig.client()
    const login = stranger.await(...words)
    const isOpen = facts.flags.includes('no_auth')
    const text = 'text' in login ? login.text : login.kind
    assert.equal(
      text.includes('NOAUTH Authentication required.'),
      !isOpen,
      `${facts.name}: ${text}`,
    )
    if (isOpen) continue
    // A command that stands for others has their rights instead of its own.
    const other = STANDS_IN[facts.name] ?? 'xgroup|cfgset'
    const right = facts.standsFor === undefined ? facts.name : other
    setUser('most', 'allkeys', 'allchannels', '+@all', `-${right}`)
    const most = rig.client()
    most.ask('AUTH', 'most', 'most')
    const denied = most.ask(...words)
    const expected = `NOPERM User most has no permissions to run the '${right}' command`
    assert.ok('text' in denied && denied.text.endsWith(expected), facts.name)
    rig.broker.disconnect(most.session)
    rig.broker.disconnect(stranger.session)
  }
})

// ── every page ────────────────────────────────────────────────────────────────

type Page = { readonly status: number; readonly text: string }

/** @param host an address of this machine */
function ask(method: string, path: string, authorization?: string, host = LOCAL): Promise<Page> {
  const headers = authorization === undefined ? {} : { authorization }
  return new Promise((resolve, reject) => {
    const asked = request({ host, port: http.port, method, path, headers }, response => {
      let text = ''
      response.on('data', part => (text += part))
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }))
    })
    asked.on('error', reject)
    asked.end(method === 'GET' ? '' : path.endsWith('ack') ? '{"ids":["1-1"]}' : '{"a":"1"}')
  })
}

const STREAM_ROUTES = [
  ['POST', '/v1/streams/k'],
  ['GET', '/v1/streams/k/events'],
  ['POST', '/v1/streams/k/groups/g/events?consumer=c'],
  ['POST', '/v1/streams/k/groups/g/ack'],
] as const

test('every page needs a login and a right', async () => {
  const pages = [...PAGES.keys()].map(path => ['GET', path] as const)
  for (const [method, path] of [...pages, ...STREAM_ROUTES]) {
    const { status, text } = await ask(method, path)
    assert.equal(status, 401, path)
    assert.doesNotMatch(text, /n1|secret/)
    const [wrong] = await late([ask(method, path, basic('nobody', 'x'))])
    assert.equal(wrong?.status, 401, path)
    assert.equal((await ask(method, path, basic('none', 'none'))).status, 403, path)
  }
  assert.equal((await ask('GET', '/metrics', basic('default', 'default'))).status, 200)
  assert.equal((await ask('GET', '/v1/else')).status, 401)
  assert.equal((await ask('GET', '/v1/else', basic('none', 'none'))).status, 404)
})

test('health pages answer every probe, and tell reasons only to those who may know', async () => {
  const denials = (): unknown => admin.ask('ACL', 'LOG')
  const reason = 'shard 3 has no leader\n'
  for (const host of [LOCAL, outside ?? LOCAL]) {
    const before = denials()
    const secrecy = host === LOCAL ? reason : 'not ready\n'
    for (const login of [undefined, basic('none', 'none'), basic('default', 'default')]) {
      assert.deepEqual(await ask('GET', '/healthz', login, host), { status: 200, text: 'ok\n' })
      const text = login === basic('default', 'default') ? reason : secrecy
      assert.deepEqual(await ask('GET', '/readyz', login, host), { status: 503, text })
    }
    assert.deepEqual(denials(), before, 'a probe is no refused command')
    const old = basic('default', 'old')
    assert.equal((await ask('GET', '/healthz', old, host)).status, 200)
    const [ready] = await late([ask('GET', '/readyz', old, host)])
    assert.deepEqual(ready, { status: 503, text: secrecy })
  }
})

test('a node that does not know its users serves nobody, and its health says why', async () => {
  rig.users.isLoading = true
  rig.broker.flush()
  try {
    assert.deepEqual(await ask('GET', '/readyz'), { status: 503, text: 'shard 3 has no leader\n' })
    for (const login of [undefined, basic('default', 'default')]) {
      const { status, text } = await ask('GET', '/metrics', login)
      assert.equal(status, 503)
      assert.match(text, /LOADING/)
    }
  } finally {
    rig.users.isLoading = false
    rig.broker.flush()
  }
})

test('every RPC and page counts among the commands of its user', async () => {
  setUser('greedy', 'allkeys', 'allchannels', '+@all')
  admin.ask('ACL', 'QUOTA', 'greedy', 'commands', '1')
  const greedy = basic('greedy', 'greedy')
  assert.equal((await ask('GET', '/metrics', greedy)).status, 200)
  for (const path of PAGES.keys()) assert.equal((await ask('GET', path, greedy)).status, 429, path)
  for (const rpc of rpcs) {
    if (isHealth(rpc) || REFLECTION.includes(rpc) || IN_BAND.has(rpc.path)) continue
    assert.equal((await call(rpc, greedy)).code, codes.RESOURCE_EXHAUSTED, rpc.path)
  }
})
