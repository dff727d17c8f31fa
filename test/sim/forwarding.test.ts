// Commands that whole nodes forward to each other, while nodes die and links lose, repeat and reorder envelopes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import { Account } from '../../src/broker/acl/account.ts'
import { decodeBatch } from '../../src/broker/forwarding/batch.ts'
import { WINDOW_BYTES } from '../../src/broker/forwarding/flow.ts'
import type { ForwardTarget } from '../../src/broker/forwarding/port.ts'
import { FIRST_LEVEL_ONLY } from './build.ts'
import { Cluster } from './cluster.ts'
import { DirectSession } from './direct-session.ts'
import { CALM } from './links.ts'
import { formatPlain, type Plain, plainOf, Refused } from './plain.ts'
import { Prng } from './prng.ts'
import { KEY, PLAIN_KNOBS, Scenario } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const ADDRESS = '10.0.0.1:5000'
const MiB = 1024 * 1024

type Call = { readonly replies: Plain[]; cancel(): void; reply(): Plain; text(): string }

function brokerOf(scenario: Scenario, id: NodeId) {
  const { node } = scenario.cluster.machine(id)
  assert.ok(node !== null, `n${id} runs`)
  return node.broker
}

function login(scenario: Scenario, node: NodeId, name?: string, password = ''): Account {
  const credentials = name === undefined ? null : { name, password: Buffer.from(password) }
  const source = { address: ADDRESS, server: 'admin', object: 'HTTP', client: '' } as const
  const visitor = { ...source, credentials, certificateUser: null }
  const found = brokerOf(scenario, node).access.identify(visitor, () => {})
  assert.ok(found instanceof Account)
  return found
}

/** A client of `from` forwards a command. */
function forward(
  scenario: Scenario,
  from: NodeId,
  target: ForwardTarget,
  args: readonly string[],
  account = login(scenario, from),
): Call {
  const { process } = scenario.cluster.machine(from)
  const { forwarder } = brokerOf(scenario, from)
  const replies: Plain[] = []
  let cancel = (): void => assert.fail('the command was not sent')
  process?.run(() => {
    cancel = forwarder.execute({ account, address: ADDRESS }, target, Argv.from(args), reply => {
      replies.push(plainOf(reply))
    })
  })
  const reply = (): Plain => {
    scenario.until(`the reply to ${args[0]}`, () => replies.length > 0)
    return replies[0] ?? null
  }
  const text = (): string => {
    const got = reply()
    return got instanceof Refused ? got.text : formatPlain(got)
  }
  return { replies, cancel: () => process?.run(cancel), reply, text }
}

function openAt(scenario: Scenario, node: NodeId): number {
  const { outgoing, incoming } = brokerOf(scenario, node).forwarder.peers.open
  return outgoing + incoming
}

function ask(scenario: Scenario, node: NodeId, line: string): string {
  const session = new DirectSession(scenario, node)
  session.send(...line.split(' '))
  return session.hear()
}

function watch(scenario: Scenario, see: (batch: Buffer) => void): void {
  scenario.cluster.network.filters.push((_from, _to, envelope) => {
    if (envelope.forwarding) see(envelope.forwarding)
    return envelope
  })
}

function start(name: string): { scenario: Scenario; leader: NodeId; asker: NodeId; third: NodeId } {
  const scenario = new Scenario(name)
  const leader = scenario.leader()
  const [asker = 0, third = 0] = scenario.followers()
  return { scenario, leader, asker, third }
}

test('a follower runs commands at the leader and at a named node, and then all is quiet', () => {
  const { scenario, leader, asker, third } = start('forward')
  assert.equal(forward(scenario, asker, 'leader', ['XADD', KEY, '1-1', 'a', 'b']).reply(), '1-1')
  const range = forward(scenario, asker, 'leader', ['XRANGE', KEY, '-', '+'])
  assert.deepEqual(range.reply(), [['1-1', ['a', 'b']]])
  const id = forward(scenario, asker, { node: third }, ['CLUSTER', 'MYID']).reply()
  assert.equal(JSON.stringify(id), ask(scenario, third, 'CLUSTER MYID'))
  const moved = forward(scenario, asker, { node: third }, ['XLEN', KEY]).reply()
  assert.equal(moved instanceof Refused && moved.leader, leader)
  watch(scenario, () => assert.fail('a message was sent'))
  scenario.pass(10_000)
  for (const node of scenario.cluster.nodes) assert.equal(openAt(scenario, node), 0)
})

