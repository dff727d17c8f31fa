// What envelopes carry beside Raft's messages, as the turn sees it.

import type { NodeId, ShardId } from '../../base/types.ts'
import type { Message } from '../../raft/message.ts'
import type { Envelope, SnapshotAck, SnapshotChunk } from '../ports.ts'

/** What streams snapshots, as the turn sees it (snapshots.ts). */
export interface SnapshotTraffic {
  /** Whether a snapshot is being sent. That needs turns, so the node does not sleep. */
  readonly isBusy: boolean
  /** A slice of whatever is being taken or sent. */
  slice(): void
  /** Streams the state that `message` speaks of to its receiver, and then the message. */
  send(shard: ShardId, message: Message): void
  receive(from: NodeId, shard: ShardId, message: Message): void
  receiveChunk(from: NodeId, chunk: SnapshotChunk): void
  receiveAck(from: NodeId, ack: SnapshotAck): void
  peerLost(peer: NodeId): void
}

/** What brokers tell each other of pub/sub, as the turn sees it: bytes that ride in its envelopes. */
export interface PubSubTraffic {
  /** The end of a turn: hands out what gathered for each peer. */
  collect(room: (to: NodeId) => number, send: (to: NodeId, bytes: Buffer) => void): void
  receive(from: NodeId, bytes: Buffer): void
  up(peer: NodeId): void
  /** The link broke, or the peer is `gone`. */
  down(peer: NodeId, gone: boolean): void
  /** Bytes for `peer` were lost on this side. */
  undelivered(peer: NodeId): void
}

export const EMPTY_ENVELOPE: Envelope = {
  messages: [],
  chunks: [],
  acks: [],
  leads: [],
  standings: [],
  facts: Buffer.alloc(0),
  pubsub: Buffer.alloc(0),
  condition: null,
  wall: 0,
}

/** Whether an envelope concerns nobody but Raft. Raft then tells whether there is work for a turn. */
export function hasOnlyMessages(envelope: Envelope): boolean {
  const { chunks, acks, leads, standings, facts, pubsub, condition } = envelope
  const others = chunks.length + acks.length + leads.length + standings.length
  return others + facts.length + pubsub.length === 0 && condition === null && !envelope.moves
}

/** Whether an envelope has only what idle nodes send all the time: heartbeats and the status of their sender. */
export function isRoutine(envelope: Envelope): boolean {
  const { messages, chunks, acks, standings, facts, pubsub, moves } = envelope
  const others = messages.length + chunks.length + acks.length + standings.length
  return others + facts.length + pubsub.length === 0 && !moves
}
