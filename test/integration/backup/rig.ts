// An empty node and an empty store. The node is the source of a backup, and after a FLUSHALL also its target.

import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { LocalCluster } from '../../chaos/cluster.ts'
import { entriesOf, type Plain } from '../../chaos/connection.ts'
import { type Ask, keysOf } from '../../compat/migrate/every-type.ts'
import { asking, runLines, WITHIN_MS } from '../../support/backup/asking.ts'
import { command, jsonOf } from '../../support/backup/command-line.ts'
import { contentsOf } from '../../support/backup/samples.ts'
import { until } from '../../support/until.ts'
import { run, SLOTCAST } from '../ctl-process.ts'

/** By name. The first node has no slots, and the second has. */
export type Cases = Readonly<Record<string, (rig: Rig, slotted: Rig) => Promise<void>>>

export class Rig {
  readonly cluster: LocalCluster
  readonly ask: Ask
  readonly store: string
  readonly address: readonly string[]

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster
    this.ask = asking(cluster)
    this.store = join(cluster.directory, randomUUID())
    this.address = ['--address', cluster.grpcAddress(1)]
  }

  /** For a new cluster of any size. */
  static of(cluster: LocalCluster): Rig {
    return new Rig(cluster)
  }

  static async emptied(cluster: LocalCluster): Promise<Rig> {
    const rig = new Rig(cluster)
    await rig.empty()
    // Or the backup would have the logs of all earlier cases.
    await rig.ask('SAVE')
    return rig
  }

  empty(): Promise<Plain> {
    return this.lines('FLUSHALL', 'FUNCTION FLUSH', 'SCRIPT FLUSH')
  }

  lines(...lines: readonly string[]): Promise<Plain> {
    return runLines(this.ask, ...lines)
  }

  /** Runs a command, and waits for a later ms. `--before` it, the other shards keep all writes of its own ms. */
  async mistake(line: string): Promise<void> {
    const now = async (): Promise<number> => {
      const [seconds, micros] = ((await this.ask('TIME')) as string[]).map(Number)
      return seconds * 1_000 + Math.floor(micros / 1_000)
    }
    await this.lines(line)
    const then = await now()
    await until(async () => (await now()) > then, 'the next ms', WITHIN_MS, 1)
  }

  async contents(): Promise<Record<string, unknown>> {
    return contentsOf(this.ask, await keysOf(this.ask))
  }

  /** The first value of each entry. */
  async values(stream: string): Promise<string[]> {
    return entriesOf(await this.ask('XRANGE', stream, '-', '+')).map(({ value }) => value)
  }

  backUp() {
    return jsonOf('backup', 'now', this.store, ...this.address)
  }

  find(...flags: readonly string[]) {
    return jsonOf('backup', 'find', this.store, ...flags)
  }

  restore(...flags: readonly string[]) {
    return jsonOf('restore', this.store, ...this.address, ...flags)
  }

  /** A restore that must end with `code`, and leave `target` as it is. @returns its message */
  async refusal(target: Rig, code: number, ...flags: readonly string[]): Promise<string> {
    const state = async () => [await target.contents(), await target.lines('SLOTCAST LOAD STATUS')]
    const before = await state()
    const ended = await command('restore', this.store, ...target.address, ...flags)
    assert.equal(ended.code, code, ended.stdout + ended.stderr)
    assert.deepEqual(await state(), before)
    return ended.stderr
  }

  /** A restore that must leave something out, as its dry run foretells. @returns the causes, by key */
  async incomplete(target: Rig, ...flags: readonly string[]): Promise<Record<string, string>> {
    const run = async (...more: string[]): Promise<Record<string, string>> => {
      const words = [...target.address, ...flags, ...more, '--json']
      const { code, stdout, stderr } = await command('restore', this.store, ...words)
      assert.equal(code, 12, stdout + stderr)
      const { complete, omitted_keys } = JSON.parse(stdout)
      assert.equal(complete, false)
      const all: { key: string; reason: string }[] = omitted_keys
      return Object.fromEntries(all.map(({ key, reason }) => [key, reason]))
    }
    const [foretold, omitted] = [await run('--dry-run'), await run()]
    assert.deepEqual(Object.keys(omitted), Object.keys(foretold))
    return omitted
  }

  /** The real program. */
  slotcast(words: readonly string[], variables = {}) {
    return run([SLOTCAST, ...words], {
      SLOTCAST_ADDRESS: this.cluster.grpcAddress(1),
      ...variables,
    })
  }
}
