// Rebuilds the shards' logs from the records of the write-ahead log.

import { getOrMake } from '../base/get-or-make.ts'
import type { ShardId } from '../base/types.ts'
import { ByteCursor } from './cursor.ts'
import type { Doubt } from './identity.ts'
import {
  type CheckedRecord,
  ENTRY_HEAD_BYTES,
  IS_OLD,
  RECORD_ACKNOWLEDGED,
  RECORD_DROP,
  RECORD_NODE,
  RECORD_STATE,
  RECORD_WRITE,
  readWriteBody,
  sizeOf,
} from './record.ts'
import type { ShardLog } from './shard-log.ts'
import { readState, takeText } from './shard-state.ts'

export class LogReplay {
  readonly logs = new Map<ShardId, ShardLog>()
  /** Why shards that no record names are damaged. Null: they are new. */
  doubt: Doubt | null = null
  readonly #makeLog: (shard: ShardId) => ShardLog

  constructor(makeLog: (shard: ShardId) => ShardLog) {
    this.#makeLog = makeLog
  }

  /**
   * Applies the next record of the log.
   *
   * @param bytes the segment that the record was read from
   * @param segment its number
   */
  apply(bytes: Buffer, record: CheckedRecord, segment: number): void {
    switch (record.type) {
      case RECORD_WRITE:
        this.#applyWrite(bytes, record, segment)
        return
      case RECORD_STATE:
        this.#log(record.shard).restore(readState(bytes, record))
        return
      case RECORD_DROP:
        this.logs.delete(record.shard)
        return
      case RECORD_ACKNOWLEDGED: {
        const cursor = new ByteCursor(bytes, record.bodyAt)
        const acknowledged = Array.from({ length: cursor.takeU32() }, () => cursor.takeU64())
        this.#log(record.shard).noteAcknowledged(acknowledged)
        return
      }
      case RECORD_NODE:
        this.doubt = {
          damage: record.flags === IS_OLD ? 'old' : 'lost',
          reason: takeText(new ByteCursor(bytes, record.bodyAt)),
        }
        return
      default:
        // A mark record has no content.
        return
    }
  }

  /**
   * Takes the term, the vote and the configuration from a valid record after the damage. Its entries do not
   * connect to the log and cannot be used. But a node that forgot its term could vote twice in it.
   */
  salvage(bytes: Buffer, record: CheckedRecord): void {
    if (record.type !== RECORD_WRITE && record.type !== RECORD_STATE) return
    const log = this.#log(record.shard)
    const state = record.type === RECORD_STATE ? readState(bytes, record) : null
    const hardState = state === null ? readWriteBody(bytes, record).hardState : state.hardState
    const known = log.hardState
    if (hardState !== null && hardState.term >= known.term) {
      const isNewer = hardState.vote !== 0 || hardState.term > known.term
      const vote = isNewer ? hardState.vote : known.vote
      log.setHardState({ term: hardState.term, vote, commit: known.commit })
    }
    if (state !== null && state.confIndex > log.confIndex) {
      log.restore({ ...log.state, conf: state.conf, confIndex: state.confIndex })
    }
  }

  #applyWrite(bytes: Buffer, record: CheckedRecord, segment: number): void {
    const log = this.#log(record.shard)
    const { hardState, snapshot, replacesLog, entries } = readWriteBody(bytes, record)
    if (hardState !== null) log.setHardState(hardState)
    if (snapshot !== null) log.setSnapshot(snapshot, replacesLog)
    if (entries === null) return
    let offset = entries.dataAt
    for (let i = 0; i < entries.count; i += 1) {
      const cursor = new ByteCursor(bytes, entries.headsAt + i * ENTRY_HEAD_BYTES)
      const term = cursor.takeU64()
      const packed = cursor.takeU32()
      log.stored.place(entries.first + i, term, segment, offset, packed, cursor.takeU32())
      offset += sizeOf(packed)
    }
  }

  #log(shard: ShardId): ShardLog {
    return getOrMake(this.logs, shard, this.#makeLog)
  }
}
