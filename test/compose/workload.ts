// All clients of the chaos test: whether each of them gets on, and the verdict on what they saw.
//
// The example programs share one stream, its group, and one sharded channel of each shard. RESP clients use a second
// stream of each shard. They know when each operation began, so the checkers' rules of real time apply to them too.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Actor, Consumer, GROUP, makeGroup, Notes, Writer } from '../chaos/actors.ts'
import { Client } from '../chaos/client.ts'
import { fieldOf, listOf } from '../chaos/connection.ts'
import { judge, readAll } from '../chaos/verdict.ts'
import type { Language } from '../compat/grpc-clients/languages/language.ts'
import { namesOfShards } from '../compat/grpc-clients/names.ts'
import { Broadcasts } from './broadcasts.ts'
import { type ContainerCluster, NODES } from './container-cluster.ts'
import { ExampleProgram } from './example-program.ts'
import {
  checkMessages,
  heardAfter,
  lastConfirmed,
  type Outage,
  type Publisher,
  type Subscriber,
} from './messages.ts'

/** What counts as progress: of each client on each stream, and from each publisher to each subscriber. */
const ENTRIES_MORE = 5
const MESSAGES_MORE = 2
/** An election and two missed heartbeats take less than 5 s. */
const PROGRESS_MS_MAX = 20_000
/** Three runtimes start at once. */
const START_MS_MAX = 60_000
/** Allows for leases that must run out. */
const DRAIN_MS_MAX = 60_000
const POLL_MS = 50
const WRITERS = 2
const WRITER_REST_MS = 20
const CONSUMERS = ['c1', 'c2']

type Goal = { readonly what: string; isMet(): boolean | Promise<boolean> }
type Names = Readonly<Record<'streams' | 'respStreams' | 'channels', readonly string[]>>

export class Workload {
  /** One of each shard. */
  readonly streams: readonly string[]
  readonly #respStreams: readonly string[]
  readonly #cluster: ContainerCluster
  readonly #notes = new Notes()
  readonly #programs: readonly ExampleProgram[]
  readonly #writers: Actor[] = []
  readonly #consumers: Actor[] = []
  readonly #broadcasts: Broadcasts

  static async start(cluster: ContainerCluster, languages: readonly Language[]): Promise<Workload> {
    const streams = await namesOfShards(cluster.asLocal, 'grpc', 1)
    const respStreams = await namesOfShards(cluster.asLocal, 'resp', 1)
    const channels = await namesOfShards(cluster.asLocal, 'channel', 1)
    for (const key of [...streams, ...respStreams]) await makeGroup(cluster.asLocal, key)
    return new Workload(cluster, languages, { streams, respStreams, channels })
  }

