// Links between nodes on loopback: order, loss, how soon a dead peer is noticed, and which nodes are refused.

import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Envelope, SnapshotChunk } from '../../../src/replica/ports.ts'
import { helloOf } from '../../../src/transport/hello.ts'
import { HTTP2_PREFACE, openingBytes } from '../../support/peer-call.ts'
import { freePorts } from '../../support/ports.ts'
import { until } from '../../support/until.ts'
import { SlowLink } from '../client/slow-link.ts'
import { append, End } from './end.ts'

const PING = Buffer.from('\0\0\x08\x06\0\0\0\0\0anything')
const open: End[] = []
const children: ChildProcess[] = []
after(async () => {
  await Promise.all(open.map(end => end.close()))
  for (const child of children) child.kill('SIGKILL')
})

async function make(...parameters: ConstructorParameters<typeof End>): Promise<End> {
  const end = new End(...parameters)
  await end.open()
  open.push(end)
  return end
}

async function pair(bufferBytesMax = 1 << 20): Promise<[End, End]> {
  const ports = await freePorts(2)
  const ends = [
    await make(1, ports, { bufferBytesMax }),
    await make(2, ports, { bufferBytesMax }),
  ] as const
  await ends[0].until(() => ends[0].events.includes('up 2'))
  await ends[1].until(() => ends[1].events.includes('up 1'))
  return [ends[0], ends[1]]
}

function spawnPeer(id: number, ports: readonly number[]): ChildProcess {
  const child = fork(join(import.meta.dirname, 'peer-process.ts'), [id, ...ports].map(String))
  children.push(child)
  return child
}

function indexes(end: End): number[] {
  return end.heard.flatMap(({ envelope }) => envelope.messages.map(({ message }) => message.index))
}

test('envelopes arrive in order and whole, in both directions', async () => {
  const [one, two] = await pair(1 << 26)
  const count = 300
  for (let i = 0; i < count; i += 1) {
    assert.ok(one.door.send(2, append(i, Buffer.alloc((i * 37) % 5000, i))))
    assert.ok(two.door.send(1, append(i)))
  }
  await two.until(() => two.heard.length === count)
  await one.until(() => one.heard.length === count)
  assert.deepEqual(
    indexes(two),
    Array.from({ length: count }, (_, i) => i),
  )
  assert.deepEqual(indexes(one), indexes(two))
  for (const [i, { from, envelope }] of two.heard.entries()) {
    assert.equal(from, 1)
    const data = Buffer.from(envelope.messages[0]?.message.entries[0]?.data ?? [])
    assert.ok(data.equals(Buffer.alloc((i * 37) % 5000, i)), `entry ${i}`)
  }
})

test('a large entry arrives over a slow link, and the link stays up', async () => {
  const [first = 0, second = 0] = await freePorts(2)
  const link = new SlowLink(first, 2_000)
  const slowly = await link.listen()
  const one = await make(1, [first, second])
  const two = await make(2, [slowly, second])
  try {
    await one.until(() => one.events.includes('up 2'))
    await two.until(() => two.events.includes('up 1'))
    // 6 s: longer than a connection may be silent.
    assert.ok(one.door.send(2, append(7, Buffer.alloc(12_000_000))))
    await two.until(() => two.heard.length === 1 || two.events.includes('unreachable 1'))
    assert.deepEqual(indexes(two), [7])
    assert.deepEqual([one.events, two.events], [['up 2'], ['up 1']])
  } finally {
    link.close()
  }
})

test('a connection that brings nothing is given up', async () => {
  const [first = 0, second = 0] = await freePorts(2)
  const link = new SlowLink(first, 100_000)
  const slowly = await link.listen()
  const one = await make(1, [first, second])
  const two = await make(2, [slowly, second])
  try {
    await one.until(() => one.events.includes('up 2'))
    await two.until(() => two.events.includes('up 1'))
    link.isStuck = true
    await two.until(() => two.events.includes('unreachable 1'))
  } finally {
    link.close()
  }
})

