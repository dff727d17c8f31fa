// A backup agent that runs through the whole soak, and the restore of what it has stored.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import { Catalog } from '../../../src/backup/store/catalog.ts'
import { DirectoryStore } from '../../../src/objects/directory-store.ts'
import { fullRead, keysOf } from '../../compat/migrate/every-type.ts'
import { asking } from '../../support/backup/asking.ts'
import { PROGRAM } from '../../support/program.ts'
import { REDIS_8 } from '../../support/redis-servers.ts'
import { LocalCluster } from '../cluster.ts'
import { askAt, listOf } from '../connection.ts'
import { PATIENCE_MS, type Stage } from './stage.ts'

export class Backup {
  readonly #stage: Stage
  readonly #store: string

  constructor(stage: Stage) {
    this.#stage = stage
    this.#store = join(stage.directory, 'backup')
  }

  async start(): Promise<void> {
    const stage = this.#stage
    const flags = ['--address', stage.seeds.join(), '--every', '2s', '--verify-every', '0']
    // So the store stays small, and the restore takes no longer after a long run.
    flags.push('--keep', '1min')
    const agent = this.#run('backup', 'run', this.#store, ...flags)
    void stage.watch(
      'the backup agent',
      agent.then(exit => assert.fail(`it ended with ${exit}`)),
    )
    await this.#awaitPoint()
    stage.repeat('backup', { restMs: 30_000, limitMs: PATIENCE_MS }, () => this.#awaitPoint())
  }

  /** Restores into a new cluster, and compares every key with the source, to which nobody may write any more. */
  async compareRestore(): Promise<string> {
    const { cluster, directory } = this.#stage
    const source = asking(cluster)
    // The agent stores few points of an idle cluster. Repeating this write adds to the log, but changes no key.
    const write = () => source('SET', 'soak:ended', '1')
    await write()
    await this.#awaitPoint(write)
    let keys: string[] = []
    await LocalCluster.run({ nodes: 1, parent: directory }, async target => {
      const exit = await this.#run('restore', this.#store, '--address', target.grpcAddress(1))
      assert.equal(exit, 0, `the restore ended with ${exit}; restore.log says why`)
      const restored = asking(target)
      keys = await keysOf(restored)
      assert.deepEqual(keys, await this.#keysOfSource())
      for (const key of keys)
        assert.deepEqual(
          abridged(await fullRead(restored, key, REDIS_8)),
          abridged(await fullRead(source, key, REDIS_8)),
        )
    })
    return `all ${keys.length} keys equal those of the source`
  }

  /** A node lists only the keys that it leads. A second pass finds those whose leader changed during the first. */
  async #keysOfSource(): Promise<unknown[]> {
    const { cluster } = this.#stage
    const keys = new Set<unknown>()
    for (const { number } of [...cluster.nodes, ...cluster.nodes]) {
      await cluster.awaitReady()
      for (const key of listOf(await askAt(cluster.respPort(number), ['KEYS', '*']))) keys.add(key)
    }
    return [...keys].sort()
  }

  /** @returns its exit code or signal */
  async #run(...args: string[]): Promise<unknown> {
    const log = openSync(join(this.#stage.directory, `${args[0]}.log`), 'a')
    const child = spawn(process.execPath, [PROGRAM, ...args], { stdio: ['ignore', log, log] })
    closeSync(log)
    this.#stage.defer(() => child.kill('SIGKILL'))
    const [code, signal] = await once(child, 'exit')
    return code ?? signal
  }

  /** Waits for a complete point that is later than now. */
  #awaitPoint(meanwhile?: () => Promise<unknown>): Promise<void> {
    const now = Date.now()
    return this.#stage.until(async () => {
      await meanwhile?.()
      const [catalog] = await Catalog.all(new DirectoryStore(this.#store))
      // The agent may remove a point while it is read.
      const point = await catalog?.newestComplete(await catalog.extent()).catch(() => null)
      return (point?.time ?? 0) > now
    }, 'the agent stores a point')
  }
}

/** With hashes in the place of long values, so that a difference can be read. */
function abridged(value: unknown): unknown {
  // A leader also counts the idle reads that it has kept out of the log, which no backup can know.
  if (Array.isArray(value)) return value[0] === 'seen-time' ? value[0] : value.map(abridged)
  return typeof value === 'string' && value.length > 100 ? hash('sha1', value) : value
}
