// The commands that a leader proposes when the alarm of a stream fires (delivery/alarm-clock.ts).
//
//   slotcast.due    key tasks [FULL]      ends leases, entries and idempotent IDs, and trims. FULL: schedules wait
//   slotcast.arrive key tasks FULL|ALL [id how]...   the same, but ends only these entries (`Arrival`)
//   slotcast.plan   key id unix-ms        sets the next occurrence of a cron entry; -1: there is none
//   slotcast.forget key group name ...    deletes consumers that have been silent for CONSUMERTTL
//
// Each does only what is due at the time of its entry, so it may come late or twice. Logs contain these names, so they
// cannot change.

import { Argv } from '../../../base/argv.ts'
import { DATABASE_MARK, parseMarked } from '../../../base/database.ts'
import { RECLAIM_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type CommandSpec, type Forecasting, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { OK } from '../../replies/reply.ts'
import { UNPLANNED } from '../delivery/deadlines.ts'
import { type Arrival, endEntries, endNamed, plan } from '../delivery/due-entries.ts'
import { type Managed, managedOf } from '../delivery/failing.ts'
import { endLeases } from '../delivery/lease-expiry.ts'
import { readNotes } from '../delivery/notes.ts'
import { TIME_MAX } from '../delivery/recurrence.ts'
import { alarmAt, trimAndReschedule } from '../delivery/reschedule.ts'
import { type DeliveryStep, stepOn, TaskBudget } from '../delivery/step.ts'
import { foreseeArrivals, foreseeArrivedJobs, foreseeDue } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { parseId } from '../id-text.ts'
import { Stream } from '../stream.ts'
import { formatId, type StreamId } from '../stream-id.ts'
import { parseBetween } from './delivery-options.ts'

const DUE = 'slotcast.due'
export const ARRIVE = 'slotcast.arrive'
const PLAN = 'slotcast.plan'
const FORGET = 'slotcast.forget'

/** The first byte of a command without a mark. */
const STAR = 0x2a

const bytesOf = (name: string): Buffer => Buffer.from(name, 'latin1')

export function dueCommand(key: string, tasks: number, isFull: boolean): Argv {
  return Argv.from([DUE, bytesOf(key), String(tasks), ...(isFull ? ['FULL'] : [])])
}

export function arriveCommand(
  key: string,
  tasks: number,
  isFull: boolean,
  arrivals: readonly Arrival[],
): Argv {
  const named = arrivals.flatMap(({ id, how }) => [formatId(id), String(how)])
  return Argv.from([ARRIVE, bytesOf(key), String(tasks), isFull ? 'FULL' : 'ALL', ...named])
}

function arrivalsOf(argv: Argv): Arrival[] {
  const arrivals: Arrival[] = []
  for (let i = 4; i + 1 < argv.count; i += 2) {
    const [id, word] = [parseId(argv, i), argv.latin1(i + 1)]
    const how =
      word === 'move' || word === 'copy'
        ? word
        : parseBetween(argv, i + 1, 'the wait', 1, limits.durationMsMax)
    if (id !== null && !isError(how)) arrivals.push({ id, how })
  }
  return arrivals
}

function tasksOf(argv: Argv): number {
  return Number(parseInteger(argv, 2) ?? 0)
}

export function planCommand(key: string, id: StreamId, at: Ms | null): Argv {
  return Argv.of(PLAN, bytesOf(key), formatId(id), String(at ?? -1))
}

export function forgetCommand(key: string, group: string, consumers: readonly string[]): Argv {
  return Argv.from([FORGET, ...[key, group, ...consumers].map(bytesOf)])
}

function forecast(state: Keyspace, argv: Argv, at: Forecasting): void {
  const [name, key] = [argv.latin1(0), argv.key(1)]
  const tasks = name === DUE || name === ARRIVE ? tasksOf(argv) : 0
  if (name === ARRIVE) foreseeArrivals(state, key, arrivalsOf(argv), at)
  foreseeDue(state, key, { leases: tasks, ends: name === DUE ? tasks : 0 }, at.now)
  if (name === ARRIVE) foreseeArrivedJobs(state, key, arrivalsOf(argv))
}

/** Asks for the blocks of the arrivals from `start` on, or a follower would wait for the disk once for each stream. */
export function foreseeStep(
  state: Keyspace,
  payload: Buffer,
  start: number,
  at: Forecasting,
): void {
  // An entry waits for all that a forecast names, and one of these commands may be refused.
  if (state.shared.extents.damaged.size > 0) return
  const argv = new Argv()
  for (let next = start; payload[next] === STAR || payload[next] === DATABASE_MARK;) {
    next = parseMarked(argv, payload, next, payload.length)
    if (next < 0) return
    if (argv.is(0, 'SLOTCAST.ARRIVE'))
      foreseeArrivals(state.database(argv.database), argv.key(1), arrivalsOf(argv), at)
    else if (!argv.is(0, 'SLOTCAST.DUE')) return
  }
}

/** A command on the stream in word 1. Afterwards the stream's readers run again, and its alarm is exact. */
function alarmCommand(name: string, run: (step: DeliveryStep, argv: Argv) => void): CommandSpec {
  return command(name, {
    parse: asIs,
    forecast,
    apply(state, argv, at) {
      const key = argv.latin1(1)
      const stream = state.stream(key)
      if (!(stream instanceof Stream)) return OK
      run(stepOn(state, key, stream, at), argv)
      state.wake(key)
      // A stream with more to do comes after the others that are due.
      state.alarms.set(key, Math.max(at.now, alarmAt(stream, at.now, at)))
      return OK
    },
  })
}

function runDue(unbounded: DeliveryStep, argv: Argv): void {
  const step = { ...unbounded, budget: new TaskBudget(tasksOf(argv)) }
  const { groups } = step.stream
  for (const [name] of groups.managed)
    endLeases(step, managedOf(name, groups.get(name) as Group) as Managed, 'alarm')
  if (argv.is(0, 'SLOTCAST.ARRIVE'))
    endNamed(step, argv.is(3, 'FULL') ? 'no-growth' : 'all', arrivalsOf(argv))
  else endEntries(step, argv.count > 3 ? 'no-growth' : 'all')
  if (step.at.level >= RECLAIM_LEVEL) step.stream.idempotence?.dropSilent(step.at.now)
  trimAndReschedule(step)
}

function runPlan(step: DeliveryStep, argv: Argv): void {
  const id = parseId(argv, 2)
  const ends = step.stream.delivery?.ends
  if (id === null || ends?.of(id)?.at !== UNPLANNED) return
  const at = Number(parseInteger(argv, 3) ?? -1)
  const entry = step.stream.get(id)
  const noted = entry === null ? null : readNotes(entry)
  if (noted === null || at < 0 || at > TIME_MAX) ends.remove(id)
  else plan(step, id, noted, at)
}

function runForget({ state, key, stream, at }: DeliveryStep, argv: Argv): void {
  const group = stream.groups.get(argv.latin1(2))
  const ttl = group?.management?.settings.consumerTtl ?? 0
  if (group === undefined || ttl === 0) return
  for (let i = 3; i < argv.count; i += 1) {
    const consumer = group.consumer(argv.latin1(i))
    if (consumer === null || consumer.pendingCount > 0 || consumer.seenTime + ttl > at.now) continue
    group.deleteConsumer(consumer.name)
    state.notify(EVENT.STREAM, 'xgroup-delconsumer', key)
  }
}

export const alarmCommands: readonly CommandSpec[] = [
  alarmCommand(DUE, runDue),
  alarmCommand(ARRIVE, runDue),
  alarmCommand(PLAN, runPlan),
  alarmCommand(FORGET, runForget),
]
