// Lists the entries of a queue with their states, straight from a replica. It changes nothing, and reads no disk.

import type { Keyspace } from '../../src/machine/keys/keyspace.ts'
import { findValue, readNotes, wordAt } from '../../src/machine/stream/delivery/notes.ts'
import type { Group } from '../../src/machine/stream/groups/group.ts'
import { JOB_FIELDS, WORKERS } from '../../src/machine/stream/jobs/format.ts'
import { inspectStreamAt } from '../../src/machine/stream/jobs/queue-keys.ts'
import { isSkipped } from '../../src/machine/stream/lineage.ts'
import type { Stream, StreamEntry } from '../../src/machine/stream/stream.ts'
import { compareIds, formatId, MAX_ID, MIN_ID } from '../../src/machine/stream/stream-id.ts'
import { isSoughtPast } from '../../src/machine/stream/tenants/lining.ts'

/** A census after every entry would take too long for a larger stream. */
const ENTRIES_MAX = 200

/** `kept`: the group has ended the entry, and the queue still has it. */
type State = 'delayed' | 'parked' | 'waiting' | 'running' | 'dead' | 'kept' | 'schedule'

export type Row = Readonly<Record<'data' | 'id' | 'tenant' | 'order', string>> & {
  /** The key of the queue or of its partition. */
  readonly key: string
  readonly place: 'queue' | 'later' | 'dead' | 'backlog'
  /** As calls name it, without a partition. */
  readonly entry: string
  readonly state: State
  /** When a delayed or parked job goes on by itself. */
  readonly dueAt: number
  /** The group holds it back for its ordering key. */
  readonly isHeld: boolean
}

export type Census = {
  readonly rows: readonly Row[]
  /** Deleted entries that the group still refers to, such as removed jobs whose handlers still run. */
  readonly ghosts: number
}

export const isUnfinished = ({ state }: Row): boolean =>
  state !== 'dead' && state !== 'kept' && state !== 'schedule'

export const laneOf = ({ tenant, order }: Pick<Row, 'tenant' | 'order'>): string =>
  order && `${tenant}/${order}`

/** @returns null: the queue is too large, or a part of it is on disk */
export function censusOf(state: Keyspace, key: string, now: number): Census | null {
  const rows: Row[] = []
  const backlogs = [...state.table.backlogs.of(key).keys()].sort().map(name => `tenant:${name}`)
  let ghosts = 0
  for (const location of ['queue', ...backlogs, 'later', 'dead']) {
    const stream = inspectStreamAt(state, key, location as 'queue')
    if (stream === null) continue
    if (stream.storedBytes > 0 || stream.length > ENTRIES_MAX) return null
    const place = location.startsWith('tenant:') ? 'backlog' : (location as Row['place'])
    const group = place === 'queue' ? stream.groups.get(WORKERS) : undefined
    ghosts += group?.referenceCount ?? 0
    for (const entry of entriesOf(stream)) {
      const field = (name: string): string => {
        const at = findValue(entry, name)
        return at < 0 ? '' : wordAt(entry, at)
      }
      const id = field(JOB_FIELDS.id)
      const isPending = group?.pending.seek(entry.id) === true
      const [standing, dueAt = 0] = isPending
        ? pendingStateOf(stream, group, entry, now)
        : stateOf(stream, group, entry, place)
      ghosts -= Number(group?.refersTo(entry.id) === true)
      rows.push({
        key,
        place,
        id,
        dueAt,
        state: standing,
        entry: `${place === 'queue' ? '' : `${location}:`}${formatId(entry.id)}`,
        data: field(JOB_FIELDS.data),
        tenant: field(JOB_FIELDS.tenant),
        order: field(JOB_FIELDS.order),
        isHeld: group?.management?.lanes?.stateOf(entry.id) === 'held',
      })
    }
  }
  return { rows, ghosts }
}

function entriesOf(stream: Stream): StreamEntry[] {
  const entries: StreamEntry[] = []
  stream.range(MIN_ID, MAX_ID, ENTRIES_MAX, false, (id, bytes, bounds) => {
    entries.push({ id, bytes, bounds: [...bounds] })
  })
  return entries
}

/** The entry is under the cursor of its group. */
function pendingStateOf(
  stream: Stream,
  group: Group,
  { id }: StreamEntry,
  now: number,
): [State, dueAt?: number] {
  if (group.ownerHere() !== null) return ['running']
  const dueAt = group.retryAtHere()
  if (dueAt <= now) return ['waiting']
  return [stream.queue?.journals?.hasParked(id) ? 'parked' : 'delayed', dueAt]
}

function stateOf(
  stream: Stream,
  group: Group | undefined,
  entry: StreamEntry,
  place: Row['place'],
): [State, dueAt?: number] {
  const { id } = entry
  if (place === 'dead') return ['dead']
  if (place === 'later')
    return [
      readNotes(entry)?.notes.has('@name') ? 'schedule' : 'delayed',
      stream.delivery?.ends.of(id)?.at,
    ]
  if (group === undefined || group.refersTo(id)) return ['waiting']
  const isNew =
    compareIds(id, group.lastId) > 0 &&
    !isSkipped(stream.lineage, WORKERS, id) &&
    !isSoughtPast(stream, group, id, entry) &&
    stream.delivery?.redrives.isForOther(id, WORKERS) !== true
  return [isNew ? 'waiting' : 'kept']
}
