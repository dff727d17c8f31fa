// A stream that is long enough for extents, and what the nodes tell of it.

import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../support/until.ts'
import { Client } from './client.ts'
import type { LocalCluster, LocalNode } from './cluster.ts'
import { askAt, fieldOf, type Plain, textOf } from './connection.ts'

export const WITHIN_MS = 60_000

/** One command at the leader of `key`. It may be sent twice. */
export async function askFor(
  cluster: LocalCluster,
  key: string,
  ...args: (string | number)[]
): Promise<Plain> {
  const client = new Client(cluster)
  const { reply } = await client.perform({ args, key, repeatable: true })
  client.close()
  return reply
}

/** Waits until `key` has at least `count` extents. @returns the reply of XINFO STORAGE */
export async function awaitExtents(
  cluster: LocalCluster,
  key: string,
  count: number,
): Promise<Plain> {
  let reply: Plain = null
  const hasThem = async (): Promise<boolean> => {
    reply = await askFor(cluster, key, 'XINFO', 'STORAGE', key)
    return Number(fieldOf(reply, 'extents')) >= count
  }
  await until(hasThem, `${key} has ${count} extents`, WITHIN_MS, 50)
  return reply
}

/** The names of the node's extents, which begin with their shard. */
export function extentNames({ dataDir }: LocalNode): string[] {
  const directory = join(dataDir, 'extents')
  const names = existsSync(directory) ? readdirSync(directory) : []
  return names.filter(name => name.endsWith('.ext')).sort()
}

export function extentPath({ dataDir }: LocalNode, name: string): string {
  return join(dataDir, 'extents', name)
}

/** A field of INFO's section on extents. */
export async function extentFigure(
  cluster: LocalCluster,
  node: number,
  name: string,
): Promise<number> {
  const info = textOf(await askAt(cluster.respPort(node), ['INFO', 'extents']))
  const [, value] = new RegExp(`^${name}:(.*)`, 'm').exec(info) ?? []
  assert.ok(value !== undefined, `INFO has no ${name}`)
  return Number(value)
}
