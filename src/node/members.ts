// Joins the parts of a node that copy replicas, change the members of shards, and tell other nodes of them.

import type { Clock } from '../base/clock.ts'
import type { Level } from '../base/level.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { NodeStatus } from '../base/node-status.ts'
import type { Ms, NodeId, ShardId } from '../base/types.ts'
import type { BackupPort } from '../broker/ports.ts'
import type { NodeConfig } from '../config/config.ts'
import { FullDisks } from '../control/disks/full-disks.ts'
import { MemberChanges } from '../control/member-changes.ts'
import { ShardReports } from '../control/shard-reports.ts'
import { readWhole } from '../machine/stream/extents/whole-file.ts'
import { BackupReader } from '../replica/backups/backup-reader.ts'
import { Pins } from '../replica/backups/pins.ts'
import type { Conditions } from '../replica/conditions.ts'
import type { KnownLeaders } from '../replica/known-leaders.ts'
import type { Turn } from '../replica/loop/turn.ts'
import { Repairs } from '../replica/snapshots/repairs.ts'
import { SnapshotReceiver } from '../replica/snapshots/snapshot-receiver.ts'
import { SnapshotRounds } from '../replica/snapshots/snapshot-rounds.ts'
import { SnapshotSender } from '../replica/snapshots/snapshot-sender.ts'
import { SnapshotTaker } from '../replica/snapshots/snapshot-taker.ts'
import { Snapshots } from '../replica/snapshots/snapshots.ts'
import type { Storage } from '../storage/storage.ts'
import type { AskMeta } from '../topology/meta-command.ts'
import type { NodeReplicas } from './replicas.ts'

export type MembersPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Metrics
  readonly storage: Storage
  readonly turn: Turn
  readonly leaders: KnownLeaders
  readonly conditions: Conditions
  readonly replicas: NodeReplicas
  readonly ask: AskMeta
  /** Bytes of memory that are left for data. */
  readonly freeMemory: () => number
  readonly restoreMemory: BackupPort['restoreMemory']
  readonly collectGarbage: () => void
  readonly ownStatus: () => NodeStatus
  readonly behind: () => readonly ShardId[]
  readonly level: () => Level
  /** Longest time between two announcements of a leader. */
  readonly announceMs: Ms
}

export type NodeMembers = {
  readonly snapshots: Snapshots
  readonly taker: SnapshotTaker
  readonly sender: SnapshotSender
  readonly rounds: SnapshotRounds
  readonly backups: BackupPort
  readonly reports: ShardReports
  readonly disks: FullDisks
  readonly changes: MemberChanges
}

/** A node is silent when so many of its announcements are missing. */
const MISSED_ANNOUNCEMENTS = 4

function sizeOf(
  { shards, meta }: NodeReplicas,
  shard: ShardId,
): { bytes: number; diskBytes: number } {
  const ranges = meta.map.shard(shard)?.ranges ?? []
  return shards.get(shard)?.machine.estimate(ranges) ?? { bytes: 0, diskBytes: 0 }
}

export function joinMembers(ports: MembersPorts, { node, cluster }: NodeConfig): NodeMembers {
  const { clock, logger, storage, turn } = ports
  const { all: replicas, shards, meta } = ports.replicas
  const { snapshotLogBytes: logBytes, logTailBytes: tailBytes } = cluster.storage
  const common = {
    ...ports,
    replicas,
    self: node.id,
    outbox: turn.outbox,
    map: () => meta.map,
    schedule: () => turn.schedule(),
    isUp: (peer: NodeId) => turn.isUp(peer),
  }
  const taker = new SnapshotTaker(storage, { logBytes, tailBytes }, logger, turn)
  const sender = new SnapshotSender({
    ...common,
    report: (shard, peer, ok) => {
      replicas.get(shard)?.raft.reportSnapshot(peer, ok)
      if (!ok) disks.onSnapshotFailed(shard, peer)
    },
    onUnreadable: (shard, index) => repairs.onUnreadable(shard, index),
    logBytes,
    holdExtents: shard => replicas.get(shard)?.machine.keeper?.holdRecorded() ?? null,
    copyBytesPerSecond: () => meta.map.settings.copyBytesPerSecond,
  })
  const receiver = new SnapshotReceiver(storage, turn.outbox, logger, common.schedule, {
    isExhausted: () => ports.restoreMemory().restoreBytes === 0,
    collect: ports.collectGarbage,
  })
  const repairs: Repairs = new Repairs({ ...common, taker, sender }, replicas)
  const pins = new Pins(ports, cluster.backup)
  const reader = new BackupReader({
    ...common,
    wantSnapshot: shard => taker.want(shard),
    readExtents: readWhole,
    spend: bytes => sender.spend(bytes, clock.monotonic()),
  })
  const snapshots = new Snapshots(taker, sender, receiver, repairs, pins, replicas)
  turn.useSnapshots(snapshots)
  const reports = new ShardReports({
    ...common,
    lastHeard: peer => turn.lastHeard(peer),
    keysOf: shard => shards.get(shard)?.machine.size ?? 0,
    sizeOf: shard => sizeOf(ports.replicas, shard),
    lostExtentsOf: shard => shards.get(shard)?.machine.lostExtents().length ?? 0,
    copyOf: shard => sender.copyOf(shard),
    freeBytes: () => Math.min(ports.freeMemory(), storage.freeBytes),
    freeDiskBytes: () => storage.freeBytes,
    announce: () => turn.announceAtNextTick(),
    validMs: MISSED_ANNOUNCEMENTS * ports.announceMs,
  })
  const parts = { snapshots, taker, sender, reports }
  const disks: FullDisks = new FullDisks({
    ...common,
    ...parts,
    receiver,
    estimate: shard => sizeOf(ports.replicas, shard),
    reserveBytes: cluster.storage.diskReserveBytes,
    pauseAfterMs: cluster.storage.pauseFullAfterMs,
  })
  ports.leaders.onChange(() => disks.reviewSoon())
  return {
    ...parts,
    disks,
    backups: {
      reader,
      pins,
      freeMemory: ports.freeMemory,
      restoreMemory: ports.restoreMemory,
      freeDisk: () => storage.freeBytes + storage.oldLogBytes,
      extentBytes: cluster.storage.extentBytes,
    },
    rounds: new SnapshotRounds(clock, taker, replicas),
    changes: new MemberChanges({
      ...common,
      isCaughtUp: (peer, shard) => reports.isCaughtUp(peer, shard),
    }),
  }
}
