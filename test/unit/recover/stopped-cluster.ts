// The data directories of a cluster that does not run, filled by hand.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import type { Argv } from '../../../src/base/argv.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import { META_SHARD } from '../../../src/base/types.ts'
import type { Entry, SnapshotMeta } from '../../../src/raft/message.ts'
import { plainConf } from '../../../src/replica/log-view.ts'
import { NodeDisk } from '../../../src/storage/node-disk.ts'
import { Storage } from '../../../src/storage/storage.ts'
import { systemProcesses, systemRandom } from '../../../src/system/ports.ts'
import { bootstrapCommand } from '../../../src/topology/meta-machine.ts'
import { place } from '../../../src/topology/placement.ts'
import { LogLines } from '../../support/logger.ts'

export const SHARD = 1
export const START = Date.parse('2026-01-02T03:04:05.000Z')
const NODES = [1, 2, 3]
const ADDRESS = { host: '127.0.0.1', port: 7000 }

/** Nothing is written behind a test's back. */
class QuietDisk extends NodeDisk {
  override noteBirthLater(_path: string, _rest: string, done: () => void): void {
    setImmediate(done)
  }

  /** Or the spare segment could still be filled after its storage is closed. */
  override open(path, mode) {
    const file = super.open(path, mode)
    if (!path.endsWith('.wal.tmp')) return file
    file.writeDurably = (parts, position, done) => {
      file.write(Buffer.concat(parts), position)
      setImmediate(done, null)
    }
    file.writeLater = (bytes, position, done) => file.writeDurably([bytes], position, done)
    return file
  }
}

export function openStorage(directory: string, nodeId: number): Storage {
  let now = 0
  const options = {
    directory,
    nodeId,
    cluster: 'settings',
    segmentBytes: 64 * 1024,
    cacheBytesPerShard: 1024,
    reserveBytes: 0,
    random: systemRandom,
    processes: systemProcesses,
    // What is known of others is written once a second.
    monotonic: () => {
      now += 1_000
      return now
    },
  }
  return Storage.open(new QuietDisk(), options, new LogLines(), new Metrics())
}

/** An entry of one command, taken `index` seconds after START. */
export function entry(term: number, index: number, command: Argv | string): Entry {
  const header = Buffer.alloc(PAYLOAD_HEADER_BYTES)
  writePayloadHeader(header, START + index * 1_000, 1)
  const body =
    typeof command === 'string'
      ? Buffer.from(command)
      : command.buffer.subarray(command.start, command.end)
  return { term, index, kind: 'normal', data: Buffer.concat([header, body]) }
}

export async function write(storage: Storage, shard: number, entries: Entry[]): Promise<void> {
  const { term = 1, index: commit = 0 } = entries.at(-1) ?? {}
  const hardState = { term, vote: 1, commit }
  const error = await new Promise(done =>
    storage.write([{ shard, hardState, entries, snapshot: null }], done),
  )
  assert.equal(error, null)
}

/** Makes a snapshot behind entry `index`, which the log has. */
export async function takeSnapshot(
  storage: Storage,
  shard: number,
  index: number,
  state: string,
): Promise<void> {
  const term = storage.shard(shard).term(index)
  assert.ok(typeof term === 'number')
  const meta: SnapshotMeta = { index, term, conf: plainConf(NODES) }
  const file = storage.snapshots.create(shard, meta)
  await new Promise(done => file.append(Buffer.from(state), done))
  await new Promise(done => file.commit(done))
  const hardState = { term, vote: 1, commit: storage.shard(shard).lastIndex() }
  await new Promise(done =>
    storage.write([{ shard, hardState, entries: [], snapshot: meta }], done),
  )
  storage.shard(shard).compact(index)
  await new Promise(done => storage.write([], done))
}

export class StoppedCluster {
  readonly parent: string

  private constructor(parent: string) {
    this.parent = parent
  }

  /** Three nodes that know the map, and nothing else. */
  static async make(context: TestContext): Promise<StoppedCluster> {
    const parent = mkdtempSync(join(tmpdir(), 'slotcast-recover-'))
    context.after(() => rmSync(parent, { recursive: true, force: true }))
    const cluster = new StoppedCluster(parent)
    const storages = NODES.map(id => openStorage(cluster.path(id), id))
    const nodes = storages.map(({ dataDir: { incarnation, nodeId: id } }) => {
      const addresses = { resp: ADDRESS, grpc: ADDRESS, peer: ADDRESS, admin: ADDRESS }
      return { id, name: `n${id}`, incarnation, hostLabel: `h${id}`, ...addresses }
    })
    const bootstrap = bootstrapCommand({ clusterId: 'old', nodes, shards: place(nodes, 1, 3) })
    for (const storage of storages) {
      await write(storage, META_SHARD, [entry(1, 1, bootstrap)])
      storage.close()
    }
    return cluster
  }

  path(node: number): string {
    return join(this.parent, `n${node}`)
  }

  get paths(): string[] {
    return NODES.map(node => this.path(node))
  }

  /** Runs `work` on a node's storage, as one life of the node. */
  async on(node: number, work: (storage: Storage) => Promise<void>): Promise<void> {
    const storage = openStorage(this.path(node), node)
    await work(storage)
    storage.close()
  }

  /** Appends entries from `from` to `to`, of one term, to the shard of each of `nodes`. */
  async append(nodes: readonly number[], term: number, from: number, to: number): Promise<void> {
    for (const node of nodes) {
      await this.on(node, async storage => {
        for (let index = from; index <= to; index += 1) {
          await write(storage, SHARD, [entry(term, index, `${term}/${index}`)])
        }
      })
    }
  }

  /** All files, by what is in them and when they were changed. */
  print(): string[] {
    const files = readdirSync(this.parent, { recursive: true, withFileTypes: true })
    return files
      .filter(file => file.isFile())
      .map(file => join(file.parentPath, file.name))
      .map(path => {
        const hash = createHash('sha1').update(readFileSync(path)).digest('hex')
        return `${path} ${statSync(path).mtimeMs} ${hash}`
      })
      .sort()
  }
}