test('an envelope larger than a frame arrives in parts, in order', async () => {
  const [one, two] = await pair()
  const size = 3 << 20
  const large: Envelope = {
    ...append(0),
    messages: [0, 1, 2, 3, 4].flatMap(i => append(i, Buffer.alloc(size, i)).messages),
    leads: [{ shard: 1, term: 7, applied: 4, digest: 9, acknowledged: [1, 4] }],
  }
  assert.ok(one.door.send(2, large))
  await two.until(() => indexes(two).length === 5)
  assert.ok(two.heard.length > 1)
  assert.deepEqual(indexes(two), [0, 1, 2, 3, 4])
  assert.deepEqual(two.heard.at(-1)?.envelope.leads, [
    { shard: 1, term: 7, applied: 4, digest: 9, acknowledged: [1, 4] },
  ])
})

test('snapshot chunks use the bulk stream', async () => {
  const [one, two] = await pair(1 << 26)
  const conf = {
    voters: [1, 2],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  }
  const chunk: SnapshotChunk = {
    shard: 1,
    index: 10,
    term: 2,
    conf,
    offset: 0,
    bytes: Buffer.alloc(1 << 18, 5),
    checksum: 0xfedc_ba98,
    last: true,
  }
  const both: Envelope = { ...append(1), chunks: [chunk] }
  // The bulk stream opens after the first; until then chunks are lost, and their sender repeats.
  while (!one.door.send(2, both)) await new Promise(resolve => setTimeout(resolve, 5))
  await two.until(() => two.heard.some(({ envelope }) => envelope.chunks.length > 0))
  const [got] = two.heard.flatMap(({ envelope }) => envelope.chunks)
  assert.deepEqual({ ...got, bytes: null }, { ...chunk, bytes: null })
  assert.ok(Buffer.from(got?.bytes ?? []).equals(Buffer.from(chunk.bytes)))
  assert.ok(
    two.heard.every(({ envelope }) => envelope.chunks.length * envelope.messages.length === 0),
  )
})

test('nothing is sent to an unknown node, or before the link is up', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  assert.equal(one.door.send(2, append(1)), false)
  assert.equal(one.door.send(9, append(1)), false)
  await one.until(() => one.events.includes('down 2'))
})

test('a killed peer is down, and up again when it is back', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  const first = spawnPeer(2, ports)
  await one.until(() => one.events.includes('up 2'))
  one.events.length = 0
  first.kill('SIGKILL')
  await one.until(() => one.events.includes('down 2'))
  assert.equal(one.door.send(2, append(1)), false)
  spawnPeer(2, ports)
  await one.until(() => one.events.includes('up 2'))
  assert.ok(one.door.send(2, append(2)))
})

test('whatever listens at the port of a dead peer gets the preface of HTTP/2, each time', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  const peer = spawnPeer(2, ports)
  await one.until(() => one.events.includes('up 2'))
  peer.kill('SIGKILL')
  await once(peer, 'exit')
  const firsts: Buffer[] = []
  const listener = createServer(socket =>
    socket
      .on('error', () => {})
      .once('data', (bytes: Buffer) => {
        firsts.push(bytes.subarray(0, HTTP2_PREFACE.length))
        socket.destroy()
      }),
  )
  after(() => listener.close())
  listener.listen(ports[1], '127.0.0.1')
  await until(() => firsts.length >= 5)
  for (const first of firsts) assert.deepEqual(first, HTTP2_PREFACE)
})

test('what is flushed arrives while its sender is still busy, again and again', {
  skip: process.platform !== 'linux',
}, async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  const peer = spawnPeer(2, ports)
  await one.until(() => one.events.includes('up 2'))
  for (const index of [1, 2, 3]) {
    // Two round trips, in which the peer gets its next call of Standby.
    for (const echo of [index * 10, index * 10 + 1]) {
      peer.send({ index: echo })
      await one.until(() => indexes(one).includes(echo))
    }
    peer.send({ index, stops: true })
    await one.until(() => indexes(one).includes(index))
    // The peer has stopped itself after its flush.
    while (!/\) T /.test(readFileSync(`/proc/${peer.pid}/stat`, 'latin1'))) await sleep(5)
    peer.kill('SIGCONT')
  }
})

