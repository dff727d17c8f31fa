// A cluster that Prometheus watches: the clients and faults that provoke alerts, and what is asked of each alert.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../support/until.ts'
import { Client } from './client.ts'
import type { LocalCluster } from './cluster.ts'
import { Connection, type Plain, Refused, readEntriesOf } from './connection.ts'
import { type Alert, PATIENCE_MS, type Prometheus } from './prometheus.ts'

type Ask = (key: string, ...args: (string | number)[]) => Promise<Plain>

export class Story {
  readonly cluster: LocalCluster
  readonly prometheus: Prometheus
  /** The alerts that have fired for their cause. */
  readonly provoked = new Set<string>()
  readonly #loops: Promise<void>[] = []
  readonly #client: Client
  #isOver = false
  /** When Prometheus had found all nodes. Until then it takes them for down. */
  #watchedSince = 0

  constructor(cluster: LocalCluster, prometheus: Prometheus) {
    this.cluster = cluster
    this.prometheus = prometheus
    this.#client = new Client(cluster)
  }

  /** Runs a command on the leader of `key`. */
  readonly ask: Ask = async (key, ...args) => (await this.#client.perform({ key, args })).reply

  /** Runs a command on one node. It must succeed. */
  async tell(node: number, ...args: string[]): Promise<void> {
    const connection = await Connection.open(this.cluster.respPort(node))
    const reply = await connection.ask(args, PATIENCE_MS).finally(() => connection.close())
    assert.ok(!(reply instanceof Refused), JSON.stringify(reply))
  }

  /** Repeats `step` until `endLoops`. */
  loop(pauseMs: number, step: () => Promise<unknown>): void {
    const run = async (): Promise<void> => {
      for (; !this.#isOver; await sleep(pauseMs)) await step()
    }
    this.#loops.push(run())
  }

  async endLoops(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#loops)
    this.#client.close()
  }

  /**
   * A consumer of the group g reads a new entry, and acknowledges it. It also reads its pending entries: a reply that
   * is lost with a leader would leave the group stuck.
   */
  async work(key: string): Promise<void> {
    for (const from of ['>', '0'])
      for (const { id } of await this.take(key, from)) await this.ask(key, 'XACK', key, 'g', id)
  }

  async take(key: string, from = '>'): Promise<{ id: string }[]> {
    const read = ['GROUP', 'g', 'worker', 'COUNT', 1, 'STREAMS', key, from]
    return readEntriesOf(await this.ask(key, 'XREADGROUP', ...read))
  }

  add(key: string, value = 'x'): Promise<Plain> {
    return this.ask(key, 'XADD', key, '*', 'v', value)
  }

  instance(node: number): string {
    return `127.0.0.1:${this.cluster.httpPort(node)}`
  }

  /** Waits until Prometheus has two samples of each node, and no alert. */
  async watched(): Promise<void> {
    await this.prometheus.awaitData('count(count_over_time(slotcast_build_info[1m]) >= 2) == 3')
    await this.quiet()
    this.#watchedSince = performance.now()
  }

  /** The cause of these alerts begins now. None of them may have fired so far. */
  async begin(...names: string[]): Promise<void> {
    const selector = `ALERTS{alertstate="firing", alertname=~"Slotcast(${names.join('|')})"}`
    const ms = Math.ceil(performance.now() - this.#watchedSince)
    assert.deepEqual(await this.prometheus.query(`max_over_time(${selector}[${ms}ms])`), [])
  }

  async firing(name: string): Promise<Alert[]> {
    const all = await this.prometheus.alerts()
    return all.filter(
      one => one.state === 'firing' && one.labels['alertname'] === `Slotcast${name}`,
    )
  }

  /** Waits until the alert fires once, and with just these labels of its own. */
  async fires(name: string, own: Record<string, string> = {}): Promise<Alert> {
    let alerts: Alert[] = []
    const isOne = async (): Promise<boolean> => {
      alerts = await this.firing(name)
      return alerts.length > 0
    }
    await until(isOne, name, PATIENCE_MS, 200)
    const found = alerts.map(({ labels: { alertname, severity, job, ...rest } }) => rest)
    assert.deepEqual(found, [{ cluster: 'demo', ...own }], name)
    const alert = alerts[0] as Alert
    assert.doesNotMatch(alert.annotations['summary'] ?? '', /error expanding|no value|^ | {2}/)
    this.provoked.add(`Slotcast${name}`)
    return alert
  }

  /** Waits until no alert is even pending. */
  quiet(): Promise<void> {
    return until(
      async () => (await this.prometheus.alerts()).length === 0,
      'quiet',
      PATIENCE_MS,
      200,
    )
  }

  /** @param ms added to each write of the node; infinite: the disk hangs */
  delayDisk(node: number, ms: number): void {
    writeFileSync(join(this.#delays, String(this.cluster.node(node).pid)), String(ms))
  }

  get #delays(): string {
    return join(this.cluster.directory, '..')
  }
}