  private constructor(cluster: ContainerCluster, languages: readonly Language[], names: Names) {
    const { streams, respStreams, channels } = names
    const notes = this.#notes
    this.streams = streams
    this.#respStreams = respStreams
    this.#cluster = cluster
    const addresses = NODES.map(node => cluster.grpcAddress(node))
    this.#programs = languages.map(
      language => new ExampleProgram(language, addresses, streams, channels, notes),
    )
    for (const key of respStreams) {
      for (let i = 0; i < WRITERS; i += 1)
        this.#writers.push(new Writer(cluster.asLocal, notes, key, WRITER_REST_MS))
      for (const name of CONSUMERS)
        this.#consumers.push(new Consumer(cluster.asLocal, notes, key, name))
    }
    for (const actor of [...this.#writers, ...this.#consumers]) actor.start()
    this.#broadcasts = new Broadcasts(cluster, notes)
  }

  /** The other clients end with the cluster. */
  [Symbol.dispose](): void {
    for (const program of this.#programs) program.kill()
  }

  async awaitStart(): Promise<void> {
    await this.awaitProgress('at the start', NODES, START_MS_MAX)
  }

  /** Waits until every client has done new work on every shard, and broadcasts have passed between all `nodes`. */
  async awaitProgress(
    when: string,
    nodes: readonly number[] = NODES,
    msMax = PROGRESS_MS_MAX,
  ): Promise<void> {
    const goals = [...this.#programGoals(), ...this.#respGoals(), ...this.#broadcastGoals(nodes)]
    await this.#reach(when, goals, msMax)
  }

  *#programGoals(): Generator<Goal> {
    for (const program of this.#programs) {
      for (const key of this.streams) {
        for (const event of ['appended', 'settled'] as const) {
          const wanted = program.count(event, key) + ENTRIES_MORE
          const what = `${program.name} ${event} entries of ${key}`
          yield { what, isMet: () => program.count(event, key) >= wanted }
        }
      }
      for (const publisher of program.publishers)
        for (const { subscriber } of this.#programs) yield hearingMore(subscriber, publisher)
    }
  }

  *#respGoals(): Generator<Goal> {
    const { history } = this.#notes
    const first = history.length
    for (const key of this.#respStreams) {
      for (const kind of ['add', 'ack']) {
        const done = (): unknown[] =>
          history.slice(first).filter(op => op.key === key && op.op === kind && op.outcome === 'ok')
        yield { what: `RESP ${kind} on ${key}`, isMet: () => done().length >= ENTRIES_MORE }
      }
    }
  }

  *#broadcastGoals(nodes: readonly number[]): Generator<Goal> {
    const broadcasts = this.#broadcasts
    const before = new Map(broadcasts.publishers.map(each => [each, lastConfirmed(each)]))
    for (const node of nodes) {
      for (const subscriber of broadcasts.subscribers) {
        if (!nodes.some(number => number === subscriber.node)) continue
        // A node that was killed gets a new publisher.
        const isMet = (): boolean => {
          const publisher = broadcasts.publisherAt(node)
          if (publisher === undefined) return false
          return heardAfter(subscriber, publisher, before.get(publisher) ?? -1) >= MESSAGES_MORE
        }
        yield { what: `${subscriber.name} heard n${node}`, isMet }
      }
    }
  }

  /** Fails with the goals that are not met in time, and at once if a client has failed. */
  async #reach(when: string, goals: readonly Goal[], msMax: number): Promise<void> {
    const end = performance.now() + msMax
    let open = goals
    while (open.length > 0) {
      assert.deepEqual(this.#notes.surprises.slice(0, 10), [], `${when}: clients failed`)
      const missing = open.map(({ what }) => what).join('; ')
      if (performance.now() >= end)
        assert.fail(`${when}: not within ${msMax} ms: ${missing}\n${this.#describeRespClients()}`)
      await sleep(POLL_MS)
      const met = await Promise.all(open.map(goal => goal.isMet()))
      open = open.filter((_, i) => !met[i])
    }
  }

  /** Tells a client that hangs from one that is slow or refused. */
  #describeRespClients(): string {
    const ago = (at: number): string => `${Math.round(performance.now() - at)} ms ago`
    const lines = [...this.#writers, ...this.#consumers].map(({ client }) => {
      const ops = this.#notes.history.filter(op => op.process === client.process).slice(-3)
      return [
        `client ${client.process}`,
        ...ops.map(({ op, key, outcome, t0 }) => `${op} ${key} ${outcome} ${ago(t0)}`),
        ...client.seen.slice(-1).map(({ word, node, at }) => `${word} of n${node} ${ago(at)}`),
      ].join(', ')
    })
    return lines.join('\n')
  }

  /** Stops the producers, and waits until the rest has arrived. */
  async drain(): Promise<void> {
    const programs = this.#programs
    const lastSharded = programs.flatMap(program =>
      this.#shardedPublishers.map(publisher => {
        const subscriptions = (): number => program.count('subscribed', publisher.channel)
        const before = subscriptions()
        const { what, isMet } = hearingLast(program.subscriber, publisher)
        // A leader that moves takes the subscription with it.
        return { what, isMet: () => subscriptions() > before || isMet() }
      }),
    )
    await this.awaitProgress('at the end')
    for (const program of programs) program.say('stop')
    await Promise.all(this.#writers.map(writer => writer.stop()))
    await Promise.all(this.#consumers.map(consumer => consumer.stop()))
    await this.#broadcasts.stopPublishing()
    const stops = programs.map(each => ({ what: each.name, isMet: () => each.hasStopped }))
    await this.#reach('stopping', stops, DRAIN_MS_MAX)

    const broadcasters = NODES.flatMap(node => this.#broadcasts.publisherAt(node) ?? [])
    const goals = [
      ...lastSharded,
      ...broadcasters.flatMap(publisher =>
        this.#broadcasts.subscribers.map(subscriber => hearingLast(subscriber, publisher)),
      ),
      ...(programs.length > 0 ? this.streams : []).map(key => ({
        what: `all entries of ${key} are acknowledged`,
        isMet: () => this.#isConsumed(key),
      })),
    ]
    await this.#reach('draining', goals, DRAIN_MS_MAX)

    for (const program of programs) program.say('end')
    const ends = programs.map(each => ({ what: each.name, isMet: () => each.hasEnded }))
    await this.#reach('ending', ends, DRAIN_MS_MAX)
  }

  async #isConsumed(key: string): Promise<boolean> {
    const client = new Client(this.#cluster.asLocal)
    const { reply } = await client.perform({
      args: ['XINFO', 'GROUPS', key],
      key,
      repeatable: true,
    })
    client.close()
    const group = listOf(reply).find(each => fieldOf(each, 'name') === GROUP)
    return fieldOf(group, 'lag') === 0 && fieldOf(group, 'pending') === 0
  }

  get #shardedPublishers(): Publisher[] {
    return this.#programs.flatMap(program => program.publishers)
  }

  /** Reads all replicas, and lets the checkers judge. @returns lines about the run */
  async judge(outages: readonly Outage[]): Promise<string[]> {
    const cluster = this.#cluster.asLocal
    const { history, acknowledged } = this.#notes
    await readAll(
      cluster,
      { logs: [], groups: [...this.streams, ...this.#respStreams] },
      this.#notes,
    )
    const verdict = judge(cluster, this.#notes)
    assert.ok(acknowledged.length > 1_000, `only ${acknowledged.length} writes over RESP`)

    const stored = new Map(
      history
        .filter(op => op.op === 'final-log')
        .flatMap(({ key, entries }) =>
          entries.map(({ id, value }) => [`${key} ${id}`, value] as const),
        ),
    )
    for (const { name, received, redirects } of this.#programs) {
      const strange = received.filter(({ key, id, value }) => stored.get(`${key} ${id}`) !== value)
      assert.deepEqual(strange.slice(0, 10), [], `${name} got entries that the streams do not have`)
      assert.ok(redirects > 0, `${name} followed no redirect`)
    }

    const publishers = [...this.#shardedPublishers, ...this.#broadcasts.publishers]
    const subscribers = [
      ...this.#programs.map(each => each.subscriber),
      ...this.#broadcasts.subscribers,
    ]
    assert.deepEqual(checkMessages(publishers, subscribers, outages).slice(0, 20), [])
    return [
      verdict,
      ...this.#programs.map(program => this.#summary(program)),
      `messages heard: ${subscribers.map(({ name, heard }) => `${name} ${heard.length}`).join(', ')}`,
    ]
  }

  #summary(program: ExampleProgram): string {
    const { name, received, redirects } = program
    const appended = this.streams.reduce((sum, key) => sum + program.count('appended', key), 0)
    return `${name}: ${appended} entries appended, ${received.length} consumed, ${redirects} redirects`
  }
}

/** That messages arrive which are published from now on. */
function hearingMore(subscriber: Subscriber, publisher: Publisher): Goal {
  const after = lastConfirmed(publisher)
  return {
    what: `${subscriber.name} heard ${publisher.name} on ${publisher.channel}`,
    isMet: () => heardAfter(subscriber, publisher, after) >= MESSAGES_MORE,
  }
}

/** That the latest message arrives, whichever that is by then. */
function hearingLast(subscriber: Subscriber, publisher: Publisher): Goal {
  return {
    what: `${subscriber.name} heard the last of ${publisher.name} on ${publisher.channel}`,
    isMet: () => heardAfter(subscriber, publisher, lastConfirmed(publisher) - 1) > 0,
  }
}
