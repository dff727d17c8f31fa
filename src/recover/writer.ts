// Writes a new data directory for each node of a cluster, from the copies that a survey chose.
//
// All replicas of a shard begin with the same snapshot and the same log, so they cannot differ. The map names
// only the new directories, so nodes refuse a peer that still uses an old one.
//
// The voters in the map become the founders of each shard, so its configuration changes become empty entries.

import { OperationalError } from '../base/errors.ts'
import { batchesOf } from '../base/extent.ts'
import { ELASTIC_LEVEL } from '../base/level.ts'
import { Metrics } from '../base/metrics.ts'
import { moveCommand } from '../base/move-steps.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../base/payload.ts'
import { type Index, META_SHARD, type NodeId, type ShardId, type Term } from '../base/types.ts'
import { nameOf } from '../machine/stream/extents/extent.ts'
import { flawsOf } from '../machine/stream/extents/extent-file.ts'
import type { Entry, SnapshotMeta } from '../raft/message.ts'
import { plainConf } from '../replica/log-view.ts'
import type { DiskDone, DiskFile } from '../storage/disk.ts'
import { WRITE_BYTES } from '../storage/extent-store.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { type ShardWrite, Storage } from '../storage/storage.ts'
import { systemProcesses, systemRandom } from '../system/ports.ts'
import { rosterOfMap } from '../topology/map-roster.ts'
import type { MetaMachine, SlotOwners } from '../topology/meta-machine.ts'
import type { Recovery } from '../topology/slot-map.ts'
import { type BaseExtents, namesOf } from './base-extents.ts'
import { entriesOf, stateOf } from './log-reader.ts'
import { slotOwnersOf } from './slot-claims.ts'
import type { RecoverySurvey, ShardFinding, SkippedEntry } from './survey.ts'

const SEGMENT_BYTES = 16 * 1024 * 1024
const CHUNK_BYTES = 4 * 1024 * 1024
const CLUSTER_ID_BYTES = 16
const SILENT = {
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  child: () => SILENT,
}

/** Files have no creation time, so that a moved directory is not taken for an old copy. */
class TransferDisk extends NodeDisk {
  override born(): number {
    return 0
  }

  override noteBirthLater(_path: string, _rest: string, done: () => void): void {
    setImmediate(done)
  }

  override open(path: string, mode: 'read' | 'write' | 'create'): DiskFile {
    return Object.assign(super.open(path, mode), { born: () => 0 })
  }
}

/**
 * Writes a directory for each node below `parent`, named after the node. All data is durable afterwards.
 *
 * @param skipped  replaced by an empty entry on all replicas
 * @param forgetsUsers the new cluster has no users, and its user `default` needs no password
 * @param progress called with a description of each step
 * @throws DiskError
 */
export async function writeDirectories(
  survey: RecoverySurvey,
  extents: BaseExtents,
  parent: string,
  recovery: Recovery,
  skipped: SkippedEntry | null,
  forgetsUsers: boolean,
  progress: (text: string) => void,
): Promise<void> {
  const { cluster, meta, shards } = survey
  const slots = await slotOwnersOf(survey, extents, skipped, parent)
  const nodes = new Map<NodeId, Storage>()
  try {
    for (const { id, name } of meta.map.nodes.values()) {
      nodes.set(id, open(`${parent}/${name}`, id, cluster))
    }
    for (const finding of shards) {
      if (finding.shard === META_SHARD) continue
      for (const voter of finding.voters) {
        progress(`shard ${finding.shard} for n${voter}`)
        await copyShard(nodes.get(voter) as Storage, finding, extents, skipped, slots)
      }
    }
    const clusterId = Buffer.from(systemRandom.bytes(CLUSTER_ID_BYTES)).toString('hex')
    const incarnations = new Map([...nodes].map(([id, { dataDir }]) => [id, dataDir.incarnation]))
    meta.recover({ clusterId, incarnations, forgetsUsers, recovery, slots })
    // Nodes that have joined have no seeds.
    const roster = survey.roster && { ...survey.roster, ...rosterOfMap(meta.map) }
    for (const storage of nodes.values())
      if (roster !== null && !storage.rememberRoster(roster))
        throw new OperationalError('DISK', `cannot write ${storage.dataDir.path}/cluster`)
    // The map comes last: without it a node serves nothing.
    progress('the map')
    await writeMeta(nodes, shards[0] as ShardFinding, meta)
  } finally {
    for (const storage of nodes.values()) storage.close()
  }
}

/** A file takes whole pages of the disk. */
const PAGE_BYTES = 4096

/** Upper estimate of the disk space that `writeDirectories` needs. */
export function bytesNeeded(
  shards: readonly ShardFinding[],
  extents: BaseExtents,
  nodes: number,
): number {
  let bytes = nodes * 2 * SEGMENT_BYTES
  for (const { shard, voters, copies, base } of shards) {
    const from = (base?.snapshot?.index ?? 0) + 1
    const state = base?.snapshot ? base.directory.storage.snapshots.size(shard, base.snapshot) : 0
    const stored = extents.keptIn(shard).reduce((sum, { size }) => sum + size + PAGE_BYTES, 0)
    bytes += voters.length * (state + stored + (copies[0]?.log.stored.dataBytes(from) ?? 0))
  }
  return bytes
}

