// Starts `slotcast outbox` for the tests, and reads the jobs that it has added.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Client } from '../../../src/client/index.ts'
import { reservedPorts } from '../../support/ports.ts'
import type { Postgres } from '../../support/postgres.ts'
import { PROGRAM } from '../../support/program.ts'
import { until } from '../../support/until.ts'
import { Watched } from '../../support/watched.ts'

export const WAIT_MS = 120_000

export async function createTable(database: Postgres, table: string) {
  const args = [PROGRAM, 'outbox', 'schema', '--table', table]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  await database.sql(stdout)
  return stdout
}

/** @param variables each is NAME=VALUE */
export function runRelay(
  args: readonly string[],
  variables: readonly string[] = [],
  program = PROGRAM,
) {
  const own = Object.keys(process.env).filter(name => /^(PG|DATABASE_URL$)/.test(name))
  const unset = own.flatMap(name => ['-u', name])
  return new Watched([
    'env',
    ...unset,
    ...variables,
    process.execPath,
    program,
    'outbox',
    'run',
    ...args,
  ])
}

const sparePorts: number[] = []

/** A port that is merely free could go to one of the many connections that relays open. */
async function metricsPort() {
  if (sparePorts.length === 0) for (const port of await reservedPorts(8)) sparePorts.push(port)
  return sparePorts.pop()
}

export async function startRelay(
  url: string,
  seeds: readonly string[],
  table: string,
  variables: string[] = [],
) {
  const address = `127.0.0.1:${await metricsPort()}`
  const relay = runRelay(
    [url, '--address', seeds.join(), '--table', table, '--metrics', address],
    variables,
  )
  await relay.prints(['ready:'])
  const metric = async (name: string) => {
    const text = await (await fetch(`http://${address}/metrics`)).text()
    return Number(new RegExp(`^slotcast_outbox_${name} (.*)$`, 'm').exec(text)?.[1])
  }
  /** Waits until each of the metrics passes its test, or equals its number. */
  const shows = (wanted: Record<string, number | ((value: number) => boolean)>) => {
    const holds = async () => {
      for (const [name, test] of Object.entries(wanted)) {
        const value = await metric(name)
        if (typeof test === 'number' ? value !== test : !test(value)) return false
      }
      return true
    }
    return until(holds, `the metrics ${Object.keys(wanted)}`, WAIT_MS, 100).catch(error => {
      throw new Error(`${error.message}\n${relay.output}`)
    })
  }
  return Object.assign(relay, { metric, shows })
}

export function drained(database: Postgres, table: string) {
  const isEmpty = async () =>
    (await database.sql(`SELECT 1 FROM ${table} WHERE error IS NULL LIMIT 1`)).length === 0
  return until(isEmpty, `${table} has no waiting row`, WAIT_MS, 100)
}

/** The fields of each entry of a stream, in their order. */
export async function jobsIn(client: Client, key: string) {
  const jobs: Record<string, string>[] = []
  for (let from = '-'; ;) {
    const page = (await client.command('XRANGE', key, from, '+', 'COUNT', 2_000)) as [
      string,
      string[],
    ][]
    if (page.length === 0) return jobs
    for (const [id, words] of page) {
      jobs.push(
        Object.fromEntries(words.flatMap((word, i) => (i % 2 === 0 ? [[word, words[i + 1]]] : []))),
      )
      from = `(${id}`
    }
  }
}
