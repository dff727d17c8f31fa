// Nodes that do not know the newest users: they were down, or came back without their data directory.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { META_SHARD, type NodeId } from '../../src/base/types.ts'
import type { SessionClient } from '../../src/broker/sessions/session-client.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { Scenario } from './scenario.ts'

/** A connection to one node, without a network between. */
class Guest implements SessionClient {
  readonly #scenario: Scenario
  readonly #node: NodeId
  readonly #session
  readonly heard: string[] = []
  closed: string | null = null
  #isFree = true

  constructor(scenario: Scenario, node: NodeId) {
    this.#scenario = scenario
    this.#node = node
    const { broker } = this.#running
    const where = { address: '10.0.0.1:5000', localAddress: '10.0.0.2:7001' }
    this.#session = broker.connect(this, { server: 'resp', ordered: true, ...where })
  }

  get #running() {
    const { node } = this.#scenario.cluster.machine(this.#node)
    assert.ok(node !== null && node !== undefined, `n${this.#node} runs`)
    return node
  }

  answer(_tag: number, reply: Reply): void {
    this.heard.push('text' in reply ? reply.text : reply.kind)
  }

  resume(): void {
    this.#isFree = true
  }

  close(reason: string): void {
    this.closed = reason
    this.#running.broker.disconnect(this.#session)
  }

  /** Sends a command. The reply may come later. */
  send(line: string): void {
    const { process, node } = this.#scenario.cluster.machine(this.#node)
    process?.deliver(0, 'a command', () => {
      const argv = Argv.from(line.split(' '))
      this.#isFree = node?.broker.execute(this.#session, argv, 0, null) === true
    })
  }

  ask(line: string): string {
    const before = this.heard.length
    this.send(line)
    const isDone = (): boolean => this.heard.length > before && this.#isFree
    this.#scenario.until(line, () => isDone() || this.closed !== null)
    return this.heard[before] ?? 'closed'
  }
}

function close(scenario: Scenario, node: NodeId): void {
  const admin = new Guest(scenario, node)
  assert.equal(admin.ask('ACL SETUSER admin on >secret ~* &* +@all'), 'OK')
  assert.equal(admin.ask('ACL SETUSER default off'), 'OK')
}

test('users-behind: a client that got in at a node that was cut off when the cluster was closed is out once it knows', () => {
  const scenario = new Scenario('users behind')
  const { cluster } = scenario
  const [leader] = cluster.nodes.filter(id =>
    [...(cluster.machine(id).node?.replicas() ?? [])].some(
      ({ shard, isLeader }) => shard === META_SHARD && isLeader,
    ),
  ) as [NodeId]
  const [cutOff = 0, ...others] = cluster.nodes.filter(id => id !== leader)
  cluster.network.partition([cutOff], [leader, ...others])
  close(scenario, leader)
  scenario.pass(5_000)
  assert.match(cluster.machine(cutOff).node?.warnings().join() ?? '', /users .* may be out of date/)
  // It goes on with the users that it knows.
  const stranger = new Guest(scenario, cutOff)
  assert.equal(stranger.ask('PING'), 'PONG')
  stranger.send('ACL SETUSER eve on nopass ~* &* +@all')
  scenario.pass(1_000)
  cluster.network.heal()
  scenario.until('the stranger is out', () => stranger.closed !== null)
  assert.match(new Guest(scenario, cutOff).ask('PING'), /^NOAUTH/)
  scenario.pass(10_000)
  const admin = new Guest(scenario, leader)
  assert.equal(admin.ask('AUTH admin secret'), 'OK')
  assert.equal(admin.ask('ACL GETUSER eve'), 'null')
})

test('users-wiped: a node without its data directory is no open cluster', () => {
  const scenario = new Scenario('users wiped')
  const { cluster } = scenario
  close(scenario, 1)
  cluster.crash(3, 'kill')
  cluster.machine(3).wipe()
  cluster.invariants.damaged(3)
  cluster.start(3)
  for (let i = 0; i < 50; i += 1) {
    scenario.pass(100)
    assert.match(new Guest(scenario, 3).ask('CONFIG SET maxclients 9'), /^LOADING/)
  }
})

test('users-self: a client that removes its own user gets the reply, and is closed then', () => {
  const scenario = new Scenario('users self')
  for (const node of scenario.cluster.nodes) {
    const client = new Guest(scenario, node)
    assert.equal(client.ask(`ACL SETUSER u${node} on nopass +@all`), 'OK')
    assert.equal(client.ask(`AUTH u${node} x`), 'OK')
    assert.equal(client.ask(`ACL DELUSER u${node}`), 'integer')
    scenario.until('it is closed', () => client.closed !== null)
  }
})
