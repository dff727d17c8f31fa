// Finds out which copies of each shard the directories of stopped nodes hold, and which copy is the best.
//
// The best copy is the one whose last entry has the highest term, and then the highest index, as in elections.
// Up to that entry its log equals a leader's, and a leader had everything that was committed before (Raft §5.4.3).
// That also holds for a log that is cut off at a damaged record. So two histories are never mixed, and if a
// majority of undamaged copies is left, no acknowledged write is missing.

import { OperationalError } from '../base/errors.ts'
import { PAYLOAD_HEADER_BYTES, payloadNow } from '../base/payload.ts'
import { nodeOf, type ReplicaId, replicaId } from '../base/replica-id.ts'
import type { Roster } from '../base/roster.ts'
import { isOutrun } from '../base/run-mark.ts'
import {
  type Index,
  META_SHARD,
  type Ms,
  type NodeId,
  type ShardId,
  type Term,
} from '../base/types.ts'
import { confChangeOf } from '../raft/conf-change.ts'
import { changeConf, isJoint } from '../raft/membership.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { applyEntry, type Replayed } from '../replay/replay.ts'
import { plainConf } from '../replica/log-view.ts'
import type { ShardLog } from '../storage/shard-log.ts'
import type { Damage } from '../storage/shard-state.ts'
import { MetaMachine } from '../topology/meta-machine.ts'
import type { ReplicaSet, ShardRecord } from '../topology/slot-map.ts'
import { entriesOf, loadState, readEntries } from './log-reader.ts'
import type { StoppedDirectory } from './stopped-directory.ts'

/** The copy of one shard in one directory. */
export type ShardCopy = {
  readonly node: NodeId
  readonly replica: ReplicaId
  readonly directory: StoppedDirectory
  readonly log: ShardLog
  /** Index of the last entry. */
  readonly last: Index
  readonly lastTerm: Term
  readonly snapshot: SnapshotMeta | null
  /** Null: it is undamaged. */
  readonly damage: Damage | null
  readonly reason: string | null
}

export type ShardFinding = {
  readonly shard: ShardId
  /** The shard's voters by the map. They get the shard in the new cluster. */
  readonly voters: readonly NodeId[]
  /** Nodes that have a vote by the best copy, and no copy. */
  readonly missing: readonly NodeId[]
  /** The best first. */
  readonly copies: readonly ShardCopy[]
  /** The newest snapshot that fits the best copy's log. */
  readonly base: ShardCopy | null
  /** Whether the nodes of these directories could serve the shard without a recovery. */
  readonly isServed: boolean
  /** Proposal time of the newest command in the best copy. Null: unknown. */
  readonly newest: Ms | null
  /** Number of entries that were acknowledged and that no copy has. */
  readonly lost: number
}

export type RecoverySurvey = {
  /** Hash of the settings that all nodes agree on. */
  readonly cluster: string
  /** The roster of any directory, for what never changes in it. Null: none has one. */
  readonly roster: Roster | null
  /** The meta shard's state after the last entry of its best copy. */
  readonly meta: MetaMachine
  /** The meta shard comes first. */
  readonly shards: readonly ShardFinding[]
}

/** An entry that the new cluster skips. */
export type SkippedEntry = { readonly shard: ShardId; readonly index: Index }

/**
 * @throws OperationalError CONFIG when the directories do not belong together, CORRUPT when no map of the cluster can
 *         be read
 */
export async function survey(
  directories: readonly StoppedDirectory[],
  skipped: SkippedEntry | null,
): Promise<RecoverySurvey> {
  const cluster = clusterOf(directories)
  const copies = copiesOf(directories, META_SHARD)
  const machines = new Map<ShardCopy, MetaMachine>()
  for (const copy of copies) machines.set(copy, await metaOf(copy, skipped))
  const [best] = copies
  const meta = best === undefined ? undefined : machines.get(best)
  if (meta === undefined || meta.map.epoch === 0) {
    throw new OperationalError('CORRUPT', 'none of these directories has the map of the cluster')
  }
  refuseStrangers(directories, machines, meta)
  const findings = [await findingOf(meta.map.meta, copies)]
  for (const shard of meta.map.shards.values()) {
    // A new replica may be a voter that the map does not know yet. A removed one may be the only copy that is left.
    const records = directories.filter(
      ({ identity, storage }) =>
        shard.voters.includes(identity.nodeId) || storage.find(shard.id) !== undefined,
    )
    findings.push(await findingOf(shard, copiesOf(records, shard.id)))
  }
  const roster = directories.find(each => each.roster !== null)?.roster ?? null
  return { cluster, roster, meta, shards: findings }
}

