// The gate and the bounds of forwarding, between two brokers. test/sim/forwarding.test.ts has the faults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { LEVELS } from '../../../../src/base/level.ts'
import { COMMANDS_MAX } from '../../../../src/broker/forwarding/bounds.ts'
import type { ForwardTarget } from '../../../../src/broker/forwarding/port.ts'
import { LogLines } from '../../../support/logger.ts'
import { Rig } from '../rig.ts'

const OTHER = { node: 2 }
const HERE = { node: 1 }
const LARGE = Buffer.alloc(15 * 1024 * 1024)

/** Two brokers with one clock. Each takes itself for node 1, and the other for node 2. */
class Pair {
  readonly log = new LogLines()
  readonly asking = new Rig()
  readonly clock = this.asking.clock
  readonly other = new Rig({ clock: this.clock, logger: this.log })

  constructor() {
    link(this.asking, this.other, 2)
    link(this.other, this.asking, 2)
  }

  /** @returns the text or the kind of each reply, when it comes */
  send(target: ForwardTarget, args: readonly (string | Buffer)[], from = this.asking): string[] {
    const heard: string[] = []
    const client = from.client()
    client.close('only its account is needed')
    from.broker.forwarder.execute(client.session, target, Argv.from(args), reply => {
      heard.push('text' in reply ? reply.text : reply.kind)
    })
    assert.deepEqual(heard, [] as string[], 'no reply comes within the call')
    return heard
  }

  ask(target: ForwardTarget, line: string): string {
    const heard = this.send(target, line.split(' '))
    this.clock.advance(1)
    return heard.join()
  }
}

function link(from: Rig, to: Rig, as: number): void {
  from.broker.forwarder.peers.links = {
    levelsOf: () => LEVELS,
    send: (_peer, batch) => to.broker.forwarder.peers.receive(as, batch),
  }
}

test('commands about a connection are refused, and so are unknown commands and nodes', () => {
  const pair = new Pair()
  for (const line of ['MULTI', 'SUBSCRIBE a', 'MONITOR', 'AUTH a', 'CLIENT REPLY OFF', 'SHUTDOWN'])
    for (const target of [HERE, OTHER]) assert.match(pair.ask(target, line), /cannot be forwarded/)
  assert.match(pair.ask(OTHER, 'NOSUCH'), /^ERR unknown command/)
  assert.equal(pair.ask({ node: 9 }, 'PING'), 'ERR the cluster has no node n9')
  assert.equal(pair.ask('leader', 'PING'), 'PONG')
})

test('a forwarded command is no connection, and the audit log names its client and node', () => {
  const pair = new Pair()
  pair.send(OTHER, ['BLPOP', '{b}', '0'])
  assert.equal(pair.ask(OTHER, 'CLIENT LIST'), '')
  assert.match(pair.ask(OTHER, 'INFO'), /connected_clients:0\r.*total_connections_received:0\r/s)
  assert.deepEqual(pair.log.lines, [])
  assert.equal(pair.ask(OTHER, 'CONFIG SET timeout 5'), 'OK')
  assert.match(
    pair.log.lines.join(),
    /"user":"default","address":"10.0.0.1:5000","door":"admin","via":"n2"/,
  )
})

test('protected mode and quotas are those of the node that runs the command', () => {
  const pair = new Pair()
  const admin = pair.other.client(true, 'resp', '127.0.0.1:1')
  admin.ask('CONFIG', 'SET', 'protected-mode', 'yes')
  assert.match(pair.ask(OTHER, 'PING'), /^DENIED /)
  admin.ask('CONFIG', 'SET', 'protected-mode', 'no')
  assert.deepEqual(admin.await('ACL', 'QUOTA', 'default', 'waits', '1'), {
    kind: 'simple',
    text: 'OK',
  })
  assert.equal(pair.ask(OTHER, 'BLPOP {b} 0'), '')
  assert.match(pair.ask(OTHER, 'BLPOP {b} 0'), /quota/i)
})

test('a redirect is followed for three seconds', () => {
  const pair = new Pair()
  // Each broker sends the slot of {c} to the other.
  const heard = pair.send('leader', ['GET', '{c}'])
  for (let ms = 0; ms < 2_900; ms += 10) pair.clock.advance(10)
  assert.deepEqual(heard, [] as string[])
  for (let ms = 0; ms < 200; ms += 10) pair.clock.advance(10)
  assert.deepEqual(heard, ['CLUSTERDOWN No leader of this slot can be reached'])
})

test('a command that has waited long follows another redirect', () => {
  const pair = new Pair()
  const shard = pair.other.shard()
  // The other broker leads the slot of {b}, and names node 2 in its redirects.
  for (const rig of [pair.asking, pair.other]) rig.leaders.set(1, 2)
  const heard = pair.send('leader', ['BLPOP', '{b}', '0'])
  for (let round = 0; round < 2; round += 1) {
    for (let ms = 0; ms < 4_000; ms += 100) pair.clock.advance(100)
    const [wait] = shard.waiting.splice(0)
    wait?.requester.fail(wait.tag, 'moved')
  }
  for (let ms = 0; ms < 300; ms += 100) pair.clock.advance(100)
  pair.other.client().ask('RPUSH', '{b}', 'x')
  pair.clock.turn()
  assert.deepEqual(heard, ['array'])
})

test('both nodes bound the number of commands', () => {
  const pair = new Pair()
  for (let i = 0; i < COMMANDS_MAX; i += 1) pair.send(OTHER, ['BLPOP', '{b}', '0'])
  assert.match(pair.ask(HERE, 'PING'), /^TRYAGAIN Too many forwarded/)
  const third = new Rig({ clock: pair.clock })
  link(third, pair.other, 3)
  link(pair.other, third, 2)
  const heard = pair.send(OTHER, ['PING'], third)
  pair.clock.advance(1)
  assert.match(heard.join(), /^TRYAGAIN Too many forwarded/)
})

test('bytes of commands and replies are bounded, and are free again afterwards', () => {
  const pair = new Pair()
  const five = (...args: (string | Buffer)[]): string[] => {
    const heard = Array.from({ length: 5 }, () => pair.send(OTHER, args))
    pair.clock.advance(1)
    return heard.map(([text]) => text?.split(' ')[0] ?? '')
  }
  assert.deepEqual(five('SET', '{b}', LARGE), ['OK', 'OK', 'OK', 'OK', 'TRYAGAIN'])
  assert.deepEqual(five('GET', '{b}'), ['bulk', 'bulk', 'bulk', 'bulk', 'TRYAGAIN'])
  assert.match(pair.ask(OTHER, 'MGET {b} {b} {b}'), /^ERR the command ran, but its reply is larger/)
  assert.equal(pair.ask(OTHER, 'MGET {b} {b}'), 'array')
})
