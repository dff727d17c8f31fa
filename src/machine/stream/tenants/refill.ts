// Moves jobs from a backlog into the queue's stream. The leader decides when, and how many:
//
//   slotcast.refill backlog ID count     moves up to so many jobs, if the backlog begins at that entry
//   slotcast.overtake backlog ID ID ...  moves the jobs after the first ID out of turn, on the same condition
//
// They may come late or twice. Logs contain these names, so they cannot change.

import { Argv } from '../../../base/argv.ts'
import { OWN_KEYS_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, type Forecasting, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { OK, type Reply } from '../../replies/reply.ts'
import { bytesOfWords, type EntryFields, withFields } from '../delivery/notes.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { type DeliveryStep, TaskBudget } from '../delivery/step.ts'
import { append, movedBytes, targetOf } from '../delivery/target.ts'
import { foreseeDeletion } from '../extents/forecasts.ts'
import { foreseeTrim } from '../extents/look-ahead.ts'
import { Removals } from '../extents/removals.ts'
import { parseId } from '../id-text.ts'
import { leaving } from '../jobs/origins.ts'
import { foreseeMovingJobs } from '../jobs/table/forecasts.ts'
import { moveJob } from '../jobs/transitions.ts'
import { Stream } from '../stream.ts'
import {
  compareIds,
  equalIds,
  formatId,
  idAt,
  laterId,
  MIN_ID,
  type StreamId,
} from '../stream-id.ts'
import { awaitsLoad, noteEntered } from './backlogs.ts'
import { tenantsOf } from './configuring.ts'
import {
  BACKLOG_FIELDS,
  type BacklogName,
  backlogKeyOf,
  backlogNameOf,
  scopedIdOf,
} from './names.ts'
import { overtakersIn } from './overtaking.ts'
import { roomIn, windowLimits } from './window.ts'

export const REFILL = 'slotcast.refill'
const OVERTAKE = 'slotcast.overtake'
/** A refill ends after the job that reaches this size. It decides the state, so it changes only with a level. */
const STEP_BYTES = 1024 * 1024
/** Approximate nanoseconds to move a job (`KeyspaceShared.strain`). */
const JOB_WORK = 3_000
/** Most changes set a backlog's alarm at once. The others wait for this time, or longer if there are many. */
const LOOK_MS: Ms = 500
const LOOK_MS_PER_BACKLOG: Ms = 1
const FIRST_OVERTAKER = 3

export type Refill = { readonly command: Argv; readonly count: number; readonly bytes: number }

/** What a backlog needs at `now`. @param isFull memory or disk is full @returns the refill, or when to ask again */
export function refillOf(
  state: Keyspace,
  key: string,
  backlog: Stream,
  isFull: boolean,
  now: Ms,
): Refill | Ms {
  const { queue, tenant } = backlogNameOf(key) as BacklogName
  const stream = state.inspect(queue)
  const takesJobs = stream?.type === 'stream' && !awaitsLoad(state, stream, tenant)
  const [purpose, { level }] = [isFull ? 'drain' : 'refill', state.shared] as const
  const room = takesJobs ? roomIn(stream, tenant, purpose, level) : 0
  const move = (name: string, count: number, words: readonly string[]): Refill => ({
    command: Argv.from([name, Buffer.from(key, 'latin1'), formatId(backlog.firstId()), ...words]),
    count,
    bytes: Math.min(STEP_BYTES, (backlog.bytes / (backlog.length || 1)) * count),
  })
  const count = Math.min(room, backlog.length)
  if (room > 0 || backlog.length === 0) return move(REFILL, count, [String(count)])
  const looksAt = now + LOOK_MS + state.table.backlogs.of(queue).size * LOOK_MS_PER_BACKLOG
  if (!takesJobs || level < OWN_KEYS_LEVEL) return looksAt
  const ids = overtakersIn(backlog, stream, tenant, purpose, now)
  return typeof ids === 'number'
    ? Math.min(ids, looksAt)
    : move(OVERTAKE, ids.length, ids.map(formatId))
}

type Front = { readonly id: StreamId; readonly fields: EntryFields }[]
type Wanted = BacklogName & { readonly backlog: Stream; readonly count: number }

/** @returns null: the command has nothing to do */
function wantedBy(state: Keyspace, argv: Argv): Wanted | null {
  const [key, first, count] = [argv.latin1(1), parseId(argv, 2), Number(parseInteger(argv, 3) ?? 0)]
  const [name, backlog] = [backlogNameOf(key), state.inspect(key)]
  if (name === null || !(backlog instanceof Stream) || first === null) return null
  if (!equalIds(first, backlog.firstId())) return null
  return {
    ...name,
    backlog,
    count: Math.max(0, Math.min(count, windowLimits.jobs, backlog.length)),
  }
}

function frontOf({ backlog, count }: Wanted): Front {
  const front: Front = []
  let bytes = 0
  if (count > 0)
    backlog.after(MIN_ID, cursor => {
      bytes += cursor.wordBytes + cursor.wordCount
      const fields = { bytes: cursor.bytes, bounds: cursor.bounds() }
      return (
        front.push({ id: { ms: cursor.ms, seq: cursor.seq }, fields }) < count && bytes < STEP_BYTES
      )
    })
  return front
}

function forecast(state: Keyspace, argv: Argv, { now }: Forecasting): void {
  const wanted = wantedBy(state, argv)
  if (wanted === null) return
  const { queue, backlog, count } = wanted
  foreseeDeletion(state, queue, null, now)
  if (backlog.storedBytes > 0) {
    backlog.foresee({ from: MIN_ID, count, bytesMax: STEP_BYTES })
    const max = backlog.length - frontOf(wanted).length
    foreseeTrim(backlog.runs, { max, minId: null, approximate: false, limit: 0 })
  }
  foreseeMovingJobs(state, queue, () => frontOf(wanted).map(({ fields }) => scopedIdOf(fields)))
}

/** The IDs that `slotcast.overtake` names. */
function overtakersOf(argv: Argv): StreamId[] {
  const ids: StreamId[] = []
  for (let i = FIRST_OVERTAKER; i < argv.count && ids.length < windowLimits.jobs; i += 1) {
    const id = parseId(argv, i)
    if (id === null || compareIds(id, ids.at(-1) ?? MIN_ID) <= 0) break
    ids.push(id)
  }
  return ids
}

function entriesOf(backlog: Stream, ids: readonly StreamId[]): Front {
  const front: Front = []
  let bytes = 0
  for (const id of ids) {
    const fields = bytes < STEP_BYTES ? backlog.get(id) : null
    if (fields === null) continue
    bytes += bytesOfWords(fields)
    front.push({ id, fields })
  }
  return front
}

function foreseeOvertaking(state: Keyspace, argv: Argv, { now }: Forecasting): void {
  const wanted = wantedBy(state, argv)
  if (wanted === null) return
  const [{ queue, backlog }, ids] = [wanted, overtakersOf(argv)]
  foreseeDeletion(state, queue, null, now)
  const removals = new Removals(backlog.runs)
  for (const id of backlog.storedBytes > 0 ? ids : []) removals.add(id)
  foreseeMovingJobs(state, queue, () =>
    entriesOf(backlog, ids).map(({ fields }) => scopedIdOf(fields)),
  )
}

function refill(queue: DeliveryStep, wanted: Wanted): number {
  const { backlog } = wanted
  const moved = moveAll(queue, wanted, frontOf(wanted))
  backlog.trim(backlog.length - moved, null, false, 0)
  return moved
}

function overtake(queue: DeliveryStep, wanted: Wanted, argv: Argv): number {
  const { backlog } = wanted
  const jobs = queue.at.level < OWN_KEYS_LEVEL ? [] : entriesOf(backlog, overtakersOf(argv))
  const moved = moveAll(queue, wanted, jobs)
  for (const { id } of jobs.slice(0, moved)) backlog.delete(id)
  return moved
}

/** @param move returns how many jobs it has taken out of the backlog */
function apply(state: Keyspace, argv: Argv, at: ApplyContext, move: typeof overtake): Reply {
  const key = argv.latin1(1)
  // The lookup removes a key that has expired.
  const wanted = state.stream(key) instanceof Stream ? wantedBy(state, argv) : null
  if (wanted === null) return OK
  const { backlog, tenant } = wanted
  const queue = state.has(wanted.queue)
    ? targetOf({ state, at, budget: new TaskBudget() }, wanted.queue)
    : null
  if (queue !== null && !isError(queue) && !awaitsLoad(state, queue.stream, tenant)) {
    const tenants = tenantsOf(queue.stream)
    tenants.ledger.notice(tenant, backlog, tenants.lastBacklogId)
    const moved = move(queue, wanted, argv)
    tenants.lastBacklogId = laterId(tenants.lastBacklogId, backlog.lastId)
    tenants.ledger.noteFront(tenant, backlog)
    state.noteChange(queue.key)
    state.shared.strain += moved * JOB_WORK
    state.noteChange(key)
    state.alarms.set(key, at.now)
    trimAndReschedule({ ...queue, budget: new TaskBudget() })
  }
  if (backlog.length === 0 && state.delete(key)) state.notify(EVENT.GENERIC, 'del', key)
  return OK
}

/** @returns how many it has moved */
function moveAll(queue: DeliveryStep, { tenant, backlog }: Wanted, front: Front): number {
  const from = { key: backlogKeyOf(queue.key, tenant) as string, stream: backlog }
  const { state, stream, at } = queue
  let moved = 0
  for (const { id, fields } of front) {
    if (idAt(stream.lastId, at.now) === null) break
    const entry = withFields(leaving(from, id, fields, at.level), [
      BACKLOG_FIELDS.from,
      formatId(id),
    ])
    state.shared.growth.take(movedBytes(entry))
    const entryId = append(queue, entry, null)
    moveJob(queue, { kind: 'refill', tenant, entry, from: id, entryId })
    moved += 1
  }
  if (moved > 0) noteEntered(stream, tenant, moved)
  return moved
}

export const refillCommands: readonly CommandSpec[] = [
  command(REFILL, {
    parse: asIs,
    forecast,
    apply: (state, argv, at) => apply(state, argv, at, refill),
  }),
  command(OVERTAKE, {
    parse: asIs,
    forecast: foreseeOvertaking,
    apply: (state, argv, at) => apply(state, argv, at, overtake),
  }),
]
