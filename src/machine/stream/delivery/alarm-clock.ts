// The leader's pass over the streams whose alarms are due. It changes no replicated state.
//
// A stream with a task gets a command in the log (commands/due.ts). For any other stream the leader wakes the blocked
// readers, which time may have served, and sets the alarm anew.

import type { Argv } from '../../../base/argv.ts'
import type { Database } from '../../../base/database.ts'
import { type Level, RECLAIM_LEVEL, TENANTS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms, Term } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { arriveCommand, dueCommand, forgetCommand, planCommand } from '../commands/due.ts'
import { rewriteCommand } from '../extents/closing.ts'
import { StoredRun } from '../extents/stored-run.ts'
import type { Group } from '../groups/group.ts'
import { tasksOfTable } from '../jobs/table/commands.ts'
import { sweepLimits } from '../jobs/table/sweep.ts'
import { unsentOfTable } from '../journal/letters.ts'
import type { Route } from '../journal/unsent-letters.ts'
import type { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { backlogNameOf } from '../tenants/names.ts'
import { refillOf } from '../tenants/refill.ts'
import { type Election, outagesOf } from './election.ts'
import type { Management } from './management.ts'
import { numberOf, readNotes } from './notes.ts'
import { type Calendar, TIME_MAX } from './recurrence.ts'
import { alarmAt, taskAt } from './reschedule.ts'
import { type ArrivalEnv, type DueStream, StoredArrivals } from './stored-arrivals.ts'

/** Streams that one pass looks at. A managed group counts as one more. */
const LOOKS_MAX = 500
/** Idempotent producers that count as one look if they may be dropped. */
const PRODUCERS_A_LOOK = 16
/** Records of a table that count as one look if they are swept. */
const RECORDS_A_LOOK = 32
/** Routes of letters that count as one look. */
const ROUTES_A_LOOK = 16
/** Jobs of a backlog that count as one look if they are moved, and their bytes. */
const REFILLED_A_LOOK = 4
const REFILLED_BYTES_A_LOOK = 4 * 1024
/** Streams with tasks in one log entry. The same for consumers that are forgotten. */
const NAMED_MAX = 250
/** Tasks that are later than this are a backlog. Its steps are small, because other clients wait for each. */
const BACKLOG_MS: Ms = 250
const BACKLOG_TASKS = 100
/** Cron rules that one pass evaluates. One with a time zone takes up to a millisecond. */
const PLANS_MAX = 8
/** Names of the consumers that one pass forgets. */
const FORGOTTEN_BYTES_MAX = 64 * 1024
/** An alarm fires again after this time if its command was lost. */
const LOST_MS: Ms = 1_000
/** The alarm of a stream whose slot is not owned is put off by this time. */
const MOVING_MS: Ms = 100
/** Consumers are searched at most this often. */
const FORGET_EVERY_MS: Ms = 100

/** What the leader needs of its machine. */
export interface AlarmEnv extends ArrivalEnv {
  /** Database 0. */
  readonly keyspace: Keyspace
  readonly election: Election
  /** null: recurring entries with cron rules end after their next occurrence. */
  readonly calendar: Calendar | null
  readonly nextAlarm: Ms
  /** Hears each second of the letters that are due, and at once of new ones. It must not act within the call. */
  readonly onLetters: ((database: Database, queue: string, routes: readonly Route[]) => void) | null
  clusterLevel(): Level
  prefetchOwn(command: Argv, now: Ms): void
}

/** What one pass has found, and may still do. */
type Pass = {
  readonly now: Ms
  readonly due: DueStream[]
  readonly commands: Argv[]
  /** One of the streams has no backlog. */
  isPunctual: boolean
  looks: number
  plans: number
  forgotten: number
}

export class AlarmClock {
  readonly #machine: AlarmEnv
  readonly #stored: StoredArrivals

  constructor(machine: AlarmEnv) {
    this.#machine = machine
    this.#stored = new StoredArrivals(machine)
  }

  /** Unix ms of the earliest alarm; Infinity: none is set. */
  get next(): Ms {
    return this.#machine.nextAlarm
  }

  /** Whether the leader of `term` should call `fireDue` at once: leases get more time from its first entry on. */
  awaitsEntryOf(term: Term): boolean {
    const { election } = this.#machine
    return election.term !== 0 && election.term !== term && this.next !== Number.POSITIVE_INFINITY
  }

  /** @returns the commands that the leader of `term` proposes, in one entry. Call it again once they are applied */
  fireDue(time: Ms, term: Term): readonly Argv[] {
    const { databases } = this.#machine.keyspace
    const first = earliest(databases)
    if (first.alarms.first !== null && this.awaitsEntryOf(term))
      return [commandIn(first, dueCommand(first.alarms.first.key, 0, false))]
    const now = Math.floor(time)
    const pass: Pass = {
      now,
      due: [],
      commands: [],
      isPunctual: false,
      looks: 0,
      plans: 0,
      forgotten: 0,
    }
    while (pass.looks < LOOKS_MAX && pass.due.length < NAMED_MAX) {
      const keyspace = earliest(databases)
      const alarm = keyspace.alarms.first
      if (alarm === null || alarm.expiry > now) break
      pass.looks += 1
      if (keyspace.states.of(alarm.slot) === 'owned') this.#fire(keyspace, alarm.key, pass)
      else keyspace.alarms.set(alarm.key, now + MOVING_MS)
    }
    // Ends that were added since the last pass count too, so that the steps grow with the producers' rate.
    const added = databases.reduce((sum, { alarms }) => sum + alarms.takeAdded(), 0)
    const wanted = added + (pass.isPunctual ? limits.deliveryTasksMax : BACKLOG_TASKS)
    const tasks = Math.floor(Math.min(wanted, limits.deliveryTasksMax) / pass.due.length) || 1
    this.#stored.beginStep(now)
    const commands = [
      ...pass.due.flatMap(due => this.#commandsFor(due, tasks, now)),
      ...pass.commands,
    ]
    for (const command of commands) this.#machine.prefetchOwn(command, now)
    return commands
  }

  #commandsFor(due: DueStream, tasks: number, now: Ms): Argv[] {
    const commands = this.#stored.covers(due)
      ? this.#stored.commandsFor(due, tasks)
      : [commandInMemory(due, tasks, this.#machine.isFull(), now)]
    return commands.map(command => commandIn(due.keyspace, command))
  }

  #fire(keyspace: Keyspace, key: string, pass: Pass): void {
    const outages = outagesOf(this.#machine.election)
    const { now, commands } = pass
    const stream = keyspace.peek(key)
    keyspace.alarms.set(key, now + LOST_MS)
    // The key has expired, and its removal will remove the alarm.
    if (stream === null) return
    if (stream.type !== 'stream') {
      keyspace.alarms.remove(key)
      return
    }
    if (stream.jobIndex !== null) {
      this.#lookAfterTable(keyspace, key, stream, pass)
      return
    }
    if (backlogNameOf(key) !== null && this.#machine.clusterLevel() >= TENANTS_LEVEL) {
      this.#lookAfterBacklog(keyspace, key, stream, pass)
      return
    }
    const known = commands.length
    pass.looks += stream.groups.managed.length
    this.#plan(keyspace, key, stream, pass)
    for (const [name, group] of stream.groups.managed) {
      const names = silentConsumers(group, group.management as Management, pass)
      if (names.length > 0) commands.push(commandIn(keyspace, forgetCommand(key, name, names)))
    }
    this.#dropIds(keyspace, key, stream, pass)
    // If only an extent can tell, the command finds out.
    const dueAt = stream.orElse(() => taskAt(stream, now, outages), now)
    if (dueAt <= now) {
      pass.due.push({ keyspace, key, stream })
      pass.isPunctual ||= now - dueAt <= BACKLOG_MS
    } else if (commands.length === known) {
      // The next pass does the work that this one had no room for.
      const at = stream.orElse(() => alarmAt(stream, now, outages), now)
      keyspace.alarms.set(key, Math.max(now + 1, at))
      keyspace.shared.changeNumber += 1
      keyspace.wake(key)
    }
  }

  #lookAfterTable(keyspace: Keyspace, key: string, stream: Stream, pass: Pass): void {
    const tasks = tasksOfTable(key, stream, pass.now)
    const lettersAt = this.#lookAfterLetters(keyspace, key, pass)
    if (typeof tasks === 'number') {
      keyspace.alarms.set(key, Math.min(tasks, lettersAt))
      return
    }
    pass.looks += Math.min(stream.length, tasks.length * sweepLimits.stepRecords) / RECORDS_A_LOOK
    for (const task of tasks) pass.commands.push(commandIn(keyspace, task))
  }

  /** @param key of a table @returns when to look again */
  #lookAfterLetters(keyspace: Keyspace, key: string, pass: Pass): Ms {
    const unsent = unsentOfTable(keyspace, key)
    if (unsent === null) return Number.POSITIVE_INFINITY
    const routes = unsent.letters.dueRoutes(pass.now)
    pass.looks += routes.length / ROUTES_A_LOOK
    this.#machine.onLetters?.(keyspace.number, unsent.queue, routes)
    return pass.now + LOST_MS
  }

  #lookAfterBacklog(keyspace: Keyspace, key: string, stream: Stream, pass: Pass): void {
    const refill = refillOf(keyspace, key, stream, this.#machine.isFull(), pass.now)
    if (typeof refill === 'number') {
      keyspace.alarms.set(key, refill)
      return
    }
    pass.looks += Math.max(refill.count / REFILLED_A_LOOK, refill.bytes / REFILLED_BYTES_A_LOOK)
    pass.commands.push(commandIn(keyspace, refill.command))
  }

  /** Has the idempotent IDs of silent producers dropped, which takes no tasks. */
  #dropIds(keyspace: Keyspace, key: string, { idempotence }: Stream, pass: Pass): void {
    if (idempotence === null || idempotence.dropsAt > pass.now) return
    if (this.#machine.clusterLevel() < RECLAIM_LEVEL) return
    pass.looks += idempotence.producerCount / PRODUCERS_A_LOOK
    pass.commands.push(commandIn(keyspace, dueCommand(key, 0, false)))
  }

  #plan(keyspace: Keyspace, key: string, stream: Stream, pass: Pass): void {
    const ids = stream.delivery?.ends.unplanned(PLANS_MAX - pass.plans) ?? []
    pass.plans += ids.length
    for (const id of ids) {
      const run = stream.runs.at(stream.runs.find(id))
      // Only a load leaves a recurring entry in an extent. The next pass finds it in memory.
      const command =
        run instanceof StoredRun
          ? rewriteCommand(key, run.extent.name)
          : planCommand(key, id, this.#nextOf(stream, id, pass.now))
      pass.commands.push(commandIn(keyspace, command))
    }
  }

  /** The next occurrence of a cron entry, or null. It comes after the last one, also if this clock is behind. */
  #nextOf(stream: Stream, id: StreamId, now: Ms): Ms | null {
    const entry = stream.get(id)
    const notes = entry === null ? undefined : readNotes(entry)?.notes
    if (notes === undefined) return null
    const after = Math.max(now, numberOf(notes, '@at', TIME_MAX) ?? 0)
    return this.#machine.calendar?.next(notes.get('@rule') ?? '', after) ?? null
  }
}