test('a paused peer is sent to until its buffer is full, and is never reported as down', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  const peer = spawnPeer(2, ports)
  await one.until(() => one.events.includes('up 2'))
  one.events.length = 0
  peer.kill('SIGSTOP')
  const data = Buffer.alloc(100_000)
  let taken = 0
  // What the kernel holds comes on top of the bound of 1 MiB.
  while (one.door.send(2, append(taken, data)) && taken < 2000) {
    taken += 1
    await new Promise(resolve => setImmediate(resolve))
  }
  assert.ok(taken > 9 && taken < 2000, `${taken} envelopes taken`)
  assert.ok(!one.events.includes('down 2'))
  peer.kill('SIGCONT')
  while (!one.door.send(2, append(0))) await new Promise(resolve => setTimeout(resolve, 5))
})

test('a link that a peer opens again is reported as new, since what was sent before may be lost', async () => {
  const ports = await freePorts(2)
  const [one, two] = [await make(1, ports), await make(2, ports)]
  await one.until(() => one.events.includes('up 2'))
  const socket = connect(ports[0] as number, '127.0.0.1')
  await once(socket, 'connect')
  socket.write(openingBytes(helloOf(two.identity, 1), 1))
  await one.until(() => one.events.join() === 'up 2,unreachable 2,up 2')
  socket.destroy()
})

test('a peer that says goodbye is down at once', async () => {
  const [one, two] = await pair()
  one.events.length = 0
  await two.close()
  await one.until(() => one.events.includes('down 2'))
  assert.ok(one.warnings.includes('it said goodbye'))
})

test('nodes that do not belong together refuse each other and say why', async () => {
  const cases: [Parameters<typeof make>[2], RegExp][] = [
    [{ clusterName: 'other' }, /cluster "other" is not "test"|cluster "test" is not "other"/],
    [{ fingerprint: 'g' }, /n2 and n1 differ in options|n1 and n2 differ in options/],
    [
      { knownOf: () => ({ incarnation: 'older', boot: 0, run: '', returns: 0 }) },
      /n1 has another data directory than the cluster knows/,
    ],
  ]
  for (const [identity, reason] of cases) {
    const ports = await freePorts(2)
    const one = await make(1, ports)
    const two = await make(2, ports, identity)
    await one.until(() => one.warnings.some(text => reason.test(text)))
    await two.until(() => two.warnings.some(text => reason.test(text)))
    assert.ok(!one.events.includes('up 2'))
    assert.ok(!two.events.includes('up 1'))
  }
})

test('a copy of a running node is refused', async () => {
  const [first = 0, second = 0, third = 0] = await freePorts(3)
  const one = await make(1, [first, second])
  const two = await make(2, [first, second])
  await one.until(() => one.events.includes('up 2'))
  const mark = { incarnation: 'incarnation 2', boot: 9, run: 'another run', returns: 0 }
  const clone = await make(2, [first, third], { mark })
  await clone.until(() => clone.warnings.includes(`n2 is already running at 127.0.0.1:${second}`))
  assert.ok(!clone.events.includes('up 1'))
  assert.equal(one.door.send(2, append(1)), true)
  await two.until(() => two.heard.length > 0)
  assert.equal(clone.heard.length, 0)
})

test('a node that is replaced while its link is up is disconnected, and refused afterwards', async () => {
  const ports = await freePorts(2)
  const known = { incarnation: 'incarnation 2', boot: 1, run: 'run 2', returns: 0 }
  const one = await make(1, ports, { knownOf: () => known })
  const two = await make(2, ports)
  await one.until(() => one.events.includes('up 2'))
  await two.until(() => two.events.includes('up 1'))
  one.door.part(2, 'no reason')
  assert.equal(one.events.at(-1), 'unreachable 2')
  assert.equal(one.door.send(2, append(1)), false)
  const ups = (end: End): number => end.events.filter(event => event.startsWith('up')).length
  await one.until(() => ups(one) === 2)
  await two.until(() => ups(two) === 2)
  known.incarnation = 'of another disk'
  one.door.part(2, 'another data directory counts for it now')
  await two.until(() =>
    two.warnings.some(text => /n2 has another data directory than the cluster knows/.test(text)),
  )
  assert.equal(one.events.at(-1), 'unreachable 2')
  assert.equal(ups(one), 2)
})