test('a blocked command waits as long as it must, and a cancel ends it on the other node', () => {
  const { scenario, leader, asker } = start('forward blocked')
  const read = forward(scenario, asker, 'leader', ['XREAD', 'BLOCK', '0', 'STREAMS', KEY, '$'])
  const pop = forward(scenario, asker, 'leader', ['BLPOP', 'jobs', '0'])
  scenario.pass(30_000)
  assert.equal(ask(scenario, leader, 'CLIENT LIST').match(/addr=10\.0\.0\.1/), null)
  pop.cancel()
  scenario.pass(10)
  assert.equal(ask(scenario, leader, 'RPUSH jobs one'), '1')
  ask(scenario, leader, `XADD ${KEY} 1-1 a b`)
  assert.deepEqual(read.reply(), [[KEY, [['1-1', ['a', 'b']]]]])
  assert.equal(ask(scenario, leader, 'LLEN jobs'), '1')
  assert.deepEqual(pop.replies, [])
})

for (const how of ['kill', 'power', 'silence'] as const) {
  test(`a blocked command ends with the node that asked: ${how}`, () => {
    const { scenario, leader, asker } = start(`forward asker ${how}`)
    forward(scenario, asker, 'leader', ['BLPOP', 'jobs', '0'])
    scenario.until('it waits', () => openAt(scenario, leader) === 1)
    if (how === 'silence') scenario.cluster.machine(asker).process?.pause()
    else scenario.cluster.crash(asker, how)
    const within = how === 'silence' ? 7_000 : 1_000
    scenario.until('the wait ends', () => openAt(scenario, leader) === 0, within)
    ask(scenario, leader, 'RPUSH jobs one')
    assert.equal(ask(scenario, leader, 'LLEN jobs'), '1')
  })
}

test('when the leader is killed, open commands fail at once, and new ones wait for the next leader', () => {
  const { scenario, leader, asker } = start('forward leader killed')
  const read = forward(scenario, asker, 'leader', ['XREAD', 'BLOCK', '0', 'STREAMS', KEY, '$'])
  const pop = forward(scenario, asker, 'leader', ['BLPOP', 'jobs', '0'])
  scenario.pass(100)
  scenario.cluster.crash(leader, 'kill')
  scenario.until('both fail', () => read.replies.length + pop.replies.length === 2, 100)
  assert.equal(read.text(), `TRYAGAIN the link to n${leader} broke`)
  assert.match(pop.text(), /^INDOUBT /)
  const named = forward(scenario, asker, { node: leader }, ['PING'])
  scenario.until('it fails', () => named.replies.length > 0, 1)
  assert.equal(named.text(), `TRYAGAIN n${leader} is down or cannot be reached`)
  assert.equal(forward(scenario, asker, 'leader', ['RPUSH', 'jobs', 'one']).reply(), 1)
})

test('a node that is cut off gives up, and its command has no effect', () => {
  const { scenario, leader, asker, third } = start('forward partition')
  scenario.cluster.network.partition([asker], [leader, third])
  scenario.pass(1_000)
  assert.match(forward(scenario, asker, 'leader', ['RPUSH', 'jobs', 'one']).text(), /^CLUSTERDOWN /)
  scenario.cluster.network.heal()
  assert.equal(forward(scenario, asker, 'leader', ['LLEN', 'jobs']).reply(), 0)
})

test('a peer that hangs with its link open is given up after some seconds', () => {
  const { scenario, asker, third } = start('forward hang')
  scenario.cluster.machine(third).process?.pause()
  const call = forward(scenario, asker, { node: third }, ['PUBLISH', 'news', 'x'])
  assert.match(call.text(), new RegExp(`^INDOUBT .*n${third} does not answer`))
})