function clusterOf(directories: readonly StoppedDirectory[]): string {
  const paths = new Map<NodeId, string>()
  for (const { path, identity } of directories) {
    const other = paths.get(identity.nodeId)
    if (other !== undefined) {
      const text = `${other} and ${path} are both of n${identity.nodeId}: give the newer one`
      throw new OperationalError('CONFIG', text)
    }
    paths.set(identity.nodeId, path)
  }
  const clusters = new Set(directories.map(({ identity }) => identity.cluster).filter(Boolean))
  const [cluster] = clusters
  if (cluster === undefined) {
    throw new OperationalError('CORRUPT', 'the file `identity` of one directory must be intact')
  }
  if (clusters.size > 1) {
    const text = 'these directories were made with different settings: they are not of one cluster'
    throw new OperationalError('CONFIG', text)
  }
  return cluster
}

/** Refuses directories from before a recovery of the cluster or a readmission of their node: their history differs. */
function refuseStrangers(
  directories: readonly StoppedDirectory[],
  machines: ReadonlyMap<ShardCopy, MetaMachine>,
  { map }: MetaMachine,
): void {
  for (const [{ directory }, { map: other }] of machines) {
    if (other.epoch === 0 || other.clusterId === map.clusterId) continue
    const text = `${directory.path} is of cluster ${other.clusterId}, others are of ${map.clusterId}: give those of one`
    throw new OperationalError('CONFIG', text)
  }
  for (const { path, identity } of directories) {
    if (map.nodes.get(identity.nodeId)?.incarnation === identity.incarnation) continue
    const text = `another data directory counts for n${identity.nodeId} now: leave out ${path}`
    throw new OperationalError('CONFIG', text)
  }
}

async function metaOf(copy: ShardCopy, skipped: SkippedEntry | null): Promise<MetaMachine> {
  const machine = new MetaMachine()
  const { directory, snapshot, log } = copy
  if (snapshot !== null) await loadState(machine, directory.storage, META_SHARD, snapshot)
  await replay(machine, copy, log, skipped)
  return machine
}

/**
 * Gives `machine`, which has the snapshot of `base`, all entries of `log` after it.
 *
 * @throws OperationalError CORRUPT when an entry cannot be applied
 */
export async function replay(
  machine: Replayed,
  base: ShardCopy | null,
  log: ShardLog,
  skipped: SkippedEntry | null,
): Promise<void> {
  const { shard } = log
  for await (const entries of entriesOf(log, (base?.snapshot?.index ?? 0) + 1)) {
    for (const { index, term, kind, data } of entries) {
      if (kind !== 'normal' || data.length === 0) continue
      if (skipped?.shard === shard && skipped.index === index) continue
      applyEntry(machine, bufferOf(data), index, term, cause => {
        const name = shard === META_SHARD ? 'the meta shard' : `shard ${shard}`
        const text = `entry ${index} of ${name} cannot be applied: slotcast recover apply --skip ${shard}/${index}`
        return new OperationalError('CORRUPT', text, cause)
      })
    }
  }
}

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length)
}

/** The best first. */
function copiesOf(records: readonly StoppedDirectory[], shard: ShardId): readonly ShardCopy[] {
  const copies = records.map((directory): ShardCopy => {
    const { storage, identity } = directory
    const log = storage.shard(shard)
    const last = log.lastIndex()
    const term = log.term(last)
    const past = log.damage === null ? pastOf(directory, shard, records) : null
    return {
      node: identity.nodeId,
      replica: replicaId(identity.nodeId, log.generation),
      directory,
      log,
      last,
      lastTerm: typeof term === 'number' ? term : 0,
      snapshot: storage.snapshots.newest(shard),
      damage: past === null ? log.damage : 'old',
      reason: past ?? log.damaged,
    }
  })
  // Copies that are not in the common history come last.
  const isForked = ({ damage }: ShardCopy): number => (damage === 'forked' ? 1 : 0)
  return copies.sort(
    (a, b) =>
      isForked(a) - isForked(b) || b.lastTerm - a.lastTerm || b.last - a.last || a.node - b.node,
  )
}

