// A real Prometheus with the files of cluster/monitoring, in which a minute lasts two seconds.

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { prometheusConfig, type Rule, ruleGroups } from '../support/monitoring-files.ts'
import { freePort } from '../support/ports.ts'
import { until } from '../support/until.ts'

const SECONDS_A_MINUTE = 2
/** Bounds of `for` in seconds: longer than an election, and than a range of two minutes. */
const FOR_MIN = 3
const FOR_MAX = 6
export const PATIENCE_MS = 90_000

type Labels = Readonly<Record<string, string>>

export type Alert = {
  readonly labels: Labels
  readonly annotations: Labels
  readonly state: 'pending' | 'firing'
  readonly activeAt: string
}

/** Changes only times: `for`, ranges and offsets. */
function scaled(rule: Rule): Rule {
  const seconds = (minutes: string): number => Number.parseInt(minutes, 10) * SECONDS_A_MINUTE
  const bounded = (minutes: string): number =>
    Math.min(Math.max(seconds(minutes), FOR_MIN), FOR_MAX)
  const expr = rule.expr.replaceAll(/(?<=\[|offset )\d+m\b/g, minutes => `${seconds(minutes)}s`)
  return { ...rule, expr, ...(rule.for !== undefined && { for: `${bounded(rule.for)}s` }) }
}

export class Prometheus {
  readonly #child: ChildProcess
  readonly #port: number
  readonly #relaysFile: string

  private constructor(child: ChildProcess, port: number, relaysFile: string) {
    this.#relaysFile = relaysFile
    this.#child = child
    this.#port = port
  }

  /**
   * @param directory gets its files, its data and its log
   * @param agent where a backup agent may serve its metrics
   */
  static async start(
    directory: string,
    targets: readonly string[],
    agent: string,
  ): Promise<Prometheus> {
    const write = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text)
      return join(directory, name)
    }
    const groups = ruleGroups.map(group => ({ ...group, rules: group.rules.map(scaled) }))
    write('alerts.yaml', stringify({ groups }))
    const config = structuredClone(prometheusConfig)
    config.global = { scrape_interval: '1s', evaluation_interval: '500ms' }
    config.scrape_configs[0].static_configs[0].targets = targets
    config.scrape_configs[0].basic_auth.password_file = write('password', 'any')
    config.scrape_configs[1].static_configs[0].targets = [agent]
    // A file stands in for the DNS of Compose, which names a relay only while it runs.
    const relaysFile = write('relays.json', '[]')
    delete config.scrape_configs[2].dns_sd_configs
    config.scrape_configs[2].file_sd_configs = [{ files: [relaysFile], refresh_interval: '1s' }]
    const port = await freePort()
    const flags = [
      `--config.file=${write('prometheus.yaml', stringify(config))}`,
      `--storage.tsdb.path=${join(directory, 'prometheus')}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    const log = openSync(join(directory, 'prometheus.log'), 'a')
    const child = spawn('prometheus', flags, { stdio: ['ignore', log, log] })
    closeSync(log)
    process.once('exit', () => child.kill('SIGKILL'))
    return new Prometheus(child, port, relaysFile)
  }

  watchRelay(address: string): void {
    writeFileSync(this.#relaysFile, JSON.stringify([{ targets: [address] }]))
  }

  /** Waits until it answers `query` with data. */
  awaitData(query: string): Promise<void> {
    const hasData = async (): Promise<boolean> =>
      (await this.query(query).catch(() => [])).length > 0
    return until(hasData, query, PATIENCE_MS, 200)
  }

  /** The series that `query` has now, without those whose value is no number. */
  async query(query: string): Promise<Labels[]> {
    type Data = { result: { metric: Labels; value: [number, string] }[] }
    const { result } = await this.#get<Data>('query', { query })
    return result.filter(({ value }) => value[1] !== 'NaN').map(({ metric }) => metric)
  }

  async labelValues(label: string, match: string): Promise<string[]> {
    return this.#get(`label/${label}/values`, { 'match[]': match })
  }

  /** Those that are pending or fire. */
  async alerts(): Promise<Alert[]> {
    return (await this.#get<{ alerts: Alert[] }>('alerts', {})).alerts
  }

  async stop(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit')
  }

  async #get<Data>(path: string, parameters: Record<string, string>): Promise<Data> {
    const query = new URLSearchParams(parameters)
    const response = await fetch(`http://127.0.0.1:${this.#port}/api/v1/${path}?${query}`)
    const text = await response.text()
    assert.equal(response.status, 200, text)
    return JSON.parse(text).data
  }
}