test('each write runs at most once, whatever happens to envelopes', () => {
  const { scenario, leader, asker, third } = start('forward lossy')
  const { links } = scenario.cluster
  links.knobs = { ...CALM, loss: 0.1, duplicate: 0.2, overtake: 0.1 }
  const calls: Call[] = []
  for (let i = 0; i < 300; i += 1) {
    // Some have several parts.
    const value = `${i}:`.padEnd(i % 30 === 0 ? 600_000 : 0, 'x')
    calls.push(forward(scenario, i % 2 === 0 ? asker : third, 'leader', ['RPUSH', 'jobs', value]))
    if (i === 150) scenario.cluster.crash(leader, 'kill')
    if (i === 200) scenario.cluster.start(leader)
    scenario.pass(20)
  }
  const outcomes = calls.map(call => call.reply())
  links.knobs = CALM
  scenario.pass(10_000)
  const stored = forward(scenario, asker, 'leader', ['LRANGE', 'jobs', '0', '-1']).reply()
  assert.ok(Array.isArray(stored))
  const numbers = stored.map(value => Number.parseInt(String(value), 10))
  assert.equal(new Set(numbers).size, numbers.length, 'none ran twice')
  const words = outcomes.map(outcome => (outcome instanceof Refused ? outcome.word : 'done'))
  for (const [i, word] of words.entries()) {
    assert.equal(calls[i]?.replies.length, 1)
    assert.match(word, /^(done|INDOUBT|TRYAGAIN|CLUSTERDOWN)$/)
    if (word !== 'INDOUBT') assert.equal(numbers.includes(i), word === 'done', `${i}: ${word}`)
  }
  assert.ok(words.includes('done') && words.includes('INDOUBT'))
  for (const node of scenario.cluster.nodes) assert.equal(openAt(scenario, node), 0)
})

test('an entry of several MiB travels in small envelopes, and a small command overtakes it', () => {
  const { scenario, asker } = start('forward large')
  let largest = 0
  let left = 0
  watch(scenario, batch => {
    largest = Math.max(largest, batch.length)
    for (const part of decodeBatch(batch).parts) left += part.bytes.length
  })
  const value = 'v'.repeat(6 * MiB)
  assert.equal(forward(scenario, asker, 'leader', ['XADD', KEY, '1-1', 'a', value]).reply(), '1-1')
  const large = forward(scenario, asker, 'leader', ['XRANGE', KEY, '-', '+'])
  scenario.until('the reply is on its way', () => left > 7 * MiB)
  assert.equal(forward(scenario, asker, 'leader', ['XLEN', KEY]).reply(), 1)
  assert.deepEqual(large.replies, [])
  assert.ok(JSON.stringify(large.reply()) === JSON.stringify([['1-1', ['a', value]]]))
  assert.ok(largest < WINDOW_BYTES * 1.25, `${largest} bytes in one envelope`)
})

test('the other node judges the user by its own rights, or by newer ones', () => {
  const { scenario, leader, asker } = start('forward users')
  ask(scenario, asker, 'ACL SETUSER ann on >secret ~story +@read')
  const ann = login(scenario, asker, 'ann', 'secret')
  const as = (...args: string[]): string => forward(scenario, asker, 'leader', args, ann).text()
  assert.equal(as('XLEN', KEY), '0')
  assert.match(as('XLEN', 'other'), /^NOPERM /)
  assert.match(as('DEL', KEY), /^NOPERM /)
  assert.match(ask(scenario, leader, 'ACL LOG 1'), /addr=10\.0\.0\.1:5000 .*user=ann/)
  // From here on the asking node hears nothing of Raft, so it keeps the old users.
  scenario.cluster.network.filters.push((_from, to, envelope) => {
    const messages = envelope.messages.filter(({ message }) => message.type !== 'append')
    return to === asker ? { ...envelope, messages } : envelope
  })
  const wait = forward(scenario, asker, 'leader', ['XREAD', 'BLOCK', '0', 'STREAMS', KEY, '$'], ann)
  scenario.pass(100)
  ask(scenario, leader, 'ACL SETUSER ann -xread')
  assert.match(wait.text(), /^NOPERM /)
  assert.equal(as('XLEN', KEY), '0')
  for (const change of ['off', 'on resetpass >other']) {
    ask(scenario, leader, `ACL SETUSER ann ${change}`)
    assert.match(as('XLEN', KEY), /^NOAUTH The user was removed/, change)
  }
  ask(scenario, leader, 'ACL DELUSER ann')
  ask(scenario, leader, 'ACL SETUSER ann on nopass ~* +@all')
  assert.match(as('XLEN', KEY), /^NOAUTH The user was removed/, 'it is another user')
  assert.ok(ann.user !== null, 'the asking node has not heard of it')
  const behind = forward(scenario, leader, { node: asker }, ['PING'])
  assert.match(behind.text(), /^TRYAGAIN .* users/)
})

test('a node of an older build gets no message, and the error says why', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('forward older'), PLAIN_KNOBS)
  for (const machine of cluster.machines) machine.installed = FIRST_LEVEL_ONLY
  const scenario = new Scenario('forward older', cluster)
  watch(scenario, () => assert.fail('a message was sent'))
  assert.match(forward(scenario, 1, { node: 2 }, ['PING']).text(), /^ERR n2 runs an older build/)
  assert.equal(forward(scenario, 1, { node: 1 }, ['PING']).reply(), 'PONG')
})