/** How the other directories prove that `directory` is an old copy, or null. */
function pastOf(
  { identity, storage }: StoppedDirectory,
  shard: ShardId,
  others: readonly StoppedDirectory[],
): string | null {
  const { nodeId, boot } = identity
  const log = storage.shard(shard)
  const last = log.lastIndex()
  for (const other of others) {
    const known = other.storage.knownPeers.get(nodeId)
    if (known !== undefined && isOutrun(identity, known)) {
      return `an old copy: n${other.identity.nodeId} has met start ${known.boot}, this is start ${boot}`
    }
    const acknowledged = other.storage
      .shard(shard)
      .acknowledgedBy(replicaId(nodeId, log.generation))
    if (acknowledged > last) {
      return `an old copy: n${other.identity.nodeId} knows that it had entry ${acknowledged}`
    }
  }
  return null
}

async function findingOf(
  { id: shard, voters, founders, members }: ShardRecord,
  copies: readonly ShardCopy[],
): Promise<ShardFinding> {
  const [best] = copies
  const quorums = best === undefined ? [voters] : await voterSetsOf(best, founders)
  const all = [...new Set(quorums.flat())]
  const damageOf = (id: ReplicaId) => copies.find(copy => copy.replica === id)?.damage
  const damages = all.map(damageOf)
  const haveMajorities = quorums.every(
    ids => ids.filter(id => damageOf(id) === null).length > ids.length / 2,
  )
  let acknowledged = 0
  for (const { log } of copies) {
    acknowledged = Math.max(acknowledged, log.state.hardState.commit)
    for (const id of all) acknowledged = Math.max(acknowledged, log.acknowledgedBy(id))
  }
  const lost = Math.max(0, acknowledged - (best?.last ?? 0))
  // Old copies are repaired without a recovery once all nodes are up (replica/snapshots/repair-state.ts).
  const areAllThere = lost === 0 && damages.every(damage => damage === null || damage === 'old')
  return {
    shard,
    voters,
    missing: all.map(nodeOf).filter(node => copies.every(copy => copy.node !== node)),
    copies,
    base: best === undefined ? null : baseOf(best, copies),
    isServed: (best?.last ?? 0) >= members.index && (haveMajorities || areAllThere),
    newest: best === undefined ? null : await newestOf(best.log),
    lost,
  }
}

/** The sets of voters that may have to agree: those of the committed configuration of `copy`, and of each later one. */
async function voterSetsOf(
  { log, snapshot }: ShardCopy,
  founders: ReplicaSet,
): Promise<readonly (readonly ReplicaId[])[]> {
  let conf = snapshot?.conf ?? plainConf(founders.voters, founders.learners)
  let confs = [conf]
  for await (const entries of entriesOf(log, (snapshot?.index ?? 0) + 1)) {
    for (const entry of entries) {
      const change = confChangeOf(entry)
      if (change === null) continue
      const changed = changeConf(conf, change)
      if (typeof changed === 'string')
        throw new OperationalError('CORRUPT', `entry ${log.shard}/${entry.index}: ${changed}`)
      conf = changed.conf
      confs = entry.index <= log.hardState.commit ? [conf] : [...confs, conf]
    }
  }
  return confs.flatMap(each => (isJoint(each) ? [each.voters, each.votersOutgoing] : [each.voters]))
}

/** The copy with the newest snapshot in the history of `best`. */
function baseOf(best: ShardCopy, copies: readonly ShardCopy[]): ShardCopy | null {
  let base: ShardCopy | null = null
  for (const copy of copies) {
    const { snapshot, damage } = copy
    if (snapshot === null || (damage === 'forked' && copy !== best)) continue
    if (best.log.term(snapshot.index) !== snapshot.term) continue
    if (snapshot.index > (base?.snapshot?.index ?? 0)) base = copy
  }
  return base
}

/** Proposal time of the newest command in the log. */
async function newestOf(log: ShardLog): Promise<Ms | null> {
  for (let index = log.lastIndex(); index >= log.firstIndex(); index -= 1) {
    const [entry] = await readEntries(log, index, index + 1)
    if (entry?.kind !== 'normal' || entry.data.length < PAYLOAD_HEADER_BYTES) continue
    const now = payloadNow(bufferOf(entry.data))
    // The payload of an entry that cannot be applied may be invalid.
    if (!Number.isNaN(new Date(now).getTime())) return now
  }
  return null
}