function open(directory: string, nodeId: NodeId, cluster: string): Storage {
  const options = {
    directory,
    nodeId,
    cluster,
    segmentBytes: SEGMENT_BYTES,
    cacheBytesPerShard: 0,
    reserveBytes: 0,
    processes: systemProcesses,
    random: systemRandom,
  }
  return Storage.open(new TransferDisk(), options, SILENT, new Metrics())
}

/** The highest term in any copy. Votes are dropped, because they belong to the old cluster. */
function termOf({ copies }: ShardFinding): Term {
  return copies.reduce((term, { log }) => Math.max(term, log.state.hardState.term), 1)
}

async function copyShard(
  target: Storage,
  finding: ShardFinding,
  extents: BaseExtents,
  skipped: SkippedEntry | null,
  slots: SlotOwners | null,
): Promise<void> {
  const { shard, voters, copies, base } = finding
  const [best] = copies
  if (best === undefined) return
  const term = termOf(finding)
  let commit: Index = 0
  if (base?.snapshot) {
    const { directory } = base
    const snapshot = { ...base.snapshot, conf: plainConf(voters) }
    await copyExtents(target, shard, extents)
    const state = extents.isChanged(shard)
      ? chunksOf((await extents.stateOf(finding)).snapshot())
      : stateOf(directory.storage, shard, snapshot)
    await putSnapshot(target, shard, snapshot, state)
    commit = snapshot.index
    await write(target, { shard, hardState: { term, vote: 0, commit }, entries: [], snapshot })
  }
  for await (const found of entriesOf(best.log, commit + 1)) {
    const entries = found.map(entry =>
      entry.kind !== 'normal' || (skipped?.shard === shard && skipped.index === entry.index)
        ? withoutData(entry)
        : entry,
    )
    await write(target, { shard, hardState: { term, vote: 0, commit }, entries, snapshot: null })
  }
  if (slots === null) return
  const reset: Entry = { index: best.last + 1, term, kind: 'normal', data: resetOf(finding, slots) }
  await write(target, {
    shard,
    hardState: { term, vote: 0, commit },
    entries: [reset],
    snapshot: null,
  })
}

async function copyExtents(target: Storage, shard: ShardId, extents: BaseExtents): Promise<void> {
  const lost = namesOf(extents.lost)
  const kept = extents.keptIn(shard).map(facts => ({ ...facts, name: nameOf(facts) }))
  for (const batch of batchesOf(kept, WRITE_BYTES)) {
    const files = batch.flatMap(facts => {
      const { name } = facts
      const bytes = extents.fileOf(facts)
      const isSound = bytes !== null && flawsOf(facts, bytes).length === 0
      if (!isSound && !lost.has(name))
        throw new OperationalError('DISK', `extent ${name} cannot be read any more: run this again`)
      return bytes === null ? [] : [{ shard, name, bytes }]
    })
    if (files.length > 0) await until(done => target.extents.writeAll(files, done))
  }
}

/** The payload that ends the move of a shard, and gives it its slots. */
function resetOf({ shard, newest }: ShardFinding, { ranges, lastMove }: SlotOwners): Buffer {
  const { buffer, start, end } = moveCommand({
    kind: 'reset',
    move: lastMove,
    ranges: ranges.get(shard) ?? [],
  })
  const header = Buffer.alloc(PAYLOAD_HEADER_BYTES)
  writePayloadHeader(header, newest ?? 0, 1, 0, ELASTIC_LEVEL)
  return Buffer.concat([header, buffer.subarray(start, end)])
}

function withoutData({ index, term }: Entry): Entry {
  return { index, term, kind: 'normal', data: new Uint8Array(0) }
}

/** Every node gets the map as a snapshot that replaces the meta shard's log. */
async function writeMeta(
  nodes: ReadonlyMap<NodeId, Storage>,
  finding: ShardFinding,
  meta: MetaMachine,
): Promise<void> {
  const { copies } = finding
  const { voters, learners } = meta.map.meta.members
  const term = termOf(finding)
  const index = (copies[0]?.last ?? 0) + 1
  const snapshot: SnapshotMeta = { index, term, conf: plainConf(voters, learners) }
  const hardState = { term, vote: 0, commit: index }
  for (const storage of nodes.values()) {
    await putSnapshot(storage, META_SHARD, snapshot, chunksOf(meta.snapshot()))
    await write(storage, { shard: META_SHARD, hardState, entries: [], snapshot })
  }
}

function* chunksOf(
  state: Pick<ReturnType<MetaMachine['snapshot']>, 'next'>,
): Generator<Uint8Array> {
  for (let chunk = state.next(CHUNK_BYTES); chunk !== null; chunk = state.next(CHUNK_BYTES)) {
    yield chunk
  }
}

async function putSnapshot(
  { snapshots }: Storage,
  shard: ShardId,
  meta: SnapshotMeta,
  state: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<void> {
  const file = snapshots.create(shard, meta)
  for await (const part of state) await until(done => file.append(part, done))
  await until(done => file.commit(done))
}

function write(storage: Storage, batch: ShardWrite): Promise<void> {
  return until(done => storage.write([batch], done))
}

function until(begin: (done: DiskDone) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    begin(error => (error === null ? resolve() : reject(error)))
  })
}