test('peers tell a node the last run of it that they met', async () => {
  const ports = await freePorts(2)
  const known = { incarnation: 'incarnation 2', boot: 7, run: 'r', returns: 0 }
  const reminders: unknown[] = []
  await make(1, ports, { knownOf: () => known })
  const two = await make(2, ports, { reminded: (by, mark) => reminders.push([by, mark]) })
  await two.until(() =>
    two.warnings.some(text => /n2 has an old copy of its data directory/.test(text)),
  )
  assert.deepEqual(reminders[0], [1, known])
  assert.ok(!two.events.includes('up 1'))
})

test('a peer address at which another node answers is refused', async () => {
  const ports = await freePorts(3)
  const knownOf = (id: number) => ({
    incarnation: `incarnation ${id}`,
    boot: 1,
    run: '',
    returns: 0,
  })
  const one = await make(1, [ports[0] ?? 0, ports[2] ?? 0, ports[1] ?? 0], { knownOf })
  const reminders: string[] = []
  await make(3, ports, { reminded: (_by, { incarnation }) => reminders.push(incarnation) })
  await make(2, ports)
  await one.until(() =>
    one.warnings.some(text => /n[23] answers at the address of n[32]/.test(text)),
  )
  assert.ok(!one.events.includes('up 2'))
  assert.ok(!reminders.includes('incarnation 2'), 'it is not told what is meant for another')
})

test('malformed bytes on the port do not affect other links', async () => {
  const ports = await freePorts(2)
  const one = await make(1, ports)
  const two = await make(2, ports)
  await one.until(() => one.events.includes('up 2'))
  const socket = connect(ports[1] ?? 0, '127.0.0.1')
  socket.on('error', () => undefined)
  await once(socket, 'connect')
  socket.end(Buffer.alloc(10_000, 0xa5))
  socket.resume()
  await once(socket, 'close')
  assert.ok(one.door.send(2, append(5)))
  await two.until(() => indexes(two).includes(5))
})

test('a port in use is reported in one line', async () => {
  const ports = await freePorts(2)
  await make(1, ports)
  const twin = new End(1, ports)
  await assert.rejects(twin.open(), {
    code: 'PORT',
    message: `cannot listen for peers on 127.0.0.1:${ports[0]}: the port is in use`,
  })
})

test('what answers at the address of a peer and is none is logged', async () => {
  const ports = await freePorts(2)
  const redis = createServer(socket => {
    socket
      .on('error', () => {})
      .resume()
      .end('-ERR unknown command\r\n')
  })
  await once(redis.listen(ports[1], '127.0.0.1'), 'listening')
  after(() => redis.close())
  const one = await make(1, ports)
  await one.until(() => one.warnings.includes('no welcome: it does not speak gRPC'))
})

test('streams that a peer has replaced are closed, even if it keeps its side open', async () => {
  const ports = await freePorts(2)
  // If nobody listened there, the peer would be down, and lose all streams.
  const silent = createServer(socket => socket.on('error', () => {}).resume())
  await once(silent.listen(ports[1], '127.0.0.1'), 'listening')
  after(() => silent.close())
  await make(1, ports)
  const hello = helloOf(new End(2, ports).identity, 1)
  const streams: Socket[] = []
  for (let i = 0; i < 3; i += 1) {
    const socket = connect({ port: ports[0] ?? 0, host: '127.0.0.1', allowHalfOpen: true })
    socket.on('error', () => {}).resume()
    streams.push(socket)
    socket.write(openingBytes(hello, 1, true))
    await new Promise(resolve => socket.on('data', bytes => bytes.includes('run 1') && resolve(0)))
  }
  const timer = setInterval(() => {
    for (const socket of streams) if (socket.writable) socket.write(PING)
  }, 100).unref()
  after(() => {
    clearInterval(timer)
    for (const socket of streams) socket.destroy()
  })
  await until(() => streams.filter(socket => socket.closed).length === 2)
  assert.deepEqual(
    streams.map(socket => socket.closed),
    [true, true, false],
  )
})
