// The snapshot of the meta shard: one JSON document (formats.md). Its version is the lowest that holds the state.

import { assert } from '../base/assert.ts'
import { ELASTIC_LEVEL } from '../base/level.ts'
import { LibraryTable, NO_LIBRARIES } from './library-table.ts'
import { RequestOutcomes } from './request-outcomes.ts'
import { byId, type NodeInfo, type NodeRecord, SlotMap } from './slot-map.ts'
import { NO_USERS, UserTable } from './user-table.ts'

export type MetaState = {
  readonly digest: number
  readonly map: SlotMap
  readonly users: UserTable
  readonly libraries: LibraryTable
  readonly outcomes: RequestOutcomes
}

const FIRST_VERSION = 1
/** The version with users. Builds without users refuse it: to them the cluster would be open to everybody. */
const USERS_VERSION = 2
/** From level 2 on: all records of the map, and the outcomes of requests. */
const RECORDS_VERSION = 3
/** From level 8 on, once a library was loaded. */
const LIBRARIES_VERSION = 4

/** The fields of a node that level 1 knows. */
export function plainInfo(node: NodeRecord): NodeInfo {
  const { state: _s, reason: _r, since: _t, stateBefore: _b, removeWhenEmpty: _e, ...info } = node
  return info
}

export function encodeMetaState({
  digest,
  map,
  users: table,
  libraries,
  outcomes,
}: MetaState): Buffer {
  const users =
    table.version === 0 ? undefined : { version: table.version, rows: [...table.rows.values()] }
  if (map.level >= ELASTIC_LEVEL) {
    const { owners: _, ...records } = map
    const state = {
      version: libraries.version === 0 ? RECORDS_VERSION : LIBRARIES_VERSION,
      digest,
      map: records,
      users,
      outcomes: outcomes.stored(),
      libraries: libraries.version === 0 ? undefined : libraries,
    }
    return Buffer.from(
      JSON.stringify(state, (_key, value) => (value instanceof Map ? [...value.values()] : value)),
    )
  }
  const state = {
    version: users === undefined ? FIRST_VERSION : USERS_VERSION,
    digest,
    epoch: map.epoch,
    clusterId: map.clusterId,
    nodes: [...map.nodes.values()].map(plainInfo),
    shards: [...map.shards.values()].map(({ id, voters, ranges }) => ({ id, voters, ranges })),
    recovery: map.recovery ?? undefined,
    users,
  }
  return Buffer.from(JSON.stringify(state))
}

/** Throws if this build does not know the version. */
export function decodeMetaState(bytes: Buffer): MetaState {
  const state = JSON.parse(bytes.toString('utf8'))
  const { version, digest, map: records } = state
  assert(
    version >= FIRST_VERSION && version <= LIBRARIES_VERSION,
    () => `meta snapshot version ${version} is unknown`,
  )
  const users =
    state.users === undefined ? NO_USERS : new UserTable(state.users.version, state.users.rows)
  const map =
    version < RECORDS_VERSION
      ? new SlotMap(state.epoch, state.clusterId, state.nodes, state.shards, state.recovery)
      : new SlotMap(0, '', [], []).with({
          ...records,
          nodes: byId(records.nodes),
          removed: byId(records.removed),
          shards: byId(records.shards),
          requests: byId(records.requests),
          moves: byId(records.moves),
        })
  const stored = state.libraries
  const libraries =
    stored === undefined
      ? NO_LIBRARIES
      : new LibraryTable(stored.version, stored.lastId, stored.rows)
  return { digest, map, users, libraries, outcomes: new RequestOutcomes(state.outcomes) }
}
