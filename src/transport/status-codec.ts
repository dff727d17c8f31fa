// What nodes tell each other about themselves and their shards, as parts of an envelope: leads, standings, heartbeats.

import type { NodeStatus } from '../base/node-status.ts'
import type { ProtobufReader } from '../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../base/protobuf-writer.ts'
import * as wire from '../gen/slotcast/peer/v1/peer.ts'
import type {
  CoalescedHeartbeats,
  Envelope,
  Lead,
  ReplicaLogState,
  ShardReport,
} from '../replica/ports.ts'
import { exact, readPart, writePart } from './generated-parts.ts'

/** A report without its lists takes no more bytes than so many numbers. */
const REPORT_NUMBERS = 17

/** How many numbers the leads and standings have beside their plain fields. */
export function statusNumbers({ leads, standings }: Envelope): number {
  let count = 0
  for (const { acknowledged, report } of leads) {
    count += acknowledged.length
    if (report) count += REPORT_NUMBERS + report.inSync.length + report.learnersInSync.length
    count += report?.paused?.length ?? 0
  }
  for (const { voters } of standings) count += voters?.length ?? 0
  return count
}

export function writeLead(writer: ProtobufWriter, lead: Lead): void {
  writePart(writer, 4, wire.Lead, {
    shard: lead.shard,
    term: BigInt(lead.term),
    applied: BigInt(lead.applied),
    digest: lead.digest,
    acknowledged: lead.acknowledged.map(BigInt),
    report: lead.report && reportToWire(lead.report),
  })
}

export function readLead(reader: ProtobufReader): Lead {
  const { shard, term, applied, digest, acknowledged, report } = readPart(reader, wire.Lead)
  return {
    shard,
    term: exact(term),
    applied: exact(applied),
    digest,
    acknowledged: acknowledged.map(exact),
    ...(report && { report: reportOf(report) }),
  }
}

function reportToWire({ copy, ...report }: ShardReport): wire.ShardReport {
  return {
    inSync: [...report.inSync],
    learnersInSync: [...report.learnersInSync],
    paused: [...(report.paused ?? [])],
    bytes: BigInt(report.bytes),
    diskBytes: BigInt(report.diskBytes ?? 0),
    lostExtents: report.lostExtents ?? 0,
    keys: BigInt(report.keys),
    load: BigInt(report.load),
    copyNode: copy?.node ?? 0,
    copyBytesSent: BigInt(copy?.bytesSent ?? 0),
    copyBytesTotal: BigInt(copy?.bytesTotal ?? 0),
    copyBytesPerSecond: BigInt(copy?.bytesPerSecond ?? 0),
  }
}

function reportOf(report: wire.ShardReport): ShardReport {
  const copy = {
    node: report.copyNode,
    bytesSent: exact(report.copyBytesSent),
    bytesTotal: exact(report.copyBytesTotal),
    bytesPerSecond: exact(report.copyBytesPerSecond),
  }
  return {
    inSync: report.inSync,
    learnersInSync: report.learnersInSync,
    ...(report.paused.length > 0 && { paused: report.paused }),
    bytes: exact(report.bytes),
    ...(report.diskBytes > 0n && { diskBytes: exact(report.diskBytes) }),
    ...(report.lostExtents > 0 && { lostExtents: report.lostExtents }),
    keys: exact(report.keys),
    load: exact(report.load),
    copy: copy.node === 0 ? null : copy,
  }
}

/** All peers get the same status, and its size is needed before it is written. */
const encoded = new WeakMap<NodeStatus, Uint8Array>()

export function encodeStatus(status: NodeStatus): Uint8Array {
  const bytes =
    encoded.get(status) ??
    wire.NodeStatus.encode({
      ...status,
      room: BigInt(status.room),
      capacity: BigInt(status.capacity),
      freeBytes: BigInt(status.freeBytes),
      memoryBytesMax: BigInt(status.memoryBytesMax),
      replicas: status.replicas.map(each => ({
        ...each,
        bytes: BigInt(each.bytes),
        commit: BigInt(each.commit),
      })),
      problems: [...status.problems],
      unrepaired: [...status.unrepaired],
      behind: [...status.behind],
    }).finish()
  encoded.set(status, bytes)
  return bytes
}

export function readStatus(reader: ProtobufReader): NodeStatus {
  const status = readPart(reader, wire.NodeStatus)
  return {
    ...status,
    room: exact(status.room),
    capacity: exact(status.capacity),
    freeBytes: exact(status.freeBytes),
    memoryBytesMax: exact(status.memoryBytesMax),
    replicas: status.replicas.map(each => ({
      ...each,
      bytes: exact(each.bytes),
      commit: exact(each.commit),
    })),
  }
}

export function writeStanding(writer: ProtobufWriter, standing: ReplicaLogState): void {
  writePart(writer, 9, wire.Standing, {
    shard: standing.shard,
    term: BigInt(standing.term),
    lastTerm: BigInt(standing.lastTerm),
    lastIndex: BigInt(standing.lastIndex),
    yours: BigInt(standing.yours),
    generation: standing.generation ?? 0,
    yourGeneration: standing.yourGeneration ?? 0,
    voters: [...(standing.voters ?? [])],
  })
}

export function readStanding(reader: ProtobufReader): ReplicaLogState {
  const { generation, yourGeneration, voters, ...standing } = readPart(reader, wire.Standing)
  return {
    shard: standing.shard,
    term: exact(standing.term),
    lastTerm: exact(standing.lastTerm),
    lastIndex: exact(standing.lastIndex),
    yours: exact(standing.yours),
    ...(generation !== 0 && { generation }),
    ...(yourGeneration !== 0 && { yourGeneration }),
    ...(voters.length > 0 && { voters }),
  }
}

export function writeHeartbeats(
  writer: ProtobufWriter,
  { sent, answered }: CoalescedHeartbeats,
): void {
  const heartbeats = { sent: sent.map(BigInt), answered: answered.map(BigInt) }
  writePart(writer, 10, wire.CoalescedHeartbeats, heartbeats)
}

export function readHeartbeats(reader: ProtobufReader): CoalescedHeartbeats {
  const { sent, answered } = readPart(reader, wire.CoalescedHeartbeats)
  return { sent: sent.map(exact), answered: answered.map(exact) }
}
