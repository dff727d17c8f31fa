// Everything of a shard but its entries, and the format of a state record:
//
//   body: u64 term | u64 vote | u64 commit | u64 start index | u64 start term | u64 last index
//         u64 conf index | conf (cursor.ts) | u8 1 if a snapshot follows | snapshot (record.ts)
//         u8 damage, 0 for none | u32 length | text: why | u32 generation, absent if it is 0
//
// Every segment begins with such a record for each shard. So older segments are only needed for their
// entries. A reader that begins here learns from `last index` which entries older segments must have. Some of
// them may have been compacted since; a later state record then has a higher start index.

import type { Index, Term } from '../base/types.ts'
import type { ConfState, HardState } from '../raft/message.ts'
import { ByteCursor, confBytes, NO_CONF, putConf, takeConf } from './cursor.ts'
import {
  type CheckedRecord,
  putHardState,
  putSnapshot,
  RECORD_HEADER_BYTES,
  type SnapshotNote,
  snapshotBytes,
  takeSnapshot,
} from './record.ts'

/**
 * How a replica is damaged, which then neither votes nor acknowledges (raft.md 8). From the least to the worst:
 *
 * - `old`: its data directory may be an earlier state of itself. Nothing is known to be missing.
 * - `lost`: something that it acknowledged is missing.
 * - `forked`: it has committed entries, or a state, that contradict its leader's. Nothing may overwrite it.
 */
export type Damage = (typeof DAMAGES)[number]
/** By their number in a state record, from 1 on. */
const DAMAGES = ['lost', 'old', 'forked'] as const
/** The higher, the worse. */
const WEIGHTS: Readonly<Record<Damage, number>> = { old: 1, lost: 2, forked: 3 }

export function isDamage(text: string): text is Damage {
  return (DAMAGES as readonly string[]).includes(text)
}

/** The worse of two kinds of damage. */
export function worse(one: Damage | null, other: Damage): Damage {
  return one !== null && WEIGHTS[one] > WEIGHTS[other] ? one : other
}

export type StoredShardState = {
  /** Of the replica that this log belongs to (base/replica-id.ts). */
  readonly generation: number
  /** Raft's term, vote and commit index. The term never decreases. */
  readonly hardState: HardState
  /** The entry before the first one in the log. Its term is needed after it is removed (raft.md 4.4). */
  readonly start: { readonly index: Index; readonly term: Term }
  /** The last index of the log. start.index if the log is empty. */
  readonly last: Index
  /** The configuration after the entry at `confIndex` was applied. */
  readonly conf: ConfState
  /** The last configuration change that `conf` includes, or the snapshot that brought `conf`. */
  readonly confIndex: Index
  /** The newest durable snapshot. Its index never decreases. */
  readonly snapshot: SnapshotNote | null
  /** Why this replica is damaged, for the log and the operator. Null: it is sound. */
  readonly damaged: string | null
  /** The kind of damage. Null: the replica is sound. */
  readonly damage: Damage | null
}

export const EMPTY_STATE: StoredShardState = {
  generation: 0,
  hardState: { term: 0, vote: 0, commit: 0 },
  start: { index: 0, term: 0 },
  last: 0,
  conf: NO_CONF,
  confIndex: 0,
  snapshot: null,
  damaged: null,
  damage: null,
}

/** Bytes of a state record, header included. */
export function stateBytes(state: StoredShardState): number {
  let bytes = RECORD_HEADER_BYTES + 56 + confBytes(state.conf) + 6
  if (state.snapshot !== null) bytes += snapshotBytes(state.snapshot)
  if (state.generation > 0) bytes += 4
  return bytes + Buffer.byteLength(state.damaged ?? '')
}

export function putState(cursor: ByteCursor, state: StoredShardState): void {
  putHardState(cursor, state.hardState)
  cursor.putU64(state.start.index)
  cursor.putU64(state.start.term)
  cursor.putU64(state.last)
  cursor.putU64(state.confIndex)
  putConf(cursor, state.conf)
  cursor.putU8(state.snapshot === null ? 0 : 1)
  if (state.snapshot !== null) putSnapshot(cursor, state.snapshot)
  cursor.putU8(state.damage === null ? 0 : DAMAGES.indexOf(state.damage) + 1)
  putText(cursor, state.damaged ?? '')
  if (state.generation > 0) cursor.putU32(state.generation)
}

export function readState(buffer: Buffer, record: CheckedRecord): StoredShardState {
  const cursor = new ByteCursor(buffer, record.bodyAt)
  const hardState = {
    term: cursor.takeU64(),
    vote: cursor.takeU64(),
    commit: cursor.takeU64(),
  }
  const start = { index: cursor.takeU64(), term: cursor.takeU64() }
  const last = cursor.takeU64()
  const confIndex = cursor.takeU64()
  const conf = takeConf(cursor)
  const snapshot = cursor.takeU8() === 1 ? takeSnapshot(cursor) : null
  const damage = DAMAGES[cursor.takeU8() - 1] ?? null
  const text = takeText(cursor)
  const damaged = damage === null ? null : text
  const generation = cursor.at < record.dataAt ? cursor.takeU32() : 0
  return { generation, hardState, start, last, conf, confIndex, snapshot, damaged, damage }
}

export function putText(cursor: ByteCursor, text: string): void {
  const bytes = Buffer.from(text)
  cursor.putU32(bytes.length)
  cursor.putBytes(bytes)
}

export function takeText(cursor: ByteCursor): string {
  return cursor.takeBytes(cursor.takeU32()).toString()
}