function commandInMemory(
  { key, stream }: DueStream,
  tasks: number,
  isFull: boolean,
  now: Ms,
): Argv {
  const arrivals = stream.delivery?.ends
    .inTurn(now, tasks)
    ?.map(id => ({ id, how: 'move' as const }))
  return arrivals ? arriveCommand(key, tasks, isFull, arrivals) : dueCommand(key, tasks, isFull)
}

/** The database with the earliest alarm. */
function earliest(databases: readonly Keyspace[]): Keyspace {
  return databases.reduce((best, next) => (next.alarms.next < best.alarms.next ? next : best))
}

function commandIn({ number }: Keyspace, command: Argv): Argv {
  command.database = number
  return command
}

/** Consumers that CONSUMERTTL lets the group forget. If there is none, notes when there may be one. */
function silentConsumers(group: Group, management: Management, pass: Pass): string[] {
  const { now } = pass
  const { consumerTtl } = management.settings
  const names: string[] = []
  if (consumerTtl === 0 || management.forgetsAt > now) return names
  let next = now + consumerTtl
  for (const { name, heardAt, pendingCount } of group.consumers()) {
    if (pass.forgotten >= FORGOTTEN_BYTES_MAX) return names
    const silentAt = heardAt + consumerTtl
    if (silentAt > now) next = Math.min(next, silentAt)
    else if (pendingCount > 0) next = Math.min(next, now + LOST_MS)
    else {
      names.push(name)
      pass.forgotten += name.length + FORGOTTEN_BYTES_MAX / NAMED_MAX
    }
  }
  // A search of many consumers takes long, so it is rarer.
  const pause = Math.max(FORGET_EVERY_MS, Math.ceil(group.consumerCount / FORGET_EVERY_MS))
  if (names.length === 0) management.forgetsAt = Math.max(next, now + pause)
  return names
}
