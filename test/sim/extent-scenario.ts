// A scenario with one stream of many tiny extents in shard 2, led by n2, and a plain model of its entries.

import assert from 'node:assert/strict'
import type { NodeId, ShardId } from '../../src/base/types.ts'
import type { Machine } from '../../src/machine/machine.ts'
import type { Extent } from '../../src/machine/stream/extents/extent.ts'
import { entriesOf } from './actor.ts'
import type { Client } from './client.ts'
import { EXTENTS_DIR, fileOf } from './extent-invariants.ts'
import { expectSwept, setBlockEntries } from './extent-steps.ts'
import type { Knobs } from './knobs.ts'
import { MOVING, MoveScenario, SOURCE } from './move-scenario.ts'
import type { Plain } from './plain.ts'
import { PLAIN_KNOBS } from './scenario.ts'

export const STREAM = `${MOVING}long`
export const LEADER = 2
export const FOLLOWER = 1
export const OTHER = 3
export const BLOCK_ENTRIES = 4
/** Three blocks, so twelve entries. A span is one block, and the cache keeps nothing. */
export const TINY_EXTENTS: Knobs['storage'] = {
  ...PLAIN_KNOBS.storage,
  logTailBytes: 0,
  extentBytes: 1_000,
  spanBytes: 1,
  extentCacheBytes: 1,
}

export function idOf(number: number): string {
  return `${number}-1`
}

export class ExtentScenario extends MoveScenario {
  /** The numbers of the entries that the stream must have. */
  model: number[] = []
  valueBytes = 100
  readonly user: Client
  #last = 0

  constructor(name: string, storage: Partial<Knobs['storage']> = {}, knobs: Partial<Knobs> = {}) {
    super(name, { storage: { ...TINY_EXTENTS, ...storage }, blockEntries: BLOCK_ENTRIES, ...knobs })
    for (const node of this.running) setBlockEntries(this.cluster, node)
    this.user = this.client()
  }

  get shard(): ShardId {
    return this.ownerOf(STREAM)
  }

  /** A command on the stream's slot, which must succeed. */
  run(...args: readonly string[]): Plain {
    const { outcome, reply } = this.ask(this.user, args, { key: STREAM })
    assert.equal(outcome, 'ok', args.join(' '))
    return reply
  }

  appendOnly(count: number): void {
    const transaction = Array.from({ length: count }, () => {
      this.#last += 1
      this.model.push(this.#last)
      return ['XADD', STREAM, idOf(this.#last), 'v', this.#valueOf(this.#last)]
    })
    assert.equal(this.ask(this.user, ['EXEC'], { key: STREAM, transaction }).outcome, 'ok')
  }

  /** Appends `count` entries, and leaves the leader time to close them. */
  append(count: number): void {
    this.appendOnly(count)
    for (let known = -1; known !== this.machineAt(this.leaderOf(this.shard)).extents.serial;) {
      known = this.machineAt(this.leaderOf(this.shard)).extents.serial
      this.pass(600)
    }
  }

  trim(length: number): void {
    this.run('XTRIM', STREAM, 'MAXLEN', `${length}`)
    this.model = this.model.slice(this.model.length - length)
  }

  delete(numbers: readonly number[]): void {
    assert.equal(this.run('XDEL', STREAM, ...numbers.map(idOf)), numbers.length)
    this.model = this.model.filter(number => !numbers.includes(number))
  }

  entries(numbers: readonly number[] = this.model): { id: string; value: string }[] {
    return numbers.map(number => ({ id: idOf(number), value: this.#valueOf(number) }))
  }

  #valueOf(number: number): string {
    return `${number}`.padEnd(this.valueBytes, '.')
  }

  machineAt(node: NodeId, shard: ShardId = this.shard): Machine {
    const replica = this.replica(node, shard)
    assert.ok(replica !== undefined, `n${node} has shard ${shard}`)
    return replica.machine as unknown as Machine
  }

  /** The extents of the stream, the oldest first. */
  extentsAt(node: NodeId): Extent[] {
    const stream = this.machineAt(node).keyspace.inspect(STREAM)
    return stream?.type === 'stream' ? stream.runs.stored().map(({ extent }) => extent) : []
  }

  pathOf(extent: Extent): string {
    return `${EXTENTS_DIR}/${fileOf(this.shard, extent)}`
  }

  filesAt(node: NodeId): string[] {
    return this.disk(node)
      .paths()
      .filter(path => path.startsWith(EXTENTS_DIR))
  }

  disk(node: NodeId) {
    return this.cluster.machine(node).disk
  }

  /** Of the node's present life. */
  counter(node: NodeId, name: string): number {
    return this.cluster.machine(node).metrics.counters.get(name)?.value ?? 0
  }

  /** Flips a bit in the header, the first block or the index of `extent`, or removes its end or the whole file. */
  damage(node: NodeId, extent: Extent, part: 'header' | 'block' | 'index' | 'end' | 'file'): void {
    const [disk, path] = [this.disk(node), this.pathOf(extent)]
    if (part === 'file') disk.fail(path)
    else if (part === 'end') disk.plant(path, disk.bytes(path).subarray(0, extent.size >> 1))
    else disk.flipBit(path, 8 * { header: 3, block: 80, index: extent.size - 10 }[part])
    this.cluster.extents.damaged(node)
  }

  /** Leaves the node `room` bytes, of which its reserve takes 64 KiB. */
  fillDisk(node: NodeId, room: number): void {
    this.cluster.machine(node).diskTroubled = true
    this.disk(node).faults.quotaBytes = this.disk(node).usedBytes() + room
  }

  /** The nodes take snapshots, and drop their logs. */
  save(nodes: readonly NodeId[] = this.running): void {
    for (const node of nodes) assert.equal(this.say(this.line(node), 'SAVE'), 'OK')
  }

  /** FOLLOWER misses `change`, and the log of it. It is still down afterwards. */
  leaveBehind(change: () => void): void {
    this.cluster.crash(FOLLOWER, 'kill')
    change()
    this.save()
  }

  /** Cuts the power of `node` after the event that makes the first change of its disk that `isMeant`. */
  cutPowerAt(node: NodeId, isMeant: (operation: string, path: string) => boolean): void {
    const { faults } = this.disk(node)
    faults.before = (operation, path) => {
      if (!isMeant(operation, path)) return
      faults.before = null
      this.scheduler.after(0, 0, 'power cut', () => this.cluster.crash(node, 'power'))
    }
  }

  awaitInstall(node: NodeId, ms?: number): void {
    const isInstalled = (): boolean => (this.replica(node, SOURCE)?.installed ?? 0) > 0
    this.until(`n${node} has installed a snapshot`, isInstalled, ms)
  }

  /** Each replica has the entries of the model under `key`, and in the end only the files that it needs. */
  end(key = STREAM): void {
    for (const node of this.cluster.members) this.cluster.start(node)
    this.settle()
    for (const node of this.cluster.votersOf(key)) {
      const line = this.line(node)
      this.say(line, 'READONLY')
      assert.deepEqual(
        entriesOf(this.say(line, 'XRANGE', key, '-', '+')),
        this.entries(),
        `n${node}`,
      )
    }
    this.cluster.invariants.compareStates(this.running)
    expectSwept(this.cluster, this.running)
  }
}
