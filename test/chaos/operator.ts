// What an operator does in tests: runs `slotcast`, moves data directories, and looks whether all replicas are equal.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, existsSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { PROGRAM } from '../support/program.ts'
import type { LocalCluster, LocalNode } from './cluster.ts'
import { Connection, listOf, Refused, textOf } from './connection.ts'

const run = promisify(execFile)

/** What a program prints, on either output, and its exit code. */
type Outcome = { readonly text: string; readonly code: number }

export function slotcast(...args: string[]): Promise<Outcome> {
  return runProgram(PROGRAM, args)
}

export async function runProgram(main: string, args: readonly string[]): Promise<Outcome> {
  try {
    const { stdout } = await run(process.execPath, [main, ...args])
    return { text: stdout, code: 0 }
  } catch (error) {
    const { stdout, stderr, code } = error as { stdout: string; stderr: string; code: number }
    return { text: stdout + stderr, code }
  }
}

export async function said(ask: () => Promise<string | null>, what: RegExp): Promise<void> {
  for (let i = 0; i < 600; i += 1) {
    if (what.test((await ask()) ?? '')) return
    await sleep(100)
  }
  assert.fail(`never said ${what}, but ${await ask()}`)
}

/** Appends entries to each stream. @returns the ids that were acknowledged, by key */
export async function append(
  cluster: LocalCluster,
  keys: readonly string[],
  count: number,
): Promise<Map<string, string[]>> {
  const ids = new Map<string, string[]>()
  for (const key of keys) {
    const own: string[] = []
    while (own.length < count) {
      const connection = await Connection.open(cluster.respPort(await cluster.leaderOf(key)))
      while (own.length < count) {
        const reply = await connection.ask(['XADD', key, '*', 'n', String(own.length)], 10_000)
        // Leaders go home in the first seconds. Only what was surely not done is asked again.
        if (reply instanceof Refused && reply.word === 'MOVED') break
        assert.ok(!(reply instanceof Refused), `XADD: ${JSON.stringify(reply)}`)
        own.push(textOf(reply))
      }
      connection.close()
    }
    ids.set(key, own)
  }
  return ids
}

/** Waits until every replica has exactly the entries of `expected`, by key. */
export async function awaitEqual(
  cluster: LocalCluster,
  expected: ReadonlyMap<string, readonly string[]>,
): Promise<void> {
  for (const { number } of cluster.nodes) {
    for (const [key, ids] of expected) {
      let found: string[] = []
      for (let i = 0; i < 100 && found.length !== ids.length; i += 1) {
        if (i > 0) await sleep(100)
        found = await idsOf(cluster, number, key)
      }
      assert.deepEqual(found, ids, `${key} at n${number}`)
    }
  }
}

async function idsOf(cluster: LocalCluster, node: number, key: string): Promise<string[]> {
  const connection = await Connection.open(cluster.respPort(node))
  await connection.ask(['READONLY'], 10_000)
  const entries = listOf(await connection.ask(['XRANGE', key, '-', '+'], 10_000))
  connection.close()
  return entries.map(entry => textOf(listOf(entry)[0] ?? ''))
}

/** Puts the recovered directories in the place of the old ones, which stay as `*.before`. */
export function exchange(nodes: readonly LocalNode[], out: string): void {
  for (const { dataDir, number } of nodes) {
    if (existsSync(dataDir)) renameSync(dataDir, `${dataDir}.before`)
    // A copy: the new directory may come from another machine.
    cpSync(join(out, `n${number}`), dataDir, { recursive: true })
  }
}
